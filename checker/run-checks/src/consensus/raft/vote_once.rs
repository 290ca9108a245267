//! One vote: a node votes for at most one candidate in a term (Raft, 5.2), and remembers its vote
//! over restarts (figure 2, persistent state). A node whose disk was damaged may have forgotten, so
//! it does not vote before its log is whole again (`log_repair.rs`).

use std::collections::HashMap;

use checker_base::report::{CheckReport, Violation, fingerprint};
use checker_base::trace::{Event, Trace};

use super::log_repair::LogRepair;
use super::{Place, by_node, conclude, counted, places, violation};

/// Name of the check.
pub const NAME: &str = "vote-once";

/// Checks the traces of a run.
pub fn check(traces: &[Trace]) -> CheckReport {
    let mut votes = 0;
    let mut violations = Vec::new();
    for incarnations in by_node(traces) {
        let mut node = Votes::default();
        let lines = incarnations.into_iter().flat_map(places);
        violations.extend(lines.filter_map(|place| node.follow(place)));
        votes += node.given.len();
    }
    let good = format!("{}, at most one by each node in a term", counted(votes, "vote"));
    conclude(NAME, votes, "no node ever voted", good, violations)
}

/// The votes of one node.
#[derive(Default)]
struct Votes<'a> {
    /// For each term the candidate, and the line that reports the vote.
    given: HashMap<u64, (&'a str, Place<'a>)>,
    repair: LogRepair,
}

impl<'a> Votes<'a> {
    /// Follows one line of the node's traces, and returns the violation that it shows.
    fn follow(&mut self, place: Place<'a>) -> Option<Violation> {
        let term = place.line().term;
        self.repair.follow(&place.line().event);
        match &place.line().event {
            Event::VoteGranted { candidate } if self.repair.is_under_way() => {
                Some(voted_during_repair(candidate, place))
            }
            Event::VoteGranted { candidate } => {
                let (earlier, given) = *self.given.entry(term).or_insert((candidate, place));
                if earlier == candidate {
                    return None;
                }
                Some(twice(earlier, given, candidate, place))
            }
            // What the disk says now keeps the node from a second vote.
            Event::Restarted { vote, repairing: Some(_), .. } => {
                self.given.extend(vote.as_deref().map(|vote| (term, (vote, place))));
                None
            }
            // The vote was on disk before the trace reported it.
            Event::Restarted { vote, .. } => {
                let vote = vote.as_deref();
                let Some(&(earlier, given)) = self.given.get(&term) else {
                    self.given.extend(vote.map(|vote| (term, (vote, place))));
                    return None;
                };
                if vote == Some(earlier) {
                    return None;
                }
                Some(forgotten(earlier, given, vote, place))
            }
            _ => None,
        }
    }
}

fn twice(first: &str, given: Place<'_>, second: &str, place: Place<'_>) -> Violation {
    let node = &place.trace.node;
    let term = place.line().term;
    violation(
        fingerprint!("{node} voted twice in term {N}: for {first} and for {second}"),
        format!("{node} voted twice in term {term}: for {first} and for {second}"),
        place.line().time,
        vec![given.cite(says(given, first)), place.cite(says(place, second))],
    )
}

fn voted_during_repair(candidate: &str, place: Place<'_>) -> Violation {
    let node = &place.trace.node;
    let term = place.line().term;
    violation(
        fingerprint!("{node} voted for {candidate} in term {N} before its damaged log was whole"),
        format!("{node} voted for {candidate} in term {term} before its damaged log was whole"),
        place.line().time,
        vec![
            place.cite(says(place, candidate)),
            "It may have forgotten another vote, and entries that the candidate lacks.".into(),
        ],
    )
}

fn forgotten(first: &str, given: Place<'_>, vote: Option<&str>, place: Place<'_>) -> Violation {
    let node = &place.trace.node;
    let term = place.line().term;
    let remembered = vote.map_or_else(|| "none".into(), |vote| format!("one for {vote}"));
    violation(
        fingerprint!("{node} forgot its vote of term {N} for {first} when it was restarted"),
        format!("{node} forgot its vote of term {term} for {first} when it was restarted"),
        place.line().time,
        vec![
            given.cite(says(given, first)),
            place.cite(format_args!("started again in term {term} and remembered {remembered}")),
            "A node writes its vote to disk before its trace, so the disk or the node lost it."
                .into(),
        ],
    )
}

/// Describes the vote that a line reports, which was either granted or remembered at a restart.
fn says(place: Place<'_>, candidate: &str) -> String {
    let term = place.line().term;
    match place.line().event {
        Event::Restarted { .. } => {
            format!("started and remembered a vote for {candidate} in term {term}")
        }
        _ => format!("voted for {candidate} in term {term}"),
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::{refuted, unknown, valid};
    use super::*;

    #[test]
    fn a_vote_may_be_repeated_remembered_and_followed_by_that_of_another_term() {
        let traces = "n1.1 1 vote n2\nn1.1 1 vote n2\nn1.1 2 vote n3\nn1.2 2 restart 0@0 0 n3\nn1.2 2 vote n3\nn2.1 1 vote n2";
        valid(check, traces, "3 votes, at most one by each node in a term");
        // Killed between its vote and the line of the trace.
        valid(
            check,
            "n1.1 1 vote n1\nn1.2 2 restart 0@0 0 n3",
            "2 votes, at most one by each node in a term",
        );
    }

    #[test]
    fn two_votes_in_a_term_are_named() {
        refuted(
            check,
            "n1.1 3 vote n2\nn1.2 3 restart 0@0 0 n2\nn1.2 3 vote n3",
            "n1 voted twice in term 3: for n2 and for n3",
            &["n1.1 voted for n2 in term 3: line 1", "n1.2 voted for n3 in term 3: line 2"],
        );
        refuted(
            check,
            "n1.2 3 restart 0@0 0 n2\nn1.2 3 vote n3",
            "n1 voted twice in term 3: for n2 and for n3",
            &["n1.2 started and remembered a vote for n2 in term 3: line 1"],
        );
    }

    #[test]
    fn a_vote_that_a_restart_forgot_or_changed_is_named() {
        let summary = "n1 forgot its vote of term 3 for n2 when it was restarted";
        let cited = ["n1.1 voted for n2 in term 3: line 1", "remembered none: line 1"];
        refuted(check, "n1.1 3 vote n2\nn1.2 3 restart 0@0", summary, &cited);
        let cited = ["n1.2 started again in term 3 and remembered one for n3: line 1"];
        refuted(check, "n1.1 3 vote n2\nn1.2 3 restart 0@0 0 n3", summary, &cited);
    }

    #[test]
    fn a_damaged_node_votes_only_once_its_log_is_whole() {
        let damaged = "n1.1 3 vote n2\nn1.2 3 repair 4 1@1 a n1\nn1.2 3 commit 3@1 c\n";
        let whole =
            damaged.to_string() + "n1.2 3 commit 4@1 d\nn1.2 4 vote n3\nn1.3 4 restart 4@1 d n3";
        valid(check, &whole, "2 votes, at most one by each node in a term");
        let same_term = damaged.to_string() + "n1.2 3 commit 4@1 d\nn1.3 3 restart 4@1 d n1";
        valid(check, &same_term, "1 vote, at most one by each node in a term");
        let early = damaged.to_string() + "n1.2 4 vote n3";
        let summary = "n1 voted for n3 in term 4 before its damaged log was whole";
        refuted(check, &early, summary, &["n1.2 voted for n3 in term 4: line 3"]);
        let second = damaged.to_string() + "n1.2 3 commit 4@1 d\nn1.2 3 vote n3";
        refuted(check, &second, "n1 voted twice in term 3: for n1 and for n3", &[]);
    }

    #[test]
    fn without_a_vote_nothing_is_proved() {
        unknown(check, "n1.1 3 restart 0@0\nn1.1 4 follower");
    }
}
