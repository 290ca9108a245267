//! The tasks that observe a cluster during all phases of a run.

use faultline_systems::system_file::Sampler;
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

use super::Run;
use super::memory::MemoryWatch;
use super::test_bed::TestBed;

/// The tasks, in the order in which they are dropped if the run breaks off.
pub(super) struct Monitors {
    /// Stops the run when a test command fails, for `--fail-fast`.
    suite_watch: Option<AbortOnDropHandle<()>>,
    /// Polls the status of the nodes, for the invariants of the system file.
    sampler: Option<Sampler>,
    memory: Option<MemoryWatch>,
    progress: Option<AbortOnDropHandle<()>>,
}

impl Monitors {
    pub(super) fn start(run: &Run<'_>, bed: &TestBed, stop: &CancellationToken) -> Self {
        let Run { workload, options, directory, .. } = *run;

        // A test has the terminal to itself.
        let shows_progress = options.progress && !workload.is_test();
        let progress = shows_progress.then(|| bed.show_progress(workload));

        let status_pause = workload.system.status_pause.unwrap_or_default();
        let sampler = bed.system.sample_status(&bed.recorder, status_pause);
        let hosts = &bed.injector.cluster().hosts;
        let memory = MemoryWatch::start(hosts, &bed.recorder, directory.path());

        let suite_watch = if options.fail_fast { bed.stop_at_failure(stop) } else { None };
        Self { suite_watch, sampler, memory, progress }
    }

    pub(super) async fn finish_sampling(&mut self) {
        self.memory = None;
        if let Some(sampler) = self.sampler.take() {
            sampler.finish().await;
        }
    }

    /// Stops watching the test commands. Returns whether a failure of theirs has stopped the run.
    pub(super) fn finish_suite_watch(&mut self) -> bool {
        self.suite_watch.take().is_some_and(|task| task.is_finished())
    }

    pub(super) fn hide_progress(&mut self) {
        self.progress = None;
    }
}
