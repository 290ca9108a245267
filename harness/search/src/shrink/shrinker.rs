//! Runs cases as processes, and looks for the violation in them.

use std::ops::Range;
use std::path::Path;
use std::rc::Rc;
use std::time::{Duration, Instant};

use anyhow::Context;
use checker::verdict::ExitCode;
use tokio_util::sync::CancellationToken;

use super::case::Case;
use super::failure::Failure;
use super::journal::Journal;
use super::search::{Rate, comes_back, measure, shrink};
use crate::runner::{Progress, Run, RunPlan, Runner, Variant, default_jobs};
use faultline_base::output_file;

/// No comparison is decided by fewer runs than two, so these run in parallel.
const BATCH: u32 = 2;
/// How long it may take to go back to a workload that shows the violation more often.
const GOING_BACK: Duration = Duration::from_secs(120);
/// The rate of a violation that never failed to come back.
const ALWAYS: Rate = Rate { hits: 1, runs: 1 };

/// The share of runs in which real processes must show a violation that was made smaller in
/// simulation. In a smaller share, the simulation has left out too much.
const FREQUENT: f64 = 0.5;

/// Runs workloads to find a small one that reproduces a failure.
#[derive(Clone)]
pub struct Shrinker<'a> {
    pub journal: Rc<Journal>,
    failure: &'a Failure,
    /// That of the failure, or its simulation.
    variant: Variant,
    /// How often a case runs, at most.
    times: u32,
    /// A directory for temporary runs.
    scratch: &'a Path,
    runner: Runner,
}

/// A small case that was measured.
#[derive(Debug)]
pub struct Found {
    pub case: Case,
    /// How often the violation came back.
    pub rate: Rate,
    /// The first run in which it did.
    pub example: Option<Run>,
}

impl Found {
    /// Whether the violation came back in most runs.
    fn is_frequent(&self) -> bool {
        self.rate.share() >= FREQUENT
    }

    /// Removes the run that is kept.
    fn discard(self) -> std::io::Result<()> {
        self.example.map_or(Ok(()), |example| example.discard())
    }
}

impl<'a> Shrinker<'a> {
    /// Prepares a search that takes `time`, and runs each case up to `times` times.
    pub fn new(
        failure: &'a Failure,
        scratch: &'a Path,
        (time, times): (Duration, u32),
        shows_progress: bool,
        stop: CancellationToken,
    ) -> Self {
        let deadline = Some(Instant::now() + time);
        let jobs = default_jobs(&failure.original.workload).unwrap_or(BATCH as usize);
        let runner = Runner { deadline, ..Runner::new(Some(jobs), stop) };
        let journal = Rc::new(Journal::new(Progress::new(shows_progress, None, deadline)));
        Self { journal, failure, variant: failure.variant.clone(), times, scratch, runner }
    }

    /// Looks for the smallest workload, first in simulation, which is much faster, and writes it to
    /// `file`. None if the violation never reproduced.
    pub fn smallest(&self, file: &Path) -> anyhow::Result<Option<Found>> {
        let mut cases = self.failure.cases();
        let simulated = self.search_in_simulation(&cases)?;
        if let Some((last, before)) = simulated.split_last() {
            self.journal.tell("now with real processes");
            let found = self.confirm(last, file)?;
            if self.is_final(&found) {
                return Ok(Some(found));
            }
            self.journal.tell(&format!("{} only: going back to a larger one", found.rate));
            found.discard()?;
            cases.splice(0..0, self.smallest_reliable(before)?);
        }
        let steps = self.search(&cases)?;
        let Some((last, before)) = steps.split_last() else { return Ok(None) };
        let found = self.confirm(last, file)?;
        if self.is_final(&found) || before.is_empty() {
            return Ok(Some(found));
        }
        // Few runs decide each step, so chance can mislead the search.
        self.journal.tell(&format!("{} only: looking for a larger one", found.rate));
        let mut longer = self.clone();
        longer.runner.deadline = Some(Instant::now() + GOING_BACK);
        let Some(larger) = longer.smallest_reliable(before)? else { return Ok(Some(found)) };
        found.discard()?;
        self.confirm(larger, file).map(Some)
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
            if best.as_ref().is_some_and(Found::is_frequent) || self.runner.stop.is_cancelled() {
                break;
            }
            self.journal.tell(&format!("running {case}"));
            let found = self.confirm(case, &file(&number.to_string()))?;
            if best.as_ref().is_none_or(|best| found.rate.share() > best.rate.share()) {
                best = Some(found);
            }
        }
        Ok(best)
    }

    fn is_final(&self, found: &Found) -> bool {
        found.is_frequent() || self.runner.stop.is_cancelled()
    }

    fn search_in_simulation(&self, cases: &[&Case]) -> anyhow::Result<Vec<Case>> {
        if !self.failure.can_simulate || self.variant.simulated {
            return Ok(Vec::new());
        }
        self.journal.tell("looking for a smaller workload in simulation");
        let variant = Variant { simulated: true, ..self.variant.clone() };
        Self { variant, ..self.clone() }.search(cases)
    }

    /// Makes the first of `cases` that shows the violation smaller, step by step. Returns all
    /// steps, the smallest case last, or nothing if none shows it.
    fn search(&self, cases: &[&Case]) -> anyhow::Result<Vec<Case>> {
        let (mut run, journal) = (self.sampler(), &*self.journal);
        for &case in cases {
            journal.measure(case);
            let rate = measure(case, self.times, &mut run)?;
            journal.tell(&format!("{rate} reproduce it: {case}"));
            if rate.hits > 0 {
                let mut steps = vec![case.clone()];
                shrink(case.clone(), rate, self.times, &mut run, journal, |case| {
                    journal.tell(&format!("reproduced: {case}"));
                    steps.push(case.clone());
                })?;
                return Ok(steps);
            }
        }
        Ok(Vec::new())
    }

    /// Returns the smallest of these steps that shows the violation nearly always. Halves the list,
    /// as if each step showed it more rarely than the one before.
    fn smallest_reliable<'c>(&self, steps: &'c [Case]) -> anyhow::Result<Option<&'c Case>> {
        let (mut run, mut found, mut left) = (self.sampler(), None, steps);
        while let (before, [case, after @ ..]) = left.split_at(left.len() / 2) {
            match comes_back(case, ALWAYS, self.times, &mut run)? {
                Some(true) => (found, left) = (Some(case), after),
                Some(false) => left = before,
                None => break,
            }
        }
        Ok(found)
    }

    /// Measures how often a case shows the violation, one run at a time and without a deadline. The
    /// runs are those of `file`, and the first one with the violation is kept beside it.
    fn confirm(&self, case: &Case, file: &Path) -> anyhow::Result<Found> {
        self.journal.measure(case);
        let mut found = Found { case: case.clone(), rate: Rate::default(), example: None };
        let runner = Runner::new(Some(1), self.runner.stop.clone());
        self.execute(&runner, (case, file), 0..self.times, |run, has_violation| {
            found.rate.add(has_violation);
            if has_violation && found.example.is_none() {
                found.example = Some(run);
                return Ok(());
            }
            run.discard()
        })?;
        Ok(found)
    }

    /// Returns a function that runs a case for the n-th time, and says whether it showed the
    /// violation. None if the time is over.
    fn sampler(&self) -> impl FnMut(&Case, u32) -> anyhow::Result<Option<bool>> {
        let (mut known, file) = (Vec::new(), self.scratch.join("workload.yaml"));
        move |case, number| {
            if number == 0 {
                known.clear(); // This is another case.
            }
            if known.len() <= number as usize {
                let batch = number..number + BATCH;
                self.execute(&self.runner, (case, &file), batch, |run, has_violation| {
                    known.push(has_violation);
                    run.discard()
                })?;
            }
            Ok(known.get(number as usize).copied())
        }
    }

    /// Writes a case to a file, and runs it with the seeds at these offsets. `record` gets each run
    /// in order, and whether it has the violation.
    fn execute(
        &self,
        runner: &Runner,
        (case, file): (&Case, &Path),
        offsets: Range<u32>,
        mut record: impl FnMut(Run, bool) -> std::io::Result<()>,
    ) -> anyhow::Result<()> {
        let out = file.parent().unwrap_or_else(|| Path::new(""));
        std::fs::create_dir_all(out)
            .and_then(|()| output_file::write_text(file, &case.text()))
            .with_context(|| format!("cannot write {}", file.display()))?;
        let seeds = offsets.map(|offset| self.failure.seed.wrapping_add(offset.into()));
        let plan = |seed| RunPlan { workload: file.into(), seed, variant: self.variant.clone() };
        let execute = |plan: RunPlan| plan.execute(out, &runner.stop);
        runner.run_in_order(seeds.map(plan), execute, |run| {
            let run = run.context("cannot start a run")?;
            if let (ExitCode::Usage, Some(error)) = (run.exit_code, &run.error) {
                anyhow::bail!("{error}");
            }
            self.journal.ran(run.error.clone());
            let has_violation = self.has_violation(&run);
            Ok(record(run, has_violation)?)
        })
    }

    fn has_violation(&self, run: &Run) -> bool {
        let mut found = run.fingerprints().into_iter();
        found.any(|found| self.failure.violations.iter().any(|wanted| is_same(wanted, &found)))
    }
}

/// Whether a violation is the wanted one. The name of a check stands for all of its violations.
fn is_same(wanted: &str, found: &str) -> bool {
    checker::report::without_signature(found) == wanted
        || found.strip_prefix(wanted).is_some_and(|rest| rest.is_empty() || rest.starts_with(": "))
}
