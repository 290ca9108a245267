//! Finds what the runtime of a process printed when it crashed, and reduces it to a signature.
//!
//! `formats` has the reports of each runtime, and `signature` removes what differs between runs.
//! Signatures are parts of fingerprints, so that of a released format never changes. They only name
//! a crash: whether there was one follows from the status of the process. Only a restart policy
//! also asks the report, because a panic may end with an ordinary exit code.

mod detail;
mod formats;
mod signature;
#[cfg(test)]
mod tests;

use std::time::Duration;

use checker::nemesis::ProcessEnd;
use faultline_base::sanitize::shortened;

use self::formats::{FORMATS, Format, Severity, has_fatal_exception};

/// How long the shutdown after a failure may take, with its hooks and dumps.
const SHUTDOWN_MAX: Duration = Duration::from_secs(10);
/// How soon a process must end after an exception that it may have handled. Servers log those all
/// the time while their peers are gone.
const EXIT_AFTER_EXCEPTION_MAX: Duration = Duration::from_secs(2);
/// How many of the first and of the last headers of a format are tried, and how much is read after
/// each.
const CANDIDATES_MAX: usize = 100;
const REPORT_LINES_MAX: usize = 2_000;
/// A long excerpt has so many lines of its beginning, and of the end of the log. Python names the
/// exception last.
const FIRST_LINES: usize = 40;
const LAST_LINES: usize = 10;
const CHARS_MAX: usize = 400;

/// What the log of a process says about its end.
#[derive(Clone, Debug, Default)]
pub(super) struct Crash {
    pub(super) report: Option<CrashReport>,
    /// The end of the signature, where the report alone would be the same for many bugs.
    pub(super) detail: Option<String>,
    /// Whether the log shows a bug, such as a panic or a failed assertion. An ordinary uncaught
    /// exception is none: that is how a worker usually exits when it loses its database.
    pub(super) is_bug: bool,
}

/// The report of a runtime.
#[derive(Clone, Debug)]
pub(super) struct CrashReport {
    /// The assertion or exception, and the top frames: `KeyError in get < append < run`.
    pub(super) what: String,
    /// The log from the crash message on, safe to show.
    pub(super) lines: Vec<String>,
    /// Whether no process survives it, and this one has ended at once. Otherwise it may be that of
    /// a child, or have been handled.
    pub(super) is_fatal: bool,
}

/// The log of a process that has ended, and its most recent parts.
struct FinalLog<'a> {
    whole: &'a str,
    /// What was printed within [`SHUTDOWN_MAX`] before the end.
    shutdown: &'a str,
    /// What was printed within [`EXIT_AFTER_EXCEPTION_MAX`] before the end.
    last_moment: &'a str,
    /// The last line of standard error.
    last_error: &'a str,
    /// Whether its status is not 0. Otherwise it has handled any exception.
    has_failed: bool,
    /// After a failure that it could survive, a process exits or aborts. Any other signal has a
    /// cause of its own.
    has_ended_itself: bool,
}

impl Crash {
    /// Finds what explains the end of a process. `age` says how long before that end a line was
    /// printed, by its number from 1.
    pub(super) fn find(
        log: &str,
        last_error: &str,
        end: &ProcessEnd,
        age: &dyn Fn(usize) -> Duration,
    ) -> Self {
        let whole = &log.replace("\r\n", "\n");
        // Returns the end of the log that was printed within `limit` before the process ended.
        let since = |limit| {
            let lines = whole.split_inclusive('\n').zip(1..);
            let older = lines.take_while(|(_, number)| age(*number) > limit);
            &whole[older.map(|(line, _)| line.len()).sum::<usize>()..]
        };
        let log = FinalLog {
            whole,
            last_error,
            has_failed: *end != ProcessEnd::Exited(0),
            shutdown: since(SHUTDOWN_MAX),
            last_moment: since(EXIT_AFTER_EXCEPTION_MAX),
            has_ended_itself: end.signal().is_none() || end.is_abort(),
        };

        let reported = FORMATS.iter().find_map(|format| match format.severity {
            Severity::Fatal => Self::read(format, log.whole, log.last_moment.len(), log.has_failed),
            _ if !log.has_ended_itself => None,
            Severity::Failure | Severity::Uncaught => {
                Self::read(format, log.shutdown, 0, log.has_failed)
            }
            Severity::Exception => Self::read(format, log.last_moment, 0, log.has_failed),
        });
        reported.unwrap_or_else(|| Self {
            report: None,
            detail: detail::of_log(&log),
            // A JVM without memory may be unable to print frames.
            is_bug: log.has_ended_itself && log.has_failed && has_fatal_exception(log.last_moment),
        })
    }

    /// Finds a report of one format in a log. It is fatal only if it begins in the last
    /// `fatal_bytes` of the log.
    fn read(format: &Format, log: &str, fatal_bytes: usize, has_failed: bool) -> Option<Self> {
        let mut headers = Vec::from_iter(format.headers(log));
        if headers.len() > 2 * CANDIDATES_MAX {
            headers.drain(CANDIDATES_MAX..headers.len() - CANDIDATES_MAX);
        }
        if format.severity == Severity::Exception {
            headers.reverse();
        }
        headers.into_iter().find_map(|start| {
            let text = first_lines(&log[start..], REPORT_LINES_MAX);
            let what = shortened(&format.read(text)?, CHARS_MAX);
            let line_start = log[..start].rfind('\n').map_or(0, |end| end + 1);
            let lines = excerpt(&log[line_start..]);
            let is_fatal = log.len() - start <= fatal_bytes;
            let is_exception = matches!(format.severity, Severity::Uncaught | Severity::Exception);
            let is_bug = if is_exception { has_failed && has_fatal_exception(text) } else { true };
            Some(Self {
                report: Some(CrashReport { what, lines, is_fatal }),
                detail: detail::of_report(text),
                is_bug,
            })
        })
    }
}

fn first_lines(text: &str, count: usize) -> &str {
    &text[..text.split_inclusive('\n').take(count).map(str::len).sum()]
}

/// Returns the non-empty lines of a text, shortened. The middle of a long text is left out.
fn excerpt(text: &str) -> Vec<String> {
    let mut lines = Vec::from_iter(text.lines().filter(|line| !line.trim().is_empty()));
    if lines.len() > FIRST_LINES + LAST_LINES {
        lines.splice(FIRST_LINES..lines.len() - LAST_LINES, ["…"]);
    }
    lines.iter().map(|line| shortened(&line.replace('\t', "    "), CHARS_MAX)).collect()
}
