//! Finds a small workload that reproduces a failure often.

use std::path::Path;
use std::time::{Duration, Instant};

use tokio_util::sync::CancellationToken;

use super::case::Case;
use super::descending;
use super::descent::Descent;
use super::failure::Failure;
use super::journal::Journal;
use super::measuring::{self, Found};
use super::rate::Rate;
use super::runs::Runs;
use crate::runner::{Progress, Runner, Variant, default_jobs};

/// How long it may take to go back to a workload that shows the violation more often.
const BACKTRACKING_MAX: Duration = Duration::from_secs(120);
/// The fraction of runs in which a result should show the violation, if the original does. In a
/// smaller fraction, too much was left out.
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

/// The result of a descent.
struct Descended {
    /// The cases from the original to the smallest. Empty if none has shown the violation.
    steps: Vec<Case>,
    /// The rate of the case at which it began.
    original: Rate,
}

impl<'a> Shrinker<'a> {
    /// Prepares a search that takes `time`, and runs each case up to `times` times. As many run at
    /// once as the host has room for.
    pub fn new(
        failure: &'a Failure,
        scratch: &'a Path,
        time: Duration,
        times: u32,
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
        if jobs.is_none() {
            return self;
        }
        Self { runner: Runner::new(jobs, self.runner.stop.clone()), ..self }
    }

    /// Looks for the smallest workload, first in simulation, which is much faster, and writes it to
    /// `file`. None if the violation never reproduced.
    pub fn smallest(&self, file: &Path) -> anyhow::Result<Option<Found>> {
        let mut cases = self.failure.cases();

        // What a simulation finds counts only if real processes show it too.
        let simulated = self.descend_in_simulation(&cases)?;
        if let Some((last, before)) = simulated.split_last() {
            self.journal.print("now with real processes");
            let found = self.measure(last, file)?;
            if is_frequent(&found) || self.runner.stop.is_cancelled() {
                return Ok(Some(found));
            }
            self.journal.print(&format!("{} only: going back to a larger one", found.rate));
            discard(found)?;
            if let Some(larger) = self.larger_and_frequent(before)? {
                cases.insert(0, larger);
            }
        }

        self.descend_and_measure(&cases, file)
    }

    /// Returns the smallest workload that shows the violation often, or else the one that shows it
    /// most. Unless it `shrinks`, it tries only the workloads of the failure itself.
    pub fn most_reliable(&self, shrinks: bool) -> anyhow::Result<Option<Found>> {
        let file = |name: &str| self.scratch.join(name).join(format!("{}.yaml", self.failure.name));
        let mut best = None;
        let mut others = self.failure.cases();
        if shrinks {
            best = self.smallest(&file("smallest"))?;
            others = vec![&self.failure.original];
        }

        // Some violations need the moments of the original rules, and not only their times.
        for (number, case) in others.into_iter().enumerate() {
            if best.as_ref().is_some_and(is_frequent) || self.runner.stop.is_cancelled() {
                break;
            }
            self.journal.print(&format!("running {case}"));
            let found = self.measure(case, &file(&number.to_string()))?;
            if best.as_ref().is_none_or(|best| found.rate.fraction() > best.rate.fraction()) {
                best = Some(found);
            }
        }
        Ok(best)
    }

    /// Shrinks the first of `cases` that shows the violation, and makes sure of the result.
    fn descend_and_measure(&self, cases: &[&Case], file: &Path) -> anyhow::Result<Option<Found>> {
        let Descended { steps, original } = self.descend(cases, &self.failure.variant)?;
        let Some((last, before)) = steps.split_last() else {
            // Smaller cases may have used up the time before the original had its turn.
            let was_left_out = original.runs == 0 && self.journal.count() > 0;
            if !was_left_out {
                return Ok(None);
            }
            let found = self.measure(&self.failure.original, file)?;
            return Ok(if found.rate.hits > 0 { Some(found) } else { None });
        };

        // If the original showed the violation rarely, no more can be asked of a smaller case.
        let found = self.measure(last, file)?;
        let was_rare = original.runs > 0 && original.fraction() < FREQUENT;
        let is_like_original = was_rare && found.rate.hits > 0;
        let is_good_enough = is_frequent(&found) || is_like_original;
        if is_good_enough || before.is_empty() {
            return Ok(Some(found));
        }

        // Few runs decide each step, so chance can mislead the descent.
        self.journal.print(&format!("{} only: looking for a larger one", found.rate));
        let Some(larger) = self.larger_and_frequent(before)? else { return Ok(Some(found)) };
        discard(found)?;
        self.measure(larger, file).map(Some)
    }

    /// Returns the steps of a descent in simulation, or none if that is impossible or no faster.
    fn descend_in_simulation(&self, cases: &[&Case]) -> anyhow::Result<Vec<Case>> {
        if !self.failure.can_simulate || self.failure.variant.simulated {
            return Ok(Vec::new());
        }
        self.journal.print("looking for a smaller workload in simulation");
        let variant = Variant { simulated: true, ..self.failure.variant.clone() };
        Ok(self.descend(cases, &variant)?.steps)
    }

    /// Makes the first of `cases` that shows the violation smaller.
    fn descend(&self, cases: &[&Case], variant: &Variant) -> anyhow::Result<Descended> {
        let runner = Runner { deadline: Some(self.deadline), ..self.runner.clone() };
        let mut original = Rate::default();
        for &case in cases {
            self.journal.begin(case);
            let shortcuts = match &self.failure.timeline {
                Some(timeline) => timeline.shortcuts(case),
                None => Vec::new(),
            };
            let mut descent = Descent::new(case.clone(), shortcuts, self.times);
            descending::run(&mut descent, self.runs(variant), &runner, self.scratch)?;

            original = descent.original_rate();
            self.journal.add(descent.attempts());
            self.journal.print(&format!("{original} reproduce the original: {case}"));

            let steps = descent.steps();
            if !steps.is_empty() {
                return Ok(Descended { steps, original });
            }
        }
        Ok(Descended { steps: Vec::new(), original })
    }

    /// Returns the smallest of these steps that shows the violation often. The binary search
    /// assumes that each step shows it more rarely than the one before.
    fn larger_and_frequent<'c>(&self, steps: &'c [Case]) -> anyhow::Result<Option<&'c Case>> {
        let end = Instant::now() + BACKTRACKING_MAX;
        let file = self.scratch.join("larger.yaml");

        let mut best = None;
        let mut remaining = steps;
        while !remaining.is_empty() && Instant::now() < end {
            let middle = remaining.len() / 2;
            let found = self.measure(&remaining[middle], &file)?;
            if is_frequent(&found) {
                best = Some(&remaining[middle]);
                remaining = &remaining[middle + 1..];
            } else {
                remaining = &remaining[..middle];
            }
            discard(found)?;
        }
        Ok(best)
    }

    /// Measures how often a case shows the violation, without a deadline. The runs are those of
    /// `file`, and the first one with the violation is kept beside it.
    fn measure(&self, case: &Case, file: &Path) -> anyhow::Result<Found> {
        self.journal.begin(case);
        measuring::run(case, self.times, self.runs(&self.failure.variant), &self.runner, file)
    }

    fn runs<'r>(&'r self, variant: &'r Variant) -> Runs<'r> {
        Runs { failure: self.failure, variant, journal: &self.journal }
    }
}

fn is_frequent(found: &Found) -> bool {
    found.rate.fraction() >= FREQUENT
}

/// Removes the run that was kept.
fn discard(found: Found) -> std::io::Result<()> {
    found.example.map_or(Ok(()), |example| example.discard())
}
