//! Finds what the runtime of a process printed when it crashed, and reduces it to a signature.
//!
//! `formats` has the reports of each runtime, and `signature` removes what differs between runs.
//! Signatures are parts of fingerprints, so that of a released format never changes. They only name
//! a crash: whether there was one follows from the status of the process. Only a restart policy
//! also asks the report, because a panic may end with an ordinary exit code.

mod formats;
mod signature;
#[cfg(test)]
mod tests;

use std::time::Duration;

use checker::nemesis::ProcessEnd;
use faultline_base::sanitize::shortened;

use self::formats::{FORMATS, Format, Severity};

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

/// What a process printed about its crash.
#[derive(Clone, Debug)]
pub(super) struct CrashReport {
    /// The assertion or exception, and the top frames: `KeyError in get < append < run`.
    pub(super) what: String,
    /// The log from the crash message on, safe to show.
    pub(super) lines: Vec<String>,
    /// Whether no process survives it, and this one has ended at once. Otherwise it may be that of
    /// a child, or have been handled.
    pub(super) is_fatal: bool,
    /// Whether it is an exception, and not a panic, a failed assertion or a sanitizer's report.
    pub(super) is_exception: bool,
}

impl CrashReport {
    /// Finds the report that explains the end of a process. `age` says how long before that end a
    /// line was printed, by its number from 1.
    pub(super) fn find(
        log: &str,
        end: &ProcessEnd,
        age: &dyn Fn(usize) -> Duration,
    ) -> Option<Self> {
        let log = &log.replace("\r\n", "\n");
        let since = |limit| {
            let older = log.split_inclusive('\n').zip(1..).take_while(|it| age(it.1) > limit);
            &log[older.map(|(line, _)| line.len()).sum::<usize>()..]
        };
        // After a failure that it could survive, a process ends itself. Any other signal has a
        // cause of its own.
        let has_given_up = end.signal().is_none() || end.is_abort();
        let [shutdown, last_moment] = [SHUTDOWN_MAX, EXIT_AFTER_EXCEPTION_MAX].map(since);
        FORMATS.iter().find_map(|format| match format.severity {
            Severity::Fatal => Self::read(format, log, last_moment.len()),
            _ if !has_given_up => None,
            Severity::Failure | Severity::Uncaught => Self::read(format, shutdown, 0),
            Severity::Exception => Self::read(format, last_moment, 0),
        })
    }

    /// A report is fatal only if it begins in the last `fatal_bytes` of the log.
    fn read(format: &Format, log: &str, fatal_bytes: usize) -> Option<Self> {
        let mut headers = Vec::from_iter(format.headers(log));
        if headers.len() > 2 * CANDIDATES_MAX {
            headers.drain(CANDIDATES_MAX..headers.len() - CANDIDATES_MAX);
        }
        if format.severity == Severity::Exception {
            headers.reverse();
        }
        headers.into_iter().find_map(|start| {
            let what = format.read(first_lines(&log[start..], REPORT_LINES_MAX))?;
            let lines = excerpt(&log[log[..start].rfind('\n').map_or(0, |end| end + 1)..]);
            let is_fatal = log.len() - start <= fatal_bytes;
            let is_exception = matches!(format.severity, Severity::Uncaught | Severity::Exception);
            Some(Self { what: shortened(&what, CHARS_MAX), lines, is_fatal, is_exception })
        })
    }
}

fn first_lines(text: &str, count: usize) -> &str {
    &text[..text.split_inclusive('\n').take(count).map(str::len).sum()]
}

fn excerpt(text: &str) -> Vec<String> {
    let mut lines = Vec::from_iter(text.lines().filter(|line| !line.trim().is_empty()));
    if lines.len() > FIRST_LINES + LAST_LINES {
        lines.splice(FIRST_LINES..lines.len() - LAST_LINES, ["…"]);
    }
    lines.iter().map(|line| shortened(&line.replace('\t', "    "), CHARS_MAX)).collect()
}
