//! Finds the runs whose clients learn too little even without a fault.
//!
//! For example, nine writes in ten end with a status that the system file does not know. Each of
//! them may or may not have taken effect, so almost any read is correct.

use std::collections::BTreeMap;

use checker_base::history::{Cause, History, NEVER, Outcome, View};
use checker_base::report::message::masked;
use checker_base::text::{name, printable};
use checker_timeline::faults::faults;
use checker_timeline::host::Host;
use checker_timeline::responses::is_served;
use checker_timeline::suite::Outline;

use super::incidents::Incident;

/// Fewer operations may have been unlucky.
const SAMPLE_MIN: usize = 10;

/// An operation with the time at which its client stopped waiting, whatever its outcome.
struct Request<'a> {
    operation: View<'a>,
    ended: u64,
}

/// Describes a kind of operation of which most had an unknown outcome outside the incidents of
/// faults. The time before the first success belongs to the start of the cluster.
pub(crate) fn of_most_operations(
    history: &History,
    incidents: &[Incident],
    host: &Host,
) -> Option<String> {
    let is_host_slow = host.has_slowed("drive");
    let first_success = history.views().find(|it| it.outcome() == Outcome::Ok)?.invoked_time();
    let of_faults = Vec::from_iter(incidents.iter().filter(|it| !it.faults.is_empty()));
    let mut kinds = BTreeMap::<&str, (usize, Vec<View<'_>>)>::new();
    for request in requests_since(history, first_success) {
        let operation = request.operation;
        let is_due_to_host = is_host_slow && request.has_timed_out();
        if !operation.failed_as_planned() && !request.meets(&of_faults) && !is_due_to_host {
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
    let all = before_faults(history);
    let timeouts = all.iter().filter(|it| it.has_timed_out()).count();
    are_most(timeouts, all.len())
        .then(|| format!("{timeouts} of {} requests timed out before any fault", all.len()))
}

/// Whether the clients' own queue can explain their timeouts: most requests timed out before the
/// first fault, and a success had taken half as long. A server that hangs shows no such success.
pub fn is_overloaded(history: &History) -> bool {
    let all = before_faults(history);
    let timeouts = Vec::from_iter(all.iter().filter(|it| it.has_timed_out()).map(Request::latency));
    let slowest = all.iter().filter(|it| is_served(&it.operation)).map(Request::latency).max();
    are_most(timeouts.len(), all.len())
        && slowest
            .zip(timeouts.iter().min())
            .is_some_and(|(slowest, timeout)| slowest >= timeout / 2)
}

/// Lists the requests of the workload that ended before the first fault. A test command is none.
fn before_faults(history: &History) -> Vec<Request<'_>> {
    let Some(drive) = history.phase("drive").filter(|_| Outline::of(history).is_none()) else {
        return Vec::new();
    };
    let first_fault = faults(history).iter().filter_map(|fault| fault.began).min();
    let end = first_fault.unwrap_or(u64::MAX);
    let begun =
        requests_since(history, drive.time).take_while(|it| it.operation.invoked_time() < end);
    begun.filter(|it| it.ended <= end).collect()
}

/// Leaves out those that are still open.
fn requests_since(history: &History, time: u64) -> impl Iterator<Item = Request<'_>> {
    let operations = history.views().zip(history.ends());
    let ended = operations.filter(move |(it, end)| it.invoked_time() >= time && *end != NEVER);
    ended.map(|(operation, end)| Request { operation, ended: history.time(end as usize) })
}

impl Request<'_> {
    fn meets(&self, incidents: &[&Incident]) -> bool {
        let begun = incidents.partition_point(|incident| incident.began <= self.ended);
        incidents[..begun].last().is_some_and(|last| self.operation.invoked_time() <= last.end())
    }

    fn has_timed_out(&self) -> bool {
        self.operation.cause() == Some(Cause::Timeout)
    }

    fn latency(&self) -> u64 {
        self.ended - self.operation.invoked_time()
    }
}

fn are_most(some: usize, all: usize) -> bool {
    all >= SAMPLE_MIN && 2 * some > all
}

/// Errors that differ only in their numbers, such as those of keys, count as one.
fn commonest_error<'a>(operations: &[View<'a>]) -> &'a str {
    let mut counts = BTreeMap::new();
    for operation in operations {
        let error = operation.error().unwrap_or("no response");
        counts.entry(masked(error)).or_insert((0, error)).0 += 1;
    }
    counts.into_values().max().map_or("", |(_, error)| error)
}

#[cfg(test)]
mod tests {
    use checker_base::fixtures::{history, noise};

    use super::*;

    /// One write succeeds after so many milliseconds. Twenty more end as given, after a second.
    /// The host is slow throughout.
    fn writes(success_ms: u64, others: &str) -> History {
        let mut lines = vec![
            (0, r#"nemesis info phase {"phase":"drive"}"#.to_string()),
            (1, "0 invoke write 1".into()),
            (1 + success_ms, "0 ok write 1".into()),
        ];
        for process in 1..=20 {
            lines.push((process * 2_000, format!("{process} invoke write 2")));
            lines.push((process * 2_000 + 1_000, format!("{process} {others}")));
        }
        for second in 0..42 {
            let (_, line) = noise(second, 900, 0);
            lines.push((second * 1_000 + 1_000, line.replace("heal", "drive")));
        }
        lines.sort_by_key(|(ms, _)| *ms);
        history(&Vec::from_iter(lines.iter().map(|(ms, line)| (ms * 1_000_000, line.as_str()))))
    }

    #[test]
    fn timeouts_are_an_overload_only_after_slow_successes() {
        let slow = writes(900, "info write 2");
        let message = timeouts_before_faults(&slow).unwrap();
        assert_eq!(message, "20 of 21 requests timed out before any fault");
        assert!(is_overloaded(&slow));
        assert!(!is_overloaded(&writes(2, "info write 2")));
        assert!(!is_overloaded(&writes(900, "ok write 2")));
    }

    #[test]
    fn unknown_outcomes_count_and_definite_failures_do_not() {
        let host = Host::default();
        let message = of_most_operations(&writes(2, "info write 2 locked"), &[], &host).unwrap();
        assert!(message.contains("20 of 21 write operations") && message.ends_with("`locked`"));
        assert_eq!(of_most_operations(&writes(2, "fail write 2 locked"), &[], &host), None);
    }

    #[test]
    fn slow_host_explains_timeouts_and_no_response() {
        for (others, is_explained) in [("info write 2", true), ("info write 2 forward", false)] {
            let history = writes(2, others);
            let host = Host::of(&history, Some(100_000_000));
            assert!(host.has_slowed("drive"));
            assert!(of_most_operations(&history, &[], &Host::default()).is_some());
            assert_eq!(of_most_operations(&history, &[], &host).is_none(), is_explained);
        }
    }
}
