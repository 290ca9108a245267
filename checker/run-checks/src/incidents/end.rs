//! Decides when an incident ends.
//!
//! The system must serve a write that began after the heal, or any operation if no client writes
//! any more. From then on, the incident lasts until operations succeed at a share of the baseline.
//! Without a baseline, or without the time to measure a rate, that write ends it.

use std::time::Duration;

use checker_base::history::History;
use checker_timeline::baseline::{Baseline, Counted};
use checker_timeline::demands::Demands;
use checker_timeline::service::{Requests, Service, success_times};
use checker_timeline::suite::is_single_test;

const WINDOW: u64 = Baseline::WINDOW.as_nanos() as u64;

/// How an incident ends.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct End {
    /// When the system served again.
    pub(super) served: Option<u64>,
    /// When it was back at its baseline.
    pub(super) recovered: Option<u64>,
}

impl End {
    fn at(time: u64) -> Self {
        Self { served: Some(time), recovered: Some(time) }
    }

    /// Returns for how long the system served below its baseline before it recovered, if that was
    /// long enough to measure.
    pub(super) fn slow_time(self) -> Option<u64> {
        Some(self.recovered? - self.served?).filter(|length| *length >= WINDOW)
    }
}

/// What shows that the system is back.
pub(super) enum Recovery {
    /// The requests of its clients.
    ByRequests { writes: Requests, all: Requests, rates: Vec<Rates> },
    /// The heal, because a `test` is one operation that spans all its faults.
    WithHeal,
}

/// The successes of some operations that have a baseline.
pub(super) struct Rates {
    baseline: Baseline,
    share: f64,
    successes: Vec<u64>,
    /// When the clients began their last operation before the final reads.
    end: u64,
}

impl Recovery {
    pub(super) fn of(history: &History, demands: &Demands, first_fault: u64) -> Self {
        if is_single_test(history) {
            return Self::WithHeal;
        }
        let rates = |counted| Rates::of(counted, history, demands, first_fault);
        Self::ByRequests {
            writes: Requests::among(history, |operation| demands.tests_writing(operation)),
            all: Requests::among(history, |_| true),
            rates: Vec::from_iter(Counted::ALL.into_iter().filter_map(rates)),
        }
    }

    /// Returns how an incident ends after its heal, and before the `next` fault.
    pub(super) fn after(&self, heal: u64, next: u64) -> End {
        let Self::ByRequests { writes, all, rates } = self else { return End::at(heal) };
        let served = match (writes.since(heal), all.since(heal)) {
            (Service::Served(time), _) => time,
            // No client writes any more, so any operation counts, and the rates mean nothing.
            (Service::NotRequested, Service::Served(time)) => return End::at(time),
            // Reads do not make up for writes: a replica without a leader serves them too.
            (Service::NeverServed | Service::NotRequested, _) => return End::default(),
        };
        let later = |time: u64, rates: &Rates| Some(time.max(rates.back_between(served, next)?));
        End { served: Some(served), recovered: rates.iter().try_fold(served, later) }
    }
}

impl Rates {
    fn of(
        counted: Counted,
        history: &History,
        demands: &Demands,
        first_fault: u64,
    ) -> Option<Self> {
        let drive = history.phase("drive")?.time;
        let final_reads = history.phase("final-reads").map_or(u64::MAX, |phase| phase.time);
        let mut begun = history.views().map(|operation| operation.invoked_time());
        let start = begun.find(|it| *it >= drive)?;
        let end = begun.rfind(|it| *it < final_reads)?;
        let successes = success_times(history, |it| {
            it.invoked_time() >= drive && counted.includes(it.access())
        });
        let early = successes.partition_point(|time| *time < first_fault) as u64;
        let baseline = Baseline::new(early, Duration::from_nanos(first_fault.checked_sub(start)?))?;
        Some(Self { baseline, share: demands.share_of_baseline(), successes, end })
    }

    /// Finds the first success from which on the rate is high enough.
    fn back_between(&self, served: u64, next_fault: u64) -> Option<u64> {
        let until = next_fault.min(self.end);
        if until < served.saturating_add(WINDOW) {
            return Some(served);
        }
        let before = |time| self.successes.partition_point(|success| *success < time);
        let is_back = |first: &usize| {
            let from = self.successes[*first];
            // A window that the next fault cuts short counts as half a window at least.
            let length = (until - from).clamp(WINDOW / 2, WINDOW);
            let count = before(until.min(from.saturating_add(WINDOW))) - first;
            self.baseline.is_reached(self.share, count, Duration::from_nanos(length))
        };
        (before(served)..before(until)).find(is_back).map(|first| self.successes[first])
    }
}
