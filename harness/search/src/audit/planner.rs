//! Executes an audit: the first run of each series, then the second, and so on.

use std::path::{Path, PathBuf};

use anyhow::ensure;
use serde::{Deserialize, Serialize};

use super::series::{Outcome, Outcomes, Series, Subject};
use crate::detection::{Conditions, Detection};
use crate::runner::{Log, Owner, Planner, Run, RunPlan, Runner};

/// An audit directory with the results so far.
#[derive(Debug)]
pub struct Audit {
    directory: PathBuf,
    log: Log,
    outcomes: Outcomes,
}

/// A line of the log.
#[derive(Debug, Serialize, Deserialize)]
#[serde(untagged)]
enum Line {
    /// The first line: a hash of everything that decides how runs end.
    Inputs {
        inputs: String,
    },
    Ended {
        plan: Box<RunPlan>,
        outcome: Outcome,
    },
}

impl Audit {
    /// Starts or resumes an audit. `inputs` identifies its binaries and workloads. Results of other
    /// ones are an error, because they say nothing about these.
    pub fn open(directory: &Path, inputs: &str) -> anyhow::Result<Self> {
        Owner::Campaign.claim(directory)?;
        let mut outcomes = Outcomes::new();
        let mut is_new = true;
        let mut log = Log::open(&Owner::Campaign.log(directory), "audit", |line| {
            is_new = false;
            match serde_json::from_str(line)? {
                Line::Inputs { inputs: earlier } => ensure!(
                    earlier == inputs,
                    "the binaries or workloads have changed since; use another --out"
                ),
                Line::Ended { plan, outcome } => {
                    outcomes.insert(*plan, outcome);
                }
            }
            Ok(())
        })?;
        if is_new {
            log.append(&serde_json::to_string(&Line::Inputs { inputs: inputs.into() })?)?;
        }
        Ok(Self { directory: directory.into(), log, outcomes })
    }

    /// Executes the runs that have no result yet, and passes a line about each to `show`.
    /// `until_found` ends the series of a bug when a run detects it, and that of the correct binary
    /// after one seed.
    pub fn run(
        &mut self,
        series: &[Series],
        until_found: bool,
        runner: &Runner,
        show: &dyn Fn(&str),
    ) -> anyhow::Result<()> {
        let longest = series.iter().map(|series| series.plans.len()).max().unwrap_or_default();
        // Interleave the series: the first run of each, then the second, and so on.
        let round = |index| series.iter().filter_map(move |one| Some((one, one.plans.get(index)?)));
        let plans = Box::new((0..longest).flat_map(round));
        let out = self.directory.clone();
        let mut planner = AuditPlanner { audit: self, series, plans, until_found, show };
        runner.run_processes(&mut planner, &out)
    }

    /// Counts the results so far.
    pub fn detection(&self, series: &[Series], conditions: Conditions) -> Detection {
        let mut detection = Detection { conditions, ..Detection::default() };
        for series in series {
            let tally = series.tally(&self.outcomes);
            match &series.subject {
                Subject::Correct => *detection.correct.of_mut(series.kind) = tally,
                Subject::Bug(bug) => {
                    *detection.bugs.entry(bug.clone()).or_default().of_mut(series.kind) = tally;
                }
                Subject::Mutant(mutant) => {
                    detection.harness.insert(mutant.name(), tally);
                }
            }
        }
        detection
    }

    fn add(&mut self, plan: &RunPlan, outcome: &Outcome) -> anyhow::Result<()> {
        let line = Line::Ended { plan: Box::new(plan.clone()), outcome: outcome.clone() };
        self.log.append(&serde_json::to_string(&line)?)?;
        self.outcomes.insert(plan.clone(), outcome.clone());
        Ok(())
    }
}

/// Gives the runner the runs that have no result yet, and records their outcomes.
struct AuditPlanner<'a> {
    audit: &'a mut Audit,
    series: &'a [Series],
    plans: Box<dyn Iterator<Item = (&'a Series, &'a RunPlan)> + 'a>,
    until_found: bool,
    show: &'a dyn Fn(&str),
}

impl Planner for AuditPlanner<'_> {
    fn next(&mut self) -> Option<RunPlan> {
        let outcomes = &self.audit.outcomes;
        let (_, plan) = self.plans.find(|(series, plan)| {
            let has_enough_runs = || match series.subject {
                Subject::Correct => plan.seed != series.plans[0].seed,
                Subject::Bug(_) | Subject::Mutant(_) => series.tally(outcomes).found > 0,
            };
            if outcomes.contains_key(*plan) {
                return false;
            }
            !self.until_found || !has_enough_runs()
        })?;
        Some(plan.clone())
    }

    fn record(&mut self, run: Run) -> anyhow::Result<()> {
        if run.was_interrupted {
            return Ok(()); // It proves nothing.
        }
        let outcome = Outcome::of(&run);
        self.audit.add(&run.plan, &outcome)?;
        let series = self.series.iter().find(|series| series.plans.contains(&run.plan));
        let series = series.expect("every run belongs to a series");
        (self.show)(&series.line(&run, &outcome));
        // The seed repeats any run. Only evidence against the correct binary is worth keeping.
        if series.subject != Subject::Correct || outcome.passed() {
            run.discard()?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn audit_continues_after_a_torn_line() {
        let directory = tempfile::tempdir().unwrap();
        let open = || Audit::open(directory.path(), "x").unwrap();
        let path = Owner::Campaign.log(directory.path());
        let plan = |seed| RunPlan { workload: "a.yaml".into(), seed, variant: Default::default() };
        let outcome = Outcome { decided: false, violated: [].into(), seconds: 2.0 };
        for seed in [1, 2] {
            open().add(&plan(seed), &outcome).unwrap();
        }
        let text = std::fs::read_to_string(&path).unwrap();
        std::fs::write(&path, &text[..text.len() - 5]).unwrap();
        assert_eq!(open().outcomes, [(plan(1), outcome.clone())].into());
        open().add(&plan(2), &outcome).unwrap();
        assert_eq!(open().outcomes[&plan(2)], outcome);
    }

    #[test]
    fn stored_audit_continues() {
        let directory = tempfile::tempdir().unwrap();
        let samples = test_support::samples_of("8c82c0e");
        std::fs::copy(
            samples.path().join("8c82c0e/audit/trials.jsonl"),
            Owner::Campaign.log(directory.path()),
        )
        .unwrap();
        let audit = Audit::open(directory.path(), "7a4fd4db0937b286").unwrap();
        let violated = audit.outcomes.values().filter(|outcome| !outcome.violated.is_empty());
        assert_eq!((audit.outcomes.len(), violated.count()), (6, 2));
    }

    #[test]
    fn results_of_other_programs_are_refused() {
        let directory = tempfile::tempdir().unwrap();
        drop(Audit::open(directory.path(), "x").unwrap());
        let error = format!("{:#}", Audit::open(directory.path(), "y").unwrap_err());
        assert!(error.contains("trials.jsonl:1") && error.contains("another --out"), "{error}");
    }
}
