//! Lets clients write the value 0, and keeps it as unique as the other values.

use std::collections::BTreeSet;
use std::sync::Mutex;

use faultline_spec::plan::Operation;
use faultline_spec::workload::Workload;

/// Where 0 was written.
pub(super) struct Zeros {
    is_allowed: bool,
    /// Whether each key gets a 0. A register soon loses it, but a collection keeps it, and a broker
    /// may drop a message that another of its queues has had.
    is_by_key: bool,
    keys: Mutex<BTreeSet<String>>,
}

impl Zeros {
    pub(super) fn new(workload: &Workload) -> Self {
        Self {
            is_allowed: workload.writes_zero(),
            is_by_key: workload.workload.kind.profile().overwrites,
            keys: Mutex::default(),
        }
    }

    /// Lets an operation write 0 instead of its value, if no other one has. Returns whether it did.
    pub(super) fn put_into(&self, operation: &mut Operation) -> bool {
        if !self.is_allowed {
            return false;
        }
        let Some((key, value)) = operation.written_mut() else { return false };
        let mut keys = self.keys.lock().expect("no client panics");
        let is_first = if self.is_by_key { !keys.contains(key) } else { keys.is_empty() };
        if is_first {
            keys.insert(key.into());
            *value = 0;
        }
        is_first
    }
}
