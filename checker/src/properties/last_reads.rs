//! The last read of every node. Eventually consistent objects are judged by them: each node must
//! know everything in the end, however late it learned it.
//!
//! In a run, these are the reads after the heal. In any other recording, they began after the last
//! change had ended. Where no nodes are recorded, each process counts as one.
//!
//! Nobody knows how long a node takes to learn of a change. So a read that lacks something is late
//! enough to prove a loss only if nothing had changed for a while: neither the object, nor what any
//! node answered. Time in which the host was slow does not count.

use std::collections::BTreeMap;

use super::host::Host;
use crate::history::{History, NEVER, Operation, Outcome, ValueId, View};
use crate::linearizability::Object;

/// How long nothing may have changed before a read that proves a loss, in nanoseconds.
const LEARNING_MAX: u64 = 5_000_000_000;

/// Explains why a late read proves a loss, and what to do if it does not.
pub(super) const WAITED: &str = "Nothing had changed for 5 s before. Nodes that may take longer \
                                 must be read later; in a run, by a longer `recovers_within`.";

/// Says why an early read proves no loss.
pub(super) const MAY_LEARN: &str = "a node was behind in its last read, and may have learned the \
                                    rest later: less than 5 s had passed since the last change, or \
                                    the host was slow";

/// The time from which on nothing changes any more.
pub(super) struct QuietTime {
    /// The first event after the last change; [`NEVER`] if a run ended before its final reads.
    since: u32,
    /// When the last change had ended.
    begin: u64,
    host: Host,
}

/// The last reads of an object.
#[derive(Default)]
pub(super) struct LastReads {
    /// Those that succeeded, in order of invocation.
    pub(super) reads: Vec<LastRead>,
    /// Why they prove nothing, if they do not.
    pub(super) doubt: Option<String>,
}

/// The last read of a node.
pub(super) struct LastRead {
    pub(super) place: u32,
    /// Whether the node had enough time to learn of all changes.
    pub(super) is_late: bool,
}

impl QuietTime {
    /// Finds the last change. The host is slow beyond the limit `slow_host`.
    pub(super) fn of(history: &History, slow_host: Option<u64>) -> Self {
        let (operations, host) = (history.operations(), Host::of(history, slow_host));
        if let Some(phase) = history.phase("final-reads") {
            let first = before_final_reads(history).len();
            let since = operations.get(first).map_or(NEVER, |operation| operation.invoked);
            return Self { since, begin: phase.time, host };
        }
        if history.phase("drive").is_some() {
            return Self { since: NEVER, begin: 0, host };
        }
        let read = history.function("read");
        let changes = operations.iter().zip(history.ends());
        let changes = changes.filter(|(operation, _)| Some(operation.function) != read);
        let ends =
            changes.map(|(operation, end)| if end == NEVER { operation.invoked } else { end });
        let last = ends.max();
        Self {
            since: last.unwrap_or(0),
            begin: last.map_or(0, |end| history.time(end as usize)),
            host,
        }
    }

    /// Finds the last reads of an object.
    pub(super) fn last_reads(&self, history: &History, object: &Object<'_>) -> LastReads {
        let read = history.function("read");
        let (mut last, mut answers, mut changed) = (BTreeMap::new(), BTreeMap::new(), self.begin);
        for (place, operation) in object.iter() {
            if Some(operation.function) == read && operation.invoked >= self.since {
                let reader = reader(history.view(place as usize));
                last.insert(reader, place);
                if operation.outcome != Outcome::Ok {
                    continue;
                }
                let answer = content(history, operation.value);
                if answers.get(&reader).is_some_and(|before| *before != answer) {
                    changed = changed.max(history.time(operation.completed as usize));
                }
                answers.insert(reader, answer);
            }
        }
        let mut reads = LastReads::default();
        for ((node, _), place) in last {
            let operation = &history.operations()[place as usize];
            match (operation.outcome, node) {
                (Outcome::Ok, _) => {
                    let is_late = self.is_late(changed, history.time(operation.invoked as usize));
                    reads.reads.push(LastRead { place, is_late });
                }
                (_, Some(node)) => reads.doubt = Some(format!("the last read of {node} failed")),
                // A process ends with an operation of unknown outcome.
                (_, None) => {}
            }
        }
        reads.reads.sort_unstable_by_key(|read| read.place);
        if reads.reads.is_empty() {
            reads.doubt.get_or_insert_with(|| "nothing was read after the last change".into());
        }
        reads
    }

    /// Whether nodes had enough time between the last change and a read.
    fn is_late(&self, changed: u64, read: u64) -> bool {
        let waited = read.saturating_sub(changed);
        waited >= LEARNING_MAX
            && waited.saturating_sub(self.host.slow(changed, read)) >= LEARNING_MAX
    }
}

/// Returns the operations of the workload. A run repeats its final reads as often as it must, so
/// these would flatter every figure that is divided by the number of operations.
pub(super) fn before_final_reads(history: &History) -> &[Operation] {
    let (operations, phase) = (history.operations(), history.phase("final-reads"));
    let is_before = |operation: &Operation| {
        phase.is_none_or(|phase| history.time(operation.invoked as usize) < phase.time)
    };
    &operations[..operations.partition_point(is_before)]
}

/// The value of a read. Sets have no order.
fn content(history: &History, value: ValueId) -> Vec<ValueId> {
    let mut content = history.values().list(value).map_or_else(|| vec![value], <[_]>::to_vec);
    content.sort_unstable_by_key(|id| id.number());
    content
}

/// The node that was read, or the process if no node is recorded.
fn reader(view: View<'_>) -> (Option<&str>, u64) {
    match view.node() {
        Some(node) => (Some(node), 0),
        None => (None, view.process()),
    }
}

/// Names who read: `n3`, or `process 3`.
pub(super) fn reader_name(view: View<'_>) -> String {
    match view.node() {
        Some(node) => crate::text::name(node),
        None => format!("process {}", view.process()),
    }
}
