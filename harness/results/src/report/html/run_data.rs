//! What the page shows of a run directory or a bare history.

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::Path;

use anyhow::Context;
use checker::history::{History, NEVER, Outcome, ReadOptions};
use checker::report::{OperationReport, Violation};
use checker::run_checks::durable_copies::CopiesOverTime;
use checker::text::describe_operation;
use checker::trace::{self, Trace};
use faultline_base::run_directory::memory::{self, MemorySample};

use super::axis::Axis;
use super::messages::Message;
use super::roles::{self, Lane};

/// A run or bare history, ready to be drawn.
#[derive(Debug, Default)]
pub(super) struct RunData {
    pub(super) history: History,
    /// The unit of the moments in `operations`, and of `end`.
    pub(super) axis: Axis,
    /// When each operation of the history began and ended, in the same order.
    pub(super) operations: Vec<Point>,
    /// The process, the line and the place of each operation, sorted. Only [`Axis::Events`] needs
    /// it, because a proof does not say where an operation lies on that axis.
    by_process: Vec<(u64, usize, usize)>,
    pub(super) traces: Vec<Trace>,
    pub(super) messages: Vec<Message>,
    pub(super) memory: Vec<MemorySample>,
    /// Names of phases and when they began, in nanoseconds.
    pub(super) phases: Vec<(String, u64)>,
    /// On how many disks each write was when it was acknowledged.
    pub(super) copies: CopiesOverTime,
    /// What each node was over time.
    pub(super) lanes: Vec<Lane>,
    /// The last moment of the history.
    pub(super) end: u64,
}

/// Outcome and times of an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Point {
    pub(super) outcome: Outcome,
    pub(super) invoked: u64,
    /// When the client got its response or gave up.
    pub(super) ended: Option<u64>,
}

impl Point {
    /// How long the operation took, if it got a response.
    pub(super) fn latency(&self) -> Option<u64> {
        let has_response = matches!(self.outcome, Outcome::Ok | Outcome::Fail);
        if !has_response {
            return None;
        }
        self.ended.map(|ended| ended - self.invoked)
    }
}

impl RunData {
    pub(super) fn read(path: &Path, options: &ReadOptions) -> anyhow::Result<Self> {
        if !path.is_dir() {
            return Ok(Self::of(History::read_as(path, options)?, Vec::new()));
        }
        let history = History::read_as(&path.join("history.jsonl"), options)?;
        let directory = path.join("trace");
        let traces = if directory.is_dir() {
            trace::read_dir(&directory, &options.limits).context("reading the traces")?
        } else {
            Vec::new()
        };
        let messages = super::messages::read(&path.join("messages.jsonl"));
        Ok(Self { messages, memory: memory::read(path), ..Self::of(history, traces) })
    }

    fn of(history: History, traces: Vec<Trace>) -> Self {
        let nemesis = history.nemesis();
        let phases = nemesis
            .iter()
            .filter(|event| event.f == "phase")
            .filter_map(|event| Some((event.value["phase"].as_str()?.to_string(), event.time)))
            .collect();
        let axis = Axis::of(&history);
        let point = |(operation, end): (&checker::history::Operation, u32)| Point {
            outcome: operation.outcome,
            invoked: axis.moment(&history, operation.invoked as usize),
            ended: if end == NEVER { None } else { Some(axis.moment(&history, end as usize)) },
        };
        let operations: Vec<_> =
            history.operations().iter().zip(history.ends()).map(point).collect();
        let ends = operations.iter().map(|operation| operation.ended.unwrap_or(operation.invoked));
        let end = ends.chain(nemesis.iter().map(|event| event.time)).max().unwrap_or(0);
        let lanes = match traces.as_slice() {
            [] => roles::reported(&history, end),
            traces => roles::traced(traces, &history, end),
        };
        let copies = CopiesOverTime::of(&history);
        let by_process = if axis == Axis::Events { by_process(&history) } else { Vec::new() };
        Self {
            history,
            axis,
            operations,
            by_process,
            traces,
            phases,
            copies,
            lanes,
            end,
            ..Self::default()
        }
    }

    /// Returns the longest period around a time in which a kind of operation was tried, and never
    /// succeeded.
    pub(super) fn outage_at(&self, time: u64) -> Option<[u64; 2]> {
        let ends = self.history.views().zip(&self.operations);
        let ends = ends.map(|(view, it)| (view.f(), it.outcome, it.ended.unwrap_or(self.end)));

        // For each kind of operation, find the successes just before and after the time.
        let mut gaps = BTreeMap::new();
        for (f, _, ended) in ends.clone().filter(|(_, outcome, _)| *outcome == Outcome::Ok) {
            let [from, to] = gaps.entry(f).or_insert([0, self.end]);
            if ended < time {
                *from = ended.max(*from);
            } else {
                *to = ended.min(*to);
            }
        }

        // Such a gap is an outage only if an operation of its kind ended without success in it.
        let failed = ends.filter(|(_, outcome, _)| *outcome != Outcome::Ok);
        let outages = failed.filter_map(|(f, _, ended)| {
            let [from, to] = gaps.get(f).copied().unwrap_or([0, self.end]);
            (from..=to).contains(&ended).then_some([from, to])
        });
        outages.max_by_key(|[from, to]| to - from)
    }

    /// Finds an operation of a proof, unless several fit what the proof says of it.
    pub(super) fn find(&self, reported: &OperationReport) -> Option<usize> {
        let mut places = match self.axis {
            Axis::Time => Vec::from_iter(self.invoked_at(reported.invoked)),
            Axis::Lines => Vec::from_iter(self.invoked_at(reported.line()? as u64)),
            Axis::Events => self.of_process(reported.process, reported.line()),
        };
        places.retain(|place| {
            let view = self.history.view(*place);
            view.process() == reported.process && reported.line().is_none_or(|it| it == view.line())
        });
        if places.len() > 1 {
            places.retain(|it| describe_operation(self.history.view(*it)) == reported.operation);
        }
        if let [only] = places[..] { Some(only) } else { None }
    }

    /// Returns where an operation of a proof begins on the axis, and where it completes.
    pub(super) fn interval(&self, reported: &OperationReport) -> Option<(u64, Option<u64>)> {
        if self.axis == Axis::Time {
            return Some((reported.invoked, reported.completed));
        }
        let point = self.operations[self.find(reported)?];
        Some((point.invoked, reported.completed.and(point.ended)))
    }

    /// Returns when a violation became certain, unless the history has no times.
    pub(super) fn time_of(&self, violation: &Violation) -> Option<u64> {
        violation.time.filter(|_| self.axis == Axis::Time)
    }

    /// Returns the time at which to look for its cause, unless the history has no times.
    pub(super) fn moment_of(&self, violation: &Violation) -> Option<u64> {
        violation.moment().filter(|_| self.axis == Axis::Time)
    }

    fn invoked_at(&self, moment: u64) -> Range<usize> {
        let first = self.operations.partition_point(|operation| operation.invoked < moment);
        first..self.operations.partition_point(|operation| operation.invoked <= moment)
    }

    /// Returns the places of the operations of a process, on one line or on all.
    fn of_process(&self, process: u64, line: Option<usize>) -> Vec<usize> {
        let from = (process, line.unwrap_or(0), 0);
        let to = (process, line.unwrap_or(usize::MAX), usize::MAX);
        let first = self.by_process.partition_point(|entry| *entry < from);
        let entries = self.by_process[first..].iter().take_while(|entry| **entry <= to);
        entries.map(|(_, _, place)| *place).collect()
    }
}

fn by_process(history: &History) -> Vec<(u64, usize, usize)> {
    let entries = history.views().enumerate().map(|(place, it)| (it.process(), it.line(), place));
    let mut entries = Vec::from_iter(entries);
    entries.sort_unstable();
    entries
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn outage_of_writes_lasts_until_the_next_write_although_reads_succeed() {
        let operations = [
            (10, "write", "ok"),
            (20, "read", "ok"),
            (30, "write", "fail"),
            (40, "read", "ok"),
            (50, "write", "ok"),
        ];
        let mut events = Vec::new();
        for (ended, f, outcome) in operations {
            for (time, kind) in [(ended - 1, "invoke"), (ended, outcome)] {
                let event = json!({ "index": events.len(), "time": time, "process": 0, "type": kind,
                                    "f": f, "value": 1 });
                events.push(from_value(event).unwrap());
            }
        }
        let run_data = RunData::of(History::pair(events).unwrap(), Vec::new());
        assert_eq!(run_data.outage_at(25), Some([10, 50]));
        assert_eq!(run_data.outage_at(5), None);
    }

    #[test]
    fn operations_are_found_although_their_events_share_lines() {
        let place = tempfile::tempdir().unwrap();
        let path = place.path().join("history.edn");
        let mut events = String::new();
        for (process, value) in [(1, 1), (0, 2), (1, 3)] {
            for kind in ["invoke", "ok"] {
                events +=
                    &format!("{{:process {process} :type :{kind} :f :write :value {value}}} ");
            }
            events += "\n";
        }
        std::fs::write(&path, format!("[{events}]")).unwrap();
        let run_data = RunData::read(&path, &ReadOptions::default()).unwrap();
        assert_eq!(run_data.axis, Axis::Events);
        for (place, view) in run_data.history.views().enumerate() {
            assert_eq!(run_data.find(&OperationReport::of(view)), Some(place));
        }
    }
}
