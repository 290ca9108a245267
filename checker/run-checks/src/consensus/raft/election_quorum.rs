//! Election quorum: a leader has the votes of a majority of the voters (Raft, 5.2).
//!
//! What a leader says of its votes is no proof, so the voters' own traces are asked. A voter writes
//! its vote to its trace before it replies to the candidate. So every vote that a candidate can
//! have counted is there, even that of a node that was killed since.
//!
//! The voters are those of the latest configuration in the leader's own log (`voters.rs`).

use std::collections::{BTreeSet, HashMap};

use checker_base::report::{CheckReport, Violation, fingerprint};
use checker_base::trace::{Event, Trace};

use super::voters::Voters;
use super::{Place, conclude, counted, places, violation};

/// Name of the check.
pub const NAME: &str = "election-quorum";

/// Checks the traces of a run.
pub fn check(traces: &[Trace]) -> CheckReport {
    let votes = Votes::collect(traces);
    let mut checked = 0;
    let mut unclear = 0;
    let mut violations = Vec::new();
    for trace in traces {
        let mut voters = Voters::default();
        for place in places(trace) {
            voters.follow(&place.line().event);
            if !matches!(place.line().event, Event::BecameLeader { .. }) {
                continue;
            }
            let granted = |voter: &str| votes.of(place, voter).is_some();
            // A voter without a trace may have voted, so it cannot count against the leader.
            let may_have = |voter: &str| granted(voter) || !votes.traced.contains(voter);
            if let Some(voters) = voters.without_majority(may_have) {
                violations.push(elected_by_a_minority(place, voters, &votes));
            } else if voters.are_unknown() || voters.without_majority(granted).is_some() {
                unclear += 1;
            } else {
                checked += 1;
            }
        }
    }

    // A single unclear election prevents a pass.
    let nothing = match unclear {
        0 => "no node ever became leader".into(),
        _ => format!("the traces do not show who voted for {}", counted(unclear, "leader")),
    };
    let checked = if unclear > 0 { 0 } else { checked };
    let good = format!("{} elected, each by a majority", counted(checked, "leader"));
    conclude(NAME, checked, &nothing, good, violations)
}

/// The votes in the traces of the voters.
struct Votes<'a> {
    /// By term, candidate and voter.
    granted: HashMap<(u64, &'a str, &'a str), Place<'a>>,
    /// The nodes that have a trace.
    traced: BTreeSet<&'a str>,
}

impl<'a> Votes<'a> {
    fn collect(traces: &'a [Trace]) -> Self {
        let mut granted = HashMap::new();
        for place in traces.iter().flat_map(places) {
            // A node that was killed after it had saved its vote remembers it. One whose disk was
            // damaged does not know: it only says for whom it will not vote.
            if let Event::VoteGranted { candidate }
            | Event::Restarted { vote: Some(candidate), repairing: None, .. } =
                &place.line().event
            {
                let vote = (place.line().term, candidate.as_str(), place.trace.node.as_str());
                granted.entry(vote).or_insert(place);
            }
        }
        Self { granted, traced: traces.iter().map(|trace| trace.node.as_str()).collect() }
    }

    /// The line that shows the vote of a voter for a leader.
    fn of(&self, leader: Place<'a>, voter: &str) -> Option<Place<'a>> {
        self.granted.get(&(leader.line().term, leader.trace.node.as_str(), voter)).copied()
    }
}

fn elected_by_a_minority<'a>(
    leader: Place<'a>,
    voters: &'a [String],
    votes: &Votes<'a>,
) -> Violation {
    let node = &leader.trace.node;
    let term = leader.line().term;
    let by_voter = voters.iter().map(|voter| match votes.of(leader, voter) {
        Some(vote) => vote.cite(format_args!("voted for {node} in term {term}")),
        None => format!("{voter} did not vote for {node} in term {term}."),
    });
    let have = voters.iter().filter(|voter| votes.of(leader, voter).is_some()).count();
    violation(
        fingerprint!("{node} became leader of term {N} with {N} of {N} votes"),
        format!("{node} became leader of term {term} with {have} of {} votes", voters.len()),
        leader.line().time,
        std::iter::once(leader.cite(format_args!("became leader of term {term}")))
            .chain(by_voter)
            .collect(),
    )
}

#[cfg(test)]
mod tests {
    use super::super::tests::{refuted, unknown, valid};
    use super::*;

    const LEADER: &str = "n1.1 0 start n1 n2 n3\nn1.1 2 vote n1\nn1.1 2 leader 0@0\n\
                          n2.1 0 start n1 n2 n3\nn3.1 0 start n1 n2 n3\n";

    #[test]
    fn votes_of_a_majority_elect_a_leader() {
        let good = "1 leader elected, each by a majority";
        valid(check, &(LEADER.to_string() + "n3.1 2 vote n1"), good);
        // Killed between its disk and its trace.
        valid(check, &(LEADER.to_string() + "n3.2 2 restart 0@0 0 n1"), good);
        valid(check, "n1.1 0 start n1\nn1.1 1 vote n1\nn1.1 1 leader 0@0", good);
    }

    #[test]
    fn leader_without_a_majority_is_named() {
        // One votes for another node, one in another term, and n4 is no voter.
        let votes = "n2.1 2 vote n3\nn3.1 3 vote n1\nn4.1 2 vote n1";
        refuted(
            check,
            &(LEADER.to_string() + votes),
            "n1 became leader of term 2 with 1 of 3 votes",
            &[
                "n1.1 became leader of term 2: line 3",
                "n1.1 voted for n1 in term 2: line 2",
                "n2 did not vote for n1 in term 2",
            ],
        );
    }

    #[test]
    fn joint_change_needs_both_majorities() {
        let joint = LEADER.replace("n1.1 2 vote", "n1.1 1 members n1,n4,n5 n1,n2,n3\nn1.1 2 vote")
            + "n4.1 0 start n1 n2 n3\nn5.1 0 start n1 n2 n3\n";
        let summary = "n1 became leader of term 2 with 1 of 3 votes";
        refuted(check, &(joint.clone() + "n2.1 2 vote n1"), summary, &["n4 did not vote"]);
        refuted(check, &(joint.clone() + "n4.1 2 vote n1"), summary, &["n2 did not vote"]);
        let both = joint + "n2.1 2 vote n1\nn4.1 2 vote n1";
        valid(check, &both, "1 leader elected, each by a majority");
    }

    #[test]
    fn votes_of_nodes_without_a_trace_are_unknown() {
        unknown(check, "n1.1 0 start n1 n2 n3\nn1.1 2 vote n1\nn1.1 2 leader 0@0");
        unknown(check, "n1.1 0 start\nn1.1 2 vote n1\nn1.1 2 leader 0@0");
    }
}
