//! Measures how long the threads of the harness and of the nodes waited for a CPU.

use std::collections::{BTreeMap, BTreeSet};
use std::thread::available_parallelism;
use std::time::Duration;

use faultline_base::proc;
use procfs::process::Schedstat;
use rustix::thread::{CpuSet, sched_getaffinity};
use serde_json::{Value, json};

use crate::processes::kernel::descendants;

/// The times of each thread since it began, by its id.
type Threads = BTreeMap<i32, Times>;

/// How long a thread ran, and how long it waited for a CPU, in seconds.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
struct Times {
    ran: f64,
    waited: f64,
}

/// A reading of all threads of a run.
#[derive(Debug, Default)]
pub(super) struct Waits {
    harness: Threads,
    /// A node can starve while the harness, which mostly sleeps, is scheduled at once.
    descendants: Threads,
    pub(super) pids: BTreeSet<u32>,
    /// The seconds for which the CPUs of this process have been idle, and their number.
    pub(super) idle: Option<(f64, f64)>,
}

impl Waits {
    /// Reads the times again. A kernel without scheduler statistics gives none.
    pub(super) fn next(&self) -> Self {
        let own = std::process::id();
        let mut next = Self { harness: threads(own), idle: idle_time(), ..Self::default() };
        // The kernel may omit a child while another one exits. It would then seem new next time.
        for pid in &self.pids | &descendants(own) {
            let threads = threads(pid);
            if !threads.is_empty() {
                next.pids.insert(pid);
            }
            next.descendants.extend(threads);
        }
        next
    }

    /// Returns the seconds that the threads of all descendants have waited since an earlier
    /// reading.
    pub(super) fn waited_since(&self, earlier: &Self) -> f64 {
        let before = |thread| earlier.descendants.get(thread).map_or(0.0, |it: &Times| it.waited);
        self.descendants.iter().map(|(thread, now)| (now.waited - before(thread)).max(0.0)).sum()
    }

    /// Returns `processors` of a `host-noise` line, for the interval since an earlier reading.
    pub(super) fn since(&self, earlier: &Self, interval: Duration) -> Value {
        let cpus = available_parallelism().map_or(1.0, |count| count.get() as f64);
        let harness = increases(&earlier.harness, &self.harness, interval);
        let nodes = increases(&earlier.descendants, &self.descendants, interval);
        let sum = |threads: &[Times], of: fn(&Times) -> f64| {
            threads.iter().fold(0.0, |sum, it| sum + of(it))
        };
        // What is not idle includes the time that a hypervisor took.
        // `others` is the number of CPUs that all but the nodes kept busy, the harness included.
        let others = self.idle.zip(earlier.idle).map(|((idle, cpus), (before, _))| {
            let idle = (idle - before) / interval.as_secs_f64().max(1e-9);
            (cpus - idle - sum(&nodes, |it| it.ran)).max(sum(&harness, |it| it.ran))
        });
        json!({
            "others": others,
            "waited": sum(&harness, |it| it.waited) / cpus,
            "longest": harness.iter().chain(&nodes).map(|it| it.waited).fold(0.0, f64::max),
            "nodes": { "ran": sum(&nodes, |it| it.ran), "waited": sum(&nodes, |it| it.waited) },
        })
    }
}

/// Returns the times of each thread between two readings, as fractions of the interval.
fn increases(earlier: &Threads, now: &Threads, interval: Duration) -> Vec<Times> {
    let fraction = |seconds: f64| seconds.max(0.0) / interval.as_secs_f64().max(1e-9);
    let mut increases = Vec::with_capacity(now.len());
    for (thread, times) in now {
        let before = earlier.get(thread).copied().unwrap_or_default();
        let ran = fraction(times.ran - before.ran);
        let waited = fraction(times.waited - before.waited);
        increases.push(Times { ran, waited });
    }
    increases
}

/// Returns the seconds for which the CPUs of this process have been idle, and their number.
fn idle_time() -> Option<(f64, f64)> {
    let stat = std::fs::read_to_string("/proc/stat").ok()?;
    let allowed = sched_getaffinity(None).ok()?;
    let ticks = idle_ticks(&stat, |cpu| cpu < CpuSet::MAX_CPU && allowed.is_set(cpu));
    if ticks.is_empty() {
        return None;
    }
    let seconds = ticks.iter().sum::<u64>() as f64 / procfs::ticks_per_second() as f64;
    Some((seconds, ticks.len() as f64))
}

/// Parses `/proc/stat`: the fourth and fifth number of a CPU are `idle` and `iowait`.
/// `procfs` drops the numbers of the CPUs, which have gaps where one is offline.
fn idle_ticks(stat: &str, is_allowed: impl Fn(usize) -> bool) -> Vec<u64> {
    let of_cpu = |line: &str| {
        let (cpu, times) = line.strip_prefix("cpu")?.split_once(' ')?;
        if !is_allowed(cpu.parse().ok()?) {
            return None;
        }
        times.split(' ').skip(3).take(2).map(|ticks| ticks.parse::<u64>().ok()).sum()
    };
    stat.lines().filter_map(of_cpu).collect()
}

/// Reads the times of all threads of a process. Returns none if the process is gone.
fn threads(pid: u32) -> Threads {
    let threads = proc::process(pid).and_then(|process| process.tasks().ok());
    let threads = threads.into_iter().flatten().flatten();
    threads.filter_map(|thread| Some((thread.tid, times(&thread.schedstat().ok()?)))).collect()
}

fn times(nanoseconds: &Schedstat) -> Times {
    let ran = nanoseconds.sum_exec_runtime as f64 / 1e9;
    Times { ran, waited: nanoseconds.run_delay as f64 / 1e9 }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn threads(each: &[(i32, f64, f64)]) -> Threads {
        each.iter().map(|&(thread, ran, waited)| (thread, Times { ran, waited })).collect()
    }

    #[test]
    fn waits_are_summed_and_the_longest_may_be_that_of_a_node() {
        let earlier = Waits {
            harness: threads(&[(1, 0.0, 1.0), (2, 0.0, 9.0)]),
            descendants: threads(&[(7, 2.0, 5.0)]),
            idle: Some((10.0, 2.0)),
            ..Waits::default()
        };
        // Thread 2 has ended, and threads 3 and 8 are new.
        let now = Waits {
            harness: threads(&[(1, 0.0, 1.25), (3, 0.0, 0.25)]),
            descendants: threads(&[(7, 2.25, 5.75), (8, 0.25, 0.5)]),
            idle: Some((10.25, 2.0)),
            ..Waits::default()
        };
        let waited = 0.5 / available_parallelism().unwrap().get() as f64;
        let nodes = json!({ "ran": 0.5, "waited": 1.25 });
        let cpus = now.since(&earlier, Duration::from_secs(1));
        assert_eq!(
            cpus,
            json!({ "waited": waited, "longest": 0.75, "nodes": nodes, "others": 1.25 })
        );
    }

    #[test]
    fn only_the_cpus_of_this_process_count() {
        let stat = "cpu  9 9 9 9 9 9\ncpu0 1 2 3 40 5 6\ncpu1 1 2 3 70 8 6\nctxt 5\n";
        assert_eq!(idle_ticks(stat, |cpu| cpu == 1), [78]);
        assert!(idle_time().is_some());
    }

    #[test]
    fn this_kernel_reports_the_waits_of_the_harness_and_of_its_children() {
        let mut child = std::process::Command::new("sleep").arg("60").spawn().unwrap();
        // The kernel may omit a child while other tests start and end theirs.
        let has_child = |_| Waits::default().next().descendants.contains_key(&(child.id() as i32));
        let is_found = (0..100).any(has_child);
        child.kill().unwrap();
        child.wait().unwrap();
        assert!(is_found && !Waits::default().next().harness.is_empty());
    }
}
