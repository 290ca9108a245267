//! The directory of a campaign or search: a log of all runs, and the files of some.
//!
//! All results are a fold over the log, so resuming and merging both replay its lines.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use anyhow::{Context, bail, ensure};
use faultline_base::output_file::{self, LineFile};
use faultline_base::run_directory;
use serde::Serialize;
use walkdir::{DirEntry, WalkDir};

use super::log::Log;
use super::process::remove_killed_run;

/// The directory of the runs.
pub const RUNS: &str = run_directory::TRIALS;
/// The directory of a search with the workload and the bundle of each finding.
pub const FINDINGS: &str = "findings";
/// The directory of a run with the disks of its nodes. Those of one etcd cluster take 400 MB.
pub(crate) const DATA: &str = "data";

/// What writes an archive. Each has its own format of lines.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Owner {
    Campaign,
    Search,
}

impl Owner {
    /// Returns the path of its log, which it locks while it runs.
    pub fn log(self, directory: &Path) -> PathBuf {
        directory.join(if self == Self::Campaign { "trials.jsonl" } else { "search.jsonl" })
    }

    /// Makes a directory that of this owner, by creating its log. Fails if it has a file that the
    /// owner would replace, and has not written.
    pub fn claim(self, directory: &Path) -> anyhow::Result<()> {
        let name = directory.display();
        let other = if self == Self::Search { Self::Campaign } else { Self::Search };
        ensure!(
            !other.log(directory).exists(),
            "{name} has a {}: name another --out",
            other.name()
        );
        if self.log(directory).exists() {
            return Ok(());
        }
        if let Some(path) =
            self.files().iter().map(|it| directory.join(it)).find(|it| is_in_use(it))
        {
            let owner = self.name();
            bail!(
                "{} belongs to no {owner}, and would be replaced: name another --out",
                path.display()
            );
        }
        let created = std::fs::create_dir_all(directory)
            .and_then(|()| LineFile::append(&self.log(directory)));
        created.map(drop).with_context(|| format!("cannot write to {name}"))
    }

    /// Whether a directory has a log with a line in it.
    pub fn has_begun(self, directory: &Path) -> bool {
        self.log(directory).metadata().is_ok_and(|log| log.len() > 0)
    }

    /// Lists what it writes beside its log. An audit has the log of a campaign.
    fn files(self) -> &'static [&'static str] {
        match self {
            Self::Campaign => {
                &[RUNS, "report.html", "summary.md", "campaign.json", "junit.xml", "audit.json"]
            }
            Self::Search => &[RUNS, "report.html", "summary.md", "search.json", FINDINGS],
        }
    }

    fn name(self) -> &'static str {
        if self == Self::Campaign { "campaign" } else { "search" }
    }
}

/// What the lines of a log add up to.
pub trait Contents: Default {
    const OWNER: Owner;

    /// Adds a line that may come from anybody. Returns false if it says nothing new.
    fn add_line(&mut self, line: &str) -> anyhow::Result<bool>;

    /// Describes the results that only a resumed run may add to, if there are any.
    fn results(&self) -> Option<String>;

    /// Returns the names of the directories in `trials` that the lines refer to.
    fn kept(&self) -> BTreeSet<PathBuf>;

    /// Whether the next run starts from nothing.
    fn is_obsolete(&self) -> bool {
        false
    }
}

/// A directory that this process writes. Others are kept out by a lock.
#[derive(Debug)]
pub struct Archive<C> {
    directory: PathBuf,
    log: Log,
    pub(crate) state: C,
}

impl<C: Contents> Archive<C> {
    /// Opens or creates a directory. Removes the runs that a killed process left unfinished, and
    /// ends their processes.
    ///
    /// # Errors
    ///
    /// If another process is writing there, if the directory has other files or an unreadable log,
    /// or if it has results and `resumes` is false.
    pub fn open(directory: &Path, resumes: bool) -> anyhow::Result<Self> {
        C::OWNER.claim(directory)?;
        let name = directory.display();
        let mut state = C::default();
        let replay = |line: &str| state.add_line(line).map(drop);
        let mut log = Log::open(&C::OWNER.log(directory), C::OWNER.name(), replay)?;
        if !resumes && let Some(results) = state.results() {
            bail!(
                "{name} already has {results}: continue with --resume {name}, or name another --out"
            );
        }
        if state.is_obsolete() {
            log.clear()?;
            state = C::default();
        }
        let archive = Self { directory: directory.into(), log, state };
        archive.remove_unfinished().with_context(|| format!("cannot write to {name}"))?;
        Ok(archive)
    }

    /// Whether its log could begin with this line.
    pub fn can_begin_with(line: &str) -> bool {
        C::default().add_line(line).is_ok()
    }

    pub fn directory(&self) -> &Path {
        &self.directory
    }

    pub(crate) fn runs_directory(&self) -> PathBuf {
        self.directory.join(RUNS)
    }

    /// Writes a line, unless it says nothing new. Remove the files of its run only afterwards: a
    /// kill then leaves a directory too many, never a line without its directory.
    pub(crate) fn append(&mut self, line: &impl Serialize) -> anyhow::Result<()> {
        self.append_text(&serde_json::to_string(line)?)
    }

    /// Adds the lines of another directory, if all of them are valid and their sum `fits` ours.
    pub(crate) fn append_all(
        &mut self,
        other: &Path,
        fits: fn(&C, &C) -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        let log = C::OWNER.log(other);
        // Validate all lines on a scratch state first, so that a bad log changes nothing.
        let mut scratch = C::default();
        Log::read(&log, |line| scratch.add_line(line).map(drop))?;
        fits(&self.state, &scratch).with_context(|| log.display().to_string())?;
        Log::read(&log, |line| self.append_text(line))
    }

    fn append_text(&mut self, line: &str) -> anyhow::Result<()> {
        if self.state.add_line(line)? { self.log.append(line) } else { Ok(()) }
    }

    fn remove_unfinished(&self) -> anyhow::Result<()> {
        let runs = self.runs_directory();
        let kept = self.state.kept();
        std::fs::create_dir_all(&runs)?;
        for entry in std::fs::read_dir(runs)?.flatten() {
            if entry.file_type()?.is_dir() && !kept.contains(Path::new(&entry.file_name())) {
                remove_killed_run(&entry.path())?;
            }
        }
        Ok(())
    }
}

/// Copies a run directory, or a directory of them, without the disks of nodes and without links.
pub(crate) fn copy_runs(from: &Path, to: &Path) -> anyhow::Result<()> {
    for entry in WalkDir::new(from).into_iter().filter_entry(|entry| !is_data_of_run(entry)) {
        let entry = entry?;
        let copy = to.join(entry.path().strip_prefix(from)?);
        let unwritable = || format!("cannot write {}", copy.display());
        if entry.depth() == 0 || entry.file_type().is_dir() {
            output_file::ensure_directory(&copy).with_context(unwritable)?;
        } else if entry.file_type().is_file() {
            std::fs::copy(entry.path(), &copy).with_context(unwritable)?;
        }
    }
    Ok(())
}

/// Whether something other than an empty directory has a path.
fn is_in_use(path: &Path) -> bool {
    path.symlink_metadata().is_ok() && !path.read_dir().is_ok_and(|mut it| it.next().is_none())
}

fn is_data_of_run(entry: &DirEntry) -> bool {
    entry.file_name() == DATA && entry.path().with_file_name("run.json").exists()
}

#[cfg(test)]
mod tests {
    use std::ffi::OsStr;
    use std::os::unix::ffi::OsStrExt;

    use super::*;

    #[test]
    fn copy_of_runs_has_files_of_any_name_but_no_disks_and_no_links() {
        let place = tempfile::tempdir().unwrap();
        let [from, to] = ["from", "to"].map(|name| place.path().join(name));
        let log = Path::new("run/logs/data").join(OsStr::from_bytes(b"\xff.log"));
        for file in [&log, Path::new("run/run.json"), Path::new("run/data/disk")] {
            std::fs::create_dir_all(from.join(file).parent().unwrap()).unwrap();
            std::fs::write(from.join(file), "a").unwrap();
        }
        std::os::unix::fs::symlink("run", from.join("latest")).unwrap();

        copy_runs(&from, &to).unwrap();
        assert_eq!(std::fs::read(to.join(log)).unwrap(), b"a");
        assert!(!to.join("run/data").exists() && !to.join("latest").exists());
    }
}
