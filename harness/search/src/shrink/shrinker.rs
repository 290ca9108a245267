//! Finds a small workload that reproduces a failure often.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::{Duration, Instant};

use tokio_util::sync::CancellationToken;

use super::case::Case;
use super::descent::Descent;
use super::failure::Failure;
use super::journal::Journal;
use super::rate::Rate;
use super::runs::{Descending, Found, Measuring, Runs, write};
use crate::runner::{Progress, Runner, Variant, default_jobs};

/// How long it may take to go back to a workload that shows the violation more often.
const GOING_BACK: Duration = Duration::from_secs(120);
/// The share of runs in which a result should show the violation, if the original does. In a
/// smaller share, too much was left out.
const FREQUENT: f64 = 0.5;

/// Runs workloads to find a small one that reproduces a failure.
pub struct Shrinker<'a> {
    pub journal: Journal,
    failure: &'a Failure,
    /// How often a case runs, at most.
    times: u32,
    /// A directory for temporary runs.
    scratch: &'a Path,
    runner: Runner,
    deadline: Instant,
}

impl<'a> Shrinker<'a> {
    /// Prepares a search that takes `time`, and runs each case up to `times` times. As many run at
    /// once as the host has room for.
    pub fn new(
        failure: &'a Failure,
        scratch: &'a Path,
        (time, times): (Duration, u32),
        shows_progress: bool,
        stop: CancellationToken,
    ) -> Self {
        let deadline = Instant::now() + time;
        let runner = match default_jobs(&failure.original.workload) {
            Some(jobs) => Runner::new(Some(jobs), stop),
            None => Runner::fitting_host(stop),
        };
        let journal = Journal::new(Progress::new(shows_progress, None, Some(deadline)));
        Self { journal, failure, times, scratch, runner, deadline }
    }

    /// Runs at most so many clusters at once, whatever the host has room for.
    pub fn with_jobs(self, jobs: Option<usize>) -> Self {
        let fixed = jobs.map(|jobs| Runner::new(Some(jobs), self.runner.stop.clone()));
        Self { runner: fixed.unwrap_or(self.runner), ..self }
    }

    /// Looks for the smallest workload, first in simulation, which is much faster, and writes it to
    /// `file`. None if the violation never reproduced.
    pub fn smallest(&self, file: &Path) -> anyhow::Result<Option<Found>> {
        let mut cases = self.failure.cases();
        let simulated = self.descend_in_simulation(&cases)?;
        if let Some((last, before)) = simulated.split_last() {
            self.journal.tell("now with real processes");
            let found = self.measure(last, file)?;
            if is_frequent(&found) || self.runner.stop.is_cancelled() {
                return Ok(Some(found));
            }
            self.journal.tell(&format!("{} only: going back to a larger one", found.rate));
            discard(found)?;
            cases.splice(0..0, self.larger_and_frequent(before)?);
        }
        let (steps, original) = self.descend(&cases, &self.failure.variant)?;
        let Some((last, before)) = steps.split_last() else {
            // Smaller cases may have used up the time.
            let was_left_out = original.runs == 0 && self.journal.count() > 0;
            let untried = was_left_out.then(|| self.measure(&self.failure.original, file));
            return Ok(untried.transpose()?.filter(|found| found.rate.hits > 0));
        };
        let found = self.measure(last, file)?;
        let is_as_before = found.rate.hits > 0 && original.runs > 0 && original.share() < FREQUENT;
        if is_frequent(&found) || is_as_before || before.is_empty() {
            return Ok(Some(found));
        }
        // Few runs decide each step, so chance can mislead the descent.
        self.journal.tell(&format!("{} only: looking for a larger one", found.rate));
        let Some(larger) = self.larger_and_frequent(before)? else { return Ok(Some(found)) };
        discard(found)?;
        self.measure(larger, file).map(Some)
    }

    /// Returns the smallest workload that shows the violation often, or else the one that shows it
    /// most. Unless it `shrinks`, it tries only the workloads of the failure itself.
    pub fn most_reliable(&self, shrinks: bool) -> anyhow::Result<Option<Found>> {
        let file = |name: &str| self.scratch.join(name).join(format!("{}.yaml", self.failure.name));
        let (mut best, mut others) = (None, self.failure.cases());
        if shrinks {
            best = self.smallest(&file("smallest"))?;
            others = vec![&self.failure.original];
        }
        // Some violations need the moments of the original rules, and not only their times.
        for (number, case) in others.into_iter().enumerate() {
            if best.as_ref().is_some_and(is_frequent) || self.runner.stop.is_cancelled() {
                break;
            }
            self.journal.tell(&format!("running {case}"));
            let found = self.measure(case, &file(&number.to_string()))?;
            if best.as_ref().is_none_or(|best| found.rate.share() > best.rate.share()) {
                best = Some(found);
            }
        }
        Ok(best)
    }

    fn descend_in_simulation(&self, cases: &[&Case]) -> anyhow::Result<Vec<Case>> {
        if !self.failure.can_simulate || self.failure.variant.simulated {
            return Ok(Vec::new());
        }
        self.journal.tell("looking for a smaller workload in simulation");
        let variant = Variant { simulated: true, ..self.failure.variant.clone() };
        Ok(self.descend(cases, &variant)?.0)
    }

    /// Makes the first of `cases` that shows the violation smaller. Returns all steps, the smallest
    /// case last, and the rate of the first. There are no steps if no case shows it.
    fn descend(&self, cases: &[&Case], variant: &Variant) -> anyhow::Result<(Vec<Case>, Rate)> {
        let runner = Runner { deadline: Some(self.deadline), ..self.runner.clone() };
        let mut original = Rate::default();
        for &case in cases {
            self.journal.measure(case);
            let shortcuts = self.failure.timeline.iter().flat_map(|it| it.shortcuts(case));
            let descent = Descent::new(case.clone(), shortcuts.collect(), self.times);
            let (runs, scratch) = (self.runs(variant), self.scratch);
            let mut planner =
                Descending { runs, descent, scratch, running: BTreeMap::new(), error: None };
            runner.run_processes(&mut planner, scratch)?;
            let Descending { descent, error, .. } = planner;
            error.map_or(Ok(()), Err)?;
            self.journal.add(descent.attempts());
            let (steps, rate) = (descent.steps(), descent.original_rate());
            self.journal.tell(&format!("{rate} reproduce the original: {case}"));
            if !steps.is_empty() {
                return Ok((steps, rate));
            }
            original = rate;
        }
        Ok((Vec::new(), original))
    }

    /// Returns the smallest of these steps that shows the violation often. Halves the list, as if
    /// each step showed it more rarely than the one before.
    fn larger_and_frequent<'c>(&self, steps: &'c [Case]) -> anyhow::Result<Option<&'c Case>> {
        let (end, file) = (Instant::now() + GOING_BACK, self.scratch.join("larger.yaml"));
        let (mut best, mut left) = (None, steps);
        while let (before, [case, after @ ..]) = left.split_at(left.len() / 2)
            && Instant::now() < end
        {
            let found = self.measure(case, &file)?;
            (best, left) = if is_frequent(&found) { (Some(case), after) } else { (best, before) };
            discard(found)?;
        }
        Ok(best)
    }

    /// Measures how often a case shows the violation, without a deadline. The runs are those of
    /// `file`, and the first one with the violation is kept beside it.
    fn measure(&self, case: &Case, file: &Path) -> anyhow::Result<Found> {
        self.journal.measure(case);
        write(case, file)?;
        let found = Found { case: case.clone(), rate: Rate::default(), example: None };
        let (runs, offsets) = (self.runs(&self.failure.variant), 0..self.times);
        let mut planner = Measuring { runs, file, offsets, found };
        self.runner.run_processes(&mut planner, file.parent().unwrap_or(file))?;
        Ok(planner.found)
    }

    fn runs<'r>(&'r self, variant: &'r Variant) -> Runs<'r> {
        Runs { failure: self.failure, variant, journal: &self.journal }
    }
}

fn is_frequent(found: &Found) -> bool {
    found.rate.share() >= FREQUENT
}

/// Removes the run that was kept.
fn discard(found: Found) -> std::io::Result<()> {
    found.example.map_or(Ok(()), |example| example.discard())
}
