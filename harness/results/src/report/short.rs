//! The short report of a run or a check, which fits on one screen.

use std::cmp::Reverse;
use std::path::Path;

use checker::analysis::{GuaranteeResult, Judgement};
use checker::text::shortened;
use checker::verdict::Verdict;
use faultline_base::console::{Screen, counted};
use faultline_base::run_directory::RunInfo;
use faultline_base::sanitize;
use textwrap::{Options, WordSplitter};

use super::terminal::{painted_rows, proof, report_path};
use super::{decisive, finding, logs_command, nodes_of, reason, remarks, scope, skipped, word};
use crate::story::{Entry, IncidentRow, Story};

/// The most lines of a pass and of any other verdict. One more announces the run.
const PASS_LINES: usize = 19;
const OTHER_LINES: usize = 39;
/// The lines that violations leave to the table of incidents.
const TABLE_LINES: usize = 7;
/// The most kinds of violations that are listed.
const ENTRIES_MAX: usize = 4;
/// The most lines of the reason and of each remark: the first limit with which the report fits.
const REMARK_LINES: [usize; 4] = [6, 3, 2, 1];
/// The width of the labels below the verdict.
const LABEL_CHARS: usize = 9;
/// The column of faults is not shortened below this width.
const FAULT_CHARS_MIN: usize = 24;

/// Formats the incidents, the violations by kind, the verdict and the next step.
pub fn short(
    info: Option<&RunInfo>,
    directory: Option<&Path>,
    verdict: &Judgement,
    screen: &Screen,
) -> String {
    let info = info.map(sanitize::texts);
    let verdict = &sanitize::texts(verdict);
    let story = Story::of(verdict, &nodes_of(info.as_ref(), directory));
    // The prompt takes a line too.
    let on_screen = screen.height.map_or(usize::MAX, |lines| usize::from(lines).saturating_sub(2));
    let all = if verdict.verdict == Verdict::Valid { PASS_LINES } else { OTHER_LINES };

    // Shorten the remarks until the report fits. Heights are measured without colour codes.
    let mut text = String::new();
    let plain = Screen { colours: false, ..*screen };
    for remark_lines in REMARK_LINES {
        let closing = |screen| closing(info.as_ref(), directory, verdict, remark_lines, screen);
        let closing_lines = height(&closing(&plain), screen);
        let body = body(&story, verdict, all.min(on_screen).saturating_sub(closing_lines), screen);
        text = format!("{body}{}", closing(screen));
        if height(&body, screen) + closing_lines <= on_screen {
            break;
        }
    }
    text
}

/// Formats the incidents and the violations in so many lines, if that is possible.
fn body(story: &Story<'_>, verdict: &Judgement, lines: usize, screen: &Screen) -> String {
    if !verdict.guarantees.is_empty() {
        let guarantees = story.last_faults() + &guarantees(verdict, screen);
        let left = lines.saturating_sub(guarantees.lines().count());
        return violations(story, verdict, left, screen) + &guarantees;
    }
    // Reserve a few lines for the table, fit the violations, and give the table what they leave.
    let for_table = height(&incidents(story, TABLE_LINES.min(lines / 3), screen), screen);
    let violations = violations(story, verdict, lines.saturating_sub(for_table), screen);
    incidents(story, lines.saturating_sub(height(&violations, screen)), screen) + &violations
}

/// Formats the result of each guarantee. They take the place of the incidents.
fn guarantees(verdict: &Judgement, screen: &Screen) -> String {
    let names = verdict.guarantees.iter().map(|result| result.name.chars().count());
    let width = names.max().unwrap_or_default();
    let mut text = String::from("\n");
    for GuaranteeResult { name, verdict, detail, .. } in &verdict.guarantees {
        let head = format!(" {:8} {name:width$}  ", word(*verdict));
        let row = wrapped(&format!("{head}{detail}"), head.chars().count(), 3, screen);
        let (first, rest) = row.split_once('\n').unwrap_or_default();
        text += &format!("{}\n{rest}", painted_rows(first, screen));
    }
    text
}

/// Counts the lines that a text takes on a screen that wraps it.
fn height(text: &str, screen: &Screen) -> usize {
    text.lines().map(|line| line.chars().count().div_ceil(screen.width.into()).max(1)).sum()
}

/// Breaks a line between words, and indents the continuations. It ends with `…` after `lines_max`.
pub(super) fn wrapped(line: &str, indent: usize, lines_max: usize, screen: &Screen) -> String {
    let width = usize::from(screen.width);
    let words = line.trim_start();
    let indent = " ".repeat(indent);
    let options = Options::new(width)
        .initial_indent(&line[..line.len() - words.len()])
        .subsequent_indent(&indent)
        // Paths and flags are copied from the screen, so a hyphen is no place to break.
        .word_splitter(WordSplitter::NoHyphenation);
    let mut lines = textwrap::wrap(words, options);
    let last = lines_max.saturating_sub(1);
    if let [kept, next, ..] = lines.get(last..).unwrap_or_default() {
        let rest = format!("{kept} {}…", next.trim_start());
        lines.splice(last.., [shortened(&rest, width).into()]);
    }
    lines.join("\n") + "\n"
}

/// Formats as many incidents as fit: first those with a remark, then the longest outages.
fn incidents(story: &Story<'_>, lines: usize, screen: &Screen) -> String {
    let mut ranked = Vec::from_iter(&story.incidents);
    ranked.sort_by_key(|row| {
        (!row.has_first_violation, row.remarks().is_empty(), Reverse(row.incident.write_gap_ns))
    });

    // Try ever fewer rows until the table fits.
    let mut text = String::new();
    for count in (1..=ranked.len().min(lines.max(1))).rev() {
        let mut rows = ranked[..count].to_vec();
        rows.sort_by_key(|row| row.number);
        text = table(story.header(), &rows, screen);
        if count < ranked.len() {
            text +=
                &format!(" … and {} (--full)\n", counted(ranked.len() - count, "more incident"));
        }
        if height(&text, screen) <= lines {
            break;
        }
    }
    text
}

/// Aligns the rows. The names of faults are cut, so that a row takes one line.
fn table(header: [&str; 6], rows: &[&IncidentRow<'_>], screen: &Screen) -> String {
    let header = header.map(String::from);
    let rows = Vec::from_iter([header].into_iter().chain(rows.iter().map(|row| row.cells())));
    let width =
        |column: usize| rows.iter().map(|row| row[column].chars().count()).max().unwrap_or(0);
    let [numbers, times, faults, leaders] = [0, 1, 2, 3].map(width);
    let gaps = rows[1..].iter().map(|row| row[4].chars().count()).max().unwrap_or(0);
    let line = |[number, at, fault, leader, gap, remarks]: &[String; 6], faults: usize| {
        let fault = shortened(fault, faults);
        let line = format!(
            " {number:>numbers$}  {at:>times$}  {fault:faults$}  {leader:leaders$}  {gap:gaps$}  {remarks}"
        );
        format!("{}\n", line.trim_end())
    };

    // Narrow the column of faults by as much as the longest row exceeds the screen.
    let longest = rows.iter().map(|row| line(row, faults).chars().count()).max().unwrap_or(0);
    let excess = longest.saturating_sub(screen.width.into());
    let faults = faults.min(faults.saturating_sub(excess).max(FAULT_CHARS_MIN));
    format!(
        "\n{}",
        String::from_iter(rows.iter().map(|it| folded(line(it, faults), &it[5], screen)))
    )
}

/// Moves the remarks of a row to the next line if the row is too wide.
fn folded(row: String, remarks: &str, screen: &Screen) -> String {
    match row.trim_end().strip_suffix(remarks) {
        Some(cells) if !remarks.is_empty() && height(&row, screen) > 1 => {
            format!("{}\n{}", cells.trim_end(), wrapped(&format!("    {remarks}"), 4, 2, screen))
        }
        _ => row,
    }
}

/// Proves the earliest violation, and names the other kinds.
fn violations(story: &Story<'_>, verdict: &Judgement, lines: usize, screen: &Screen) -> String {
    let Some((first, others)) = story.entries.split_first() else { return String::new() };
    let mut others = Vec::from_iter(others);
    // Kinds of the decisive check come first, because the line of the verdict names it.
    others.sort_by_key(|entry| decisive(verdict).is_none_or(|check| check.name != entry.check));
    let head = format!("\n{}", entry(first, 3, screen));
    let room = lines.saturating_sub(height(&head, screen));
    // The proof keeps at least half of the room.
    let mut lists = (0..ENTRIES_MAX).rev().map(|count| other_kinds(&others, count, screen));
    let rest = lists.find(|list| height(list, screen) <= room / 2);
    let rest = rest.unwrap_or_else(|| other_kinds(&others, 0, screen));
    let room = room.saturating_sub(height(&rest, screen));
    head + &fitted(&proof(first.proof, screen), room, screen) + &rest
}

/// Introduces a kind of violation, with the summary of its proof in so many lines.
fn entry(entry: &Entry<'_>, summary_lines: usize, screen: &Screen) -> String {
    wrapped(&format!("{entry}{}", entry.lead_in()), 0, 3, screen)
        + &wrapped(&format!("  {}", entry.proof.summary), 2, summary_lines, screen)
}

/// Names so many kinds of violation, and counts the others.
fn other_kinds(entries: &[&Entry<'_>], count: usize, screen: &Screen) -> String {
    let mut text = String::from_iter(entries.iter().take(count).map(|it| entry(it, 1, screen)));
    if !text.is_empty() {
        text.insert(0, '\n');
    }
    if let more @ 1.. = entries.len().saturating_sub(count) {
        text += &format!("… and {} of violation (--full)\n", counted(more, "more kind"));
    }
    text
}

/// Wraps a text, and shortens it to so many lines: first its long lines, then its end.
fn fitted(text: &str, lines: usize, screen: &Screen) -> String {
    let steps = |lines_max| text.lines().map(move |line| wrapped(line, 4, lines_max, screen));
    let whole = String::from_iter(steps(usize::MAX));
    if height(&whole, screen) <= lines {
        return whole;
    }
    let mut shown = String::new();
    for step in steps(2) {
        if height(&shown, screen) + height(&step, screen) >= lines {
            break;
        }
        shown += &step;
    }
    shown + "  … --full shows the whole proof\n"
}

/// Formats the end of the report: the totals, the verdict, remarks, and the commands to go on with.
fn closing(
    info: Option<&RunInfo>,
    directory: Option<&Path>,
    verdict: &Judgement,
    remark_lines: usize,
    screen: &Screen,
) -> String {
    let labelled = |label: &str, text: &str| format!("{label:LABEL_CHARS$}{text}");
    let prose =
        |label, text: &str| wrapped(&labelled(label, text), LABEL_CHARS, remark_lines, screen);
    let mut text = format!("\n{}", wrapped(&totals(verdict), 0, 2, screen));
    text += &headline(verdict, remark_lines.max(2), screen);
    let remarks = scope(info, verdict).into_iter().chain(remarks(verdict));
    text.extend(remarks.map(|(label, remark)| prose(label, &remark)));
    // These are copied, so only the terminal may wrap them.
    let verbatim = [
        ("planted", info.and_then(|info| info.planted.clone())),
        ("next", logs_command(directory, verdict)),
        ("again", info.map(|info| info.command.clone())),
        ("report", report_path(info, directory)),
    ];
    text.extend(verbatim.into_iter().filter_map(|(label, it)| Some(labelled(label, &it?) + "\n")));
    let is_bare = info.is_none() && directory.is_none();
    if is_bare {
        text.push_str(&prose("verdict", &finding(verdict)));
    }
    text
}

/// Formats the verdict and its reason. Only the first line is painted, because the reason may quote
/// a word such as `PASS`.
fn headline(verdict: &Judgement, lines_max: usize, screen: &Screen) -> String {
    let word = word(verdict.verdict);
    let text = wrapped(&format!("{word}  {}", reason(verdict)), word.len() + 2, lines_max, screen);
    let (first, rest) = text.split_once('\n').unwrap_or_default();
    format!("{}\n{rest}", painted_rows(first, screen))
}

/// Counts the checks and the operations.
pub(super) fn totals(verdict: &Judgement) -> String {
    let with = |result| skipped::counted(verdict).filter(|check| check.verdict == result).count();
    let mut text = format!("{} passed", counted(with(Verdict::Valid), "check"));
    let others = [
        (with(Verdict::Invalid), "failed"),
        (with(Verdict::Unknown), "unknown"),
        (verdict.skipped().count(), "left out"),
    ];
    for (count, what) in others {
        if count > 0 {
            text += &format!(", {count} {what}");
        }
    }
    let ok: u64 = verdict.operations.values().map(|counts| counts.ok).sum();
    let all: u64 = verdict.operations.values().map(|it| it.ok + it.fail + it.info).sum();
    format!("{text}; {ok} of {all} operations succeeded")
}

#[cfg(test)]
mod tests {
    use checker::run_checks::incidents::Incident;

    use super::super::tests::{info, run_verdict};
    use super::*;

    const SECOND: u64 = 1_000_000_000;

    fn with_incidents(verdict: Verdict, count: u64) -> Judgement {
        let mut verdict = run_verdict(verdict);
        for number in 1..=count {
            let mut incident = Incident::default();
            incident.faults = vec![verdict.faults[0].id.clone()];
            incident.began = number * 3 * SECOND / 2;
            incident.recovered = Some(number * 3 * SECOND);
            incident.leader_before = Some("n2".into());
            incident.leader_after = Some("n1".into());
            incident.write_gap_ns = Some(if number == 70 { 22 * SECOND } else { SECOND });
            verdict.incidents.push(incident);
        }
        verdict
    }

    fn shown(verdict: &Judgement, width: u16) -> (String, usize) {
        let screen = Screen { width, height: None, colours: false };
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
    fn checks_that_need_raft_traces_are_not_mentioned() {
        let screen = Screen { width: 100, height: None, colours: false };
        let pass = run_verdict(Verdict::Valid);
        let blind = RunInfo { blind_checks: vec!["vote-once".into()], ..info() };
        let expected = short(Some(&info()), None, &pass, &screen);
        assert_eq!(short(Some(&blind), None, &pass, &screen), expected);
    }

    #[test]
    fn long_run_fits_on_a_screen_and_keeps_its_worst_outage() {
        let pass = with_incidents(Verdict::Valid, 99);
        let mut failure = with_incidents(Verdict::Invalid, 99);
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

    #[test]
    fn long_failure_fits_a_small_terminal_and_breaks_lines_between_words() {
        let mut failure = with_incidents(Verdict::Invalid, 99);
        let long = "unbreakable ".repeat(50);
        failure.checks[0].detail.clone_from(&long);
        failure.checks[0].violations[0].summary.clone_from(&long);
        failure.checks[0].violations[0].explanation = vec![long; 50];
        failure.checks = vec![failure.checks[0].clone(); 12];
        let screen = Screen { width: 80, height: Some(24), colours: false };
        let text = short(Some(&info()), Some(Path::new("runs/x")), &failure, &screen);
        assert!(text.lines().count() <= 22 && text.contains("← violations begin"), "{text}");
        assert!(text.lines().all(|line| line.chars().count() <= 80), "{text}");
        let mut words = text.split_whitespace().filter(|word| word.starts_with("unb"));
        assert!(words.all(|word| word == "unbreakable" || word.ends_with('…')), "{text}");
    }
}
