//! The checks of how a run went, and of whether a history proves anything.

use std::collections::BTreeMap;
use std::time::Duration;

use checker_base::models::Model;
use checker_base::nemesis::Note;
use checker_base::report::CheckReport;
use checker_base::trace::Trace;
use checker_base::verdict::Verdict;
use checker_run_checks::consensus::{follower_reads, split_votes};
use checker_run_checks::exemptions::crashes::Contract;
use checker_run_checks::writes::Writes;
use checker_run_checks::{
    availability, commands, durable_copies, evidence, faults_effective, final_reads,
    messages_per_operation, node_logs, nodes_alive, operations, progress, recovery, run_complete,
};

use super::input::{Input, Run};
use super::{Check, Error, Output};

/// A check of a run. It returns nothing if it does not apply.
pub(super) struct OfRun(pub(super) fn(&Input<'_>, &Run) -> Option<CheckReport>);

impl Check for OfRun {
    fn check(&self, input: &Input<'_>) -> Result<Output, Error> {
        Ok(input.run.and_then(|run| self.0(input, run)).into())
    }
}

/// A check that also works on a history without a run. It returns nothing if it does not apply.
pub(super) struct Always(pub(super) fn(&Input<'_>) -> Option<CheckReport>);

impl Check for Always {
    fn check(&self, input: &Input<'_>) -> Result<Output, Error> {
        Ok(self.0(input).into())
    }
}

/// Whether a healthy majority serves. If that cannot be checked, the reason stands beside the
/// longest time without a success.
pub(super) struct Progress;

impl Check for Progress {
    fn check(&self, input: &Input<'_>) -> Result<Output, Error> {
        let result = if let Some(run) = input.run
            && let Some(limit) = run.plan.expect.progress
        {
            progress::check(input.history, limit, &run.plan.demands, &run.host)
        } else {
            Err("the run sets no limit for it".to_string())
        };
        match result {
            Ok(report) => Ok(report.into()),
            Err(reason) => {
                let remark = format!("{} was not checked: {reason}", progress::NAME);
                Ok(Output { remark: Some((availability::NAME, remark)), ..Output::default() })
            }
        }
    }
}

/// Whether the healed system serves as it did before. Without a limit for that, it has a report
/// only if it does not, and the comparison with the baseline stands beside the longest time without
/// a success.
pub(super) struct Recovery;

impl Check for Recovery {
    fn check(&self, input: &Input<'_>) -> Result<Output, Error> {
        let Some(run) = input.run else { return Ok(Output::default()) };
        let degradation = run.degradation(input.history);
        let Some(within) = run.plan.expect.recovers_within.map(Duration::from_nanos) else {
            let remark = degradation.remark().map(|text| (availability::NAME, text));
            let report = recovery::without_limit(input.history, &run.plan.demands, &run.host);
            return Ok(Output { report, remark, ..Output::default() });
        };

        // The rate matters only if the system served again in time.
        let mut report = served_in_time(input, run, within);
        if report.verdict == Verdict::Valid {
            report = degradation.add_to(report);
        }
        Ok(report.into())
    }
}

/// Checks that no node crashed. For an existing cluster, this applies only if a node was not ready,
/// because the harness does not see its processes.
pub(super) fn nodes_alive(input: &Input<'_>, run: &Run) -> Option<CheckReport> {
    let has_line = |f: &str| input.history.nemesis().iter().any(|event| event.f == f);
    let applies = !has_line("nodes-found") || has_line(Note::NotReady.f());
    // Nodes that write traces keep the contract of the reference node.
    let contract =
        if input.traces.is_empty() { Contract::AnyProgram } else { Contract::ReferenceNode };
    applies.then(|| nodes_alive::check(input.history, &run.plan.demands, &run.host, contract))
}

pub(super) fn node_logs(input: &Input<'_>, run: &Run) -> Option<CheckReport> {
    node_logs::check(input.history, &run.plan.demands)
}

/// Measures availability, unless the run names that check.
pub(super) fn availability(input: &Input<'_>, run: &Run) -> Option<CheckReport> {
    if input.earlier.iter().any(|report| report.name == availability::NAME) {
        return None;
    }
    let report = availability::check(input.history, &run.plan.options);
    // Where nothing succeeded `operations` says so already.
    if report.verdict == Verdict::Unknown && !run.plan.options.limits_availability() {
        return None;
    }
    Some(report)
}

/// Checks recovery. A violation becomes unknown if a test command was still running at the limit,
/// because the system may have been serving it.
fn served_in_time(input: &Input<'_>, run: &Run, within: Duration) -> CheckReport {
    let report = recovery::check(input.history, within, &run.plan.demands, &run.host);
    let heal = input.history.phase("heal").map_or(0, |heal| heal.time);
    let limit = heal.saturating_add(within.as_nanos() as u64);
    if report.verdict == Verdict::Invalid && commands::is_busy_at(input.history, limit) {
        let detail = format!("{}, but a command was still running at that limit", report.detail);
        return CheckReport::new(recovery::NAME, Verdict::Unknown, detail);
    }
    report
}

pub(super) fn operations(input: &Input<'_>) -> Option<CheckReport> {
    let none = BTreeMap::new();
    let expected = input.run.map_or(&none, |run| &run.plan.expect.ok);
    let object = input.settings.object_of(input.model);
    let initial = &input.settings.options.initial;
    let writes = Writes { history: input.prepared, model: input.model, object, initial };
    Some(operations::check_with_writes(input.history, expected, &writes))
}

pub(super) fn final_reads(input: &Input<'_>, run: &Run) -> Option<CheckReport> {
    let keys = &run.plan.keys;
    match input.model {
        Model::Availability if keys.is_empty() => None, // A suite of commands has no objects.
        Model::Described if keys.is_empty() => None,    // No operation shows their state.
        Model::Described => Some(final_reads::check_custom(input.history, keys)),
        _ => Some(final_reads::check(input.history, keys)),
    }
}

pub(super) fn faults_effective(input: &Input<'_>, run: &Run) -> Option<CheckReport> {
    Some(faults_effective::check(input.history, &run.plan.expect.faults))
}

pub(super) fn evidence(input: &Input<'_>, _: &Run) -> Option<CheckReport> {
    evidence::check(input.history)
}

pub(super) fn split_votes(input: &Input<'_>, run: &Run) -> Option<CheckReport> {
    Some(split_votes::check(input.traces, run.plan.expect.split_votes?))
}

pub(super) fn durable_copies(input: &Input<'_>, run: &Run) -> Option<CheckReport> {
    Some(durable_copies::check(input.history, run.plan.expect.copies?))
}

pub(super) fn follower_reads(input: &Input<'_>, run: &Run) -> Option<CheckReport> {
    Some(follower_reads::check(input.history, run.plan.expect.follower_reads?))
}

pub(super) fn messages_per_operation(input: &Input<'_>, run: &Run) -> Option<CheckReport> {
    messages_per_operation::check(input.history, run.plan.expect.messages_per_operation)
}

/// A slow host may be why other checks are unknown.
pub(super) fn host(input: &Input<'_>, run: &Run) -> Option<CheckReport> {
    let complete = run_complete(input);
    let checks: Vec<_> = input.earlier.iter().chain(&complete).collect();
    checker_run_checks::slow_host::check(&run.host, &checks, input.history)
}

/// An incomplete history proves no pass. One that stands alone is complete, unless it comes from a
/// run or its file is truncated.
pub(super) fn run_complete(input: &Input<'_>) -> Option<CheckReport> {
    let history = input.history;
    let applies =
        input.run.is_some() || history.phase("drive").is_some() || history.cut_off().is_some();
    if !applies {
        return None;
    }
    let nodes = input.run.map_or(&[][..], |run| &run.plan.nodes);
    Some(run_complete::check(history, untraced(nodes, input.traces)))
}

/// Names the nodes without a trace in a run whose other nodes have one. Without any trace, the
/// checks of traces are unknown anyway.
fn untraced(nodes: &[String], traces: &[Trace]) -> Vec<String> {
    if traces.is_empty() {
        return Vec::new();
    }
    let has_trace = |node: &&String| traces.iter().any(|trace| trace.node == **node);
    let missing = nodes.iter().filter(|node| !has_trace(node));
    missing.map(|node| format!("the trace of {node} is missing")).collect()
}

#[cfg(test)]
mod tests {
    use checker_base::fixtures::traces;

    use super::*;

    #[test]
    fn node_without_a_trace_is_named_unless_no_node_has_one() {
        let nodes = ["n1", "n2"].map(String::from);
        let missing = untraced(&nodes, &traces("n1.1 0 start"));
        assert_eq!(missing, ["the trace of n2 is missing"]);
        assert!(untraced(&nodes, &[]).is_empty());
        assert!(untraced(&nodes[..1], &traces("n1.1 0 start")).is_empty());
    }
}
