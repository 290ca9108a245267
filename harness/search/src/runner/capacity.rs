//! Chooses the number of parallel runs from what the runs so far have used of the host.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use faultline_os::host_noise::Usage;

use super::cpus;

/// How often the host is measured.
pub(super) const INTERVAL: Duration = Duration::from_secs(1);
/// The share of the CPUs that stays idle, for the bursts of starts and elections.
const SPARE: f64 = 0.15;
/// The share of the CPUs that the runs may take however busy other programs are.
const OWN_MIN: f64 = 0.3;
/// The seconds after which a measurement counts half.
const HALF_LIFE: f64 = 8.0;

pub(super) struct Capacity {
    directory: PathBuf,
    measured: Instant,
    estimate: Estimate,
}

impl Capacity {
    /// `directory` is where the runs keep their data.
    pub(super) fn new(directory: &Path) -> Self {
        let estimate = Estimate::new(cpus(), Usage::read(directory));
        Self { directory: directory.into(), measured: Instant::now(), estimate }
    }

    /// Returns how many runs fit, while so many are in progress.
    pub(super) fn runs(&mut self, running: usize) -> usize {
        let elapsed = self.measured.elapsed();
        if elapsed >= INTERVAL {
            self.measured = Instant::now();
            self.estimate.add(Usage::read(&self.directory), elapsed.as_secs_f64(), running);
        }
        self.estimate.fitting
    }
}

struct Estimate {
    cpus: usize,
    first: Usage,
    last: Usage,
    /// Recent seconds: those that passed, those of all runs, of their CPU time, and of idle CPUs.
    sums: [f64; 4],
    fitting: usize,
}

impl Estimate {
    fn new(cpus: usize, first: Usage) -> Self {
        Self { cpus, first, last: first, sums: [0.0; 4], fitting: cpus }
    }

    fn add(&mut self, now: Usage, seconds: f64, running: usize) {
        let all = seconds * self.cpus as f64;
        // The time of a process that nobody reaps vanishes with it.
        let own = (now.cpu - self.last.cpu).clamp(0.0, all);
        let idle = now.idle.zip(self.last.idle).map_or(all, |(now, last)| now - last);
        // With a quota, not every idle CPU is ours.
        let new = [seconds, seconds * running.max(1) as f64, own, idle.min(all - own)];
        for (sum, new) in self.sums.iter_mut().zip(new) {
            *sum = *sum * 0.5_f64.powf(seconds / HALF_LIFE) + new;
        }
        self.last = now;
        // The cost of a new run shows only after a while.
        let gradual = running + self.cpus.div_ceil(2);
        self.fitting = self.by_cpu().min(gradual).max(self.cpus).min(self.by_space()).max(1);
    }

    fn by_cpu(&self) -> usize {
        let ([seconds, runs, own, idle], cpus) = (self.sums, self.cpus as f64);
        let available = ((own + idle) / seconds - SPARE * cpus).max(OWN_MIN * cpus);
        (available / (own / runs)).round() as usize
    }

    /// The runs may take half of the memory and of the disk that was free, because they grow.
    fn by_space(&self) -> usize {
        let runs = self.sums[1] / self.sums[0];
        let fitting = |(first, now): (&u64, u64)| {
            (runs * *first as f64 / 2.0 / first.saturating_sub(now) as f64).round() as usize
        };
        self.first.free.iter().zip(self.last.free).map(fitting).min().unwrap_or(usize::MAX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the number of runs on two CPUs after some minutes. Each run takes a share of a CPU
    /// and some of 100 bytes. Other programs start after the first minute.
    fn settled(cpu: f64, bytes: [u64; 2], others: f64) -> usize {
        let mut usage = Usage { cpu: 0.0, idle: Some(0.0), free: [100; 2] };
        let mut estimate = Estimate::new(2, usage);
        for second in 0..180 {
            let (running, others) = (estimate.fitting, if second < 60 { 0.0 } else { others });
            let own = (cpu * running as f64).min(2.0);
            usage.cpu += own;
            usage.idle = usage.idle.map(|idle| idle + (2.0 - own - others).max(0.0));
            usage.free = bytes.map(|bytes| 100 - bytes * running as u64);
            estimate.add(usage, 1.0, running);
        }
        estimate.fitting
    }

    #[test]
    fn runs_fill_the_cpus_and_yield_to_other_programs() {
        assert_eq!([0.0, 0.5, 2.0].map(|others| settled(0.15, [0, 0], others)), [11, 8, 4]);
        assert_eq!(settled(1.5, [0, 0], 0.0), 2);
    }

    #[test]
    fn runs_leave_half_of_the_memory_and_of_the_disk() {
        assert_eq!([[10, 0], [0, 10], [45, 0]].map(|bytes| settled(0.1, bytes, 0.0)), [5, 5, 1]);
    }
}
