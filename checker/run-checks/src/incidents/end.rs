//! Decides when an incident ends.
//!
//! The system must serve a write that began after the heal, or any operation if no client writes
//! any more. From then on, the incident lasts until the system serves as it did before. Without a
//! baseline, that write ends it.

use checker_base::history::History;
use checker_timeline::baseline::{Calm, RATE_PERIOD};
use checker_timeline::demands::Demands;
use checker_timeline::outages::{Requests, Selection, Service, Timeline};
use checker_timeline::suite::is_single_test;

/// How an incident ends.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct End {
    /// When the system served again.
    pub(super) served: Option<u64>,
    /// When it was back at its baseline.
    pub(super) recovered: Option<u64>,
    /// For how long it was below that in between, or until the next fault.
    pub(super) slow_time: u64,
}

impl End {
    fn at(time: u64) -> Self {
        Self { served: Some(time), recovered: Some(time), slow_time: 0 }
    }
}

/// What shows that the system is back.
pub(super) enum Recovery<'a> {
    /// The requests of its clients.
    ByRequests { writes: Requests<'a>, all: Requests<'a>, calms: &'a [Calm] },
    /// The heal, because a `test` is one operation that spans all its faults.
    WithHeal,
}

impl<'a> Recovery<'a> {
    pub(super) fn of(
        history: &History,
        timeline: &Timeline<'a>,
        demands: &Demands,
        calms: &'a [Calm],
    ) -> Self {
        if is_single_test(history) {
            return Self::WithHeal;
        }
        Self::ByRequests {
            writes: timeline.requests(Selection::Writes(demands)),
            all: timeline.requests(Selection::All),
            calms,
        }
    }

    /// Returns how an incident ends after its heal, and before the `next` fault.
    pub(super) fn after(&self, heal: u64, next: u64) -> End {
        let Self::ByRequests { writes, all, calms } = self else { return End::at(heal) };
        let served = match (writes.since(heal), all.since(heal)) {
            (Service::Served(time), _) => time,
            // No client writes any more, so any operation counts.
            (Service::NotRequested, Service::Served(time)) => return End::at(time),
            // Reads do not make up for writes: a replica without a leader serves them too.
            (Service::NeverServed | Service::NotRequested, _) => return End::default(),
        };

        let calms = calms_between(calms, heal, next);
        let Some(last) = calms.iter().rfind(|calm| calm.was_compared()) else {
            return End::at(served);
        };
        // If the next fault or the end of the run came right after an outage, the write is all that
        // is known.
        if !last.has_recovered() && last.time.end < served.saturating_add(RATE_PERIOD) {
            return End::at(served);
        }

        let below_until = calms.iter().filter_map(Calm::below_until).max();
        let recovered = if last.has_recovered() { below_until.max(Some(served)) } else { None };
        let serving = served..recovered.unwrap_or(u64::MAX);
        let slow_time = calms.iter().map(|calm| calm.time_below(&serving)).sum();
        End { served: Some(served), recovered, slow_time }
    }
}

/// Returns the calm times that begin from one time on, and before another.
pub(super) fn calms_between(calms: &[Calm], from: u64, to: u64) -> &[Calm] {
    let begun = |time| calms.partition_point(|calm| calm.time.start < time);
    &calms[begun(from)..begun(to.max(from))]
}
