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
    /// For each key, one of each way in which it was used.
    pub(super) keys: BTreeMap<String, BTreeMap<Usage, Operation>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Usage {
    Kind(&'static str),
    /// An account of a bank has paid, or was paid.
    Debit(u32),
    Credit(u32),
}

impl Worked {
    /// Notes a success. Queues, locks, leases and streams have a final phase of their own.
    pub(super) fn note(&self, operation: &Operation) {
        let mut examples = self.lock();
        let key = operation.key.as_deref();
        match &operation.action {
            Action::Read { .. }
            | Action::Write(_)
            | Action::Cas { .. }
            | Action::Add(_)
            | Action::Insert { .. }
            | Action::Remove(_)
            | Action::Contains(_)
            | Action::ReadAccounts(_)
            | Action::Generate
            | Action::Echo(_)
            | Action::Call { .. } => examples.add(operation.f(), key, operation),
            Action::Transfer { from, to, .. } => {
                let action = Action::Transfer { from: *from, to: *to, amount: 1 };
                let transfer = Operation { key: operation.key.clone(), action };
                examples.add(operation.f(), None, &transfer);
                examples.add_usage(key, Usage::Debit(*from), &transfer);
                examples.add_usage(key, Usage::Credit(*to), &transfer);
            }
            Action::Transaction(steps) => steps.iter().for_each(|step| examples.add_step(step)),
            _ => {}
        }
    }

    /// Returns the examples. An operation of a custom object that depends on the state is none,
    /// because its server may refuse it like any other request.
    pub(super) fn examples(&self, workload: &Workload) -> Examples {
        let mut examples = self.lock().clone();
        if let Some(object) = &workload.workload.custom {
            examples.kinds.retain(|f, _| !object.depends_on_state(f));
            for usages in examples.keys.values_mut() {
                usages.retain(|_, operation| !object.depends_on_state(operation.f()));
            }
        }
        examples
    }

    fn lock(&self) -> MutexGuard<'_, Examples> {
        self.0.lock().expect("no client panics")
    }
}

impl Examples {
    fn add(&mut self, kind: &'static str, key: Option<&str>, operation: &Operation) {
        self.kinds.entry(kind).or_insert_with(|| operation.clone());
        self.add_usage(key, Usage::Kind(kind), operation);
    }

    fn add_usage(&mut self, key: Option<&str>, usage: Usage, operation: &Operation) {
        if let Some(key) = key {
            let usages = self.keys.entry(key.into()).or_default();
            usages.entry(usage).or_insert_with(|| operation.clone());
        }
    }

    /// Each step of a transaction is asked for alone, so that a failure names its key. One that
    /// only reads is of the kind `read`, which a replica may serve.
    fn add_step(&mut self, step: &Micro) {
        let alone = Operation { key: None, action: Action::Transaction(vec![step.clone()]) };
        match step {
            Micro::Write { key, .. } | Micro::Append { key, .. } => {
                self.add("txn", Some(key), &alone);
            }
            Micro::Read { key, .. } => self.add("read", Some(key), &alone),
            Micro::Scan(_) => {
                self.add("read", None, &alone);
                // It may fail for good while plain reads work.
                self.add("scan", None, &alone);
            }
        }
    }
}
