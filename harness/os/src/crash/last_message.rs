//! Names the end of a process that printed no known report, by what it printed last.
//!
//! That is the last line of each output. Either may be the reason, because C and Python hold back
//! their standard output until they exit. A panic hook ends with the same advice for every panic,
//! so the lines of standard error that were written together with its last one count too.

use std::time::Duration;

use checker::report::message::masked;
use checker::report::{BETWEEN_LINES, BETWEEN_OUTPUTS};

use super::final_log::{FinalLog, LAST_MOMENT, Printed, has_words};
use super::formats::{node_frames, rust_frames};
use super::signature::{Frames, for_known_line, pattern, rust_position};

/// Lines without a longer pause between them were written together.
const PAUSE_MAX: Duration = Duration::from_millis(50);
/// The most lines before the last one that a signature has.
const EARLIER_LINES_MAX: usize = 6;
/// The most of them that are indented, unless its frames can be read.
const INDENTED_LINES_MAX: usize = 2;

/// Returns the detail of the signature, and the message if it has several lines.
pub(super) fn read(log: &FinalLog<'_>) -> Option<(String, String)> {
    let last_lines = last_lines(log)?;
    let errors = with_words(&log.outputs.errors);
    let message = last_message(&errors);
    let earlier = message.split_last().map_or(&[][..], |(_, earlier)| earlier);
    let mut lines = earlier_lines(log, earlier);
    if lines.is_empty() {
        return Some((last_lines, String::new()));
    }
    lines.push(last_lines);
    Some((lines.join(BETWEEN_LINES), quote(message)))
}

/// Returns the last line of each output, if it is new.
pub(super) fn last_lines(log: &FinalLog<'_>) -> Option<String> {
    // A signal such as SIGSEGV comes unannounced, so the last line would differ in each run.
    if !log.has_ended_itself() {
        return None;
    }
    let outputs = [&log.outputs.errors, &log.outputs.output].into_iter();
    let last = outputs.filter_map(|output| with_words(output).pop());
    let new = last.filter(|line| log.is_new(&line.text));
    let mut lines = Vec::from_iter(new.map(|line| masked(&line.text)));
    lines.dedup();
    (!lines.is_empty()).then(|| for_known_line(&lines.join(BETWEEN_OUTPUTS)))
}

/// Chooses the lines of a message for its signature. Those of a start that fails at once precede
/// the message without a pause, so the last ones count.
fn earlier_lines(log: &FinalLog<'_>, message: &[&Printed]) -> Vec<String> {
    let text = Vec::from_iter(message.iter().map(|line| line.text.as_str())).join("\n");
    let frames = own_frames(&text);
    let indented_max = if frames.is_some() { 0 } else { INDENTED_LINES_MAX };
    let mut lines = Vec::new();
    let mut indented = 0;
    for line in message.iter().filter(|line| log.is_new(&line.text)) {
        indented += usize::from(is_indented(line));
        if !is_indented(line) || indented <= indented_max {
            lines.push(earlier_line(&line.text));
        }
    }
    lines.extend(frames);
    lines.split_off(lines.len().saturating_sub(EARLIER_LINES_MAX))
}

/// Returns the top frames of a program in Rust or Node.js, as a hook or handler prints them.
fn own_frames(text: &str) -> Option<String> {
    let mut traces = node_frames(text).into_iter().chain([rust_frames(text)]);
    Some(for_known_line(&traces.find(Frames::names_a_function)?.signature("")))
}

/// Returns a message without the frames of the runtime, which would fill a finding.
fn quote(message: &[&Printed]) -> String {
    let frame = pattern!(r"^\s+(?:\d+:|at) ");
    let lines = message.iter().map(|line| line.text.as_str());
    let shown = lines.filter(|line| !frame.is_match(line) || own_frames(line).is_some());
    Vec::from_iter(shown).join("\n")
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
