//! Counts the operations that succeed, to compare their rate with the one before the first fault.

use std::collections::VecDeque;
use std::time::Duration;

use checker::properties::baseline::Baseline;

use super::Recorder;

/// Times are nanoseconds since the run began.
#[derive(Debug, Default)]
pub(super) struct Rates {
    /// When the first operation of the workload began.
    start: Option<u64>,
    successes: u64,
    before_faults: u64,
    /// The times of the successes in the last window.
    recent: VecDeque<u64>,
}

impl Recorder {
    /// Returns the rate of successes before the first fault, if there were enough of them.
    pub fn baseline(&self) -> Option<Baseline> {
        let first_fault = self.first_fault()?;
        let Rates { start, before_faults, .. } = self.lock().rates;
        Baseline::new(before_faults, Duration::from_nanos(first_fault.checked_sub(start?)?))
    }

    /// Counts all operations of the workload that have succeeded.
    pub fn successes(&self) -> u64 {
        self.lock().rates.successes
    }

    /// Counts those since a moment, as far as they are within the last window.
    pub fn recent_successes(&self, since: Duration) -> usize {
        let since = since.max(self.now().saturating_sub(Baseline::WINDOW)).as_nanos() as u64;
        let recent = &self.lock().rates.recent;
        recent.len() - recent.partition_point(|time| *time < since)
    }
}

impl Rates {
    pub(super) fn note_invocation(&mut self, phase: &str, time: u64) {
        if phase == "drive" {
            self.start.get_or_insert(time);
        }
    }

    pub(super) fn note_success(&mut self, time: u64, had_fault: bool) {
        if self.start.is_none() {
            return;
        }
        self.successes += 1;
        self.before_faults += u64::from(!had_fault);
        self.recent.push_back(time);
        let oldest = time.saturating_sub(Baseline::WINDOW.as_nanos() as u64);
        while self.recent.pop_front_if(|time| *time < oldest).is_some() {}
    }
}
