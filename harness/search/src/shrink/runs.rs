//! What `descending` and `measuring` share: how a case is run, and what its run has shown.

use std::path::Path;

use anyhow::Context;
use checker::verdict::ExitCode;
use faultline_base::output_file;

use super::case::Case;
use super::failure::Failure;
use super::journal::Journal;
use super::reproduction::Reproduction;
use crate::runner::{Run, RunPlan, Variant};

/// What all runs of a failure have in common.
#[derive(Clone, Copy)]
pub(super) struct Runs<'a> {
    pub(super) failure: &'a Failure,
    pub(super) variant: &'a Variant,
    pub(super) journal: &'a Journal,
}

/// What a run says about its case.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Outcome {
    /// It has the violation.
    Hit,
    /// It ended without the violation.
    Miss,
    /// It was stopped before it showed the violation, so it counts for no rate.
    Interrupted,
}

impl Runs<'_> {
    /// The first repetition has the seed of the failure, and each further one the next seed.
    pub(super) fn plan(&self, file: &Path, repetition: u32) -> RunPlan {
        let seed = self.failure.seed.wrapping_add(repetition.into());
        RunPlan { workload: file.into(), seed, variant: self.variant.clone() }
    }

    /// Notes in the journal that a run has ended, and returns its outcome.
    pub(super) fn finish(&self, run: &Run) -> anyhow::Result<Outcome> {
        // A run that was refused must not look like one without the violation.
        if run.exit_code == ExitCode::Usage
            && let Some(error) = &run.error
        {
            anyhow::bail!("{error}");
        }
        self.journal.ran(run.error.clone());

        if self.shows_violation(run) {
            Ok(Outcome::Hit)
        } else if run.was_interrupted {
            Ok(Outcome::Interrupted)
        } else {
            Ok(Outcome::Miss)
        }
    }

    pub(super) fn shows_violation(&self, run: &Run) -> bool {
        let Some(result) = &run.result else { return false };
        Reproduction::of(&self.failure.violations, &result.run_verdict).is_same()
    }
}

pub(super) fn write(case: &Case, file: &Path) -> anyhow::Result<()> {
    std::fs::create_dir_all(file.parent().unwrap_or(file))
        .and_then(|()| output_file::write_text(file, &case.text()))
        .with_context(|| format!("cannot write {}", file.display()))
}
