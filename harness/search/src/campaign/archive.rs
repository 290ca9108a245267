//! The directory of a campaign: the log of its trials, and the recordings that were kept.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::Write;
use std::path::{Path, PathBuf};

use anyhow::{Context, bail, ensure};
use faultline_base::bounded_file::read_text;
use faultline_base::lock::Lock;
use faultline_os::ledger::cleanup;

use super::plan::CampaignPlan;
use super::record::{TrialOutcome, TrialRecord};
use super::results::{Line, Results};
use super::trial::Trial;

/// The log: a line for each plan and each trial.
const LOG: &str = "trials.jsonl";
/// The folder of the trials.
pub const TRIALS: &str = "trials";
/// The largest log that is read, in MiB: some two million trials.
const LOG_MIB_MAX: u64 = 1024;
/// How many recordings are kept of the same failure, and in all. They bound the disk space.
const SAME_KEPT_MAX: usize = 5;
const KEPT_MAX: usize = 200;

/// A campaign directory that this process writes. Others are kept out by a lock.
#[derive(Debug)]
pub struct Archive {
    folder: PathBuf,
    log: File,
    _lock: Lock,
    results: Results,
    /// The number of kept recordings by cause.
    kept: BTreeMap<String, usize>,
}

impl Archive {
    /// Opens the directory of a campaign that goes on, or makes a new one. Removes the trials that
    /// a killed campaign left unfinished, and ends their processes.
    ///
    /// # Errors
    ///
    /// If another campaign is writing there, if the log cannot be read, or if the directory has
    /// trials already and `resumes` is false.
    pub fn open(folder: &Path, resumes: bool) -> anyhow::Result<Self> {
        let unwritable = || format!("cannot write to {}", folder.display());
        std::fs::create_dir_all(folder.join(TRIALS)).with_context(unwritable)?;
        let path = folder.join(LOG);
        let log = File::options().append(true).create(true).open(&path).with_context(unwritable)?;
        let Some(lock) = Lock::take(log.try_clone()?) else {
            bail!("another campaign is writing to {}", folder.display());
        };
        let (results, length) = read(&path)?;
        ensure!(
            resumes || results.trials.is_empty(),
            "{} already has {} runs: continue with --resume {0}, or name another --out",
            folder.display(),
            results.trials.len()
        );
        // A line that was torn by a kill would swallow the next one.
        log.set_len(length).with_context(unwritable)?;
        let mut kept = BTreeMap::new();
        for record in results.trials.values().filter(|record| record.recording.is_some()) {
            *kept.entry(record.cause().to_string()).or_default() += 1;
        }
        let archive = Self { folder: folder.into(), log, _lock: lock, results, kept };
        archive.remove_unfinished()?;
        Ok(archive)
    }

    /// Returns the results so far.
    pub fn results(&self) -> &Results {
        &self.results
    }

    /// Records what the campaign is going to run.
    pub fn add_plan(&mut self, plan: CampaignPlan) -> anyhow::Result<()> {
        self.append(Line::Plan(plan))
    }

    /// Records a trial. Its recording is kept if it did not pass and there is room.
    pub fn add_trial(&mut self, trial: &Trial) -> anyhow::Result<TrialRecord> {
        let mut record = TrialRecord::new(trial);
        let same = self.kept.get(record.cause()).copied().unwrap_or_default();
        let all: usize = self.kept.values().sum();
        let keeps = record.outcome != TrialOutcome::Valid && same < SAME_KEPT_MAX && all < KEPT_MAX;
        if keeps {
            *self.kept.entry(record.cause().to_string()).or_default() += 1;
        } else {
            record.recording = None;
        }
        // In this order, a kill in between leaves a folder too many, never a record without its
        // recording.
        self.append(Line::Trial(Box::new(record.clone())))?;
        if !keeps {
            trial.discard().context("cannot remove a run directory")?;
        }
        Ok(record)
    }

    /// Adds the results of another campaign directory.
    pub fn merge(&mut self, other: &Path) -> anyhow::Result<()> {
        let other = read(&other.join(LOG))?.0;
        other.lines().try_for_each(|line| self.append(line))
    }

    /// Writes a line, unless it says nothing new.
    fn append(&mut self, line: Line) -> anyhow::Result<()> {
        let mut text = serde_json::to_string(&line)?;
        text.push('\n');
        match self.results.add(line) {
            true => self.log.write_all(text.as_bytes()).context("cannot write the log"),
            false => Ok(()),
        }
    }

    /// Removes the folders of trials without a record.
    fn remove_unfinished(&self) -> anyhow::Result<()> {
        let folder = self.folder.join(TRIALS);
        for entry in std::fs::read_dir(&folder)?.flatten() {
            let name = entry.file_name().to_string_lossy().into_owned();
            let is_finished =
                self.results.trials.get(&name).is_some_and(|known| known.recording.is_some());
            if is_finished || !entry.file_type().is_ok_and(|kind| kind.is_dir()) {
                continue;
            }
            let report = cleanup(&entry.path())?;
            ensure!(report.running.is_empty(), "{} is still running", entry.path().display());
            ensure!(report.failed.is_empty(), "{}", report.failed.join("; "));
            std::fs::remove_dir_all(entry.path())
                .with_context(|| format!("cannot remove {}", entry.path().display()))?;
        }
        Ok(())
    }
}

/// Whether a folder is the directory of a campaign.
pub fn is_campaign(folder: &Path) -> bool {
    folder.join(LOG).symlink_metadata().is_ok_and(|log| log.is_file())
}

impl Results {
    /// Reads the results of a campaign directory.
    pub fn read(folder: &Path) -> anyhow::Result<Self> {
        read(&folder.join(LOG)).map(|(results, _)| results)
    }
}

/// Reads a log. Returns the results, and the length of its complete lines.
fn read(path: &Path) -> anyhow::Result<(Results, u64)> {
    let text = read_text(path, LOG_MIB_MAX).with_context(|| format!("{}", path.display()))?;
    let complete = text.rfind('\n').map_or(0, |end| end + 1);
    let mut results = Results::default();
    for (number, line) in text[..complete].lines().enumerate() {
        let line = serde_json::from_str(line);
        results.add(line.with_context(|| format!("{}:{}", path.display(), number + 1))?);
    }
    Ok((results, complete as u64))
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
        let record = |seed| Line::Trial(Box::new(record(seed, TrialOutcome::Valid, &[])));
        archive.append(record(1)).unwrap();
        archive.append(record(2)).unwrap();
        let whole = archive.results.clone();
        drop(archive);
        let path = place.path().join(LOG);
        let text = std::fs::read(&path).unwrap();
        for length in 0..=text.len() {
            std::fs::write(&path, &text[..length]).unwrap();
            let mut archive = Archive::open(place.path(), true).unwrap();
            archive.add_plan(plan(Some(2))).unwrap();
            for seed in [1, 2] {
                let trial = super::super::examples::record(seed, TrialOutcome::Valid, &[]);
                if !archive.results.has(&trial.plan) {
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
        archive.append(Line::Trial(Box::new(record(1, TrialOutcome::Valid, &[])))).unwrap();
        drop(archive);
        assert!(refusal(false).contains("--resume"), "{}", refusal(false));
        std::fs::write(place.path().join(LOG), "{}\n").unwrap();
        assert!(refusal(true).ends_with("trials.jsonl:1"), "{}", refusal(true));
    }
}
