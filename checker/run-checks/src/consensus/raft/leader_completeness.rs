//! Leader completeness: an entry that was committed in a term is in the logs of the leaders of all
//! later terms (Raft, figure 3).
//!
//! An entry that a node commits or applies in term t was committed in t or earlier. The chained
//! hash at the highest commit index of a term stands for all its commits. So a leader's log is
//! compared at one index for each earlier term.

use std::collections::BTreeMap;

use checker_base::report::{CheckReport, Violation, fingerprint};
use checker_base::trace::{Event, Hash, Position, Trace};

use super::node_log::{Ancestry, NodeLog};
use super::{Place, by_node, conclude, counted, places, violation};

/// Name of the check.
pub const NAME: &str = "leader-completeness";

/// Checks the traces of a run.
pub fn check(traces: &[Trace]) -> CheckReport {
    let commits = furthest_commits(traces);
    let ancestry = Ancestry::collect(traces);
    let mut checked = 0;
    let mut unclear = 0;
    let mut violations = Vec::new();
    for incarnations in by_node(traces) {
        let mut log = NodeLog::default();
        for place in incarnations.into_iter().flat_map(places) {
            if let Event::BecameLeader { last_index, .. } = place.line().event {
                let leader = Leader { place, last_index, log: &log, ancestry: &ancestry };
                match leader.evaluate(&commits) {
                    Checked::Nothing => {}
                    Checked::Complete => checked += 1,
                    Checked::Unclear => unclear += 1,
                    Checked::Incomplete(violation) => violations.push(*violation),
                }
            }
            log.follow(place.trace, place.seq);
        }
    }

    // A single unclear leader prevents a pass.
    let good = format!("{} had all entries committed before", counted(checked, "leader"));
    let nothing = match unclear {
        0 => "no leader was elected after a commit of an earlier term".into(),
        _ => format!("the traces do not show the log of {}", counted(unclear, "leader")),
    };
    let checked = if unclear > 0 { 0 } else { checked };
    let mut report = conclude(NAME, checked, &nothing, good, violations);
    if unclear > 0 {
        report.figures.insert("unclear".to_string(), unclear.into());
    }
    report.has_unknown_case = unclear > 0;
    report
}

/// The highest commit that any node reported in each term.
type Commits<'a> = BTreeMap<u64, (Position, Place<'a>)>;

fn furthest_commits(traces: &[Trace]) -> Commits<'_> {
    let mut furthest: Commits<'_> = BTreeMap::new();
    for place in traces.iter().flat_map(places) {
        let (Event::Committed { at } | Event::Applied { at, .. } | Event::Installed { at, .. }) =
            place.line().event
        else {
            continue;
        };
        let known = furthest.entry(place.line().term).or_insert((at, place));
        let (known_at, _) = *known;
        if known_at.index < at.index {
            *known = (at, place);
        }
    }
    furthest
}

/// A leader at its election.
struct Leader<'a, 'b> {
    place: Place<'a>,
    last_index: u64,
    log: &'b NodeLog,
    ancestry: &'b Ancestry,
}

/// The result of checking a leader.
enum Checked {
    /// No entry had been committed in an earlier term.
    Nothing,
    /// It had all committed entries.
    Complete,
    /// The traces do not show its log.
    Unclear,
    /// It lacked a committed entry.
    Incomplete(Box<Violation>),
}

impl<'a> Leader<'a, '_> {
    /// Compares the leader's log with the highest commit of each earlier term.
    fn evaluate(&self, commits: &Commits<'a>) -> Checked {
        let mut checked = Checked::Nothing;
        let earlier_terms = commits.range(..self.place.line().term);
        for (_, (at, committed)) in earlier_terms {
            let held = self.log.hash(at.index, self.ancestry);
            if at.index > self.last_index {
                return Checked::Incomplete(Box::new(self.lacks(*at, *committed, None)));
            } else if held.is_some_and(|hash| hash != at.hash) {
                return Checked::Incomplete(Box::new(self.lacks(*at, *committed, held)));
            } else if held.is_none() {
                checked = Checked::Unclear;
            } else if matches!(checked, Checked::Nothing) {
                checked = Checked::Complete;
            }
        }
        checked
    }

    fn lacks(&self, at: Position, committed: Place<'a>, held: Option<Hash>) -> Violation {
        let node = &self.place.trace.node;
        let term = self.place.line().term;
        let Position { index, entry_term, hash } = at;
        let log = match held {
            Some(held) => format!("its log up to index {index} was {held}"),
            None => format!("its log went up to index {}", self.last_index),
        };
        violation(
            fingerprint!(
                "{node} became leader of term {N} without entry {N}, which was committed in term \
                 {N} or earlier"
            ),
            format!(
                "{node} became leader of term {term} without entry {index}, which was committed in \
                 term {} or earlier",
                committed.line().term
            ),
            self.place.line().time,
            vec![
                committed.cite(format_args!(
                    "had committed index {index} of term {entry_term} in term {}, log {hash}",
                    committed.line().term
                )),
                self.place.cite(format_args!("became leader of term {term}; {log}")),
                "A majority has a committed entry, and its nodes vote for no candidate without it. So the entry had no \
                 majority, a vote was wrong, or a node lost the entry."
                    .into(),
            ],
        )
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::{refuted, unknown, valid};
    use super::*;

    const COMMITTED: &str =
        "n1.1 1 append 1@1 a\nn1.1 1 append 2@1 b\nn1.1 1 commit 2@1 b\nn1.1 1 append 3@1 c\n";

    #[test]
    fn a_leader_has_what_was_committed_in_earlier_terms() {
        let log = "n2.1 1 append 1@1 a\nn2.1 1 append 2@1 b\n";
        let detail = "1 leader had all entries committed before";
        valid(check, &(COMMITTED.to_string() + log + "n2.1 2 leader 2@1"), detail);
        // Cut and appended again, and over a restart.
        let cut = "n2.1 1 append 1@1 f\nn2.1 2 truncate 1\nn2.1 2 append 1@1 a\nn2.1 2 append 2@1 b\nn2.2 2 restart 2@1 b\n";
        valid(check, &(COMMITTED.to_string() + cut + "n2.2 3 leader 2@1"), detail);
        // Its log was written behind the trace's back; what it applies of it later shows what it
        // was.
        let learned =
            "n2.1 1 restart 3@2 d\nn2.1 2 leader 3@2\nn2.1 2 apply 1@1 a\nn2.1 2 apply 2@1 b";
        valid(check, &(COMMITTED.to_string() + learned), detail);
    }

    #[test]
    fn a_leader_without_a_committed_entry_is_named() {
        let summary =
            "n2 became leader of term 2 without entry 2, which was committed in term 1 or earlier";
        let committed =
            "n1.1 had committed index 2 of term 1 in term 1, log 000000000000000b: line 3";
        refuted(
            check,
            &(COMMITTED.to_string() + "n2.1 1 append 1@1 a\nn2.1 2 leader 1@1"),
            summary,
            &[committed, "n2.1 became leader of term 2; its log went up to index 1: line 2"],
        );
        refuted(
            check,
            &(COMMITTED.to_string()
                + "n2.1 1 append 1@1 a\nn2.1 1 append 2@1 e\nn2.1 2 leader 2@1"),
            summary,
            &[committed, "its log up to index 2 was 000000000000000e: line 3"],
        );
        // Not committed first and reported later, but reported in an earlier term by another node.
        refuted(
            check,
            "n1.1 5 apply 1@1 a\nn2.1 6 leader 0@0",
            "n2 became leader of term 6 without entry 1, which was committed in term 5 or earlier",
            &[],
        );
    }

    #[test]
    fn leader_need_not_have_commits_of_its_own_or_a_later_term() {
        unknown(check, &(COMMITTED.to_string() + "n2.1 1 leader 0@0"));
        unknown(check, "n1.1 5 commit 1@1 a\nn2.1 4 leader 0@0");
    }

    #[test]
    fn leader_with_a_snapshot_is_checked_by_the_traces_of_others() {
        let detail = "1 leader had all entries committed before";
        let installed = |hash| format!("{COMMITTED}n2.1 2 install 3@1 {hash} 3\nn2.1 3 leader 3@1");
        valid(check, &installed("c"), detail);
        unknown(check, &installed("e"));
        // And whoever took over a snapshot knew that it was committed.
        refuted(
            check,
            "n1.1 5 install 4@1 d 4\nn2.1 6 leader 0@0",
            "n2 became leader of term 6 without entry 4, which was committed in term 5 or earlier",
            &[],
        );
    }

    #[test]
    fn a_leader_whose_log_is_not_known_is_not_checked() {
        let report = check(&super::super::tests::traces(
            &(COMMITTED.to_string() + "n2.1 1 restart 3@1 f\nn2.1 2 leader 3@1"),
        ));
        assert_eq!(
            (report.verdict, report.detail.as_str()),
            (
                checker_base::verdict::Verdict::Unknown,
                "the traces do not show the log of 1 leader, so the result is unknown"
            )
        );
        // Nor does another one that had everything speak for it.
        let both = "n2.1 1 restart 3@1 f\nn2.1 2 leader 3@1\nn3.1 1 append 1@1 a\nn3.1 1 append 2@1 b\nn3.1 3 leader 2@1";
        unknown(check, &(COMMITTED.to_string() + both));
    }
}
