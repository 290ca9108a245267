//! Warnings for a test suite that passed on weak evidence. Each function returns its message, or
//! `None` if the warning does not apply.

use std::collections::BTreeSet;

use checker_base::history::Event;
use checker_base::text::{counted, printable, seconds};

use super::errors::distinct_errors;
use super::{End, RESPONSES, Suite};

/// The most distinct errors that a warning names.
const ERRORS_MAX: usize = 2;

/// Warns of allowed failures that no fault explains.
pub(crate) fn tolerated_outside_incidents(suite: &Suite<'_>) -> Option<String> {
    let allowed = suite.ended_as(End::Tolerated);
    let failures = Vec::from_iter(allowed.filter(|it| it.in_incident == Some(false)));
    let first = failures.first()?.ended;
    Some(format!(
        "`info_exits` or `info_output` excused {} outside any incident, the first at {} ({})",
        counted(failures.len(), "failure"),
        seconds(first),
        distinct_errors(failures, ERRORS_MAX).join("; ")
    ))
}

/// Warns of nodes that were the target of none of the drivers that run outside the nodes.
pub(crate) fn untested_nodes(suite: &Suite<'_>) -> Option<String> {
    let mut tested = BTreeSet::new();
    for execution in &suite.executions {
        if execution.runs_under_faults() && execution.node.is_none() {
            // A driver without a target may ask any node.
            tested.insert(execution.target.as_ref()?);
        }
    }
    let untested = suite.serving.nodes.iter().filter(|node| !tested.contains(node));
    let names = Vec::from_iter(untested.map(|node| printable(node))).join(", ");
    if tested.is_empty() || names.is_empty() {
        return None;
    }
    Some(format!("no driver ran against {names}"))
}

/// Warns of a node whose responses after the heal were errors.
pub(crate) fn rejecting_node(suite: &Suite<'_>) -> Option<String> {
    if suite.serving.has_leader {
        return None; // A former leader rightly rejects writes.
    }
    Some(printable(responses(suite)?.value["rejected"].as_str()?))
}

/// Warns of a request that the commands sent only at their start, and whose status has changed.
pub(crate) fn changed_status(suite: &Suite<'_>) -> Option<String> {
    Some(printable(responses(suite)?.value["changed"].as_str()?))
}

/// Warns of a suite without controls, because all of its drivers request faults.
pub(crate) fn only_requesters(suite: &Suite<'_>) -> Option<String> {
    let has_requester = suite.executions.iter().any(|it| it.requested_fault);
    let has_tried_controls = !suite.controls.is_empty() || !suite.no_control.is_empty();
    if !has_requester || has_tried_controls {
        return None;
    }
    Some("every driver requests faults, so no control shows that they need the system".into())
}

/// Warns of an `ok_output` that is trusted although no control confirms it.
pub(crate) fn untested_output(suite: &Suite<'_>) -> Option<String> {
    if !suite.trusts_output() {
        return None;
    }
    let why = match suite.no_control.first() {
        Some((_, why)) => printable(why),
        None if suite.inconclusive_controls().is_some() => {
            "it also matches without the system".into()
        }
        None => return None,
    };
    Some(format!("the pass trusts `ok_output`, which no control confirms ({why})"))
}

/// Warns of drivers whose successes show nothing but an exit code.
pub(crate) fn only_exit_code(suite: &Suite<'_>) -> Option<String> {
    let may_be_readable = responses(suite)?.value["readable"] != false;
    if may_be_readable {
        return None;
    }
    let mut has_success = false;
    for execution in &suite.executions {
        if !suite.outline.is_driver(execution) || !suite.outline.is_success(execution) {
            continue;
        }
        let has_evidence = !execution.is_silent() || execution.satisfied().next().is_some();
        if has_evidence {
            return None;
        }
        has_success = true;
    }
    if !has_success {
        return None;
    }
    let message = "only the exit code shows that the drivers work, because they print nothing, \
        have no assertions, and use no protocol that Faultline reads";
    Some(message.into())
}

/// Returns the line in which the harness summarized the responses to the commands.
fn responses<'a>(suite: &Suite<'a>) -> Option<&'a Event> {
    suite.history.nemesis().iter().find(|line| line.f == RESPONSES)
}
