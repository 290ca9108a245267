//! Decides when an incident ends.
//!
//! The system must serve a write that began after the heal, or any operation if no client writes
//! any more. From then on, the incident lasts until operations succeed at a share of the baseline.
//! Without a baseline, or without the time to measure a rate, that write ends it.

use std::time::Duration;

use super::super::timeline::baseline::Baseline;
use super::super::timeline::demands::Demands;
use super::super::timeline::service::{Requests, Service, success_times};
use super::super::timeline::suite::is_single_test;
use crate::history::History;

const WINDOW: u64 = Baseline::WINDOW.as_nanos() as u64;

/// How an incident ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum End {
    At(u64),
    /// The system serves, but below its baseline.
    Degraded,
    Never,
}

impl End {
    pub(super) fn time(self) -> Option<u64> {
        match self {
            Self::At(time) => Some(time),
            Self::Degraded | Self::Never => None,
        }
    }
}

/// What shows that the system is back.
pub(super) enum Recovery {
    /// The requests of its clients.
    ByRequests { writes: Requests, all: Requests, rates: Option<Rates> },
    /// The heal, because a `test` is one operation that spans all its faults.
    WithHeal,
}

/// The successes of a run that has a baseline.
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
        Self::ByRequests {
            writes: Requests::among(history, |operation| demands.tests_writing(operation)),
            all: Requests::among(history, |_| true),
            rates: Rates::of(history, demands, first_fault),
        }
    }

    /// Returns how an incident ends after its heal, and before the `next` fault.
    pub(super) fn after(&self, heal: u64, next: u64) -> End {
        let Self::ByRequests { writes, all, rates } = self else { return End::At(heal) };
        let served = match (writes.since(heal), all.since(heal)) {
            (Service::Served(time), _) => time,
            // No client writes any more, so any operation counts.
            (Service::NotRequested, Service::Served(time)) => time,
            // Reads do not make up for writes: a replica without a leader serves them too.
            (Service::NeverServed | Service::NotRequested, _) => return End::Never,
        };
        rates.as_ref().map_or(End::At(served), |rates| rates.back_between(served, next))
    }
}

impl Rates {
    fn of(history: &History, demands: &Demands, first_fault: u64) -> Option<Self> {
        let drive = history.phase("drive")?.time;
        let final_reads = history.phase("final-reads").map_or(u64::MAX, |phase| phase.time);
        let mut begun = history.views().map(|operation| operation.invoked_time());
        let (start, end) = (begun.find(|it| *it >= drive)?, begun.rfind(|it| *it < final_reads)?);
        let successes = success_times(history, |it| it.invoked_time() >= drive);
        let early = successes.partition_point(|time| *time < first_fault) as u64;
        let baseline = Baseline::new(early, Duration::from_nanos(first_fault.checked_sub(start)?))?;
        Some(Self { baseline, share: demands.share_of_baseline(), successes, end })
    }

    /// Finds the first success from which on the rate is high enough.
    fn back_between(&self, served: u64, next_fault: u64) -> End {
        let until = next_fault.min(self.end);
        if until < served.saturating_add(WINDOW) {
            return End::At(served);
        }
        let before = |time| self.successes.partition_point(|success| *success < time);
        let is_back = |first: &usize| {
            let from = self.successes[*first];
            // A window that the next fault cuts short counts as half a window at least.
            let length = (until - from).clamp(WINDOW / 2, WINDOW);
            let count = before(until.min(from.saturating_add(WINDOW))) - first;
            self.baseline.is_reached(self.share, count, Duration::from_nanos(length))
        };
        let first = (before(served)..before(until)).find(is_back);
        first.map_or(End::Degraded, |first| End::At(self.successes[first]))
    }
}
