//! Measurements, and the resource usage of a process.

use serde::{Deserialize, Serialize};

/// The measurements of one checker on one history.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Measured {
    /// The verdict, or the reason why there is none.
    pub verdict: String,
    /// The time from opening the file to the history in memory, in seconds.
    pub read: f64,
    /// The time of the check alone, in seconds.
    pub check: f64,
    /// The CPU time of the check alone, in seconds, where it is known.
    pub check_cpu: f64,
    /// The CPU time of reading and checking, in seconds.
    pub cpu: f64,
    /// The peak memory of the process, in bytes.
    pub peak_bytes: u64,
}

impl Measured {
    /// Reports a failed measurement with its reason.
    pub fn failed(why: impl Into<String>) -> Self {
        Self { verdict: why.into(), ..Self::default() }
    }

    /// Whether the checker reached a verdict.
    pub fn is_decided(&self) -> bool {
        matches!(self.verdict.as_str(), "valid" | "invalid")
    }

    /// Combines two measurements by the best of each number.
    pub fn best_of(self, other: Self) -> Self {
        Self {
            verdict: self.verdict,
            read: self.read.min(other.read),
            check: self.check.min(other.check),
            check_cpu: self.check_cpu.min(other.check_cpu),
            cpu: self.cpu.min(other.cpu),
            peak_bytes: self.peak_bytes.min(other.peak_bytes),
        }
    }
}

/// Returns the CPU time of all threads of this process, in seconds.
pub fn cpu_seconds() -> f64 {
    let time = rustix::time::clock_gettime(rustix::time::ClockId::ProcessCPUTime);
    time.tv_sec as f64 + time.tv_nsec as f64 / 1e9
}

/// Returns the peak memory of this process, in bytes.
pub fn peak_bytes() -> u64 {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"));
    let kilobytes = line.and_then(|line| line.split_whitespace().next()?.parse::<u64>().ok());
    kilobytes.unwrap_or(0) * 1024
}
