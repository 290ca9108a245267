//! Measures how long the threads of the harness waited for a processor.

use std::collections::BTreeMap;
use std::path::Path;
use std::thread::available_parallelism;
use std::time::Duration;

/// The threads of this process. Each has a file `schedstat` with three numbers: the nanoseconds
/// that it ran, those that it waited for a processor, and how often it ran (kernel,
/// `sched-stats.rst`).
const THREADS: &str = "/proc/self/task";

/// The time that each thread has waited since it began, by its number.
#[derive(Debug, Default)]
pub(super) struct Waits(BTreeMap<String, Duration>);

impl Waits {
    /// Reads the times. A kernel that does not tell them gives none.
    pub(super) fn read() -> Self {
        let threads = std::fs::read_dir(Path::new(THREADS)).into_iter().flatten().flatten();
        let wait = |thread: std::fs::DirEntry| {
            let text = std::fs::read_to_string(thread.path().join("schedstat")).ok()?;
            Some((thread.file_name().into_string().ok()?, waited(&text)?))
        };
        Self(threads.filter_map(wait).collect())
    }

    /// Returns the share of an interval for which threads waited since an earlier reading, for each
    /// processor. It is 1 if at every moment as many threads waited as there are processors.
    pub(super) fn share_since(&self, earlier: &Self, interval: Duration) -> f64 {
        let before = |thread| earlier.0.get(thread).copied().unwrap_or_default();
        let waited = self.0.iter().map(|(thread, wait)| wait.saturating_sub(before(thread)));
        let processors = available_parallelism().map_or(1.0, |count| count.get() as f64);
        waited.sum::<Duration>().as_secs_f64() / processors / interval.as_secs_f64().max(1e-9)
    }
}

fn waited(text: &str) -> Option<Duration> {
    text.split_whitespace().nth(1)?.parse().ok().map(Duration::from_nanos)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn waits_of_all_threads_count_for_each_processor() {
        let waits = |each: &[(&str, u64)]| {
            let wait = |(thread, ms): &(&str, u64)| ((*thread).into(), Duration::from_millis(*ms));
            Waits(each.iter().map(wait).collect())
        };
        let earlier = waits(&[("1", 100), ("2", 900)]);
        // Thread 2 has ended, and thread 3 is new.
        let now = waits(&[("1", 400), ("3", 200)]);
        let share = now.share_since(&earlier, Duration::from_secs(1));
        let processors = available_parallelism().unwrap().get() as f64;
        assert!((share - 0.5 / processors).abs() < 1e-9, "{share}");
    }

    #[test]
    fn this_kernel_tells_how_long_threads_waited() {
        assert_eq!(waited("259464 216527 2\n"), Some(Duration::from_nanos(216_527)));
        assert_eq!(waited("nothing"), None);
        assert!(!Waits::read().0.is_empty());
    }
}
