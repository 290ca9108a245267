//! One directed link of streams, and the faults active on it.

use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard};
use std::time::{Duration, Instant};

use faultline_base::random::{Random, stream};
use tokio::sync::watch;

use super::super::engine::{Impairment, Rule, Tally};

const NO_PANIC: &str = "no thread panics while it holds a link";

/// One directed link.
#[derive(Debug)]
pub(super) struct Wire {
    name: String,
    seed: u64,
    epoch: Instant,
    faults: Mutex<Vec<Fault>>,
    /// Tells waiting relays that the faults have changed.
    changed: watch::Sender<()>,
    /// The number of active faults that refuse connections.
    refusing: AtomicU32,
    /// The number of handshakes and pieces of data that have passed.
    passed: AtomicU64,
    ignores_faults: AtomicBool,
}

#[derive(Debug)]
struct Fault {
    id: String,
    rule: Rule,
    began: Duration,
    random: Random,
    tally: Tally,
}

impl Fault {
    /// Returns how long the fault blocks the link from now on, unless it ends before.
    fn blocks_for(&self, now: Duration) -> Option<Duration> {
        let Rule::Cut { flapping, .. } = &self.rule else { return None };
        let Some(flapping) = *flapping else { return Some(Duration::MAX) };
        let down = flapping.down_for(now.saturating_sub(self.began));
        if down.is_zero() { None } else { Some(down) }
    }

    /// Samples the delay of a piece of data, and adds it to the tally.
    fn sample_delay(&mut self) -> Duration {
        let Rule::Impair(Impairment { delay: Some(delay), .. }) = &self.rule else {
            return Duration::ZERO;
        };
        let jitter = delay.jitter.as_nanos() as u64;
        let late = delay.base + Duration::from_nanos(self.random.below(jitter + 1));
        self.tally.delayed(late);
        late
    }
}

impl Wire {
    pub(super) fn new(seed: u64, from: &str, to: &str, epoch: Instant) -> Self {
        Self {
            name: format!("stream {from}->{to}"),
            seed,
            epoch,
            faults: Mutex::default(),
            changed: watch::Sender::new(()),
            refusing: AtomicU32::new(0),
            passed: AtomicU64::new(0),
            ignores_faults: AtomicBool::new(false),
        }
    }

    pub(super) fn ignore_faults(&self) {
        self.ignores_faults.store(true, Ordering::Relaxed);
    }

    pub(super) fn begin(&self, id: &str, rule: Rule) {
        let random = stream(self.seed, &format!("{} {id}", self.name));
        let began = self.epoch.elapsed();
        let tally = Tally::default();
        self.lock().push(Fault { id: id.into(), rule, began, random, tally });
    }

    /// Ends a fault, wakes the relays that it held, and returns its tally.
    pub(super) fn end(&self, id: &str) -> Option<Tally> {
        let mut faults = self.lock();
        let place = faults.iter().position(|fault| fault.id == id)?;
        let mut tally = faults.remove(place).tally;
        drop(faults);
        tally.counters.released = tally.counters.held;
        self.changed.send_replace(());
        Some(tally)
    }

    /// Starts to refuse connections. Each call needs a matching [`Wire::accept`].
    pub(super) fn refuse(&self) {
        self.refusing.fetch_add(1, Ordering::Relaxed);
        self.changed.send_replace(());
    }

    pub(super) fn accept(&self) {
        self.refusing.fetch_sub(1, Ordering::Relaxed);
    }

    /// Waits until connections over this link are refused.
    pub(super) async fn refused(&self) {
        let mut changed = self.changed.subscribe();
        while self.refusing.load(Ordering::Relaxed) == 0 || self.ignores_faults() {
            // The sender lives as long as this link.
            let _ = changed.changed().await;
        }
    }

    /// Counts a connection that was reset, if connections over this link are refused.
    pub(super) fn count_reset(&self) {
        if self.refusing.load(Ordering::Relaxed) > 0 {
            let mut faults = self.lock();
            let cuts = faults.iter_mut().filter(|fault| matches!(fault.rule, Rule::Cut { .. }));
            cuts.for_each(|fault| fault.tally.counters.dropped += 1);
        }
    }

    /// Counts a piece of data for all faults, and returns how late it is to leave.
    pub(super) fn delay(&self, bytes: usize) -> Duration {
        if self.ignores_faults() {
            return Duration::ZERO;
        }
        let mut late = Duration::ZERO;
        for fault in self.lock().iter_mut() {
            fault.tally.counters.seen += 1;
            fault.tally.counters.bytes += bytes as u64;
            late += fault.sample_delay();
        }
        late
    }

    /// Waits until no fault blocks the link.
    pub(super) async fn open(&self) {
        let mut changed = self.changed.subscribe();
        let mut is_new = true;
        while let Some(blocked_for) = self.blocked_for(is_new) {
            is_new = false;
            // Check again when the block expires or the faults change.
            // The sender lives as long as this link.
            let _ = tokio::time::timeout(blocked_for, changed.changed()).await;
        }
    }

    /// Returns how long the link is blocked from now on. If the waiting data `is_new`, each
    /// blocking fault counts it as held.
    fn blocked_for(&self, is_new: bool) -> Option<Duration> {
        if self.ignores_faults() {
            return None;
        }
        let now = self.epoch.elapsed();
        let mut longest = None;
        for fault in self.lock().iter_mut() {
            if let Some(blocked_for) = fault.blocks_for(now) {
                fault.tally.counters.held += u64::from(is_new);
                longest = longest.max(Some(blocked_for));
            }
        }
        longest
    }

    pub(super) fn passed_on(&self) {
        self.passed.fetch_add(1, Ordering::Relaxed);
    }

    pub(super) fn passed(&self) -> u64 {
        self.passed.load(Ordering::Relaxed)
    }

    /// Returns how many pieces of data a fault has held so far.
    #[cfg(test)]
    pub(super) fn held(&self, id: &str) -> u64 {
        let faults = self.lock();
        faults.iter().find(|fault| fault.id == id).map_or(0, |fault| fault.tally.counters.held)
    }

    fn ignores_faults(&self) -> bool {
        self.ignores_faults.load(Ordering::Relaxed)
    }

    fn lock(&self) -> MutexGuard<'_, Vec<Fault>> {
        self.faults.lock().expect(NO_PANIC)
    }
}
