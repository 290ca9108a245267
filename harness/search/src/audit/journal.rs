//! The trials of an audit that have ended, one on each line of a file.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{self, Write};
use std::path::Path;

use checker::verdict::{ExitCode, Verdict};
use faultline_base::bounded_file::read_text;
use serde::{Deserialize, Serialize};

use crate::campaign::{Trial, TrialPlan};

/// The largest journal that is read, in MiB: some hundred thousand trials.
const MIB_MAX: u64 = 64;

/// The outcomes of trials by plan, in memory and in a file.
#[derive(Debug)]
pub struct Journal {
    file: File,
    outcomes: BTreeMap<TrialPlan, Outcome>,
}

/// How a trial ended.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Outcome {
    /// Whether it ended with a verdict: valid or a violation.
    pub decided: bool,
    /// The checks that found a violation.
    pub violated: BTreeSet<String>,
    pub seconds: f64,
}

/// A line of the file.
#[derive(Debug, Serialize, Deserialize)]
#[serde(untagged)]
enum Line {
    /// The first line: a hash of everything that decides how trials end.
    Inputs {
        inputs: String,
    },
    Ended {
        plan: TrialPlan,
        outcome: Outcome,
    },
}

impl Journal {
    /// Opens or creates a journal. `inputs` identifies the programs and workloads of the audit.
    /// Results of other ones are an error, because they say nothing about these.
    pub fn open(path: &Path, inputs: &str) -> io::Result<Self> {
        let text = match read_text(path, MIB_MAX) {
            Err(_) if !path.exists() => String::new(),
            text => text.map_err(io::Error::other)?,
        };
        // The last line may be torn.
        let whole = text.rfind('\n').map_or(0, |end| end + 1);
        let mut outcomes = BTreeMap::new();
        for (number, line) in text[..whole].lines().enumerate() {
            let wrong = |reason: &dyn std::fmt::Display| {
                io::Error::other(format!("{}:{}: {reason}", path.display(), number + 1))
            };
            match serde_json::from_str(line).map_err(|error| wrong(&error))? {
                Line::Inputs { inputs: earlier } if earlier != inputs => {
                    let reason = "the binaries or workloads have changed since; use another --out";
                    return Err(wrong(&reason));
                }
                Line::Inputs { .. } => {}
                Line::Ended { plan, outcome } => drop(outcomes.insert(plan, outcome)),
            }
        }
        let file = File::options().create(true).append(true).open(path)?;
        file.set_len(whole as u64)?;
        let mut journal = Self { file, outcomes };
        if whole == 0 {
            journal.append(&Line::Inputs { inputs: inputs.into() })?;
        }
        Ok(journal)
    }

    /// Returns how a trial ended.
    pub fn outcome(&self, plan: &TrialPlan) -> Option<&Outcome> {
        self.outcomes.get(plan)
    }

    /// Adds a trial that has ended.
    pub fn push(&mut self, trial: &Trial) -> io::Result<Outcome> {
        let outcome = Outcome::of(trial);
        self.append(&Line::Ended { plan: trial.plan.clone(), outcome: outcome.clone() })?;
        self.outcomes.insert(trial.plan.clone(), outcome.clone());
        Ok(outcome)
    }

    fn append(&mut self, line: &Line) -> io::Result<()> {
        let mut bytes = serde_json::to_vec(line)?;
        bytes.push(b'\n');
        self.file.write_all(&bytes)
    }
}

impl Outcome {
    fn of(trial: &Trial) -> Self {
        let checks = trial.result.iter().flat_map(|result| &result.judgement.checks);
        let violated = checks.filter(|check| check.verdict == Verdict::Invalid);
        Self {
            decided: matches!(trial.exit_code, ExitCode::Valid | ExitCode::Violation),
            violated: violated.map(|check| check.name.clone()).collect(),
            seconds: trial.took.as_secs_f64(),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::campaign::Variant;

    fn trial(seed: u64) -> Trial {
        let plan = TrialPlan { workload: "a.yaml".into(), seed, variant: Variant::default() };
        let (took, folder) = (Duration::from_secs(seed), "".into());
        let error = Some("no tool".into());
        Trial { plan, exit_code: ExitCode::RunFailed, took, folder, result: None, error }
    }

    #[test]
    fn journal_continues_after_a_torn_line() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("trials.jsonl");
        let mut journal = Journal::open(&path, "x").unwrap();
        journal.push(&trial(1)).unwrap();
        journal.push(&trial(2)).unwrap();
        drop(journal);
        let text = std::fs::read_to_string(&path).unwrap();
        std::fs::write(&path, &text[..text.len() - 5]).unwrap();
        let mut journal = Journal::open(&path, "x").unwrap();
        assert!(journal.outcome(&trial(1).plan).is_some_and(|outcome| !outcome.decided));
        assert!(journal.outcome(&trial(2).plan).is_none());
        journal.push(&trial(2)).unwrap();
        let journal = Journal::open(&path, "x").unwrap();
        assert_eq!(journal.outcome(&trial(2).plan).unwrap().seconds, 2.0);
    }

    #[test]
    fn journal_of_a_released_version_continues() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("trials.jsonl");
        let samples = Path::new(env!("CARGO_MANIFEST_DIR")).join("../tests/samples");
        std::fs::copy(samples.join("8c82c0e/audit/trials.jsonl"), &path).unwrap();
        let journal = Journal::open(&path, "7a4fd4db0937b286").unwrap();
        let violated = journal.outcomes.values().filter(|outcome| !outcome.violated.is_empty());
        assert_eq!((journal.outcomes.len(), violated.count()), (6, 2));
    }

    #[test]
    fn results_of_other_programs_are_refused() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("trials.jsonl");
        drop(Journal::open(&path, "x").unwrap());
        let error = Journal::open(&path, "y").unwrap_err().to_string();
        assert!(error.contains("trials.jsonl:1") && error.contains("another --out"), "{error}");
    }
}
