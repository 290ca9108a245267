//! A register with unique values, whose reads go to replicas that lag by a random time.

use std::io::{self, Write};

use super::MS;
use crate::random::Random;
use crate::simulate::System;

/// All versions of the register.
#[derive(Debug, Default)]
pub struct Replicas {
    /// When each value was written.
    versions: Vec<(u64, u64)>,
    written: u64,
    now: u64,
}

/// An operation on the register.
#[derive(Clone, Debug)]
pub enum ReplicaOperation {
    Write(u64),
    Read { lag: u64, seen: Option<u64> },
}

impl Replicas {
    /// The longest lag, in nanoseconds.
    pub const LAG_MAX: u64 = 20 * MS;
}

impl System for Replicas {
    type Operation = ReplicaOperation;

    fn at(&mut self, time: u64, _client: usize) {
        self.now = time;
    }

    fn invoke(&mut self, random: &mut Random) -> ReplicaOperation {
        if random.chance(0.5) {
            return ReplicaOperation::Read { lag: random.below(Self::LAG_MAX), seen: None };
        }
        self.written += 1;
        ReplicaOperation::Write(self.written)
    }

    fn apply(&mut self, operation: &mut ReplicaOperation) -> bool {
        match operation {
            ReplicaOperation::Write(value) => self.versions.push((self.now, *value)),
            ReplicaOperation::Read { lag, seen } => {
                let arrived = self.versions.partition_point(|(time, _)| time + *lag <= self.now);
                *seen = self.versions[..arrived].last().map(|(_, value)| *value);
            }
        }
        true
    }

    fn write(
        &self,
        out: &mut dyn Write,
        operation: &ReplicaOperation,
        done: bool,
    ) -> io::Result<()> {
        match operation {
            ReplicaOperation::Write(value) => write!(out, r#""f":"write","value":{value}"#),
            ReplicaOperation::Read { seen: Some(value), .. } if done => {
                write!(out, r#""f":"read","value":{value}"#)
            }
            ReplicaOperation::Read { .. } => write!(out, r#""f":"read","value":null"#),
        }
    }
}
