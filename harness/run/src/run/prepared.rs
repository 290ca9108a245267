//! Prepared clusters: a run starts from the data of a cluster that was formed and shut down before.
//!
//! The runs of a campaign share that data. A single run forms its own in the same way, so a replay
//! or a bundle needs nothing of the campaign.

use std::fs::File;
use std::path::Path;
use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, ensure};
use faultline_base::lock::Lock;
use faultline_base::output_file;
use faultline_base::recorder::Recorder;
use faultline_base::run_directory::{RunDirectory, RunInfo};
use faultline_os::processes::{fingerprint, sha256};
use faultline_spec::plan::Schedule;
use faultline_spec::workload::{SystemSection, Workload};
use faultline_systems::system_file::file::SystemFile;
use serde_json::json;
use tokio_util::sync::CancellationToken;

use super::inputs::keep_inputs;
use super::limits::deadline;
use super::test_bed::TestBed;
use super::{Options, Run};
use crate::cluster::OptionalDisks;

/// The seed with which every cluster is formed, whichever run needs it first.
const SEED: u64 = 0;
/// The most clusters that runs share. Seeds may draw any number of settings.
const SHARED_MAX: usize = 8;
/// How often to look whether another run has finished forming.
const LOCK_PAUSE: Duration = Duration::from_millis(100);

/// A run that needs the data of a prepared cluster.
pub(super) struct Preparation<'a> {
    pub(super) workload: &'a Workload,
    pub(super) options: &'a Options,
    pub(super) info: &'a RunInfo,
    pub(super) directory: &'a RunDirectory,
    pub(super) interrupt: &'a CancellationToken,
}

impl Preparation<'_> {
    /// Fills the data directories of the run, if its system is prepared and there is no interrupt.
    pub(super) async fn provide(&self) -> anyhow::Result<()> {
        let system = &self.workload.system;
        let Some(file) = SystemFile::of(system).filter(|file| file.prepares(system)) else {
            return Ok(());
        };
        // Only the reference node has keys. Remove their empty directory now, because a failure
        // below would leave it to `cleanup`.
        let _ = std::fs::remove_dir(self.directory.certs());

        let own_data = self.directory.file("data");
        let Some(directory) = &self.options.prepared else { return self.form(&own_data).await };

        // The first run that needs this cluster forms it. The others wait for its lock.
        let shared = directory.join(self.key(file)?);
        let unwritable = || format!("cannot write to {}", directory.display());
        let Some(lock) = self.interrupt.run_until_cancelled(lock(&shared)).await else {
            return Ok(());
        };
        let lock = lock.with_context(unwritable)?;
        if !shared.exists() {
            let clusters = std::fs::read_dir(directory)?.flatten().filter(|it| it.path().is_dir());
            if clusters.count() >= SHARED_MAX {
                drop(lock);
                return self.form(&own_data).await;
            }
            self.form(&shared).await?;
        }
        drop(lock);
        if self.interrupt.is_cancelled() { Ok(()) } else { copy(&shared, &own_data).await }
    }

    /// Forms a cluster in a run directory of its own, and moves its data to `target`. The directory
    /// stays if that fails.
    async fn form(&self, target: &Path) -> anyhow::Result<()> {
        let workload = Workload { faults: Vec::new(), ..self.workload.clone() };
        let name = format!("{}-prepare", workload.name);
        let place = RunDirectory::create(&self.options.out, &name, SEED)?;
        let _ = std::fs::remove_dir(place.certs());
        keep_inputs(&workload, self.info, &place)?;
        let formed = tokio::time::timeout(deadline(&workload), self.run_nodes(&workload, &place));
        let formed = formed.await.context("it took too long").and_then(|formed| formed);
        if formed.is_err() {
            super::secrets::scrub(&workload, &place);
        }
        if !self.interrupt.is_cancelled() {
            let formed = formed.context("cannot prepare the cluster");
            formed.with_context(|| format!("run {}", place.path().display()))?;
            // A rename is atomic, so no run sees half a cluster.
            std::fs::rename(place.file("data"), target)
                .with_context(|| format!("cannot write {}", target.display()))?;
        }
        let removed = place.remove(Some(self.directory));
        removed.with_context(|| format!("cannot remove {}", place.path().display()))
    }

    async fn run_nodes(&self, workload: &Workload, place: &RunDirectory) -> anyhow::Result<()> {
        let recorder = Arc::new(Recorder::create(&place.file("history.jsonl"))?);
        let run = Run {
            defers_setup: false,
            workload,
            seed: SEED,
            options: self.options,
            directory: place,
            disks: &OptionalDisks::Omit,
        };
        let no_faults = Schedule::default();
        let stop = self.interrupt;
        let mut bed = TestBed::start(&run, &no_faults, &recorder, stop).await?;

        let has_settled = !stop.is_cancelled() && bed.settle(workload, stop).await;
        let stopped = if has_settled {
            bed.injector.stop_in_order().await
        } else {
            Err(anyhow::anyhow!("no leader was elected"))
        };
        bed.shut_down().await;

        // No check reads this history, so look for forbidden log lines here.
        let history = std::fs::read_to_string(place.file("history.jsonl"))?;
        ensure!(!history.contains(r#""f":"log-match""#), "a node logged what `logs` forbids");
        stopped
    }

    /// Returns a hash of everything that the data may depend on.
    fn key(&self, file: &SystemFile) -> anyhow::Result<String> {
        let SystemSection { with, version, versions, .. } = &self.workload.system;
        let companions = file
            .companions(&self.workload.system, &self.workload.text, &file.directory)
            .into_iter();
        let companions: Vec<_> =
            companions.map(|name| fingerprint(&file.directory.join(name)).ok()).collect();

        // Remove the fields that differ between runs. The rest names the nodes and their programs.
        let mut info = serde_json::to_value(self.info)?;
        let of_run = ["workload", "seed", "command", "started"];
        for key in of_run.into_iter().chain(["judge", "demands", "blind_checks", "skipped"]) {
            info[key].take();
        }
        // `setup` may create the keys. Other systems share a cluster whatever their number is.
        let keys = if file.setup_uses_keys() {
            Some(self.workload.workload.key_names().len())
        } else {
            None
        };
        let inputs =
            json!([file.text, file.directory, companions, with, version, versions, info, keys]);
        Ok(sha256(inputs.to_string().as_bytes()))
    }
}

/// Waits until no other run forms this cluster.
async fn lock(cluster: &Path) -> std::io::Result<Lock> {
    output_file::ensure_directory(cluster.parent().unwrap_or(cluster))?;
    loop {
        if let Some(lock) = Lock::take(File::create(cluster.with_extension("lock"))?) {
            return Ok(lock);
        }
        tokio::time::sleep(LOCK_PAUSE).await;
    }
}

/// Copies the contents of a directory with owners, modes, times, links, holes and special files.
async fn copy(from: &Path, to: &Path) -> anyhow::Result<()> {
    let mut command = tokio::process::Command::new("cp");
    command.args(["-a", "--"]).arg(from.join(".")).arg(to).stdin(Stdio::null());
    let output = command.output().await.context("cannot start `cp` for the prepared cluster")?;
    let errors = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "cannot copy the prepared cluster: {}", errors.trim());
    Ok(())
}
