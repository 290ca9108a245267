//! Computes the time that a run lost to its host, from measurements of about a second each.

use std::ops::Range;

use serde::Deserialize;
use serde_json::{Value, json};

/// The fraction of an interval that a thread may wait for a CPU. In runs of the reference node it
/// is below 0.4 beside three busy processes on two CPUs, and above 0.8 where nodes stop responding.
const LONGEST_WAIT_MAX: f64 = 0.5;
/// How many times longer than they run the nodes may wait. Beside four busy loops it is 7.
const SLOWDOWN_MAX: f64 = 10.0;
/// Nodes that wait for a smaller fraction of an interval are idle, whatever that ratio is.
const IDLE_WAIT_MAX: f64 = 0.05;
/// Nodes that get less of one CPU are starved or idle, and are not the load themselves.
const BUSY_MIN: f64 = 0.5;

/// The value of a `host-noise` line: the measurements of one interval.
#[derive(Debug, Deserialize)]
pub(super) struct Noise {
    pub(super) from: u64,
    pub(super) to: u64,
    pub(super) phase: String,
    pub(super) scheduling: Spread,
    pub(super) fsync: Spread,
    #[serde(default)]
    #[serde(rename = "processors")]
    cpus: Cpus,
}

/// The fractions of an interval for which threads waited for a CPU.
#[derive(Debug, Default, Deserialize)]
struct Cpus {
    /// The sum over the threads of the harness, for each CPU.
    waited: f64,
    /// The maximum over the threads of the harness and the nodes.
    longest: Option<f64>,
    #[serde(default)]
    nodes: Nodes,
    /// How many CPUs everything but the nodes kept busy.
    others: Option<f64>,
}

/// The sums over the threads of the nodes.
#[derive(Debug, Default, Deserialize)]
struct Nodes {
    ran: f64,
    waited: f64,
}

/// Quantiles of a measured time, in nanoseconds.
#[derive(Clone, Copy, Debug, Default, Deserialize)]
pub(super) struct Spread {
    p50_ns: u64,
    p99_ns: u64,
    pub(super) max_ns: u64,
}

/// A time of which the run lost a fraction.
pub(super) struct Loss {
    from: u64,
    to: u64,
    fraction: f64,
}

/// Returns the losses of a run, without overlaps. `waits_count` says whether the waits for a CPU
/// count in an interval, by its index.
pub(super) fn losses(
    noise: &[Noise],
    bound: u64,
    waits_count: impl Fn(usize) -> bool,
) -> Vec<Loss> {
    let mut losses = Vec::new();
    // Go backwards, so that each loss can be cut off where the following one begins.
    let mut next = u64::MAX;
    for (place, interval) in noise.iter().enumerate().rev() {
        let to_waits = if waits_count(place) { interval.lost_to_other_programs() } else { 0.0 };
        let fraction = to_waits.max(interval.lost_to_stalls(bound));
        if fraction > 0.0 {
            // The kernel reports a wait when it ends, so it may have begun before its interval.
            let wait = interval.cpus.longest.unwrap_or_default() * interval.length();
            let from = interval.from.min(interval.to.saturating_sub(wait as u64));
            losses.push(Loss { from, to: interval.to.min(next), fraction });
            next = next.min(from);
        }
    }
    losses
}

/// Returns the time that was lost between two moments, in nanoseconds.
pub(super) fn lost(losses: &[Loss], from: u64, to: u64) -> u64 {
    let within = |loss: &Loss| to.min(loss.to).saturating_sub(from.max(loss.from)) as f64;
    losses.iter().map(|loss| loss.fraction * within(loss)).sum::<f64>().round() as u64
}

impl Loss {
    pub(super) fn time(&self) -> Range<u64> {
        self.from..self.to.max(self.from)
    }
}

impl Noise {
    pub(super) fn length(&self) -> f64 {
        self.to.saturating_sub(self.from) as f64
    }

    /// Without the waits of single threads, those of the harness stand in.
    pub(super) fn longest_wait(&self) -> f64 {
        self.cpus.longest.unwrap_or(self.cpus.waited)
    }

    /// Returns the fraction of the interval that the nodes lost by waiting for a CPU.
    fn lost_to_other_programs(&self) -> f64 {
        let Nodes { ran, waited } = self.cpus.nodes;
        // The second condition shows work that passes through many threads.
        let is_overloaded = self.longest_wait() > LONGEST_WAIT_MAX
            || waited > IDLE_WAIT_MAX.max(SLOWDOWN_MAX * ran);
        // Alone, the nodes would have gained no more than the CPU time of the others. For the rest
        // they waited for each other. Starved nodes lose all their waits, because requests then
        // time out and their work is wasted.
        let available = if ran < BUSY_MIN { f64::INFINITY } else { self.others() };
        let denied = waited.max(self.longest_wait()).min(available);
        // Busy nodes are slowed in proportion, and idle ones lose only what they waited.
        if is_overloaded { denied / (ran + denied).max(1.0) } else { 0.0 }
    }

    /// Returns the fraction that was lost because a thread woke, or a sync ended, later than
    /// `bound`.
    fn lost_to_stalls(&self, bound: u64) -> f64 {
        // If the nodes are the main load, a late thread is their doing and not the host's.
        let is_own_load = self.cpus.nodes.ran > self.others().max(BUSY_MIN);
        let late = if is_own_load { 0 } else { self.scheduling.max_ns };
        match late.max(self.fsync.p99_ns) {
            stall if stall > bound => (stall as f64 / self.length()).min(1.0),
            _ => 0.0,
        }
    }

    /// Returns how many CPUs other programs kept busy. Without a measurement that is unlimited,
    /// because every wait may have been for them.
    fn others(&self) -> f64 {
        self.cpus.others.unwrap_or(f64::INFINITY)
    }
}

impl Spread {
    pub(super) fn worst(self, other: Self) -> Self {
        Self {
            p50_ns: self.p50_ns.max(other.p50_ns),
            p99_ns: self.p99_ns.max(other.p99_ns),
            max_ns: self.max_ns.max(other.max_ns),
        }
    }

    pub(super) fn json(self) -> Value {
        json!({ "p50_ns": self.p50_ns, "p99_ns": self.p99_ns, "max_ns": self.max_ns })
    }
}
