//! Finds the backtraces that a program's own signal handler prints, even if it has no symbols.

use checker::report::BEFORE_CALLER;

use super::formats::{SIGNAL, glog_frame, native_frame};
use super::signature::{FRAMES_MAX, LINES_BEFORE_FRAMES_MAX, pattern};

/// A backtrace, and the line about a signal or an assertion that precedes it.
pub(super) struct Backtrace<'a> {
    pub(super) signal: &'a str,
    /// The log from that line on.
    pub(super) text: &'a str,
}

pub(super) fn backtraces(log: &str) -> Vec<Backtrace<'_>> {
    let mut backtraces = Vec::new();
    let mut latest = None;
    let mut text = log;
    for (number, line) in log.split_inclusive('\n').enumerate() {
        if native_frame().is_match(line) || glog_frame().is_match(line) {
            let near = latest.take().filter(|(_, at)| number < at + LINES_BEFORE_FRAMES_MAX);
            backtraces.extend(near.map(|(backtrace, _)| backtrace));
        } else if pattern!(SIGNAL).is_match(line) {
            latest = Some((Backtrace { signal: line, text }, number));
        }
        text = &text[line.len()..];
    }
    backtraces
}

impl Backtrace<'_> {
    /// Names the top frames of the program by their offsets, as in `in kv+0x1419 < kv+0x14a0`.
    pub(super) fn offsets(&self) -> Option<String> {
        let libc = pattern!(r"/lib(?:c|pthread|stdc\+\+)[.-]");
        let lines = self.text.lines().skip_while(|line| !native_frame().is_match(line));
        let frames = Vec::from_iter(lines.take_while(|line| native_frame().is_match(line)));
        let parts = frames.split(|line| libc.is_match(line)).filter(|part| !part.is_empty());
        let own = match Vec::from_iter(parts)[..] {
            // A single frame below libc is `_start`, which calls it.
            [own] | [own, [_]] => own,
            // libc has called the handler, whose frames come first.
            [_, own, ..] => own,
            [] => return None,
        };
        let offset = pattern!(r"([^/(\s]+)\((\+0x[0-9a-f]+)\)");
        let offsets = own.iter().filter_map(|line| offset.captures(line)).take(FRAMES_MAX);
        let names = Vec::from_iter(offsets.map(|it| format!("{}{}", &it[1], &it[2])));
        (!names.is_empty()).then(|| format!("in {}", names.join(BEFORE_CALLER)))
    }
}
