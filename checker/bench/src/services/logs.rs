//! Logs to which all clients send. Each client consumes one of them, in batches.

use std::io::{self, Write};

use super::DRAIN_OPERATIONS;
use crate::random::Random;
use crate::simulate::{Load, System};

const LOGS: usize = 5;
/// The most entries of one poll.
const BATCH_MAX: usize = 8;

/// The logs and the positions of their consumers.
#[derive(Debug)]
pub struct Logs {
    entries: [Vec<usize>; LOGS],
    /// The offset that each client polls next.
    positions: Vec<usize>,
    client: usize,
    operations_left: usize,
}

/// An operation on a log.
#[derive(Clone, Debug)]
pub enum LogOperation {
    Send { key: usize, value: usize, offset: usize },
    Poll { key: usize, from: usize, until: usize },
}

impl Logs {
    /// Creates empty logs.
    pub fn new(load: &Load) -> Self {
        let positions = vec![0; load.clients];
        Self { entries: Default::default(), positions, client: 0, operations_left: load.operations }
    }
}

impl System for Logs {
    type Operation = LogOperation;

    fn at(&mut self, _time: u64, client: usize) {
        self.client = client;
    }

    fn invoke(&mut self, random: &mut Random) -> LogOperation {
        self.operations_left -= 1;
        if self.is_draining() || random.chance(0.5) {
            let from = self.positions[self.client];
            return LogOperation::Poll { key: self.client % LOGS, from, until: from };
        }
        let key = random.below(LOGS as u64) as usize;
        LogOperation::Send { key, value: self.operations_left, offset: 0 }
    }

    fn apply(&mut self, operation: &mut LogOperation) -> bool {
        match operation {
            LogOperation::Send { key, value, offset } => {
                *offset = self.entries[*key].len();
                self.entries[*key].push(*value);
            }
            LogOperation::Poll { key, from, until } => {
                *until = self.entries[*key].len().min(*from + BATCH_MAX);
            }
        }
        true
    }

    fn complete(&mut self, operation: &mut LogOperation, outcome: &str) {
        if let (LogOperation::Poll { until, .. }, "ok") = (operation, outcome) {
            self.positions[self.client] = *until;
        }
    }

    fn is_draining(&self) -> bool {
        self.operations_left < DRAIN_OPERATIONS
    }

    fn write(&self, out: &mut dyn Write, operation: &LogOperation, done: bool) -> io::Result<()> {
        let (f, key, value) = match *operation {
            LogOperation::Send { key, value, offset } if done => {
                ("send", key, format!("[{offset},{value}]"))
            }
            LogOperation::Send { key, value, .. } => ("send", key, value.to_string()),
            LogOperation::Poll { key, from, until } if done => {
                let entry = |offset: usize| format!("[{offset},{}]", self.entries[key][offset]);
                let entries: Vec<_> = (from..until).map(entry).collect();
                ("poll", key, format!("[{}]", entries.join(",")))
            }
            LogOperation::Poll { key, from, .. } => ("poll", key, from.to_string()),
        };
        write!(out, r#""f":"{f}","key":{key},"value":{value}"#)
    }
}
