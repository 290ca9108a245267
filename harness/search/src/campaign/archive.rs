//! What a campaign keeps in its archive.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use anyhow::Context;

use super::known::Known;
use super::plan::CampaignPlan;
use super::record::{Record, RunOutcome};
use super::results::{Line, Results};
use crate::runner::{self, Contents, Log, Owner, Run};

/// How many run directories are kept of the same failure, and in all. They bound the disk space.
const SAME_KEPT_MAX: usize = 5;
const KEPT_MAX: usize = 200;

/// The directory of a campaign.
pub type Archive = runner::Archive<Results>;

impl Contents for Results {
    const OWNER: Owner = Owner::Campaign;

    fn add_line(&mut self, line: &str) -> anyhow::Result<bool> {
        Ok(self.add(serde_json::from_str(line)?))
    }

    fn results(&self) -> Option<String> {
        (!self.trials.is_empty()).then(|| format!("{} runs", self.trials.len()))
    }

    fn kept(&self) -> BTreeSet<PathBuf> {
        self.kept.iter().map(PathBuf::from).collect()
    }
}

impl Archive {
    /// Returns the results so far.
    pub fn results(&self) -> &Results {
        &self.state
    }

    /// Records what the campaign is going to run.
    pub fn add_plan(&mut self, plan: CampaignPlan) -> anyhow::Result<()> {
        self.append(&Line::Plan(plan))
    }

    /// Records a run. Its directory is kept if an attempt did not pass and there is room.
    pub(super) fn add_run(&mut self, run: &Run, known: &Known) -> anyhow::Result<Record> {
        let mut record = Record::new(run);
        let keeps = (record.outcome != RunOutcome::Valid || record.is_flaky())
            && self.state.has_room_for(&record, known);
        record.recording.take_if(|_| !keeps);
        self.append(&Line::Trial(Box::new(record.clone())))?;
        run.note_logs(self.folder());
        if !keeps {
            run.discard().context("cannot remove a run directory")?;
        }
        Ok(record)
    }

    /// Adds the results of another campaign directory.
    pub fn merge(&mut self, other: &Path) -> anyhow::Result<()> {
        self.append_all(other)
    }
}

/// Whether a folder is the directory of a campaign.
pub fn is_campaign(folder: &Path) -> bool {
    Owner::Campaign.log(folder).symlink_metadata().is_ok_and(|log| log.is_file())
}

impl Results {
    /// Reads the results of a campaign directory.
    pub fn read(folder: &Path) -> anyhow::Result<Self> {
        let mut results = Self::default();
        Log::read(&Owner::Campaign.log(folder), |line| results.add_line(line).map(drop))?;
        Ok(results)
    }

    /// Runs with a known violation do not use up the room of one that also has a new violation.
    fn has_room_for(&self, record: &Record, known: &Known) -> bool {
        let failure = |it: &Record| (it.outcome, known.new_first(it).cause().to_string());
        let kept = self.kept.iter().filter_map(|id| self.trials.get(id));
        self.kept.len() < KEPT_MAX
            && kept.filter(|it| failure(it) == failure(record)).count() < SAME_KEPT_MAX
    }
}

#[cfg(test)]
mod tests {
    use super::super::examples::{record, results};
    use super::super::results::tests::plan;
    use super::*;

    #[test]
    fn run_with_a_new_violation_after_a_known_one_is_kept() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, "linearizable: stale read").unwrap();
        let known = Known::read(file.path()).unwrap();
        let old = |seed| record(seed, RunOutcome::Violation, &["linearizable: stale read"]);
        let mut results = results((0..SAME_KEPT_MAX as u64).map(old));
        results.kept = results.trials.keys().cloned().collect();
        assert!(!results.has_room_for(&old(9), &known));
        let new = record(9, RunOutcome::Violation, &["linearizable: stale read", "recovery"]);
        assert!(results.has_room_for(&new, &known));
    }

    #[test]
    fn log_that_was_cut_at_any_byte_goes_on_with_its_complete_lines() {
        let place = tempfile::tempdir().unwrap();
        let mut archive = Archive::open(place.path(), false).unwrap();
        archive.add_plan(plan(Some(2))).unwrap();
        let record = |seed| Line::Trial(Box::new(record(seed, RunOutcome::Valid, &[])));
        archive.append(&record(1)).unwrap();
        archive.append(&record(2)).unwrap();
        let whole = archive.state.clone();
        drop(archive);
        let path = Owner::Campaign.log(place.path());
        let text = std::fs::read(&path).unwrap();
        for length in 0..=text.len() {
            std::fs::write(&path, &text[..length]).unwrap();
            let mut archive = Archive::open(place.path(), true).unwrap();
            archive.add_plan(plan(Some(2))).unwrap();
            for seed in [1, 2] {
                let run = super::super::examples::record(seed, RunOutcome::Valid, &[]);
                if !archive.state.has(&run.plan) {
                    archive.append(&record(seed)).unwrap();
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
        archive.append(&Line::Trial(Box::new(record(1, RunOutcome::Valid, &[])))).unwrap();
        drop(archive);
        assert!(refusal(false).contains("--resume"), "{}", refusal(false));
        std::fs::write(Owner::Campaign.log(place.path()), "{}\n").unwrap();
        assert!(refusal(true).ends_with("trials.jsonl:1"), "{}", refusal(true));
    }
}
