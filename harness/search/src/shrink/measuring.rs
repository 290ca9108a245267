//! Measures how often one case shows the violation, and keeps a run as an example.

use std::ops::Range;
use std::path::Path;

use super::case::Case;
use super::rate::Rate;
use super::runs::{Outcome, Runs, write};
use crate::runner::{Planner, Run, RunPlan, Runner, Shortcuts};

/// A case that was measured.
#[derive(Debug)]
pub struct Found {
    pub case: Case,
    /// How often the violation reproduced.
    pub rate: Rate,
    /// The first run in which it did.
    pub example: Option<Run>,
}

/// Writes a case to `file`, and runs it so many `times`. The example is kept beside the file.
pub(super) fn run(
    case: &Case,
    times: u32,
    runs: Runs<'_>,
    runner: &Runner,
    file: &Path,
) -> anyhow::Result<Found> {
    write(case, file)?;
    let found = Found { case: case.clone(), rate: Rate::default(), example: None };
    let mut planner = Measuring { runs, file, repetitions: 0..times, found };
    runner.run_processes(&mut planner, file.parent().unwrap_or(file))?;
    Ok(planner.found)
}

struct Measuring<'a> {
    runs: Runs<'a>,
    file: &'a Path,
    /// Those that have not started.
    repetitions: Range<u32>,
    found: Found,
}

impl Planner for Measuring<'_> {
    fn next(&mut self) -> Option<RunPlan> {
        let repetition = self.repetitions.next()?;
        Some(self.runs.plan(self.file, repetition))
    }

    fn record(&mut self, run: Run) -> anyhow::Result<()> {
        let outcome = self.runs.finish(&run)?;
        if outcome != Outcome::Interrupted {
            self.found.rate.add(outcome == Outcome::Hit);
        }

        let is_first_hit = outcome == Outcome::Hit && self.found.example.is_none();
        if is_first_hit {
            self.found.example = Some(run);
        } else {
            run.discard()?;
        }
        Ok(())
    }

    fn shortcuts(&self, _: &RunPlan) -> Shortcuts {
        Shortcuts { skips_mutation_score: true, ..Shortcuts::default() }
    }

    fn needs_verdict(&self, run: &Run) -> bool {
        !self.runs.shows_violation(run)
    }
}
