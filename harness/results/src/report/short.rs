//! The short report of a run or a check, which fits on one screen.

use std::cmp::Reverse;
use std::path::Path;

use checker::judge::RunVerdict;
use checker::verdict::Verdict;
use faultline_base::console::{Screen, counted};
use faultline_base::run_directory::RunInfo;
use faultline_base::sanitize;

use super::terminal::{painted_rows, proof, report_path};
use super::{decisive, finding, logs_command, nodes_of, reason, remarks, skipped, word};
use crate::story::{Entry, IncidentRow, Story};

/// The most lines of a pass and of any other verdict. One more announces the run.
const PASS_LINES: usize = 19;
const OTHER_LINES: usize = 39;
/// The lines that violations leave to the table of incidents.
const TABLE_LINES: usize = 7;
/// The most kinds of violations that are listed.
const ENTRIES_MAX: usize = 4;
/// The column of faults is not shortened below this width.
const FAULT_CHARS_MIN: usize = 24;

/// Formats the incidents, the violations by kind, the verdict and the next step.
pub fn short(
    info: Option<&RunInfo>,
    directory: Option<&Path>,
    verdict: &RunVerdict,
    screen: &Screen,
) -> String {
    let (info, verdict) = (info.map(sanitize::texts), &sanitize::texts(verdict));
    let story = Story::of(verdict, &nodes_of(info.as_ref(), directory));
    let closing = closing(info.as_ref(), directory, verdict);
    let all = if verdict.verdict == Verdict::Valid { PASS_LINES } else { OTHER_LINES };
    let room = all.saturating_sub(height(&closing, screen));
    let for_table = height(&incidents(&story, TABLE_LINES, screen), screen);
    let violations = violations(&story, verdict, room.saturating_sub(for_table), screen);
    let table = incidents(&story, room.saturating_sub(height(&violations, screen)), screen);
    table + &violations + painted_rows(&closing, screen).trim_end() + "\n"
}

/// Counts the lines that a text takes on a screen that wraps it.
fn height(text: &str, screen: &Screen) -> usize {
    text.lines().map(|line| line.chars().count().div_ceil(screen.width.into()).max(1)).sum()
}

/// Formats as many incidents as fit: first those with a remark, then the longest outages.
fn incidents(story: &Story<'_>, lines: usize, screen: &Screen) -> String {
    let mut ranked = Vec::from_iter(&story.incidents);
    ranked.sort_by_cached_key(|row| {
        (!row.has_first_violation, row.remarks().is_empty(), Reverse(row.incident.write_gap_ns))
    });
    let mut text = String::new();
    for count in (1..=ranked.len().min(lines.max(1))).rev() {
        let mut rows = ranked[..count].to_vec();
        rows.sort_by_key(|row| row.number);
        text = table(&rows, screen);
        if count < ranked.len() {
            text += &format!(
                " … and {} (--full)\n",
                counted((ranked.len() - count) as u64, "more incident")
            );
        }
        if height(&text, screen) <= lines {
            break;
        }
    }
    text
}

/// Aligns the rows. The names of faults are cut, so that a row takes one line.
fn table(rows: &[&IncidentRow<'_>], screen: &Screen) -> String {
    let header = IncidentRow::HEADER.map(String::from);
    let rows = Vec::from_iter([header].into_iter().chain(rows.iter().map(|row| row.cells())));
    let width =
        |column: usize| rows.iter().map(|row| row[column].chars().count()).max().unwrap_or(0);
    let [numbers, times, faults, leaders] = [0, 1, 2, 3].map(width);
    let gaps = rows[1..].iter().map(|row| row[4].chars().count()).max().unwrap_or(0);
    let line = |[number, at, fault, leader, gap, remarks]: &[String; 6], faults: usize| {
        let fault = cut(fault, faults);
        let line = format!(
            " {number:>numbers$}  {at:>times$}  {fault:faults$}  {leader:leaders$}  {gap:gaps$}  {remarks}"
        );
        format!("{}\n", line.trim_end())
    };
    let longest = rows.iter().map(|row| line(row, faults).chars().count()).max().unwrap_or(0);
    let fitting = faults.saturating_sub(longest.saturating_sub(screen.width.into()));
    let faults = faults.min(fitting.max(FAULT_CHARS_MIN));
    format!("\n{}", String::from_iter(rows.iter().map(|row| line(row, faults))))
}

fn cut(text: &str, chars_max: usize) -> String {
    match text.chars().count() > chars_max {
        true => text.chars().take(chars_max - 1).chain(['…']).collect(),
        false => text.into(),
    }
}

/// Proves the earliest violation, and names the other kinds.
fn violations(story: &Story<'_>, verdict: &RunVerdict, lines: usize, screen: &Screen) -> String {
    let Some((first, others)) = story.entries.split_first() else { return String::new() };
    let mut others = Vec::from_iter(others);
    // The line of the verdict names this check.
    others.sort_by_key(|entry| decisive(verdict).is_none_or(|check| check.name != entry.check));
    let width = usize::from(screen.width);
    let named = |entry: &&Entry<'_>| {
        format!("{entry}{}\n  {}\n", entry.lead_in(), cut(&entry.proof.summary, width - 2))
    };
    let mut rest = String::from_iter(others.iter().take(ENTRIES_MAX - 1).map(named));
    if let more @ 1.. = story.entries.len().saturating_sub(ENTRIES_MAX) {
        rest += &format!("… and {} of violation (--full)\n", counted(more as u64, "more kind"));
    }
    let rest = if rest.is_empty() { rest } else { format!("\n{rest}") };
    let head =
        format!("\n{first}{}\n  {}\n", first.lead_in(), cut(&first.proof.summary, 3 * width - 2));
    let room = lines.saturating_sub(height(&head, screen) + height(&rest, screen));
    head + &fitted(&proof(first.proof, screen), room, screen) + &rest
}

/// Shortens a text to so many lines: first its long lines, then its end.
fn fitted(text: &str, lines: usize, screen: &Screen) -> String {
    if height(text, screen) <= lines {
        return text.into();
    }
    let mut shown = String::new();
    for line in text.lines().map(|line| cut(line, 2 * usize::from(screen.width))) {
        if height(&shown, screen) + height(&line, screen) >= lines {
            break;
        }
        shown += &(line + "\n");
    }
    shown + "  … --full shows the whole proof\n"
}

fn closing(info: Option<&RunInfo>, directory: Option<&Path>, verdict: &RunVerdict) -> String {
    let mut text = format!(
        "\n{}\n{}  {}\n",
        totals(info, verdict),
        word(verdict.verdict),
        cut(&reason(verdict), 400)
    );
    let mut add =
        |label: &str, line: Option<String>| text.extend(line.map(|it| format!("{label:9}{it}\n")));
    remarks(verdict).for_each(|(label, remark)| add(label, Some(remark)));
    add("planted", info.and_then(|info| info.planted.clone()));
    add("next", logs_command(directory, verdict));
    add("again", info.map(|info| info.command.clone()));
    add("report", report_path(info, directory));
    add("verdict", (info.is_none() && directory.is_none()).then(|| finding(verdict)));
    text
}

/// Counts the checks and the operations.
pub(super) fn totals(info: Option<&RunInfo>, verdict: &RunVerdict) -> String {
    let with = |result| skipped::counted(verdict).filter(|check| check.verdict == result).count();
    let mut text = format!("{} passed", counted(with(Verdict::Valid) as u64, "check"));
    let others = [
        (with(Verdict::Invalid), "failed"),
        (with(Verdict::Unknown), "unknown"),
        (verdict.skipped().count(), "left out"),
        (info.map_or(0, |info| info.blind_checks.len()), "lack Raft traces"),
    ];
    text.extend(
        others
            .iter()
            .filter(|(count, _)| *count > 0)
            .map(|(count, what)| format!(", {count} {what}")),
    );
    let ok: u64 = verdict.operations.values().map(|counts| counts.ok).sum();
    let all: u64 = verdict.operations.values().map(|it| it.ok + it.fail + it.info).sum();
    format!("{text}; {ok} of {all} operations succeeded")
}

#[cfg(test)]
mod tests {
    use checker::properties::incidents::Incident;

    use super::super::tests::{info, judgement};
    use super::*;

    const SECOND: u64 = 1_000_000_000;

    fn with_incidents(verdict: Verdict, count: u64) -> RunVerdict {
        let mut verdict = judgement(verdict);
        for number in 1..=count {
            let mut incident = Incident::default();
            incident.faults = vec![verdict.faults[0].id.clone()];
            (incident.began, incident.recovered) =
                (number * 3 * SECOND / 2, Some(number * 3 * SECOND));
            (incident.leader_before, incident.leader_after) =
                (Some("n2".into()), Some("n1".into()));
            incident.write_gap_ns = Some(if number == 70 { 22 * SECOND } else { SECOND });
            verdict.incidents.push(incident);
        }
        verdict
    }

    fn shown(verdict: &RunVerdict, width: u16) -> (String, usize) {
        let screen = Screen { width, colours: false };
        let text = short(Some(&info()), Some(Path::new("runs/x")), verdict, &screen);
        let height = height(&text, &screen);
        (text, height)
    }

    #[test]
    fn each_verdict_has_its_incidents_and_its_next_step() {
        let verdicts = [Verdict::Valid, Verdict::Invalid, Verdict::Unknown];
        insta::assert_snapshot!(verdicts.map(|it| shown(&with_incidents(it, 1), 100).0).concat());
    }

    #[test]
    fn long_run_fits_on_a_screen_and_keeps_its_worst_outage() {
        let (pass, mut failure) =
            (with_incidents(Verdict::Valid, 99), with_incidents(Verdict::Invalid, 99));
        failure.checks[0].violations[0].explanation = vec!["a long step ".repeat(50); 50];
        failure.checks = vec![failure.checks[0].clone(); 12];
        for width in [60, 80, 200] {
            for (verdict, lines_max) in [(&pass, 20), (&failure, 40)] {
                let (text, lines) = shown(verdict, width);
                assert!(
                    lines < lines_max && text.contains("22.0 s") && text.contains("more incidents"),
                    "{text}"
                );
            }
            assert!(shown(&failure, width).0.contains("← violations begin"));
        }
    }
}
