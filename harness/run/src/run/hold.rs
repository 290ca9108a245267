//! `--hold`: keeps the cluster of a failing run alive after its verdict.
//!
//! The history ends before the hold, so nothing that the user does then can change the verdict.

use std::fs;
use std::io::Write;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::time::Duration;

use checker::analysis::Settings;
use checker::verdict::Verdict;
use faultline_base::console::err;
use faultline_base::run_directory::RunDirectory;
use faultline_base::sanitize;
use faultline_os::resources::ResourceWatch;
use faultline_spec::objects;
use faultline_spec::workload::Workload;
use serde_json::{Value, json};
use tokio::task::block_in_place;
use tokio_util::sync::CancellationToken;

use super::test_bed::TestBed;
use super::{Options, clean_up};

/// How long the check before the shutdown may take.
pub(super) const CHECK_LIMIT: Duration = Duration::from_secs(3_600);
const HISTORY: &str = "history.jsonl";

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
    let copy = directory.file("preview");
    let mut check_options = Settings::default();
    check_options.limits = options.limits;
    let verdict = block_in_place(|| {
        copy_with_end(&directory.path().canonicalize()?, &copy, end)?;
        anyhow::Ok(objects::analyze(&copy, &check_options)?.judgement.verdict)
    });
    let _ = fs::remove_dir_all(&copy);
    if let Err(error) = &verdict {
        err!("faultline: cannot check the run for --hold: {}", sanitize::line(error));
    }
    matches!(verdict, Ok(Verdict::Invalid))
}

/// Copies a run directory as symbolic links, except for the history, which gets the line `end`.
fn copy_with_end(run: &Path, copy: &Path, end: &Value) -> anyhow::Result<()> {
    let entries = fs::read_dir(run)?.collect::<Result<Vec<_>, _>>()?;
    fs::create_dir(copy)?;
    for entry in entries.iter().filter(|entry| entry.file_name() != HISTORY) {
        symlink(entry.path(), copy.join(entry.file_name()))?;
    }

    let mut history = fs::read(run.join(HISTORY))?;
    // Keep only complete lines, because the last one may be half written.
    history.truncate(history.iter().rposition(|byte| *byte == b'\n').unwrap_or(0));
    let last_line = history.rsplit(|byte| *byte == b'\n').next().unwrap_or_default();
    let last: Value = serde_json::from_slice(last_line)?;
    let line = json!({
        "index": last["index"].as_u64().map(|index| index + 1),
        "time": last["time"].as_u64().max(end["shutdown_ns"].as_u64()),
        "process": "nemesis", "type": "info", "f": "phase", "value": end,
    });
    writeln!(history, "\n{line}")?;
    Ok(fs::write(copy.join(HISTORY), history)?)
}
