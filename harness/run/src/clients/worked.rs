//! Remembers what has worked in a run, so that its final requests can ask for the same.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard};

use faultline_spec::plan::{Action, Micro, Operation};
use faultline_spec::workload::Workload;

/// Shared by all clients of a run.
#[derive(Debug, Default)]
pub(crate) struct Worked(Mutex<Examples>);

/// Operations that have succeeded, and can be repeated at any time.
#[derive(Clone, Debug, Default)]
pub(super) struct Examples {
    /// One of each kind.
    pub(super) kinds: BTreeMap<&'static str, Operation>,
    /// A write of each key.
    pub(super) writes: BTreeMap<String, Operation>,
}

impl Worked {
    /// Notes a success. Queues, locks, leases and streams have a final phase of their own.
    pub(super) fn note(&self, operation: &Operation) {
        let mut examples = self.lock();
        match &operation.action {
            Action::Write(_)
            | Action::Cas { .. }
            | Action::Add(_)
            | Action::Insert { .. }
            | Action::Remove(_)
            | Action::Transfer { .. } => {
                examples.add_kind(operation);
                if let Some(key) = &operation.key {
                    examples.add_write(key, || operation.clone());
                }
            }
            Action::Read { .. }
            | Action::ReadAccounts(_)
            | Action::Contains(_)
            | Action::Generate
            | Action::Echo(_)
            | Action::Call { .. } => examples.add_kind(operation),
            Action::Transaction(steps) => examples.add_transaction(steps),
            _ => {}
        }
    }

    /// Returns the examples. Whether an operation that changes a custom object can be repeated
    /// depends on its state, so only those that read it are among them.
    pub(super) fn examples(&self, workload: &Workload) -> Examples {
        let mut examples = self.lock().clone();
        if let Some(object) = &workload.workload.custom {
            examples.kinds.retain(|f, _| object.reads().any(|read| read == *f));
        }
        examples
    }

    fn lock(&self) -> MutexGuard<'_, Examples> {
        self.0.lock().expect("no client panics")
    }
}

impl Examples {
    fn add_kind(&mut self, operation: &Operation) {
        self.kinds.entry(operation.f()).or_insert_with(|| operation.clone());
    }

    fn add_write(&mut self, key: &str, write: impl FnOnce() -> Operation) {
        if !self.writes.contains_key(key) {
            self.writes.insert(key.into(), write());
        }
    }

    /// Each step is asked for alone, so that a failure names its key. A transaction that only reads
    /// is of the kind `read`, which a replica may serve.
    fn add_transaction(&mut self, steps: &[Micro]) {
        for step in steps {
            match step {
                Micro::Write { key, .. } | Micro::Append { key, .. } => {
                    self.kinds.entry("txn").or_insert_with(|| alone(step));
                    self.add_write(key, || alone(step));
                }
                Micro::Read { .. } | Micro::Scan(_) => {
                    self.kinds.entry("read").or_insert_with(|| alone(step));
                }
            }
        }
    }
}

fn alone(step: &Micro) -> Operation {
    Operation { key: None, action: Action::Transaction(vec![step.clone()]) }
}
