//! Records the lines of a process that show a violation, and the crashes that they report: failed
//! assertions, panics, memory errors, and what `logs.convict` adds.

use std::collections::BTreeSet;
use std::time::Duration;

use checker::nemesis::{EndCause, NodeLine, Note};
use faultline_base::sanitize::{secrets, shortened};
use faultline_os::crash::{CrashMessage, Failure, plain_text};
use faultline_systems::LogRule;

/// The most characters of a line that are kept as evidence.
const LINE_CHARS_MAX: usize = 400;
/// How many lines are recorded, and how many different crashes.
const MATCHES_MAX: usize = 10;
/// Beyond that, one line is recorded in this time. It is short, because a fault may exempt only the
/// earlier lines.
const LATER_PAUSE: Duration = Duration::from_millis(100);
/// The most characters of a message that a suggested pattern has.
const SUGGESTED_CHARS_MAX: usize = 60;

/// The matches in one output of a process.
#[derive(Clone, Debug, Default)]
pub(super) struct LogMatches {
    count: usize,
    /// When the current line was read, and the last one that was recorded, on any one clock.
    now: Duration,
    last_recorded: Duration,
    signatures: BTreeSet<String>,
    /// The matches whose crash messages continue on later lines.
    open: Vec<OpenMatch>,
    /// The last Python traceback, whose frames come before its exception.
    traceback: Option<CrashMessage>,
}

#[derive(Clone, Debug)]
struct OpenMatch {
    line: NodeLine,
    /// When it was recorded, unless it was past the limit.
    recorded: Option<Duration>,
    message: CrashMessage,
}

impl LogMatches {
    /// Reads a line, and returns the worst failure in it.
    pub(super) fn read<'a>(
        &mut self,
        line: &str,
        now: Duration,
        rule: impl Fn(&str) -> Option<LogRule<'a>>,
        record: &mut impl FnMut(Note, NodeLine) -> Duration,
    ) -> Option<EndCause> {
        self.now = now;
        let mut worst = None;
        // A pattern may be written for the line as it was printed, or for its plain text.
        let mut of_whole_line = rule(line);
        for text in plain_text(line).split('\n') {
            let of_text = if text == line { None } else { rule(text) };
            let is_allowed = [of_whole_line, of_text].contains(&Some(LogRule::Allow));
            let failure = Failure::of(text).filter(|_| !is_allowed);
            worst = worst.max(failure.map(|failure| failure.cause));
            self.continue_messages(text);
            match (of_whole_line.or(of_text), failure) {
                (Some(LogRule::Convict(pattern)), _) if !is_allowed => {
                    let evidence = NodeLine::default().pattern(pattern);
                    let shown = if of_whole_line.take().is_some() { line } else { text };
                    self.add(evidence, shown, CrashMessage::begin(shown), record);
                }
                (_, Some(failure)) => self.add_failure(failure, text, record),
                _ => {}
            }
            self.record_complete_messages(record);
        }
        worst
    }

    fn continue_messages(&mut self, text: &str) {
        for open in &mut self.open {
            open.message.extend(text);
        }
        if text.ends_with("Traceback (most recent call last):") {
            self.traceback = CrashMessage::begin(text);
        } else {
            self.traceback.take_if(|traceback| !traceback.extend(text));
        }
    }

    fn add_failure(
        &mut self,
        failure: Failure<'_>,
        text: &str,
        record: &mut impl FnMut(Note, NodeLine) -> Duration,
    ) {
        let traceback = self.traceback.take().filter(CrashMessage::is_complete);
        // A pattern of `convict` may have matched the first line of this message.
        if self.open.iter().any(|open| open.line.read().pattern().is_some()) {
            return;
        }
        let message = traceback.or_else(|| CrashMessage::begin(failure.message));
        let message = message.unwrap_or_else(|| CrashMessage::single_line(failure.message));
        let evidence = NodeLine::default().what(failure.what).end_cause(failure.cause);
        self.add(evidence.allow(&pattern_for(failure.message)), text, Some(message), record);
    }

    /// A match is recorded at once, because the rest of its message may never come.
    fn add(
        &mut self,
        evidence: NodeLine,
        text: &str,
        message: Option<CrashMessage>,
        record: &mut impl FnMut(Note, NodeLine) -> Duration,
    ) {
        self.count += 1;
        let line = evidence.line(&shortened(text, LINE_CHARS_MAX));
        let is_within_limit =
            self.count <= MATCHES_MAX || self.now >= self.last_recorded + LATER_PAUSE;
        if is_within_limit {
            self.last_recorded = self.now;
        }
        let recorded = is_within_limit.then(|| record(Note::LogMatch, line.clone()));
        self.open.extend(message.map(|message| OpenMatch { line, recorded, message }));
    }

    fn record_complete_messages(&mut self, record: &mut impl FnMut(Note, NodeLine) -> Duration) {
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

/// Returns a pattern for the beginning of a message, which fits it with other numbers too.
fn pattern_for(message: &str) -> String {
    let beginning = String::from_iter(secrets::masked(message).chars().take(SUGGESTED_CHARS_MAX));
    let parts = beginning.trim_end().split(|it: char| it.is_ascii_digit()).map(regex::escape);
    let mut pattern = String::new();
    for (place, part) in parts.enumerate() {
        if place > 0 && !pattern.ends_with(r"\d+") {
            pattern += r"\d+";
        }
        pattern += &part;
    }
    pattern
}

#[cfg(test)]
mod tests {
    use super::*;

    fn traceback(exception: &str) -> String {
        format!("Traceback (most recent call last):\n  File \"a\", line 1, in f\n{exception}\n")
    }

    fn recorded(log: &str, rule: impl Fn(&str) -> Option<LogRule<'static>>) -> Vec<NodeLine> {
        let mut matches = LogMatches::default();
        let mut lines = Vec::new();
        for text in log.lines() {
            matches.read(text, Duration::ZERO, &rule, &mut |_, line| {
                lines.push(line);
                Duration::from_nanos(lines.len() as u64)
            });
        }
        lines
    }

    #[test]
    fn new_exception_is_recorded_after_many_of_another() {
        let log = traceback("KeyError: 7").repeat(30) + &traceback("AssertionError");
        let lines = recorded(&log, |text| text.starts_with('T').then_some(LogRule::Convict("^T")));
        assert_eq!(lines.len(), 22);
        let last = lines[21].read();
        assert_eq!((last.what(), last.matched_ns()), (Some("AssertionError in f"), Some(21)));
    }

    #[test]
    fn flood_of_assertions_does_not_hide_one_that_comes_a_second_later() {
        let mut matches = LogMatches::default();
        let mut times = Vec::new();
        for time in (0..50).chain([1_000]) {
            let mut record = |note, _| {
                times.extend(matches!(note, Note::LogMatch).then_some(time));
                Duration::ZERO
            };
            matches.read("AssertionError: a", Duration::from_millis(time), |_| None, &mut record);
        }
        assert_eq!(times, Vec::from_iter((0..10).chain([1_000])));
    }

    #[test]
    fn assertion_needs_no_pattern_and_the_suggested_one_allows_it() {
        let plain = traceback("AssertionError: entry 17 (of 20)");
        for log in [plain.clone(), serde_json::json!({ "stack": plain }).to_string()] {
            let lines = recorded(&(traceback("KeyError: 7") + &log), |_| None);
            let [found, message] = &lines[..] else { panic!("{lines:?}") };
            assert_eq!(found.read().what(), Some("a failed assertion"));
            assert_eq!(message.read().what(), Some("AssertionError in f"));

            let allow = regex::Regex::new(found.read().allow().unwrap()).unwrap();
            let rule = |text: &str| allow.is_match(text).then_some(LogRule::Allow);
            assert!(recorded(&log.replace("17", "4"), rule).is_empty());
            assert_eq!(recorded(&log.replace("entry", "vote"), rule).len(), 2);
        }
    }
}
