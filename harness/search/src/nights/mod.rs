//! Compares the failures of a merged result with those of earlier nights: `merge --earlier`.
//!
//! Each directory is reduced to a [`Night`], and the nights are read in the order of their dates.
//! They need no seeds in common, because only the fingerprints of failures are compared.

mod night;
#[cfg(test)]
mod tests;
mod track;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use anyhow::Context;
use checker::report::Warning;
use schemars::JsonSchema;
use serde::Serialize;

pub use self::night::{Night, Tested};
use self::track::Track;
use crate::campaign::{Group, is_campaign};
use crate::known::Known;
use crate::search::is_search;

/// So many nights have a column in the table of failures.
const COLUMNS_MAX: usize = 10;

/// A night in the table of failures.
#[derive(Clone, Debug)]
pub struct Column {
    pub tested: Tested,
    /// How many runs had a verdict. A search does not say.
    pub runs: Option<u64>,
}

/// The failures of a result and of the nights before it.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct Nights {
    /// The earlier results, the oldest first.
    pub nights: Vec<Tested>,
    /// The most urgent first.
    pub failures: Vec<Failure>,
    /// The latest nights, the oldest first. The last one is this result.
    #[serde(skip)]
    pub columns: Vec<Column>,
    /// Why some directories could not be read.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub unreadable: Vec<String>,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct Failure {
    /// What failed.
    pub fingerprint: String,
    /// The guarantees that have it in this result.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub guarantees: Vec<String>,
    /// How it compares with the earlier results.
    pub status: Status,
    /// Whether `--allow-known` or its gate accepts it.
    pub accepted: bool,
    /// How many runs had it in this result.
    pub runs: u64,
    /// How many runs had it in all results.
    pub all_runs: u64,
    /// How many runs had it in each of [`Nights::columns`].
    #[serde(skip)]
    pub by_night: Vec<u64>,
    /// For a warning: its message in one of the runs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub warning: Option<String>,
    /// The first result that had it.
    pub first: Tested,
    /// The last result that had it.
    pub last: Tested,
    /// How many runs of its workloads have passed since, on other builds.
    pub passes: u64,
    /// The command that repeats its latest run.
    pub command: String,
    /// The directory of that run, relative to this result.
    pub run: Option<PathBuf>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Status {
    /// No earlier night had it, and no line of `--allow-known` names it. Or it has spread to
    /// another guarantee.
    New,
    /// It had gone, and this result has it again.
    Returned,
    Known,
    /// This result lacks it, but too few runs have passed to say that it has gone.
    NotSeen,
    Gone,
}

/// The JSON of a summary, with the comparison if there is one.
#[derive(Serialize, JsonSchema)]
pub struct Compared<'a, Summary> {
    #[serde(flatten)]
    pub summary: &'a Summary,
    /// With `merge --earlier`: the comparison with earlier results.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub earlier: Option<&'a Nights>,
}

impl Failure {
    /// Whether a group of the summary has the same cause.
    pub fn is_about(&self, group: &Group) -> bool {
        let is_its_warning = |warning: &Warning| {
            name_of(warning) == self.fingerprint && warning.to_string() == group.cause
        };
        let is_same =
            self.fingerprint == group.cause || group.example.warnings.iter().any(is_its_warning);
        self.runs > 0 && is_same
    }
}

impl Nights {
    /// Compares a result with the earlier ones among `named`, or in these directories. Its own
    /// `shards` may be among them, and are left out. A missing or damaged result is only noted,
    /// because it says nothing about this one.
    pub fn read(tonight: &Night, named: &[PathBuf], shards: &[PathBuf], known: &Known) -> Self {
        let mut unreadable = Vec::new();
        let mut note = |error: anyhow::Error| unreadable.push(format!("{error:#}"));
        let found = named.iter().flat_map(|directory| results_in(directory).map_err(&mut note));
        let mut directories = BTreeSet::from_iter(found.flatten());
        let own = Vec::from_iter(shards.iter().filter_map(|shard| shard.canonicalize().ok()));
        directories.retain(|directory| *directory != tonight.directory && !own.contains(directory));
        let nights = directories
            .iter()
            .flat_map(|directory| Night::read(directory, known).map_err(&mut note));
        let mut nights = Vec::from_iter(nights.filter(|night| night.is_before(tonight)));
        nights.sort_by(|a, b| a.tested.started.cmp(&b.tested.started));
        Self { unreadable, ..Self::compare(&nights, tonight, known) }
    }

    fn compare(earlier: &[Night], tonight: &Night, known: &Known) -> Self {
        let mut tracks: BTreeMap<&str, Track<'_>> = BTreeMap::new();
        for night in earlier.iter().chain([tonight]) {
            rename(&mut tracks, night);
            for fingerprint in night.failures.keys() {
                tracks.entry(fingerprint).or_insert_with(|| Track::new(fingerprint, night));
            }
            tracks.values_mut().for_each(|track| track.add(night));
        }
        let latest = &earlier[earlier.len().saturating_sub(COLUMNS_MAX - 1)..];
        let latest = Vec::from_iter(latest.iter().chain([tonight]));
        let failures = tracks.values().map(|track| track.failure(tonight, &latest, known));
        let mut failures = Vec::from_iter(failures);
        failures.sort_by_key(|it| (it.status, it.accepted, std::cmp::Reverse(it.all_runs)));
        let nights = earlier.iter().map(|night| night.tested.clone()).collect();
        let columns = latest.iter().map(|night| night.column()).collect();
        Self { nights, failures, columns, unreadable: Vec::new() }
    }
}

/// Returns what stands for the fingerprint of a warning.
fn name_of(warning: &Warning) -> String {
    format!("warning: {}", warning.kind.name())
}

/// Gives a failure its more exact name, if only one failure of the night fits.
fn rename<'a>(tracks: &mut BTreeMap<&'a str, Track<'a>>, night: &'a Night) {
    for name in Vec::from_iter(tracks.keys().copied()) {
        if let [present] = night.failures_named(name)[..]
            && let Some(mut track) = tracks.remove(name)
        {
            track.fingerprint = present;
            tracks.entry(present).or_insert(track);
        }
    }
}

/// Returns the canonical path of a result, or those of the results in a directory.
fn results_in(directory: &Path) -> anyhow::Result<Vec<PathBuf>> {
    let is_result = |directory: &Path| is_campaign(directory) || is_search(directory);
    if is_result(directory) {
        return Ok(vec![directory.canonicalize()?]);
    }
    let entries = directory.read_dir().with_context(|| directory.display().to_string())?;
    let results = entries.flatten().map(|entry| entry.path()).filter(|it| is_result(it));
    Ok(results.flat_map(|result| result.canonicalize()).collect())
}
