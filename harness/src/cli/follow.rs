//! `faultline check --follow PATH`: checks a history while it is being written.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{IsTerminal, Read};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context, bail};
use checker::analysis::{Judgement, Settings};
use checker::encoding::decode_to_string;
use checker::history::{Event, EventType, Process};
use checker::input::located;
use checker::online::{self, Checker};
use checker::report::CheckReport;
use checker::timeline::plan::{RunPlan, read_run_json};
use checker::verdict::OutcomeCounts;
use faultline_base::console::err;
use faultline_spec::objects;
use indicatif::{ProgressBar, ProgressDrawTarget};

/// How often to look for new lines.
const POLL: Duration = Duration::from_millis(100);
/// How often to print the progress.
const PROGRESS: Duration = Duration::from_secs(3);
/// How much to read at a time.
const READ_BYTES: usize = 1 << 20;

/// The result of following a history.
pub(super) enum FollowOutcome {
    /// The first violation was found. The verdict contains nothing else.
    Violation(Box<Judgement>),
    /// The history is complete, or the user pressed Ctrl-C. Now all of it must be checked.
    CheckAll,
}

/// Follows the history at `path`, which may be a run directory, until its end, its first violation,
/// or Ctrl-C.
pub(super) fn follow(path: &Path, options: &Settings) -> anyhow::Result<FollowOutcome> {
    let history = if path.is_dir() { &path.join("history.jsonl") } else { path };
    if located(history).extension().is_some_and(|name| name == "gz") {
        return Ok(FollowOutcome::CheckAll); // Only a finished run is compressed.
    }
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(async {
        let mut follower = Follower::open(path, options)?;
        loop {
            if let Some(ending) = follower.catch_up()? {
                return Ok(ending);
            }
            follower.progress();
            tokio::select! {
                () = tokio::time::sleep(POLL) => {}
                _ = tokio::signal::ctrl_c() => {
                    follower.print("interrupted: checking the history so far");
                    return Ok(FollowOutcome::CheckAll);
                }
            }
        }
    })
}

struct Follower {
    /// Whether events are checked as they come.
    is_checking: bool,
    /// The history file or the run directory.
    path: PathBuf,
    settings: Settings,
    lines: Lines,
    checker: Checker,
    /// The keys for which the user was notified that they are not followed.
    reported: BTreeSet<String>,
    /// The time of the last event, in nanoseconds.
    time: u64,
    /// The outcomes of client operations so far.
    counts: BTreeMap<String, OutcomeCounts>,
    bar: ProgressBar,
    /// When the progress was last printed.
    shown: Instant,
}

impl Follower {
    fn open(path: &Path, options: &Settings) -> anyhow::Result<Self> {
        let (checker, settings, history) = if path.is_dir() {
            let plan: RunPlan = read_run_json(path).map_err(|reason| {
                anyhow::anyhow!("{}: {reason}", path.join("run.json").display())
            })?;
            let settings = objects::with_object(path, options)?;
            let checker = Checker::of_run(&plan, &path.join("trace"), &settings);
            (checker.map_err(anyhow::Error::msg)?, settings, path.join("history.jsonl"))
        } else {
            let checker = Checker::new(options.model.as_slice(), options);
            (checker, options.clone(), path.to_path_buf())
        };
        Ok(Self {
            is_checking: true,
            path: path.into(),
            settings,
            lines: Lines::open(history, options.input_limits.line_bytes)?,
            checker,
            reported: BTreeSet::new(),
            time: 0,
            counts: BTreeMap::new(),
            bar: ProgressBar::with_draw_target(None, ProgressDrawTarget::stderr()),
            shown: Instant::now(),
        })
    }

    /// Checks everything that has been written since the last call.
    fn catch_up(&mut self) -> anyhow::Result<Option<FollowOutcome>> {
        while let Some(event) = self.lines.next()? {
            let is_end = event.f == "phase" && event.value["phase"] == "end";
            self.time = event.time;
            self.count(&event);
            let taken = if self.is_checking { self.checker.push(&event) } else { Ok(None) };
            if let Some(report) = taken.map_err(|wrong| self.lines.error(&wrong.reason))?
                && let Some(outcome) = self.violation_outcome(report)
            {
                return Ok(Some(outcome));
            }
            if is_end {
                self.bar.finish_and_clear();
                return Ok(Some(FollowOutcome::CheckAll));
            }
        }
        let report = if self.is_checking { self.checker.look()? } else { None };
        Ok(report.and_then(|report| self.violation_outcome(report)))
    }

    fn count(&mut self, event: &Event) {
        if event.process == Process::Nemesis {
            return;
        }
        let counts = self.counts.entry(event.f.clone()).or_default();
        match event.event_type {
            EventType::Invoke => {}
            EventType::Ok => counts.ok += 1,
            EventType::Fail => counts.fail += 1,
            EventType::Info => counts.info += 1,
        }
    }

    /// Prints the progress every few seconds, and each key that is not followed.
    fn progress(&mut self) {
        self.bar.tick();
        if self.shown.elapsed() < PROGRESS {
            return;
        }
        self.shown = Instant::now();
        let followed = self.checker.followed();
        for (key, reason) in &followed.left {
            if self.reported.insert(key.clone()) {
                let message =
                    format!("{key} is not checked online: {reason}; it will be checked at the end");
                self.print(&message);
            }
        }
        let mut line =
            format!("followed to {:.1} s: {} lines", self.time as f64 / 1e9, self.lines.count);
        if followed.keys > 0 {
            let keys = followed.keys;
            let live = self.checker.live();
            line += &format!(", {keys} keys, {live} values still possible");
        }
        line += "; no violation so far";
        if std::io::stderr().is_terminal() { self.bar.set_message(line) } else { self.print(&line) }
    }

    fn print(&self, line: &str) {
        self.bar.suspend(|| err!("faultline: {line}"));
    }

    /// Builds the verdict of a history that was followed up to its first violation. If the check of
    /// the whole history refutes that, no more events are checked.
    fn violation_outcome(&mut self, report: CheckReport) -> Option<FollowOutcome> {
        let Some(mut check) = online::confirm(report, &self.path, &self.settings) else {
            self.print(
                "this history cannot be interpreted event by event; it will be checked when it \
                 ends",
            );
            self.is_checking = false;
            return None;
        };
        self.bar.finish_and_clear();
        check.detail = format!("followed up to line {}: {}", self.lines.count, check.detail);
        let operations = self.counts.clone();
        let mut verdict = Judgement::of_checks(vec![check]);
        verdict.operations = operations;
        Some(FollowOutcome::Violation(Box::new(verdict)))
    }
}

/// The complete lines of a file that grows.
struct Lines {
    path: PathBuf,
    file: File,
    /// The bytes that have been read. The first `taken` have been returned as lines.
    buffer: Vec<u8>,
    taken: usize,
    /// How many bytes after `taken` are known to hold no newline.
    searched: usize,
    /// The number of lines that have been returned.
    count: usize,
    line_bytes_max: u64,
}

impl Lines {
    fn open(path: PathBuf, line_bytes_max: u64) -> anyhow::Result<Self> {
        let context = || format!("cannot read {}", path.display());
        if !std::fs::metadata(&path).with_context(context)?.is_file() {
            bail!("{}: only a regular file can be followed", path.display());
        }
        let file = File::open(&path).with_context(context)?;
        let buffer = Vec::new();
        Ok(Self { path, file, buffer, taken: 0, searched: 0, count: 0, line_bytes_max })
    }

    /// Returns the next event; nothing while its line is incomplete.
    fn next(&mut self) -> anyhow::Result<Option<Event>> {
        loop {
            let rest = &self.buffer[self.taken..];
            let newline = rest[self.searched..].iter().position(|byte| *byte == b'\n');
            let Some(end) = newline.map(|at| self.searched + at) else {
                self.searched = rest.len();
                if self.read_more()? {
                    continue;
                }
                return Ok(None);
            };
            let line = &rest[..end];
            self.count += 1;
            // Only the first line can have a byte order mark.
            let decoded = if self.count == 1 { Some(decode_to_string(line)) } else { None };
            let decoded = decoded.transpose().with_context(|| self.path.display().to_string())?;
            let line = decoded.as_ref().map_or(line, String::as_bytes);
            let is_blank = line.trim_ascii().is_empty();
            // Advance before an error is returned, so that no line is read twice.
            let event = if is_blank { Ok(None) } else { Event::parse(line).map(Some) };
            self.taken += end + 1;
            self.searched = 0;
            match event {
                Ok(None) => {}
                Ok(event) => return Ok(event),
                Err(error) => {
                    let reason =
                        format!("not a history event: {error}; --follow reads JSON lines in UTF-8");
                    return Err(self.error(&reason));
                }
            }
        }
    }

    /// Reads more, and returns whether there was anything.
    fn read_more(&mut self) -> anyhow::Result<bool> {
        self.buffer.drain(..self.taken);
        self.taken = 0;
        // What remains is a single incomplete line.
        if self.buffer.len() as u64 > self.line_bytes_max {
            let line = self.count + 1;
            let path = self.path.display();
            let max = self.line_bytes_max;
            bail!("{path}: line {line} is longer than {max} bytes; --max-line sets the limit");
        }
        let context = || format!("cannot read {}", self.path.display());
        // A line that is too long must not end within this part, or it would pass unseen.
        let room = self.line_bytes_max.saturating_add(1) - self.buffer.len() as u64;
        let mut part = (&self.file).take(room.min(READ_BYTES as u64));
        let read = part.read_to_end(&mut self.buffer).with_context(context)?;
        if read == 0 && self.file.metadata().with_context(context)?.len() < self.position()? {
            bail!("{}: the file was truncated while it was being followed", self.path.display());
        }
        Ok(read > 0)
    }

    fn position(&mut self) -> anyhow::Result<u64> {
        Ok(std::io::Seek::stream_position(&mut self.file)?)
    }

    fn error(&self, reason: &str) -> anyhow::Error {
        anyhow::anyhow!("{}: line {}: {reason}", self.path.display(), self.count)
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use checker::analysis::Settings;
    use checker::input::InputLimits;

    use super::*;

    const LINES: [&str; 4] = [
        r#"{"index":0,"time":0,"process":0,"type":"invoke","f":"write","key":"k","value":1}"#,
        r#"{"index":1,"time":1,"process":0,"type":"ok","f":"write","key":"k","value":1}"#,
        r#"{"index":2,"time":2,"process":1,"type":"invoke","f":"read","key":"k","value":null,"node":"n2"}"#,
        r#"{"index":3,"time":1200000000,"process":1,"type":"ok","f":"read","key":"k","value":null,"node":"n2"}"#,
    ];

    /// A process reads a new value and then the old one.
    const LINES_BACK: [&str; 6] = [
        LINES[0],
        LINES[1],
        r#"{"index":2,"time":2,"process":1,"type":"invoke","f":"read","key":"k","value":null}"#,
        r#"{"index":3,"time":3,"process":1,"type":"ok","f":"read","key":"k","value":1}"#,
        r#"{"index":4,"time":4,"process":1,"type":"invoke","f":"read","key":"k","value":null}"#,
        r#"{"index":5,"time":5,"process":1,"type":"ok","f":"read","key":"k","value":null}"#,
    ];

    fn write(file: &tempfile::NamedTempFile, text: &str) {
        file.as_file().write_all(text.as_bytes()).unwrap();
    }

    #[test]
    fn incomplete_line_is_not_checked() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let mut follower = Follower::open(file.path(), &Settings::default()).unwrap();
        write(&file, &format!("{}\n\n{}\n{}\n{}", LINES[0], LINES[1], LINES[2], &LINES[3][..40]));
        assert!(follower.catch_up().unwrap().is_none());
        write(&file, &LINES[3][40..]);
        assert!(follower.catch_up().unwrap().is_none());
        write(&file, "\n");
        let Some(FollowOutcome::Violation(run_verdict)) = follower.catch_up().unwrap() else {
            panic!("the initial value had been replaced")
        };
        assert_eq!(run_verdict.operations["read"].ok, 1);
        let summary = &run_verdict.checks[0].violations[0].summary;
        assert_eq!(
            summary,
            "key k: stale read at 1.200 s: process 1 on n2 (line 4) got ok for read -> null"
        );
    }

    #[test]
    fn byte_order_mark_is_no_part_of_the_first_line() {
        let file = tempfile::NamedTempFile::new().unwrap();
        write(&file, &format!("\u{feff}{}\n", LINES[..4].join("\n")));
        let mut follower = Follower::open(file.path(), &Settings::default()).unwrap();
        assert!(matches!(follower.catch_up(), Ok(Some(FollowOutcome::Violation(_)))));
    }

    /// Whether following a run finds a violation, if it requests this check of this model.
    fn is_detected(place: &Path, model: &str, check: &str, lines: &[&str]) -> bool {
        let run = serde_json::json!({ "judge": { "model": model, "checks": [check] } });
        std::fs::write(place.join("run.json"), run.to_string()).unwrap();
        std::fs::write(place.join("history.jsonl"), lines.join("\n") + "\n").unwrap();
        let mut follower = Follower::open(place, &Settings::default()).unwrap();
        // A violation in traces must be seen twice, with a pause in between.
        (0..100).any(|_| {
            std::thread::sleep(Duration::from_millis(2));
            matches!(follower.catch_up().unwrap(), Some(FollowOutcome::Violation(_)))
        })
    }

    #[test]
    fn only_requested_checks_are_followed() {
        let place = tempfile::tempdir().unwrap();
        assert!(is_detected(place.path(), "register", "linearizable", &LINES));
        assert!(!is_detected(place.path(), "register", "election-safety", &LINES));
        assert!(!is_detected(place.path(), "set", "linearizable", &LINES));
        assert!(is_detected(place.path(), "register", "monotonic-reads", &LINES_BACK));
    }

    #[test]
    fn traces_are_followed_too() {
        let place = tempfile::tempdir().unwrap();
        let traces = place.path().join("trace");
        std::fs::create_dir(&traces).unwrap();
        for node in ["n1", "n2"] {
            let line = serde_json::json!({
                "node": node, "incarnation": 1, "seq": 0, "time": 0, "term": 3, "event": "became_leader", "last_index": 0,
                "last_term": 0,
            });
            std::fs::write(traces.join(format!("{node}.1.jsonl")), line.to_string() + "\n")
                .unwrap();
        }
        assert!(is_detected(place.path(), "register", "election-safety", &LINES[..2]));
        assert!(!is_detected(place.path(), "register", "linearizable", &LINES[..2]));
    }

    #[test]
    fn invalid_lines_and_shrinking_files_are_errors() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let mut follower = Follower::open(file.path(), &Settings::default()).unwrap();
        write(&file, &format!("{}\n{{\"index\":1\n", LINES[0]));
        let error = follower.catch_up().err().unwrap().to_string();
        assert!(error.contains("line 2: not a history event"), "{error}");
        let mut limits = InputLimits::default();
        limits.line_bytes = 100;
        let mut options = Settings::default();
        options.input_limits = limits;
        let mut limited = Follower::open(file.path(), &options).unwrap();
        write(&file, &"x".repeat(200));
        let error = limited.catch_up().err().unwrap().to_string();
        assert!(error.contains("line 2: not a history event"), "{error}");
        let error = limited.catch_up().err().unwrap().to_string();
        assert!(error.contains("line 3 is longer than 100 bytes"), "{error}");
        file.as_file().set_len(0).unwrap();
        let error = follower.catch_up().err().unwrap().to_string();
        assert!(error.contains("was truncated"), "{error}");
    }
}
