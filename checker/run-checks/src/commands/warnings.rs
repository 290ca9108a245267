//! Warnings and notes for a test suite with weak evidence. Each function returns its message, or
//! `None` if it does not apply.

use std::collections::BTreeSet;

use checker_base::history::Event;
use checker_base::text::{counted, printable, seconds};
use checker_timeline::leaders::Leaders;

use super::errors::distinct_errors;
use super::{End, Execution, RESPONSES, Suite};

/// The most distinct errors that a warning names.
const ERRORS_MAX: usize = 2;

/// Warns of allowed failures that no fault explains.
pub(crate) fn tolerated_outside_incidents(suite: &Suite<'_>) -> Option<String> {
    let (_, unexplained) = failures_outside_incidents(suite);
    describe_failures(unexplained)
}

/// Describes those that may be the refusals of a replica.
pub(crate) fn refusals_of_replicas(suite: &Suite<'_>) -> Option<String> {
    let (refusals, _) = failures_outside_incidents(suite);
    describe_failures(refusals)
}

/// Returns the allowed failures outside incidents: first those that may be a replica's refusal,
/// then the others. A failure may be one if its command works on another node, and has never
/// worked on this one unless that led.
fn failures_outside_incidents<'a>(
    suite: &'a Suite<'_>,
) -> (Vec<&'a Execution>, Vec<&'a Execution>) {
    let leaders = Leaders::of(suite.history);
    let mut working = BTreeSet::new();
    let mut working_as_replica = BTreeSet::new();
    for success in suite.ended_as(End::Ok) {
        working.insert(&success.command);
        // A probe sees a new leader late, so the next one counts too.
        let next = leaders.next_change(success.ended).unwrap_or(success.ended);
        if [success.began, next].iter().all(|time| leaders.at(*time) != success.target.as_ref()) {
            working_as_replica.insert((&success.command, &success.target));
        }
    }
    let failures = suite.ended_as(End::Tolerated).filter(|it| it.in_incident == Some(false));
    failures.partition(|it| {
        let may_be_replica = it.target.is_some() && leaders.at(it.began) != it.target.as_ref();
        may_be_replica
            && working.contains(&it.command)
            && !working_as_replica.contains(&(&it.command, &it.target))
    })
}

fn describe_failures(failures: Vec<&Execution>) -> Option<String> {
    let first = failures.first()?.ended;
    Some(format!(
        "`info_exits` or `info_output` excused {} outside any incident, the first at {} ({})",
        counted(failures.len(), "failure"),
        seconds(first),
        distinct_errors(failures, ERRORS_MAX).join("; ")
    ))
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
