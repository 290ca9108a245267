//! How long requests waited for their response: quantiles by nearest rank, for each kind of
//! operation. The check only informs unless a quantile has a limit.
//!
//! For example, the limit of `max` is 1 s, and a read times out after 3 s. That read has missed the
//! limit, like one that succeeds after 3 s. Only a fault, or the recovery from one, excuses a
//! request that was not served. If its client gave up within the limit, the response may still have
//! come in time, and the check is unknown.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::ops::Range;

use checker_base::history::{Cause, History, Outcome, View};
use checker_base::quantiles::{self, Quantiles, duration};
use checker_base::report::findings::{Findings, evidence};
use checker_base::report::{CheckReport, Violation, fingerprint};
use checker_base::text::{counted, describe_interval, describe_operation, describe_process};
use checker_timeline::demands::Demands;
use checker_timeline::outages::{Selection, Timeline};
use checker_timeline::responses::{is_error_response, is_served};

use super::incidents::{Incident, incidents};

/// Name of the check.
pub const NAME: &str = "latency";
/// How many slow operations a violation lists.
const SLOW_MAX: usize = 5;

/// Limits of quantiles by operation and name of the quantile, in nanoseconds.
type Limits = BTreeMap<String, BTreeMap<String, u64>>;

/// Measures a history. Reports a violation where a quantile exceeds its limit.
pub fn check(history: &History, limits: &Limits) -> CheckReport {
    let mut findings = Findings::default();
    let mut doubts = Vec::new();
    let mut summaries = Vec::new();
    let mut figures = BTreeMap::new();
    for (f, quantiles) in measure(history) {
        if let (Some(median), Some(p99), Some(longest)) =
            (quantiles.named("p50"), quantiles.named("p99"), quantiles.named("max"))
        {
            let [median, p99, longest] = [median, p99, longest].map(duration);
            summaries.push(format!("{f}: p50 {median}, p99 {p99}, max {longest}"));
        }
        figures.insert(format!("{f}_latency_ns"), quantiles.json());
    }
    if summaries.is_empty() {
        doubts.push("no operation succeeded".into());
    }

    if limits.is_empty() {
        summaries.push("no limit was set".into());
    } else {
        let requests = unexcused_requests(history);
        for (f, limits) in limits {
            for (quantile, limit) in limits {
                let objective = Objective { f, quantile, limit: *limit };
                objective.check(&requests, &mut findings, &mut doubts);
            }
        }
    }
    findings.report(NAME, summaries.join("; "), &doubts, figures)
}

/// Measures the operations of each kind that were served.
fn measure(history: &History) -> BTreeMap<&str, Quantiles> {
    let mut times = history.by_function(Vec::new(), |_| Vec::new());
    for served in history.views().filter(is_served) {
        let operation = served.operation();
        let end = history.time(operation.completed as usize);
        times[operation.function as usize].push(end - served.invoked_time());
    }
    // No function has the id 0, so that entry is skipped.
    history.functions().zip(times.into_iter().skip(1).map(Quantiles::of)).collect()
}

/// Lists the requests that were served, and those of the others that no fault excuses.
fn unexcused_requests(history: &History) -> Vec<Request<'_>> {
    let timeline = Timeline::of(history);
    let mut of_faults = incidents(history, &Demands::of(history));
    of_faults.retain(|incident| !incident.faults.is_empty());

    // For each node, when the latest request began that it has responded to so far.
    let mut responded = BTreeMap::new();
    let mut requests = Vec::new();
    for (operation, wait) in timeline.waits(Selection::All) {
        let node = operation.last_node();
        let last_response = responded.get(&node).copied();
        if is_served(&operation) || !is_excused(&wait, last_response, &of_faults) {
            requests.push(Request { operation, waited: wait.end - wait.start });
        }
        if is_served(&operation) || is_error_response(&operation) {
            responded.insert(node, wait.start);
        }
    }
    requests
}

/// Whether a fault or the recovery from it overlapped a wait. Other nodes may serve as before while
/// one still catches up, so a node recovers until it has responded to a request again.
fn is_excused(wait: &Range<u64>, last_response: Option<u64>, incidents: &[Incident]) -> bool {
    let begun = incidents.partition_point(|incident| incident.began <= wait.end);
    let Some(incident) = incidents[..begun].last() else { return false };
    wait.start <= incident.end() || last_response < incident.healed
}

/// An operation, and for how many nanoseconds its client waited.
#[derive(Clone, Copy)]
struct Request<'a> {
    operation: View<'a>,
    waited: u64,
}

impl Request<'_> {
    /// Whether its client stopped waiting. That of an open operation was still waiting when the
    /// history ended.
    fn has_timed_out(&self) -> bool {
        self.operation.outcome() != Outcome::Open && self.operation.cause() == Some(Cause::Timeout)
    }
}

/// A limit on a quantile of one kind of operation.
struct Objective<'a> {
    f: &'a str,
    quantile: &'a str,
    limit: u64,
}

impl Objective<'_> {
    fn check(&self, requests: &[Request<'_>], findings: &mut Findings, doubts: &mut Vec<String>) {
        let Self { f, quantile, limit } = *self;
        if !quantiles::exists(quantile) {
            return doubts.push(format!("there is no quantile `{quantile}`"));
        }

        // A quick error counts neither way, or a flood of refusals would hide slow responses.
        let mut late = Vec::new();
        let mut in_time = 0;
        let mut given_up = 0;
        for request in requests.iter().filter(|request| request.operation.f() == f) {
            if request.waited > limit {
                late.push(*request);
            } else if is_served(&request.operation) {
                in_time += 1;
            } else if request.has_timed_out() {
                given_up += 1;
            }
        }

        if let Some(place) = self.place_among_late(in_time + given_up, late.len()) {
            late.sort_by_key(|request| Reverse(request.waited));
            findings.add("quantile over its limit", || self.violation(&late, late[place]));
        } else if in_time == 0 {
            doubts.push(format!("no {f} succeeded, so it has no {quantile}"));
        } else if self.place_among_late(in_time, late.len() + given_up).is_some() {
            doubts.push(format!(
                "{} timed out before the limit of {}; let the clients wait longer than that",
                counted(given_up, &format!("{f} request")),
                duration(limit)
            ));
        }
    }

    /// If the quantile is a late request, returns its place among those, the slowest first.
    fn place_among_late(&self, in_time: usize, late: usize) -> Option<usize> {
        let all = in_time + late;
        let slower = all.checked_sub(quantiles::rank(self.quantile, all)?)?;
        if slower < late { Some(slower) } else { None }
    }

    /// Explains a quantile that exceeds its limit. `late` begins with the slowest request.
    fn violation(&self, late: &[Request<'_>], at_quantile: Request<'_>) -> Violation {
        let Self { f, quantile, .. } = *self;
        let limit = duration(self.limit);
        let mut count = format!("{} took longer than {limit}", counted(late.len(), "operation"));
        let unserved = late.iter().filter(|request| !is_served(&request.operation)).count();
        if unserved > 0 {
            count += &format!(", and {unserved} of them did not succeed, without any fault");
        }
        let Request { operation: worst, waited } = late[0];
        let slowest = format!(
            "The slowest took {}: {}, {}, {}.",
            duration(waited),
            describe_process(worst),
            describe_operation(worst),
            describe_interval(worst)
        );

        let at_least = if is_served(&at_quantile.operation) { "" } else { "at least " };
        let value = duration(at_quantile.waited);
        let summary = format!("the {quantile} of {f} is {at_least}{value}; the limit is {limit}");
        let fingerprint = fingerprint!("the {quantile} of {f} is {N}; the limit is {N}");
        let shown = Vec::from_iter(late.iter().take(SLOW_MAX).map(|request| request.operation));
        Violation::new(fingerprint, summary, vec![count + ".", slowest])
            .with_operations(evidence(shown))
    }
}

#[cfg(test)]
mod tests {
    use checker_base::fixtures::{history, nemesis};
    use checker_base::history::{Event, Stage};
    use checker_base::verdict::Verdict;
    use serde_json::json;

    use super::*;

    const MS: u64 = 1_000_000;

    fn limit(quantile: &str, milliseconds: u64) -> Limits {
        [("write".to_string(), [(quantile.to_string(), milliseconds * MS)].into())].into()
    }

    /// Nine quick writes, and one that ends as given after two seconds.
    fn with_last(end: &str) -> History {
        let mut lines = Vec::new();
        for time in 0..9 {
            lines.extend([(time * MS, "0 invoke write 1"), ((time + 1) * MS, "0 ok write 1")]);
        }
        lines.extend([(10 * MS, "0 invoke write 2"), (2_010 * MS, end)]);
        history(&lines)
    }

    #[test]
    fn request_that_waited_beyond_the_limit_has_missed_it_whatever_its_outcome() {
        let still_open = r#"nemesis info phase {"phase":"end"}"#;
        for end in ["0 ok write 2", "0 info write 2", "0 fail write 2 busy", still_open] {
            let report = check(&with_last(end), &limit("max", 1_000));
            assert_eq!(report.verdict, Verdict::Invalid, "{end}");
            let fingerprint = &report.violations[0].fingerprint;
            assert_eq!(fingerprint.to_string(), "the max of write is …; the limit is …");
            assert_eq!(check(&with_last(end), &limit("p90", 1_000)).verdict, Verdict::Valid);
        }
    }

    #[test]
    fn client_that_gives_up_within_the_limit_leaves_it_unknown() {
        let report = check(&with_last("0 info write 2"), &limit("max", 5_000));
        assert_eq!(report.verdict, Verdict::Unknown);
        assert!(report.detail.contains("1 write request timed out before"), "{}", report.detail);
        let refused = check(&with_last("0 fail write 2 busy"), &limit("max", 5_000));
        assert_eq!(refused.verdict, Verdict::Valid);
    }

    /// n1 serves a write every 100 ms, except during a pause from 2 s to 3 s. One more write goes to
    /// a node at a time, and times out after a second.
    fn with_pause(node: &str, sent: u64) -> History {
        let mut events = Vec::new();
        let mut writes = vec![(1, node, sent, sent + 1_000, "info")];
        for time in (0..2_000).chain(3_100..9_000).step_by(100) {
            writes.push((0, "n1", time, time + 1, "ok"));
        }
        for (process, node, start, end, outcome) in writes {
            for (time, kind) in [(start, "invoke"), (end, outcome)] {
                let line = json!({ "index": 0, "time": time * MS, "process": process,
                    "type": kind, "f": "write", "value": 1, "node": node });
                events.push(serde_json::from_value::<Event>(line).unwrap());
            }
        }
        for (time, stage) in [(2_000, Stage::Plan), (2_000, Stage::Done), (3_000, Stage::End)] {
            let (time, fault, stage) = (time * MS, Some("f1".into()), Some(stage));
            events.push(Event { time, fault, stage, ..nemesis("pause", "{}") });
        }
        events.sort_by_key(|event| event.time);
        for (index, event) in events.iter_mut().enumerate() {
            event.index = index as _;
        }
        History::pair(events).unwrap()
    }

    #[test]
    fn only_a_fault_or_the_recovery_from_it_excuses_a_request() {
        for (node, sent, expected) in [
            ("n1", 550, Verdict::Invalid),
            ("n1", 1_550, Verdict::Valid),
            ("n1", 2_550, Verdict::Valid),
            ("n1", 3_050, Verdict::Valid),
            ("n1", 5_050, Verdict::Invalid),
            ("n2", 550, Verdict::Invalid),
            ("n2", 5_050, Verdict::Valid),
        ] {
            let report = check(&with_pause(node, sent), &limit("max", 500));
            assert_eq!(report.verdict, expected, "{node} at {sent}: {}", report.detail);
        }
    }
}
