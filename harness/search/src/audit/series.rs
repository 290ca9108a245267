//! Performs the trials of an audit, and counts what they found.

use std::collections::BTreeSet;
use std::io;
use std::sync::Mutex;

use faultline_base::sabotage::Sabotage;
use tokio_util::sync::CancellationToken;

use super::journal::{Journal, Outcome};
use crate::campaign::{Place, Trial, TrialPlan, run_all};
use crate::detection::{Effort, Kind, Tally};

/// The subject of a series.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Subject {
    /// The correct program.
    Correct,
    /// A program with this bug.
    Bug(String),
    /// The correct program under a harness that is broken in this way.
    Mutant(Sabotage),
}

/// The trials of one subject under one kind of workloads, in their order.
#[derive(Clone, Debug)]
pub struct Series {
    pub subject: Subject,
    pub kind: Kind,
    /// The checks that convict the bug.
    pub expect: BTreeSet<String>,
    pub plans: Vec<TrialPlan>,
}

impl Series {
    /// Whether a trial found the bug. For the correct program, any violation is a finding. A broken
    /// harness is found out if the run does not pass.
    pub fn found(&self, outcome: &Outcome) -> bool {
        match self.subject {
            Subject::Correct => !outcome.violated.is_empty(),
            Subject::Bug(_) => !self.expect.is_disjoint(&outcome.violated),
            Subject::Mutant(_) => !outcome.decided || !outcome.violated.is_empty(),
        }
    }

    /// Counts the outcomes of the trials that have ended.
    pub fn tally(&self, journal: &Journal) -> Tally {
        let mut tally = Tally::default();
        let mut effort = Effort::default();
        for outcome in self.plans.iter().filter_map(|plan| journal.outcome(plan)) {
            let found = self.found(outcome);
            effort = Effort { runs: effort.runs + 1, seconds: effort.seconds + outcome.seconds };
            tally.trials += 1;
            tally.found += u64::from(found);
            tally.undecided += u64::from(!found && !outcome.decided);
            tally.first = tally.first.or_else(|| found.then_some(effort));
        }
        tally
    }
}

/// Performs the trials that the journal lacks: the first of each series, then the second, and so
/// on. `until_found` ends the series of a bug when a trial finds it, and that of the correct
/// program after one seed. `ended` is called after each trial.
pub fn perform(
    series: &[Series],
    journal: &Mutex<Journal>,
    until_found: bool,
    place: &Place,
    stop: &CancellationToken,
    mut ended: impl FnMut(&Series, &Trial, &Outcome),
) -> io::Result<()> {
    let longest = series.iter().map(|series| series.plans.len()).max().unwrap_or_default();
    let rounds = (0..longest).flat_map(|round| series.iter().map(move |series| (series, round)));
    let plans = rounds.filter_map(|(series, round)| {
        let plan = series.plans.get(round)?;
        let journal = journal.lock().expect("no thread panicked");
        let enough = match series.subject {
            Subject::Correct => plan.seed != series.plans[0].seed,
            Subject::Bug(_) | Subject::Mutant(_) => series.tally(&journal).found > 0,
        };
        let wanted = !(until_found && enough) && journal.outcome(plan).is_none();
        wanted.then(|| plan.clone())
    });
    run_all(plans, place, stop, |trial| {
        if stop.is_cancelled() {
            return Ok(()); // An interrupted trial proves nothing.
        }
        let outcome = journal.lock().expect("no thread panicked").push(&trial)?;
        let of = series.iter().find(|series| series.plans.contains(&trial.plan));
        let of = of.expect("every trial belongs to a series");
        ended(of, &trial, &outcome);
        // The result is in the journal, and the seed repeats the run. What speaks against the
        // correct program is worth a look.
        match of.subject == Subject::Correct && (!outcome.decided || !outcome.violated.is_empty()) {
            true => Ok(()),
            false => std::fs::remove_dir_all(place.out.join(trial.plan.id())),
        }
    })
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;
    use std::time::Duration;

    use checker::verdict::{CheckReport, ExitCode, Judgement, Verdict};

    use super::*;
    use crate::campaign::{TrialResult, Variant};

    fn plan(seed: u64) -> TrialPlan {
        TrialPlan { workload: "a.yaml".into(), seed, variant: Variant::default() }
    }

    fn trial(seed: u64, exit_code: ExitCode, judged_by: Option<&str>) -> Trial {
        let verdict = if exit_code == ExitCode::Valid { Verdict::Valid } else { Verdict::Invalid };
        let result = judged_by.map(|check| {
            let judgement = Judgement {
                verdict,
                checks: vec![CheckReport::new(check, verdict, "")],
                faults: vec![],
                operations: Default::default(),
                failures: vec![],
            };
            TrialResult { directory: PathBuf::new(), judgement }
        });
        let (took, folder) = (Duration::from_secs(10), PathBuf::new());
        Trial { plan: plan(seed), exit_code, took, folder, result, error: None }
    }

    fn tally(subject: Subject) -> Tally {
        let folder = tempfile::tempdir().unwrap();
        let mut journal = Journal::open(&folder.path().join("trials.jsonl"), "").unwrap();
        journal.push(&trial(1, ExitCode::RunFailed, None)).unwrap();
        journal.push(&trial(2, ExitCode::Violation, Some("nodes-alive"))).unwrap();
        journal.push(&trial(3, ExitCode::Violation, Some("vote-once"))).unwrap();
        journal.push(&trial(4, ExitCode::Valid, Some("vote-once"))).unwrap();
        let series = Series {
            subject,
            kind: Kind::Recipe,
            expect: ["vote-once".to_string()].into(),
            plans: (1..=5).map(plan).collect(),
        };
        series.tally(&journal)
    }

    #[test]
    fn only_an_expected_violation_finds_a_bug() {
        let first = Some(Effort { runs: 3, seconds: 30.0 });
        let bug = Subject::Bug("double-vote".into());
        assert_eq!(tally(bug), Tally { trials: 4, found: 1, undecided: 1, first });
    }

    #[test]
    fn any_violation_of_the_correct_program_is_a_false_alarm() {
        assert_eq!(tally(Subject::Correct).found, 2);
    }

    #[test]
    fn a_broken_harness_is_found_out_unless_the_run_passes() {
        let tally = tally(Subject::Mutant(Sabotage::KillKillsNothing));
        assert_eq!((tally.trials, tally.found, tally.undecided), (4, 3, 0));
    }
}
