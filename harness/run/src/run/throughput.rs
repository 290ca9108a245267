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
        let (began, before) =
            (self.recorder.now(), Counted::ALL.map(|of| self.recorder.successes(of)));
        let deadline = self.recorder.slow.deadline(recovery_wait(workload));
        while self.is_as_before_faults() && !stop.is_cancelled() {
            if self.is_back(share) {
                return Throughput::Reached { baseline };
            }
            // A system that is back at the last moment needs one more window to show it.
            if deadline.has_passed_by(Baseline::WINDOW) {
                return self.lowest_rate(self.recorder.now() - began, before);
            }
            self.injector.while_alive(sleep(PAUSE)).await;
        }
        Throughput::NotComparable
    }

    /// Whether every rate is back since the system is whole again.
    fn is_back(&mut self, share: f64) -> bool {
        let since = self.injector.unchanged_since();
        self.baselines().all(|(of, baseline)| {
            baseline.is_reached(share, self.recorder.recent_successes(of, since), Baseline::WINDOW)
        })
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
