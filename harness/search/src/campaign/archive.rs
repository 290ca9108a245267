//! The directory of a campaign: the log of its runs, and the recordings that were kept.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};

use super::plan::CampaignPlan;
use super::record::{Record, RunOutcome};
use super::results::{Line, Results};
use crate::runner::{Log, Owner, Run, Store};

/// How many recordings are kept of the same failure, and in all. They bound the disk space.
const SAME_KEPT_MAX: usize = 5;
const KEPT_MAX: usize = 200;

/// A campaign directory that this process writes. Others are kept out by a lock.
#[derive(Debug)]
pub struct Archive {
    store: Store,
    results: Results,
    /// The number of kept recordings by cause.
    kept: BTreeMap<String, usize>,
}

impl Archive {
    /// Opens the directory of a campaign that goes on, or makes a new one. Removes the runs that
    /// a killed campaign left unfinished, and ends their processes.
    ///
    /// # Errors
    ///
    /// If another campaign is writing there, if the log cannot be read, or if the directory
    /// contains runs and `resumes` is false.
    pub fn open(folder: &Path, resumes: bool) -> anyhow::Result<Self> {
        let mut results = Results::default();
        let store = Store::open(folder, Owner::Campaign, |line| {
            results.add(line);
            Ok(())
        })?;
        ensure!(
            resumes || results.trials.is_empty(),
            "{} already has {} runs: continue with --resume {0}, or name another --out",
            folder.display(),
            results.trials.len()
        );
        let mut kept = BTreeMap::new();
        for record in results.trials.values().filter(|record| record.recording.is_some()) {
            *kept.entry(record.cause().to_string()).or_default() += 1;
        }
        store
            .keep_only(|name| results.trials.get(name).is_some_and(|it| it.recording.is_some()))?;
        Ok(Self { store, results, kept })
    }

    /// Returns the results so far.
    pub fn results(&self) -> &Results {
        &self.results
    }

    pub(super) fn runs_directory(&self) -> PathBuf {
        self.store.runs()
    }

    /// Records what the campaign is going to run.
    pub fn add_plan(&mut self, plan: CampaignPlan) -> anyhow::Result<()> {
        self.append(Line::Plan(plan))
    }

    /// Records a run. Its recording is kept if it did not pass and there is room.
    pub(super) fn add_run(&mut self, run: &Run) -> anyhow::Result<Record> {
        let mut record = Record::new(run);
        let same = self.kept.get(record.cause()).copied().unwrap_or_default();
        let all: usize = self.kept.values().sum();
        let keeps = record.outcome != RunOutcome::Valid && same < SAME_KEPT_MAX && all < KEPT_MAX;
        if keeps {
            *self.kept.entry(record.cause().to_string()).or_default() += 1;
        } else {
            record.recording = None;
        }
        // In this order, a kill in between leaves a folder too many, never a record without its
        // recording.
        self.append(Line::Trial(Box::new(record.clone())))?;
        if !keeps {
            run.discard().context("cannot remove a run directory")?;
        }
        Ok(record)
    }

    /// Adds the results of another campaign directory.
    pub fn merge(&mut self, other: &Path) -> anyhow::Result<()> {
        Results::read(other)?.lines().try_for_each(|line| self.append(line))
    }

    /// Writes a line, unless it says nothing new.
    fn append(&mut self, line: Line) -> anyhow::Result<()> {
        if self.results.add(line.clone()) { self.store.log.append(&line) } else { Ok(()) }
    }
}

/// Whether a folder is the directory of a campaign.
pub fn is_campaign(folder: &Path) -> bool {
    Log::path(folder).symlink_metadata().is_ok_and(|log| log.is_file())
}

impl Results {
    /// Reads the results of a campaign directory.
    pub fn read(folder: &Path) -> anyhow::Result<Self> {
        let mut results = Self::default();
        Log::read(&Log::path(folder), |line| {
            results.add(line);
            Ok(())
        })?;
        Ok(results)
    }
}

#[cfg(test)]
mod tests {
    use super::super::examples::record;
    use super::super::results::tests::plan;
    use super::*;

    #[test]
    fn log_that_was_cut_at_any_byte_goes_on_with_its_complete_lines() {
        let place = tempfile::tempdir().unwrap();
        let mut archive = Archive::open(place.path(), false).unwrap();
        archive.add_plan(plan(Some(2))).unwrap();
        let record = |seed| Line::Trial(Box::new(record(seed, RunOutcome::Valid, &[])));
        archive.append(record(1)).unwrap();
        archive.append(record(2)).unwrap();
        let whole = archive.results.clone();
        drop(archive);
        let path = Log::path(place.path());
        let text = std::fs::read(&path).unwrap();
        for length in 0..=text.len() {
            std::fs::write(&path, &text[..length]).unwrap();
            let mut archive = Archive::open(place.path(), true).unwrap();
            archive.add_plan(plan(Some(2))).unwrap();
            for seed in [1, 2] {
                let run = super::super::examples::record(seed, RunOutcome::Valid, &[]);
                if !archive.results.has(&run.plan) {
                    archive.append(record(seed)).unwrap();
                }
            }
            drop(archive);
            assert_eq!(Results::read(place.path()).unwrap(), whole, "cut at {length}");
        }
    }

    #[test]
    fn directory_in_use_or_with_other_trials_is_refused() {
        let place = tempfile::tempdir().unwrap();
        let mut archive = Archive::open(place.path(), false).unwrap();
        let refusal = |resumes| Archive::open(place.path(), resumes).unwrap_err().to_string();
        assert!(refusal(true).contains("another campaign"), "{}", refusal(true));
        archive.append(Line::Trial(Box::new(record(1, RunOutcome::Valid, &[])))).unwrap();
        drop(archive);
        assert!(refusal(false).contains("--resume"), "{}", refusal(false));
        std::fs::write(Log::path(place.path()), "{}\n").unwrap();
        assert!(refusal(true).ends_with("trials.jsonl:1"), "{}", refusal(true));
    }
}
