//! The safety properties of Raft (Ongaro and Ousterhout, figure 3), and the rules of figure 2 that
//! they rest on: one file for each property.
//!
//! A property reads nothing but traces, and needs no order of events across nodes. Terms, indexes
//! and chained hashes tie together what it compares. A node may be killed in the middle of a line,
//! so a missing line at the end of a trace proves nothing. But a node writes its trace before it
//! sends a message, so whatever others heard from it is there.

pub(crate) mod acknowledged_log;
pub(crate) mod commit_quorum;
pub(crate) mod commit_stability;
pub(crate) mod election_quorum;
pub(crate) mod election_restriction;
pub(crate) mod election_safety;
pub(crate) mod index_order;
pub(crate) mod leader_append_only;
pub(crate) mod leader_completeness;
pub(crate) mod log_matching;
pub(crate) mod members_in_force;
pub(crate) mod membership_changes;
pub(crate) mod state_machine_safety;
pub(crate) mod term_monotone;
pub(crate) mod vote_once;

mod agreement;
mod log_end;
mod log_repair;
mod node_log;
mod voter_duty;
mod voters;
pub(crate) mod wire;

use std::collections::BTreeMap;
use std::fmt;

use crate::report::{Fingerprint, Report, Violation, ViolationGroup};
use crate::text::counted;
use crate::trace::{Event, Line, Trace};
use crate::verdict::Verdict;

/// A check of the traces of a run.
pub(crate) type Check = fn(&[Trace]) -> Report;

/// Every property with its name, in the order in which they are shown. New ones go at the end.
pub const INVARIANTS: &[(&str, Check)] = &[
    (election_safety::NAME, election_safety::check),
    (election_quorum::NAME, election_quorum::check),
    (vote_once::NAME, vote_once::check),
    (election_restriction::NAME, election_restriction::check),
    (term_monotone::NAME, term_monotone::check),
    (log_matching::NAME, log_matching::check),
    (acknowledged_log::NAME, acknowledged_log::check),
    (leader_append_only::NAME, leader_append_only::check),
    (leader_completeness::NAME, leader_completeness::check),
    (commit_quorum::NAME, commit_quorum::check),
    (commit_stability::NAME, commit_stability::check),
    (state_machine_safety::NAME, state_machine_safety::check),
    (index_order::NAME, index_order::check),
    (membership_changes::NAME, membership_changes::check),
    (members_in_force::NAME, members_in_force::check),
];

/// Checks the property of that name, if there is one.
pub(crate) fn check(name: &str, traces: &[Trace]) -> Option<Report> {
    let (_, check) = INVARIANTS.iter().find(|(known, _)| *known == name)?;
    Some(check(traces))
}

/// The names of the rules that messages alone can show to be broken.
pub const OF_MESSAGES: [&str; 5] = [
    election_quorum::NAME,
    vote_once::NAME,
    term_monotone::NAME,
    log_matching::NAME,
    commit_quorum::NAME,
];

/// How many violations are reported in full. A log that is wrong at one index is wrong at all later
/// ones.
const VIOLATIONS_MAX: usize = 10;

/// Builds the report: invalid with any violation, unknown with nothing to judge, valid otherwise.
fn conclude(
    name: &str,
    judged: usize,
    nothing: &str,
    good: impl Into<String>,
    mut violations: Vec<Violation>,
) -> Report {
    if !violations.is_empty() {
        let detail =
            format!("{}: {}", counted(violations.len(), "violation"), violations[0].summary);
        let mut groups = ViolationGroup::by_fingerprint(&violations);
        // The earliest of each kind is kept too.
        let rest = violations.split_off(VIOLATIONS_MAX.min(violations.len()));
        for group in groups.iter_mut().filter(|group| group.proof >= VIOLATIONS_MAX) {
            violations.push(rest[group.proof - VIOLATIONS_MAX].clone());
            group.proof = violations.len() - 1;
        }
        Report { groups, ..Report::invalid(name, detail, violations) }
    } else if judged == 0 {
        Report::new(name, Verdict::Unknown, format!("{nothing}, so the result is unknown"))
    } else {
        Report::new(name, Verdict::Valid, good)
    }
}

fn violation(
    fingerprint: Fingerprint,
    summary: String,
    time: u64,
    explanation: Vec<String>,
) -> Violation {
    Violation {
        fingerprint,
        summary,
        time: Some(time),
        key: None,
        explanation,
        operations: vec![],
        cycle: vec![],
    }
}

/// `1 entry`, `3 entries`.
fn entries(count: usize) -> String {
    if count == 1 { "1 entry".into() } else { format!("{count} entries") }
}

/// A line of a trace, which a violation can cite.
#[derive(Clone, Copy, Debug)]
struct Place<'a> {
    trace: &'a Trace,
    /// Position in the trace, from 0.
    seq: usize,
}

impl<'a> Place<'a> {
    fn line(self) -> &'a Line {
        &self.trace.lines[self.seq]
    }

    /// The configuration that the line puts in force. The node reports it in the next line.
    fn configures(self) -> Option<&'a Event> {
        let next = &self.trace.lines.get(self.seq + 1)?.event;
        matches!(next, Event::Configured { .. }).then_some(next)
    }

    /// Node and incarnation: `n2.1`.
    fn who(self) -> String {
        format!("{}.{}", self.trace.node, self.trace.incarnation)
    }

    /// Cites the line: `n2.1 voted for n3 in term 4: line 17 of its trace.`
    fn cite(self, did: impl fmt::Display) -> String {
        format!("{} {did}: line {} of its trace.", self.who(), self.seq + 1)
    }
}

/// Iterates over the lines of a trace.
fn places(trace: &Trace) -> impl Iterator<Item = Place<'_>> {
    (0..trace.lines.len()).map(move |seq| Place { trace, seq })
}

/// Groups traces by node, in order of incarnation.
fn by_node(traces: &[Trace]) -> Vec<Vec<&Trace>> {
    let mut nodes: BTreeMap<&str, Vec<&Trace>> = BTreeMap::new();
    for trace in traces {
        nodes.entry(&trace.node).or_default().push(trace);
    }
    for incarnations in nodes.values_mut() {
        incarnations.sort_by_key(|trace| trace.incarnation);
    }
    nodes.into_values().collect()
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;
    use crate::trace::{Hash, Position};

    /// Traces from `n1.1 3 leader`: node and incarnation, term, event; lines of one file in order.
    /// Entries are `index@term hash`: `n1.1 3 append 7@3 a7`. A `repair` is a restart on a damaged
    /// log, which had entries up to an index: `n1.2 3 repair 9 4@2 a4 n1`.
    pub(crate) fn traces(text: &str) -> Vec<Trace> {
        let mut traces: BTreeMap<(String, u64), Trace> = BTreeMap::new();
        for line in text.lines().map(str::trim).filter(|line| !line.is_empty()) {
            let words: Vec<_> = line.split_whitespace().collect();
            let (node, incarnation) = words[0].split_once('.').unwrap();
            let (node, incarnation) = (node.to_string(), incarnation.parse().unwrap());
            let trace = traces.entry((node.clone(), incarnation)).or_insert_with(|| Trace {
                node: node.clone(),
                incarnation,
                lines: vec![],
            });
            let (time, term) = (trace.lines.len() as u64, words[1].parse().unwrap());
            trace.lines.push(Line { time, term, event: event(words[2], &words[3..]) });
        }
        traces.into_values().collect()
    }

    fn event(name: &str, rest: &[&str]) -> Event {
        if name == "repair" {
            let mut restarted = event("restart", &rest[1..]);
            let Event::Restarted { repairing, .. } = &mut restarted else { unreachable!() };
            *repairing = Some(rest[0].parse().unwrap());
            return restarted;
        }
        let word = |place: usize| rest.get(place).map(|word| (*word).to_string());
        let hashes = |place: usize| -> Vec<Hash> {
            let digits = rest.get(place).into_iter().flat_map(|hashes| hashes.split(','));
            digits.map(|digits| Hash(u64::from_str_radix(digits, 16).unwrap())).collect()
        };
        let hash = |place: usize| hashes(place).first().copied();
        let (index, entry_term) =
            rest.first().and_then(|at| at.split_once('@')).unwrap_or(("0", "0"));
        let (index, entry_term) = (index.parse().unwrap(), entry_term.parse().unwrap());
        let at = || Position { index, entry_term, hash: hash(1).unwrap() };
        match name {
            "start" => Event::Started { voters: rest.iter().map(|id| (*id).to_string()).collect() },
            "install" => Event::Installed { at: at(), log_ends: rest[2].parse().unwrap() },
            "members" => {
                let ids = |place: usize| -> Box<[String]> {
                    let ids = rest.get(place).into_iter().flat_map(|ids| ids.split(','));
                    ids.map(str::to_string).collect()
                };
                Event::Configured { voters: ids(0), outgoing: ids(1), learners: ids(2) }
            }
            "restart" => Event::Restarted {
                voters: [].into(),
                vote: word(2).filter(|vote| vote != "-"),
                repairing: None,
                snapshot: rest.get(3).map(|place| {
                    let (index, term) = place.split_once('@').unwrap();
                    let hash = Hash(u64::from_str_radix(rest[4], 16).unwrap());
                    Position {
                        index: index.parse().unwrap(),
                        entry_term: term.parse().unwrap(),
                        hash,
                    }
                }),
                last_index: index,
                last_term: entry_term,
                last_hashes: hashes(1).into_iter().take(index as usize).collect(),
            },
            "follower" => Event::BecameFollower { leader: word(0) },
            "pre-candidate" => Event::BecamePreCandidate,
            "candidate" => Event::BecameCandidate,
            "leader" => Event::BecameLeader { last_index: index, last_term: entry_term },
            "vote" => Event::VoteGranted { candidate: word(0).unwrap() },
            "append" => Event::Appended { at: at() },
            "truncate" => Event::Truncated { from: rest[0].parse().unwrap() },
            "ack" => {
                Event::Acked { leader: word(0).unwrap(), match_index: rest[1].parse().unwrap() }
            }
            "commit" => Event::Committed { at: at() },
            "apply" => Event::Applied { at: at(), state: hash(2) },
            other => panic!("{other}"),
        }
    }

    /// Expects a valid verdict with this detail.
    pub(super) fn valid(check: Check, text: &str, detail: &str) {
        let report = check(&traces(text));
        assert_eq!((report.verdict, report.detail.as_str()), (Verdict::Valid, detail), "{text}");
    }

    /// Expects an unknown verdict without violations.
    pub(super) fn unknown(check: Check, text: &str) {
        let report = check(&traces(text));
        assert_eq!(report.verdict, Verdict::Unknown, "{text}\n{report:#?}");
        assert!(report.violations.is_empty());
    }

    /// Expects a violation with this summary, which cites these lines of traces.
    pub(super) fn refuted(check: Check, text: &str, summary: &str, cited: &[&str]) {
        let report = check(&traces(text));
        assert_eq!(report.verdict, Verdict::Invalid, "{text}\n{report:#?}");
        assert_eq!(report.violations[0].summary, summary);
        let explanation = report.violations[0].explanation.join("\n");
        for line in cited {
            assert!(explanation.contains(line), "{line} is not in:\n{explanation}");
        }
    }

    #[test]
    fn empty_traces_are_undecided() {
        for &(name, property) in INVARIANTS {
            for text in ["", "n1.1 0 start n1 n2 n3\nn1.1 0 follower"] {
                let report = check(name, &traces(text)).unwrap();
                assert_eq!((report.name.as_str(), report.verdict), (name, Verdict::Unknown));
                assert_eq!(report, property(&traces(text)));
            }
        }
        assert_eq!(check("election-safty", &[]), None);
    }

    #[test]
    fn violations_are_counted_beyond_those_reported() {
        let log = |node: &str, hash: u64| -> String {
            (1..=50).map(|i| format!("{node}.1 1 append {i}@1 {:x}\n", hash + i)).collect()
        };
        let report = log_matching::check(&traces(&(log("n1", 0) + &log("n2", 100))));
        assert_eq!(report.violations.len(), VIOLATIONS_MAX);
        assert!(report.detail.starts_with("50 violations: "), "{}", report.detail);
    }
}
