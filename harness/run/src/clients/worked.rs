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
    /// For keys that one write does not cover: a transfer for each account of a bank, and each
    /// operation of a custom object. They are stored by their key, and that account or name.
    pub(super) parts: BTreeMap<(String, String), Operation>,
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
            | Action::Remove(_) => {
                examples.add_kind(operation);
                if let Some(key) = &operation.key {
                    examples.add_write(key, || operation.clone());
                }
            }
            Action::Read { .. }
            | Action::ReadAccounts(_)
            | Action::Contains(_)
            | Action::Generate
            | Action::Echo(_) => examples.add_kind(operation),
            Action::Call { f, .. } => examples.add_part(f.to_string(), operation),
            Action::Transfer { from, to, .. } => {
                // The account that got the money can pay some of it back.
                let action = Action::Transfer { from: *to, to: *from, amount: 1 };
                let back = Operation { key: operation.key.clone(), action };
                examples.add_part(from.to_string(), &back);
                examples.add_part(to.to_string(), &back);
            }
            Action::Transaction(steps) => examples.add_transaction(steps),
            _ => {}
        }
    }

    /// Returns the examples. An operation of a custom object that has a condition is none, because
    /// its server may refuse it like any other request.
    pub(super) fn examples(&self, workload: &Workload) -> Examples {
        let mut examples = self.lock().clone();
        if let Some(object) = &workload.workload.custom {
            examples.kinds.retain(|f, _| !object.has_condition(f));
            examples.parts.retain(|(_, f), _| !object.has_condition(f));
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

    fn add_part(&mut self, part: String, operation: &Operation) {
        self.add_kind(operation);
        if let Some(key) = &operation.key {
            self.parts.entry((key.clone(), part)).or_insert_with(|| operation.clone());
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
