//! Counts the operations that succeed, to compare their rate with the one before the first fault.

use std::collections::VecDeque;
use std::time::Duration;

use checker_base::history::Access;
use checker_timeline::baseline::{Baseline, Counted};

use super::Recorder;

/// Times are nanoseconds since the run began.
#[derive(Debug, Default)]
pub(super) struct Rates {
    /// When the first operation of the workload began.
    start: Option<u64>,
    /// In the order of [`Counted`].
    counts: [Count; 2],
}

#[derive(Debug, Default)]
struct Count {
    successes: u64,
    before_faults: u64,
    /// The times of the successes in the last window.
    recent: VecDeque<u64>,
}

impl Recorder {
    /// Returns the rate of successes before the first fault, if there were enough of them.
    pub fn baseline(&self, of: Counted) -> Option<Baseline> {
        let first_fault = self.first_fault()?;
        let rates = &self.lock().rates;
        let length = Duration::from_nanos(first_fault.checked_sub(rates.start?)?);
        Baseline::new(rates.counts[of as usize].before_faults, length)
    }

    /// Counts the operations of the workload that have succeeded.
    pub fn successes(&self, of: Counted) -> u64 {
        self.lock().rates.counts[of as usize].successes
    }

    /// Whether every rate that has a baseline has reached a share of it since a moment.
    pub fn is_back_at_baseline(&self, share: f64, since: Duration) -> bool {
        Counted::ALL.into_iter().all(|of| {
            let successes = self.recent_successes(of, since);
            self.baseline(of).is_none_or(|it| it.is_reached(share, successes, Baseline::WINDOW))
        })
    }

    /// Counts the successes since a moment, as far as they are within the last window.
    fn recent_successes(&self, of: Counted, since: Duration) -> usize {
        let since = since.max(self.now().saturating_sub(Baseline::WINDOW)).as_nanos() as u64;
        let recent = &self.lock().rates.counts[of as usize].recent;
        recent.len() - recent.partition_point(|time| *time < since)
    }
}

impl Rates {
    pub(super) fn note_invocation(&mut self, phase: &str, time: u64) {
        if phase == "drive" {
            self.start.get_or_insert(time);
        }
    }

    pub(super) fn note_success(&mut self, access: Access, time: u64, had_fault: bool) {
        let oldest = time.saturating_sub(Baseline::WINDOW.as_nanos() as u64);
        for of in Counted::ALL.into_iter().filter(|of| self.start.is_some() && of.includes(access))
        {
            let count = &mut self.counts[of as usize];
            count.successes += 1;
            count.before_faults += u64::from(!had_fault);
            count.recent.push_back(time);
            while count.recent.pop_front_if(|time| *time < oldest).is_some() {}
        }
    }
}
