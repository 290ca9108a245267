//! The check `durability`: the old data of a guarantee is still there in the end.
//!
//! For example, `k700` is written once, a snapshot takes it in, and after a crash the server does
//! not load that snapshot. No other write can hide that loss, because the key gets none.
//!
//! An acknowledged write is lost if no final read returns it. Where reads may be stale, it is lost
//! if a node still lacks it after `recovers_within`.

use std::collections::{BTreeMap, HashSet};

use checker_base::history::{History, Outcome, View};
use checker_base::report::findings::{Findings, violation};
use checker_base::report::{CheckReport, Violation, fingerprint};
use checker_base::text::{counted, name, seconds};
use checker_timeline::demands::OldData;
use checker_timeline::plan::RunPlan;
use serde_json::Value;

/// Name of the check.
pub const NAME: &str = "durability";

/// Checks the writes to keys beyond those of the workload. Returns nothing if there are none.
pub fn check(history: &History, plan: &RunPlan) -> Option<CheckReport> {
    let OldData::InNewKeys { may_be_stale } = plan.demands.old_data else { return None };
    let final_reads = history.phase("final-reads").map_or(u64::MAX, |phase| phase.time);
    let writes = old_writes(history, &plan.keys, final_reads);
    if writes.is_empty() {
        return None;
    }

    let stale_until = final_reads.saturating_add(plan.expect.recovery_limit());
    let mut findings = Findings::default();
    let mut undecided = 0_usize;
    for (key, write) in &writes {
        match if may_be_stale { write.fate_after(stale_until) } else { write.fate() } {
            Fate::Kept => {}
            Fate::Undecided => undecided += 1,
            Fate::Lost(read) => findings.add_lost(true, write.write, || write.loss(key, read)),
        }
    }
    let mut doubts = Vec::new();
    if undecided > 0 {
        doubts.push(format!("the final reads did not return {undecided} of them"));
    }
    Some(findings.report(NAME, counted(writes.len(), "old write"), &doubts, BTreeMap::new()))
}

/// The only write of a key.
struct OldWrite<'a> {
    write: View<'a>,
    value: Value,
    /// The last of the final reads at each node.
    reads: BTreeMap<Option<&'a str>, Read<'a>>,
}

#[derive(Clone, Copy)]
struct Read<'a> {
    operation: View<'a>,
    has_write: bool,
}

enum Fate<'a> {
    Kept,
    /// It was not read, or a node that lacked it has not had its time.
    Undecided,
    /// This read shows that it is gone.
    Lost(View<'a>),
}

impl<'a> OldWrite<'a> {
    /// If only some nodes lack it, that is a stale read, which the check of the model reports.
    fn fate(&self) -> Fate<'a> {
        if self.reads.values().any(|read| read.has_write) {
            return Fate::Kept;
        }
        match self.reads.values().next() {
            Some(read) => Fate::Lost(read.operation),
            None => Fate::Undecided,
        }
    }

    /// The same if reads may be stale until a time.
    fn fate_after(&self, stale_until: u64) -> Fate<'a> {
        let mut without_write = self.reads.values().filter(|read| !read.has_write);
        if let Some(read) = without_write.find(|it| it.operation.invoked_time() >= stale_until) {
            return Fate::Lost(read.operation);
        }
        // An earlier read without it was repeated, and the client may have got to another node.
        match self.reads.values().max_by_key(|read| read.operation.invoked_time()) {
            Some(last) if last.has_write => Fate::Kept,
            _ => Fate::Undecided,
        }
    }

    fn loss(&self, key: &str, read: View<'a>) -> Violation {
        let acknowledged = seconds(self.write.completed_time().unwrap_or_default());
        let summary = format!("lost write: it was acknowledged at {acknowledged}, and is gone");
        let node = read.last_node().map_or_else(|| "the system".into(), name);
        let steps = vec![
            format!("No other operation has written {}.", name(key)),
            format!("After all faults had healed, {node} still lacked the value {}.", self.value),
        ];
        violation(read, fingerprint!("lost write"), &summary, steps, vec![self.write])
    }
}

/// Lists the acknowledged writes of keys that are not `usual`, with their reads since a time.
fn old_writes<'a>(
    history: &'a History,
    usual: &[String],
    final_reads: u64,
) -> BTreeMap<String, OldWrite<'a>> {
    let usual = HashSet::<&String>::from_iter(usual);
    let mut writes = BTreeMap::new();
    for operation in history.views().filter(|it| it.outcome() == Outcome::Ok) {
        let Some((key, value)) = only_access(operation).filter(|(key, _)| !usual.contains(key))
        else {
            continue;
        };
        if operation.access().may_write() {
            writes.insert(key, OldWrite { write: operation, value, reads: BTreeMap::new() });
        } else if operation.invoked_time() >= final_reads
            && let Some(write) = writes.get_mut(&key)
        {
            let has_write = value == write.value;
            write.reads.insert(operation.last_node(), Read { operation, has_write });
        }
    }
    writes
}

/// Returns the key and the value of a read or a write, which may be all of a transaction.
fn only_access(operation: View<'_>) -> Option<(String, Value)> {
    let value = operation.value();
    if let Some(key) = operation.key() {
        return Some((key.into(), value));
    }
    let [step] = value.as_array()?.as_slice() else { return None };
    Some((step[1].as_str()?.into(), step[2].clone()))
}
