//! The violations that a campaign directory has of earlier builds.
//!
//! Other seeds say nothing about them, so each stays open until its own run has been repeated.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use super::origin::{Origin, listed};
use super::plan::Case;
use super::record::{Record, RunOutcome};
use super::results::Results;
use crate::known::Known;
use crate::runner::RunPlan;

/// What a run has in common with its repetition on another build.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Input<'a> {
    workload: &'a Path,
    seed: u64,
    settings: &'a [String],
    guarantee: Option<&'a str>,
    is_simulated: bool,
}

impl Results {
    /// Returns the open violations that still count. Without a recorded build, nothing shows
    /// that the system has changed since.
    pub(super) fn violations_of_unknown_build(&self) -> Vec<&Record> {
        let mut open = self.open_violations();
        open.retain(|record| record.plan.variant.build.is_none());
        open
    }

    /// Returns the runs of these cases that repeat the open violations of other builds.
    pub(super) fn repetitions(&self, cases: &[Case], known: &Known) -> BTreeSet<RunPlan> {
        let mut repetitions = BTreeSet::new();
        for record in self.open_violations() {
            if record.plan.variant.build.is_none() || known.covers(record) {
                continue;
            }
            let runs = cases.iter().map(|case| case.with_seed(record.plan.seed));
            repetitions.extend(runs.filter(|run| Input::of(run) == Input::of(&record.plan)));
        }
        repetitions
    }

    /// Names the repetitions that were cut short or unknown, which keep a campaign from passing.
    pub(super) fn missing_repetitions(&self, known: &Known) -> Option<String> {
        let cases = Vec::from_iter(self.plans().into_iter().flat_map(|plan| plan.cases.clone()));
        let missing = self.repetitions(&cases, known);
        if missing.is_empty() {
            return None;
        }
        let runs =
            listed(missing.iter().map(|run| format!("{} with seed {}", run.title(), run.seed)));
        Some(format!("Failed on an earlier build, and has no verdict on this one: {runs}."))
    }

    /// Returns the violations of replaced cases whose run has had no verdict since.
    fn open_violations(&self) -> Vec<&Record> {
        if self.replaced.is_empty() {
            return Vec::new();
        }
        let starts = self.last_starts();
        // Of the runs with the same input, the current build's counts, then the one that started
        // last, then the one with the worse outcome.
        let recency = |record: &Record| {
            let case = Case::of(&record.plan);
            let is_current = !self.replaced.contains(&case);
            (is_current, starts.get(&case).copied(), record.outcome)
        };

        let mut latest = BTreeMap::new();
        for record in self.runs.values() {
            if !matches!(record.outcome, RunOutcome::Valid | RunOutcome::Violation) {
                continue;
            }
            let other = latest.entry(Input::of(&record.plan)).or_insert(record);
            if recency(record) > recency(other) {
                *other = record;
            }
        }
        let violations = latest.into_values().filter(|it| it.outcome == RunOutcome::Violation);
        violations.filter(|it| self.replaced.contains(&Case::of(&it.plan))).collect()
    }

    /// Returns the latest start of a campaign with each case.
    fn last_starts(&self) -> BTreeMap<&Case, &Origin> {
        let mut starts = BTreeMap::new();
        for plan in &self.plans {
            let Some(origin) = &plan.origin else { continue };
            for case in &plan.cases {
                let last = starts.entry(case).or_insert(origin);
                *last = origin.max(*last);
            }
        }
        starts
    }
}

impl<'a> Input<'a> {
    fn of(plan: &'a RunPlan) -> Self {
        Self {
            workload: plan.workload.strip_prefix(".").unwrap_or(&plan.workload),
            seed: plan.seed,
            settings: &plan.variant.settings,
            guarantee: plan.variant.guarantee.as_deref(),
            is_simulated: plan.variant.simulated,
        }
    }
}
