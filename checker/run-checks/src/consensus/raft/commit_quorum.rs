//! Commit quorum: a leader commits an entry of its own term once a majority of the voters has
//! stored it (Raft, 5.3 and 5.4.2).
//!
//! A follower writes an acknowledgement to its trace before it sends it. So the traces contain
//! every acknowledgement that a leader can have counted, even those of nodes that were killed
//! since.
//!
//! The voters are those of the latest configuration in the leader's own log (6). During a joint
//! change a majority of the old voters and a majority of the new ones must have the entry.

use std::collections::HashMap;

use checker_base::report::{CheckReport, Violation, fingerprint};
use checker_base::trace::{Event, Position, Trace};

use super::voters::Voters;
use super::{Place, conclude, counted, places, violation};

/// Name of the check.
pub const NAME: &str = "commit-quorum";

/// Checks the traces of a run.
pub fn check(traces: &[Trace]) -> CheckReport {
    check_with(traces, &Acks::collect(traces, false))
}

/// Checks traces whose times are in causal order: acknowledgements after a commit do not count.
pub(super) fn check_in_order(traces: &[Trace]) -> CheckReport {
    check_with(traces, &Acks::collect(traces, true))
}

fn check_with<'a>(traces: &'a [Trace], acks: &Acks<'a>) -> CheckReport {
    let mut checked = 0;
    let mut voters_unknown = false;
    let mut violations = Vec::new();
    for trace in traces {
        let mut leadership: Option<Leadership<'_>> = None;
        let mut voters = Voters::default();
        for place in places(trace) {
            voters.follow(&place.line().event);
            match &place.line().event {
                Event::BecameLeader { .. } => {
                    leadership = Some(Leadership { elected: place, broken: false });
                }
                Event::BecameFollower { .. } | Event::BecameCandidate => leadership = None,
                Event::Committed { at } => {
                    let Some(leader) = &mut leadership else { continue };
                    checked += 1;
                    voters_unknown |= voters.are_unknown();
                    violations.extend(leader.check_commit(*at, place, voters, acks));
                }
                _ => {}
            }
        }
    }

    // Without the voters, the check cannot pass. It still reports commits of an earlier term.
    let checked = if voters_unknown { 0 } else { checked };
    let nothing = if voters_unknown {
        "the traces do not name the voters"
    } else {
        "no leader committed an entry"
    };
    let good = format!("{} by leaders, each with a majority", counted(checked, "commit"));
    conclude(NAME, checked, nothing, good, violations)
}

/// A match index, and the line that acknowledges it.
type Ack<'a> = (u64, Place<'a>);

/// What followers acknowledged.
struct Acks<'a> {
    /// By term, leader and follower, with ascending indexes.
    sent: HashMap<(u64, &'a str, &'a str), Vec<Ack<'a>>>,
    /// Whether their times can be compared with those of commits.
    are_in_order: bool,
}

impl<'a> Acks<'a> {
    fn collect(traces: &'a [Trace], are_in_order: bool) -> Self {
        let mut sent: HashMap<_, Vec<Ack<'a>>> = HashMap::new();
        for place in traces.iter().flat_map(places) {
            let Event::Acked { leader, match_index } = &place.line().event else { continue };
            let key = (place.line().term, leader.as_str(), place.trace.node.as_str());
            let acks = sent.entry(key).or_default();
            if acks.last().is_none_or(|(index, _)| index < match_index) {
                acks.push((*match_index, place));
            }
        }
        Self { sent, are_in_order }
    }

    /// Returns the highest acknowledgement of a follower that a leader can have had for a commit.
    fn of(&self, term: u64, commit: Place<'a>, follower: &'a str) -> Option<Ack<'a>> {
        let acks = self.sent.get(&(term, commit.trace.node.as_str(), follower))?;
        let until = if self.are_in_order { commit.line().time } else { u64::MAX };
        let sent_in_time = acks.partition_point(|(_, ack)| ack.line().time <= until);
        acks[..sent_in_time].last().copied()
    }
}

/// A leader, followed through its trace.
struct Leadership<'a> {
    elected: Place<'a>,
    /// Whether a violation was reported. Later ones follow from it.
    broken: bool,
}

impl<'a> Leadership<'a> {
    /// Checks a commit of this leader. Only its first violation is returned.
    fn check_commit(
        &mut self,
        at: Position,
        place: Place<'a>,
        voters: Voters<'a>,
        acks: &Acks<'a>,
    ) -> Option<Violation> {
        if self.broken {
            return None;
        }
        let found = if at.entry_term != self.elected.line().term {
            Some(self.of_earlier_term(at, place))
        } else {
            let lacking = voters.without_majority(|voter| self.has(at.index, place, voter, acks));
            lacking.map(|voters| self.without_majority(at.index, place, voters, acks))
        };
        self.broken = found.is_some();
        found
    }

    fn ack(&self, commit: Place<'a>, voter: &'a str, acks: &Acks<'a>) -> Option<Ack<'a>> {
        acks.of(self.elected.line().term, commit, voter)
    }

    /// Whether a voter has the log up to an index. The leader always has it.
    fn has(&self, index: u64, commit: Place<'a>, voter: &'a str, acks: &Acks<'a>) -> bool {
        voter == self.elected.trace.node
            || self.ack(commit, voter, acks).is_some_and(|(upto, _)| upto >= index)
    }

    fn of_earlier_term(&self, at: Position, place: Place<'a>) -> Violation {
        let node = &place.trace.node;
        let term = self.elected.line().term;
        let Position { index, entry_term, .. } = at;
        violation(
            fingerprint!("{node}, leader of term {N}, committed up to index {N} of term {N}"),
            format!("{node}, leader of term {term}, committed up to index {index} of term {entry_term}"),
            place.line().time,
            vec![
                self.elected.cite(format_args!("became leader of term {term}")),
                place.cite(format_args!("committed up to index {index} of term {entry_term}")),
                "An entry of an earlier term may still be replaced, even if a majority has it. It is safe once an entry of the current term is committed (5.4.2).".into(),
            ],
        )
    }

    fn without_majority(
        &self,
        index: u64,
        place: Place<'a>,
        voters: &'a [String],
        acks: &Acks<'a>,
    ) -> Violation {
        let node = &place.trace.node;
        let term = self.elected.line().term;
        let have = voters.iter().filter(|voter| self.has(index, place, voter, acks)).count();
        let others = voters.iter().filter(|voter| *voter != node);
        let until = if acks.are_in_order { " until then" } else { "" };
        let by_voter = others.map(|voter| match self.ack(place, voter, acks) {
            Some((upto, ack)) => ack.cite(format_args!(
                "acknowledged the log up to index {upto} to {node} in term {term}{until}"
            )),
            None => format!("{voter} acknowledged nothing to {node} in term {term}{until}."),
        });
        let committed = place.cite(format_args!("committed up to index {index} in term {term}"));
        violation(
            fingerprint!(
                "{node} committed index {N} in term {N}, which only {N} of {N} voters have"
            ),
            format!(
                "{node} committed index {index} in term {term}, which only {have} of {} voters have",
                voters.len()
            ),
            place.line().time,
            std::iter::once(committed).chain(by_voter).collect(),
        )
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::{refuted, unknown, valid};
    use super::*;

    const LEADER: &str = "n1.1 0 start n1 n2 n3 n4 n5\nn1.1 2 leader 0@0\nn1.1 2 append 1@2 a\nn1.1 2 append 2@2 b\n";

    #[test]
    fn a_majority_of_the_voters_is_enough() {
        let traces = LEADER.to_string()
            + "n1.1 2 commit 2@2 b\nn2.1 2 ack n1 1\nn2.1 2 ack n1 2\nn3.1 2 ack n1 2\nn3.2 3 ack n4 9";
        valid(check, &traces, "1 commit by leaders, each with a majority");
        let alone = "n1.1 0 start n1\nn1.1 1 leader 0@0\nn1.1 1 commit 1@1 a";
        valid(check, alone, "1 commit by leaders, each with a majority");
    }

    #[test]
    fn a_commit_without_a_majority_is_named() {
        // n3 acknowledges too little, n4 to another leader, n5 in another term, and n6 is no voter.
        let acks =
            "n2.1 2 ack n1 2\nn3.1 2 ack n1 1\nn4.1 2 ack n5 2\nn5.1 3 ack n1 2\nn6.1 2 ack n1 2";
        refuted(
            check,
            &(LEADER.to_string() + "n1.1 2 commit 2@2 b\n" + acks),
            "n1 committed index 2 in term 2, which only 2 of 5 voters have",
            &[
                "n1.1 committed up to index 2 in term 2: line 5",
                "n2.1 acknowledged the log up to index 2 to n1 in term 2: line 1",
                "n3.1 acknowledged the log up to index 1 to n1 in term 2: line 1",
                "n4 acknowledged nothing to n1 in term 2",
            ],
        );
    }

    #[test]
    fn half_of_an_even_number_is_no_majority() {
        let four =
            "n1.1 0 start n1 n2 n3 n4\nn1.1 2 leader 0@0\nn1.1 2 commit 1@2 a\nn2.1 2 ack n1 1\n";
        let summary = "n1 committed index 1 in term 2, which only 2 of 4 voters have";
        refuted(check, four, summary, &[]);
        valid(
            check,
            &(four.to_string() + "n3.1 2 ack n1 1"),
            "1 commit by leaders, each with a majority",
        );
    }

    #[test]
    fn while_a_change_is_under_way_both_majorities_count() {
        let joint = "n1.1 0 start n1 n2 n3\nn1.1 2 leader 0@0\nn1.1 2 members n3,n4,n5 n1,n2,n3\nn1.1 2 commit 1@2 a\n";
        let old = "n2.1 2 ack n1 1\n";
        let new = "n4.1 2 ack n1 1\nn5.1 2 ack n1 1\n";
        let which = |text: &str| {
            format!("n1 committed index 1 in term 2, which only {text} of 3 voters have")
        };
        refuted(check, &(joint.to_string() + old), &which("0"), &["n4 acknowledged nothing"]);
        refuted(check, &(joint.to_string() + new), &which("1"), &["n2 acknowledged nothing"]);
        valid(check, &(joint.to_string() + old + new), "1 commit by leaders, each with a majority");
        // Afterwards the new ones alone, without the leader; and a learner never.
        let after = joint.to_string()
            + old
            + new
            + "n1.1 2 members n3,n4,n5\nn1.1 2 commit 2@2 b\nn2.1 2 ack n1 2\nn4.1 2 ack n1 2\n";
        let summary = "n1 committed index 2 in term 2, which only 1 of 3 voters have";
        refuted(check, &after, summary, &[]);
        valid(check, &(after + "n3.1 2 ack n1 2"), "2 commits by leaders, each with a majority");
    }

    #[test]
    fn a_leader_that_has_no_vote_does_not_count() {
        let outsider =
            "n1.1 0 start n2 n3 n4\nn1.1 2 leader 0@0\nn1.1 2 commit 1@2 a\nn2.1 2 ack n1 1\n";
        let summary = "n1 committed index 1 in term 2, which only 1 of 3 voters have";
        refuted(check, outsider, summary, &[]);
    }

    #[test]
    fn an_entry_of_an_earlier_term_is_not_committed_by_counting() {
        let acks = "n2.1 3 ack n1 1\nn3.1 3 ack n1 1";
        refuted(
            check,
            &("n1.1 0 start n1 n2 n3\nn1.1 3 leader 1@2\nn1.1 3 commit 1@2 a\n".to_string() + acks),
            "n1, leader of term 3, committed up to index 1 of term 2",
            &["n1.1 became leader of term 3: line 2", "committed up to index 1 of term 2: line 3"],
        );
    }

    #[test]
    fn without_a_leaders_commit_or_without_voters_nothing_is_proved() {
        unknown(check, "n1.1 0 start n1 n2 n3\nn1.1 2 commit 2@2 b");
        unknown(
            check,
            "n1.1 0 start n1 n2\nn1.1 2 leader 0@0\nn1.1 3 follower\nn1.1 3 commit 1@2 a",
        );
        unknown(check, "n1.1 0 start\nn1.1 2 leader 0@0\nn1.1 2 commit 1@2 a");
        unknown(check, "n1.1 2 leader 0@0\nn1.1 2 commit 1@2 a");
    }
}
