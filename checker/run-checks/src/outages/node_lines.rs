//! Finds the lines that nodes repeat during an outage, and at no time at which the system serves.

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::Path;

use checker_base::logs::{self, LineTimes};

use super::messages::{self, Message, Tally};

/// The lines of all nodes, in order of time.
#[derive(Default)]
pub(super) struct NodeLines {
    /// Each log, with its node.
    logs: Vec<(String, String)>,
    lines: Vec<Line>,
    /// The times of the lines of each kind, in order.
    times_by_kind: BTreeMap<String, Vec<u64>>,
}

struct Line {
    time: u64,
    /// The index of its log, and its bytes there.
    log: usize,
    bytes: Range<usize>,
}

impl NodeLines {
    /// Reads the logs of a run. Those without times are left out.
    pub(super) fn read(run: &Path) -> Self {
        let mut all = Self::default();
        for name in logs::names(run) {
            let path = run.join("logs").join(&name);
            if let Some(node) = logs::node_of(&name)
                && let Some(times) = LineTimes::read(&path)
                && let Ok(text) = logs::read(&path)
            {
                all.add_log(node, text, &times);
            }
        }
        all.lines.sort_by_key(|line| line.time);
        all.times_by_kind.values_mut().for_each(|times| times.sort_unstable());
        all
    }

    fn add_log(&mut self, node: &str, text: String, times: &LineTimes) {
        let mut start = 0;
        for (number, line) in (1..).zip(text.split_inclusive('\n')) {
            let bytes = start..start + line.len();
            start = bytes.end;
            // An indented line continues a message, as the frames of a stack trace do.
            if line.starts_with(char::is_whitespace) {
                continue;
            }
            let time = times.of(number);
            self.times_by_kind.entry(messages::kind(line)).or_default().push(time);
            self.lines.push(Line { time, log: self.logs.len(), bytes });
        }
        self.logs.push((node.into(), text));
    }

    /// Returns the kinds of line that healthy nodes logged throughout `time`, and that no node
    /// logged outside the times in `not_serving`. The earliest comes first.
    pub(super) fn repeated(
        &self,
        time: &Range<u64>,
        not_serving: &[Range<u64>],
        is_healthy: impl Fn(&str) -> bool,
    ) -> Vec<Message> {
        let is_healthy = Vec::from_iter(self.logs.iter().map(|(node, _)| is_healthy(node)));
        let mut tally = Tally::during(time);
        for line in self.during(time).iter().filter(|line| is_healthy[line.log]) {
            let (node, text) = self.read_line(line);
            tally.add(&messages::kind(text), text, Some(node), line.time);
        }

        let mut repeated = tally.commonest_first();
        repeated.retain(|it| it.is_throughout() && !it.kind.is_empty());
        repeated
            .retain(|it| self.times_by_kind[&it.kind].iter().all(|it| covers(not_serving, *it)));
        repeated.sort_by_key(|it| it.first);
        repeated
    }

    /// Returns the last line of each node during a time, with its time. Kinds that any node had
    /// logged before are left out.
    pub(super) fn last_new(&self, time: Range<u64>) -> BTreeMap<&str, (u64, &str)> {
        let mut last = BTreeMap::new();
        for line in self.during(&time) {
            let (node, text) = self.read_line(line);
            if self.times_by_kind[&messages::kind(text)][0] >= time.start {
                last.insert(node, (line.time, text));
            }
        }
        last
    }

    fn during(&self, time: &Range<u64>) -> &[Line] {
        let later = &self.lines[self.lines.partition_point(|line| line.time < time.start)..];
        &later[..later.partition_point(|line| line.time < time.end)]
    }

    /// Returns the node and the text of a line.
    fn read_line(&self, line: &Line) -> (&str, &str) {
        let (node, log) = &self.logs[line.log];
        (node, &log[line.bytes.clone()])
    }
}

/// Whether one of some ranges, which are in order and do not overlap, has a time.
fn covers(ranges: &[Range<u64>], time: u64) -> bool {
    let ended = ranges.partition_point(|range| range.end <= time);
    ranges.get(ended).is_some_and(|range| range.contains(&time))
}
