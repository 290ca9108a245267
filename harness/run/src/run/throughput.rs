//! Lets the clients go on after the heal, until operations succeed at a share of the baseline.

use std::time::Duration;

use checker::properties::baseline::{Baseline, Counted, Throughput};
use faultline_base::recorder::Line;
use faultline_spec::workload::Workload;
use serde_json::json;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use super::description::demands;
use super::limits::recovery_wait;
use super::test_bed::TestBed;

const PAUSE: Duration = Duration::from_millis(20);

impl TestBed {
    /// Records whether the system is back. One that does not serve at all has had its time.
    pub(super) async fn await_baseline(&mut self, workload: &Workload, stop: &CancellationToken) {
        if self.recorder.first_fault().is_none()
            || workload.is_test()
            || !self.serves_again(workload)
        {
            return;
        }
        let throughput = match self.recorder.baseline(Counted::Operations) {
            Some(baseline) => self.compare_with(baseline, workload, stop).await,
            None => Throughput::NoBaseline,
        };
        if !stop.is_cancelled() {
            self.recorder.record(Line::nemesis(Throughput::F, json!(throughput)));
        }
    }

    async fn compare_with(
        &mut self,
        baseline: Baseline,
        workload: &Workload,
        stop: &CancellationToken,
    ) -> Throughput {
        self.await_starts(workload, stop).await;
        let share = demands(workload).share_of_baseline();
        let began = self.recorder.now();
        let before = Counted::ALL.map(|of| self.recorder.successes(of));
        let deadline = self.recorder.slow.deadline(recovery_wait(workload));
        let mut windows = Windows::default();
        while self.is_as_before_faults() && !stop.is_cancelled() {
            let since = self.injector.unchanged_since();
            let now = self.recorder.now();
            if windows.show_recovery(self.recorder.is_back_at_baseline(share, since), since, now) {
                return Throughput::Reached { baseline };
            }
            // A system that is back at the last moment needs its windows to show it.
            if deadline.has_passed_by(windows.time_needed()) {
                return self.lowest_rate(self.recorder.now() - began, before);
            }
            self.injector.while_alive(sleep(PAUSE)).await;
        }
        Throughput::NotComparable
    }

    /// Describes the rate that was furthest below its baseline during a wait, given the successes
    /// before that.
    fn lowest_rate(&self, waited: Duration, before: [u64; 2]) -> Throughput {
        let successes = |of: Counted| self.recorder.successes(of) - before[of as usize];
        let share = |(of, baseline): &(Counted, Baseline)| successes(*of) as f64 / baseline.rate();
        let lowest = self.baselines().min_by(|a, b| share(a).total_cmp(&share(b)));
        lowest.map_or(Throughput::NoBaseline, |(of, baseline)| Throughput::Below {
            of,
            baseline,
            successes: successes(of),
            waited_ns: waited.as_nanos() as u64,
        })
    }

    fn baselines(&self) -> impl Iterator<Item = (Counted, Baseline)> {
        Counted::ALL.into_iter().filter_map(|of| Some((of, self.recorder.baseline(of)?)))
    }

    /// Waits for the nodes that still start, because the return of one may be what does the harm.
    async fn await_starts(&mut self, workload: &Workload, stop: &CancellationToken) {
        let deadline = Instant::now() + self.readiness_limit(workload);
        while self.is_as_before_faults()
            && !self.injector.cluster().starting_after_heal().names().is_empty()
            && Instant::now() < deadline
            && !stop.is_cancelled()
        {
            self.injector.while_alive(sleep(PAUSE)).await;
        }
    }

    /// Whether the same clients use the same nodes as in the baseline, without any fault.
    fn is_as_before_faults(&self) -> bool {
        !self.recorder.has_active_fault()
            && self.injector.cluster().running().len() == self.names.len()
            && self.suite.as_ref().is_none_or(|suite| suite.repeats_all_drivers())
    }
}

/// What the windows after the heal have shown so far.
#[derive(Default)]
struct Windows {
    /// Whether a whole window was below the baseline.
    has_missed: bool,
    /// When the first one ended that was not.
    first_back: Option<Duration>,
}

impl Windows {
    /// Notes the window that ends `now`, on a system that has been whole `since` a time. After a
    /// miss it takes two separate windows, because a long wait gives one by luck.
    fn show_recovery(&mut self, is_back: bool, since: Duration, now: Duration) -> bool {
        if !is_back {
            self.has_missed |= now >= since + Baseline::WINDOW;
            return false;
        }
        !self.has_missed || now >= *self.first_back.get_or_insert(now) + Baseline::WINDOW
    }

    fn time_needed(&self) -> Duration {
        Baseline::WINDOW * if self.first_back.is_some() { 2 } else { 1 }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the first second with a recovery, given whether each second's window is back.
    fn recovery(seconds: &[bool]) -> Option<usize> {
        let mut windows = Windows::default();
        (0..seconds.len()).find(|second| {
            let now = Duration::from_secs(*second as u64);
            windows.show_recovery(seconds[*second], Duration::ZERO, now)
        })
    }

    #[test]
    fn one_lucky_window_after_a_miss_is_no_recovery() {
        assert_eq!(recovery(&[false, true]), Some(1));
        assert_eq!(recovery(&[false, false, false, true, true, false, false]), None);
        assert_eq!(recovery(&[false, false, false, true, true, true]), Some(5));
    }
}
