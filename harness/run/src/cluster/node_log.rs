//! What a node prints: its log, and the last lines of it for messages.

use std::io::{BufRead, BufReader, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use anyhow::Context;
use checker::nemesis::{NodeLine, Note, ProcessEnd};
use faultline_base::recorder::{Line, Recorder, monotonic};
use faultline_base::run_directory::logs::{self, LineTimes, LogWriter};
use faultline_base::sanitize;
use faultline_os::crash::Crash;
use faultline_systems::System;

use super::log_matches::LogMatches;
use super::log_watch::LogWatches;
use super::recent_output::{RecentOutput, RecentOutputs};

/// The size limit of a log. Of the rest of the output, only the end is kept.
const LOG_BYTES_MAX: u64 = 8 * 1024 * 1024;
const END_BYTES_MAX: usize = 1024 * 1024;
/// The most bytes of a line of standard error. A longer one comes in pieces.
const LINE_BYTES_MAX: u64 = 64 * 1024;
/// How many lines of the log are shown when a node ends unexpectedly.
const LAST_LINES: usize = 10;
/// How much of the log is read for these lines, and shown of each.
const LAST_LINES_BYTES_MAX: u64 = 64 * 1024;
const LAST_LINE_CHARS_MAX: usize = 400;
/// How long the output of a process that has ended may stay open without a line.
const SILENCE_MAX: Duration = Duration::from_millis(500);
const POLL_INTERVAL: Duration = Duration::from_millis(2);

/// The last output of a node.
#[derive(Clone, Debug, Default)]
pub(crate) struct LastOutput {
    pub(super) log: PathBuf,
    pub(crate) lines: Vec<String>,
    pub(super) crash: Crash,
    /// When the process ended, on the clock of the run.
    pub(super) ended: Option<Duration>,
}

impl LastOutput {
    pub(super) fn read(log: &Path) -> Self {
        Self { log: log.into(), lines: tail(log, LAST_LINES), ..Self::default() }
    }

    /// Reads the output of a process that has just ended, in a run that began at `epoch`.
    pub(super) fn after_end(
        log: &Path,
        epoch: u64,
        end: &ProcessEnd,
        outputs: &RecentOutputs,
    ) -> Self {
        let now = monotonic().saturating_sub(epoch);
        let times = LineTimes::read(log);
        let printed = |line| times.as_ref().map_or(now, |times| times.of(line));
        let age = |line| Duration::from_nanos(now.saturating_sub(printed(line)));
        let text = outputs.without_allowed_lines(logs::read(log).unwrap_or_default());
        let crash = Crash::find(&text, outputs.read(), end, &age);
        Self { crash, ended: Some(Duration::from_nanos(now)), ..Self::read(log) }
    }

    /// Adds it to the evidence about a process.
    pub(crate) fn add_to(&self, line: NodeLine) -> NodeLine {
        let mut line = line.log(&self.lines);
        if let Some(ended) = self.ended {
            line = line.ended_ns(ended);
        }
        if let Some(detail) = &self.crash.detail {
            line = line.crash_detail(detail);
        }
        if let Some(cause) = self.crash.cause {
            line = line.end_cause(cause);
        }
        let Crash { what, quote, is_fatal, .. } = &self.crash;
        match what {
            Some(what) => line.crash(NodeLine::default().what(what).log(quote).fatal(*is_fatal)),
            None if quote.is_empty() => line,
            None => line.crash_detail_log(quote),
        }
    }
}

impl std::fmt::Display for LastOutput {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let log = sanitize::line(&self.log.display());
        if self.lines.is_empty() {
            return writeln!(f, "The process printed nothing (log: {log}).");
        }
        writeln!(f, "The process printed (log: {log}):")?;
        let lines = if self.crash.what.is_some() { &self.crash.quote } else { &self.lines };
        lines.iter().try_for_each(|line| writeln!(f, "  {line}"))
    }
}

/// Who is shown the lines that one start of a node prints.
pub(super) struct Listeners<'a> {
    pub(super) system: &'a Arc<dyn System>,
    pub(super) watches: &'a LogWatches,
    pub(super) recorder: Option<&'a Arc<Recorder>>,
    pub(super) node: &'a str,
    pub(super) incarnation: u64,
}

/// The thread that copies one output of a program.
pub(super) struct Copier {
    thread: JoinHandle<()>,
    /// Whether it has read lines that it has not yet copied.
    is_busy: Arc<AtomicBool>,
}

/// Waits for the last lines of a program that has ended, because they may show a crash. A process
/// outside the node may have got hold of the pipes, so a thread that only waits is given up.
pub(super) fn await_last_lines(copiers: &[Copier]) {
    let patience = Instant::now() + SILENCE_MAX;
    for Copier { thread, is_busy } in copiers {
        while !thread.is_finished() && (Instant::now() < patience || is_busy.load(Ordering::SeqCst))
        {
            std::thread::sleep(POLL_INTERVAL);
        }
    }
}

/// Copies both outputs of a program into its log, and shows the system every line.
pub(super) fn follow_output(
    stdout: impl Read + Send + 'static,
    stderr: impl Read + Send + 'static,
    log: &Path,
    epoch: u64,
    listeners: Listeners<'_>,
    outputs: RecentOutputs,
) -> anyhow::Result<Vec<Copier>> {
    let Listeners { system, watches, recorder, node, incarnation } = listeners;
    outputs.system.get_or_init(|| system.clone());
    // A sidecar that is restarted alone continues its log.
    let file = LogWriter::append(log, epoch, LOG_BYTES_MAX)
        .with_context(|| format!("cannot write {}", log.display()))?;
    let log = Arc::new(Mutex::new(file.keeping_end(END_BYTES_MAX)));

    /// Shows a line to the system. Returns whether the system has taken it, so it is not logged.
    type Take = fn(&dyn System, &str, u64, &[u8]) -> bool;
    // Starts a thread that copies one of the outputs.
    let copy = |source: Box<dyn Read + Send>, line_bytes_max, recent: RecentOutput, take: Take| {
        let log = log.clone();
        let system = system.clone();
        let node = node.to_string();
        let watches = watches.clone();
        let recorder = recorder.cloned();
        let is_busy = Arc::new(AtomicBool::new(false));
        let own_state = is_busy.clone();
        let thread = std::thread::Builder::new().name("log".into()).spawn(move || {
            // A line that nobody reads may be the violation, so such a run must not pass.
            let _unread = scopeguard::guard_on_unwind((), |()| {
                if let Some(recorder) = &recorder {
                    recorder.record_problem(&format!("the log of {node} was not read to its end"));
                }
            });
            let mut matches = LogMatches::default();
            let mut record = |note: Note, value: NodeLine| {
                let line = Line::note(note, value.incarnation(incarnation));
                let line = Line { node: Some(node.clone()), ..line };
                recorder.as_ref().map_or(Duration::ZERO, |recorder| recorder.record(line))
            };
            let take = |line: &[u8]| {
                watches.printed(&node, line);
                let is_taken = take(&*system, &node, incarnation, line);
                if !is_taken {
                    let text = String::from_utf8_lossy(line);
                    let rule = |text: &str| system.log_rule(text);
                    let now = Duration::from_nanos(monotonic());
                    recent.add(line, matches.read(text.trim_end(), now, rule, &mut record));
                }
                is_taken
            };
            copy_lines(source, line_bytes_max, &log, &own_state, take);
        });
        thread.map(|thread| Copier { thread, is_busy })
    };

    let errors = copy(
        Box::new(stderr),
        LINE_BYTES_MAX,
        outputs.errors,
        |system, node, incarnation, line| system.printed(node, incarnation, line),
    )?;
    let longest = system.line_bytes_max();
    let output =
        copy(Box::new(stdout), longest, outputs.output, |system, node, incarnation, line| {
            system.wrote(node, incarnation, line)
        })?;
    Ok(vec![errors, output])
}

/// Copies lines to the log, except those that `take` accepts. Goes on reading when the log is full,
/// because a full pipe would block the node.
fn copy_lines(
    source: impl Read,
    line_bytes_max: u64,
    log: &Mutex<LogWriter>,
    is_busy: &AtomicBool,
    mut take: impl FnMut(&[u8]) -> bool,
) {
    let mut reader = BufReader::new(source);
    let mut line = Vec::new();
    // A long line is read in pieces, so that a node without line ends does not fill our memory.
    while let Ok(1..) = (&mut reader).take(line_bytes_max).read_until(b'\n', &mut line) {
        is_busy.store(true, Ordering::SeqCst);
        if !take(&line) {
            log.lock().expect("no thread panics while it logs").write(&line);
        }
        line.clear();
        is_busy.store(reader.buffer().contains(&b'\n'), Ordering::SeqCst);
    }
}

/// Returns the last lines of a log, safe to show and each of bounded length.
pub(super) fn tail(log: &Path, count: usize) -> Vec<String> {
    let read = || -> std::io::Result<Vec<u8>> {
        let mut file = std::fs::File::open(log)?;
        let length = file.metadata()?.len();
        file.seek(SeekFrom::Start(length.saturating_sub(LAST_LINES_BYTES_MAX)))?;
        let mut bytes = Vec::new();
        file.take(LAST_LINES_BYTES_MAX).read_to_end(&mut bytes)?;
        Ok(bytes)
    };
    let bytes = read().unwrap_or_default();
    let text = String::from_utf8_lossy(&bytes);
    let lines: Vec<_> = text.lines().collect();
    let last = &lines[lines.len().saturating_sub(count)..];
    last.iter().map(|line| sanitize::shortened(line, LAST_LINE_CHARS_MAX)).collect()
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    #[test]
    fn slow_thread_copies_the_last_lines_although_the_pipe_stays_open() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("n1.log");
        let log = Mutex::new(LogWriter::append(&path, 0, LOG_BYTES_MAX).unwrap());
        let (source, mut pipe) = std::io::pipe().unwrap();
        pipe.write_all(b"Traceback\nAssertionError\n").unwrap();

        let (taken, lines) = std::sync::mpsc::channel();
        let is_busy = Arc::new(AtomicBool::new(false));
        let own_state = is_busy.clone();
        let thread = std::thread::spawn(move || {
            copy_lines(source, LINE_BYTES_MAX, &log, &own_state, |line| {
                std::thread::sleep(2 * SILENCE_MAX);
                taken.send(line.to_vec()).is_ok()
            });
        });
        assert_eq!(lines.recv().unwrap(), b"Traceback\n");
        await_last_lines(&[Copier { thread, is_busy }]);
        assert_eq!(lines.try_recv().unwrap(), b"AssertionError\n");
    }
}
