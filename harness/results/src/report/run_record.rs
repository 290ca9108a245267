//! One run of a command, as the reports about all of them see it.

use std::path::{Path, PathBuf};
use std::time::Duration;

use checker::analysis::Judgement;
use checker::report::Warning;
use checker::verdict::{ExitCode, Verdict};
use faultline_base::console::Screen;
use faultline_base::run_directory::RunInfo;
use faultline_base::sanitize;
use faultline_os::resources::Resource;
use faultline_search::runner::may_repeat;
use faultline_search::shrink::Reproduction;
use serde_json::{Value, json};

use super::terminal::painted_rows;
use super::{
    NO_FAULTS, cause, code_word, gate, had_no_faults, next_step, qualified_pass, reason, word,
};
use crate::gate::{Gate, Standing};

/// One run of a command.
#[derive(Debug)]
pub struct RunRecord {
    /// The name of the workload.
    pub workload: String,
    /// The file of the workload.
    pub file: PathBuf,
    pub seed: u64,
    /// The command that repeats the run.
    pub command: String,
    /// Start of the run, UTC.
    pub started: String,
    /// How long the run and its check took.
    pub took: Duration,
    pub outcome: Outcome,
    /// The attempts before this one, which lacked evidence (`--retries`).
    pub earlier: Vec<Self>,
    /// What it found, if it was meant to reproduce a violation.
    pub reproduction: Option<Reproduction>,
    /// What the host lacked, if the run failed for that reason.
    pub shortage: Option<Resource>,
}

/// How a run ended.
#[derive(Debug)]
#[expect(clippy::large_enum_variant, reason = "nearly every run has a verdict")]
pub enum Outcome {
    /// In a verdict.
    Checked {
        /// The run directory.
        directory: PathBuf,
        info: Box<RunInfo>,
        run_verdict: Judgement,
    },
    /// In a result for each guarantee.
    Gate(Box<Gate>),
    /// The run itself failed, for this reason.
    Failed(String),
}

impl RunRecord {
    /// Returns the record of a gate that was read from this file.
    pub fn of_gate(gate: Gate, file: &Path, took: Duration) -> Self {
        Self {
            workload: gate.info.workload.clone(),
            file: file.into(),
            seed: gate.info.seed,
            command: gate.info.command.clone(),
            started: gate.info.started.clone(),
            took,
            outcome: Outcome::Gate(gate.into()),
            earlier: Vec::new(),
            reproduction: None,
            shortage: None,
        }
    }

    /// Notes whether the run has found one of these fingerprints, if there are any.
    pub fn reproducing(self, wanted: &[String]) -> Self {
        let verdict = if wanted.is_empty() { None } else { self.run_verdict() };
        Self { reproduction: verdict.map(|it| Reproduction::of(wanted, it)), ..self }
    }

    pub(super) fn run_verdict(&self) -> Option<&Judgement> {
        let Outcome::Checked { run_verdict, .. } = &self.outcome else { return None };
        Some(run_verdict)
    }

    pub fn warnings(&self) -> &[Warning] {
        let Outcome::Checked { run_verdict, .. } = &self.outcome else { return &[] };
        &run_verdict.warnings
    }

    /// Whether further runs would fail as well, for lack of a resource or of the build to test.
    pub fn ends_command(&self) -> bool {
        self.shortage.is_some() || matches!(&self.outcome, Outcome::Gate(it) if it.error.is_some())
    }

    /// Whether another attempt may take its place.
    pub fn may_repeat(&self) -> bool {
        self.run_verdict().is_some_and(may_repeat)
    }

    /// Whether it passed, but not at the first attempt.
    pub fn is_flaky(&self) -> bool {
        self.exit_code() == ExitCode::Valid && !self.earlier.is_empty()
    }

    /// Describes its earlier attempts and its warnings.
    pub(super) fn notes(&self) -> impl Iterator<Item = String> {
        let attempts = self.earlier.iter().zip(1..);
        let attempts =
            attempts.map(|(run, number)| format!("attempt {number} was unknown: {}", run.reason()));
        attempts.chain(self.warnings().iter().map(|warning| format!("warning: {warning}")))
    }

    pub fn exit_code(&self) -> ExitCode {
        match &self.outcome {
            Outcome::Checked { run_verdict, .. } => run_verdict.verdict.into(),
            Outcome::Gate(gate) => gate.exit_code(),
            Outcome::Failed(_) => ExitCode::RunFailed,
        }
    }

    pub(super) fn word(&self) -> &'static str {
        result_word(self.exit_code(), self.is_flaky())
    }

    /// Summarises the reason for the result in a line.
    pub fn reason(&self) -> String {
        if self.is_flaky() {
            return format!("passed at attempt {}", self.earlier.len() + 1);
        }
        match &self.outcome {
            Outcome::Checked { run_verdict, .. } => reason(run_verdict),
            Outcome::Gate(gate) => gate::reason(gate),
            Outcome::Failed(reason) => reason.clone(),
        }
    }

    /// Returns the names of the violated checks, or of the failing guarantees of a gate.
    pub(super) fn violated(&self) -> Vec<&str> {
        if let Outcome::Gate(gate) = &self.outcome {
            let failing = gate.rows.iter().filter(|row| row.standing == Standing::Fail);
            return failing.map(|row| row.guarantee.name.as_str()).collect();
        }
        let Outcome::Checked { run_verdict, .. } = &self.outcome else { return Vec::new() };
        let violated = run_verdict.checks.iter().filter(|check| check.verdict == Verdict::Invalid);
        violated.map(|check| check.name.as_str()).collect()
    }

    /// Returns the result in one line: `PASS  leader-storm, seed 7`.
    pub fn line(&self, screen: &Screen) -> String {
        let run = format!("{}, seed {}", self.workload, self.seed);
        if self.is_flaky() {
            let line = format!("{}  {run}: {}", self.word(), self.reason());
            return painted_rows(&sanitize::line(&line), screen);
        }
        match &self.outcome {
            Outcome::Checked { run_verdict, .. } => result_line(run_verdict, &run, screen),
            Outcome::Gate(_) => {
                let line = format!("{}  {run}: {}", self.word(), self.reason());
                painted_rows(&sanitize::line(&line), screen)
            }
            Outcome::Failed(reason) => painted_rows(&format!("ERROR  {run}: {reason}"), screen),
        }
    }

    /// Returns the result for machines.
    pub fn json(&self) -> Value {
        let mut record = json!({
            "workload": self.workload,
            "file": self.file.to_string_lossy(),
            "seed": self.seed,
            "command": self.command,
            "started": self.started,
            "seconds": self.took.as_secs_f64(),
            "exit_code": self.exit_code() as i32,
        });
        match &self.outcome {
            Outcome::Checked { directory, run_verdict, .. } => {
                record["directory"] = directory.to_string_lossy().into();
                record["cause"] = cause(run_verdict).into();
                record["judgement"] = json!(run_verdict);
                if let Some(step) = next_step(run_verdict) {
                    record["reason"] = reason(run_verdict).into();
                    record["next"] = step.into();
                }
            }
            Outcome::Gate(gate) => add_gate(&mut record, gate),
            Outcome::Failed(reason) => record["error"] = reason.clone().into(),
        }
        if let Some(reproduction) = &self.reproduction {
            record["reproduction"] = json!(reproduction);
        }
        if let Some(resource) = self.shortage {
            record["shortage"] = json!(resource);
        }
        if !self.earlier.is_empty() {
            record["flaky"] = self.is_flaky().into();
            record["earlier"] = self.earlier.iter().map(Self::json).collect();
        }
        record
    }
}

/// Adds the fields that a run with the same exit code has.
fn add_gate(record: &mut Value, gate: &Gate) {
    let code = gate.exit_code();
    record["directory"] = gate.directory.to_string_lossy().into();
    record["cause"] = gate::cause(code).into();
    record["judgement"] = json!(gate.verdict());
    if code == ExitCode::Undecided {
        record["reason"] = gate::reason(gate).into();
        let steps = gate.verdicts().find_map(|(_, verdict)| next_step(verdict));
        record["next"] = steps.unwrap_or_else(|| "run the gate again".into()).into();
    }
    if code == ExitCode::RunFailed {
        let failed = gate.rows.iter().find(|row| row.standing == Standing::Error);
        record["error"] = gate.error.as_ref().or_else(|| Some(&failed?.detail)).cloned().into();
    }
}

/// Returns the word for a result: PASS, FLAKY, FAIL, UNKNOWN, or ERROR if the run failed.
pub(super) fn result_word(code: ExitCode, is_flaky: bool) -> &'static str {
    if is_flaky { "FLAKY" } else { code_word(code) }
}

/// Returns a verdict in one line. `subject` names what was checked.
pub fn result_line(run_verdict: &Judgement, subject: &str, screen: &Screen) -> String {
    let word = word(run_verdict.verdict);
    let is_plain = qualified_pass(run_verdict).is_none();
    let line = match run_verdict.verdict {
        Verdict::Valid if is_plain && had_no_faults(run_verdict) => {
            format!("{word}  {subject}: {NO_FAULTS}")
        }
        Verdict::Valid if is_plain => format!("{word}  {subject}"),
        _ => format!("{word}  {subject}: {}", reason(run_verdict)),
    };
    painted_rows(&sanitize::line(&line), screen)
}

#[cfg(test)]
pub(super) mod tests {
    use super::super::tests::{info, run_verdict};
    use super::*;

    /// A run with this verdict; without one, the run failed.
    pub(crate) fn record(verdict: Option<Verdict>) -> RunRecord {
        let info = info();
        let outcome = match verdict {
            Some(verdict) => Outcome::Checked {
                directory: "runs/x".into(),
                info: Box::new(info.clone()),
                run_verdict: run_verdict(verdict),
            },
            None => Outcome::Failed("node n1 ended before it was ready".into()),
        };
        RunRecord {
            workload: info.workload,
            file: "workloads/leader-storm.yaml".into(),
            seed: info.seed,
            command: info.command,
            started: info.started,
            took: Duration::from_millis(12_500),
            outcome,
            earlier: Vec::new(),
            reproduction: None,
            shortage: None,
        }
    }

    /// A run of every kind.
    pub(crate) fn all() -> Vec<RunRecord> {
        [Some(Verdict::Valid), Some(Verdict::Invalid), Some(Verdict::Unknown), None]
            .map(record)
            .into()
    }
}
