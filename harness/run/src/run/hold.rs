//! `--hold`: keeps the cluster of a failing run alive after its verdict.
//!
//! The history ends before the hold, so nothing that the user does then can change the verdict.

use std::path::Path;
use std::time::Duration;

use checker::verdict::Verdict;
use faultline_base::console::err;
use faultline_base::run_directory::RunDirectory;
use faultline_base::sanitize;
use faultline_os::resources::ResourceWatch;
use faultline_spec::workload::Workload;
use serde_json::Value;
use tokio_util::sync::CancellationToken;

use super::test_bed::TestBed;
use super::{Options, clean_up, preview};

/// How long the check before the shutdown may take.
pub(super) const CHECK_LIMIT: Duration = Duration::from_secs(3_600);

/// The live cluster of a run that has failed.
pub struct Held {
    pub(super) bed: Box<TestBed>,
    pub(super) workload: Workload,
    pub(super) directory: RunDirectory,
}

impl Held {
    pub fn directory(&self) -> &Path {
        self.directory.path()
    }

    /// Serves requests until `release`, `faultline down` or a shortage, and then stops the cluster.
    pub async fn keep_until(mut self, release: &CancellationToken) {
        self.bed.injector.accept_requests();
        self.bed.accept_down(release);
        if let Err(error) = self.bed.publish() {
            err!("faultline: {}", sanitize::line(&format!("{error:#}")));
        }
        let stop = release.clone();
        let resources = ResourceWatch::start(self.directory(), move || stop.cancel());
        while resources.is_ok() && !release.is_cancelled() {
            self.bed.injector.serve_requests(Duration::from_secs(3_600), release).await;
        }
        if let Err(error) = resources.and_then(|resources| Ok(resources.check()?)) {
            err!("faultline: {}", sanitize::line(&format!("{error:#}")));
        }
        // The verdict needs no control any more.
        if let Some(suite) = self.bed.suite.take() {
            suite.stop().await;
        }
        self.bed.shut_down().await;
        clean_up(&self.workload, &self.directory).await;
    }
}

/// Whether the run would fail if it ended now, with the line `end`. A copy is checked, because a
/// run that passes so far has yet to record its shutdown.
pub(super) fn has_failed(directory: &RunDirectory, end: &Value, options: &Options) -> bool {
    match preview::check(directory, end, options.limits) {
        Ok(run_verdict) => run_verdict.verdict == Verdict::Invalid,
        Err(error) => {
            err!("faultline: cannot check the run for --hold: {}", sanitize::line(&error));
            false
        }
    }
}
