//! Election restriction: a node votes only for a candidate whose log is at least as up to date as
//! its own (Raft, 5.4.1).
//!
//! The candidate's log is the one in the candidate's own trace. It does not change between the
//! start of the election and its end.

use std::collections::HashMap;

use checker_base::report::{CheckReport, Violation, fingerprint};
use checker_base::trace::{Event, Trace};

use super::log_end::LogEnd;
use super::{Place, by_node, conclude, counted, places, violation};

/// Name of the check.
pub const NAME: &str = "election-restriction";

/// Checks the traces of a run.
pub fn check(traces: &[Trace]) -> CheckReport {
    // Record the end of the log at each candidacy (by term and node) and at each vote.
    let mut candidates: HashMap<(u64, &str), Ends<'_>> = HashMap::new();
    let mut votes = Vec::new();
    for incarnations in by_node(traces) {
        let mut log = LogEnd::default();
        for place in incarnations.into_iter().flat_map(places) {
            let event = &place.line().event;
            log.follow(event);
            let ends = Ends { place, last: log.last() };
            match event {
                Event::BecameCandidate => {
                    candidates.insert((place.line().term, &place.trace.node), ends);
                }
                Event::VoteGranted { candidate } if *candidate != place.trace.node => {
                    votes.push((candidate.as_str(), ends));
                }
                _ => {}
            }
        }
    }

    let mut checked = 0;
    let mut unclear = 0;
    let mut violations = Vec::new();
    for (candidate, voter) in votes {
        let asked = candidates.get(&(voter.place.line().term, candidate));
        if let Some(asked) = asked
            && let Some(candidate_last) = asked.last
            && let Some(voter_last) = voter.last
        {
            // The pairs compare by term first, and then by index (5.4.1).
            if candidate_last < voter_last {
                violations.push(behind(*asked, voter));
            } else {
                checked += 1;
            }
        } else {
            unclear += 1;
        }
    }

    // A single unclear vote prevents a pass.
    let nothing = match unclear {
        0 => "no node voted for another".into(),
        _ => format!("the traces do not show the logs behind {}", counted(unclear, "vote")),
    };
    let checked = if unclear > 0 { 0 } else { checked };
    let good = format!("{} for candidates that were up to date", counted(checked, "vote"));
    conclude(NAME, checked, &nothing, good, violations)
}

/// The end of a node's log at a line of its trace.
#[derive(Clone, Copy)]
struct Ends<'a> {
    place: Place<'a>,
    /// Term and index of the last entry, where known.
    last: Option<(u64, u64)>,
}

impl Ends<'_> {
    fn cite(self, did: &str) -> String {
        let (term, index) = self.last.unwrap_or_default();
        self.place.cite(format_args!("{did}; its log ended with index {index} of term {term}"))
    }
}

fn behind(candidate: Ends<'_>, voter: Ends<'_>) -> Violation {
    let term = voter.place.line().term;
    let node = &voter.place.trace.node;
    let asked = &candidate.place.trace.node;
    violation(
        fingerprint!("{node} voted for {asked} in term {N}, whose log was behind its own"),
        format!("{node} voted for {asked} in term {term}, whose log was behind its own"),
        voter.place.line().time,
        vec![
            candidate.cite(&format!("became candidate in term {term}")),
            voter.cite(&format!("voted for {asked} in term {term}")),
            "The voter may have entries that are committed, and the candidate would replace them."
                .into(),
        ],
    )
}

#[cfg(test)]
mod tests {
    use super::super::tests::{refuted, unknown, valid};
    use super::*;

    const CANDIDATE: &str = "n1.1 0 start\nn1.1 1 append 1@1 a\nn1.1 1 append 2@1 b\n\
                             n1.1 3 candidate\nn1.1 3 vote n1\n";

    #[test]
    fn equal_shorter_and_older_logs_may_vote() {
        let shorter = "n2.1 0 start\nn2.1 1 append 1@1 a\nn2.1 3 vote n1\n";
        let good = "1 vote for candidates that were up to date";
        valid(check, &(CANDIDATE.to_string() + shorter), good);
        valid(check, &(CANDIDATE.to_string() + "n2.2 2 restart 2@1 b\nn2.2 3 vote n1"), good);
    }

    #[test]
    fn vote_for_a_log_that_is_behind_is_named() {
        let summary = "n2 voted for n1 in term 3, whose log was behind its own";
        let longer = "n2.2 2 restart 3@1 c\nn2.2 3 vote n1";
        refuted(
            check,
            &(CANDIDATE.to_string() + longer),
            summary,
            &[
                "n1.1 became candidate in term 3; its log ended with index 2 of term 1: line 4",
                "n2.2 voted for n1 in term 3; its log ended with index 3 of term 1: line 2",
            ],
        );
        // A later term counts more than the length.
        let newer = "n2.1 0 start\nn2.1 2 append 1@2 d\nn2.1 3 vote n1";
        refuted(check, &(CANDIDATE.to_string() + newer), summary, &[]);
    }

    #[test]
    fn without_the_logs_nothing_is_proved() {
        unknown(check, CANDIDATE);
        unknown(check, "n2.1 0 start\nn2.1 3 vote n1");
        let lost = "n2.2 2 restart 5@2 e\nn2.2 2 truncate 5\nn2.2 3 vote n1";
        unknown(check, &(CANDIDATE.to_string() + lost));
    }
}
