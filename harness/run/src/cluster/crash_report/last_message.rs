//! Names the end of a process that printed no known report, by what it printed last.
//!
//! That is the last line of each output. Either may be the reason, because C and Python hold back
//! their standard output until they exit. A panic hook ends with the same advice for every panic,
//! so the lines of standard error that were written together with its last one count too.

use checker::report::message::masked;
use checker::report::{BETWEEN_LINES, BETWEEN_OUTPUTS};

use super::detail::{for_known_line, rust_position};
use super::final_log::{FinalLog, LAST_MOMENT, PAUSE_MAX, Printed, has_words};
use super::signature::pattern;

/// The most lines before the last one that a signature has.
const EARLIER_LINES_MAX: usize = 6;
/// The most of them that are indented. Further ones are mostly frames.
const INDENTED_LINES_MAX: usize = 2;

/// Returns the detail of the signature, and the message if it has several lines.
pub(super) fn read(log: &FinalLog<'_>) -> Option<(String, String)> {
    let errors = with_words(&log.outputs.errors);
    let output = with_words(&log.outputs.output);
    let last_lines = [errors.last(), output.last()].into_iter().flatten();
    let last_lines = last_lines.filter(|line| log.is_new(&line.text));
    let mut last_lines = Vec::from_iter(last_lines.map(|line| masked(&line.text)));
    last_lines.dedup();
    if last_lines.is_empty() {
        return None;
    }
    let last_lines = for_known_line(&last_lines.join(BETWEEN_OUTPUTS));

    let message = last_message(&errors);
    let earlier = message.split_last().map_or(&[][..], |(_, earlier)| earlier);
    let mut lines = Vec::from_iter(telling_lines(log, earlier).into_iter().map(earlier_line));
    if lines.is_empty() {
        return Some((last_lines, String::new()));
    }
    lines.push(last_lines);
    let message = Vec::from_iter(message.iter().map(|line| line.text.as_str()));
    Some((lines.join(BETWEEN_LINES), message.join("\n")))
}

/// Chooses the lines of a message for its signature. Those of a start that fails at once precede
/// the message without a pause, so the last ones count.
fn telling_lines<'a>(log: &FinalLog<'_>, message: &[&'a Printed]) -> Vec<&'a str> {
    let mut lines = Vec::new();
    let mut indented = 0;
    for line in message.iter().filter(|line| log.is_new(&line.text)) {
        indented += usize::from(is_indented(line));
        if !is_indented(line) || indented <= INDENTED_LINES_MAX {
            lines.push(line.text.as_str());
        }
    }
    lines.split_off(lines.len().saturating_sub(EARLIER_LINES_MAX))
}

/// Returns the lines of the last moment that have words. Some loggers of Go add their frames to a
/// fatal message, each with its position on the next line, and `go run` adds the status.
fn with_words(output: &[Printed]) -> Vec<&Printed> {
    let mut lines: Vec<&Printed> = Vec::new();
    for line in output.iter().filter(|line| line.age <= LAST_MOMENT) {
        let follows_name = lines.last().is_some_and(|it| !it.text.contains(char::is_whitespace));
        if follows_name && pattern!(r"^\t.*:\d+$").is_match(&line.text) {
            lines.pop();
        } else if !pattern!(r"^exit status \d+$").is_match(&line.text) {
            lines.push(line);
        }
    }
    lines.retain(|line| has_words(&line.text));
    lines
}

/// Returns the last lines that were written together. A line with a time is a message of its own,
/// unless the indented lines after it continue it.
fn last_message<'a>(lines: &'a [&'a Printed]) -> &'a [&'a Printed] {
    let start = lines.windows(2).rposition(|pair| !is_continued_by(pair[0], pair[1]));
    &lines[start.map_or(0, |before| before + 1)..]
}

fn is_continued_by(line: &Printed, next: &Printed) -> bool {
    let is_together = line.age <= next.age + PAUSE_MAX;
    is_together && !has_time(next) && (is_indented(next) || !has_time(line))
}

fn is_indented(line: &Printed) -> bool {
    line.text.starts_with(char::is_whitespace)
}

/// Whether a line has a time of day, or is a record in JSON.
fn has_time(line: &Printed) -> bool {
    pattern!(r#"\d\d:\d\d:\d\d|^\{""#).is_match(&line.text)
}

/// The position of a Rust panic keeps its numbers, because nothing else distinguishes two
/// `unwrap`s.
fn earlier_line(line: &str) -> String {
    let text = for_known_line(&masked(line));
    match rust_position(line) {
        Some(position) => format!("{text} ({position})"),
        None => text,
    }
}
