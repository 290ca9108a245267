//! Executes the runs of a descent, and those that measure its result.

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::Path;

use anyhow::Context;
use checker::verdict::ExitCode;
use faultline_base::output_file;

use super::case::Case;
use super::descent::Descent;
use super::failure::Failure;
use super::journal::Journal;
use super::rate::Rate;
use super::reproduction::Reproduction;
use crate::runner::{Planner, Run, RunPlan, Variant};

/// A case that was measured.
#[derive(Debug)]
pub struct Found {
    pub case: Case,
    /// How often the violation came back.
    pub rate: Rate,
    /// The first run in which it did.
    pub example: Option<Run>,
}

/// What all runs of a failure have in common.
#[derive(Clone, Copy)]
pub(super) struct Runs<'a> {
    pub(super) failure: &'a Failure,
    pub(super) variant: &'a Variant,
    pub(super) journal: &'a Journal,
}

impl Runs<'_> {
    fn plan(&self, file: &Path, offset: u32) -> RunPlan {
        let seed = self.failure.seed.wrapping_add(offset.into());
        RunPlan { workload: file.into(), seed, variant: self.variant.clone() }
    }

    /// Notes that a run has ended, and returns whether it has the violation.
    fn has_violation(&self, run: &Run) -> anyhow::Result<bool> {
        if let (ExitCode::Usage, Some(error)) = (run.exit_code, &run.error) {
            anyhow::bail!("{error}");
        }
        self.journal.ran(run.error.clone());
        Ok(self.shows_violation(run))
    }

    fn shows_violation(&self, run: &Run) -> bool {
        let verdict = run.result.as_ref().map(|result| &result.judgement);
        verdict.is_some_and(|it| Reproduction::of(&self.failure.violations, it).is_same())
    }
}

pub(super) fn write(case: &Case, file: &Path) -> anyhow::Result<()> {
    std::fs::create_dir_all(file.parent().unwrap_or(file))
        .and_then(|()| output_file::write_text(file, &case.text()))
        .with_context(|| format!("cannot write {}", file.display()))
}

/// Plans the runs that a descent asks for, with their files in `scratch`.
pub(super) struct Descending<'a> {
    pub(super) runs: Runs<'a>,
    pub(super) descent: Descent,
    pub(super) scratch: &'a Path,
    pub(super) running: BTreeMap<RunPlan, usize>,
    pub(super) error: Option<anyhow::Error>,
}

impl Planner for Descending<'_> {
    fn next(&mut self) -> Option<RunPlan> {
        let (trial, offset) = self.error.is_none().then(|| self.descent.next())??;
        let file = self.scratch.join(format!("case-{trial}.yaml"));
        if offset == 0 {
            write(self.descent.case(trial), &file)
                .map_err(|error| self.error = Some(error))
                .ok()?;
        }
        let plan = self.runs.plan(&file, offset);
        self.running.insert(plan.clone(), trial);
        Some(plan)
    }

    fn record(&mut self, run: Run) -> anyhow::Result<()> {
        let trial = self.running.remove(&run.plan).context("a run ended that was not planned")?;
        let has_violation = self.runs.has_violation(&run)?;
        if (has_violation || !run.was_interrupted) && self.descent.record(trial, has_violation) {
            self.runs.journal.tell(&format!("reproduced: {}", self.descent.case(trial)));
            self.runs.journal.measure(self.descent.case(trial));
        }
        Ok(run.discard()?)
    }

    fn needs_mutation_score(&self) -> bool {
        false
    }

    fn needs_verdict(&self, run: &Run) -> bool {
        !self.runs.shows_violation(run)
    }
}

/// Plans the runs of one file with the seeds at some offsets, and keeps the first that has the
/// violation.
pub(super) struct Measuring<'a> {
    pub(super) runs: Runs<'a>,
    pub(super) file: &'a Path,
    pub(super) offsets: Range<u32>,
    pub(super) found: Found,
}

impl Planner for Measuring<'_> {
    fn next(&mut self) -> Option<RunPlan> {
        Some(self.runs.plan(self.file, self.offsets.next()?))
    }

    fn record(&mut self, run: Run) -> anyhow::Result<()> {
        let has_violation = self.runs.has_violation(&run)?;
        if has_violation || !run.was_interrupted {
            self.found.rate.add(has_violation);
        }
        if has_violation && self.found.example.is_none() {
            self.found.example = Some(run);
            return Ok(());
        }
        Ok(run.discard()?)
    }

    fn needs_mutation_score(&self) -> bool {
        false
    }

    fn needs_verdict(&self, run: &Run) -> bool {
        !self.runs.shows_violation(run)
    }
}
