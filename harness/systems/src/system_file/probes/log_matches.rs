//! Records the lines of a process that match a pattern of `logs`, and the crashes that they report.

use std::collections::BTreeSet;
use std::time::Duration;

use checker::nemesis::{NodeLine, Note};
use faultline_base::sanitize::shortened;
use faultline_os::crash::CrashMessage;

/// The most characters of a line that are kept as evidence.
const LINE_CHARS_MAX: usize = 400;
/// How many lines are recorded, and how many different crashes.
const MATCHES_MAX: usize = 10;

/// The matches of one process.
#[derive(Clone, Debug, Default)]
pub(crate) struct LogMatches {
    count: usize,
    signatures: BTreeSet<String>,
    /// The matches whose crash messages continue on later lines.
    open: Vec<OpenMatch>,
}

#[derive(Clone, Debug)]
struct OpenMatch {
    line: NodeLine,
    /// When it was recorded, unless it was past the limit.
    recorded: Option<Duration>,
    message: CrashMessage,
}

impl LogMatches {
    /// Reads a line, with the pattern that it matches. A match is recorded at once, because the
    /// rest of its message may never come.
    pub(crate) fn read(
        &mut self,
        text: &str,
        pattern: Option<&str>,
        mut record: impl FnMut(Note, NodeLine) -> Duration,
    ) {
        for open in &mut self.open {
            open.message.extend(text);
        }

        if let Some(pattern) = pattern {
            self.count += 1;
            let line = NodeLine::default().pattern(pattern).line(&shortened(text, LINE_CHARS_MAX));
            let is_within_limit = self.count <= MATCHES_MAX;
            let recorded =
                if is_within_limit { Some(record(Note::LogMatch, line.clone())) } else { None };
            if let Some(message) = CrashMessage::begin(text) {
                self.open.push(OpenMatch { line, recorded, message });
            }
        }

        for OpenMatch { line, recorded, message } in
            self.open.extract_if(.., |it| it.message.is_complete())
        {
            let signature = shortened(&message.signature, LINE_CHARS_MAX);
            let text = shortened(&message.text, LINE_CHARS_MAX);
            // A frequent exception must not hide a rare one.
            let has_room = self.signatures.len() < MATCHES_MAX;
            let is_new = has_room && !self.signatures.contains(&signature);
            if is_new {
                self.signatures.insert(signature.clone());
            }

            let time = match recorded {
                Some(time) => time,
                None if is_new => record(Note::LogMatch, line),
                None => continue,
            };
            let line = NodeLine::default().matched_ns(time).what(&signature).line(&text);
            record(Note::CrashMessage, line);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn new_exception_is_recorded_after_many_of_another() {
        let traceback = |class| {
            format!("Traceback (most recent call last):\n  File \"a\", line 1, in f\n{class}\n")
        };
        let log = traceback("KeyError: 7").repeat(30) + &traceback("AssertionError");
        let mut matches = LogMatches::default();
        let mut lines = Vec::new();
        for text in log.lines() {
            matches.read(text, text.starts_with('T').then_some("^T"), |_, line| {
                lines.push(line);
                Duration::from_nanos(lines.len() as u64)
            });
        }
        assert_eq!(lines.len(), 22);
        let last = lines[21].read();
        assert_eq!((last.what(), last.matched_ns()), (Some("AssertionError in f"), Some(21)));
    }
}
