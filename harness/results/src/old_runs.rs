//! The run directories of earlier runs: lists them, removes old ones, and compresses those that
//! passed.

use std::fs::{DirEntry, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::time::{Duration, SystemTime};

use anyhow::Context;
use checker::history::{Compression, Compressor};
use checker::verdict::{ExitCode, Verdict};
use faultline_base::bounded_file::{RECORDED_MIB_MAX, read_text};
use faultline_base::lock::{HeldLocks, Lock};
use faultline_base::run_directory::{LATEST, RunInfo, logs};
use faultline_os::ledger::{cleanup, is_open_elsewhere};
use serde::Deserialize;
use serde::de::IgnoredAny;
use walkdir::WalkDir;

use crate::state::State;

/// A run directory.
#[derive(Debug)]
pub struct OldRun {
    pub path: PathBuf,
    pub info: RunInfo,
    pub state: State,
    pub started: SystemTime,
    /// How many guarantees have a result.
    results: usize,
    /// Measured on demand, because the data of nodes may be thousands of files.
    bytes: OnceLock<u64>,
}

impl OldRun {
    /// Returns the name of the directory.
    pub fn name(&self) -> String {
        self.path.file_name().unwrap_or_default().to_string_lossy().into_owned()
    }

    /// Returns the size of all files, as it was at the first call.
    pub fn bytes(&self) -> u64 {
        *self.bytes.get_or_init(|| size(&self.path))
    }

    /// Says that a pass is that of a part of a gate, as in ` (2 of 10)`. Otherwise it is empty.
    pub fn part(&self) -> String {
        let all = self.info.plan.guarantees.len();
        if self.state != State::Pass || self.results >= all {
            return String::new();
        }
        format!(" ({} of {all})", self.results)
    }

    pub(crate) fn has_verdict(&self) -> bool {
        !matches!(self.state, State::Error | State::Running)
    }
}

/// Lists the run directories in a directory, newest first. Whatever else is there is left out,
/// links included. It takes no lock, so it disturbs neither a run nor another reader.
pub fn list(directory: &Path) -> anyhow::Result<Vec<OldRun>> {
    std::fs::read_dir(directory).with_context(|| format!("cannot read {}", directory.display()))?;
    Ok(list_all(&[directory.into()]))
}

/// The same for several directories, of which some may be missing.
pub(crate) fn list_all(directories: &[PathBuf]) -> Vec<OldRun> {
    let mut runs = read(directories.iter().flat_map(|directory| entries(directory)));
    runs.sort_by(|a, b| (b.started, &b.path).cmp(&(a.started, &a.path)));
    runs
}

/// Finds a run by its name, or by `latest`. The name is only compared with what the directory
/// lists, so it cannot lead out of it.
pub(crate) fn find(directory: &Path, name: &str) -> Option<OldRun> {
    let name = match name {
        LATEST => directory.join(LATEST).read_link().ok()?,
        _ => name.into(),
    };
    read(entries(directory).filter(|entry| entry.file_name() == name.as_os_str())).pop()
}

fn entries(directory: &Path) -> impl Iterator<Item = DirEntry> + use<> {
    std::fs::read_dir(directory).into_iter().flatten().flatten()
}

/// Reads those entries that are run directories.
fn read(entries: impl Iterator<Item = DirEntry>) -> Vec<OldRun> {
    // A run locks its directory, describes itself, stores its verdict and unlocks. Reading in this
    // order never mistakes one that begins or ends meanwhile for an error.
    let described = Vec::from_iter(entries.filter_map(|entry| description(&entry)));
    let locks = HeldLocks::read();
    let mut runs = Vec::new();
    for (path, info) in described {
        let Ok(started) = humantime::parse_rfc3339(&info.started) else { continue };
        let stored = verdict(&path.join("verdict.json"));
        let results = stored.as_ref().map_or(0, |stored| stored.guarantees.len());
        let state = match stored {
            Some(stored) => ExitCode::from(stored.verdict).into(),
            // The locks of other machines and containers are not listed.
            None if locks.include(&path) || is_open_elsewhere(&path) => State::Running,
            None => State::Error,
        };
        runs.push(OldRun { state, started, results, bytes: OnceLock::new(), path, info });
    }
    runs
}

/// Reads the description of a run directory. None if it is something else.
fn description(entry: &DirEntry) -> Option<(PathBuf, RunInfo)> {
    if !entry.file_type().is_ok_and(|kind| kind.is_dir()) {
        return None;
    }
    let path = entry.path();
    let info = RunInfo::read(&path).ok()?;
    // As `RunDirectory::create` names it.
    let is_named_by_us =
        entry.file_name().to_string_lossy().starts_with(&format!("{}-", info.workload));
    (is_named_by_us && path.join("workload.yaml").is_file()).then_some((path, info))
}

/// The parts of `verdict.json` that a list shows.
#[derive(Deserialize)]
struct Stored {
    verdict: Verdict,
    #[serde(default)]
    guarantees: Vec<IgnoredAny>,
}

fn verdict(path: &Path) -> Option<Stored> {
    serde_json::from_str(&read_text(path, RECORDED_MIB_MAX).ok()?).ok()
}

/// Returns the size of all files in a directory. Links are not followed.
fn size(directory: &Path) -> u64 {
    let entries = WalkDir::new(directory).into_iter().flatten().flat_map(|it| it.metadata());
    entries.filter(|entry| !entry.is_dir()).map(|file| file.len()).sum()
}

/// Which runs to remove. A run must meet all conditions.
#[derive(Clone, Copy, Debug, Default)]
pub struct Pruning {
    /// Keeps so many of the newest runs.
    pub keep: usize,
    /// Keeps runs that are younger.
    pub older_than: Duration,
    /// Only says what would be removed.
    pub is_dry: bool,
}

/// Removes old runs, and returns those that were removed. A run that is alive is kept.
pub fn prune(directory: &Path, pruning: &Pruning) -> anyhow::Result<Vec<OldRun>> {
    // The ledger of a killed run says what it left behind. It also knows runs that are alive where
    // the file system has no locks.
    let left = cleanup(directory)?;
    let needed = Vec::from_iter(left.repairs.iter().map(|it| &it.run).chain(&left.running));
    // A gate has its runs within its directory.
    let is_needed = |run: &OldRun| needed.iter().any(|path| path.starts_with(&run.path));
    let now = SystemTime::now();
    let is_old =
        |run: &OldRun| now.duration_since(run.started).is_ok_and(|age| age >= pruning.older_than);
    let mut runs = list(directory)?;
    let mut unwanted = runs.split_off(pruning.keep.min(runs.len()));
    unwanted.retain(|run| is_old(run) && !is_needed(run));
    let mut removed = Vec::new();
    for run in unwanted {
        // A harness holds the lock also after its verdict, while it writes its reports.
        let Some(_lock) = File::open(&run.path).ok().and_then(Lock::take) else { continue };
        // The caller shows its size, which cannot be measured later.
        run.bytes();
        if !pruning.is_dry {
            // Links within the directory are removed, not followed.
            std::fs::remove_dir_all(&run.path)
                .with_context(|| format!("cannot remove {}", run.path.display()))?;
        }
        removed.push(run);
    }
    if pruning.is_dry {
        return Ok(removed);
    }

    // Remove the link to the latest run if it now dangles.
    let latest = directory.join(LATEST);
    if latest.is_symlink() && !latest.exists() {
        let _ = std::fs::remove_file(latest);
    }
    Ok(removed)
}

/// Compresses the recorded files of a run, and removes the data of its nodes.
pub fn compress(directory: &Path) -> io::Result<()> {
    let mut files: Vec<_> =
        ["history.jsonl", "messages.jsonl"].map(|name| directory.join(name)).into();
    for dir in ["trace", "logs", logs::TIMES] {
        let entries = std::fs::read_dir(directory.join(dir)).into_iter().flatten().flatten();
        files.extend(entries.map(|entry| entry.path()));
    }
    for file in files.iter().filter(|file| file.is_file()) {
        compress_file(file)?;
    }
    match std::fs::remove_dir_all(directory.join("data")) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}

/// Replaces a file by its compressed form. At any moment, one of the two is complete.
fn compress_file(file: &Path) -> io::Result<()> {
    let name = file.as_os_str().to_string_lossy();
    let compressed = format!("{name}.gz");
    let partial = format!("{name}.gz.partial");
    let mut compressor = Compressor::new(File::create(&partial)?, Compression::Gzip);
    io::copy(&mut File::open(file)?, &mut compressor)?;
    compressor.finish()?.flush()?;
    std::fs::rename(partial, compressed)?;
    std::fs::remove_file(file)
}

#[cfg(test)]
mod tests {
    use faultline_base::run_directory::RunDirectory;
    use faultline_os::ledger::Ledger;

    use super::*;

    /// Writes a run directory that began at this time.
    fn run(directory: &Path, started: &str) -> RunDirectory {
        let run = RunDirectory::create(directory, "quick", 7).unwrap();
        let info = RunInfo { started: started.into(), ..RunInfo::sample("quick") };
        run.write_json("run.json", &info).unwrap();
        std::fs::write(run.file("workload.yaml"), "").unwrap();
        run
    }

    #[test]
    fn only_old_runs_of_ours_are_removed() {
        let place = tempfile::tempdir().unwrap();
        let directory = place.path().join("runs");
        let elsewhere =
            run(&place.path().join("other"), "2001-01-01T00:00:00Z").path().to_path_buf();
        let old = run(&directory, "2001-01-01T00:00:00Z").path().to_path_buf();
        let alive = run(&directory, "2002-01-01T00:00:00Z");
        let newer = run(&directory, "2003-01-01T00:00:00Z").path().to_path_buf();
        std::os::unix::fs::symlink(&elsewhere, directory.join("quick-link")).unwrap();
        std::os::unix::fs::symlink(&elsewhere, old.join("link")).unwrap();
        // Named like none of ours, and without a description.
        std::fs::rename(run(&directory, "2001-01-01T00:00:00Z").path(), directory.join("mine"))
            .unwrap();
        std::fs::create_dir(directory.join("quick-notes")).unwrap();

        assert_eq!(list(&directory).unwrap().len(), 3);
        let paths = |pruning: Pruning| -> Vec<PathBuf> {
            prune(&directory, &pruning).unwrap().into_iter().map(|run| run.path).collect()
        };
        let year = Duration::from_secs(365 * 24 * 3_600);
        assert!(paths(Pruning { older_than: 1_000 * year, ..Pruning::default() }).is_empty());
        let dry = Pruning { is_dry: true, ..Pruning::default() };
        assert_eq!(paths(dry), [newer.clone(), old.clone()]);
        assert_eq!(paths(Pruning { keep: 1, ..Pruning::default() }), std::slice::from_ref(&old));
        assert!(!old.exists() && newer.exists() && alive.path().exists() && elsewhere.exists());
        assert!(directory.join("mine").exists() && directory.join("quick-notes").exists());
    }

    #[test]
    fn listing_takes_no_lock_and_a_run_with_a_verdict_is_never_running() {
        let place = tempfile::tempdir().unwrap();
        let alive = run(place.path(), "2001-01-01T00:00:00Z");
        let path = alive.path().to_path_buf();
        assert_eq!(list(place.path()).unwrap()[0].state, State::Running);
        drop(alive);
        let listed = list(place.path()).unwrap();
        assert_eq!(listed[0].state, State::Error);

        let _lock = Lock::take(File::open(&path).unwrap()).expect("the list holds no lock");
        std::fs::write(path.join("verdict.json"), r#"{"verdict":"invalid"}"#).unwrap();
        assert_eq!(find(place.path(), LATEST).unwrap().state, State::Fail);
    }

    #[test]
    fn run_of_another_machine_has_not_ended_while_its_ledger_is_open() {
        let place = tempfile::tempdir().unwrap();
        let path = run(place.path(), "2001-01-01T00:00:00Z").path().to_path_buf();
        Ledger::create(&path).unwrap();
        assert_eq!(list(place.path()).unwrap()[0].state, State::Error);

        let ledger = path.join("ledger.jsonl");
        let text = std::fs::read_to_string(&ledger).unwrap();
        let text = text.replace(r#""place":""#, r#""place":"other "#);
        std::fs::write(&ledger, &text).unwrap();
        assert_eq!(list(place.path()).unwrap()[0].state, State::Running);
        std::fs::write(&ledger, text + "{\"closed\":{}}\n").unwrap();
        assert_eq!(list(place.path()).unwrap()[0].state, State::Error);
    }

    #[test]
    fn size_is_measured_on_demand_and_before_a_run_is_removed() {
        let place = tempfile::tempdir().unwrap();
        let path = run(place.path(), "2001-01-01T00:00:00Z").path().to_path_buf();
        let listed = list(place.path()).unwrap();
        std::fs::write(path.join("history.jsonl"), [0; 10_000]).unwrap();
        let bytes = listed[0].bytes();
        assert!(bytes > 10_000);
        assert_eq!(prune(place.path(), &Pruning::default()).unwrap()[0].bytes(), bytes);
    }

    #[test]
    fn packed_history_reads_like_the_plain_one() {
        let place = tempfile::tempdir().unwrap();
        let run = run(place.path(), "2001-01-01T00:00:00Z");
        let history = run.file("history.jsonl");
        let event = r#"{"index":0,"time":5,"process":0,"type":"invoke","f":"read","value":null}"#;
        std::fs::write(&history, format!("{event}\n")).unwrap();
        let trace =
            r#"{"node":"n1","incarnation":1,"seq":0,"time":0,"term":1,"event":"became_candidate"}"#;
        std::fs::write(run.trace("n1", 1), format!("{trace}\n")).unwrap();
        let traces = || checker::trace::read_dir(&run.traces(), &Default::default()).unwrap();
        let plain = traces();
        assert_eq!(plain.len(), 1);
        compress(run.path()).unwrap();
        assert!(!history.exists() && !run.path().join("data").exists());
        assert_eq!(checker::history::History::read(&history).unwrap().operations().len(), 1);
        assert_eq!(format!("{:?}", traces()), format!("{plain:?}"));
    }
}
