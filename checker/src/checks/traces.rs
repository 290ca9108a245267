//! The checks that read the traces of nodes.

use checker_base::report::CheckReport;
use checker_base::trace::{self, Trace};
use checker_base::verdict::Verdict;
use checker_run_checks::consensus::{raft, told_leaders};
use checker_run_checks::state_digests;
use checker_timeline::host::Host;

use super::input::Input;
use super::{Check, Error, Output};

/// A rule of Raft that the run names. Nodes without traces are checked by their messages, or by
/// whom they call their leader.
pub(super) struct Rule;

impl Check for Rule {
    fn check(&self, input: &Input<'_>) -> Result<Output, Error> {
        if needs_wire(input) {
            return Ok(on_wire(input).into());
        }
        if input.name == raft::election_safety::NAME && input.traces.is_empty() {
            return Ok(told_leaders::check(input.history).into());
        }
        with_second_reading(input, |traces| raft::check(input.name, traces))
    }

    fn detects(&self, mutant: &Input<'_>) -> bool {
        Output::from(raft::check(mutant.name, mutant.traces)).is_invalid()
    }
}

/// A rule of Raft that is left out if it found nothing to check. If it could not decide what it
/// found, it stays.
pub(super) struct OptionalRule;

impl Check for OptionalRule {
    fn check(&self, input: &Input<'_>) -> Result<Output, Error> {
        if input.is_running() {
            return Ok(Output::default()); // It is checked when its traces are complete.
        }
        let applies =
            |report: &CheckReport| report.verdict != Verdict::Unknown || report.has_unknown_case;
        Ok(raft::check(input.name, input.traces).filter(applies).into())
    }
}

/// A rule of Raft on the messages between nodes. It is left out unless they decide it.
pub(super) struct WireRule;

impl Check for WireRule {
    fn check(&self, input: &Input<'_>) -> Result<Output, Error> {
        let is_named = input.run.is_some_and(|run| run.plan.checks.iter().any(|n| n == input.name));
        if is_named && needs_wire(input) {
            // `Rule` checks these messages already.
            return Ok(Output::default());
        }
        Ok(on_wire(input).filter(|report| report.verdict != Verdict::Unknown).into())
    }
}

/// Whether nodes that applied the same entries have the same state.
pub(super) struct StateDigests;

impl Check for StateDigests {
    fn check(&self, input: &Input<'_>) -> Result<Output, Error> {
        let history = input.history;
        let slow_host = input.settings.options.slow_host;
        let host = Host::of(history, slow_host);
        with_second_reading(input, |traces| Some(state_digests::check(history, traces, &host)))
    }

    /// Digests do not depend on the responses that mutants change.
    fn detects(&self, _: &Input<'_>) -> bool {
        false
    }
}

/// Whether the messages between the nodes stand in for their traces.
fn needs_wire(input: &Input<'_>) -> bool {
    input.run.is_some_and(|run| !run.wire.is_empty())
        && raft::OF_MESSAGES.contains(&input.name)
        && input.traces.iter().all(|trace| trace.lines.is_empty())
}

fn on_wire(input: &Input<'_>) -> Option<CheckReport> {
    let run = input.run.filter(|run| !run.wire.is_empty())?;
    raft::wire::check(input.name, &run.wire, input.history)
}

/// Checks the traces. While nodes write them they are read one after the other, so one reading may
/// show a message that a node received, and not yet the lines of its sender. Then a violation
/// counts only if a second reading has it too.
fn with_second_reading(
    input: &Input<'_>,
    check: impl Fn(&[Trace]) -> Option<CheckReport>,
) -> Result<Output, Error> {
    let growing = input.run.and_then(|run| run.growing.as_ref()).filter(|dir| dir.is_dir());
    match (check(input.traces), growing) {
        (Some(first), Some(dir)) if first.verdict == Verdict::Invalid => {
            let traces = trace::read_dir(dir, &input.settings.input_limits)?;
            Ok(check(&traces).map(|second| confirmed(first, second)).into())
        }
        (report, _) => Ok(report.into()),
    }
}

/// Returns the second report if it repeats a violation of the first.
fn confirmed(first: CheckReport, second: CheckReport) -> CheckReport {
    let is_old = |summary: &String| first.violations.iter().any(|old| old.summary == *summary);
    if second.violations.iter().any(|violation| is_old(&violation.summary)) {
        return second;
    }
    let detail =
        "the traces are still being written, and a second reading did not confirm the violation";
    CheckReport::new(first.name, Verdict::Unknown, detail)
}

#[cfg(test)]
mod tests {
    use checker_base::fixtures::traces;

    use super::*;

    #[test]
    fn violation_in_a_running_cluster_needs_a_second_reading() {
        let check = |text: &str| raft::check("election-safety", &traces(text)).unwrap();
        let two = || check("n1.1 3 leader\nn2.1 3 leader");
        assert_eq!(confirmed(two(), two()).verdict, Verdict::Invalid);
        assert_eq!(confirmed(two(), check("n1.1 3 leader")).verdict, Verdict::Unknown);
        let other = check("n1.1 4 leader\nn2.1 4 leader");
        assert_eq!(confirmed(two(), other).verdict, Verdict::Unknown);
    }
}
