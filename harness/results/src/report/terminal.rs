//! The full report of a run or a check as text. Scripts read it, so its parts keep their form.

use std::fmt::Write;
use std::path::Path;

use checker::analysis::Judgement;
use checker::report::{OperationReport, Violation};
use comfy_table::{ColumnConstraint, ContentArrangement, Table, presets};
use faultline_base::console::Screen;
use faultline_base::run_directory::RunInfo;
use faultline_base::run_directory::memory::{self, MemorySample};
use faultline_base::sanitize;

use super::{
    NO_FAULTS, blind_checks, cause, finding, had_no_faults, logs_command, mebibytes, nodes_of,
    reason, remarks, scope, seconds, skipped, span, word,
};
use crate::story::{IncidentRow, Story};

/// How many violations of one check are shown in full.
const VIOLATIONS_MAX: usize = 3;
/// How many reasons of failures are shown.
const REASONS_MAX: usize = 5;

/// Formats faults, operations, checks and violations as tables, then the verdict, the seed, the
/// command to repeat the run, and the path of the HTML report.
pub fn terminal(
    info: Option<&RunInfo>,
    directory: Option<&Path>,
    run_verdict: &Judgement,
    screen: &Screen,
) -> String {
    let info = info.map(sanitize::texts);
    let run_verdict = &sanitize::texts(run_verdict);
    let mut text = String::new();
    if !run_verdict.faults.is_empty() {
        let _ = writeln!(text, "\nFaults\n{}", faults(run_verdict, screen));
    } else if had_no_faults(run_verdict) {
        let _ = writeln!(text, "\nFaults\n {NO_FAULTS}");
    }
    let _ = writeln!(text, "\nOperations\n{}", operations(run_verdict, screen));
    text += &failures(run_verdict, screen);
    text += &peak_memory(&directory.map(memory::read).unwrap_or_default(), screen);
    let _ = writeln!(text, "\nChecks\n{}", checks(info.as_ref(), run_verdict, screen));

    for check in &run_verdict.checks {
        for violation in check.violations.iter().take(VIOLATIONS_MAX) {
            let _ =
                write!(text, "\nViolation: {}\n{}", violation.summary, proof(violation, screen));
        }
        let more = check.violations.len().saturating_sub(VIOLATIONS_MAX);
        if more > 0 {
            let _ = writeln!(text, "\n… and {more} more of {}", check.name);
        }
    }

    text += &story(&Story::of(run_verdict, &nodes_of(info.as_ref(), directory)), screen);
    if !run_verdict.guarantees.is_empty() {
        let _ = writeln!(text, "\nGuarantees\n{}", guarantees(run_verdict, screen));
    }
    if let Some(command) = logs_command(directory, run_verdict) {
        let _ = writeln!(text, "\nnext         {command}");
    }
    text += &closing(info.as_ref(), directory, run_verdict, screen);
    text
}

/// Creates a table without lines that fits the screen. Words of the first column are never broken.
pub fn table(header: &[&str], screen: &Screen) -> Table {
    let mut table = Table::new();
    table.load_style(presets::NOTHING).set_content_arrangement(ContentArrangement::Dynamic);
    table.set_width(screen.width);
    table.set_header(header.iter().map(|title| title.to_string()));
    if let Some(first) = table.column_mut(0) {
        first.set_constraint(ColumnConstraint::ContentWidth);
    }
    table
}

/// Colours the verdicts at the beginning of lines.
pub(super) fn painted_rows(text: &str, screen: &Screen) -> String {
    let paint = |line: &str| {
        let painted = WORDS.iter().find_map(|(word, code)| {
            let (margin, rest) = line.split_once(word).filter(|(_, rest)| rest.starts_with(' '))?;
            let painted = format!("{margin}\x1b[{code}m{word}\x1b[0m{rest}");
            margin.trim().is_empty().then_some(painted)
        });
        painted.unwrap_or_else(|| line.to_string())
    };
    if screen.colours {
        text.lines().map(paint).collect::<Vec<_>>().join("\n")
    } else {
        text.to_string()
    }
}

/// The words for results, each with its ANSI code: bold green, red or yellow.
const WORDS: [(&str, &str); 6] = [
    ("PASS", "1;32"),
    ("KNOWN", "1;33"),
    ("FAIL", "1;31"),
    ("UNKNOWN", "1;33"),
    ("FLAKY", "1;33"),
    ("ERROR", "1;31"),
];

fn faults(run_verdict: &Judgement, screen: &Screen) -> String {
    let mut table = table(&["id", "fault", "active", "effect"], screen);
    for fault in &run_verdict.faults {
        let effect = if run_verdict.is_without_effect(fault) {
            format!("WITHOUT EFFECT: {}", fault.effect)
        } else {
            fault.effect.clone()
        };
        let when = span(fault.began, fault.ended);
        table.add_row([fault.id.clone(), fault.action.clone(), when, effect]);
    }
    table.trim_fmt()
}

fn operations(run_verdict: &Judgement, screen: &Screen) -> String {
    let mut table = table(&["operation", "ok", "fail", "info"], screen);
    for (name, counts) in &run_verdict.operations {
        table.add_row([
            name.clone(),
            counts.ok.to_string(),
            counts.fail.to_string(),
            counts.info.to_string(),
        ]);
    }
    table.trim_fmt()
}

/// Lists the most frequent reasons why operations did not succeed.
fn failures(run_verdict: &Judgement, screen: &Screen) -> String {
    if run_verdict.failures.is_empty() {
        return String::new();
    }
    let mut table = table(&["failures", "outcome", "reason"], screen);
    for failure in run_verdict.failures.iter().take(REASONS_MAX) {
        let reason = match failure.reason.as_str() {
            "" => "not recorded",
            reason => reason,
        };
        table.add_row([&failure.count().to_string(), &failure.outcome, reason]);
    }
    let more = run_verdict.failures.len().saturating_sub(REASONS_MAX);
    let more = if more == 0 { String::new() } else { format!("\n … and {more} more reasons") };
    format!("\n{}{more}\n", table.trim_fmt())
}

/// Lists the most memory that each node had, if that was measured.
fn peak_memory(samples: &[MemorySample], screen: &Screen) -> String {
    if samples.is_empty() {
        return String::new();
    }
    let mut table = table(&["node", "peak", "at"], screen);
    for (node, peak) in memory::peaks(samples) {
        let time = format!("{} s", seconds(peak.time));
        table.add_row([sanitize::line(&node), mebibytes(peak.bytes), time]);
    }
    format!("\nMemory\n{}\n", table.trim_fmt())
}

fn checks(info: Option<&RunInfo>, run_verdict: &Judgement, screen: &Screen) -> String {
    let mut table = table(&["verdict", "check", "details"], screen);
    for row in skipped::rows(run_verdict) {
        table.add_row([row.word(), &row.name, &row.detail]);
    }
    if let Some(blind) = info.and_then(blind_checks) {
        table.add_row(["–", "not checked", &blind]);
    }
    painted_rows(&table.trim_fmt(), screen)
}

fn guarantees(run_verdict: &Judgement, screen: &Screen) -> String {
    let mut table = table(&["verdict", "guarantee", "details"], screen);
    if let Some(names) = table.column_mut(1) {
        names.set_constraint(ColumnConstraint::ContentWidth);
    }
    for result in &run_verdict.guarantees {
        table.add_row([word(result.verdict), &result.name, &result.detail]);
    }
    painted_rows(&table.trim_fmt(), screen)
}

fn story(story: &Story<'_>, screen: &Screen) -> String {
    let mut text = String::new();
    if !story.incidents.is_empty() {
        let mut table = table(&story.header(), screen);
        table.add_rows(story.incidents.iter().map(IncidentRow::cells));
        let _ = writeln!(text, "\nIncidents\n{}", table.trim_fmt());
    }
    if !story.entries.is_empty() {
        text += "\nKinds of violation\n";
        text.extend(story.entries.iter().map(|entry| format!(" {entry}\n")));
    }
    text + &story.last_faults()
}

/// Formats the steps of a violation's explanation, and a table of its operations.
pub(super) fn proof(violation: &Violation, screen: &Screen) -> String {
    let mut text = String::new();
    for step in &violation.explanation {
        let _ = writeln!(text, "  - {step}");
    }
    if let Some(first) = violation.operations.first() {
        let noun = first.client().noun();
        let mut header =
            if violation.has_times() { vec!["  invoked", "completed"] } else { vec![""] };
        header.extend([noun, "node", "operation", "outcome"]);
        header.extend(first.line().map(|_| "line"));
        let mut table = table(&header, screen);
        table.add_rows(violation.operations.iter().map(|it| operation_cells(it, violation)));
        let _ = writeln!(text, "{}", table.trim_fmt());
    }
    text
}

/// Formats an operation of a proof as a row. Only one of a history file has a line.
fn operation_cells(operation: &OperationReport, violation: &Violation) -> Vec<String> {
    let completed =
        operation.completed.map_or_else(|| "…".to_string(), |end| format!("{} s", seconds(end)));
    let mut cells = if violation.has_times() {
        vec![format!("  {} s", seconds(operation.invoked)), completed]
    } else {
        vec![String::new()] // It indents the row.
    };
    cells.extend([
        operation.client().id(),
        operation.node.clone().unwrap_or_default(),
        operation.operation.clone(),
        operation.outcome.clone(),
    ]);
    cells.extend(operation.line().map(|line| line.to_string()));
    cells
}

/// Formats the end of the report: the verdict, remarks, and how to repeat the run.
fn closing(
    info: Option<&RunInfo>,
    directory: Option<&Path>,
    run_verdict: &Judgement,
    screen: &Screen,
) -> String {
    let verdict = format!("{}  {}", word(run_verdict.verdict), reason(run_verdict));
    let mut text = format!("\n{}\n", painted_rows(&verdict, screen));
    for (label, remark) in scope(info, run_verdict).into_iter().chain(remarks(run_verdict)) {
        let _ = writeln!(text, "{label:13}{remark}");
    }
    if let Some(info) = info {
        if let Some(bug) = &info.planted {
            let _ = writeln!(text, "planted bug  {bug}");
        }
        let _ = writeln!(text, "seed         {}\nagain        {}", info.seed, info.command);
    }
    if let Some(path) = report_path(info, directory) {
        let _ = writeln!(text, "report       {path}");
    }
    let is_run = info.is_some() || directory.is_some();
    let summary = if is_run { cause(run_verdict) } else { finding(run_verdict) };
    let _ = writeln!(text, "verdict      {summary}");
    text
}

/// Returns the path of the HTML report. A run that was killed has none.
pub(super) fn report_path(info: Option<&RunInfo>, directory: Option<&Path>) -> Option<String> {
    let report = directory?.join("report.html");
    if info.is_none() && !report.exists() {
        return None;
    }
    Some(sanitize::line(&report.display()))
}

#[cfg(test)]
mod tests {
    use checker::verdict::Verdict;

    use super::super::tests::{info, run_verdict};
    use super::*;

    const PIPE: Screen = Screen { width: 120, height: None, colours: false };

    fn shown(verdict: Verdict) -> String {
        terminal(Some(&info()), Some(Path::new("runs/x")), &run_verdict(verdict), &PIPE)
    }

    #[test]
    fn report_fits_the_screen() {
        for width in [60, 80, 160] {
            let screen = Screen { width, height: None, colours: width == 80 };
            let mut text = String::new();
            for verdict in [Verdict::Valid, Verdict::Invalid, Verdict::Unknown] {
                let info = info();
                let directory = Path::new("runs/x");
                text += &terminal(Some(&info), Some(directory), &run_verdict(verdict), &screen);
            }
            // Colours as something that a reader of the snapshot can see.
            insta::assert_snapshot!(format!("report_{width}"), text.replace('\x1b', "^"));
        }
    }

    #[test]
    fn pass_names_the_command_and_the_report() {
        let text = shown(Verdict::Valid);
        for words in [
            "PASS  every check holds",
            "seed         7",
            "again        faultline run workloads/leader-storm.yaml --seed 7",
            "report       runs/x/report.html",
            "isolate leader n2 (term 4)",
            "1.000 to 2.500 s",
            "57 packets dropped on 8 links",
        ] {
            assert!(text.contains(words), "{words}: {text}");
        }
        assert!(text.ends_with("verdict      pass\n"), "{text}");
        assert!(!text.contains('\x1b'), "no colours in a pipe");
    }

    #[test]
    fn checks_that_could_not_evaluate_the_run_are_named() {
        assert!(!shown(Verdict::Valid).contains("not checked"));
        let info = RunInfo { blind_checks: vec!["vote-once".into()], ..info() };
        let text = terminal(Some(&info), None, &run_verdict(Verdict::Valid), &PIPE);
        assert!(text.contains("not checked") && text.contains("vote-once: skipped"), "{text}");
    }

    #[test]
    fn failures_are_shown_with_their_reason() {
        let text = shown(Verdict::Valid);
        let line = text.lines().find(|line| line.contains("not the leader")).unwrap();
        assert!(line.trim_start().starts_with("2 "), "{line}");
    }

    #[test]
    fn the_last_line_on_a_bare_history_claims_nothing_about_the_system() {
        let text = terminal(None, None, &run_verdict(Verdict::Valid), &PIPE);
        assert!(!text.contains("verdict      pass\n"), "{text}");
        assert!(text.ends_with("nothing else was checked\n"), "{text}");
    }

    #[test]
    fn failure_explains_the_violation_step_by_step() {
        let text = shown(Verdict::Invalid);
        assert!(text.contains("FAIL  linearizable"), "{text}");
        assert!(text.contains("Violation: key k3: stale read at 2.000 s"), "{text}");
        assert!(text.contains("  - Replaced by process 2."), "{text}");
        assert!(
            text.lines().any(|line| line.contains("1.900 s") && line.contains("read -> 17")),
            "{text}"
        );
    }

    #[test]
    fn unknown_names_its_reason_and_the_fault_without_effect() {
        let text = shown(Verdict::Unknown);
        assert!(text.contains("UNKNOWN  linearizable: 8 keys"), "{text}");
        assert!(text.contains("WITHOUT EFFECT"), "{text}");
    }
}
