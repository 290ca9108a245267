//! What a client remembers of the objects between its operations. An operation that needs it gets
//! it when it is executed, and the history records it with the invocation.

use std::collections::BTreeMap;
use std::sync::Arc;

use checker::history::EventType;
use faultline_spec::objects::ObjectFile;
use faultline_spec::plan::{Action, Operation};
use faultline_spec::workload::Workload;
use faultline_systems::Outcome;
use serde_json::Value;

use super::offset::{Offset, last_offset};

/// What a client remembers, by object.
#[derive(Debug, Default)]
pub(super) struct Memory {
    /// The last known value of each register, which a cas expects.
    registers: BTreeMap<String, Option<i64>>,
    /// The expected value of a cas on a register without a known value.
    unknown: Option<i64>,
    /// The offset after the last entry that it got from each stream, where a poll goes on.
    offsets: BTreeMap<String, Value>,
    /// The file that describes the objects, if one does.
    object: Option<Arc<ObjectFile>>,
    /// The last result of each of these objects that was not null.
    results: BTreeMap<String, Value>,
}

impl Memory {
    pub(super) fn new(workload: &Workload) -> Self {
        // Maelstrom's clients never send null, and typed programs rely on that.
        let unknown = workload.system.maelstrom.as_ref().map(|_| 0);
        Self { unknown, object: workload.workload.custom.clone(), ..Self::default() }
    }

    /// Completes an operation by what the client knows.
    pub(super) fn fill_in(&self, operation: &mut Operation) {
        let Some(key) = &operation.key else { return };
        match &mut operation.action {
            Action::Cas { old, .. } => {
                *old = self.registers.get(key).copied().flatten().or(self.unknown)
            }
            Action::Poll { from } => {
                if let Some(next) = self.offsets.get(key) {
                    *from = next.clone();
                }
            }
            Action::Call { f, argument } => {
                if let Some(object) = &self.object {
                    object.fill_in(f, argument, self.results.get(key).unwrap_or(&Value::Null));
                }
            }
            _ => {}
        }
    }

    /// Remembers what an operation showed.
    pub(super) fn learn(&mut self, operation: &Operation, outcome: &Outcome) {
        let Some(key) = operation.key.clone() else { return };
        if let Some(value) = outcome.register_value(operation) {
            self.registers.insert(key.clone(), value);
        }
        if outcome.event_type != EventType::Ok {
            return;
        }
        match &operation.action {
            Action::Poll { .. } => {
                if let Some(next) = last_offset(&outcome.value).and_then(Offset::next) {
                    self.offsets.insert(key, next);
                }
            }
            _ if self.object.is_some() && !outcome.value.is_null() => {
                self.results.insert(key, outcome.value.clone());
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn poll_goes_on_where_the_last_one_ended() {
        let mut memory = Memory::default();
        let begin = || Operation::on("k1", Action::Poll { from: json!(0) });
        for (entries, next) in [
            (json!([]), json!(0)),
            (json!([[3, 10], [7, 11]]), json!(8)),
            (json!([]), json!(8)),
            (json!([["15-9", 12]]), json!("15-10")),
        ] {
            memory.learn(&begin(), &Outcome::ok(entries));
            let mut poll = begin();
            memory.fill_in(&mut poll);
            assert_eq!(poll.value(), next);
            let mut other = Operation::on("k2", Action::Poll { from: json!(0) });
            memory.fill_in(&mut other);
            assert_eq!(other.value(), 0);
        }
        let failed = Outcome::error(EventType::Info, &begin(), "time-out");
        memory.learn(&begin(), &failed);
        let mut poll = begin();
        memory.fill_in(&mut poll);
        assert_eq!(poll.value(), "15-10");
    }
}
