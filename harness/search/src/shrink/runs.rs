//! Runs cases as processes, and looks for the violation in them.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::Context;
use checker::verdict::ExitCode;
use tokio_util::sync::CancellationToken;

use super::case::Case;
use super::journal::Journal;
use super::search::{Rate, comes_back, measure, shrink};
use crate::campaign::{Trial, TrialPlan, Variant};

/// The rate of a violation that never failed to come back.
const ALWAYS: Rate = Rate { hits: 1, runs: 1 };
/// So many runs with the violation tell how often it comes back.
const HITS: u32 = 3;

/// The share of runs in which real processes must show a violation that was made smaller in
/// simulation. In a smaller share, the simulation has left out too much.
const FREQUENT: f64 = 0.5;

/// How to run cases, and what to look for.
#[derive(Clone, Debug)]
pub struct Runs {
    /// The fingerprints of violations that count, or the names of their checks.
    pub violations: BTreeSet<String>,
    /// What is changed of all runs, such as a planted bug.
    pub variant: Variant,
    /// The first seed.
    pub seed: u64,
    /// How often a case runs, at most.
    pub times: u32,
    /// A folder for runs that nobody needs later.
    pub folder: PathBuf,
    /// When to stop looking for smaller cases.
    pub end: Instant,
    pub stop: CancellationToken,
}

/// A small case that was measured.
#[derive(Debug)]
pub struct Found {
    pub case: Case,
    /// How often the violation came back.
    pub rate: Rate,
    /// The first run in which it did.
    pub example: Option<Trial>,
}

impl Found {
    /// Whether the violation came back in most runs.
    pub fn is_frequent(&self) -> bool {
        self.rate.share() >= FREQUENT
    }

    /// Removes the run that is kept.
    pub fn discard(self) -> std::io::Result<()> {
        self.example.map_or(Ok(()), |example| example.discard())
    }
}

impl Runs {
    /// Returns the same with this much time from now on.
    pub fn longer(&self, time: Duration) -> Self {
        Self { end: Instant::now() + time, ..self.clone() }
    }

    /// Makes the first of `cases` that shows the violation smaller, step by step. Returns all
    /// steps, the smallest case last, or nothing if none shows it.
    pub fn search(&self, cases: &[&Case], journal: &Journal) -> anyhow::Result<Vec<Case>> {
        let mut trial = self.trials(journal);
        for case in cases {
            journal.measure(case);
            let rate = measure(case, (HITS, self.times), &mut trial)?;
            journal.tell(&format!("{rate} reproduce it: {case}"));
            if rate.hits > 0 {
                let case = (*case).clone();
                let mut steps = vec![case.clone()];
                let found = |case: &Case| {
                    journal.tell(&format!("reproduced: {case}"));
                    steps.push(case.clone());
                };
                shrink(case, rate, self.times, &mut trial, journal, found)?;
                return Ok(steps);
            }
        }
        Ok(Vec::new())
    }

    /// Returns the smallest of these steps that shows the violation nearly always. Halves the list,
    /// as if each step showed it more rarely than the one before.
    pub fn smallest_reliable<'a>(
        &self,
        steps: &'a [Case],
        journal: &Journal,
    ) -> anyhow::Result<Option<&'a Case>> {
        let (mut trial, mut found, mut left) = (self.trials(journal), None, steps);
        while !left.is_empty() {
            let (before, after) = left.split_at(left.len() / 2);
            let (case, after) =
                after.split_first().expect("the second half is not the shorter one");
            match comes_back(case, ALWAYS, self.times, &mut trial)? {
                Some(true) => (found, left) = (Some(case), after),
                Some(false) => left = before,
                None => break,
            }
        }
        Ok(found)
    }

    /// Measures how often a case shows the violation. The runs are those of `file`, and the first
    /// one with the violation is kept beside it.
    pub fn confirm(&self, case: Case, file: &Path, journal: &Journal) -> anyhow::Result<Found> {
        let folder = file.parent().unwrap_or_else(|| Path::new(""));
        std::fs::create_dir_all(folder)?;
        write(file, &case)?;
        journal.measure(&case);
        let mut example = None;
        let rate = measure(&case, (u32::MAX, self.times), &mut |_, number| {
            if self.stop.is_cancelled() {
                return Ok(None);
            }
            let trial = self.perform(file, number, folder)?;
            let has_violation = self.has_violation(&trial);
            journal.ran(trial.error.clone());
            match has_violation && example.is_none() {
                true => example = Some(trial),
                false => trial.discard()?,
            }
            anyhow::Ok(Some(has_violation))
        })?;
        Ok(Found { case, rate, example })
    }

    /// Returns a function that runs a case for the n-th time, and says whether it showed the
    /// violation. None if the time is over.
    fn trials(&self, journal: &Journal) -> impl FnMut(&Case, u32) -> anyhow::Result<Option<bool>> {
        let mut known: Vec<bool> = Vec::new();
        move |case, number| {
            if number == 0 {
                known.clear(); // This is another case.
            }
            if known.len() <= number as usize {
                known.extend(self.next_two(case, number, journal)?);
            }
            Ok(known.get(number as usize).copied())
        }
    }

    /// Runs a case twice, side by side, and says whether each run showed the violation. No answer
    /// takes fewer runs than two. Returns nothing if the time is over.
    fn next_two(&self, case: &Case, number: u32, journal: &Journal) -> anyhow::Result<Vec<bool>> {
        if self.stop.is_cancelled() || Instant::now() >= self.end {
            return Ok(Vec::new());
        }
        let file = self.folder.join("workload.yaml");
        write(&file, case)?;
        let run = |number| {
            let trial = self.perform(&file, number, &self.folder)?;
            trial.discard()?;
            anyhow::Ok(trial)
        };
        let both = std::thread::scope(|threads| {
            let second = threads.spawn(|| run(number + 1));
            anyhow::Ok([run(number)?, second.join().expect("no run panics")?])
        })?;
        Ok(both
            .into_iter()
            .map(|trial| {
                journal.ran(trial.error.clone());
                self.has_violation(&trial)
            })
            .collect())
    }

    fn perform(&self, file: &Path, number: u32, folder: &Path) -> anyhow::Result<Trial> {
        let (seed, variant) = (self.seed.wrapping_add(number.into()), self.variant.clone());
        let plan = TrialPlan { workload: file.into(), seed, variant };
        let trial = plan.perform(folder, &self.stop).context("cannot start a run")?;
        match (trial.exit_code, &trial.error) {
            (ExitCode::Usage, Some(error)) => anyhow::bail!("{error}"),
            _ => Ok(trial),
        }
    }

    fn has_violation(&self, trial: &Trial) -> bool {
        let mut found = trial.fingerprints().into_iter();
        found.any(|found| self.violations.iter().any(|wanted| is_same(wanted, &found)))
    }
}

/// Whether a violation is the wanted one. The name of a check stands for all of its violations.
fn is_same(wanted: &str, found: &str) -> bool {
    found.strip_prefix(wanted).is_some_and(|rest| rest.is_empty() || rest.starts_with(": "))
}

fn write(file: &Path, case: &Case) -> anyhow::Result<()> {
    std::fs::write(file, case.text()).with_context(|| format!("cannot write {}", file.display()))
}
