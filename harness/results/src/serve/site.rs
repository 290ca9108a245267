//! What each address shows.
//!
//! Below `runs/`, `campaigns/` and `searches/`, addresses are the paths of the files. So the links
//! of a stored page lead to the same pages as they do on disk.

use std::path::{Path, PathBuf};

use axum::http::{StatusCode, header};
use axum::response::{Html, IntoResponse, Redirect, Response};
use checker::input::InputLimits;
use faultline_base::lock::HeldLocks;
use faultline_base::sanitize;
use faultline_search::runner::{FINDINGS, RUNS};

use super::files;
use crate::old_archives::{self, DEFAULT_RUNS, Kind, OldArchive};
use crate::old_runs::{self, OldRun};
use crate::report::served::{Filter, Navigation};
use crate::report::{self, served};
use crate::state::State;

/// Larger histories have no page here, unless one is stored. `faultline report` writes one.
const HISTORY_BYTES_MAX: u64 = 1 << 30;

/// The served directory, as one request sees it.
#[derive(Clone)]
pub(super) struct Site {
    directory: PathBuf,
    /// The path of the request, still encoded.
    address: String,
}

/// Why a request has no page.
pub(super) enum Failure {
    Absent,
    /// The address of a directory lacks its last slash, without which its links would be wrong.
    NoSlash,
    Unreadable(anyhow::Error),
}

impl<E: Into<anyhow::Error>> From<E> for Failure {
    fn from(error: E) -> Self {
        Self::Unreadable(error.into())
    }
}

impl Site {
    pub(super) fn new(directory: &Path, address: &str) -> Self {
        Self { directory: directory.into(), address: address.into() }
    }

    /// Lists the runs that belong to no campaign or search, newest first.
    pub(super) fn runs(&self) -> Vec<OldRun> {
        old_runs::list_all(&self.places_of_runs())
    }

    pub(super) fn list(&self, filter: &Filter) -> Response {
        let archives = old_archives::list(&self.directory);
        Html(served::list(&archives, &self.runs(), filter)).into_response()
    }

    /// Compares two runs. With any other selection, it lets the reader choose them.
    pub(super) fn comparison(&self, names: &[String]) -> Result<Response, Failure> {
        let mut chosen = Vec::new();
        for name in names {
            chosen.push(self.run(name)?);
        }
        let page = match chosen.as_slice() {
            [first, second] if served::can_compare(first, second) => {
                files::refuse_links(&first.path)?;
                files::refuse_links(&second.path)?;
                served::comparison([first, second], &limits())?
            }
            _ => served::choice(&self.runs(), &chosen),
        };
        Ok(page_with(&self.navigation(), &page))
    }

    /// Shows the page or a file of a run. `path` begins with its name.
    pub(super) fn in_run(&self, path: &str) -> Result<Response, Failure> {
        let parts = Vec::from_iter(path.split('/'));
        let run = self.run(parts[0])?;
        let [_, RUNS, entry, name, rest @ ..] = &parts[..] else {
            return part_of_run(&run, &parts[1..], self.navigation());
        };
        let of_gate = OldArchive::of_gate(&run).run(entry, name).ok_or(Failure::Absent)?;
        part_of_run(&of_gate, rest, self.navigation().within_gate(&run.name()))
    }

    /// Shows a page or a file of a campaign or search. `path` begins with its name.
    pub(super) fn in_archive(&self, path: &str) -> Result<Response, Failure> {
        let parts = Vec::from_iter(path.split('/'));
        for archive in old_archives::find(&self.directory) {
            let name = Vec::from_iter(archive.name.split('/'));
            if let Some(rest) = parts.strip_prefix(name.as_slice()) {
                return part_of_archive(&archive, rest, self.navigation().within(&archive));
            }
        }
        Err(Failure::Absent)
    }

    pub(super) fn explain(&self, failure: Failure) -> Response {
        let (status, page) = match failure {
            Failure::NoSlash => {
                let name = self.address.rsplit('/').next().unwrap_or_default();
                return Redirect::temporary(&format!("./{name}/")).into_response();
            }
            Failure::Absent => {
                let text = "There is no such result or file. It may have been removed.";
                (StatusCode::NOT_FOUND, served::notice("Not found", text))
            }
            Failure::Unreadable(error) => {
                let text = sanitize::line(&format!("{error:#}"));
                (StatusCode::INTERNAL_SERVER_ERROR, served::notice("This cannot be shown", &text))
            }
        };
        (status, page_with(&self.navigation(), &page)).into_response()
    }

    /// The directory may be one of runs, or that of a project, in which commands create `runs`.
    fn places_of_runs(&self) -> [PathBuf; 2] {
        [self.directory.join(DEFAULT_RUNS), self.directory.clone()]
    }

    fn run(&self, name: &str) -> Result<OldRun, Failure> {
        let places = self.places_of_runs();
        places.iter().find_map(|place| old_runs::find(place, name)).ok_or(Failure::Absent)
    }

    fn navigation(&self) -> Navigation {
        Navigation::from_address(&self.address)
    }
}

fn part_of_run(run: &OldRun, parts: &[&str], navigation: Navigation) -> Result<Response, Failure> {
    files::refuse_links(&run.path)?;
    match parts {
        [] => Err(Failure::NoSlash),
        ["" | "report.html"] => Ok(page_with(&navigation.at(&run.name()), &page_of_run(run)?)),
        [directory, file] => {
            let text = files::text(&run.path, directory, file)?.ok_or(Failure::Absent)?;
            Ok(text.into_response())
        }
        _ => Err(Failure::Absent),
    }
}

/// Returns the stored page of a run. It is built from the stored verdict if the run has none, or
/// if it has the script of another release, which the browser would refuse to run.
fn page_of_run(run: &OldRun) -> anyhow::Result<String> {
    match files::page(&run.path) {
        Some(page) if run.has_verdict() && served::has_our_script(&page) => Ok(page),
        _ => report::run_page(run, &limits()),
    }
}

fn part_of_archive(
    archive: &OldArchive,
    parts: &[&str],
    navigation: Navigation,
) -> Result<Response, Failure> {
    match parts {
        [] | [RUNS] => Err(Failure::NoSlash),
        ["" | "report.html"] => Ok(page_with(&navigation, &page_of_archive(archive))),
        [RUNS, ""] => {
            let state = archive.status(&HeldLocks::read()).state;
            Ok(page_with(&navigation, &served::kept_runs(archive, state)))
        }
        [RUNS, entry, name, rest @ ..] => {
            let run = archive.run(entry, name).ok_or(Failure::Absent)?;
            part_of_run(&run, rest, navigation)
        }
        [FINDINGS, file] if archive.kind == Kind::Search => {
            let bytes = files::finding(&archive.path, file)?.ok_or(Failure::Absent)?;
            Ok(([(header::CONTENT_DISPOSITION, "attachment")], bytes).into_response())
        }
        _ => Err(Failure::Absent),
    }
}

/// Returns the stored page of an archive, unless it is out of date.
fn page_of_archive(archive: &OldArchive) -> String {
    let state = archive.status(&HeldLocks::read()).state;
    match files::page(&archive.path) {
        Some(page) if is_page_current(archive, state) => page,
        _ => served::archive_without_page(archive, state),
    }
}

fn is_page_current(archive: &OldArchive, state: State) -> bool {
    match state {
        State::Running => false,
        // A killed command leaves the page from its start, which lacks the violations since.
        State::Unknown | State::Error => !archive.has_news_since_page(),
        // A copy or a download gives files new times in any order, which must not hide a verdict.
        State::Pass | State::Fail => true,
    }
}

fn page_with(navigation: &Navigation, page: &str) -> Response {
    Html(navigation.added_to(page)).into_response()
}

fn limits() -> InputLimits {
    let mut limits = InputLimits::default();
    limits.bytes = HISTORY_BYTES_MAX;
    limits.bytes_in_memory = HISTORY_BYTES_MAX;
    limits
}

#[cfg(test)]
mod tests {
    use std::fs::{self, File};
    use std::time::SystemTime;

    use super::*;

    #[test]
    fn preliminary_page_of_a_killed_campaign_is_not_shown() {
        let place = tempfile::tempdir().unwrap();
        let summary = place.path().join("campaign.json");
        let page = place.path().join("report.html");
        fs::write(place.path().join("trials.jsonl"), "").unwrap();
        fs::write(&summary, r#"{"exit_code":3}"#).unwrap();
        fs::write(&page, "stored").unwrap();
        let archive = old_archives::find(place.path()).remove(0);
        assert_eq!(page_of_archive(&archive), "stored");

        File::open(&page).unwrap().set_modified(SystemTime::UNIX_EPOCH).unwrap();
        assert!(page_of_archive(&archive).contains("<code>faultline report "));
        fs::write(&summary, r#"{"exit_code":1}"#).unwrap();
        assert_eq!(page_of_archive(&archive), "stored");
    }
}
