//! The directory of a run, with all its recorded files (`docs/formats.md`).

pub mod logs;
pub mod memory;

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::SystemTime;

use anyhow::Context;
use checker_timeline::plan::{RunPlan, read_run_json};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::lock::Lock;
use crate::output_file;

/// The link to the newest run of a directory.
pub const LATEST: &str = "latest";
/// The directory in which a gate, a campaign or a search has a directory of runs for each trial.
pub const TRIALS: &str = "trials";
/// The directories that every run has.
const PARTS: [&str; 4] = ["trace", "logs", "data", "certs"];

/// The content of `run.json`: how to check and how to repeat the run.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct RunInfo {
    /// Version of the format.
    pub format: u32,
    /// Version of faultline.
    pub faultline: String,
    /// The commit of this build, if known.
    pub commit: Option<String>,
    /// Name of the workload.
    pub workload: String,
    /// The name of the system under test. Stored runs may lack it.
    #[serde(default)]
    pub system: String,
    /// The seed of everything random.
    pub seed: u64,
    /// The version of the generator of operations. Runs of the first one may not name it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub generator: Option<u32>,
    /// The command that repeats the run.
    pub command: String,
    /// Start of the run, UTC.
    pub started: String,
    /// The host: `os`, `cpus`.
    pub host: BTreeMap<String, Value>,
    /// The binary under test: `path`, `sha256`, and `flag` if `--node-bin` has named it.
    pub node_binary: BTreeMap<String, String>,
    /// The `path` and `sha256` for each node that has a binary of its own.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub node_binaries: BTreeMap<String, BTreeMap<String, String>>,
    /// The `path` and `sha256` of the binary of upgraded nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_binary: Option<BTreeMap<String, String>>,
    /// The digests of the images that nodes ran from, by reference.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub images: BTreeMap<String, String>,
    /// The directory of the workload, if the run had a system file: its path begins there.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[serde(rename = "folder")]
    pub directory: Option<PathBuf>,
    /// The planted bug, if any.
    pub planted: Option<String>,
    /// How to check it.
    #[serde(flatten)]
    pub plan: RunPlan,
    /// The checks of nodes that could not reach a verdict, because the nodes report too little.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub blind_checks: Vec<String>,
    /// The situations that the run reached, such as `election during partition`. It is empty until
    /// the run is checked.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub coverage: BTreeSet<String>,
}

impl RunInfo {
    /// Reads the `run.json` of a run directory, which anybody may have written.
    pub fn read(directory: &Path) -> anyhow::Result<Self> {
        let info = read_run_json(directory).map_err(anyhow::Error::msg);
        info.with_context(|| format!("{}", directory.join("run.json").display()))
    }

    /// Returns the description of a run of this workload, for the tests of all crates.
    pub fn sample(workload: &str) -> Self {
        Self {
            format: 1,
            faultline: "0.1.0".into(),
            commit: None,
            workload: workload.into(),
            system: "raft".into(),
            seed: 7,
            generator: None,
            command: format!("faultline run workloads/{workload}.yaml --seed 7"),
            started: "2026-11-24T10:15:00Z".into(),
            host: BTreeMap::from([("cpus".to_string(), serde_json::json!(2))]),
            node_binary: BTreeMap::from([("sha256".to_string(), "ab".repeat(32))]),
            node_binaries: BTreeMap::new(),
            next_binary: None,
            images: BTreeMap::new(),
            directory: None,
            planted: None,
            plan: RunPlan { nodes: vec!["n1".into(), "n2".into()], ..RunPlan::default() },
            blind_checks: vec![],
            coverage: BTreeSet::new(),
        }
    }
}

/// The directory of a run that this harness executes. Locked while this value or a clone of it
/// exists.
#[derive(Clone, Debug)]
pub struct RunDirectory {
    path: PathBuf,
    /// Tells `faultline cleanup` that the harness of this run is alive.
    _lock: Arc<Lock>,
}

impl RunDirectory {
    /// Creates `<parent>/<workload>-<time>-<seed>` and points `<parent>/latest` to it. If the name
    /// is taken, a number is added: two runs never share a directory. Other users cannot enter it.
    pub fn create(parent: &Path, workload: &str, seed: u64) -> anyhow::Result<Self> {
        Self::create_as(parent, &format!("{workload}-{}-{seed}", stamp()), &PARTS)
    }

    /// Creates the directory of a gate, which has no nodes of its own.
    pub fn for_gate(parent: &Path, workload: &str, seed: u64) -> anyhow::Result<Self> {
        Self::create_as(parent, &format!("{workload}-{}-{seed}", stamp()), &[TRIALS])
    }

    /// Creates the directory of one run of a gate. Its name is short, because a node may keep a
    /// Unix socket in its data, whose path can have only 107 bytes.
    pub fn within_gate(parent: &Path, workload: &str) -> anyhow::Result<Self> {
        Self::create_as(parent, &format!("{workload}-run"), &PARTS)
    }

    fn create_as(parent: &Path, name: &str, parts: &[&str]) -> anyhow::Result<Self> {
        let unwritable = || format!("cannot write to the output directory {}", parent.display());
        let path = output_file::numbered(&parent.join(name), "", output_file::create_directory);
        let path = path.with_context(unwritable)?;
        let lock = File::open(&path).with_context(unwritable)?;
        // The cleanup of a parallel run may be looking at the new directory.
        let directory = Self { path, _lock: Arc::new(Lock::wait(lock)) };
        for part in parts {
            std::fs::create_dir(directory.path.join(part)).with_context(unwritable)?;
        }
        directory.become_latest();
        Ok(directory)
    }

    /// Removes the run. `latest` then points to the run that was `kept`, if any.
    pub fn remove(&self, kept: Option<&Self>) -> std::io::Result<()> {
        std::fs::remove_dir_all(&self.path)?;
        let latest = self.path.with_file_name(LATEST);
        match kept {
            Some(kept) => kept.become_latest(),
            None if is_own_link(&latest) => drop(std::fs::remove_file(latest)),
            None => {}
        }
        Ok(())
    }

    /// Points the link `latest` here, unless the user has something of that name. Errors are
    /// ignored: another run may be doing the same.
    fn become_latest(&self) {
        let latest = self.path.with_file_name(LATEST);
        if latest.symlink_metadata().is_ok() && !is_own_link(&latest) {
            return;
        }
        // A rename replaces the link atomically, so `latest` never goes missing.
        let fresh = self.path.with_file_name(format!(".latest-{}", std::process::id()));
        let _ = std::fs::remove_file(&fresh);
        if std::os::unix::fs::symlink(self.path.file_name().unwrap_or_default(), &fresh).is_ok() {
            let _ = std::fs::rename(&fresh, &latest);
        }
    }

    pub fn path(&self) -> &Path {
        &self.path
    }

    pub fn file(&self, name: &str) -> PathBuf {
        self.path.join(name)
    }

    /// Returns the directory of the traces.
    pub fn traces(&self) -> PathBuf {
        self.path.join("trace")
    }

    pub fn trace(&self, node: &str, incarnation: u64) -> PathBuf {
        self.traces().join(format!("{node}.{incarnation}.jsonl"))
    }

    pub fn log(&self, node: &str, incarnation: u64) -> PathBuf {
        self.path.join("logs").join(format!("{node}.{incarnation}.log"))
    }

    pub fn data(&self, node: &str) -> PathBuf {
        self.path.join("data").join(node)
    }

    pub fn certs(&self) -> PathBuf {
        self.path.join("certs")
    }

    pub fn write_json<T: Serialize>(&self, name: &str, value: &T) -> anyhow::Result<()> {
        write_json(&self.file(name), value)
    }
}

/// Writes a file of a run directory as JSON for people and programs.
pub fn write_json<T: Serialize>(path: &Path, value: &T) -> anyhow::Result<()> {
    let mut text = serde_json::to_string_pretty(value)?;
    text.push('\n');
    output_file::write_text(path, &text).with_context(|| format!("cannot write {}", path.display()))
}

/// Returns the time as `20261124-101500`, UTC.
fn stamp() -> String {
    let time = humantime::format_rfc3339_seconds(SystemTime::now()).to_string();
    time.replace(['-', ':', 'Z'], "").replace('T', "-")
}

/// Whether a link leads to a run, or to nothing any more. A new run has only its directories.
fn is_own_link(link: &Path) -> bool {
    let is_run = link.join("run.json").exists() || link.join("trace").is_dir();
    // That of another user cannot be entered.
    let is_closed = link.is_dir() && link.read_dir().is_err();
    link.is_symlink() && (is_run || is_closed || !link.exists())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn runs_within_a_second_get_directories_of_their_own() {
        let parent = tempfile::tempdir().unwrap();
        let runs: Vec<_> =
            (0..3).map(|_| RunDirectory::create(parent.path(), "quick", 7).unwrap()).collect();
        assert_ne!(runs[0].path(), runs[1].path());
        assert_ne!(runs[1].path(), runs[2].path());
        let latest = std::fs::canonicalize(parent.path().join("latest")).unwrap();
        assert_eq!(latest, std::fs::canonicalize(runs[2].path()).unwrap());
    }

    #[test]
    fn unwritable_parent_is_named_in_the_error() {
        let parent = tempfile::NamedTempFile::new().unwrap();
        let error = RunDirectory::create(parent.path(), "quick", 7).unwrap_err();
        assert!(error.to_string().contains("cannot write to the output directory"), "{error}");
    }
}
