//! Executes the runs that a [`Descent`] asks for, and gives it their results.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::Context;

use super::descent::{CandidateId, Descent, NextRun};
use super::runs::{Outcome, Runs, write};
use crate::runner::{Planner, Run, RunPlan, Runner, Shortcuts};

/// Runs a descent until it has nothing left to try, or the runner ends. Files go into `scratch`.
pub(super) fn run(
    descent: &mut Descent,
    runs: Runs<'_>,
    runner: &Runner,
    scratch: &Path,
) -> anyhow::Result<()> {
    let mut planner = Descending { runs, descent, scratch, running: BTreeMap::new(), error: None };
    runner.run_processes(&mut planner, scratch)?;
    match planner.error {
        Some(error) => Err(error),
        None => Ok(()),
    }
}

struct Descending<'a> {
    runs: Runs<'a>,
    descent: &'a mut Descent,
    scratch: &'a Path,
    running: BTreeMap<RunPlan, CandidateId>,
    /// Why a workload could not be written. `next` cannot return that, so it waits here.
    error: Option<anyhow::Error>,
}

impl Planner for Descending<'_> {
    fn next(&mut self) -> Option<RunPlan> {
        if self.error.is_some() {
            return None;
        }
        let NextRun { candidate, repetition } = self.descent.next()?;

        // All runs of a candidate share one file, which an earlier one may be reading.
        let file = self.scratch.join(format!("case-{candidate}.yaml"));
        if repetition == 0
            && let Err(error) = write(self.descent.case(candidate), &file)
        {
            self.error = Some(error);
            return None;
        }

        let plan = self.runs.plan(&file, repetition);
        self.running.insert(plan.clone(), candidate);
        Some(plan)
    }

    fn record(&mut self, run: Run) -> anyhow::Result<()> {
        let candidate =
            self.running.remove(&run.plan).context("a run ended that was not planned")?;

        let outcome = self.runs.finish(&run)?;
        if outcome != Outcome::Interrupted {
            let is_new_smallest = self.descent.record(candidate, outcome == Outcome::Hit);
            if is_new_smallest {
                let case = self.descent.case(candidate);
                self.runs.journal.print(&format!("reproduced: {case}"));
                self.runs.journal.begin(case);
            }
        }

        // The user's example comes from the runs that measure the result.
        Ok(run.discard()?)
    }

    fn shortcuts(&self, _: &RunPlan) -> Shortcuts {
        Shortcuts { skips_mutation_score: true, ..Shortcuts::default() }
    }

    fn needs_verdict(&self, run: &Run) -> bool {
        !self.runs.shows_violation(run)
    }
}
