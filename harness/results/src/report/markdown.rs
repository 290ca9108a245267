//! The summaries in Markdown: of one run, and of all runs of a command. GitHub shows the latter
//! below the job.

use std::fmt::Write;

use checker::analysis::{Class, Judgement};
use checker::report::Violation;
use checker::verdict::{ExitCode, Verdict};
use faultline_base::run_directory::RunInfo;
use faultline_base::sanitize::{line, markdown, markdown_code};

use super::explanation::{Part, parts};
use super::run_record::{Outcome, RunRecord};
use super::short::totals;
use super::{
    NO_FAULTS, cause, gate, had_no_faults, not_started, reason, remarks, scope, skipped, span, word,
};
use crate::story::{IncidentRow, Story};

/// How many runs are described below the table.
const DESCRIBED_MAX: usize = 10;
/// The size of the table of incidents in a job summary, which leaves room for the proof.
const INCIDENTS_BYTES_MAX: usize = 4_000;

/// Returns the summary of all runs of a command: a table, then the runs that did not pass.
pub(super) fn overview(runs: &[RunRecord], left: u64) -> String {
    let failed = runs.iter().filter(|run| run.exit_code() != ExitCode::Valid);
    table(runs, left)
        + &String::from_iter(failed.take(DESCRIBED_MAX).map(|run| describe(run, summary)))
}

/// Returns the short form for a job summary, in at most so many bytes. Half are for the table.
pub(super) fn job_summary(runs: &[RunRecord], left: u64, bytes: usize) -> String {
    let mut text = shortened(table(runs, left), bytes / 2);
    let mut runs = Vec::from_iter(runs);
    // The runs that did not pass come first.
    runs.sort_by_key(|run| run.exit_code() == ExitCode::Valid);
    for run in runs.into_iter().take(DESCRIBED_MAX) {
        text += &shortened(describe(run, short), bytes / 2 / DESCRIBED_MAX);
    }
    text
}

/// Leaves out the last lines of a text that is longer, and says so.
fn shortened(text: String, bytes: usize) -> String {
    if text.len() <= bytes {
        return text;
    }
    let room = text.floor_char_boundary(bytes.saturating_sub(LEFT_OUT_BYTES));
    let end = text[..room].rfind('\n').map_or(0, |end| end + 1);
    let left_out = text[end..].lines().count();
    let note = format!("\n… {left_out} more lines: see the directories of the runs\n");
    if note.len() > bytes { String::new() } else { text[..end].to_string() + &note }
}

/// Enough for the note on what was left out.
const LEFT_OUT_BYTES: usize = 100;

fn table(runs: &[RunRecord], left: u64) -> String {
    let mut text = "| result | workload | seed | reason |\n|---|---|---|---|\n".to_string();
    for run in runs {
        let notes: String = run.notes().map(|note| format!("; {}", markdown(&note))).collect();
        let workload = markdown(&run.workload);
        let reason = markdown(&run.reason()) + &notes;
        let _ = writeln!(text, "| {} | {workload} | {} | {reason} |", run.word(), run.seed);
    }
    if left > 0 {
        let _ = writeln!(text, "\n{}", not_started(left));
    }
    text
}

/// Describes a run in the given form, or its error if it has no verdict.
fn describe(run: &RunRecord, form: fn(&RunInfo, &Judgement) -> String) -> String {
    match &run.outcome {
        Outcome::Checked { info, run_verdict, .. } => format!("\n{}", form(info, run_verdict)),
        Outcome::Gate(gate) => format!("\n{}", gate::summary(gate)),
        Outcome::Failed(reason) => {
            let workload = markdown(&run.workload);
            let reason = markdown(reason);
            let again = markdown_code(&run.command);
            format!("\n## ERROR: {workload}\n\n{reason}\n\nSeed {}; again with {again}\n", run.seed)
        }
    }
}

fn heading(info: &RunInfo, run_verdict: &Judgement) -> String {
    let mut text = format!("## {}: {}\n\n", word(run_verdict.verdict), markdown(&info.workload));
    if run_verdict.verdict != Verdict::Valid {
        let _ = writeln!(text, "{}\n", markdown(&reason(run_verdict)));
    }
    for (label, remark) in scope(Some(info), run_verdict).into_iter().chain(remarks(run_verdict)) {
        let _ = writeln!(text, "**{label}:** {}\n", markdown(&remark));
    }
    if let Some(bug) = &info.planted {
        let _ = writeln!(text, "Planted bug: {}\n", markdown_code(bug));
    }
    let _ = writeln!(text, "Seed {}; again with {}\n", info.seed, markdown_code(&info.command));
    text + &guarantees(run_verdict)
}

fn guarantees(run_verdict: &Judgement) -> String {
    let mut rows = String::new();
    for result in &run_verdict.guarantees {
        let cells = [&result.name, &result.promise, &result.detail].map(|cell| markdown(cell));
        let _ = writeln!(rows, "| {} | {} |", word(result.verdict), cells.join(" | "));
    }
    if rows.is_empty() {
        return rows;
    }
    format!("| verdict | guarantee | promise | details |\n|---|---|---|---|\n{rows}\n")
}

/// Returns the form of a run for a job summary, which has only the first proof.
fn short(info: &RunInfo, run_verdict: &Judgement) -> String {
    let story = Story::of(run_verdict, &info.plan.nodes);
    let mut text = heading(info, run_verdict) + &totals(run_verdict) + "\n";
    text += &shortened(incidents(&story), INCIDENTS_BYTES_MAX);
    text + &first_proof(run_verdict, &info.plan.nodes)
}

/// Lists the kinds of violation of a run, and proves the first.
pub(super) fn first_proof(run_verdict: &Judgement, nodes: &[String]) -> String {
    let story = Story::of(run_verdict, nodes);
    let mut text = entries(&story);
    text.extend(story.entries.first().map(|first| proof(first.proof, first.class)));
    text
}

fn incidents(story: &Story<'_>) -> String {
    let row = |row: &IncidentRow<'_>| {
        format!("| {} |\n", row.cells().map(|it| markdown(&it)).join(" | "))
    };
    let rows = String::from_iter(story.incidents.iter().map(row));
    if rows.is_empty() {
        return rows;
    }
    format!("\n| {} |\n|---|---|---|---|---|---|\n{rows}", story.header().join(" | "))
}

fn entries(story: &Story<'_>) -> String {
    story.entries.iter().map(|entry| format!("\n* {}\n", markdown(&entry.to_string()))).collect()
}

fn proof(violation: &Violation, class: Class) -> String {
    let steps = steps(violation, class, markdown);
    format!("\n### {}\n\n{steps}", markdown(&violation.summary))
}

/// Returns the explanation of a violation as a list. Quoted output becomes a block of code.
pub(crate) fn steps(
    violation: &Violation,
    class: Class,
    escape: impl Fn(&str) -> String,
) -> String {
    let format = |part| match part {
        Part::Title(title) => format!("{}\n", escape(title)),
        Part::Steps(first, steps) => (first..)
            .zip(steps)
            .map(|(number, step)| format!("{number}. {}\n", escape(step)))
            .collect(),
        Part::Output(lines) => {
            let code = String::from_iter(lines.iter().map(|text| format!("    {}\n", line(text))));
            // An indented block directly after a list would continue its last item.
            if class == Class::Crash { code } else { format!("Output:\n\n{code}") }
        }
    };
    Vec::from_iter(parts(violation, class).into_iter().map(format)).join("\n")
}

/// Returns the content of `summary.md`.
pub(super) fn summary(info: &RunInfo, run_verdict: &Judgement) -> String {
    let mut text = heading(info, run_verdict) + "| verdict | check | details |\n|---|---|---|\n";
    for row in skipped::rows(run_verdict) {
        let name = markdown(&row.name);
        let detail = markdown(&row.detail);
        let _ = writeln!(text, "| {} | {name} | {detail} |", row.word());
    }
    for check in &run_verdict.checks {
        text.extend(check.violations.iter().map(|violation| proof(violation, Class::of(check))));
    }

    if !run_verdict.faults.is_empty() {
        text += "\n| fault | action | active | effect |\n|---|---|---|---|\n";
        for fault in &run_verdict.faults {
            let when = span(fault.began, fault.ended);
            let effect =
                if run_verdict.is_without_effect(fault) { "**without effect**: " } else { "" };
            let action = markdown(&fault.action);
            let did = markdown(&fault.effect);
            let _ =
                writeln!(text, "| {} | {action} | {when} | {effect}{did} |", markdown(&fault.id));
        }
    } else if had_no_faults(run_verdict) {
        let _ = writeln!(text, "\n{NO_FAULTS}");
    }

    let story = Story::of(run_verdict, &info.plan.nodes);
    text += &(incidents(&story) + &entries(&story));
    let _ = writeln!(text, "\nVerdict: {}", markdown(&cause(run_verdict)));
    text
}

#[cfg(test)]
mod tests {
    use checker::verdict::Verdict;

    use super::super::run_record::tests::record;
    use super::super::tests::{info, run_verdict};
    use super::*;

    #[test]
    fn overview_lists_all_runs_and_describes_those_that_did_not_pass() {
        insta::assert_snapshot!(overview(&super::super::run_record::tests::all(), 1));
    }

    #[test]
    fn summary_escapes_foreign_text() {
        let text = summary(&info(), &run_verdict(Verdict::Invalid));
        assert!(text.starts_with("## FAIL: leader-storm\n"), "{text}");
        assert!(text.contains("Seed 7; again with `faultline run"), "{text}");
        assert!(text.contains("| FAIL | linearizable |"), "{text}");
        assert!(text.contains("2. Replaced by process 2."), "{text}");
        assert!(!text.contains("<script>"), "{text}");
        assert!(summary(&info(), &run_verdict(Verdict::Unknown)).contains("**without effect**"));
    }

    #[test]
    fn shortened_overview_keeps_its_limit_and_says_how_much_is_left_out() {
        let mut run = record(Some(Verdict::Invalid));
        if let Outcome::Checked { run_verdict, .. } = &mut run.outcome {
            run_verdict.checks[0].violations[0].explanation = vec!["A step.".into(); 10_000];
        }
        let runs = [run];
        let all = job_summary(&runs, 0, usize::MAX);
        for bytes in [0, 100, 1_000, 50_000, all.len()] {
            let text = job_summary(&runs, 0, bytes);
            assert!(text.len() <= bytes, "{bytes}: {}", text.len());
            assert_eq!(text.contains(" more lines: see"), bytes >= 50_000, "{bytes}");
        }
        assert_eq!(job_summary(&runs, 0, 40 * all.len()), all);
    }

    #[test]
    fn output_of_a_command_is_code_and_no_step() {
        let mut violation = run_verdict(Verdict::Invalid).checks[0].violations[0].clone();
        violation.explanation.insert(1, "> Traceback".into());
        let text =
            "1. Written by process 1.\n\nOutput:\n\n    Traceback\n\n2. Replaced by process 2.\n";
        assert_eq!(steps(&violation, Class::Safety, markdown), text);
    }
}
