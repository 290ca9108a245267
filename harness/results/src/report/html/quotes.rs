//! Lines of traces and logs around a moment, quoted with links to their files.

use std::path::Path;
use std::sync::LazyLock;
use std::time::SystemTime;

use checker::trace::{Event, Line, Trace};
use faultline_base::bounded_file::read_text;
use faultline_base::run_directory::RunInfo;
use faultline_base::sanitize::{html as escape, shortened};
use regex::Regex;

use super::super::seconds;
use super::address;
use super::recording::Recording;

/// How many lines of traces, and as many of logs, are quoted before and after a moment.
const LINES: (usize, usize) = (8, 3);
/// Lines further away than this are not quoted, in nanoseconds.
const REACH: u64 = 5_000_000_000;
/// The longest line that is quoted whole, in characters.
const CHARS_MAX: usize = 300;
/// Of a larger log nothing is quoted.
const LOG_MIB_MAX: u64 = 64;

/// A line of a file of the run.
#[derive(Clone, Debug)]
struct Quote {
    /// When it was written, in nanoseconds since the run began.
    time: u64,
    /// `n1.1`
    incarnation: String,
    /// `trace/n1.1.jsonl`
    file: String,
    text: String,
}

/// What can be quoted of a run.
#[derive(Debug, Default)]
pub(super) struct Quotes {
    /// How links to files of the run begin.
    links: String,
    traces: Vec<Quote>,
    logs: Vec<Quote>,
}

impl Quotes {
    /// Reads the logs of a run, and the lines of its traces that tell of more than its log entries.
    pub(super) fn of(run: &Path, info: &RunInfo, recording: &Recording, links: &str) -> Self {
        let started = humantime::parse_rfc3339(&info.started).ok();
        let mut logs = started.map_or_else(Vec::new, |started| logs(&run.join("logs"), started));
        let mut traces: Vec<_> = recording.traces.iter().flat_map(events).collect();
        logs.sort_by_key(|quote| quote.time);
        traces.sort_by_key(|quote| quote.time);
        Self { links: links.into(), traces, logs }
    }

    /// Formats what traces and logs say around a moment.
    pub(super) fn around(&self, time: u64) -> String {
        let mut near: Vec<_> =
            [&self.traces, &self.logs].into_iter().flat_map(|lines| around(lines, time)).collect();
        near.sort_by_key(|quote| quote.time);
        if near.is_empty() {
            return String::new();
        }
        let line = |quote: &&Quote| {
            let (link, time) = (self.link(&quote.file, &quote.incarnation), seconds(quote.time));
            format!("<li>{time} s {link} <code>{}</code></li>\n", escape(&quote.text))
        };
        let lines: String = near.iter().map(line).collect();
        format!(
            "<details><summary>Traces and logs around {} s</summary><ul class=\"quotes\">\n{lines}</ul></details>\n",
            seconds(time)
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
        let line = own.next()?.lines.get(number.parse::<usize>().ok()?.checked_sub(1)?)?;
        let file = format!("trace/{node}.{incarnation}.jsonl");
        let (link, time) = (self.link(&file, &file), seconds(line.time));
        Some(format!("<br>{time} s {link} <code>{}</code>", escape(&text(line))))
    }
}

fn around(lines: &[Quote], time: u64) -> &[Quote] {
    let place = lines.partition_point(|line| line.time <= time);
    let first = lines.partition_point(|line| line.time < time.saturating_sub(REACH));
    let last = lines.partition_point(|line| line.time <= time.saturating_add(REACH));
    let (before, after) = LINES;
    &lines[first.max(place.saturating_sub(before))..last.min(place + after)]
}

fn events(trace: &Trace) -> impl Iterator<Item = Quote> {
    let is_told = |line: &&Line| {
        !matches!(
            line.event,
            Event::Appended { .. }
                | Event::Acked { .. }
                | Event::Committed { .. }
                | Event::Applied { .. }
                | Event::StateDigest { .. }
        )
    };
    let incarnation = format!("{}.{}", trace.node, trace.incarnation);
    trace.lines.iter().filter(is_told).map(move |line| Quote {
        time: line.time,
        file: format!("trace/{incarnation}.jsonl"),
        incarnation: incarnation.clone(),
        text: text(line),
    })
}

fn text(line: &Line) -> String {
    shortened(&serde_json::to_string(line).unwrap_or_default(), CHARS_MAX)
}

/// Reads the lines of logs that begin with a date and a time, or nearly so.
fn logs(folder: &Path, started: SystemTime) -> Vec<Quote> {
    let files = std::fs::read_dir(folder).into_iter().flatten().flatten();
    let mut quotes = Vec::new();
    for path in files.map(|entry| entry.path()) {
        let Some(name) = path.file_name().and_then(|name| name.to_str()) else { continue };
        let Ok(text) = read_text(&path, LOG_MIB_MAX) else { continue };
        let quote = |line: &str| {
            Some(Quote {
                time: since(started, line)?,
                incarnation: name.into(),
                file: format!("logs/{name}"),
                text: shortened(line, CHARS_MAX),
            })
        };
        quotes.extend(text.lines().filter_map(quote));
    }
    quotes
}

/// Returns the time of a line in nanoseconds since the run began, if it has one.
fn since(started: SystemTime, line: &str) -> Option<u64> {
    static TIME: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(r"^.{0,20}?(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d:\d\d)(?:[.,](\d{1,9}))?")
            .expect("valid")
    });
    let parts = TIME.captures(line)?;
    let fraction = parts.get(3).map_or("0", |digits| digits.as_str());
    let time = format!("{}T{}.{fraction}Z", &parts[1], &parts[2]);
    let time = humantime::parse_rfc3339(&time).ok()?;
    u64::try_from(time.duration_since(started).ok()?.as_nanos()).ok()
}

#[cfg(test)]
mod tests {
    use checker::properties::raft;

    use super::*;

    #[test]
    fn lines_of_logs_are_placed_by_their_time() {
        let started = humantime::parse_rfc3339("2026-12-17T15:12:25.400Z").unwrap();
        for (line, time) in [
            ("2026-12-17T15:12:25.439585Z DEBUG connected", Some(39_585_000)),
            (r#"{"ts":"2026-12-17T15:12:26.4Z","msg":"x"}"#, Some(1_000_000_000)),
            ("2026-12-17 15:12:27,400 [main] INFO x", Some(2_000_000_000)),
            ("2026-12-17 15:12:24 too early", None),
            ("2026-99-17 15:12:27 no date", None),
            ("no time", None),
        ] {
            assert_eq!(since(started, line), time, "{line}");
        }
    }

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
    fn the_nearest_lines_are_chosen() {
        let quote = |second: u64| Quote {
            time: second * 1_000_000_000,
            incarnation: String::new(),
            file: String::new(),
            text: String::new(),
        };
        let lines: Vec<_> = (0..30).map(quote).collect();
        let near = |second: u64| -> Vec<u64> {
            around(&lines, second * 1_000_000_000).iter().map(|q| q.time / 1_000_000_000).collect()
        };
        assert_eq!(near(10), [5, 6, 7, 8, 9, 10, 11, 12, 13]);
        assert_eq!(near(0), [0, 1, 2, 3]);
        assert!(near(60).is_empty());
    }

    #[test]
    fn file_names_become_no_other_address() {
        let quotes = Quotes { links: "javascript:".into(), ..Quotes::default() };
        assert!(quotes.link("a\"b", "x").starts_with("<a href=\"javascript%3Aa%22b\">"));
    }
}
