//! Reports of a verdict: terminal, HTML, JUnit, Markdown. All foreign text in them goes through
//! [`sanitize`].

mod campaign;
mod difference;
mod explanation;
mod gate;
mod github;
mod html;
mod invocation;
mod junit;
mod markdown;
mod nights;
mod remarks;
mod run_record;
mod schedule;
mod scope;
mod search;
mod short;
mod skipped;
mod terminal;

use std::path::Path;
use std::time::Duration;

use anyhow::Context;
use checker::analysis::{Class, Judgement, Unknown};
use checker::history::{History, ReadOptions};
use checker::input::{InputLimits, located};
use checker::report::CheckReport;
use checker::run_checks::faults_effective;
use checker::verdict::{ExitCode, Verdict};
use faultline_base::bounded_file::MIB;
use faultline_base::run_directory::RunInfo;
use faultline_base::{output_file, sanitize};

use self::remarks::remarks;
use self::scope::scope;
use crate::gate::{Gate, is_gate};
use crate::old_runs::OldRun;
use crate::state::State;
use crate::stored::read_verdict;
use crate::story::Story;
pub use crate::story::seconds;
pub use campaign::{campaign_summary, record_line, write_campaign};
pub use difference::difference;
pub use gate::{gate_closing, gate_row, write_gate, write_page_of_gate};
pub use github::GitHub;
pub(crate) use html::served;
pub use invocation::{Invocation, ReportFiles};
pub(crate) use markdown::steps;
pub use nights::nights_summary;
pub use run_record::{Outcome, RunRecord, result_line};
pub use schedule::{planned_rows, planned_table};
pub use search::{search_line, search_summary, write_search};
pub use short::short;
pub use terminal::{table, terminal};

/// Writes `report.html` and `summary.md` into a run directory.
pub fn write(directory: &Path, info: &RunInfo, run_verdict: &Judgement) -> anyhow::Result<()> {
    let info = &sanitize::texts(info);
    let run_verdict = &sanitize::texts(run_verdict);
    let page = html::page(directory, Some(info), "", run_verdict, &ReadOptions::default())?;
    for (name, text) in
        [("report.html", page), ("summary.md", markdown::summary(info, run_verdict))]
    {
        let path = directory.join(name);
        output_file::write_text(&path, &text)
            .with_context(|| format!("cannot write {}", path.display()))?;
    }
    Ok(())
}

/// Writes `junit.xml` into the directory of a run. [`Invocation`] writes it for all runs of a
/// command.
pub fn write_junit_of_run(run: &RunRecord) -> anyhow::Result<()> {
    let directory = match &run.outcome {
        Outcome::Checked { directory, .. } => directory,
        Outcome::Gate(gate) => &gate.directory,
        Outcome::Failed(_) => return Ok(()),
    };
    let path = directory.join("junit.xml");
    let text = junit::junit(std::slice::from_ref(run), 0)?;
    output_file::write_text(&path, &text)
        .with_context(|| format!("cannot write {}", path.display()))
}

/// Whether a file is a JUnit report that any release has written.
pub fn is_junit(file: &Path) -> bool {
    output_file::has_mark(file, r#"<testsuites name="faultline""#)
}

/// Whether a file is a page that any release has written.
pub fn is_page(file: &Path) -> bool {
    output_file::has_mark(file, "content=\"default-src 'none'; base-uri 'none'; style-src 'sha256-")
}

/// Writes JUnit for one run directory or bare history.
pub fn write_junit(path: &Path, run_verdict: &Judgement, file: &Path) -> anyhow::Result<()> {
    let text = if path.is_dir() {
        junit::junit(&[recorded(path, run_verdict)?], 0)?
    } else {
        junit::of_history(path, run_verdict)?
    };
    output_file::write_text(file, &text).with_context(|| format!("cannot write {}", file.display()))
}

/// Writes JUnit for a stored gate.
pub fn write_junit_of_gate(gate: Gate, file: &Path) -> anyhow::Result<()> {
    let path = gate.directory.join("workload.yaml");
    let took = gate.rows.iter().filter_map(|row| row.took).sum();
    let text = junit::junit(&[RunRecord::of_gate(gate, &path, took)], 0)?;
    output_file::write_text(file, &text).with_context(|| format!("cannot write {}", file.display()))
}

/// Returns the run of a directory. Its time is that of the history.
fn recorded(directory: &Path, run_verdict: &Judgement) -> anyhow::Result<RunRecord> {
    let info = RunInfo::read(directory)?;
    let history = History::read(&directory.join("history.jsonl"))?;
    let took = history.nemesis().last().map_or(0, |event| event.time);
    Ok(RunRecord {
        workload: info.workload.clone(),
        file: directory.join("workload.yaml"),
        seed: info.seed,
        command: info.command.clone(),
        started: info.started.clone(),
        took: Duration::from_nanos(took),
        earlier: Vec::new(),
        reproduction: None,
        shortage: None,
        outcome: Outcome::Checked {
            directory: directory.to_path_buf(),
            info: Box::new(info),
            run_verdict: run_verdict.clone(),
        },
    })
}

/// Writes the page of a run directory or a bare history to a file that the user names.
pub fn write_page(
    path: &Path,
    run_verdict: &Judgement,
    options: &ReadOptions,
    file: &Path,
) -> anyhow::Result<()> {
    let info = if path.is_dir() { Some(RunInfo::read(path)?) } else { None };
    let info = info.as_ref().map(sanitize::texts);
    // The page may be anywhere, so its links begin at the root.
    let links = format!("{}/", std::fs::canonicalize(located(path))?.display());
    let run_verdict = &sanitize::texts(run_verdict);
    let page = html::page(path, info.as_ref(), &links, run_verdict, options)?;
    output_file::write_text(file, &page).with_context(|| format!("cannot write {}", file.display()))
}

/// Builds the page of a run, which may still go on.
pub(crate) fn run_page(run: &OldRun, limits: &InputLimits) -> anyhow::Result<String> {
    if is_gate(&run.path) {
        return page_of_gate(run);
    }
    match read_verdict(&run.path)? {
        Some(run_verdict) => {
            let info = sanitize::texts(&run.info);
            let run_verdict = sanitize::texts(&run_verdict);
            html::page(&run.path, Some(&info), "", &run_verdict, &(*limits).into())
        }
        None => html::unfinished_page(run, limits),
    }
}

fn page_of_gate(run: &OldRun) -> anyhow::Result<String> {
    if run.state == State::Running {
        return Ok(served::running_gate(run));
    }
    Ok(html::gate(&Gate::read(&run.path)?, ""))
}

/// Returns the word for a verdict. Unknown is no kind of pass.
fn word(verdict: Verdict) -> &'static str {
    code_word(verdict.into())
}

/// Returns the word for the result of several runs.
fn code_word(code: ExitCode) -> &'static str {
    State::from(code).word()
}

/// Says how many runs were not started.
fn not_started(left: u64) -> String {
    match left {
        1 => "1 run was not started".into(),
        left => format!("{left} runs were not started"),
    }
}

/// Returns the check that decided the verdict: the first violated one, or the most specific reason
/// for an unknown.
fn decisive(run_verdict: &Judgement) -> Option<&CheckReport> {
    let violated = run_verdict.checks.iter().find(|check| check.verdict == Verdict::Invalid);
    violated.or_else(|| Some(Unknown::of(run_verdict)?.check))
}

/// Says what to do about a run whose verdict is unknown.
fn next_step(run_verdict: &Judgement) -> Option<String> {
    if !is_run(run_verdict) {
        return None;
    }
    Unknown::of(run_verdict).map(|unknown| unknown.next_step())
}

/// Returns the command that shows what led to the violation of a run, if it has one.
fn logs_command(directory: Option<&Path>, run_verdict: &Judgement) -> Option<String> {
    if run_verdict.verdict != Verdict::Invalid {
        return None;
    }
    let run = directory?.to_string_lossy();
    let has_proof = run_verdict.checks.iter().any(|check| !check.violations.is_empty());
    let around = if has_proof { " --around violation" } else { "" };
    Some(sanitize::line(&format!("faultline logs {}{around}", shlex::try_quote(&run).ok()?)))
}

/// Formats the memory of a node.
fn mebibytes(bytes: u64) -> String {
    format!("{:.1} MiB", bytes as f64 / MIB as f64)
}

/// Returns the nodes of a run. A bare history does not list them.
fn nodes_of(info: Option<&RunInfo>, directory: Option<&Path>) -> Vec<String> {
    let stored = || Some(RunInfo::read(directory?).ok()?.plan.nodes);
    info.map(|info| info.plan.nodes.clone()).or_else(stored).unwrap_or_default()
}

/// Whether a verdict is of a run, and not of a bare history. Only runs check their faults.
fn is_run(run_verdict: &Judgement) -> bool {
    run_verdict.check(faults_effective::NAME).is_some()
}

/// Names the checks that could not evaluate the run, if there are any.
fn blind_checks(info: &RunInfo) -> Option<String> {
    let names = info.blind_checks.join(", ");
    if names.is_empty() {
        return None;
    }
    Some(format!("{names}: skipped, the nodes report too little state (docs/checks.md)"))
}

/// What every report of a run without faults says: a pass means less then.
const NO_FAULTS: &str = "no faults were injected";

/// Whether a run had no faults. For a bare history, that is unknown.
fn had_no_faults(run_verdict: &Judgement) -> bool {
    is_run(run_verdict) && run_verdict.faults.is_empty()
}

/// Summarises the reason for the verdict in a line.
fn reason(run_verdict: &Judgement) -> String {
    let Some(check) = decisive(run_verdict) else {
        let holds = qualified_pass(run_verdict).unwrap_or_else(|| "every check holds".into());
        return if had_no_faults(run_verdict) { format!("{holds}; {NO_FAULTS}") } else { holds };
    };
    let as_bad = run_verdict.checks.iter().filter(|other| other.verdict == check.verdict).count();
    let others = match (as_bad - 1, check.verdict) {
        (0, _) => String::new(),
        (1, Verdict::Invalid) => "; 1 more check is violated".into(),
        (count, Verdict::Invalid) => format!("; {count} more checks are violated"),
        (1, _) => "; 1 more check is unknown".into(),
        (count, _) => format!("; {count} more checks are unknown"),
    };
    let anomaly = anomaly(run_verdict, check).map(|it| it + "; ").unwrap_or_default();
    format!("{}: {anomaly}{}{others}", check.name, check.detail)
}

/// Names the first anomaly that a check has found, unless its detail does.
fn anomaly(run_verdict: &Judgement, check: &CheckReport) -> Option<String> {
    let story = Story::of(run_verdict, &[]);
    let entry = story.entries.iter().find(|entry| entry.check == check.name)?;
    if check.detail.contains(&entry.group.kind) { None } else { entry.anomaly() }
}

/// Describes a pass of a run in which a skipped check does not hold.
fn qualified_pass(run_verdict: &Judgement) -> Option<String> {
    if run_verdict.verdict != Verdict::Valid {
        return None;
    }
    let caveat = skipped::caveat(run_verdict)?;
    Some(sanitize::line(&format!("only the selected checks hold; {caveat}")))
}

/// Returns the last line of every report. (If the harness failed, there is no verdict: exit 4.)
fn cause(run_verdict: &Judgement) -> String {
    qualified_pass(run_verdict).unwrap_or_else(|| culprit(run_verdict).into())
}

/// Names the verdict, and says so if it is due only to unavailability or to a slow host.
fn culprit(run_verdict: &Judgement) -> &'static str {
    let worst = run_verdict.checks.iter().filter(|check| check.verdict == run_verdict.verdict);
    match run_verdict.verdict {
        Verdict::Valid => "pass",
        Verdict::Invalid => {
            // A system that is both unavailable and wrong counts as wrong.
            let is_only_unavailable =
                worst.clone().all(|check| Class::of(check).is_about_availability());
            if !is_only_unavailable {
                "fail"
            } else if worst.clone().any(|check| Class::of(check) == Class::Crash) {
                "fail: the system was unavailable (a node exited or did not restart)"
            } else {
                "fail: the system was unavailable"
            }
        }
        Verdict::Unknown => match Unknown::of(run_verdict).filter(Unknown::is_due_to_host) {
            Some(it) if it.check.is_exempt() => "unknown: the host was too slow to check timing",
            Some(_) => "unknown: the host was too slow",
            None => "unknown",
        },
    }
}

/// Says what was checked of a history that stands alone. It may be any history of any system, so
/// nothing is claimed about the system's other guarantees.
fn finding(run_verdict: &Judgement) -> String {
    let decisive = |check: &&CheckReport| {
        check.verdict == run_verdict.verdict && Class::of(check).is_about_system()
    };
    let names: Vec<_> =
        run_verdict.checks.iter().filter(decisive).map(|check| check.name.as_str()).collect();
    let names = names.join(", ");
    match run_verdict.verdict {
        Verdict::Valid => format!("pass: this history satisfies {names}; nothing else was checked"),
        Verdict::Invalid => format!("fail: this history violates {names}"),
        Verdict::Unknown => "unknown".to_string(),
    }
}

/// Formats a period as `1.356 to 2.856 s`.
fn span(began: Option<u64>, ended: Option<u64>) -> String {
    match (began, ended) {
        (Some(began), Some(ended)) => format!("{} to {} s", seconds(began), seconds(ended)),
        (Some(began), None) => format!("from {} s", seconds(began)),
        (None, _) => "never".into(),
    }
}

#[cfg(test)]
mod tests;
