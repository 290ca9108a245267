//! Lines of logs and traces on a page, with links to their files.

use std::path::Path;

use checker::trace::Trace;
use faultline_base::console::counted;
use faultline_base::sanitize::{html as escape, shortened};
use serde_json::{Value, json};

use super::super::seconds;
use super::address;
use crate::logs::{Excerpt, MergedLog, Origin, ROWS_IN_REPORTS, Row, Selection};
use crate::story::Entry;

/// The longest line of a trace that is quoted whole, in characters.
const CHARS_MAX: usize = 300;
/// The script gets at most so many rows, so that the page stays quick.
const ROWS_MAX: usize = 20_000;
/// For the script, each second is folded by itself, or each of so many parts of a longer run.
const PARTS_MAX: u64 = 500;
const SECOND: u64 = 1_000_000_000;

/// What can be quoted of a run.
#[derive(Debug, Default)]
pub(super) struct Quotes {
    /// How links to files of the run begin.
    pub(super) links: String,
    pub(super) log: MergedLog,
}

impl Quotes {
    /// Quotes a run of the campaign or search in `directory`, if it is still there.
    pub(super) fn of_run(directory: &Path, run: &Path, is_open: bool) -> String {
        let Ok(log) = MergedLog::stored(&directory.join(run)) else { return String::new() };
        Self::highlights(log, run, is_open)
    }

    /// Quotes what led to one violation of such a run.
    pub(super) fn of_violation(directory: &Path, run: &Path, fingerprint: &str) -> String {
        let Ok(mut log) = MergedLog::stored(&directory.join(run)) else { return String::new() };
        log.focus_on(fingerprint);
        Self::highlights(log, run, true)
    }

    fn highlights(log: MergedLog, run: &Path, is_open: bool) -> String {
        let title =
            if log.around_violation.is_some() { "Logs around the violation" } else { "Logs" };
        let quotes = Self { links: format!("{}/", run.display()), log };
        quotes.listing(title, &quotes.log.highlights(), is_open)
    }

    /// Quotes what led to the first violation of a kind.
    pub(super) fn leading_to(&self, entry: &Entry<'_>) -> String {
        let excerpt = self.log.excerpt(&Selection::leading_to(entry)).within(ROWS_IN_REPORTS);
        self.listing("Logs around the violation", &excerpt, false)
    }

    /// Returns the rows of the whole run for the script, with their times in ticks.
    pub(super) fn rows(&self, tick: u64) -> Vec<Value> {
        let length = SECOND.max(self.log.end() / PARTS_MAX);
        let part = |from: u64| {
            (from, self.log.excerpt(&Selection::between(from, from.saturating_add(length - 1))))
        };
        let mut parts = Vec::from_iter((0..=self.log.end()).step_by(length as usize).map(part));

        // Quiet parts leave their share to busy ones.
        parts.sort_by_key(|(_, excerpt)| excerpt.rows.len());
        let mut rows = Vec::new();
        for (left, (from, excerpt)) in (1..=parts.len()).rev().zip(parts) {
            let excerpt = excerpt.within(ROWS_MAX.saturating_sub(rows.len()) / left);
            if excerpt.omitted > 0 {
                let lines = counted(excerpt.omitted, "line");
                let first = seconds(from);
                let last = seconds(from.saturating_add(length));
                let note = format!(
                    "{lines} omitted since {first} s; see faultline logs RUN --from {first} --to {last}"
                );
                let end = from.saturating_add(length - 1) / tick;
                rows.push(json!([end, "omitted", "", "", "", note]));
            }
            let cells = |row: &Row<'_>| {
                json!([
                    row.line.time / tick,
                    class(row),
                    row.time(),
                    row.mark(),
                    row.source(),
                    row.text()
                ])
            };
            rows.extend(excerpt.rows.iter().map(cells));
        }
        rows.sort_by_key(|row| row[0].as_u64());
        rows
    }

    /// Formats an excerpt as a collapsible list, or nothing if it is empty.
    fn listing(&self, title: &str, excerpt: &Excerpt<'_>, is_open: bool) -> String {
        if excerpt.rows.is_empty() {
            return String::new();
        }
        let row = |row: &Row<'_>| {
            let source = match &row.line.source.file {
                Some(file) => self.link(file, &row.source()),
                None => escape(&row.source()),
            };
            let cells = [row.time(), escape(&row.mark().to_string()), source, escape(&row.text())];
            format!(
                "<li class=\"{}\"><span>{}</span></li>\n",
                class(row),
                cells.join("</span> <span>")
            )
        };
        let notes = [&[excerpt.legend()], &self.log.caveats[..]].concat().join("; ");
        format!(
            "<details{}><summary>{title}</summary><ol class=\"lines\">\n{}</ol><p class=\"legend\">{}</p></details>\n",
            if is_open { " open" } else { "" },
            String::from_iter(excerpt.rows.iter().map(row)),
            escape(&notes)
        )
    }

    fn link(&self, file: &str, text: &str) -> String {
        let address = address(&format!("{}{file}", self.links));
        format!("<a href=\"{address}\">{}</a>", escape(text))
    }

    /// Quotes the line of a trace that a step of an explanation cites, as in
    /// `n2.1 became leader of term 4: line 17 of its trace.`
    pub(super) fn cited(&self, step: &str, traces: &[Trace]) -> Option<String> {
        let (rest, number) = step.strip_suffix(" of its trace.")?.rsplit_once(": line ")?;
        let (node, incarnation) = rest.split_whitespace().next()?.rsplit_once('.')?;
        let incarnation: u64 = incarnation.parse().ok()?;
        let mut own = traces.iter().filter(|t| t.node == node && t.incarnation == incarnation);
        let trace = own.next()?;
        let index = number.parse::<usize>().ok()?.checked_sub(1)?;
        let line = trace.lines.get(index)?;

        let file = format!("trace/{node}.{incarnation}.jsonl");
        let link = self.link(&file, &file);
        let time = seconds(line.time);
        let text = shortened(&serde_json::to_string(line).ok()?, CHARS_MAX);
        Some(format!("<br>{time} s {link} <code>{}</code>", escape(&text)))
    }
}

fn class(row: &Row<'_>) -> &'static str {
    match row.line.source.origin {
        Origin::Violation => "wrong",
        Origin::Event => "event",
        _ if row.mark() == ' ' => "plain",
        _ => "marked",
    }
}

#[cfg(test)]
mod tests {
    use checker::run_checks::consensus::raft;
    use checker::trace::{Event, Line};

    use super::*;

    #[test]
    fn the_lines_that_a_check_cites_are_quoted() {
        let line = |event| Line { time: 1_500_000_000, term: 4, event };
        let leader = || line(Event::BecameLeader { last_index: 0, last_term: 0 });
        let trace = |node: &str| Trace { node: node.into(), incarnation: 1, lines: vec![leader()] };
        let traces = [trace("n1"), trace("n2")];
        let report = raft::election_safety::check(&traces);
        let quotes = Quotes::default();
        let steps = &report.violations[0].explanation;
        let quoted = quotes.cited(&steps[1], &traces).unwrap();
        assert!(quoted.contains("href=\"trace/n2.1.jsonl\""), "{quoted}");
        assert!(quoted.contains("1.500 s") && quoted.contains("became_leader"), "{quoted}");
        assert_eq!(quotes.cited(&steps[2], &traces), None);
        assert_eq!(quotes.cited("n9.1 x: line 1 of its trace.", &traces), None);
    }

    #[test]
    fn file_names_become_no_other_address() {
        let quotes = Quotes { links: "javascript:".into(), ..Quotes::default() };
        assert!(quotes.link("a\"b", "x").starts_with("<a href=\"javascript%3Aa%22b\">"));
    }
}
