//! Outages and lag that the test setup can have caused. They are unknown, never a pass.

use std::ops::Range;

use checker_base::history::{ADAPTER_IS_STARTING, History};
use checker_base::report::{CheckReport, Violation};
use checker_base::text::last_error;
use checker_base::verdict::Verdict;
use checker_timeline::between::begun_between;
use checker_timeline::demands::Demands;
use checker_timeline::responses::is_served;

use super::{refusals, shared_disks};

/// Says why the system is not to blame if [`were_adapters_starting`].
pub const ADAPTERS_WERE_STARTING: &str = "most operations were never sent, because the client \
    adapters were still starting. Use fewer clients, or a longer `clients.timeout`. If an adapter \
    waits for the system in `init`, let it connect with its first operation instead";

/// The kind of unavailability that a check reports.
#[derive(Clone, Copy, Debug)]
pub enum Unavailability {
    /// The system did not serve.
    Outage {
        /// Whether the user wrote the requests, which may then go to a wrong port.
        may_be_misaddressed: bool,
    },
    /// A node has not caught up, or does not respond.
    Lag,
}

/// Makes a report unknown if the test setup can have caused what it shows, and names that cause.
pub fn exempt(
    report: &mut CheckReport,
    shown: Unavailability,
    history: &History,
    demands: &Demands,
) {
    if report.has_possible_violation {
        return; // It names another cause already.
    }
    // A slow host may have made the violation unknown already.
    let saw_violation = report.verdict == Verdict::Invalid || report.is_exempt();
    let until = first_violation(report, history);
    let cause = cause(shown, saw_violation, until, history, demands);
    let Some(cause) = cause.or_else(|| starting_adapters(report, history)) else { return };

    report.detail = format!("{}, but {cause}", report.summary());
    report.verdict = Verdict::Unknown;
    report.violations.clear();
    report.has_possible_violation = saw_violation;
    // This cause is more specific than a slow host.
    report.exempt_ns = None;
}

/// Returns the time by which a report's first violation had happened. No later event has caused it.
fn first_violation(report: &CheckReport, history: &History) -> u64 {
    let heal = history.phase("heal").map(|phase| phase.time);
    let shutdown = history.phase("end").and_then(|end| end.value["shutdown_ns"].as_u64());
    let final_reads = history.phase("final-reads").map(|phase| phase.time);
    let clients_stopped = final_reads.or(shutdown).unwrap_or(u64::MAX);

    let mut first = u64::MAX;
    for violation in &report.violations {
        let Some(time) = violation.time else { continue };
        // An outage that is dated at the heal only began there, and lasted while the clients asked.
        let end = if Some(time) == heal { clients_stopped } else { time };
        first = first.min(end);
    }
    first
}

/// Names a cause in the test setup before `until`: a refused call, a lost shared disk, or requests
/// that never worked.
fn cause(
    shown: Unavailability,
    saw_violation: bool,
    until: u64,
    history: &History,
    demands: &Demands,
) -> Option<String> {
    let refused = match shown {
        Unavailability::Outage { .. } => refusals::cause_of_outage(history, demands, until),
        Unavailability::Lag => refusals::open_at(history, u64::MAX, |it| it.time <= until),
    };
    if refused.is_some() {
        return refused;
    }
    if let Some(shared_disk) = shared_disks::cause_of_outage(history, until) {
        return Some(shared_disk);
    }
    match shown {
        // Requests to a wrong port look like an outage that lasts the whole run.
        Unavailability::Outage { may_be_misaddressed: true } if saw_violation => {
            never_served(history)
        }
        _ => None,
    }
}

/// Returns a cause if no outage of a report was more than a wait for client adapters.
fn starting_adapters(report: &CheckReport, history: &History) -> Option<String> {
    let is_explained = |violation: &Violation| {
        violation.outage.as_ref().is_some_and(|it| were_adapters_starting(history, &it.time))
    };
    if report.violations.is_empty() || !report.violations.iter().all(is_explained) {
        return None;
    }
    Some(ADAPTERS_WERE_STARTING.into())
}

/// Whether most operations of a time were never sent, because their adapters were still starting.
pub fn were_adapters_starting(history: &History, time: &Range<u64>) -> bool {
    let mut operations = 0;
    let mut not_sent = 0;
    for operation in begun_between(history, time.start, time.end) {
        operations += 1;
        not_sent += usize::from(operation.error() == Some(ADAPTER_IS_STARTING));
    }
    2 * not_sent > operations
}

/// Returns a cause if nothing shows that the requests can succeed at all.
fn never_served(history: &History) -> Option<String> {
    if history.views().any(|operation| is_served(&operation)) {
        return None;
    }
    Some(format!(
        "it served nothing before either{}: check the addresses and requests of the clients",
        last_error(&history.views().next_back()?)
    ))
}
