//! What a campaign keeps in its archive.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use anyhow::Context;

use super::origin::Origin;
use super::plan::{CampaignPlan, Case};
use super::record::{Record, RunOutcome};
use super::results::{Line, Results};
use super::summary::Summary;
use crate::runner::{self, Contents, DATA, Log, Owner, Run, copy_runs};
use crate::upgrade;

/// The most run directories that are kept of the same failure.
const SAME_KEPT_MAX: usize = 5;
/// The most run directories in all, which bounds the disk space. The first run of a failure is
/// still kept until there are twice as many.
const KEPT_MAX: usize = 200;

/// The directory of a campaign.
pub type Archive = runner::Archive<Results>;

impl Contents for Results {
    const OWNER: Owner = Owner::Campaign;

    fn add_line(&mut self, line: &str) -> anyhow::Result<bool> {
        let line = upgrade::campaign_line(serde_json::from_str(line)?);
        Ok(self.add(serde_json::from_value(line)?))
    }

    fn results(&self) -> Option<String> {
        if self.runs.is_empty() {
            return None;
        }
        Some(format!("{} runs", self.runs.len()))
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

    /// Records what the campaign is going to run. Earlier results count only if the plan has their
    /// case, or if they are of another workload that `is_current` accepts.
    pub fn add_plan(
        &mut self,
        plan: CampaignPlan,
        mut is_current: impl FnMut(&Case) -> bool,
    ) -> anyhow::Result<()> {
        self.replace(&plan.cases, |case| !is_current(case))?;
        self.set_errors(Vec::new())?;
        self.append(&Line::Plan(plan.into()))
    }

    /// Records why the last command failed. No report of the results passes until one succeeds.
    pub fn set_errors(&mut self, errors: Vec<String>) -> anyhow::Result<()> {
        self.append(&Line::Errors(errors))
    }

    /// Records a run of a gate, and keeps its directory. One that passed needs no disks.
    pub(super) fn add_run_of_gate(&mut self, run: &Run) -> anyhow::Result<Record> {
        let record = Record::new(run);
        self.append(&Line::Run(Box::new(record.clone())))?;
        if let Some(directory) = &record.run_directory
            && record.outcome == RunOutcome::Valid
        {
            // They only take space, so the verdict stands if they cannot be removed.
            let _ = std::fs::remove_dir_all(directory.join(DATA));
        }
        Ok(record)
    }

    /// Records a run. Its directory is kept if there is room, unless it passed at once.
    pub(super) fn add_run(&mut self, run: &Run) -> anyhow::Result<Record> {
        let mut record = Record::new(run);
        let is_of_interest = record.outcome != RunOutcome::Valid || record.is_flaky();
        let keeps = is_of_interest && self.state.has_room_for(&record);
        if !keeps {
            record.run_directory = None;
        }
        self.append(&Line::Run(Box::new(record.clone())))?;
        run.note_logs(self.directory());
        if !keeps {
            run.discard().context("cannot remove a run directory")?;
        }
        Ok(record)
    }

    /// Records that the campaign was neither killed nor interrupted.
    pub(super) fn add_end(&mut self, origin: &Origin) -> anyhow::Result<()> {
        self.append(&Line::Ended(origin.clone().into()))
    }

    /// Adds the results of shards. What an earlier merge has left here of another build no longer
    /// counts. Returns why some shards are of no use.
    pub fn merge(&mut self, parts: &[PathBuf]) -> anyhow::Result<Vec<String>> {
        let mut shards = Vec::new();
        let mut errors = Vec::new();
        for part in parts {
            match Results::read(part) {
                Ok(results) => {
                    let name = format!("{}: ", part.display());
                    // A directory that is merged into itself has its name there already.
                    let own = results.errors.iter().map(|it| it.trim_start_matches(&name));
                    errors.extend(own.map(|error| format!("{name}{error}")));
                    shards.push(results);
                }
                Err(error) => errors.push(format!("{error:#}")),
            }
        }
        // What an earlier merge has left must not pass in their place.
        if errors.is_empty() && shards.iter().all(|it| it.plans.is_empty()) {
            errors.push("no shard has started".into());
        }
        self.add_shards(&shards)?;
        Ok(errors)
    }

    fn add_shards(&mut self, shards: &[Results]) -> anyhow::Result<()> {
        let lines = Vec::from_iter(shards.iter().flat_map(Results::lines));
        let mut cases = Vec::new();
        for line in &lines {
            if let Line::Plan(plan) = line {
                cases.extend_from_slice(&plan.cases);
            }
            self.append(line)?;
        }
        // Results of an unknown build cannot replace those of another.
        if cases.iter().all(|case| case.variant.build.is_none()) {
            return Ok(());
        }
        let labels = BTreeSet::from_iter(cases.iter().map(Case::label));
        let outdated = self.state.outdated();
        self.replace(&cases, |case| outdated.contains(case) || !labels.contains(&case.label()))
    }

    /// Copies the runs that the reports link to from the directories of shards: the examples of a
    /// summary, and one run of each violation.
    pub fn copy_examples(&self, summary: &Summary, parts: &[PathBuf]) -> anyhow::Result<()> {
        let source = |record: &Record| {
            let mut directories =
                [self.directory()].into_iter().chain(parts.iter().map(PathBuf::as_path));
            directories.find_map(|directory| Some((directory, record.run_within(directory)?)))
        };

        // Select each run whose directory exists, and that has a violation not seen so far.
        let mut seen = BTreeSet::new();
        let mut wanted = self.state.runs();
        wanted.retain(|record| {
            let before = seen.len();
            if !record.violations.is_empty() && source(record).is_some() {
                seen.extend(&record.violations);
            }
            seen.len() > before
        });
        wanted.extend(summary.all_sections().flat_map(|it| it.groups).map(|it| &it.example));

        for (part, run) in wanted.into_iter().filter_map(source) {
            // Its directory also has the earlier attempts.
            let entry = run.parent().unwrap_or(&run);
            if part != self.directory() {
                copy_runs(&part.join(entry), &self.directory().join(entry))?;
            }
        }
        Ok(())
    }

    /// Lets only the `current` cases count for their workloads. Earlier cases of other workloads
    /// count unless they are of another build.
    fn replace(
        &mut self,
        current: &[Case],
        mut is_other_build: impl FnMut(&Case) -> bool,
    ) -> anyhow::Result<()> {
        let current_workloads = BTreeSet::from_iter(current.iter().map(|case| &case.workload));
        let current = BTreeSet::from_iter(current);
        let already_replaced = &self.state.replaced;
        let mut earlier = BTreeSet::from_iter(self.state.plans.iter().flat_map(|plan| &plan.cases));
        // A violation of an unknown build is merged without its plan.
        let executed = BTreeSet::from_iter(self.state.runs.values().map(|it| Case::of(&it.plan)));
        earlier.extend(&executed);
        earlier.retain(|case| !current.contains(case));
        earlier.retain(|it| {
            current_workloads.contains(&it.workload)
                || already_replaced.contains(it)
                || is_other_build(it)
        });
        self.append(&Line::Replaced(earlier.into_iter().cloned().collect()))
    }
}

/// Whether a directory is that of a campaign.
pub fn is_campaign(directory: &Path) -> bool {
    Owner::Campaign.log(directory).symlink_metadata().is_ok_and(|log| log.is_file())
}

impl Results {
    /// Reads the results of a campaign directory.
    pub fn read(directory: &Path) -> anyhow::Result<Self> {
        let mut results = Self::default();
        Log::read(&Owner::Campaign.log(directory), |line| results.add_line(line).map(drop))?;
        Ok(results)
    }

    /// Whether any failure of a run has too few examples. Its first violation alone would not
    /// decide that: a merge may know that one, and need the run for another.
    fn has_room_for(&self, record: &Record) -> bool {
        let kept = self.kept.iter().filter_map(|id| self.runs.get(id));
        let kept = Vec::from_iter(kept.filter(|it| !self.replaced.contains(&Case::of(&it.plan))));
        let has_room = |cause: &str| {
            let alike = kept.iter().filter(|it| it.outcome == record.outcome);
            match alike.filter(|it| causes(it).any(|other| other == cause)).count() {
                0 => kept.len() < 2 * KEPT_MAX,
                examples => examples < SAME_KEPT_MAX && kept.len() < KEPT_MAX,
            }
        };
        causes(record).any(has_room)
    }
}

/// Returns all reasons to keep a run: its cause, its violations and its kinds of warnings.
fn causes(record: &Record) -> impl Iterator<Item = &str> {
    let violations = record.violations.iter().map(String::as_str);
    let warnings = record.warnings.iter().map(|warning| warning.kind.name());
    [record.cause()].into_iter().filter(|it| !it.is_empty()).chain(violations).chain(warnings)
}

#[cfg(test)]
mod tests {
    use super::super::examples::{record, results, shard};
    use super::super::results::tests::plan;
    use super::*;

    #[test]
    fn run_with_a_new_violation_after_a_frequent_one_is_kept() {
        let old = |seed| record(seed, RunOutcome::Violation, &["linearizable: stale read"]);
        let mut results = results((0..SAME_KEPT_MAX as u64).map(old));
        results.kept = results.runs.keys().cloned().collect();
        assert!(!results.has_room_for(&old(9)));
        let new = record(9, RunOutcome::Violation, &["linearizable: stale read", "recovery"]);
        assert!(results.has_room_for(&new));
    }

    #[test]
    fn log_that_was_cut_at_any_byte_goes_on_with_its_complete_lines() {
        let place = tempfile::tempdir().unwrap();
        let mut archive = Archive::open(place.path(), false).unwrap();
        archive.add_plan(plan(Some(2)), |_| true).unwrap();
        let record = |seed| Line::Run(Box::new(record(seed, RunOutcome::Valid, &[])));
        archive.append(&record(1)).unwrap();
        archive.append(&record(2)).unwrap();
        let whole = archive.state.clone();
        drop(archive);
        let path = Owner::Campaign.log(place.path());
        let text = std::fs::read(&path).unwrap();
        for length in 0..=text.len() {
            std::fs::write(&path, &text[..length]).unwrap();
            let mut archive = Archive::open(place.path(), true).unwrap();
            archive.add_plan(plan(Some(2)), |_| true).unwrap();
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
    fn earlier_merge_of_another_build_counts_only_when_that_build_returns() {
        let place = tempfile::tempdir().unwrap();
        for (build, day, violations) in
            [("a", 1, &["lost"][..]), ("b", 2, &[]), ("a", 3, &["lost"])]
        {
            let mut part = Results::default();
            shard("1/1", build, day, Some(1), violations)
                .into_iter()
                .for_each(|it| _ = part.add(it));
            Archive::open(place.path(), true).unwrap().add_shards(&[part]).unwrap();
            let results = Results::read(place.path()).unwrap();
            assert_eq!(
                Vec::from_iter(results.runs().iter().map(|it| &it.violations)),
                [violations]
            );
            assert!(results.outdated().is_empty());
        }
    }

    #[test]
    fn directory_in_use_or_with_other_runs_is_refused() {
        let place = tempfile::tempdir().unwrap();
        let mut archive = Archive::open(place.path(), false).unwrap();
        let refusal = |resumes| Archive::open(place.path(), resumes).unwrap_err().to_string();
        assert!(refusal(true).contains("another campaign"), "{}", refusal(true));
        archive.append(&Line::Run(Box::new(record(1, RunOutcome::Valid, &[])))).unwrap();
        drop(archive);
        assert!(refusal(false).contains("--resume"), "{}", refusal(false));
        std::fs::write(Owner::Campaign.log(place.path()), "{}\n").unwrap();
        assert!(refusal(true).ends_with("trials.jsonl:1"), "{}", refusal(true));
    }
}
