//! Decides why a process ended, from its status and its log.

use checker::nemesis::{EndCause, reports_memory_error};

use super::final_log::FinalLog;
use super::formats::{Report, Severity};
use super::handler::backtraces;
use super::signature::pattern;

/// A runtime may sum up in its last lines what it has reported long before.
const LAST_LINES: usize = 10;
/// A report says within so many lines what has happened.
const REPORT_LINES: usize = 40;
/// `report` is the one that names the crash.
pub(super) fn of(log: &FinalLog<'_>, report: Option<&Report<'_>>) -> EndCause {
    let by_log = if has_memory_error(log, report) {
        EndCause::MemoryError
    } else if report.is_some_and(|it| matches!(it.severity(), Severity::Fatal | Severity::Failure))
    {
        EndCause::Panic
    } else {
        EndCause::Deliberate
    };
    // A process that exits with 0, or is killed, did not end of a failure that it has logged.
    let logged = log.outputs.failure.filter(|_| log.has_ended_itself() && !log.end.is_success());
    by_log.max(EndCause::of_status(log.end)).max(logged.unwrap_or(EndCause::Deliberate))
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
