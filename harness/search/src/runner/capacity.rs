//! Chooses the number of parallel runs from what the runs so far have used of the host.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use faultline_os::host_noise::{Meter, Usage};

use super::cpus;

/// How often the host is measured.
const INTERVAL: Duration = Duration::from_secs(2);
/// The fraction of the CPUs that stays idle, for the bursts of starts and elections.
const SPARE: f64 = 0.15;
/// The fraction of the CPUs that the runs may take even if other programs want it.
const OWN_MIN: f64 = 0.3;
/// The host is slow if more threads of a run than this wait for a CPU, on average.
const WAITING_MAX: f64 = 2.0;
/// The seconds after which a measurement counts half. A run has busy and quiet phases of some
/// seconds, and a quiet one must not make room for another run.
const HALF_LIFE: f64 = 20.0;

/// Measures the host, and estimates how many runs fit on it.
pub(super) struct Capacity {
    directory: PathBuf,
    meter: Meter,
    measured: Instant,
    estimate: Estimate,
}

impl Capacity {
    /// `directory` is where the runs keep their data.
    pub(super) fn new(directory: &Path) -> Self {
        let mut meter = Meter::default();
        let estimate = Estimate::new(cpus(), meter.read(directory).free);
        Self { directory: directory.into(), meter, measured: Instant::now(), estimate }
    }

    /// Returns how many runs fit, while so many are in progress.
    pub(super) fn runs(&mut self, running: usize) -> usize {
        if running == 0 {
            // A run that all others wait for, such as a baseline, says little about them.
            self.estimate.weight = 0.0;
            self.measured = Instant::now();
            self.meter.read(&self.directory);
        }
        let elapsed = self.measured.elapsed();
        if elapsed >= INTERVAL {
            self.measured = Instant::now();
            self.estimate.add(self.meter.read(&self.directory), elapsed.as_secs_f64(), running);
        }
        self.estimate.fitting
    }
}

/// Moving averages of the measurements.
#[derive(Default)]
struct Estimate {
    cpus: usize,
    /// The bytes of memory and of disk that were free before the first run.
    free: [u64; 2],
    /// The number of runs in progress.
    runs: f64,
    /// The CPUs that the runs keep busy.
    busy: f64,
    /// The CPUs that are idle.
    idle: f64,
    /// The threads that wait for a CPU.
    waiting: f64,
    /// How much all earlier measurements still count.
    weight: f64,
    /// The result: how many runs fit on the host.
    fitting: usize,
}

impl Estimate {
    fn new(cpus: usize, free: [u64; 2]) -> Self {
        Self { cpus, free, fitting: cpus, ..Self::default() }
    }

    /// Adds a measurement that covers so many seconds, and estimates anew how many runs fit.
    fn add(&mut self, usage: Usage, seconds: f64, running: usize) {
        // Exponential moving averages, in which each measurement is weighted by its duration.
        self.weight = self.weight * 0.5_f64.powf(seconds / HALF_LIFE) + seconds;
        let fraction = seconds / self.weight;
        let cpus = self.cpus as f64;
        let busy = (usage.cpu / seconds).min(cpus);
        self.runs += fraction * (running.max(1) as f64 - self.runs);
        self.busy += fraction * (busy - self.busy);
        // With a quota, not every idle CPU is ours.
        self.idle += fraction * ((usage.idle / seconds).min(cpus - busy) - self.idle);
        self.waiting += fraction * (usage.waited / seconds - self.waiting);

        // The cost of a new run shows only after a while, so add at most one run per CPU.
        let by_cpu = self.by_cpu().clamp(self.cpus, running + self.cpus);
        self.fitting = by_cpu.min(self.by_space(usage.free, running.max(1))).max(1);
    }

    /// Returns how many runs the CPUs allow. What they take from other programs is also limited by
    /// their waiting threads: runs that starve use little CPU time, and only look cheap.
    fn by_cpu(&self) -> usize {
        let Self { runs, busy, idle, waiting, .. } = *self;
        let cpus = self.cpus as f64;
        let mut in_free_time = scaled(runs, busy + idle - SPARE * cpus, busy);
        // Runs that fill the CPUs want more than they get, so rounding must not keep them all.
        if idle < SPARE * cpus {
            in_free_time = in_free_time.min((runs.round() as usize).saturating_sub(1));
        }
        let in_own_share = scaled(runs, OWN_MIN * cpus, busy);
        in_free_time.max(in_own_share.min(scaled(runs, WAITING_MAX * runs, waiting)))
    }

    /// Returns how many runs memory and disk allow. They may take only half of what was free at the
    /// start, because they grow.
    fn by_space(&self, free: [u64; 2], running: usize) -> usize {
        let fitting = |(first, now): (&u64, u64)| {
            scaled(running as f64, *first as f64 / 2.0, first.saturating_sub(now) as f64)
        };
        self.free.iter().zip(free).map(fitting).min().unwrap_or(usize::MAX)
    }
}

/// Returns how many runs would use up what is available of a resource.
fn scaled(runs: f64, available: f64, used: f64) -> usize {
    (runs * available / used).round() as usize
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the number of runs on two CPUs after some minutes. Each run takes a fraction of a
    /// CPU and some of 100 bytes. Other programs start after the first minute.
    fn settled(cpu: f64, bytes: [u64; 2], others: f64) -> usize {
        let mut estimate = Estimate::new(2, [100; 2]);
        for second in 0..180 {
            let running = estimate.fitting;
            let others = if second < 60 { 0.0 } else { others };
            let wanted = cpu * running as f64;
            let slowdown = ((wanted + others) / 2.0).max(1.0);
            let usage = Usage {
                cpu: wanted / slowdown,
                waited: wanted * (slowdown - 1.0),
                idle: (2.0 - wanted - others).max(0.0),
                free: bytes.map(|bytes| 100_u64.saturating_sub(bytes * running as u64)),
            };
            estimate.add(usage, 1.0, running);
        }
        estimate.fitting
    }

    #[test]
    fn runs_fill_the_cpus_and_yield_to_other_programs() {
        assert_eq!(
            [0.0, 0.5, 1.4, 50.0].map(|others| settled(0.15, [0, 0], others)),
            [11, 8, 4, 2]
        );
        assert_eq!(settled(1.5, [0, 0], 0.0), 2);
    }

    #[test]
    fn threads_that_wait_in_bursts_leave_no_cpu_idle() {
        let mut estimate = Estimate::new(2, [100; 2]);
        estimate.add(Usage { cpu: 1.1, waited: 6.0, idle: 0.9, free: [100; 2] }, 1.0, 2);
        assert_eq!(estimate.fitting, 3);
    }

    #[test]
    fn run_that_ends_on_a_full_host_is_not_replaced() {
        let mut estimate = Estimate::new(2, [100; 2]);
        estimate.add(Usage { cpu: 1.9, waited: 20.0, idle: 0.1, free: [100; 2] }, 1.0, 4);
        assert_eq!(estimate.fitting, 3);
    }

    #[test]
    fn runs_leave_half_of_the_memory_and_of_the_disk() {
        assert_eq!([[10, 0], [0, 10], [45, 0]].map(|bytes| settled(0.1, bytes, 0.0)), [5, 5, 1]);
    }
}
