//! The directories of campaigns, searches and audits: finds them, and reads their stored verdicts.

use std::cmp::Reverse;
use std::fs::File;
use std::io::{BufRead, BufReader, Read};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use checker::verdict::ExitCode;
use faultline_base::bounded_file::{MIB, RECORDED_MIB_MAX, read_text};
use faultline_base::lock::HeldLocks;
use faultline_search::campaign::{self, is_campaign};
use faultline_search::detection::Detection;
use faultline_search::runner::{Owner, RUNS};
use faultline_search::search::{self, is_search};
use serde::Deserialize;
use serde::de::DeserializeOwned;

use crate::gate::is_gate;
use crate::old_runs::{self, OldRun};
use crate::state::State;

/// How many levels below a directory are searched. Two find `campaign` and `nights/monday`.
const DEPTH_MAX: usize = 2;
/// The directory in which commands record runs by default. It may be a link to a larger disk.
pub(crate) const DEFAULT_RUNS: &str = "runs";

/// The directory of a command that executes many runs.
#[derive(Debug)]
pub(crate) struct OldArchive {
    /// Its path from the directory in which it was found.
    pub(crate) name: String,
    pub(crate) path: PathBuf,
    pub(crate) kind: Kind,
}

/// The command that has written an archive.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    Campaign,
    Search,
    Audit,
}

/// What an archive says about itself.
#[derive(Debug)]
pub(crate) struct Status {
    pub(crate) state: State,
    /// When its latest shard started, UTC.
    pub(crate) started: Option<String>,
}

/// Lists the archives in and below a directory with their status, newest first.
pub(crate) fn list(directory: &Path) -> Vec<(OldArchive, Status)> {
    let archives = find(directory);
    let locks = HeldLocks::read();
    let mut listed = Vec::new();
    for archive in archives {
        let status = archive.status(&locks);
        listed.push((archive, status));
    }
    listed.sort_by_key(|(archive, status)| (Reverse(status.started.clone()), archive.name.clone()));
    listed
}

/// Finds the archives below a directory, or the directory itself if it is one.
pub(crate) fn find(directory: &Path) -> Vec<OldArchive> {
    let Some(kind) = Kind::of(directory) else {
        let mut candidates = subdirectories(directory);
        let runs = directory.join(DEFAULT_RUNS);
        if runs.is_symlink() {
            candidates.push(runs);
        }
        return among(candidates, "", DEPTH_MAX);
    };
    let whole = directory.canonicalize().unwrap_or_default();
    let name = whole.file_name().unwrap_or_default().to_string_lossy().into_owned();
    vec![OldArchive { name, path: directory.into(), kind }]
}

impl OldArchive {
    /// Returns a gate as the campaign that has its runs.
    pub(crate) fn of_gate(gate: &OldRun) -> Self {
        Self { name: gate.name(), path: gate.path.clone(), kind: Kind::Campaign }
    }

    pub(crate) fn status(&self, locks: &HeldLocks) -> Status {
        let stored = self.kind.summary(&self.path).unwrap_or_default();
        // A command stores a preliminary verdict when it starts, in case it is killed.
        let state = if locks.include(&self.kind.owner().log(&self.path)) {
            State::Running
        } else {
            stored.exit_code().map_or(State::Error, State::from)
        };
        Status { state, started: stored.origins.into_iter().map(|it| it.started).max() }
    }

    /// Whether its log was written after its page, as it is when the command is killed.
    pub(crate) fn has_news_since_page(&self) -> bool {
        modified(&self.kind.owner().log(&self.path)) > modified(&self.path.join("report.html"))
    }

    /// Lists the runs that it has kept or still executes, newest first.
    pub(crate) fn runs(&self) -> Vec<OldRun> {
        old_runs::list_all(&self.entries())
    }

    /// Finds the run in `trials/ENTRY/NAME`.
    pub(crate) fn run(&self, entry: &str, name: &str) -> Option<OldRun> {
        let entries = self.entries();
        let entry = entries.iter().find(|path| path.file_name() == Some(entry.as_ref()))?;
        old_runs::find(entry, name)
    }

    /// Lists the directories that have the attempts of one run each.
    fn entries(&self) -> Vec<PathBuf> {
        let runs = self.path.join(RUNS);
        if runs.is_symlink() { Vec::new() } else { subdirectories(&runs) }
    }
}

impl Kind {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Campaign => "campaign",
            Self::Search => "search",
            Self::Audit => "audit",
        }
    }

    /// Other programs have a `trials.jsonl` too, so the names of files are not enough.
    fn of(directory: &Path) -> Option<Self> {
        let kind = Self::by_file_names(directory)?;
        (kind.has_log(directory) || kind.summary(directory).is_some()).then_some(kind)
    }

    fn by_file_names(directory: &Path) -> Option<Self> {
        if is_search(directory) {
            Some(Self::Search)
        } else if !is_campaign(directory) || is_gate(directory) {
            None
        } else if directory.join("audit.json").exists() {
            Some(Self::Audit)
        } else {
            Some(Self::Campaign)
        }
    }

    fn has_log(self, directory: &Path) -> bool {
        let Some(line) = first_line(&self.owner().log(directory)) else { return false };
        match self {
            Self::Campaign => campaign::Archive::can_begin_with(&line),
            Self::Search => search::Archive::can_begin_with(&line),
            // It has a summary from its start.
            Self::Audit => false,
        }
    }

    /// Reads the summary of a directory, if it has one with a verdict.
    fn summary(self, directory: &Path) -> Option<Summary> {
        let summary = match self {
            Self::Campaign => read(&directory.join("campaign.json")),
            Self::Search => read(&directory.join("search.json")),
            Self::Audit => summary_of_audit(&directory.join("audit.json")),
        };
        summary.filter(|summary| summary.exit_code().is_some())
    }

    fn owner(self) -> Owner {
        match self {
            Self::Campaign | Self::Audit => Owner::Campaign,
            Self::Search => Owner::Search,
        }
    }
}

/// The parts of `campaign.json`, `search.json` and `audit.json` that a list shows.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Summary {
    exit_code: Option<i32>,
    origins: Vec<Origin>,
    trials: Option<Counts>,
}

#[derive(Deserialize)]
struct Origin {
    started: String,
}

/// The numbers of a campaign's runs, by result.
#[derive(Deserialize)]
struct Counts {
    valid: u64,
    violation: u64,
    known: u64,
    undecided: u64,
    failed: u64,
    missing: u64,
}

impl Summary {
    fn exit_code(&self) -> Option<ExitCode> {
        match self.exit_code {
            Some(number) => ExitCode::ALL.into_iter().find(|code| *code as i32 == number),
            None => self.trials.as_ref().map(upgrade),
        }
    }
}

/// The first releases stored no exit code of a campaign. This is how they chose it.
fn upgrade(runs: &Counts) -> ExitCode {
    let has_pass = runs.valid > 0 || runs.known > 0;
    if runs.violation > 0 {
        ExitCode::Violation
    } else if runs.failed > 0 {
        ExitCode::RunFailed
    } else if runs.undecided > 0 || runs.missing > 0 || !has_pass {
        ExitCode::Undecided
    } else {
        ExitCode::Valid
    }
}

fn summary_of_audit(file: &Path) -> Option<Summary> {
    let mut summary: Summary = read(file)?;
    if summary.exit_code.is_none() {
        // Earlier releases stored neither an exit code nor whether they were interrupted.
        let code = read::<Detection>(file)?.exit_code().merge(ExitCode::Undecided);
        summary.exit_code = Some(code as i32);
    }
    Some(summary)
}

fn read<T: DeserializeOwned>(file: &Path) -> Option<T> {
    serde_json::from_str(&read_text(file, RECORDED_MIB_MAX).ok()?).ok()
}

fn first_line(file: &Path) -> Option<String> {
    BufReader::new(File::open(file).ok()?.take(MIB)).lines().next()?.ok()
}

fn modified(file: &Path) -> Option<SystemTime> {
    file.metadata().ok()?.modified().ok()
}

/// Finds the archives on `depth` levels, of which `directories` are the first. Their names begin
/// with `prefix`.
fn among(directories: Vec<PathBuf>, prefix: &str, depth: usize) -> Vec<OldArchive> {
    let mut found = Vec::new();
    for path in directories {
        let name = format!("{prefix}{}", path.file_name().unwrap_or_default().display());
        match Kind::of(&path) {
            Some(kind) => found.push(OldArchive { name, path, kind }),
            None if depth > 1 => {
                found.extend(among(subdirectories(&path), &format!("{name}/"), depth - 1));
            }
            None => {}
        }
    }
    found
}

/// Lists the directories in a directory. Links are left out, because they may lead anywhere.
fn subdirectories(directory: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(directory).into_iter().flatten().flatten();
    let directories = entries.filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()));
    directories.map(|entry| entry.path()).collect()
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use faultline_base::lock::Lock;

    use super::*;

    fn write(path: &Path, text: &str) {
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, text).unwrap();
    }

    fn write_campaign(directory: &Path) {
        write(&directory.join("trials.jsonl"), "");
        write(&directory.join("campaign.json"), r#"{"exit_code":0}"#);
    }

    fn names(directory: &Path) -> Vec<String> {
        list(directory).into_iter().map(|(archive, _)| archive.name).collect()
    }

    #[test]
    fn archives_are_found_two_levels_down_and_never_through_a_link() {
        let place = tempfile::tempdir().unwrap();
        let directory = place.path();
        for name in ["a", "nights/b", "too/far/down"] {
            write_campaign(&directory.join(name));
        }
        symlink(directory.join("a"), directory.join("link")).unwrap();
        assert_eq!(names(directory), ["a", "nights/b"]);
        assert_eq!(names(&directory.join("a")), ["a"]);
    }

    #[test]
    fn archives_are_found_in_a_linked_directory_of_runs() {
        let place = tempfile::tempdir().unwrap();
        let disk = tempfile::tempdir().unwrap();
        write_campaign(&disk.path().join("c"));
        symlink(disk.path(), place.path().join("runs")).unwrap();
        assert_eq!(names(place.path()), ["runs/c"]);
    }

    #[test]
    fn files_of_another_program_are_no_archive() {
        let place = tempfile::tempdir().unwrap();
        for file in ["a/trials.jsonl", "a/campaign.json", "b/search.jsonl", "b/search.json"] {
            write(&place.path().join(file), r#"{"loss":0.5}"#);
        }
        assert!(names(place.path()).is_empty());
    }

    #[test]
    fn audit_passes_only_if_it_has_stored_that() {
        let place = tempfile::tempdir().unwrap();
        let file = place.path().join("audit.json");
        let mut audit = serde_json::to_value(Detection::default()).unwrap();
        write(&place.path().join("trials.jsonl"), "");
        write(&file, &audit.to_string());
        assert_eq!(list(place.path())[0].1.state, State::Unknown);
        audit["exit_code"] = 0.into();
        write(&file, &audit.to_string());
        assert_eq!(list(place.path())[0].1.state, State::Pass);
    }

    #[test]
    fn state_is_the_stored_one_unless_the_campaign_is_running() {
        let place = tempfile::tempdir().unwrap();
        let log = place.path().join("trials.jsonl");
        write(&log, "{\"errors\":[]}\n");
        assert_eq!(list(place.path())[0].1.state, State::Error);
        let counts = r#""valid":0,"violation":0,"known":2,"undecided":0,"failed":0,"missing":0"#;
        write(&place.path().join("campaign.json"), &format!(r#"{{"trials":{{{counts}}}}}"#));
        assert_eq!(list(place.path())[0].1.state, State::Pass);
        write(&place.path().join("campaign.json"), r#"{"exit_code":3}"#);
        assert_eq!(list(place.path())[0].1.state, State::Unknown);
        let _lock = Lock::take(File::open(&log).unwrap()).unwrap();
        assert_eq!(list(place.path())[0].1.state, State::Running);
    }
}
