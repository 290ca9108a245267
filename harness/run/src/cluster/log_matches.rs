//! Records the lines of a process that show a violation, and the crashes that they report: failed
//! assertions, panics, memory errors, and what `logs.convict` adds.

use std::collections::BTreeSet;
use std::time::Duration;

use checker::nemesis::{EndCause, NodeLine, Note};
use faultline_base::sanitize::{secrets, shortened};
use faultline_os::crash::{CrashMessage, Failure, PanicStacks, is_frame, plain_text};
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
    stacks: PanicStacks,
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
            let found = Failure::of(text);
            let by_stack = self.stacks.read(text, found, is_allowed);
            let failure = if is_allowed { None } else { found.or(by_stack) };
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
        let message = traceback.unwrap_or_else(|| CrashMessage::of_failure(failure.message));
        let mut evidence = NodeLine::default().what(failure.what).end_cause(failure.cause);
        // Every panic has that frame, so its pattern would allow all of them.
        if !is_frame(failure.message) {
            evidence = evidence.allow(&pattern_for(failure.message));
        }
        self.add(evidence, text, Some(message), record);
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

    const GO_STACK: &str = "goroutine 5 [running]:\nruntime/debug.Stack()\n\
        \t/go/src/runtime/debug/stack.go:24 +0x65\nmain.recoverer.func1()\n\t/db/main.go:9 +0x3c\n\
        panic({0x6d1f20, 0x7a3c10})\n\t/go/src/runtime/panic.go:884 +0x212\n\
        example.com/db/kv.(*Store).Put(0xc0, {0x1, 0x2})\n\t/db/kv/store.go:7 +0x1d\n";
    const RUST_STACK: &str = "stack backtrace:\n   0: __rustc::rust_begin_unwind\n\
        \x20            at /rustc/library/std/src/panicking.rs:697:5\n\
        \x20  1: core::panicking::panic_fmt\n   2: db::Store::put\n   3: db::main\n";

    /// Returns the signatures of a log, in which lines with `on purpose` are allowed.
    fn signatures(log: &str) -> Vec<String> {
        let rule = |text: &str| text.contains("on purpose").then_some(LogRule::Allow);
        let lines = recorded(&format!("{log}\nready\n"), rule);
        let messages = lines.iter().filter(|line| line.read().matched_ns().is_some());
        messages.map(|line| line.read().what().unwrap().to_string()).collect()
    }

    #[test]
    fn stack_shows_a_panic_whatever_the_logger_calls_it() {
        let zap = "runtime.gopanic\n\t/go/src/runtime/panic.go:884\nmain.put\n\t/db/main.go:7\n";
        let with_hashes = RUST_STACK.replace("core::", "core[c1]::").replace("db::", "db[7f]::");
        for (stack, expected) in [
            (GO_STACK, "panic in kv.Store.Put"),
            (zap, "panic in main.put"),
            (RUST_STACK, "panic in db::Store::put"),
            (&with_hashes, "panic in db::Store::put"),
        ] {
            let plain = format!("request failed: no vote\n{stack}");
            let record = serde_json::json!({ "msg": plain }).to_string();
            for log in [plain, record] {
                assert_eq!(signatures(&log), [expected], "{log}");
                assert_eq!(recorded(&log, |_| None)[0].read().allow(), None);
                assert_eq!(signatures(&format!("{log}\n{log}")), [expected; 2], "{log}");
                assert_eq!(signatures(&log.replace("no vote", "on purpose")), [""; 0], "{log}");
            }
        }
    }

    #[test]
    fn panic_with_a_message_and_a_stack_is_found_once_and_can_be_allowed() {
        for (log, expected) in [
            (format!("http: panic serving 10.0.0.1:7: WHY\n{GO_STACK}"), "panic serving WHY"),
            (
                format!("[PANIC RECOVER] assignment to entry in nil map WHY {GO_STACK}"),
                "assignment to entry in nil map WHY goroutine",
            ),
            (
                format!(
                    "WHY: The application panicked (crashed).\nMessage:  no vote\n{RUST_STACK}"
                ),
                "panicked crashed Message no vote",
            ),
            (
                format!(
                    "WHY panicked at a.rs:1:1:\ncalled `Option::unwrap()` on a `None`\n{RUST_STACK}"
                ),
                "panicked at a rs called Option unwrap on a None",
            ),
        ] {
            assert_eq!(signatures(&log), [expected]);
            assert_eq!(signatures(&log.replace("WHY", "on purpose")), [""; 0], "{log}");
        }
    }

    #[test]
    fn prefix_on_every_line_does_not_separate_a_backtrace_from_its_message() {
        let panic = format!("thread 'a' panicked at a.rs:1:1: on purpose\n{RUST_STACK}");
        let log = String::from_iter(panic.lines().map(|line| format!("12:00:01 WARN {line}\n")));
        assert_eq!(signatures(&log), [""; 0]);
        let other = log.replace("thread 'a' panicked at a.rs:1:1: on purpose", "request failed");
        assert_eq!(signatures(&format!("{log}{other}")).len(), 1);
    }

    #[test]
    fn stack_without_a_panic_is_no_failure() {
        for log in [
            "slow request\ngoroutine 5 [running]:\nruntime.Goexit()\n\t/go/src/runtime/panic.go:5",
            "#\t0x43f\truntime.Goexit+0x1f\t/go/src/runtime/panic.go:522",
            "attempt to merge a page with overflow records",
            "error: no leader\n   0: db::main\n   1: std::panicking::try::do_call",
        ] {
            assert_eq!(signatures(log), [""; 0]);
        }
    }

    #[test]
    fn allowed_line_hides_no_later_panic() {
        let long_before = format!("panic: on purpose\n{}", "took 1 ms\n".repeat(20));
        for before in ["dropped on purpose\n", "AssertionError: on purpose\n", &long_before] {
            for message in ["request failed: no vote\n", "[PANIC RECOVER] no vote "] {
                let log = format!("{before}{message}{GO_STACK}");
                assert_eq!(signatures(&log), ["panic in kv.Store.Put"], "{log}");
            }
        }
    }
}
