//! Acknowledged log: a follower acknowledges an index only if its log is the leader's up to there
//! (Raft, figure 2, AppendEntries). It must have found the previous entry, removed what conflicts,
//! and appended what was missing.
//!
//! A leader only appends, so its log at the end of its term has every entry that was acknowledged
//! to it. Its own trace shows that log.

use std::collections::HashMap;

use checker_base::report::{CheckReport, Violation, fingerprint};
use checker_base::trace::{Event, Hash, Trace};

use super::node_log::{Ancestry, NodeLog};
use super::{Place, by_node, conclude, counted, places, violation};

/// Name of the check.
pub const NAME: &str = "acknowledged-log";

/// Checks the traces of a run.
pub fn check(traces: &[Trace]) -> CheckReport {
    let acks = acks(traces);
    let mut checked = 0;
    let mut violations = Vec::new();
    for incarnations in by_node(traces) {
        let mut log = NodeLog::default();
        let mut elected = None;
        // Compares the acknowledgements that a leader received with its log at the end of its term.
        let mut check_term = |elected: Option<Place<'_>>, log: &NodeLog| {
            let Some(elected) = elected else { return };
            let received = acks.get(&(elected.line().term, elected.trace.node.as_str()));
            for ack in received.into_iter().flatten() {
                let Some(sent) = log.hash(ack.index, &Ancestry::default()) else { continue };
                checked += 1;
                if sent != ack.hash {
                    violations.push(ack.differs(elected, sent));
                }
            }
        };

        for place in incarnations.into_iter().flat_map(places) {
            if ends_leadership(&place.line().event) {
                check_term(elected.take(), &log);
            }
            log.follow(place.trace, place.seq);
            if matches!(place.line().event, Event::BecameLeader { .. }) {
                elected = Some(place);
            }
        }
        check_term(elected, &log);
    }
    let good = format!("{} of logs that were the leader's", counted(checked, "acknowledgement"));
    let nothing = "no acknowledged log can be compared with the leader's";
    conclude(NAME, checked, nothing, good, violations)
}

/// An acknowledgement, with the log of the node that sent it.
struct Ack<'a> {
    index: u64,
    /// The chained hash at that index.
    hash: Hash,
    place: Place<'a>,
}

/// Collects the acknowledgements by term and leader. Skips one if the traces do not show the
/// follower's log at its index.
fn acks(traces: &[Trace]) -> HashMap<(u64, &str), Vec<Ack<'_>>> {
    let mut acks: HashMap<_, Vec<_>> = HashMap::new();
    for incarnations in by_node(traces) {
        let mut log = NodeLog::default();
        for place in incarnations.into_iter().flat_map(places) {
            log.follow(place.trace, place.seq);
            let Event::Acked { leader, match_index: index } = &place.line().event else { continue };
            if let Some(hash) = log.hash(*index, &Ancestry::default()) {
                let to = (place.line().term, leader.as_str());
                acks.entry(to).or_default().push(Ack { index: *index, hash, place });
            }
        }
    }
    acks
}

fn ends_leadership(event: &Event) -> bool {
    matches!(
        event,
        Event::Started { .. }
            | Event::Restarted { .. }
            | Event::BecameFollower { .. }
            | Event::BecameCandidate
    )
}

impl Ack<'_> {
    fn differs(&self, elected: Place<'_>, sent: Hash) -> Violation {
        let Self { index, hash, place } = self;
        let node = &place.trace.node;
        let leader = &elected.trace.node;
        let term = place.line().term;
        violation(
            fingerprint!(
                "{node} acknowledged index {N} to {leader} in term {N}, but its log was another"
            ),
            format!(
                "{node} acknowledged index {index} to {leader} in term {term}, but its log was another"
            ),
            place.line().time,
            vec![
                place.cite(format_args!(
                    "acknowledged index {index}; its log up to there was {hash}"
                )),
                elected.cite(format_args!(
                    "became leader of term {term}; its log up to index {index} was {sent}"
                )),
                "The leader counts this acknowledgement when it commits.".into(),
            ],
        )
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::{refuted, unknown, valid};
    use super::*;

    const LEADER: &str = "n1.1 0 start\nn1.1 1 append 1@1 a\nn1.1 2 leader 1@1\n\
                          n1.1 2 append 2@2 b\nn1.1 3 follower n3\nn1.1 3 truncate 2\n";

    #[test]
    fn follower_with_the_leaders_log_may_acknowledge() {
        let follower = "n2.1 0 start\nn2.1 1 append 1@1 a\nn2.1 1 append 2@1 c\nn2.1 2 ack n1 1\n\
                        n2.1 2 truncate 2\nn2.1 2 append 2@2 b\nn2.1 2 ack n1 2";
        let good = "2 acknowledgements of logs that were the leader's";
        valid(check, &(LEADER.to_string() + follower), good);
    }

    #[test]
    fn follower_that_kept_a_conflicting_entry_is_named() {
        let kept = "n2.1 0 start\nn2.1 1 append 1@1 a\nn2.1 1 append 2@1 c\nn2.1 2 ack n1 2";
        refuted(
            check,
            &(LEADER.to_string() + kept),
            "n2 acknowledged index 2 to n1 in term 2, but its log was another",
            &[
                "n2.1 acknowledged index 2; its log up to there was 000000000000000c: line 4",
                "its log up to index 2 was 000000000000000b: line 3",
            ],
        );
        // The last entry alone says nothing: the one before it differs.
        let gap = "n2.1 0 start\nn2.1 1 append 1@1 d\nn2.1 2 append 2@2 e\nn2.1 2 ack n1 2";
        let summary = "n2 acknowledged index 2 to n1 in term 2, but its log was another";
        refuted(check, &(LEADER.to_string() + gap), summary, &[]);
    }

    #[test]
    fn without_both_logs_nothing_is_proved() {
        unknown(check, LEADER);
        unknown(check, &(LEADER.to_string() + "n2.1 2 ack n1 2"));
        unknown(check, "n2.1 0 start\nn2.1 1 append 1@1 a\nn2.1 1 ack n1 1");
    }
}
