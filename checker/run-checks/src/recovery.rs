//! Recovery: after the heal, what has worked before works again, within the time that the workload
//! allows. The operations of the clients show when each kind did, and the final requests show it
//! for each key and node.

mod final_requests;

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use checker_base::history::{Access, Cause, History, Stage, View};
use checker_base::nemesis::FaultLine;
use checker_base::report::{CheckReport, Fingerprint, Outage, Violation, fingerprint};
use checker_base::text::last_error;
use checker_base::verdict::Verdict;
use checker_timeline::baseline::DEFAULT_LIMIT;
use checker_timeline::conditions::conditions_at;
use checker_timeline::demands::Demands;
use checker_timeline::faults::by_fault;
use checker_timeline::host::Host;
use checker_timeline::operator;
use checker_timeline::outages::{Selection, Timeline};
use checker_timeline::pauses::writes_held;
use checker_timeline::responses::is_served;
use checker_timeline::suite::Outline;

use super::evidence::lost_kinds;

/// Name of the check.
pub const NAME: &str = "recovery";
const READ: &str = "read";

/// Checks that every kind of operation that was served during the faults is served within the limit
/// after them: a system that serves reads while writes hang has not recovered. The time counts from
/// the first request of that kind after the heal; a slow host stretches the limit. Each key must be
/// readable by then too, because the other keys would hide a destroyed one.
///
/// A run that stopped its clients before the limit, as soon as anything was served, says nothing of
/// the kinds that were not. Runs wait for every kind today, but their histories outlive them.
pub fn check(history: &History, within: Duration, demands: &Demands, host: &Host) -> CheckReport {
    let mut report = of_clients(history, within, host);
    match final_requests::failure(history, within, demands, host) {
        Some(failure) if failure.verdict > report.verdict => return failure,
        None if report.verdict == Verdict::Valid => {
            report.detail += &final_requests::count(history)
        }
        _ => {}
    }
    report
}

/// Checks a run that states no limit. Missing the default is no violation, and nor is it any news
/// if the system had no majority, or the run no end. Returns nothing then, and for a pass.
pub fn without_limit(history: &History, demands: &Demands, host: &Host) -> Option<CheckReport> {
    let within = Duration::from_nanos(DEFAULT_LIMIT);
    let report = check(history, within, demands, host);
    if report.verdict != Verdict::Invalid && !report.is_exempt() {
        // Whatever excuses a final request, it is no pass.
        return final_requests::failure(history, within, demands, host);
    }
    // A test command may run for any time, and `operations` reports a system that never served.
    let lost = lost_kinds(history);
    let has_served = history.views().any(|it| is_served(&it));
    if Outline::of(history).is_some() && lost.is_empty() || !has_served {
        return None;
    }
    if report.is_exempt() {
        return Some(report);
    }
    let last_failure = history.views().rfind(|operation| lost.contains(operation.kind()));
    let error = last_failure.as_ref().map(last_error).unwrap_or_default();
    let detail = format!("{}, the default of `recovers_within`{error}", report.detail);
    Some(CheckReport::new(NAME, Verdict::Unknown, detail))
}

fn of_clients(history: &History, within: Duration, host: &Host) -> CheckReport {
    let Some(heal) = history.phase("heal").map(|heal| heal.time) else {
        return CheckReport::new(NAME, Verdict::Unknown, "the run ended before the heal");
    };
    let Some(delay) = operator::delay(history, heal) else {
        return check_since(history, heal, within, host);
    };
    let delay = Duration::from_millis(delay.as_millis() as u64);
    let mut report = check_since(history, heal, within + delay, host);
    report.detail += &format!(
        "; it did not recover by itself, and the limit counts from an operator's bootstrap {:.3} s \
         after the heal",
        delay.as_secs_f64()
    );
    report
}

/// Checks the wait for each kind of operation, and then looks for a key that stayed unreadable.
fn check_since(history: &History, heal: u64, within: Duration, host: &Host) -> CheckReport {
    let waits = Wait::of_each_kind(history, heal);
    let any_served = waits.iter().any(|wait| wait.served.is_some());
    let (waits, not_awaited): (Vec<_>, Vec<_>) = if any_served && stopped_early(history, within) {
        waits.into_iter().partition(|wait| wait.served.is_some() || wait.asked.is_none())
    } else {
        (waits, vec![])
    };
    let checked: Vec<_> = waits.iter().map(|wait| wait.evaluate(history, within, host)).collect();
    let worst = checked.into_iter().max_by_key(|report| report.verdict);
    if let Some(report) = worst
        && report.verdict != Verdict::Valid
    {
        return report;
    }

    match Wait::of_unreadable_key(history, heal, within) {
        Some(wait) => wait.evaluate(history, within, host),
        None => recovered(&waits, &not_awaited),
    }
}

/// Whether an uninterrupted run stopped its clients before the limit.
fn stopped_early(history: &History, within: Duration) -> bool {
    let time = |phase| history.phase(phase).map(|event| event.time);
    let clients = time("final-reads").zip(time("heal"));
    let went_on = clients.map(|(stop, heal)| Duration::from_nanos(stop.saturating_sub(heal)));
    !interrupted(history) && went_on.is_some_and(|length| length < within)
}

/// The report if every kind of operation was served in time, but those that the run did not await.
fn recovered(waits: &[Wait<'_>], not_awaited: &[Wait<'_>]) -> CheckReport {
    let asked = || waits.iter().filter(|wait| wait.served.is_some());
    let length = asked().map(Wait::length).max().unwrap_or_default().as_secs_f64();
    let mut detail = format!("served again {length:.3} s after the heal");
    let kinds: Vec<_> = asked().filter_map(|wait| wait.kind).collect();
    if kinds.len() > 1 {
        detail += &format!(": {}", kinds.join(", "));
    }
    let not_asked: Vec<_> =
        waits.iter().filter(|wait| wait.asked.is_none()).filter_map(|wait| wait.kind).collect();
    if !not_asked.is_empty() {
        detail += &format!("; no client attempted {}", not_asked.join(", "));
    }
    let not_awaited: Vec<_> = not_awaited.iter().filter_map(|wait| wait.kind).collect();
    if !not_awaited.is_empty() {
        detail += &format!("; the run did not wait for {}", not_awaited.join(", "));
    }
    CheckReport::new(NAME, Verdict::Valid, detail)
}

/// The time that clients waited after the heal for one kind of operation.
struct Wait<'a> {
    /// The kind; absent if none was served before the heal, and any will do.
    kind: Option<&'a str>,
    /// The key, if only its reads have not been served.
    key: Option<Cow<'a, str>>,
    heal: u64,
    /// The first request: at the heal if an operation was open then, else when the next one began.
    /// Absent if no client asked.
    asked: Option<u64>,
    /// When the first operation that began after the heal had been served.
    served: Option<u64>,
    /// The time at which the history ends.
    end: u64,
}

/// Whether all reads of a key have failed: at least one before the limit, and two after it.
fn have_failed_beyond(tries: &[View<'_>], limit: u64) -> bool {
    let late = tries.iter().filter(|it| it.invoked_time() >= limit).count();
    let all_failed =
        tries.iter().all(|it| !is_served(it) && it.cause() != Some(Cause::NotUnderstood));
    (2..tries.len()).contains(&late) && all_failed
}

impl<'a> Wait<'a> {
    /// The waits for each kind of operation that clients were served before the heal. If there was
    /// none, the wait for any operation.
    fn of_each_kind(history: &'a History, heal: u64) -> Vec<Self> {
        let drive = history.phase("drive").map_or(0, |drive| drive.time);
        let before = history.views().filter(|operation| {
            operation.invoked_time() >= drive
                && operation.completed_time().is_some_and(|end| end <= heal)
                && is_served(operation)
                // A consumer that has its keys may never ask for them again.
                && !operation.changes_only_client()
        });
        let kinds: BTreeSet<_> = before.map(|operation| operation.kind()).collect();
        let timeline = Timeline::of(history);
        if kinds.is_empty() {
            vec![Self::of(history, &timeline, heal, None)]
        } else {
            kinds.into_iter().map(|kind| Self::of(history, &timeline, heal, Some(kind))).collect()
        }
    }

    /// The wait for a key whose reads have all failed since the heal, before the limit and again
    /// and again after it. Of several such keys, it is the one that was read last.
    fn of_unreadable_key(history: &'a History, heal: u64, within: Duration) -> Option<Self> {
        let reads = || history.views().filter(|operation| operation.kind() == READ);
        let mut tries = BTreeMap::<_, Vec<_>>::new();
        for read in reads().filter(|it| it.invoked_time() >= heal) {
            tries.entry(read.operation().key).or_default().push(read);
        }
        let limit = heal.saturating_add(within.as_nanos() as u64);
        tries.retain(|_, tries| have_failed_beyond(tries, limit));

        // Otherwise the client may just be unable to read, or to read a key that does not exist.
        if tries.is_empty() || !reads().any(|it| is_served(&it)) {
            return None;
        }
        let served = history.views().filter(is_served);
        let have_worked = BTreeSet::from_iter(served.map(|it| it.operation().key));
        tries.retain(|key, _| have_worked.contains(key));

        let last_tries = tries.values().filter_map(|tries| tries.last());
        let key = last_tries.max_by_key(|it| it.invoked_time())?.key()?;
        let end = end(history);
        Some(Self { kind: Some(READ), key: Some(key), heal, asked: Some(heal), served: None, end })
    }

    fn of(history: &'a History, timeline: &Timeline<'_>, heal: u64, kind: Option<&'a str>) -> Self {
        let selection = kind.map_or(Selection::All, Selection::Kind);
        let requests = timeline.requests(selection);
        // An operation that is open at the heal is a request.
        let is_open = timeline.waits(selection).any(|(_, it)| it.start < heal && heal < it.end);
        // If the harness held back writes at the heal, their time begins with the next one.
        let was_held = writes_held(history).contains(&heal)
            && kind.is_some_and(|kind| Access::of(kind).may_write());
        let asked = if is_open && !was_held { Some(heal) } else { requests.first_since(heal) };
        // By chance there may be no request of this kind, but some client must ask for something.
        let asked = if asked.is_none() && kind.is_none() { Some(heal) } else { asked };
        Self {
            kind,
            key: None,
            heal,
            asked,
            served: requests.since(heal).time(),
            end: end(history),
        }
    }

    fn evaluate(&self, history: &History, within: Duration, host: &Host) -> CheckReport {
        let is_served_in_time = self.served.is_some() && self.length() <= within;
        if self.asked.is_none() || is_served_in_time {
            return CheckReport::new(NAME, Verdict::Valid, "");
        }
        self.exempted(history, within, host).unwrap_or_else(|| self.violation(history, within))
    }

    fn selection(&self) -> Selection<'_> {
        match (self.kind, &self.key) {
            (Some(kind), Some(key)) => Selection::Key { kind, key },
            (Some(kind), None) => Selection::Kind(kind),
            (None, _) => Selection::All,
        }
    }

    /// The time until the first success or the end of the history.
    fn length(&self) -> Duration {
        Duration::from_nanos(self.served.unwrap_or(self.end).saturating_sub(self.since()))
    }

    fn since(&self) -> u64 {
        self.asked.unwrap_or(self.heal)
    }

    /// Returns when the clients were served, or gave up.
    fn until(&self, history: &History) -> u64 {
        self.served.unwrap_or_else(|| self.asked_until(history))
    }

    /// Returns when the last request of this kind ended. Writes end before the final reads.
    fn asked_until(&self, history: &History) -> u64 {
        let last = history.views().rfind(|it| self.kind.is_none_or(|kind| it.kind() == kind));
        let stopped = history.phase("final-reads").map_or(self.end, |phase| phase.time);
        stopped.max(last.map_or(0, |it| it.completed_time().unwrap_or_else(|| it.invoked_time())))
    }

    fn fingerprint(&self) -> Fingerprint {
        let of_key = if self.key.is_some() { " of one key" } else { "" };
        let what = self.kind.map(|kind| format!("a {kind}{of_key}")).unwrap_or_default();
        match self.served {
            None => fingerprint!(
                "after the heal the system never served {what} again; the limit is {N}"
            ),
            Some(_) => fingerprint!(
                "after the heal the system served {what} again only after {N}; the limit is {N}"
            ),
        }
    }

    fn describe(&self) -> String {
        let length = self.length().as_secs_f64();
        let what = match self.kind {
            Some(kind) => format!(" {}{}", with_article(kind), self.of_key()),
            None => String::new(),
        };
        match self.served {
            None => format!("never served{what} again"),
            Some(_) => format!("served{what} again only after {length:.3} s"),
        }
    }

    fn of_key(&self) -> String {
        self.key.as_ref().map(|key| format!(" of {key}")).unwrap_or_default()
    }

    /// Returns an unknown verdict if the wait was too long, but not by a fault of the system.
    fn exempted(&self, history: &History, within: Duration, host: &Host) -> Option<CheckReport> {
        let unknown = |detail: &str| Some(CheckReport::new(NAME, Verdict::Unknown, detail));
        if self.served.is_none() && interrupted(history) {
            return unknown("the run was interrupted before an operation succeeded");
        }
        if self.served.is_none() && self.length() <= within {
            return unknown("the history ends too soon after the heal");
        }
        if let Some(why) = why_unable(history, self.heal) {
            return unknown(&why);
        }
        let limit = within.as_nanos() as u64;
        let outage = self.since()..self.until(history);
        let exemption = Timeline::of(history).exemption(host, self.selection(), &outage, limit)?;
        Some(exemption.report(NAME, &format!("after the heal the system {}", self.describe())))
    }

    fn violation(&self, history: &History, within: Duration) -> CheckReport {
        let limit = within.as_secs_f64();
        let summary =
            format!("after the heal the system {}; the limit is {limit} s", self.describe());
        let healed = match not_healed(history, self.heal).as_slice() {
            [] => "Every fault was healed by then.".to_string(),
            faults => format!("Every fault was healed by then but {}.", faults.join(", ")),
        };
        let what = self.kind.map_or_else(|| "No operation".into(), |kind| format!("No {kind}"));
        let violation = Violation::new(
            self.fingerprint(),
            summary.clone(),
            vec![healed, format!("{what}{} succeeded in time.", self.of_key())],
        )
        .at(self.heal)
        .with_outage(Outage::during(self.since()..self.until(history)));
        CheckReport::invalid(NAME, summary, vec![violation])
    }
}

/// Says why the system cannot be expected to serve after the heal, if it cannot.
fn why_unable(history: &History, heal: u64) -> Option<String> {
    if operator::gave_up(history) {
        return Some("the cluster needed an operator, who gave up".into());
    }
    no_majority(history, heal).or_else(|| no_healthy_majority(history, heal))
}

/// Says why no majority is left after the heal, if none is.
pub(super) fn no_majority(history: &History, heal: u64) -> Option<String> {
    let conditions = conditions_at(history, heal);
    // What exceeded the budget when it began may be all that is left of several faults.
    if conditions.as_ref().is_some_and(|conditions| conditions.untouched_majority().is_some()) {
        return None;
    }
    if let Some(fault) = beyond_budget(history, heal) {
        return Some(format!("{fault} is still active and leaves no majority"));
    }
    // A membership change can do that, although no single fault exceeds the budget.
    if conditions.is_some_and(|conditions| conditions.leaves_no_leader()) {
        return Some("no majority of the voters is running after the heal".to_string());
    }
    None
}

/// Returns a reason if faults that stay active touch every majority or a node that may lead.
/// Whether a system serves over links that lose packets is then a matter of luck.
fn no_healthy_majority(history: &History, heal: u64) -> Option<String> {
    let faults = not_healed(history, heal);
    let conditions = conditions_at(history, heal)?;
    let what = if conditions.entry_points().is_empty() && !conditions.leaves_no_leader() {
        "clients have no healthy path to the voters"
    } else {
        "no majority is healthy"
    };
    if !conditions.leaves_no_healthy_majority() || faults.is_empty() {
        return None;
    }
    Some(format!("{what} while {} is still active", faults.join(", ")))
}

/// The faults that stay active after the heal.
fn not_healed(history: &History, heal: u64) -> Vec<&str> {
    let ended = by_fault(history, Stage::End);
    let is_ended = |id: &str| ended.get(&Some(id)).is_some_and(|end| end.time <= heal);
    let begun = history.nemesis().iter().filter(|event| event.stage == Some(Stage::Done));
    begun.filter_map(|event| event.fault.as_deref()).filter(|id| !is_ended(id)).collect()
}

/// A fault that stays active and exceeded the fault budget when it began.
fn beyond_budget(history: &History, heal: u64) -> Option<&str> {
    let beyond =
        history.nemesis().iter().filter(|event| FaultLine::of(event).beyond_budget().is_some());
    let beyond: BTreeSet<_> = beyond.filter_map(|event| event.fault.as_deref()).collect();
    not_healed(history, heal).into_iter().find(|id| beyond.contains(id))
}

fn with_article(kind: &str) -> String {
    let article = if kind.starts_with(['a', 'e', 'i', 'o', 'u']) { "an" } else { "a" };
    format!("{article} {kind}")
}

/// The time at which the history ends.
fn end(history: &History) -> u64 {
    let last = || history.events().checked_sub(1).map_or(0, |last| history.time(last));
    history.phase("end").map_or_else(last, |end| end.time)
}

fn interrupted(history: &History) -> bool {
    history.phase("end").is_none() || history.is_interrupted()
}

#[cfg(test)]
mod tests;
