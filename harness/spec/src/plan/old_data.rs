//! Plans the writes that the run of a guarantee only reads again.

use checker::timeline::demands::OldData;
use checker::transactions::Consistency;
use serde_json::Value;

use crate::check::Check;
use crate::kind::{Initial, Operation, Work};
use crate::workload::Workload;

/// The only write of a key, and how to read it.
#[derive(Clone, Debug)]
pub struct OldWrite {
    pub write: Operation,
    pub read: Operation,
    value: i64,
}

impl OldWrite {
    /// Plans the write of the key with this number, counted from the end of the workload's keys.
    pub fn new(work: &Work, number: u64, value: i64) -> Self {
        let Initial::Number(read, write) = work.kind.profile().initial else {
            unreachable!("a kind that overwrites holds a number")
        };
        let key = format!("k{}", u64::from(work.keys) + number);
        Self { write: write(&key, value), read: read(&key), value }
    }

    /// Whether a response to its read has its value, which may be that of a transaction's step.
    pub fn is_in(&self, response: &Value) -> bool {
        *response == self.value || response[0][2] == self.value
    }
}

impl Workload {
    /// Returns where a run keeps such writes.
    pub fn old_data(&self) -> OldData {
        let work = &self.workload;
        let profile = work.kind.profile();
        let checks = self.checks();
        // A workload without any check of its data promises nothing about it.
        let checks_data = checks.iter().any(|check| !check.checks_nodes());
        if self.guarantees.is_empty() || !profile.keeps_writes || !checks_data {
            return OldData::None;
        }
        if !profile.overwrites {
            return OldData::InObjects;
        }

        // The clients of a system may lack what the mix leaves out, and a scan would meet all keys.
        let OldWrite { write, read, .. } = OldWrite::new(work, 0, 1);
        let functions = work.functions();
        let is_sent = |f| functions.iter().any(|(name, weight)| *name == f && *weight > 0);
        if !is_sent(write.f()) || !is_sent(read.f()) || work.has_scans() {
            return OldData::None;
        }
        let is_real_time = checks.contains(&Check::Linearizable)
            || checks.contains(&Check::StrictSerializable)
                && work.consistency() == Consistency::default();
        OldData::InNewKeys { may_be_stale: !is_real_time }
    }
}
