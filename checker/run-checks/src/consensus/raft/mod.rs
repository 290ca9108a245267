//! The safety properties of Raft (Ongaro and Ousterhout, figure 3), and the rules of figure 2 that
//! they rest on: one file for each property.
//!
//! A property reads nothing but traces, and needs no order of events across nodes. Terms, indexes
//! and chained hashes tie together what it compares. A node may be killed in the middle of a line,
//! so a missing line at the end of a trace proves nothing. But a node writes its trace before it
//! sends a message, so whatever others heard from it is there.

pub mod acknowledged_log;
pub mod commit_quorum;
pub mod commit_stability;
pub mod election_quorum;
pub mod election_restriction;
pub mod election_safety;
pub mod index_order;
pub mod leader_append_only;
pub mod leader_completeness;
pub mod log_matching;
pub mod members_in_force;
pub mod membership_changes;
pub mod state_machine_safety;
pub mod term_monotone;
pub mod vote_once;

mod agreement;
mod log_end;
mod log_repair;
mod node_log;
mod voter_duty;
mod voters;
pub mod wire;

use std::collections::BTreeMap;
use std::fmt;

use checker_base::report::{CheckReport, Fingerprint, Violation, ViolationGroup};
use checker_base::text::counted;
use checker_base::time_limit;
use checker_base::trace::{Event, Line, Trace};
use checker_base::verdict::Verdict;

/// A check of the traces of a run.
pub(crate) type Check = fn(&[Trace]) -> CheckReport;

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
pub fn check(name: &str, traces: &[Trace]) -> Option<CheckReport> {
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

/// Builds the report: invalid with any violation, unknown with nothing to check, valid otherwise.
/// `nothing` says why nothing was checked, and `good` is the detail of a pass.
fn conclude(
    name: &str,
    checked: usize,
    nothing: &str,
    good: impl Into<String>,
    mut violations: Vec<Violation>,
) -> CheckReport {
    if !violations.is_empty() {
        let detail =
            format!("{}: {}", counted(violations.len(), "violation"), violations[0].summary);
        let mut groups = ViolationGroup::by_fingerprint(&violations);
        // Cut the list, but keep the earliest violation of each group, to which `proof` points.
        let rest = violations.split_off(VIOLATIONS_MAX.min(violations.len()));
        for group in groups.iter_mut().filter(|group| group.proof >= VIOLATIONS_MAX) {
            violations.push(rest[group.proof - VIOLATIONS_MAX].clone());
            group.proof = violations.len() - 1;
        }
        let mut report = CheckReport::invalid(name, detail, violations);
        report.groups = groups;
        report
    } else if checked == 0 {
        CheckReport::new(name, Verdict::Unknown, format!("{nothing}, so the result is unknown"))
    } else {
        CheckReport::new(name, Verdict::Valid, good)
    }
}

fn violation(
    fingerprint: Fingerprint,
    summary: String,
    time: u64,
    explanation: Vec<String>,
) -> Violation {
    Violation::new(fingerprint, summary, explanation).at(time)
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

    /// The configuration that the line activates. The node reports it in the next line.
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
    (0..trace.lines.len()).map(move |seq| {
        time_limit::spend(1);
        Place { trace, seq }
    })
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
    pub(super) use checker_base::fixtures::traces;

    use super::*;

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
    fn empty_traces_are_unknown() {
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
