//! Ends a run of a search soon after its first certain violation.
//!
//! For example, two nodes lead one term. The run has failed, and its cluster may never recover, so
//! each later wait would use up its limit. `--fail-fast` would also skip the rest of the scenario
//! and the final reads, so that a frequent violation would hide a loss of data.

use std::sync::Arc;
use std::time::Duration;

use checker::analysis::{Class, Limits};
use checker::report::Report;
use checker::verdict::Verdict;
use faultline_base::recorder::Recorder;
use faultline_base::run_directory::RunDirectory;
use serde_json::json;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

use super::limits::RECOVERY_LIMIT;
use super::test_bed::TestBed;
use super::{Run, preview};

/// The pause between two checks of the history so far.
const CHECK_PAUSE: Duration = Duration::from_secs(2);

/// Ends a run in three steps: no further rule begins, the faults end, and the run stops.
pub(super) struct EarlyEnd {
    directory: RunDirectory,
    limits: Limits,
    recorder: Arc<Recorder>,
    has_violation: CancellationToken,
    faults_end: CancellationToken,
    stop: CancellationToken,
}

impl EarlyEnd {
    /// Watches a run until the task is dropped, if its options ask for that.
    pub(super) fn watch(
        run: &Run<'_>,
        bed: &TestBed,
        faults_end: &CancellationToken,
        stop: &CancellationToken,
    ) -> Option<AbortOnDropHandle<()>> {
        if !run.options.ends_after_violation {
            return None;
        }
        let early_end = Self {
            directory: run.directory.clone(),
            limits: run.options.limits,
            recorder: bed.recorder.clone(),
            has_violation: bed.has_violation.clone(),
            faults_end: faults_end.clone(),
            stop: stop.clone(),
        };
        Some(AbortOnDropHandle::new(tokio::spawn(early_end.run())))
    }

    async fn run(self) {
        // A system that fails without any fault still gets its first one.
        while self.recorder.first_fault().is_none() || !self.has_failed() {
            sleep(CHECK_PAUSE).await;
        }
        self.has_violation.cancel();

        sleep(RECOVERY_LIMIT).await;
        self.faults_end.cancel();

        // A run that is stopped can never pass, so the violation must have outlasted the heal.
        sleep(RECOVERY_LIMIT).await;
        if self.has_failed() {
            self.stop.cancel();
        }
    }

    /// A history that cannot be checked yet is left to the check at the end.
    fn has_failed(&self) -> bool {
        let now = self.recorder.now().as_nanos() as u64;
        let end = json!({ "phase": "end", "interrupted": true, "shutdown_ns": now });
        let preview = preview::check(&self.directory, &end, self.limits);
        preview.is_ok_and(|run_verdict| run_verdict.checks.iter().any(is_certain_violation))
    }
}

/// A search sets time limits itself, and needs the whole wait to tell what an outage is. A client
/// may be right to believe a status that was injected.
fn is_certain_violation(check: &Report) -> bool {
    let is_time_limit = matches!(Class::of(check), Class::Outage | Class::Lag);
    check.verdict == Verdict::Invalid
        && !is_time_limit
        && check.attachments.from_injected_status.is_empty()
}
