//! Membership changes: a leader begins one change at a time, only after it has committed an entry
//! of its own term, and so that old and new majorities share a node (Raft, 6; dissertation, 4.1
//! and 4.3; Ongaro, 2015).
//!
//! A change of several voters goes through a joint configuration, which needs both majorities. Two
//! sets of voters that differ by one node always have majorities in common. Once the joint
//! configuration is committed, the leader appends the final one, whoever began the change.
//!
//! Only voters lead: a leader steps down once a configuration without its vote is committed, and a
//! learner does not stand for election (dissertation, 4.2.1 and 4.2.2).

use std::collections::BTreeSet;

use checker_base::report::{CheckReport, Violation, fingerprint};
use checker_base::trace::{Event, Trace};

use super::voter_duty::VoterDuty;
use super::voters::Voters;
use super::{Place, conclude, counted, places, violation};

/// Name of the check.
pub const NAME: &str = "membership-changes";

/// The number of entries that a leader may commit before it ends a change, which it need not do at
/// once. Not a time, because the clocks of nodes may be wrong.
const UNFINISHED_MAX: u64 = 500;

/// Checks the traces of a run.
pub fn check(traces: &[Trace]) -> CheckReport {
    let mut checked = 0;
    let mut violations = Vec::new();
    for trace in traces {
        let mut leader = None;
        let mut committed = 0;
        let mut voters = Voters::default();
        let mut duty = VoterDuty::default();
        for place in places(trace) {
            let event = &place.line().event;
            if *event == Event::BecameCandidate && duty.is_over() {
                violations.push(learner_campaigned(place));
            }
            duty.follow(trace, event);
            match event {
                Event::BecameLeader { last_index, .. } => {
                    leader = Some(Leader::new(place, *last_index));
                }
                Event::BecameFollower { .. } | Event::BecameCandidate => leader = None,
                Event::Committed { at } | Event::Installed { at, .. } => {
                    committed = at.index;
                    let Some(current) = &mut leader else { continue };
                    let found = if duty.is_over() {
                        current.commits_without_vote(place, committed)
                    } else if voters.are_joint() {
                        current.commits_jointly(place, committed)
                    } else {
                        None
                    };
                    if let Some(found) = found {
                        violations.push(found);
                        leader = None; // Its later commits show nothing new.
                    }
                }
                Event::Appended { at } => {
                    let Some(leader) = &mut leader else { continue };
                    leader.log_ends = at.index;
                    let Some(new) = place.configures() else { continue };

                    checked += 1;
                    let mut after = voters;
                    after.follow(new);
                    if let Some(wrong) = leader.why_unsafe(committed, voters, after) {
                        violations.push(broken(leader.elected, place, &wrong));
                    }
                    leader.changed_at = at.index;
                    leader.joint = None;
                }
                event => voters.follow(event),
            }
        }
    }
    let good = format!("{} by leaders, one at a time", counted(checked, "membership change"));
    conclude(NAME, checked, "no leader changed the members", good, violations)
}

/// A leader that may change the members.
struct Leader<'a> {
    elected: Place<'a>,
    /// The last index of its log when it was elected.
    last_index: u64,
    /// The last index of its log now.
    log_ends: u64,
    /// The index of its latest change, or 0.
    changed_at: u64,
    /// Where it committed the active joint configuration, and the last index of its log then.
    joint: Option<(Place<'a>, u64)>,
    /// Where it committed the loss of its vote, and the last index of its log then.
    lost_vote: Option<(Place<'a>, u64)>,
}

impl<'a> Leader<'a> {
    fn new(elected: Place<'a>, last_index: u64) -> Self {
        Self {
            elected,
            last_index,
            log_ends: last_index,
            changed_at: 0,
            joint: None,
            lost_vote: None,
        }
    }

    /// Records a commit during a joint configuration. Returns a violation if that is committed and
    /// has been active for too long.
    fn commits_jointly(&mut self, commit: Place<'a>, index: u64) -> Option<Violation> {
        // The count starts once the joint configuration and an entry of this term are committed.
        if index <= self.last_index || index < self.changed_at {
            return None;
        }
        let (joint, log_ended) = *self.joint.get_or_insert((commit, self.log_ends));
        if index <= log_ended + UNFINISHED_MAX {
            return None;
        }
        Some(unfinished(joint, commit))
    }

    /// Records a commit of a leader that is no longer a voter. Returns a violation if the entry was
    /// appended after the loss of the vote was committed.
    fn commits_without_vote(&mut self, commit: Place<'a>, index: u64) -> Option<Violation> {
        let (lost, log_ended) = *self.lost_vote.get_or_insert((commit, self.log_ends));
        if index <= log_ended {
            return None;
        }
        Some(still_leads(lost, commit))
    }

    /// Says what is wrong with a change at this moment, if something is.
    fn why_unsafe(&self, committed: u64, before: Voters<'_>, after: Voters<'_>) -> Option<String> {
        if committed <= self.last_index {
            // A change of an earlier leader may be under way unnoticed.
            Some("before it had committed an entry of its term".into())
        } else if self.changed_at > committed {
            Some(format!("before its change at index {} was committed", self.changed_at))
        } else if !before.are_unknown() && !before.may_become(after) {
            Some(format!("from {before} to {after}, whose majorities need not share a node"))
        } else {
            None
        }
    }
}

impl Voters<'_> {
    /// Whether one step of a change may lead from these voters to others.
    fn may_become(self, after: Self) -> bool {
        let old = BTreeSet::from_iter(self.voters);
        let old_outgoing = BTreeSet::from_iter(self.outgoing);
        let new = BTreeSet::from_iter(after.voters);
        let outgoing = BTreeSet::from_iter(after.outgoing);

        let was_joint = !old_outgoing.is_empty();
        let is_joint = !outgoing.is_empty();
        match (was_joint, is_joint) {
            // Without a joint configuration, only one voter may join or leave.
            (false, false) => old.symmetric_difference(&new).count() <= 1,
            // A joint configuration begins with the old voters, and ends with the new ones.
            (false, true) => outgoing == old,
            (true, false) => new == old,
            (true, true) => new == old && outgoing == old_outgoing,
        }
    }
}

fn unfinished(joint: Place<'_>, commit: Place<'_>) -> Violation {
    let node = &commit.trace.node;
    let term = commit.line().term;
    violation(
        fingerprint!("{node}, leader of term {N}, never ended a membership change"),
        format!("{node}, leader of term {term}, never ended a membership change"),
        commit.line().time,
        vec![
            joint.cite("had committed the joint configuration"),
            commit.cite(format_args!("still used it more than {UNFINISHED_MAX} entries later")),
            "Until the final configuration takes effect, the old voters are needed, too.".into(),
        ],
    )
}

fn still_leads(lost: Place<'_>, commit: Place<'_>) -> Violation {
    let node = &commit.trace.node;
    let term = commit.line().term;
    violation(
        fingerprint!("{node} went on as leader of term {N}, though it was no longer a voter"),
        format!("{node} went on as leader of term {term}, though it was no longer a voter"),
        commit.line().time,
        vec![
            lost.cite("committed members without its vote"),
            commit.cite("committed an entry that it had appended after that"),
            "A leader must step down then. It does not count towards its own majority.".into(),
        ],
    )
}

fn learner_campaigned(candidate: Place<'_>) -> Violation {
    let node = &candidate.trace.node;
    let term = candidate.line().term;
    violation(
        fingerprint!("{node} stood for election in term {N}, though it was not a voter"),
        format!("{node} stood for election in term {term}, though it was not a voter"),
        candidate.line().time,
        vec![
            candidate.cite("became a candidate"),
            "It was a learner, or its removal was committed.".into(),
        ],
    )
}

fn broken(elected: Place<'_>, change: Place<'_>, wrong: &str) -> Violation {
    let node = &change.trace.node;
    let term = elected.line().term;
    violation(
        fingerprint!("{node}, leader of term {N}, changed the members {wrong}"),
        format!("{node}, leader of term {term}, changed the members {wrong}"),
        change.line().time,
        vec![
            elected.cite(format_args!("became leader of term {term}")),
            change.cite("appended the change"),
            "Two majorities without a common node could elect two leaders.".into(),
        ],
    )
}

#[cfg(test)]
mod tests {
    use super::super::tests::{refuted, unknown, valid};
    use super::*;

    const LEADER: &str =
        "n1.1 0 start n1 n2 n3\nn1.1 2 leader 4@1\nn1.1 2 append 5@2 a\nn1.1 2 commit 5@2 a\n";

    fn after(lines: &str) -> String {
        LEADER.to_string() + lines
    }

    #[test]
    fn changes_one_after_the_other_are_valid() {
        let joint = "n1.1 2 append 6@2 b\nn1.1 2 members n1,n4,n5 n1,n2,n3\nn1.1 2 commit 6@2 b\n\
                     n1.1 2 append 7@2 c\nn1.1 2 members n1,n4,n5\nn1.1 2 commit 7@2 c\n";
        valid(check, &after(joint), "2 membership changes by leaders, one at a time");
        // A single voter needs no joint configuration.
        let one = after(joint) + "n1.1 2 append 8@2 d\nn1.1 2 members n1,n4,n5,n6";
        valid(check, &one, "3 membership changes by leaders, one at a time");
    }

    #[test]
    fn change_before_a_commit_of_the_term_is_named() {
        let early = LEADER.replace("commit 5@2 a", "commit 4@1 9")
            + "n1.1 2 append 6@2 b\nn1.1 2 members n1,n2,n3,n4";
        refuted(
            check,
            &early,
            "n1, leader of term 2, changed the members before it had committed an entry of its term",
            &["n1.1 became leader of term 2: line 2", "n1.1 appended the change: line 5"],
        );
    }

    #[test]
    fn second_change_at_a_time_is_named() {
        let two = "n1.1 2 append 6@2 b\nn1.1 2 members n1,n2,n3,n4\n\
                   n1.1 2 append 7@2 c\nn1.1 2 members n1,n2,n3,n4,n5";
        let summary =
            "n1, leader of term 2, changed the members before its change at index 6 was committed";
        refuted(check, &after(two), summary, &[]);
    }

    #[test]
    fn change_without_a_common_majority_is_named() {
        let of = "n1, leader of term 2, changed the members from n1, n2, n3 to";
        let check_change = |members: &str, to: &str| {
            let lines = format!("n1.1 2 append 6@2 b\nn1.1 2 members {members}");
            let summary = format!("{of} {to}, whose majorities need not share a node");
            refuted(check, &after(&lines), &summary, &[]);
        };
        check_change("n1,n4,n5", "n1, n4, n5");
        check_change("n1,n4 n1,n2", "n1, n4 and n1, n2");
    }

    #[test]
    fn change_that_is_never_ended_is_named() {
        let later = |last: u64| -> String {
            let lines = |i| format!("n1.1 2 append {i}@2 {i:x}\nn1.1 2 commit {i}@2 {i:x}\n");
            (6..=last).map(lines).collect()
        };
        // An earlier leader began the change.
        let joint = "n1.1 0 start n1 n2 n3\nn1.1 1 append 4@1 a\nn1.1 1 members n1,n4 n1,n2,n3\n";
        let leader =
            joint.to_string() + "n1.1 2 leader 4@1\nn1.1 2 append 5@2 a\nn1.1 2 commit 5@2 a\n";
        unknown(check, &(leader.clone() + &later(505)));
        refuted(
            check,
            &(leader.clone() + &later(506)),
            "n1, leader of term 2, never ended a membership change",
            &["n1.1 had committed the joint configuration: line 6", "500 entries later: line 1008"],
        );
        let ended = leader
            + "n1.1 2 append 6@2 b\nn1.1 2 members n1,n4\n"
            + &later(600).replace("6@2 6", "6@2 b");
        valid(check, &ended, "1 membership change by leaders, one at a time");
    }

    #[test]
    fn leader_that_is_no_longer_a_voter_steps_down() {
        let leaves = after(
            "n1.1 2 append 6@2 b\nn1.1 2 members n2,n3 n1,n2,n3\nn1.1 2 commit 6@2 b\n\
             n1.1 2 append 7@2 c\nn1.1 2 members n2,n3\nn1.1 2 append 8@2 d\nn1.1 2 commit 7@2 c\n\
             n1.1 2 commit 8@2 d\n",
        );
        valid(
            check,
            &(leaves.clone() + "n1.1 2 follower"),
            "2 membership changes by leaders, one at a time",
        );
        refuted(
            check,
            &(leaves + "n1.1 2 append 9@2 e\nn1.1 2 commit 9@2 e"),
            "n1 went on as leader of term 2, though it was no longer a voter",
            &["n1.1 committed members without its vote: line 11", "after that: line 14"],
        );
    }

    #[test]
    fn learner_that_stands_for_election_is_named() {
        let learner = "n4.1 0 start n1 n2 n3\nn4.1 1 append 1@1 a\nn4.1 1 members n1,n2,n3 - n4\n";
        refuted(
            check,
            &(learner.to_string() + "n4.1 2 candidate"),
            "n4 stood for election in term 2, though it was not a voter",
            &["n4.1 became a candidate: line 4"],
        );
        // Until its removal is committed, a voter may have to lead once more.
        let voter = "n1.1 0 start n1 n2 n3\nn1.1 1 append 1@1 a\nn1.1 1 members n2,n3\n";
        unknown(check, &(voter.to_string() + "n1.1 2 candidate"));
    }

    #[test]
    fn without_a_change_nothing_is_proved() {
        unknown(check, LEADER);
        unknown(check, "n2.1 0 start n1 n2\nn2.1 2 append 1@2 a\nn2.1 2 members n1,n2,n3");
    }
}
