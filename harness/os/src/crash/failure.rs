//! Recognises a log line that shows a bug, whether or not its process ends: a failed assertion, a
//! panic or a memory error.
//!
//! A message may stand anywhere in its line, because loggers add prefixes.

use std::borrow::Cow;

use checker::nemesis::{EndCause, reports_memory_error};
use checker::report::message::without_colours;

use super::signature::pattern;

const ASSERTION: &str = r#"(?x-u)
    \bAssertionError\b                                          # Python, Java, Node.js
  | (?i:\bassertion(?:\ [`'"](?u:.*)['"`])?\ fail(?:ed|ure)\b)  # C, Rust, Redis, InnoDB
  | \bAssertion\ (?u:‘.*’)\ failed
  | \{assert[A-Za-z]*,                                          # Erlang
  | \b(?:(?:Fatal|Tripwire)\ assertion|Invariant\ failure)\b    # MongoDB
  | \bTRAP:\ (?:failed\ Assert|FailedAssertion)\(               # PostgreSQL
  | \.\w+:[0-9]+\]\ Check\ failed:                              # glog
"#;
const PANIC: &str = r#"(?x-u)
    \bpanicked\ (?:at\b|\(crashed\))                            # Rust, and its common hooks
  | (?:^|(?u:[^A-Za-z0-9_-])) (?:
        panic (?::\ |\ serving\ |\ recovered)                   # Go
      | level "? [=:] \ ? "? (?i:panic) \b                      # its loggers
    )
  | \bruntime\ error:\ (?:                                      # its runtime, also if recovered
        invalid\ memory\ address | (?:index|slice\ bounds)\ out\ of\ range | integer\ divide
      | (?:make|grow)slice: | comparing\ uncomparable | hash\ of\ unhashable | negative\ shift
    )
  | \bPANIC:\                                                   # PostgreSQL
"#;
const EXHAUSTION: &str = r"java\.lang\.(?:OutOfMemory|StackOverflow)Error(?-u:\b)";
/// What `reports_memory_error` lacks: the words of libc for SIGSEGV, and a report of UBSan.
const MEMORY_ERROR: &str = r"Segmentation fault(?-u:\b)|\.[a-z]+:[0-9]+:[0-9]+: runtime error: ";
/// A frame of a stack trace or its source code, whose message is in another line, a setting or a
/// counter.
const NO_MESSAGE: &str =
    r"^[ \t]+(?:at|raise|throw|except|assert)(?-u:\b)|panic: (?:true|false|0)(?:$|,)";
/// How JSON, syslog and the strings of C write a character.
const ESCAPE: &str = r#"\\(?:[nt"]|u00[0-7][0-9A-Fa-f]|x1[bB])|[\\#]033"#;

pub(super) const A_PANIC: &str = "a panic";

/// A message that no correct program prints.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Failure<'a> {
    /// What it is, such as `a failed assertion`.
    pub what: &'static str,
    pub cause: EndCause,
    /// The line from the message on.
    pub message: &'a str,
}

impl<'a> Failure<'a> {
    /// Finds the failure in one of the [`plain_text`]'s lines.
    pub fn of(line: &'a str) -> Option<Self> {
        if reports_memory_error(line) {
            return Some(Self::memory_error(line));
        }
        let (what, found) = if let Some(found) = pattern!(MEMORY_ERROR).find(line) {
            return Some(Self::memory_error(&line[found.start()..]));
        } else if let Some(found) = pattern!(PANIC).find(line) {
            (A_PANIC, found)
        } else if let Some(found) = pattern!(ASSERTION).find(line) {
            ("a failed assertion", found)
        } else {
            ("an exhausted heap or stack", pattern!(EXHAUSTION).find(line)?)
        };
        let message = line[found.start()..].trim_start_matches(|it: char| !it.is_alphabetic());
        (!pattern!(NO_MESSAGE).is_match(line)).then_some(Self {
            what,
            cause: EndCause::Panic,
            message,
        })
    }

    fn memory_error(message: &'a str) -> Self {
        Self { what: "a memory error", cause: EndCause::MemoryError, message }
    }
}

/// Returns a line without its colours, and without the escapes of JSON. A record in JSON may hold
/// a whole stack trace, so the result may have several lines.
pub fn plain_text(line: &str) -> Cow<'_, str> {
    let text = pattern!(ESCAPE).replace_all(line, |it: &regex::Captures<'_>| unescaped(&it[0]));
    if text.contains('\x1b') { without_colours(&text).into() } else { text }
}

fn unescaped(escape: &str) -> String {
    let code = escape.strip_prefix(r"\u00").and_then(|hex| u8::from_str_radix(hex, 16).ok());
    match (escape, code) {
        (_, Some(code)) => char::from(code),
        (r"\n", _) => '\n',
        (r"\t", _) => '\t',
        (r#"\""#, _) => '"',
        _ => '\x1b',
    }
    .into()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn what(line: &str) -> Option<&'static str> {
        plain_text(line).lines().find_map(Failure::of).map(|failure| failure.what)
    }

    #[test]
    fn colours_json_and_a_prefix_hide_no_message() {
        for (message, expected) in [
            ("AssertionError: the log has a gap", "a failed assertion"),
            ("java.lang.AssertionError", "a failed assertion"),
            ("AssertionError [ERR_ASSERTION]: no vote", "a failed assertion"),
            ("kv: log.c:7: append: Assertion `n > 0' failed.", "a failed assertion"),
            ("Assertion failed: n > 0 (log.c: append: 7)", "a failed assertion"),
            ("=== ASSERTION FAILED ===", "a failed assertion"),
            ("F0101 12:00:01.1 7 log.cc:7] Check failed: ok", "a failed assertion"),
            ("thread 'worker' panicked at src/log.rs:7:9:", "a panic"),
            ("The application panicked (crashed).", "a panic"),
            ("panic: no vote", "a panic"),
            ("ERROR:root:panic: no vote", "a panic"),
            ("[Recovery] panic recovered:", "a panic"),
            (r#"{"panic":"runtime error: index out of range [3]"}"#, "a panic"),
            ("recovered: runtime error: makeslice: len out of range", "a panic"),
            ("recovered: runtime error: hash of unhashable type []int", "a panic"),
            ("terminated with reason: {assertEqual,[{module,log}]}", "a failed assertion"),
            (r#"{"c":"ASSERT","msg":"Invariant failure"}"#, "a failed assertion"),
            (r#"{"level": "PANIC", "msg": "no vote"}"#, "a panic"),
            (r"\u001B[31mAssertionError", "a failed assertion"),
            ("#033[31mAssertionError", "a failed assertion"),
            (r"Assertion \u0060n\u0027 failed", "a failed assertion"),
            ("log.c:7:9: runtime error: shift exponent 40", "a memory error"),
            ("http: panic serving 10.0.0.1:7: no vote", "a panic"),
            ("PANIC:  could not locate a valid checkpoint record", "a panic"),
            ("java.lang.OutOfMemoryError: Java heap space", "an exhausted heap or stack"),
            ("terminated by signal 11: Segmentation fault", "a memory error"),
            ("free(): invalid pointer", "a memory error"),
            ("munmap_chunk(): invalid pointer", "a memory error"),
            ("corrupted double-linked list (not small)", "a memory error"),
            (
                "Fatal glibc error: malloc assertion failure in sysmalloc: (old_top",
                "a memory error",
            ),
            ("Fatal glibc error: malloc.c:2599 (sysmalloc): assertion failed: (", "a memory error"),
            ("kv: malloc.c:2379: sysmalloc: Assertion `(old_top)' failed.", "a memory error"),
            ("==7==ERROR: AddressSanitizer: heap-use-after-free", "a memory error"),
        ] {
            let coloured = format!("\x1b[1;35m{}", message.replacen(':', "\x1b[0m:", 1));
            let stack = format!("in main\n{}\n", plain_text(&coloured));
            let record = serde_json::json!({ "stack": stack.replace("in ", "\x1b[1min ") });
            for line in [message.into(), format!("12:00:01 [n1] {message}"), record.to_string()] {
                assert_eq!(what(&line), Some(expected), "{line}");
            }
            assert_eq!(what(&coloured), Some(expected), "{coloured}");
        }
    }

    #[test]
    fn ordinary_lines_are_no_failure() {
        for line in [
            "assertions: on",
            "handling SIGSEGV",
            "restart_on_panic: yes",
            "  panic: false",
            "requests ok: 0, timeout: 0, panic: 0",
            "args: --log-level=panic",
            "12:00:01: runtime error: the peer is gone",
            "[WARN] Check failed: connection refused",
            "args: -XX:+HeapDumpOnOutOfMemoryError -XX:OnOutOfMemoryError=kill",
            "malloc(): Cannot allocate memory",
            "Warning: result_free(): supplied resource is closed",
            "[WARN] agent: health check failed: connection refused",
            "ConnectionError: the peer is gone",
            "    raise AssertionError('the message follows')",
        ] {
            assert_eq!(what(line), None, "{line}");
        }
    }
}
