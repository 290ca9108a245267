//! Finds the runs whose clients learn too little even without a fault.
//!
//! For example, nine writes in ten end with a status that the system file does not know. Each of
//! them may or may not have taken effect, so almost any read is correct.

use std::collections::BTreeMap;

use checker_base::history::{Cause, History, Outcome, View};
use checker_base::text::{name, printable};
use checker_timeline::between::begun_between;
use checker_timeline::faults::faults;
use checker_timeline::responses::is_served;
use checker_timeline::suite::Outline;

use super::incidents::Incident;

/// Fewer operations may have been unlucky.
const SAMPLE_MIN: usize = 10;

/// Describes a kind of operation of which most had an unknown outcome outside the incidents of
/// faults. The time before the first success belongs to the start of the cluster.
pub(crate) fn of_most_operations(history: &History, incidents: &[Incident]) -> Option<String> {
    let first_success = history.views().find(|it| it.outcome() == Outcome::Ok)?.invoked_time();
    let of_faults = Vec::from_iter(incidents.iter().filter(|it| !it.faults.is_empty()));
    let mut kinds = BTreeMap::<&str, (usize, Vec<View<'_>>)>::new();
    for operation in begun_between(history, first_success, u64::MAX) {
        if !operation.failed_as_planned() && !meets_incident(&operation, &of_faults) {
            let (all, unknown) = kinds.entry(operation.kind()).or_default();
            *all += 1;
            unknown.extend(Some(operation).filter(|it| it.outcome() == Outcome::Info));
        }
    }
    let (kind, (all, unknown)) = kinds.iter().find(|(_, (all, it))| are_most(it.len(), *all))?;
    Some(format!(
        "without any fault, {} of {all} {} operations had an unknown outcome, most often `{}`",
        unknown.len(),
        name(kind),
        printable(commonest_error(unknown))
    ))
}

/// Says how many requests timed out before the first fault, if most did.
pub(crate) fn timeouts_before_faults(history: &History) -> Option<String> {
    let all = before_faults(history).count();
    let timeouts = before_faults(history).filter(has_timed_out).count();
    are_most(timeouts, all)
        .then(|| format!("{timeouts} of {all} requests timed out before any fault"))
}

/// Whether the clients' own queue can explain their timeouts: most requests timed out before the
/// first fault, and a success had taken half as long. A server that hangs shows no such success.
pub fn is_overloaded(history: &History) -> bool {
    if timeouts_before_faults(history).is_none() {
        return false;
    }
    let timeout = before_faults(history).filter(has_timed_out).filter_map(latency).min();
    let slowest = before_faults(history).filter(is_served).filter_map(latency).max();
    slowest.zip(timeout).is_some_and(|(slowest, timeout)| slowest >= timeout / 2)
}

/// Lists the requests of the workload that ended before the first fault. A test command is none.
fn before_faults(history: &History) -> impl Iterator<Item = View<'_>> {
    let drive = history.phase("drive").filter(|_| Outline::of(history).is_none());
    let first_fault = faults(history).iter().filter_map(|fault| fault.began).min();
    let end = first_fault.unwrap_or(u64::MAX);
    let begun = begun_between(history, drive.map_or(end, |phase| phase.time), end);
    begun.filter(move |it| it.completed_time().is_some_and(|completed| completed <= end))
}

fn meets_incident(operation: &View<'_>, incidents: &[&Incident]) -> bool {
    let ended = operation.completed_time().unwrap_or(u64::MAX);
    let begun = incidents.partition_point(|incident| incident.began <= ended);
    incidents[..begun].last().is_some_and(|last| operation.invoked_time() <= last.end())
}

fn are_most(some: usize, all: usize) -> bool {
    all >= SAMPLE_MIN && 2 * some > all
}

fn has_timed_out(operation: &View<'_>) -> bool {
    operation.cause() == Some(Cause::Timeout)
}

fn latency(operation: View<'_>) -> Option<u64> {
    Some(operation.completed_time()? - operation.invoked_time())
}

fn commonest_error<'a>(operations: &[View<'a>]) -> &'a str {
    let mut counts = BTreeMap::<&str, usize>::new();
    for operation in operations {
        *counts.entry(operation.error().unwrap_or("no response")).or_default() += 1;
    }
    counts.into_iter().max_by_key(|(_, count)| *count).map_or("", |(error, _)| error)
}
