//! What the page shows of a recording: a run directory or a bare history.

use std::path::Path;

use anyhow::Context;
use checker::history::{History, NEVER, Outcome, ReadOptions};
use checker::properties::durable_copies::CopiesOverTime;
use checker::trace::{self, Trace};

use super::messages::Message;
use super::roles::{self, Lane};

/// A recording, ready to be drawn.
#[derive(Debug, Default)]
pub(super) struct Recording {
    pub(super) history: History,
    /// When each operation of the history began and ended, in the same order.
    pub(super) operations: Vec<Point>,
    pub(super) traces: Vec<Trace>,
    pub(super) messages: Vec<Message>,
    /// Names of phases and when they began, in nanoseconds.
    pub(super) phases: Vec<(String, u64)>,
    /// On how many disks each write was when it was acknowledged.
    pub(super) copies: CopiesOverTime,
    /// What each node was over time.
    pub(super) lanes: Vec<Lane>,
    /// The last moment of the recording, in nanoseconds.
    pub(super) end: u64,
}

/// Outcome and times of an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Point {
    pub(super) outcome: Outcome,
    pub(super) invoked: u64,
    /// When the client got its answer or gave up.
    pub(super) ended: Option<u64>,
}

impl Point {
    /// How long the operation took, if it got an answer.
    pub(super) fn latency(&self) -> Option<u64> {
        let has_answer = matches!(self.outcome, Outcome::Ok | Outcome::Fail);
        self.ended.filter(|_| has_answer).map(|ended| ended - self.invoked)
    }
}

impl Recording {
    pub(super) fn read(path: &Path, options: &ReadOptions) -> anyhow::Result<Self> {
        if !path.is_dir() {
            return Ok(Self::of(History::read_as(path, options)?, Vec::new()));
        }
        let history = History::read_as(&path.join("history.jsonl"), options)?;
        let folder = path.join("trace");
        let traces = match folder.is_dir() {
            true => trace::read_dir_with(&folder, &options.limits).context("reading the traces")?,
            false => Vec::new(),
        };
        let messages = super::messages::read(&path.join("messages.jsonl"));
        Ok(Self { messages, ..Self::of(history, traces) })
    }

    fn of(history: History, traces: Vec<Trace>) -> Self {
        let nemesis = history.nemesis();
        let phases = nemesis
            .iter()
            .filter(|event| event.f == "phase")
            .filter_map(|event| Some((event.value["phase"].as_str()?.to_string(), event.time)))
            .collect();
        let point = |(operation, end): (&checker::history::Operation, u32)| Point {
            outcome: operation.outcome,
            invoked: history.time(operation.invoked as usize),
            ended: (end != NEVER).then(|| history.time(end as usize)),
        };
        let operations: Vec<_> =
            history.operations().iter().zip(history.ends()).map(point).collect();
        let ends = operations.iter().map(|operation| operation.ended.unwrap_or(operation.invoked));
        let end = ends.chain(nemesis.iter().map(|event| event.time)).max().unwrap_or(0);
        let lanes = match traces.as_slice() {
            [] => roles::told(&history, end),
            traces => roles::traced(traces, &history, end),
        };
        let copies = CopiesOverTime::of(&history);
        Self { history, operations, traces, messages: Vec::new(), phases, copies, lanes, end }
    }

    /// Finds an operation by its process and the time of its invocation.
    pub(super) fn find(&self, process: u64, invoked: u64) -> Option<usize> {
        let first = self.operations.partition_point(|operation| operation.invoked < invoked);
        let same_time = self.operations[first..].iter().take_while(|o| o.invoked == invoked);
        let mut places = first..first + same_time.count();
        places.find(|place| u64::from(self.history.operations()[*place].process) == process)
    }
}
