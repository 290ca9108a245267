//! Operations that one process did one after another, although they have several process numbers.
//!
//! Where only times give the order, an operation that begins at the very time at which the last one
//! ended seems to overlap it. So it gets a number of its own, and the invocation says which process
//! it continues.

use rustc_hash::FxHashMap;
use serde::Deserialize;
use serde_json::Value;

use super::{Event, History, Malformed, NEVER, Process};

/// The field of an invocation that names the process.
pub(super) const FIELD: &str = "continues";

/// Reads the field. Other tools may mean something else by it.
pub(super) fn process(value: &Value) -> Option<u32> {
    value.as_u64().and_then(|process| process.try_into().ok())
}

/// Finds the field in a JSON line: the number of its process, and the process that it continues.
pub(super) fn of_line(event: &Event, line: &[u8]) -> Option<(u32, u32)> {
    #[derive(Deserialize)]
    struct Line {
        continues: Option<Value>,
    }
    memchr::memmem::find(line, FIELD.as_bytes())?;
    let Process::Client(number) = event.process else { return None };
    let line: Line = serde_json::from_slice(line).ok()?;
    Some((number.try_into().ok()?, process(&line.continues?)?))
}

/// The process to which the operations under another number belong.
#[derive(Debug, Default)]
pub(crate) struct Continued(FxHashMap<u32, u32>);

impl Continued {
    /// Notes that the operations under a number belong to a process.
    pub(super) fn insert(&mut self, number: u32, process: u32) {
        self.0.insert(number, process);
    }

    /// Gives the operations of each process one number. Refuses those that truly overlap.
    pub(super) fn apply(&self, history: &mut History) -> Result<(), Malformed> {
        if self.0.is_empty() {
            return Ok(());
        }
        let mut ends = FxHashMap::default();
        for place in 0..history.operations.len() {
            let operation = history.operations[place];
            let process = *self.0.get(&operation.process).unwrap_or(&operation.process);
            history.operations[place].process = process;
            let begin = operation.invoked;
            let end = operation.completed;
            let before = ends.insert(process, end).filter(|before| *before > begin);
            let overlaps = |before: u32| {
                before == NEVER || history.time(before as usize) > history.time(begin as usize)
            };
            if before.is_some_and(overlaps) {
                let number = operation.process;
                let reason =
                    format!("process {number} continues process {process}, which is not done yet");
                return Err(Malformed { line: history.line(begin as usize), reason });
            }
        }
        Ok(())
    }
}
