//! The result of a gate. Each row is the verdict of one run, and nothing else.
//!
//! The directory of a gate has the `run.json` and the reports of a run, and the log of a campaign.

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context;
use checker::analysis::{GuaranteeResult, Judgement};
use checker::timeline::plan::GuaranteePlan;
use checker::verdict::{ExitCode, Verdict};
use faultline_base::run_directory::RunInfo;
use faultline_search::campaign::{Acceptance, Known, Record, Results, is_campaign};
use faultline_search::runner::Attempt;

use crate::stored::read_verdict;

/// Gets the verdict of a run directory, if it has one.
pub type VerdictOf<'a> = &'a dyn Fn(&Path) -> anyhow::Result<Option<Judgement>>;

/// A gate that has ended.
#[derive(Debug)]
pub struct Gate {
    pub directory: PathBuf,
    pub info: RunInfo,
    /// The chosen guarantees, in the order of the file.
    pub rows: Vec<Row>,
    /// The guarantees that `--only` or `--shard` has left out.
    pub left_out: Vec<GuaranteePlan>,
    /// Why the gate broke off.
    pub error: Option<String>,
}

/// A guarantee with its result.
#[derive(Debug)]
pub struct Row {
    pub guarantee: GuaranteePlan,
    pub standing: Standing,
    /// The reason, or for a pass how long the outages were.
    pub detail: String,
    /// The directory of its run, within that of the gate.
    pub path: Option<PathBuf>,
    /// The verdict of that run, unless it has failed.
    pub verdict: Option<Judgement>,
    /// The failures that the gate accepts in it.
    pub known: Vec<String>,
    pub took: Option<Duration>,
    /// The attempts before this one.
    pub earlier: Vec<Attempt>,
}

/// The result of a guarantee, from the best to the worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Standing {
    Pass,
    /// The gate accepts all its violations.
    Known,
    NotPlayed,
    Unknown,
    /// Its run failed.
    Error,
    /// It has a violation that is not known.
    Fail,
}

/// Whether a directory is that of a gate.
pub fn is_gate(directory: &Path) -> bool {
    is_campaign(directory) && directory.join("run.json").is_file()
}

impl Gate {
    /// Reads a gate with the verdicts that its runs have stored.
    pub fn read(directory: &Path) -> anyhow::Result<Self> {
        Self::read_with(directory, &read_verdict)
    }

    /// Reads a gate whose runs may be checked again.
    pub fn read_with(directory: &Path, verdict_of: VerdictOf<'_>) -> anyhow::Result<Self> {
        let info = RunInfo::read(directory)?;
        let results = Results::read(directory)?;
        let planned = results.of_gate();
        let mut rows = Vec::new();
        let mut left_out = Vec::new();
        for guarantee in &info.plan.guarantees {
            let name = Some(&guarantee.name);
            match planned.iter().find(|(plan, _)| plan.variant.guarantee.as_ref() == name) {
                Some((_, Some(record))) => {
                    rows.push(Row::new(directory, guarantee, record, verdict_of)?);
                }
                Some((_, None)) => rows.push(Row::without_run(guarantee)),
                None => left_out.push(guarantee.clone()),
            }
        }
        anyhow::ensure!(!rows.is_empty(), "{} has played no guarantee", directory.display());
        let error = results.errors().first().cloned();
        Ok(Self { directory: directory.into(), info, rows, left_out, error })
    }

    /// Returns the exit code of its worst row.
    pub fn exit_code(&self) -> ExitCode {
        let own = if self.error.is_some() { ExitCode::RunFailed } else { ExitCode::Valid };
        self.rows.iter().map(|row| row.standing.exit_code()).fold(own, ExitCode::merge)
    }

    /// Returns the first of the worst rows that have a run directory.
    pub fn worst_row(&self) -> Option<&Row> {
        let with_run = self.rows.iter().filter(|row| row.path.is_some());
        with_run.rev().max_by_key(|row| row.standing)
    }

    /// Lists the rows that have a verdict.
    pub fn verdicts(&self) -> impl Iterator<Item = (&Row, &Judgement)> {
        self.rows.iter().filter_map(|row| Some((row, row.verdict.as_ref()?)))
    }

    /// Returns the content of its `verdict.json`: the rows, and the checks that keep it from
    /// passing. Everything else is in the verdicts of its runs.
    pub fn verdict(&self) -> Judgement {
        let mut verdict = Judgement::of_checks(Vec::new());
        for (_, run) in self.verdicts().filter(|(row, _)| row.standing != Standing::Known) {
            let checks = run.checks.iter().filter(|check| check.verdict != Verdict::Valid);
            verdict.checks.extend(checks.cloned());
            verdict.warnings.extend_from_slice(&run.warnings);
        }
        verdict.guarantees = self.rows.iter().map(Row::result).collect();
        verdict.verdict = match self.exit_code() {
            ExitCode::Valid => Verdict::Valid,
            ExitCode::Violation => Verdict::Invalid,
            ExitCode::Undecided | ExitCode::RunFailed | ExitCode::Usage => Verdict::Unknown,
        };
        verdict
    }
}

impl Row {
    /// Returns the row of a run of the gate in `directory`.
    pub fn new(
        directory: &Path,
        guarantee: &GuaranteePlan,
        record: &Record,
        verdict_of: VerdictOf<'_>,
    ) -> anyhow::Result<Self> {
        let mut row = Self {
            known: record.plan.variant.known.clone(),
            took: Some(Duration::from_millis(record.took_ms)),
            earlier: record.earlier.clone(),
            ..Self::without_run(guarantee)
        };
        if record.run_directory.is_none() {
            row.standing = Standing::Error;
            row.path = record.failed_run_within(directory);
            row.detail = record.reason.clone().unwrap_or_default();
            return Ok(row);
        }

        let missing = || format!("{} lacks the run of {}", directory.display(), guarantee.name);
        let path = record.run_within(directory).with_context(missing)?;
        let verdict = verdict_of(&directory.join(&path))?.with_context(missing)?;
        (row.standing, row.detail) = judge(&verdict, &row.known);
        row.path = Some(path);
        row.verdict = Some(verdict);
        Ok(row)
    }

    fn without_run(guarantee: &GuaranteePlan) -> Self {
        Self {
            guarantee: guarantee.clone(),
            standing: Standing::NotPlayed,
            detail: "the gate ended before it had a result".into(),
            path: None,
            verdict: None,
            known: Vec::new(),
            took: None,
            earlier: Vec::new(),
        }
    }

    /// Whether it passed, but not at the first attempt.
    pub fn is_flaky(&self) -> bool {
        self.standing == Standing::Pass && !self.earlier.is_empty()
    }

    fn result(&self) -> GuaranteeResult {
        let verdict = self.standing.verdict();
        let mut result = GuaranteeResult::new(&self.guarantee, verdict, self.detail.clone());
        result.known = self.standing == Standing::Known;
        result.run = self.path.as_ref().map(|path| path.to_string_lossy().into());
        result
    }
}

impl Standing {
    pub fn exit_code(self) -> ExitCode {
        match self {
            Self::Pass | Self::Known => ExitCode::Valid,
            Self::NotPlayed | Self::Unknown => ExitCode::Undecided,
            Self::Error => ExitCode::RunFailed,
            Self::Fail => ExitCode::Violation,
        }
    }

    /// Says whether the promise was kept, which a known failure has not.
    fn verdict(self) -> Verdict {
        match self {
            Self::Pass => Verdict::Valid,
            Self::NotPlayed | Self::Unknown | Self::Error => Verdict::Unknown,
            Self::Known | Self::Fail => Verdict::Invalid,
        }
    }
}

/// Applies the `known` lines of a guarantee to the verdict of its run.
fn judge(verdict: &Judgement, known: &[String]) -> (Standing, String) {
    let detail = verdict.guarantees.first().map(|row| row.detail.clone()).unwrap_or_default();
    match Known::of_lines(known).accept(verdict) {
        Some(Acceptance::New(first)) => {
            (Standing::Fail, describe(verdict, &first).unwrap_or(detail))
        }
        Some(Acceptance::Doubtful(check)) => {
            let doubt = format!("beside its known failure, {}: {}", check.name, check.detail);
            (Standing::Unknown, doubt)
        }
        Some(Acceptance::Accepted) if has_unknown_check(verdict) => {
            (Standing::Known, format!("it has left a part of the run untested: {detail}"))
        }
        Some(Acceptance::Accepted) => (Standing::Known, detail),
        None if verdict.verdict == Verdict::Unknown => (Standing::Unknown, detail),
        None if known.is_empty() => (Standing::Pass, detail),
        None => {
            let advice = "its known failure did not occur: remove `known` if that is fixed";
            (Standing::Pass, advice.into())
        }
    }
}

fn has_unknown_check(verdict: &Judgement) -> bool {
    verdict.checks.iter().any(|check| check.verdict == Verdict::Unknown)
}

/// Describes the first violation with a fingerprint.
fn describe(verdict: &Judgement, fingerprint: &str) -> Option<String> {
    for check in &verdict.checks {
        let mut violations = check.violations.iter();
        if let Some(violation) = violations.find(|it| check.fingerprint(it) == fingerprint) {
            return Some(format!("{}: {}", check.name, violation.summary));
        }
    }
    None
}
