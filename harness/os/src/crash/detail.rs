//! The detail of a signature, which distinguishes crashes that the rest of it does not.
//!
//! It comes last in a signature, so that a known line without it still matches.

use checker::report::BETWEEN_LINES;
use checker::report::message::masked;

use super::final_log::{FinalLog, first_lines};
use super::formats::{REPORT_LINES_MAX, glog_frame, node_frames, rust_frames};
use super::signature::{Frames, for_known_line, message, pattern, short_position, source};
use super::{handler, last_message};

/// Returns the position of a Rust panic without frames, as in `src/log/mod.rs:12:43`. Nothing else
/// distinguishes two `unwrap`s. Frames are better, because they survive an edit of the file.
pub(super) fn of_report(report: &str) -> Option<String> {
    let header = pattern!(r"\Athread '.*?' (?:\(\d+\) )?panicked at (?:'.*', )?(.*:\d+:\d+)");
    let position = header.captures(report)?.get(1)?.as_str();
    if rust_frames(report).names_a_function() {
        return None;
    }
    short_position(position)
}

/// Describes a crash whose log has none of the `FORMATS`. Returns the detail, and the text from its
/// message on.
pub(super) fn of_log(log: &FinalLog<'_>) -> Option<(String, String)> {
    let report = if log.has_ended_itself() {
        glog_fatal(log.shutdown)
            .or_else(|| glog_signal(log.shutdown))
            .or_else(|| node_error(log.last_moment))
    } else {
        glog_signal(log.shutdown)
    };
    match report {
        Some((detail, text)) => Some((for_known_line(&detail), text.into())),
        None => without_symbols(log).or_else(|| last_message::read(log)),
    }
}

/// Reads the backtrace of a signal handler that names no function.
fn without_symbols(log: &FinalLog<'_>) -> Option<(String, String)> {
    let backtrace = handler::backtraces(log.shutdown).into_iter().next()?;
    let mut lines = vec![for_known_line(&backtrace.offsets()?)];
    lines.extend(last_message::last_lines(log));
    Some((lines.join(BETWEEN_LINES), first_lines(backtrace.text, REPORT_LINES_MAX).into()))
}

/// Reads a failed `CHECK` or a `LOG(FATAL)` of glog. Abseil and klog have the same header. Only
/// the line number distinguishes two `CHECK(ok)` in one function.
fn glog_fatal(log: &str) -> Option<(String, &str)> {
    let header = pattern!(r"^F\d{4,8} [\d:.]+ +\d+ (\S+):(\d+)\] (.*)").captures(log)?;
    let without_operands = pattern!(r" \([^()]* vs\. [^()]*\)").replace(&header[3], "");
    let what = format!("{}:{}: {}", source(&header[1]), &header[2], masked(&without_operands));
    let report = &log[header.get(0)?.start()..];
    Some((glog_frames(report).unwrap_or_default().signature(&what), report))
}

/// Reads the backtrace of glog's signal handler.
fn glog_signal(log: &str) -> Option<(String, &str)> {
    let header = pattern!(r"^\*\*\* SIG[A-Z]+ .*received ").find(log)?;
    let report = &log[header.start()..];
    let frames = glog_frames(report)?;
    if !frames.names_a_function() {
        return None;
    }
    Some((frames.signature(""), report))
}

fn glog_frames(report: &str) -> Option<Frames> {
    let runtime = pattern!(r" (?:(?:google|absl|std)::|_|(?:abort|raise|gsignal|pthread_kill)\b)");
    Frames::read(first_lines(report, REPORT_LINES_MAX), glog_frame(), runtime)
}

/// Reads whatever a Node.js program has thrown. Its last line is only the version of Node.js.
fn node_error(log: &str) -> Option<(String, &str)> {
    let footer = pattern!(r"^Node\.js v\d").find(log)?;
    // The error follows the marker below the statement that threw it.
    let marker = pattern!(r"^[ \t]*\^+$").find_iter(&log[..footer.start()]).last()?;
    let report = log[marker.end()..].trim_start();
    let what = message(report.lines().next()?);
    Some((node_frames(report).unwrap_or_default().signature(&what), report))
}
