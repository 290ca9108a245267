//! How long requests waited for their response: quantiles by nearest rank, for each kind of
//! operation. The check only informs unless a quantile has a limit.
//!
//! For example, the limit of `max` is 1 s, and a read times out after 3 s. That read has missed the
//! limit, like one that succeeds after 3 s. Only a fault, or the recovery from one, excuses a
//! request that was not served. The check is unknown if it depends on a request whose client gave
//! up within the limit, or of which the history does not show whether a fault overlapped it.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::ops::Range;

use checker_base::history::{Cause, History, Outcome, View};
use checker_base::quantiles::{self, Quantiles, duration};
use checker_base::report::findings::{Findings, evidence};
use checker_base::report::{CheckReport, Violation, fingerprint};
use checker_base::text::{counted, describe_interval, describe_operation, describe_process};
use checker_timeline::baseline::DEFAULT_LIMIT;
use checker_timeline::demands::Demands;
use checker_timeline::outages::{Selection, Timeline};
use checker_timeline::responses::is_served;

use super::incidents::{Incident, incidents};

/// Name of the check.
pub const NAME: &str = "latency";
/// How many slow operations a violation lists.
const SLOW_MAX: usize = 5;
const STILL_STARTING: &str = "No earlier request had succeeded. Clients begin when the system is \
    ready, so if it was still starting, let its `ready` probe wait until it serves.";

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

    if limits.values().all(BTreeMap::is_empty) {
        summaries.push("no limit was set".into());
    } else {
        let requests = requests(history);
        let unserved = requests.iter().filter(|it| !is_served(&it.operation)).count();
        let of_faults = requests.iter().filter(|it| it.fault_after.is_some()).count();
        if unserved > 0 {
            let unserved = counted(unserved, "other request");
            summaries.push(format!("{unserved} did not succeed, {of_faults} of them in incidents"));
        }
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

/// Lists all requests. Only one that was not served can have an excuse.
fn requests(history: &History) -> Vec<Request<'_>> {
    let is_of_run = history.phase("drive").is_some();
    let faults = Faults::of(history, is_of_run);
    let mut requests = Vec::new();
    for (operation, wait) in Timeline::of(history).waits(Selection::All) {
        let mut request = Request {
            operation,
            waited: wait.end - wait.start,
            has_timed_out: has_timed_out(&operation, is_of_run),
            fault_after: None,
            is_unclear: false,
        };
        if !is_served(&operation) {
            let state = faults.state(&operation, &wait);
            request.is_unclear = state == State::Unclear;
            request.fault_after = match state {
                State::InIncident => Some(0),
                State::Healthy | State::Unclear => faults.next_after(&wait),
            };
        }
        requests.push(request);
    }
    requests
}

/// How the system was when a request was sent.
#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    Healthy,
    /// It had a fault, or was recovering from one.
    InIncident,
    /// The history does not show that the last fault or the recovery from it had ended.
    Unclear,
}

/// The times in which a system need not serve.
struct Faults<'a> {
    incidents: Vec<Incident>,
    /// The first line of another tool's fault injector, whose lines have no fixed meaning.
    first_foreign: Option<u64>,
    /// When the requests began that were served, by node and kind of operation.
    served: BTreeMap<(Option<&'a str>, &'a str), Vec<u64>>,
}

impl<'a> Faults<'a> {
    fn of(history: &'a History, is_of_run: bool) -> Self {
        let mut incidents = incidents(history, &Demands::of(history));
        incidents.retain(|incident| !incident.faults.is_empty());
        let first_foreign = match history.nemesis().first() {
            Some(line) if incidents.is_empty() && !is_of_run => Some(line.time),
            _ => None,
        };
        let mut served = BTreeMap::<_, Vec<_>>::new();
        for operation in history.views().filter(is_served) {
            let times = served.entry((operation.last_node(), operation.f())).or_default();
            times.push(operation.invoked_time());
        }
        Self { incidents, first_foreign, served }
    }

    /// Other nodes may serve as before while one still catches up. So a node recovers until it has
    /// served that kind of operation again, if it does so in the usual time.
    fn state(&self, operation: &View<'a>, wait: &Range<u64>) -> State {
        if self.first_foreign.is_some_and(|first| first < wait.end) {
            return State::Unclear;
        }
        let sent = wait.start;
        let Some(incident) = self.incidents[..self.begun(sent)].last() else {
            return State::Healthy;
        };
        let healed = incident.healed.unwrap_or(u64::MAX);
        let served = self.served.get(&(operation.last_node(), operation.f()));
        let served = served.map_or(&[][..], Vec::as_slice);
        let serves_again = served.get(served.partition_point(|began| *began < healed));
        match (incident.recovered, serves_again) {
            _ if sent <= healed => State::InIncident,
            (Some(recovered), _) if sent <= recovered => State::InIncident,
            (Some(_), Some(again)) if *again < sent => State::Healthy,
            (Some(_), Some(again)) if again - healed <= DEFAULT_LIMIT => State::InIncident,
            _ => State::Unclear,
        }
    }

    /// If a fault began during a wait, returns after how many nanoseconds.
    fn next_after(&self, wait: &Range<u64>) -> Option<u64> {
        let next = self.incidents.get(self.begun(wait.start))?;
        (next.began <= wait.end).then(|| next.began - wait.start)
    }

    fn begun(&self, time: u64) -> usize {
        self.incidents.partition_point(|incident| incident.began <= time)
    }
}

/// An operation, and for how many nanoseconds its client waited.
#[derive(Clone, Copy)]
struct Request<'a> {
    operation: View<'a>,
    waited: u64,
    has_timed_out: bool,
    /// If it was not served: for how long it had waited when it met an incident.
    fault_after: Option<u64>,
    /// Whether it was not served, and may have met one.
    is_unclear: bool,
}

/// Whether the client of an operation stopped waiting. Only a run records that. In any other
/// history, the words of an error are the recorder's own, and an unknown outcome means no response.
fn has_timed_out(operation: &View<'_>, is_of_run: bool) -> bool {
    let is_timeout = operation.cause() == Some(Cause::Timeout);
    match operation.outcome() {
        Outcome::Ok | Outcome::Open => false,
        Outcome::Info => is_timeout || !is_of_run,
        Outcome::Fail => is_timeout && operation.error().is_some(),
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
        let mut unclear = 0;
        for request in requests.iter().filter(|request| request.operation.f() == f) {
            if request.fault_after.is_some_and(|after| after <= limit) {
                continue;
            }
            if request.waited > limit && request.is_unclear {
                unclear += 1;
            } else if request.waited > limit {
                late.push(*request);
            } else if is_served(&request.operation) {
                in_time += 1;
            } else if request.has_timed_out {
                given_up += 1;
            }
        }

        if let Some(place) = self.place_among_late(in_time + given_up + unclear, late.len()) {
            late.sort_by_key(|request| Reverse(request.waited));
            findings.add("quantile over its limit", || {
                self.violation(&late, late[place], are_before_first_success(&late, requests))
            });
        } else if in_time == 0 {
            doubts.push(format!("no {f} succeeded, so it has no {quantile}"));
        } else if self.place_among_late(in_time, late.len() + given_up).is_some() {
            doubts.push(format!(
                "{} ended without a result before the limit of {}; if that was a timeout, let the \
                 clients wait longer",
                counted(given_up, &format!("{f} request")),
                duration(limit)
            ));
        } else if self.place_among_late(in_time, late.len() + given_up + unclear).is_some() {
            doubts.push(format!(
                "{} did not succeed within the limit, and the history does not show whether the \
                 system had recovered from its faults",
                counted(unclear, &format!("{f} request"))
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
    fn violation(
        &self,
        late: &[Request<'_>],
        at_quantile: Request<'_>,
        is_at_start: bool,
    ) -> Violation {
        let Self { f, quantile, .. } = *self;
        let limit = duration(self.limit);
        let mut count = format!("{} took longer than {limit}", counted(late.len(), "operation"));
        let unserved = late.iter().filter(|request| !is_served(&request.operation)).count();
        if unserved > 0 {
            count += &format!(", and {unserved} of them did not succeed, without any fault");
        }
        let Request { operation: worst, waited, .. } = late[0];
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
        let mut explanation = vec![count + ".", slowest];
        if is_at_start {
            explanation.push(STILL_STARTING.into());
        }
        Violation::new(fingerprint, summary, explanation).with_operations(evidence(shown))
    }
}

/// Whether some requests were all sent before any had succeeded.
fn are_before_first_success(some: &[Request<'_>], all: &[Request<'_>]) -> bool {
    let served = all.iter().filter(|request| is_served(&request.operation));
    let ends = served.map(|request| request.operation.invoked_time() + request.waited);
    let Some(first) = ends.min() else { return false };
    some.iter().all(|request| request.operation.invoked_time() < first)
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
            assert_eq!(*fingerprint, fingerprint!("the max of write is {N}; the limit is {N}"));
            assert_eq!(check(&with_last(end), &limit("p90", 1_000)).verdict, Verdict::Valid);
        }
    }

    #[test]
    fn timeout_before_the_first_success_names_the_ready_probe() {
        let at_start = history(&[
            (0, "0 invoke write 1"),
            (2_000 * MS, "0 info write 1"),
            (2_001 * MS, "1 invoke write 2"),
            (2_002 * MS, "1 ok write 2"),
        ]);
        for (history, expected) in [(at_start, true), (with_last("0 info write 2"), false)] {
            let report = check(&history, &limit("max", 1_000));
            assert_eq!(report.violations[0].explanation.contains(&STILL_STARTING.into()), expected);
        }
    }

    #[test]
    fn client_that_gives_up_within_the_limit_leaves_it_unknown() {
        let report = check(&with_last("0 info write 2"), &limit("max", 5_000));
        assert_eq!(report.verdict, Verdict::Unknown);
        assert!(report.detail.contains("1 write request ended without"), "{}", report.detail);
        for (end, expected) in [
            ("0 info write 2 ETIMEDOUT", Verdict::Unknown),
            ("0 fail write 2 busy", Verdict::Valid),
            ("0 fail write 2", Verdict::Valid),
        ] {
            assert_eq!(check(&with_last(end), &limit("max", 5_000)).verdict, expected, "{end}");
        }
    }

    #[test]
    fn timeout_after_a_fault_of_another_tool_is_unknown() {
        let history = history(&[
            (0, "0 invoke write 1"),
            (MS, "0 ok write 1"),
            (2 * MS, "nemesis info start"),
            (3 * MS, "0 invoke write 2"),
            (2_000 * MS, "0 info write 2"),
        ]);
        assert_eq!(check(&history, &limit("max", 1_000)).verdict, Verdict::Unknown);
    }

    /// n1 serves a write every 100 ms, except during a pause from 2 s to 3 s, and n2 one at 6 s.
    /// One more write goes to a node at a time, and times out after a second.
    fn with_pause(node: &str, sent: u64) -> History {
        let mut events = Vec::new();
        let mut writes = vec![(1, node, sent, sent + 1_000, "info"), (2, "n2", 6_010, 6_011, "ok")];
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
            events.push(Event {
                time: time * MS,
                fault: Some("f1".into()),
                stage: Some(stage),
                ..nemesis("pause", "{}")
            });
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
            ("n1", 1_250, Verdict::Invalid),
            ("n1", 1_550, Verdict::Valid),
            ("n1", 2_550, Verdict::Valid),
            ("n1", 3_050, Verdict::Valid),
            ("n1", 5_050, Verdict::Invalid),
            ("n2", 550, Verdict::Invalid),
            ("n2", 4_050, Verdict::Valid),
            ("n2", 7_050, Verdict::Invalid),
            ("n3", 4_050, Verdict::Unknown),
        ] {
            let report = check(&with_pause(node, sent), &limit("max", 500));
            assert_eq!(report.verdict, expected, "{node} at {sent}: {}", report.detail);
        }
    }
}
