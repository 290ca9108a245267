//! Compares the failures of a merged result with those of earlier nights: `merge --earlier`.
//!
//! Each directory is reduced to a [`Night`], and the nights are read in the order of their dates.
//! They need no seeds in common, because only the fingerprints of failures are compared.

mod night;
#[cfg(test)]
mod tests;
mod track;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::Context;
use checker::report::as_released;
use serde::Serialize;

pub use self::night::{Night, Tested};
use self::track::Track;
use crate::campaign::{Known, is_campaign};
use crate::search::is_search;

/// The failures of a result and of the nights before it.
#[derive(Clone, Debug, Serialize)]
pub struct Nights {
    /// The earlier results, the oldest first.
    pub nights: Vec<Tested>,
    /// The most urgent first.
    pub failures: Vec<Failure>,
    /// Why some directories could not be read.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub unreadable: Vec<String>,
}

#[derive(Clone, Debug, Serialize)]
pub struct Failure {
    pub fingerprint: String,
    pub status: Status,
    /// Whether `--allow-known` accepts it.
    pub accepted: bool,
    /// How many runs had it in this result, and in all.
    pub runs: u64,
    pub all_runs: u64,
    /// The first and the last result that had it.
    pub first: Tested,
    pub last: Tested,
    /// How many runs of its workloads have passed since, on other builds.
    pub passes: u64,
    /// The command that repeats its latest run.
    pub command: String,
    /// The directory of that run, relative to this result.
    pub run: Option<PathBuf>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Status {
    /// No earlier night had it, and no line of `--allow-known` names it.
    New,
    /// It had gone, and this result has it again.
    Returned,
    Known,
    /// This result lacks it, but too few runs have passed to say that it has gone.
    NotSeen,
    Gone,
}

/// The JSON of a summary, with the comparison if there is one.
#[derive(Serialize)]
pub struct Compared<'a, Summary> {
    #[serde(flatten)]
    pub summary: &'a Summary,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub earlier: Option<&'a Nights>,
}

impl Nights {
    /// Compares a result with the earlier ones among `named`, or in these directories. Its own
    /// `shards` may be among them, and are left out.
    ///
    /// # Errors
    ///
    /// If one of `named` is no directory. A damaged result is only noted, because it says nothing
    /// about this one.
    pub fn read(
        tonight: Night,
        (named, shards): (&[PathBuf], &[PathBuf]),
        known: &Known,
    ) -> anyhow::Result<Self> {
        let mut folders = results_among(named)?;
        let own = Vec::from_iter(shards.iter().filter_map(|shard| shard.canonicalize().ok()));
        folders.retain(|folder| *folder != tonight.folder && !own.contains(folder));
        let (mut nights, mut unreadable) = (Vec::new(), Vec::new());
        for folder in folders {
            match Night::read(&folder, known) {
                Ok(night) if night.is_before(&tonight) => nights.push(night),
                Ok(_) => {}
                Err(error) => unreadable.push(format!("{error:#}")),
            }
        }
        nights.sort_by(|a, b| a.tested.started.cmp(&b.tested.started));
        Ok(Self { unreadable, ..Self::compare(&nights, &tonight, known) })
    }

    fn compare(earlier: &[Night], tonight: &Night, known: &Known) -> Self {
        let mut tracks: BTreeMap<&str, Track<'_>> = BTreeMap::new();
        for night in earlier.iter().chain([tonight]) {
            for fingerprint in night.failures.keys() {
                // An older Faultline wrote a crash without its signature. That one has not gone.
                let general = as_released(fingerprint);
                if general != fingerprint && !night.failures.contains_key(general) {
                    tracks.remove(general);
                }
                tracks.entry(fingerprint).or_insert_with(|| Track::new(fingerprint, night));
            }
            tracks.values_mut().for_each(|track| track.add(night));
        }
        let mut failures = Vec::from_iter(tracks.values().map(|it| it.failure(tonight, known)));
        failures.sort_by_key(|it| (it.status, it.accepted, std::cmp::Reverse(it.all_runs)));
        let nights = earlier.iter().map(|night| night.tested.clone()).collect();
        Self { nights, failures, unreadable: Vec::new() }
    }
}

/// Returns the directories with results: those that are named, or those in them.
fn results_among(named: &[PathBuf]) -> anyhow::Result<Vec<PathBuf>> {
    let is_result = |folder: &Path| is_campaign(folder) || is_search(folder);
    let mut folders = Vec::new();
    for folder in named {
        let unreadable = || format!("cannot read --earlier {}", folder.display());
        let entries = folder.read_dir().with_context(unreadable)?.flatten().map(|it| it.path());
        match is_result(folder) {
            true => folders.push(folder.canonicalize()?),
            false => {
                folders.extend(entries.filter(|it| is_result(it)).flat_map(|it| it.canonicalize()))
            }
        }
    }
    folders.sort();
    folders.dedup();
    Ok(folders)
}
