//! The summaries in Markdown: of one run, and of all runs of a command. GitHub shows the latter
//! below the job.

use std::fmt::Write;

use checker::judge::RunVerdict;
use checker::verdict::{ExitCode, Verdict};
use faultline_base::run_directory::RunInfo;
use faultline_base::sanitize::{markdown, markdown_code};

use super::run_record::{Outcome, RunRecord};
use super::{NO_FAULTS, cause, had_no_faults, not_started, reason, remarks, skipped, span, word};

/// How many runs that did not pass are described in full.
const RUNS_IN_FULL_MAX: usize = 10;

/// Returns the summary of all runs of a command: a table, then the runs that did not pass.
pub(super) fn overview(runs: &[RunRecord], left: u64) -> String {
    overview_within(runs, left, usize::MAX)
}

/// Returns the summary in at most so many bytes. Half of them are for the table.
pub(super) fn overview_within(runs: &[RunRecord], left: u64, bytes: usize) -> String {
    let mut text = shortened(table(runs, left), bytes / 2);
    let failed = runs.iter().filter(|run| run.exit_code() != ExitCode::Valid);
    for run in failed.take(RUNS_IN_FULL_MAX) {
        text += &shortened(format!("\n{}", in_full(run)), bytes / 2 / RUNS_IN_FULL_MAX);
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
        let (workload, reason) = (markdown(&run.workload), markdown(&run.reason()) + &notes);
        let _ = writeln!(text, "| {} | {workload} | {} | {reason} |", run.word(), run.seed);
    }
    if left > 0 {
        let _ = writeln!(text, "\n{}", not_started(left));
    }
    text
}

fn in_full(run: &RunRecord) -> String {
    match &run.outcome {
        Outcome::Judged { info, judgement, .. } => summary(info, judgement),
        Outcome::Failed(reason) => {
            let (workload, reason) = (markdown(&run.workload), markdown(reason));
            let again = markdown_code(&run.command);
            format!("## ERROR: {workload}\n\n{reason}\n\nSeed {}; again with {again}\n", run.seed)
        }
    }
}

/// Returns the content of `summary.md`.
pub(super) fn summary(info: &RunInfo, judgement: &RunVerdict) -> String {
    let mut text = format!("## {}: {}\n\n", word(judgement.verdict), markdown(&info.workload));
    if judgement.verdict != Verdict::Valid {
        let _ = writeln!(text, "{}\n", markdown(&reason(judgement)));
    }
    for (label, remark) in remarks(judgement) {
        let _ = writeln!(text, "**{label}:** {}\n", markdown(&remark));
    }
    if let Some(bug) = &info.planted {
        let _ = writeln!(text, "Planted bug: {}\n", markdown_code(bug));
    }
    let _ = writeln!(text, "Seed {}; again with {}\n", info.seed, markdown_code(&info.command));
    text += "| verdict | check | details |\n|---|---|---|\n";
    for row in skipped::rows(judgement) {
        let (name, detail) = (markdown(&row.name), markdown(&row.detail));
        let _ = writeln!(text, "| {} | {name} | {detail} |", row.word());
    }
    for violation in judgement.checks.iter().flat_map(|check| &check.violations) {
        let _ = writeln!(text, "\n### {}\n", markdown(&violation.summary));
        for step in &violation.explanation {
            let _ = writeln!(text, "1. {}", markdown(step));
        }
    }
    if !judgement.faults.is_empty() {
        text += "\n| fault | action | active | effect |\n|---|---|---|---|\n";
        for fault in &judgement.faults {
            let when = span(fault.began, fault.ended);
            let effect = if fault.effective { "" } else { "**without effect**: " };
            let (action, did) = (markdown(&fault.action), markdown(&fault.effect));
            let _ =
                writeln!(text, "| {} | {action} | {when} | {effect}{did} |", markdown(&fault.id));
        }
    } else if had_no_faults(judgement) {
        let _ = writeln!(text, "\n{NO_FAULTS}");
    }
    let _ = writeln!(text, "\nVerdict: {}", markdown(&cause(judgement)));
    text
}

#[cfg(test)]
mod tests {
    use checker::verdict::Verdict;

    use super::super::run_record::tests::record;
    use super::super::tests::{info, judgement};
    use super::*;

    #[test]
    fn overview_lists_all_runs_and_describes_those_that_did_not_pass() {
        insta::assert_snapshot!(overview(&super::super::run_record::tests::all(), 1));
    }

    #[test]
    fn summary_escapes_foreign_text() {
        let text = summary(&info(), &judgement(Verdict::Invalid));
        assert!(text.starts_with("## FAIL: leader-storm\n"), "{text}");
        assert!(text.contains("Seed 7; again with `faultline run"), "{text}");
        assert!(text.contains("| FAIL | linearizable |"), "{text}");
        assert!(text.contains("1. Replaced by process 2."), "{text}");
        assert!(!text.contains("<script>"), "{text}");
        assert!(summary(&info(), &judgement(Verdict::Unknown)).contains("**without effect**"));
    }

    #[test]
    fn shortened_overview_keeps_its_limit_and_says_how_much_is_left_out() {
        let mut run = record(Some(Verdict::Invalid));
        if let Outcome::Judged { judgement, .. } = &mut run.outcome {
            judgement.faults = vec![judgement.faults[0].clone(); 10_000];
        }
        let runs = [run];
        let all = overview(&runs, 0);
        for bytes in [0, 100, 1_000, 50_000, all.len()] {
            let text = overview_within(&runs, 0, bytes);
            assert!(text.len() <= bytes, "{bytes}: {}", text.len());
            assert_eq!(text.contains(" more lines: see"), bytes >= 50_000, "{bytes}");
        }
        assert_eq!(overview_within(&runs, 0, 40 * all.len()), all);
    }
}
