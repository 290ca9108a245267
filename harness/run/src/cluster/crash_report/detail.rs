//! The detail of a signature, which distinguishes crashes that the rest of it does not.
//!
//! It follows the signature that 2852b448 wrote, so the known lines of that release still match.

use checker::report::message::{self, masked};
use faultline_base::sanitize::shortened;

use super::formats::{node_frames, rust_frames};
use super::signature::{Frames, message, pattern, source};
use super::{FinalLog, REPORT_LINES_MAX, first_lines};

const CHARS_MAX: usize = 400;

/// Returns the position of a Rust panic without frames, as in `src/log/mod.rs:12:43`. Nothing else
/// distinguishes two `unwrap`s. Frames are better, because they survive an edit of the file.
pub(super) fn of_report(report: &str) -> Option<String> {
    let header = pattern!(r"\Athread '.*?' (?:\(\d+\) )?panicked at (?:'.*', )?(.*:\d+:\d+)");
    let position = header.captures(report)?.get(1)?.as_str();
    if rust_frames(report).names_a_function() {
        return None;
    }
    if !position.starts_with('/') {
        return Some(for_known_line(position));
    }
    // The beginning of an absolute path depends on where the program was built.
    let slash = position.rfind("/src/").or_else(|| position.rfind('/'))?;
    Some(for_known_line(&position[slash + 1..]))
}

/// Describes a crash whose log has none of the `FORMATS`.
pub(super) fn of_log(log: &FinalLog<'_>) -> Option<String> {
    let detail = if log.has_ended_itself {
        glog_fatal(log.shutdown)
            .or_else(|| glog_signal(log.shutdown))
            .or_else(|| node_error(log.last_moment))
            .or_else(|| last_line(log))
    } else {
        // A signal such as SIGSEGV comes unannounced, so the last line would differ in each run.
        glog_signal(log.shutdown)
    };
    Some(for_known_line(&detail?))
}

/// Reads a failed `CHECK` or a `LOG(FATAL)` of glog. Abseil and klog have the same header. Only
/// the line number distinguishes two `CHECK(ok)` in one function.
fn glog_fatal(log: &str) -> Option<String> {
    let header = pattern!(r"^F\d{4,8} [\d:.]+ +\d+ (\S+):(\d+)\] (.*)").captures(log)?;
    let without_operands = pattern!(r" \([^()]* vs\. [^()]*\)").replace(&header[3], "");
    let what = format!("{}:{}: {}", source(&header[1]), &header[2], masked(&without_operands));
    let frames = glog_frames(&log[header.get(0)?.start()..]).unwrap_or_default();
    Some(frames.signature(&what))
}

/// Reads the backtrace of glog's signal handler.
fn glog_signal(log: &str) -> Option<String> {
    let header = pattern!(r"^\*\*\* SIG[A-Z]+ .*received ").find(log)?;
    let frames = glog_frames(&log[header.start()..])?;
    if !frames.names_a_function() {
        return None;
    }
    Some(frames.signature(""))
}

fn glog_frames(report: &str) -> Option<Frames> {
    let frame = pattern!(r"^ +@ +0x[0-9a-f]+ +(?:\d+ +)?(?:\(anonymous namespace\)::)?(.*)");
    let runtime = pattern!(r" (?:(?:google|absl|std)::|_|(?:abort|raise|gsignal|pthread_kill)\b)");
    Frames::read(first_lines(report, REPORT_LINES_MAX), frame, runtime)
}

/// Reads whatever a Node.js program has thrown. Its last line is only the version of Node.js.
fn node_error(log: &str) -> Option<String> {
    let footer = pattern!(r"^Node\.js v\d").find(log)?;
    // The error follows the marker below the statement that threw it.
    let marker = pattern!(r"^[ \t]*\^+$").find_iter(&log[..footer.start()]).last()?;
    let report = log[marker.end()..].trim_start();
    let what = message(report.lines().next()?);
    Some(node_frames(report).unwrap_or_default().signature(&what))
}

/// Returns the last line of standard error, and that of the log if it is another. Either may be the
/// reason, because C and Python hold back their standard output until they exit.
fn last_line(log: &FinalLog<'_>) -> Option<String> {
    // Some loggers of Go add their frames to a fatal message, and `go run` adds the status.
    let messages = pattern!(r"^\S+\n\t.*:\d+$|^exit status \d+$").replace_all(log.last_moment, "");
    let has_words = |line: &String| line.contains(char::is_alphabetic);
    let of_errors = messages.lines().rfind(|line| line.trim_end() == log.last_error).map(masked);
    let of_log = messages.lines().map(masked).rfind(has_words);

    // A line that the process has survived before, as of a request, does not say why it ended.
    let recent = Vec::from_iter(log.whole.lines().rev().take(REPORT_LINES_MAX).map(masked));
    let is_new = |line: &String| recent.iter().filter(|other| *other == line).count() <= 1;
    let candidates = of_errors.filter(has_words).into_iter().chain(of_log);
    let mut lines = Vec::from_iter(candidates.filter(is_new));
    lines.dedup();
    if lines.is_empty() { None } else { Some(lines.join(" / ")) }
}

/// Prepares a detail for a list of known failures.
fn for_known_line(text: &str) -> String {
    shortened(&message::for_known_line(text), CHARS_MAX)
}
