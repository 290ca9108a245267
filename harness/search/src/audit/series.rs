//! The runs of one subject of an audit, and what they detected.

use std::collections::{BTreeMap, BTreeSet};

use checker::analysis::check_names;
use checker::linearizability;
use checker::run_checks::{availability, commands, guarantees, nodes_alive, progress, recovery};
use checker::verdict::{ExitCode, Verdict};
use faultline_base::harness_mutant::HarnessMutant;
use faultline_base::sanitize;
use serde::{Deserialize, Serialize};

use crate::detection::{Effort, Kind, Tally};
use crate::runner::{Run, RunPlan};

/// The checks that any server gets, besides those of its model.
const BLACK_BOX: [&str; 7] = [
    linearizability::NAME,
    commands::NAME,
    availability::NAME,
    progress::NAME,
    recovery::NAME,
    guarantees::NAME,
    nodes_alive::NAME,
];

/// The subject of a series.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Subject {
    /// The correct program.
    Correct,
    /// A program with this bug.
    Bug(String),
    /// The correct program under a harness that is broken in this way.
    Mutant(HarnessMutant),
}

/// The runs of one subject under one kind of workloads, in their order.
#[derive(Clone, Debug)]
pub struct Series {
    pub(super) subject: Subject,
    pub(super) kind: Kind,
    /// The checks that detect the bug.
    pub(super) expect: BTreeSet<String>,
    pub plans: Vec<RunPlan>,
}

/// How a run ended.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct Outcome {
    /// Whether it ended with a verdict: valid or a violation.
    pub(super) decided: bool,
    /// The checks that found a violation.
    pub(super) violated: BTreeSet<String>,
    pub(super) seconds: f64,
}

pub(super) type Outcomes = BTreeMap<RunPlan, Outcome>;

impl Outcome {
    pub(super) fn of(run: &Run) -> Self {
        let checks = run.result.iter().flat_map(|result| &result.run_verdict.checks);
        let violated = checks.filter(|check| check.verdict == Verdict::Invalid);
        Self {
            decided: matches!(run.exit_code, ExitCode::Valid | ExitCode::Violation),
            violated: violated.map(|check| check.name.clone()).collect(),
            seconds: run.took.as_secs_f64(),
        }
    }

    /// Whether a check has found a violation that needs neither traces nor probes: one of the
    /// history, of outages or of crashes.
    fn fails_as_black_box(&self) -> bool {
        let is_of_model = |name: &str| check_names().all(|other| other != name);
        self.violated.iter().any(|name| BLACK_BOX.contains(&name.as_str()) || is_of_model(name))
    }

    pub(super) fn passed(&self) -> bool {
        self.decided && self.violated.is_empty()
    }
}

impl Series {
    /// Whether a run found the bug. For the correct program, any violation is a finding. A broken
    /// harness is found out if the run does not pass.
    pub(super) fn found(&self, outcome: &Outcome) -> bool {
        match self.subject {
            Subject::Correct => !outcome.violated.is_empty(),
            Subject::Bug(_) => !self.expect.is_disjoint(&outcome.violated),
            Subject::Mutant(_) => !outcome.passed(),
        }
    }

    /// Counts the outcomes of the runs that have ended.
    pub(super) fn tally(&self, outcomes: &Outcomes) -> Tally {
        let mut tally = Tally::default();
        let mut effort = Effort::default();
        for outcome in self.plans.iter().filter_map(|plan| outcomes.get(plan)) {
            let found = self.found(outcome);
            effort = Effort { runs: effort.runs + 1, seconds: effort.seconds + outcome.seconds };
            tally.runs += 1;
            tally.found += u64::from(found);
            *tally.black_box.get_or_insert(0) += u64::from(outcome.fails_as_black_box());
            tally.unknown += u64::from(!found && !outcome.decided);
            if found && tally.first.is_none() {
                tally.first = Some(effort);
            }
        }
        tally
    }

    /// Returns the result of a run in one line.
    pub(super) fn line(&self, run: &Run, outcome: &Outcome) -> String {
        let subject = match &self.subject {
            Subject::Correct => "correct binary".into(),
            Subject::Bug(bug) => bug.clone(),
            Subject::Mutant(mutant) => format!("harness with {}", mutant.name()),
        };
        let word = match (self.found(outcome), &self.subject) {
            (true, Subject::Correct) => "FALSE POSITIVE",
            (true, _) => "found",
            (false, _) if !outcome.decided => "unknown",
            (false, Subject::Correct) => "clean",
            (false, _) => "missed",
        };
        let checks: Vec<_> = outcome.violated.iter().map(String::as_str).collect();
        let why = run.error.clone().unwrap_or_else(|| checks.join(", "));
        let name = run.plan.name();
        let seed = run.plan.seed;
        let line =
            format!("{word:<14}  {subject}: {name}, seed {seed}, {:.0} s  {why}", outcome.seconds);
        sanitize::line(&line.trim_end())
    }
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;
    use std::time::Duration;

    use checker::analysis::Judgement;
    use checker::report::CheckReport;

    use super::*;
    use crate::runner::{RunResult, Variant};

    fn plan(seed: u64) -> RunPlan {
        RunPlan { workload: "a.yaml".into(), seed, variant: Variant::default() }
    }

    fn run(seed: u64, exit_code: ExitCode, checked_by: Option<&str>) -> Run {
        let verdict = if exit_code == ExitCode::Valid { Verdict::Valid } else { Verdict::Invalid };
        let result = checked_by.map(|check| {
            let run_verdict = Judgement::of_checks(vec![CheckReport::new(check, verdict, "")]);
            RunResult { directory: PathBuf::new(), run_verdict }
        });
        let took = Duration::from_secs(10);
        let dir = PathBuf::new();
        Run {
            plan: plan(seed),
            exit_code,
            took,
            directory: dir,
            result,
            error: None,
            was_interrupted: false,
            earlier: Default::default(),
        }
    }

    fn tally(subject: Subject) -> Tally {
        let runs = [
            run(1, ExitCode::RunFailed, None),
            run(2, ExitCode::Violation, Some("nodes-alive")),
            run(3, ExitCode::Violation, Some("vote-once")),
            run(4, ExitCode::Valid, Some("vote-once")),
        ];
        let series = Series {
            subject,
            kind: Kind::Recipe,
            expect: ["vote-once".to_string()].into(),
            plans: (1..=5).map(plan).collect(),
        };
        series.tally(&runs.iter().map(|run| (run.plan.clone(), Outcome::of(run))).collect())
    }

    #[test]
    fn only_an_expected_violation_finds_a_bug() {
        let first = Some(Effort { runs: 3, seconds: 30.0 });
        let bug = Subject::Bug("double-vote".into());
        assert_eq!(tally(bug), Tally { runs: 4, found: 1, black_box: Some(1), unknown: 1, first });
    }

    #[test]
    fn black_box_checks_need_neither_traces_nor_probes() {
        let is_black_box =
            |check| Outcome::of(&run(1, ExitCode::Violation, Some(check))).fails_as_black_box();
        assert!(
            ["linearizable", "set-full", "progress", "nodes-alive"].into_iter().all(is_black_box)
        );
        let others = ["election-safety", "vote-once", "state-digests", "convergence", "invariants"];
        assert!(!others.into_iter().any(is_black_box));
    }

    #[test]
    fn any_violation_of_the_correct_program_is_a_false_positive() {
        assert_eq!(tally(Subject::Correct).found, 2);
    }

    #[test]
    fn a_broken_harness_is_found_out_unless_the_run_passes() {
        let tally = tally(Subject::Mutant(HarnessMutant::KillKillsNothing));
        assert_eq!((tally.runs, tally.found, tally.unknown), (4, 3, 0));
    }
}
