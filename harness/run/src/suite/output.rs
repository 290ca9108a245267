//! The end of the output of a command, and when it arrived.

use std::collections::VecDeque;
use std::sync::LazyLock;

use faultline_base::recorder::monotonic;
use regex::Regex;

/// How much of it is kept.
const BYTES_MAX: usize = 64 * 1024;
/// Colours and other commands for a terminal, which vitest writes even into a pipe.
static ESCAPES: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"\x1b\[[0-?]*[ -/]*[@-~]|\x1b\][^\x07\n]*\x07").expect("it is well-formed")
});

#[derive(Default)]
pub(super) struct Output {
    bytes: Vec<u8>,
    /// The number of bytes before them.
    omitted: usize,
    /// For each read: the number of bytes so far, and the time on the monotonic clock.
    arrivals: VecDeque<(usize, u64)>,
    /// The number of bytes before the last mark.
    marked: usize,
}

impl Output {
    pub(super) fn push(&mut self, bytes: &[u8]) {
        self.bytes.extend(bytes);
        self.omitted += self.bytes.drain(..self.bytes.len().saturating_sub(BYTES_MAX)).len();
        self.arrivals.push_back((self.omitted + self.bytes.len(), monotonic()));
        self.arrivals.drain(..self.arrivals.partition_point(|(bytes, _)| *bytes < self.omitted));
    }

    /// Returns the end of standard output and standard error.
    pub(super) fn text(&self) -> String {
        let text = plain(&self.bytes);
        match self.omitted {
            0 => text,
            omitted => format!("[{omitted} bytes omitted]\n{text}"),
        }
    }

    /// Returns when each line of [`Self::text`] arrived.
    pub(super) fn line_times(&self) -> Vec<u64> {
        let of_omission = if self.omitted > 0 { Some(0) } else { None };
        let lengths = self.bytes.split_inclusive(|byte| *byte == b'\n').map(<[u8]>::len);
        let time = |end: &mut usize, length| {
            *end += length;
            let place = self.arrivals.partition_point(|(bytes, _)| bytes < end);
            self.arrivals.get(place).map(|(_, time)| *time)
        };
        of_omission.into_iter().chain(lengths).scan(self.omitted, time).collect()
    }

    pub(super) fn mark(&mut self) {
        self.marked = self.omitted + self.bytes.len();
    }

    pub(super) fn since_mark(&self) -> String {
        plain(&self.bytes[self.marked.saturating_sub(self.omitted)..])
    }
}

fn plain(bytes: &[u8]) -> String {
    ESCAPES.replace_all(&String::from_utf8_lossy(bytes), "").into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn colours_reach_neither_the_report_nor_the_rules() {
        let mut output = Output::default();
        output.push(b"\x1b[32mok\x1b[39m\n");
        assert_eq!([output.text(), output.since_mark()], ["ok\n"; 2]);
    }
}
