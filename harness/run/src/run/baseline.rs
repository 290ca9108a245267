//! Lets the clients go on after the heal, until the system serves as it did before or has missed
//! its limit. `checker::timeline::baseline` decides both.

use std::time::Duration;

use checker::timeline::baseline::{Calm, EXTRA_WAIT, Miss, Throughput, Tracker};
use checker::timeline::host::Host;
use faultline_base::recorder::{Comparisons, Deadline, Line, Recorder};
use faultline_spec::workload::Workload;
use serde_json::json;
use tokio::time::{Instant, sleep, sleep_until};
use tokio_util::sync::CancellationToken;

use super::Options;
use super::limits::{WATCH, recovery_limit, recovery_wait};
use super::test_bed::TestBed;

const PAUSE: Duration = Duration::from_millis(20);

/// What ends the wait.
struct Limits {
    /// `recovers_within`, and what a slow host may add to it in the check.
    recovery: Duration,
    has_deadline_passed: bool,
}

impl TestBed {
    /// Records whether the system is back. One that does not serve at all has had its time.
    pub(super) async fn await_baseline(
        &mut self,
        workload: &Workload,
        options: &Options,
        stop: &CancellationToken,
    ) {
        if self.recorder.first_fault().is_none()
            || workload.is_test()
            || !self.serves_again(workload)
        {
            return;
        }
        self.await_starts(workload, stop).await;
        if options.watches && self.has_ended_with_last_rule(workload) {
            let end = self.recovered_at.unwrap_or_else(Instant::now) + WATCH;
            let watch = self.injector.while_alive(sleep_until(end));
            stop.run_until_cancelled(self.has_violation.run_until_cancelled(watch)).await;
        }

        if self.has_missed_rate_between_rules(workload) {
            return;
        }
        let deadline = self.recorder.slow.deadline(recovery_wait(workload));
        while !stop.is_cancelled() {
            if let Some(throughput) = self.throughput(workload, &deadline) {
                self.recorder.record(Line::nemesis(Throughput::F, json!(throughput)));
                return;
            }
            self.injector.while_alive(sleep(PAUSE)).await;
        }
    }

    /// Whether a rule has waited for the earlier rate in vain, which the check will report.
    fn has_missed_rate_between_rules(&self, workload: &Workload) -> bool {
        let expect = &workload.expect;
        let limits = Limits { recovery: recovery_limit(workload), has_deadline_passed: false };
        // The other two keys need the result of the last wait.
        expect.recovers_between_rules
            && expect.recovers_to.is_none()
            && expect.stall_limit.is_none()
            && self.recorder.compared(|it| {
                let tracker = &it.of_incidents;
                tracker.earlier().iter().chain(tracker.current()).any(|it| has_missed(it, &limits))
            })
    }

    fn has_ended_with_last_rule(&self, workload: &Workload) -> bool {
        workload.faults.iter().any(|rule| rule.when.is_chained())
            && !self.recorder.has_active_fault()
            && !self.injector.has_lost_node.is_cancelled()
    }

    /// Waits for the nodes that still start, because the return of one may be what does the harm.
    async fn await_starts(&mut self, workload: &Workload, stop: &CancellationToken) {
        let deadline = Instant::now() + self.readiness_limit(workload);
        while !self.recorder.has_active_fault()
            && self.are_members_running()
            && !self.injector.cluster().starting_after_heal().names().is_empty()
            && Instant::now() < deadline
            && !stop.is_cancelled()
        {
            self.injector.while_alive(sleep(PAUSE)).await;
        }
    }

    /// Returns how the wait ends, unless it must go on.
    fn throughput(&mut self, workload: &Workload, deadline: &Deadline) -> Option<Throughput> {
        if self.suite.as_ref().is_some_and(|suite| !suite.repeats_all_drivers()) {
            return Some(Throughput::NotComparable);
        }
        self.injector.note_conditions();
        end_of_wait(&self.recorder, workload, deadline)
    }
}

/// Returns the result of the comparison, unless more operations may change it.
pub(super) fn end_of_wait(
    recorder: &Recorder,
    workload: &Workload,
    deadline: &Deadline,
) -> Option<Throughput> {
    let limit = recovery_limit(workload);
    let limits = Limits {
        recovery: limit + recorder.slow.total().min(limit),
        has_deadline_passed: deadline.has_passed_by(Duration::from_nanos(EXTRA_WAIT)),
    };
    recorder.compared(|Comparisons { of_incidents, of_run }| {
        let of_incident = conclude(of_incidents, &limits)?;
        let of_run = conclude(of_run, &limits)?;
        if workload.expect.recovers_to.is_some() {
            return Some(of_run.with_shortfall_of(of_incident));
        }
        // Each incident may have cost too little to count.
        Some(if matches!(of_run, Throughput::Below { .. }) { of_run } else { of_incident })
    })
}

fn conclude(tracker: &Tracker, limits: &Limits) -> Option<Throughput> {
    let Some(calm) = tracker.current().filter(|_| !tracker.has_lost_baseline()) else {
        return Some(Throughput::NotComparable);
    };
    if !calm.needs_more_operations() || limits.has_deadline_passed || has_missed(calm, limits) {
        return Some(calm.throughput());
    }
    None
}

/// Whether more operations can change nothing, because the check will report the system anyway.
fn has_missed(calm: &Calm, limits: &Limits) -> bool {
    let limit = limits.recovery.as_nanos() as u64;
    Miss::of(std::slice::from_ref(calm), limit, &Host::default()).is_some()
}
