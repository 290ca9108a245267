//! Reads how a process ended: why, with which signature, and what to quote.
//!
//! `cause` gives the end one type, which all rules about exits ask. `failure` recognises the lines
//! that show a bug, also while a process lives, and `panic_stack` the stacks. `formats` has the
//! reports of each runtime, and `signature` removes what differs between runs. `detail`, `handler`
//! and `last_message` tell apart what those do not. Signatures are parts of fingerprints, so none
//! may change: known lines name them.

mod cause;
mod detail;
mod failure;
mod final_log;
mod formats;
mod handler;
mod last_message;
mod message;
mod panic_stack;
mod signature;
#[cfg(test)]
mod tests;

use std::time::Duration;

use checker::nemesis::{EndCause, ProcessEnd};
use checker::report::message::without_colours;
use faultline_base::sanitize::shortened;

pub use self::failure::{Failure, plain_text};
use self::final_log::FinalLog;
pub use self::final_log::{Outputs, Printed};
use self::formats::{FORMATS, Report, Severity};
pub use self::message::CrashMessage;
pub use self::panic_stack::{PanicStacks, is_frame};

/// A finding shows so many lines, and the first and last five of a longer quote.
const SHORT_QUOTE_LINES: usize = 11;
/// A very long quote has so many lines of its beginning, and of its end. Python names the exception
/// last.
const FIRST_LINES: usize = 40;
const LAST_LINES: usize = 10;
const CHARS_MAX: usize = 400;

/// What the log of a process says about its end.
#[derive(Clone, Debug, Default)]
pub struct Crash {
    /// None if the log was not read.
    pub cause: Option<EndCause>,
    /// The report of a runtime: the assertion or exception, and the top frames, as in
    /// `KeyError in get < append < run`.
    pub what: Option<String>,
    /// The end of the signature, where the report alone would be the same for many bugs.
    pub detail: Option<String>,
    /// The message and the frames as they were printed, safe to show. Empty if there are none.
    pub quote: Vec<String>,
    /// Whether no process survives the report, and this one has ended at once. Otherwise it may be
    /// that of a child, or have been handled.
    pub is_fatal: bool,
}

impl Crash {
    /// Finds what explains the end of a process. `age` says how long before that end a line of the
    /// log was printed, by its number from 1.
    pub fn find(
        log: &str,
        mut outputs: Outputs,
        end: &ProcessEnd,
        age: &dyn Fn(usize) -> Duration,
    ) -> Self {
        let text = without_colours(&log.replace("\r\n", "\n"));
        for line in outputs.errors.iter_mut().chain(&mut outputs.output) {
            line.text = without_colours(&line.text);
        }
        let log = FinalLog::new(&text, outputs, end, age);
        let report = find_report(&log);
        let cause = Some(cause::of(&log, report.as_ref()));

        let Some(report) = report else {
            let (detail, message) = detail::of_log(&log).unzip();
            let quote = quote(&message.unwrap_or_default(), 0);
            return Self { cause, detail, quote, ..Self::default() };
        };
        Self {
            cause,
            what: Some(shortened(&report.what, CHARS_MAX)),
            detail: detail::of_report(report.text),
            quote: quote(report.with_whole_first_line, report.lines_of_signature()),
            is_fatal: report.severity() == Severity::Fatal
                && report.bytes_to_end <= log.last_moment.len(),
        }
    }
}

/// Finds the report of the first format that has one in the part of the log where it counts.
fn find_report<'a>(log: &FinalLog<'a>) -> Option<Report<'a>> {
    FORMATS.iter().find_map(|format| match format.severity {
        Severity::Fatal => format.reports(log.whole).next(),
        _ if !log.has_ended_itself() => None,
        Severity::Failure | Severity::Uncaught => format.reports(log.shutdown).next(),
        Severity::Exception => format.reports(log.last_moment).next_back(),
    })
}

/// Returns the first lines of a text that are not empty, and at least the `needed` ones. What
/// follows a report, such as a dump of memory, is left out.
fn quote(text: &str, needed: usize) -> Vec<String> {
    let mut lines = Vec::new();
    for (place, line) in text.lines().enumerate().filter(|(_, line)| !line.trim().is_empty()) {
        if place >= needed && lines.len() >= SHORT_QUOTE_LINES {
            break;
        }
        lines.push(shortened(&line.replace('\t', "    "), CHARS_MAX));
    }
    if lines.len() > FIRST_LINES + LAST_LINES {
        lines.splice(FIRST_LINES..lines.len() - LAST_LINES, ["…".into()]);
    }
    lines
}
