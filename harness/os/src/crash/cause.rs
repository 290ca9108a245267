//! Decides why a process ended, from its status and its log.

use checker::nemesis::{EndCause, reports_memory_error};

use super::final_log::{FinalLog, PAUSE_MAX, Printed};
use super::formats::{Report, Severity};
use super::handler::backtraces;
use super::signature::pattern;

/// A runtime may sum up in its last lines what it has reported long before.
const LAST_LINES: usize = 10;
/// A report says within so many lines what has happened.
const REPORT_LINES: usize = 40;
const TRACEBACK: &str = "Traceback (most recent call last):";

/// `report` is the one that names the crash.
pub(super) fn of(log: &FinalLog<'_>, report: Option<&Report<'_>>) -> EndCause {
    let by_log = if has_memory_error(log, report) {
        EndCause::MemoryError
    } else if has_panicked(log, report) {
        EndCause::Panic
    } else {
        EndCause::Deliberate
    };
    by_log.max(EndCause::of_status(log.end))
}

fn has_memory_error(log: &FinalLog<'_>, report: Option<&Report<'_>>) -> bool {
    let of_report = report.map_or("", |report| report.with_whole_first_line).lines();
    let mut lines = of_report.take(REPORT_LINES).chain(log.whole.lines().rev().take(LAST_LINES));
    report.is_some_and(Report::is_about_memory)
        || lines.any(reports_memory_error)
        || has_handled_memory_error(log)
}

/// Whether a handler of the program has caught SIGSEGV or SIGFPE, so that the status does not show
/// it. The name of a signal needs a backtrace, because a server may also say that it handles it.
fn has_handled_memory_error(log: &FinalLog<'_>) -> bool {
    let signal = pattern!(r"(?i-u)segmentation fault|sig(?:segv|fpe)|signal:? (?:8|11)\b");
    let has_backtrace = backtraces(log.whole).iter().any(|it| signal.is_match(it.signal));
    // These are the words of libc for SIGSEGV.
    let says_so_at_the_end = pattern!(r"Segmentation fault\b").is_match(log.last_moment);
    has_backtrace || says_so_at_the_end && !log.end.is_orderly_shutdown()
}

fn has_panicked(log: &FinalLog<'_>, report: Option<&Report<'_>>) -> bool {
    // A process that exits with 0 has handled any exception.
    let has_failed = log.has_ended_itself() && !log.end.is_success();
    let Some(report) = report else {
        // A handler may print an exception in its own way, and a JVM without memory has no frames.
        return has_failed && ends_with_fatal_exception(log);
    };
    match report.severity() {
        Severity::Fatal | Severity::Failure => true,
        Severity::Uncaught => has_failed && is_fatal_exception(report.text),
        Severity::Exception => {
            has_failed && is_fatal_exception(report.text) && ends_with_fatal_exception(log)
        }
    }
}

/// Whether the process has logged a fatal exception at its end, and has not handled it. It has, if
/// it went on: after a pause, it printed something new, such as the real reason for its exit.
fn ends_with_fatal_exception(log: &FinalLog<'_>) -> bool {
    let Some(place) = log.last_lines.iter().rposition(|line| is_fatal_exception(&line.text)) else {
        return false;
    };
    let (earlier, rest) = log.last_lines.split_at(place);
    let after_pause = rest.partition_point(|line| rest[0].age <= line.age + PAUSE_MAX);
    let went_on = log.has_news_in_last(rest.len() - after_pause);
    // The runtime or its handler says so if nothing has caught it. A shutdown may still follow.
    let uncaught = pattern!(r"^Exception in thread |^Node\.js v\d|(?i-u:uncaught)");
    uncaught.is_match(log.last_moment) || ends_with_uncaught_traceback(log, earlier) || !went_on
}

/// Whether Python itself has printed the last traceback in these lines. That begins at the top of
/// the main module, and has no heading. A program that logs an exception gives it one.
fn ends_with_uncaught_traceback(log: &FinalLog<'_>, lines: &[Printed]) -> bool {
    let Some(start) = lines.iter().rposition(|line| line.text == TRACEBACK) else { return false };
    let outermost = lines.get(start + 1).map_or("", |frame| &frame.text);
    let begins_at_top = pattern!(r", in (?:<module>|_run_module_as_main)$").is_match(outermost);
    let has_heading = lines[..start].last().is_some_and(|before| {
        let is_routine = log.count(&before.text) > log.count(TRACEBACK);
        before.age <= lines[start].age + PAUSE_MAX && !is_routine
    });
    begins_at_top && !has_heading
}

/// Whether a text has an exception with which no program exits on purpose: a failed assertion, or
/// a JVM without memory or stack.
fn is_fatal_exception(text: &str) -> bool {
    let header = pattern!(
        r#"(?x) ^(?:Exception\ in\ thread\ ".*"\ |Exception:\ |Caused\ by:\ |\ +\|\ )?
                (?:java\.lang\.)?(?:AssertionError|OutOfMemoryError|StackOverflowError)\b
              | ERR_ASSERTION"#
    );
    header.is_match(text)
}
