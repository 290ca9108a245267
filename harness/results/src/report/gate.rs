//! The reports of a gate: its rows on a terminal and in Markdown, and the files in its directory.

use std::collections::BTreeSet;
use std::fmt::Write;
use std::path::Path;

use anyhow::Context;
use checker::verdict::ExitCode;
use faultline_base::console::{Screen, counted};
use faultline_base::output_file;
use faultline_base::run_directory::{RunInfo, write_json};
use faultline_base::sanitize::{self, markdown, markdown_code};
use faultline_search::campaign::Known;
use faultline_spec::workload::Guarantee;
use serde_json::json;

use super::run_record::result_word;
use super::short::wrapped;
use super::terminal::painted_rows;
use super::{code_word, html, qualified_pass, remarks, scope};
use crate::gate::{Gate, Row, Standing};

/// The directory of a gate with a link to the run of each guarantee.
const LINKS: &str = "guarantees";
/// The most lines of a row on a terminal.
const ROW_LINES: usize = 3;

/// Writes the verdict and the reports into the directory of a gate.
pub fn write_gate(gate: &Gate) -> anyhow::Result<()> {
    let links = gate.directory.join(LINKS);
    output_file::ensure_directory(&links).context("cannot write the directory of the gate")?;
    for row in &gate.rows {
        let Some(run) = &row.path else { continue };
        // They are only for convenience. The name is untrusted, and must not lead elsewhere.
        let name = Path::new(&row.guarantee.name).file_name().unwrap_or_default();
        let _ = std::os::unix::fs::symlink(Path::new("..").join(run), links.join(name));
    }
    for (name, text) in [("report.html", html::gate(gate, "")), ("summary.md", summary(gate))] {
        let path = gate.directory.join(name);
        output_file::write_text(&path, &text)
            .with_context(|| format!("cannot write {}", path.display()))?;
    }
    // As for a single run, there is no verdict if nothing was checked.
    if gate.exit_code() == ExitCode::RunFailed && gate.verdicts().next().is_none() {
        return Ok(());
    }
    write_json(&gate.directory.join("verdict.json"), &gate.verdict())
}

/// Writes the page of a gate to a file that the user names.
pub fn write_page_of_gate(gate: &Gate, file: &Path) -> anyhow::Result<()> {
    // The page may be anywhere, so its links begin at the root.
    let links = format!("{}/", std::fs::canonicalize(&gate.directory)?.display());
    output_file::write_text(file, &html::gate(gate, &links))
        .with_context(|| format!("cannot write {}", file.display()))
}

/// Formats a row of a gate for a terminal.
pub fn gate_row(row: &Row, gate: &RunInfo, screen: &Screen) -> String {
    let names = gate.plan.chosen_guarantees().map(|guarantee| guarantee.name.chars().count());
    let width = names.max().unwrap_or_default();
    let name = sanitize::line(&row.guarantee.name);
    let head = format!(" {:8} {name:width$}  {:>5}  ", word(row), took(row));
    let line = format!("{head}{}", sanitize::line(&row.detail));
    let lines = wrapped(&line, head.chars().count(), ROW_LINES, screen);
    let (first, rest) = lines.split_once('\n').unwrap_or_default();
    let mut text = format!("{}\n{rest}", painted_rows(first, screen));
    // It is copied, so only the terminal may wrap it.
    if let Some(line) = line_to_paste(row) {
        let _ =
            writeln!(text, "{:10}to accept it, edit its entry: {}", "", sanitize::output(&line));
    }
    text.trim_end().into()
}

/// Formats the end of the output of a gate. Scripts read the last line of the form for a pipe.
pub fn gate_closing(gate: &Gate, is_for_pipe: bool, screen: &Screen) -> String {
    let code = gate.exit_code();
    let headline = format!("{}  {}", code_word(code), sanitize::line(&reason(gate)));
    let mut lines = labelled_remarks(gate);
    lines.push(("again", gate.info.command.clone()));
    lines.push(("report", gate.directory.join("report.html").display().to_string()));
    let mut width = 9;
    if is_for_pipe {
        lines.push(("verdict", cause(code).into()));
        width = 13;
    }
    let mut text = format!("\n{}", painted_rows(&headline, screen));
    for (label, line) in lines {
        let _ = write!(text, "\n{label:width$}{}", sanitize::line(&line));
    }
    text
}

/// Returns the word for the result of a row.
pub(super) fn word(row: &Row) -> &'static str {
    match row.standing {
        Standing::Known => "KNOWN",
        _ => result_word(row.standing.exit_code(), row.is_flaky()),
    }
}

pub(super) fn took(row: &Row) -> String {
    row.took.map(|took| format!("{:.0} s", took.as_secs_f64())).unwrap_or_default()
}

/// Returns the item of `guarantees` that accepts the failure of a row. Of a user's own guarantee,
/// only the new key is known.
pub(super) fn line_to_paste(row: &Row) -> Option<String> {
    let verdict = row.verdict.as_ref().filter(|_| row.standing == Standing::Fail)?;
    let lines = Known::lines_that_accept(&row.known, verdict);
    let known = if let [line] = &lines[..] { json!(line) } else { json!(lines) };
    let name = &row.guarantee.name;
    if Guarantee::built_in(name).is_some_and(|it| it.promise == row.guarantee.promise) {
        return Some(format!("- {{ name: {name}, known: {known} }}"));
    }
    Some(format!("known: {known}"))
}

/// Names the result of a gate for scripts.
pub(super) fn cause(code: ExitCode) -> &'static str {
    match code {
        ExitCode::Valid => "pass",
        ExitCode::Violation => "fail",
        ExitCode::Undecided => "unknown",
        ExitCode::RunFailed | ExitCode::Usage => "none: the run failed",
    }
}

/// Summarises the result of a gate in a line.
pub(super) fn reason(gate: &Gate) -> String {
    let code = gate.exit_code();
    if code == ExitCode::Valid {
        return reason_of_pass(gate);
    }
    let unplayed = Vec::from_iter(gate.rows.iter().filter(|it| it.standing == Standing::NotPlayed));
    let played = gate.rows.iter().filter(|row| row.standing != Standing::NotPlayed);
    let worst = Vec::from_iter(played.filter(|row| row.standing.exit_code() == code));
    let all = counted(gate.rows.len(), "guarantee");

    let mut parts = Vec::new();
    if !worst.is_empty() {
        parts.push(format!("{} of {all}: {}", worst.len(), names(worst)));
    }
    parts.extend(gate.error.clone());
    if !unplayed.is_empty() {
        parts.push(format!("without a result: {}", names(unplayed)));
    }
    parts.join("; ")
}

fn reason_of_pass(gate: &Gate) -> String {
    let known = Vec::from_iter(gate.rows.iter().filter(|row| row.standing == Standing::Known));
    let mut text =
        String::from(if known.is_empty() { "every guarantee holds" } else { "no new failure" });
    if !gate.left_out.is_empty() {
        let played = gate.rows.len();
        text += &format!(", but only {played} of {} were played", played + gate.left_out.len());
    }
    if !known.is_empty() {
        text += &format!("; known to fail: {}", names(known));
    }
    text
}

fn names(rows: Vec<&Row>) -> String {
    Vec::from_iter(rows.iter().map(|row| row.guarantee.name.as_str())).join(", ")
}

/// Says what a gate has tested and left open, and what its passing runs have remarked.
pub(super) fn labelled_remarks(gate: &Gate) -> Vec<(&'static str, String)> {
    let mut lines = Vec::new();
    if gate.exit_code() == ExitCode::Valid {
        let verdicts = Vec::from_iter(gate.verdicts().map(|(_, verdict)| verdict));
        let left_out = Vec::from_iter(&gate.left_out);
        lines.extend(scope::of_runs(&gate.info, &left_out, &verdicts));
    }
    let mut seen = BTreeSet::new();
    for (row, verdict) in gate.verdicts().filter(|(row, _)| row.standing == Standing::Pass) {
        let caveat = qualified_pass(verdict).map(|caveat| ("note", caveat));
        let attempts =
            row.earlier.iter().map(|it| ("note", format!("repeated after {}", it.reason)));
        for (label, remark) in caveat.into_iter().chain(attempts).chain(remarks(verdict)) {
            if seen.insert(remark.clone()) {
                lines.push((label, format!("{}: {remark}", row.guarantee.name)));
            }
        }
    }
    lines
}

/// Returns the content of `summary.md`.
pub(super) fn summary(gate: &Gate) -> String {
    let info = &gate.info;
    let mut text = format!("## {}: {}\n\n", code_word(gate.exit_code()), markdown(&info.workload));
    let _ = writeln!(text, "{}\n", markdown(&reason(gate)));
    text += "| verdict | guarantee | promise | details |\n|---|---|---|---|\n";
    for row in &gate.rows {
        let cells = [&row.guarantee.name, &row.guarantee.promise, &row.detail];
        let _ = writeln!(text, "| {} | {} |", word(row), cells.map(|it| markdown(it)).join(" | "));
    }
    for (label, remark) in labelled_remarks(gate) {
        let _ = writeln!(text, "\n**{label}:** {}", markdown(&remark));
    }
    let _ = writeln!(text, "\nSeed {}; again with {}", info.seed, markdown_code(&info.command));
    for (row, verdict) in gate.verdicts() {
        let Some(line) = line_to_paste(row) else { continue };
        let _ = writeln!(text, "\n### {}", markdown(&row.guarantee.name));
        text += &super::markdown::first_proof(verdict, &info.plan.nodes);
        let _ = writeln!(text, "\nTo accept it, edit its entry: {}", markdown_code(&line));
    }
    text
}
