//! What the empty responses at the end of a history prove.
//!
//! Brokers respond that a queue is empty when it is not, so only responses after the last delivery
//! count. A consumer may hold a message, also by a `receive` of unknown outcome, until
//! `redelivers_within` has passed. What happens before the last fault has ended proves nothing,
//! because brokers may begin to wait anew after an election.

use checker_base::history::History;

use super::replies::Fate;
use super::traffic::{Queue, Traffic};

/// The operations that found a queue empty after some event. The first may be the last.
#[derive(Clone, Copy, Debug)]
pub(super) struct Looks {
    pub(super) first: u32,
    pub(super) last: u32,
}

/// The end of a history.
pub(super) struct Drain<'a> {
    traffic: &'a Traffic<'a>,
    /// The option `redelivers_within`, in nanoseconds.
    pub(super) limit: Option<u64>,
    /// The time of the last fault.
    healed: u64,
    /// For each queue, the empty responses that count.
    empty: Vec<&'a [u32]>,
    /// Whether the harness recorded the history. Its consumers may keep their messages until the
    /// queue is drained.
    is_run: bool,
}

impl<'a> Drain<'a> {
    pub(super) fn of(traffic: &'a Traffic<'a>, limit: Option<u64>) -> Self {
        let is_run = traffic.history.phase("drive").is_some();
        let healed = last_fault(traffic.history, is_run);
        let counted = |queue: &'a Queue| {
            let since = queue.last_delivery.max(queue.unknown.unwrap_or(0));
            let is_early = |place: &u32| {
                traffic.operation(*place).invoked < since
                    || traffic.view(*place).invoked_time() < healed
            };
            &queue.empty[queue.empty.partition_point(is_early)..]
        };
        Self { traffic, limit, healed, empty: traffic.queues.iter().map(counted).collect(), is_run }
    }

    /// Returns the empty responses that were asked for after a publish had been acknowledged.
    pub(super) fn looks(&self, queue: u32, publish: u32) -> Option<Looks> {
        self.looks_after(queue, self.traffic.operation(publish).completed)
    }

    /// Whether a copy would have been delivered by the end, unless a known delivery held it.
    pub(super) fn is_due(&self, queue: u32, publish: u32) -> bool {
        let published = self.traffic.operation(publish).completed;
        match self.traffic.queues[queue as usize].unknown {
            None => self.looks(queue, publish).is_some(),
            Some(given_up) => self.has_expired(queue, published.max(given_up)),
        }
    }

    /// Whether the consumer of a delivery may hold it until the end.
    pub(super) fn may_hold(&self, delivery: u32, fate: &Fate) -> bool {
        let queue = self.traffic.message(delivery).queue;
        let got = self.traffic.receive(delivery);
        let returned = fate.returned.map(|nack| self.traffic.ends[nack as usize]);
        !self.has_expired(queue, returned.unwrap_or(got.completed))
    }

    /// Returns how long the queue was seen empty, in nanoseconds.
    pub(super) fn watched(&self, looks: &Looks) -> u64 {
        let first = self.traffic.view(looks.first);
        let last = self.traffic.view(looks.last);
        last.invoked_time().saturating_sub(first.completed_time().unwrap_or(u64::MAX))
    }

    /// Whether the queue was still empty when a message held since this event was due again.
    fn has_expired(&self, queue: u32, event: u32) -> bool {
        let Some((limit, looks)) = self.limit.zip(self.looks_after(queue, event)) else {
            return false;
        };
        // In a run, only the time in which the queue was empty counts.
        if self.is_run {
            return looks.first != looks.last && self.watched(&looks) >= limit;
        }
        let since = self.traffic.history.time(event as usize).max(self.healed);
        self.traffic.view(looks.last).invoked_time().saturating_sub(since) >= limit
    }

    fn looks_after(&self, queue: u32, event: u32) -> Option<Looks> {
        let empty = self.empty[queue as usize];
        let is_early = |place: &u32| self.traffic.operation(*place).invoked <= event;
        let later = &empty[empty.partition_point(is_early)..];
        Some(Looks { first: *later.first()?, last: *later.last()? })
    }
}

/// Returns the time of the last event of a fault. In histories of other tools, every event of the
/// nemesis may be one.
fn last_fault(history: &History, is_run: bool) -> u64 {
    let faults = history.nemesis().iter().filter(|event| !is_run || event.fault.is_some());
    faults.map(|event| event.time).max().unwrap_or(0)
}
