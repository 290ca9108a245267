//! Writes the files in `logs/` of a run, and the time of each of their lines.

pub mod kinds;

use std::collections::VecDeque;
use std::fs::File;
use std::io::{self, Write};
use std::path::Path;

use checker_base::logs::times_of;
pub use checker_base::logs::{LineTimes, TIMES, names, node_of, read};

use crate::recorder::monotonic;
use crate::sanitize::secrets::masked_bytes;

/// Follows the last line that a log has room for.
pub const FULL: &str = "faultline: the log is full; the rest is not kept";
/// Stands above what a program printed last, if its log keeps that.
const END: &str = "faultline: the log ended with these lines:";
/// Lines within this many nanoseconds share a time, so that a busy log costs few more writes.
const RESOLUTION: u64 = 1_000_000;

/// A log that is being written. Write errors are ignored, because no check reads the file.
#[derive(Debug)]
pub struct LogWriter {
    text: File,
    times: File,
    /// The start of the run on the monotonic clock.
    epoch: u64,
    bytes: u64,
    bytes_max: u64,
    lines: usize,
    last_time: Option<u64>,
    /// The latest texts that found no room, with their times. They are written on drop.
    end: VecDeque<(u64, Vec<u8>)>,
    end_bytes: usize,
    end_bytes_max: usize,
}

impl LogWriter {
    /// Starts an empty log.
    pub fn create(path: &Path, epoch: u64, bytes_max: u64) -> io::Result<Self> {
        File::create(path)?;
        let log = Self::append(path, epoch, bytes_max)?;
        log.times.set_len(0)?;
        Ok(log)
    }

    /// Continues a log, or starts it.
    pub fn append(path: &Path, epoch: u64, bytes_max: u64) -> io::Result<Self> {
        let times = times_of(path);
        times.parent().map(std::fs::create_dir_all).transpose()?;
        let open = |path: &Path| File::options().append(true).create(true).open(path);
        let text = open(path)?;
        let times = open(&times)?;
        let before = std::fs::read(path)?;
        let bytes = before.len() as u64;
        let lines = line_ends(&before);
        Ok(Self {
            text,
            times,
            epoch,
            bytes,
            bytes_max,
            lines,
            last_time: None,
            end: VecDeque::new(),
            end_bytes: 0,
            end_bytes_max: 0,
        })
    }

    /// Also keeps the last `bytes_max` bytes of a full log, where a program reports its crash.
    pub fn keeping_end(mut self, bytes_max: usize) -> Self {
        self.end_bytes_max = bytes_max;
        self
    }

    /// Appends what was printed just now.
    pub fn write(&mut self, text: &[u8]) {
        self.write_at(monotonic(), text);
    }

    /// Appends what was printed at a time of the monotonic clock.
    pub fn write_at(&mut self, time: u64, text: &[u8]) {
        if self.bytes <= self.bytes_max {
            self.add(time, text);
            if self.bytes > self.bytes_max {
                self.add(time, format!("{FULL}\n").as_bytes());
            }
            return;
        }

        // The log is full. Only the latest texts are kept, in memory.
        self.end_bytes += text.len();
        self.end.push_back((time, text.into()));
        while self.end_bytes > self.end_bytes_max {
            self.end_bytes -= self.end.pop_front().map_or(0, |(_, text)| text.len());
        }
    }

    fn add(&mut self, time: u64, text: &[u8]) {
        if self.last_time.is_none_or(|last| last.abs_diff(time) >= RESOLUTION) {
            self.last_time = Some(time);
            let entry = format!("{} {}\n", self.lines + 1, time.saturating_sub(self.epoch) / 1_000);
            let _ = self.times.write_all(entry.as_bytes());
        }
        let text = masked_bytes(text);
        self.bytes += text.len() as u64;
        self.lines += line_ends(&text);
        let _ = self.text.write_all(&text);
    }
}

impl Drop for LogWriter {
    fn drop(&mut self) {
        let end = std::mem::take(&mut self.end);
        let title = end.front().map(|(time, _)| (*time, format!("{END}\n").into_bytes()));
        title.into_iter().chain(end).for_each(|(time, text)| self.add(time, &text));
    }
}

fn line_ends(text: &[u8]) -> usize {
    text.iter().filter(|byte| **byte == b'\n').count()
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: u64 = 1_000_000;

    #[test]
    fn full_log_keeps_its_end() {
        let run = tempfile::tempdir().unwrap();
        std::fs::create_dir(run.path().join("logs")).unwrap();
        let path = run.path().join("logs/n1.1.log");
        let mut log = LogWriter::create(&path, 0, 1).unwrap().keeping_end(5);
        (1..6).for_each(|line| log.write_at(line * MS, format!("{line}\n").as_bytes()));
        drop(log);
        assert_eq!(read(&path).unwrap(), format!("1\n{FULL}\n{END}\n4\n5\n"));
        assert_eq!(LineTimes::read(&path).unwrap().of(5), 5 * MS);
    }

    #[test]
    fn each_line_has_its_time_and_the_text_is_unchanged() {
        let run = tempfile::tempdir().unwrap();
        std::fs::create_dir(run.path().join("logs")).unwrap();
        let path = run.path().join("logs/n1.1.log");
        let mut log = LogWriter::create(&path, 100 * MS, 12).unwrap();
        log.write_at(105 * MS, b"a\n");
        log.write_at(105 * MS + 9_000, b"b\n");
        log.write_at(120 * MS, b"c\nd\n");
        let mut log = LogWriter::append(&path, 100 * MS, 12).unwrap();
        log.write_at(110 * MS, b"the last\n");
        log.write_at(130 * MS, b"dropped\n");
        assert_eq!(read(&path).unwrap(), format!("a\nb\nc\nd\nthe last\n{FULL}\n"));
        let times = LineTimes::read(&path).unwrap();
        assert_eq!([1, 2, 3, 4, 5, 6].map(|line| times.of(line) / MS), [5, 5, 20, 20, 10, 10]);
        std::os::unix::fs::symlink(&path, run.path().join("logs/n2.1.log")).unwrap();
        assert_eq!(names(run.path()), ["n1.1.log"]);
    }
}
