//! The operations that the doctor tries on each kind of object, with their expected results. Pure.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::time::Duration;

use checker::history::{Cause, EventType};
use faultline_spec::plan::{Action, Consumer, Lease, LeaseStep, Micro, Operation, OperationStream};
use faultline_spec::workload::{ObjectKind, Workload};
use serde_json::{Value, json};

use super::Kinds;
use crate::Outcome;
use crate::system_file::file::SystemFile;

/// The value that is written. It is no status, term or revision, so it stands out in a response.
pub(super) const WRITTEN: i64 = 4242;
/// The keys of one kind: for the leader, an overwrite and a `cas`, and for a follower's write and
/// read.
const KEYS_PER_KIND: u32 = 5;
/// How many generated operations are searched for one of each name.
const GENERATED_MAX: usize = 1_000;
const LEASE_TIME: Duration = Duration::from_secs(5);

/// Returns how many keys the workload must have, because `setup` may have to create them.
pub fn keys_needed(workload: &Workload, kinds: Kinds) -> u32 {
    let for_restart = 1;
    KEYS_PER_KIND * Subject::all(workload, kinds).len() as u32 + for_restart
}

/// Hands out keys that no operation has used.
#[derive(Debug, Default)]
pub(super) struct Keys(u32);

impl Keys {
    pub(super) fn unused(&mut self) -> String {
        self.0 += 1;
        format!("k{}", self.0 - 1)
    }
}

/// A kind of object to try.
#[derive(Clone, Debug)]
pub(super) struct Subject {
    pub(super) kind: ObjectKind,
    /// For a custom object: one operation of each name.
    generated: Vec<Operation>,
}

/// An operation with its purpose.
#[derive(Clone, Debug)]
pub(super) struct Trial {
    pub(super) purpose: &'static str,
    pub(super) operation: Operation,
    pub(super) expected: Expected,
}

/// What a correct server responds.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Expected {
    /// A success that finds no data.
    Nothing,
    /// A success that finds [`WRITTEN`].
    Written,
    /// A successful read, whatever it finds.
    Response,
    /// A success with this value.
    Value(Value),
    Success,
    /// A failure without an effect.
    Refusal,
    /// A success, or a refusal because of the object's state.
    Service,
}

impl Subject {
    /// Lists the kinds that can be tried. The operations of a custom object need its workload.
    pub(super) fn all(workload: &Workload, kinds: Kinds) -> Vec<Self> {
        let own = workload.workload.kind;
        let defined = SystemFile::of(&workload.system).into_iter().flat_map(|it| it.clients.keys());
        let mut subjects = Vec::new();
        for &kind in defined.filter(|kind| kinds == Kinds::All || **kind == own) {
            if !kind.is_custom() {
                subjects.push(Self { kind, generated: Vec::new() });
            } else if kind == own {
                subjects.push(Self { kind, generated: one_of_each_name(workload) });
            }
        }
        subjects
    }

    /// Returns the operation that reads what [`Self::write`] writes, if the kind has these two.
    pub(super) fn read(&self, key: &str) -> Option<Operation> {
        let action = match self.kind {
            ObjectKind::Register => Action::Read { missing: Value::Null },
            ObjectKind::Counter | ObjectKind::PnCounter => Action::Read { missing: json!(0) },
            ObjectKind::Set | ObjectKind::SetFull => Action::Read { missing: json!([]) },
            ObjectKind::Queue => Action::Dequeue,
            ObjectKind::Broker => Action::Receive(Consumer::Acknowledges),
            ObjectKind::Stream => Action::Poll { from: json!(0) },
            ObjectKind::ListAppend | ObjectKind::RwRegister => {
                return Some(transaction(Micro::Read { key: key.into() }));
            }
            _ => return None,
        };
        Some(Operation::on(key, action))
    }

    pub(super) fn write(&self, key: &str) -> Option<Operation> {
        let action = match self.kind {
            ObjectKind::Register => Action::Write(WRITTEN),
            ObjectKind::Counter | ObjectKind::PnCounter => Action::Add(WRITTEN),
            ObjectKind::Set => Action::Insert { element: WRITTEN, reports_change: true },
            ObjectKind::SetFull => Action::Insert { element: WRITTEN, reports_change: false },
            ObjectKind::Queue => Action::Enqueue(WRITTEN),
            ObjectKind::Broker => Action::Publish(WRITTEN),
            ObjectKind::Stream => Action::Send(WRITTEN),
            ObjectKind::ListAppend => {
                return Some(transaction(Micro::Append { key: key.into(), element: WRITTEN }));
            }
            ObjectKind::RwRegister => {
                return Some(transaction(Micro::Write { key: key.into(), value: WRITTEN }));
            }
            _ => return None,
        };
        Some(Operation::on(key, action))
    }

    /// Returns the trials that write a second register twice, if the client `performs` them.
    pub(super) fn overwrite(
        &self,
        keys: &mut Keys,
        performs: impl Fn(&str) -> bool,
    ) -> Option<[Trial; 4]> {
        if self.kind != ObjectKind::Register || !performs("read") || !performs("write") {
            return None;
        }
        let key = keys.unused();
        let second = WRITTEN - 1;
        let replace = Operation::on(&key, Action::Write(second));
        Some([
            Trial::new("read a second key", self.read(&key)?, Expected::Nothing),
            Trial::new("write that one", self.write(&key)?, Expected::Success),
            Trial::new("overwrite it", replace, Expected::Success),
            Trial::new("read the new value", self.read(&key)?, Expected::Value(json!(second))),
        ])
    }

    /// Returns the other operations of the kind. They follow the write of `key` and its read, which
    /// returned `read`.
    pub(super) fn others(&self, key: &str, read: &Value, keys: &mut Keys) -> Vec<Trial> {
        use Expected::{Nothing, Refusal, Service, Success};
        let steps = match self.kind {
            ObjectKind::Register => return compare_and_set(key, &keys.unused()),
            ObjectKind::Set => vec![
                ("look it up", Action::Contains(WRITTEN), Expected::Value(json!([WRITTEN, true]))),
                ("remove it", Action::Remove(WRITTEN), Success),
                ("read the empty set", Action::Read { missing: json!([]) }, Nothing),
            ],
            ObjectKind::Broker => vec![("acknowledge it", Action::Ack(read[0].clone()), Success)],
            ObjectKind::Lock => vec![
                ("acquire a free lock", Action::Acquire("c0".into()), Success),
                ("acquire it for another owner", Action::Acquire("c1".into()), Refusal),
                ("release it", Action::Release("c0".into()), Success),
            ],
            ObjectKind::Lease => vec![
                ("acquire a free lease", lease(LeaseStep::Acquire, "c0-1"), Success),
                ("renew it", lease(LeaseStep::Renew, "c0-1"), Success),
                ("acquire it for another owner", lease(LeaseStep::Acquire, "c1-1"), Refusal),
                ("release it", lease(LeaseStep::Release, "c0-1"), Success),
            ],
            ObjectKind::Bank => {
                let balances = Expected::Value(json!({ "0": 7, "1": 13 }));
                vec![
                    (
                        "open two accounts",
                        Action::FillAccounts { accounts: 2, balance: 10 },
                        Success,
                    ),
                    ("transfer 3", Action::Transfer { from: 0, to: 1, amount: 3 }, Success),
                    ("read the balances", Action::ReadAccounts(2), balances),
                ]
            }
            ObjectKind::UniqueIds => {
                let operation = Operation { key: None, action: Action::Generate };
                return vec![Trial::new("generate an ID", operation, Success)];
            }
            ObjectKind::Echo => {
                vec![("echo a text", Action::Echo("a".into()), Expected::Value(json!("a")))]
            }
            _ => {
                let actions = self.generated.iter().map(|it| (it.f(), it.action.clone(), Service));
                actions.collect()
            }
        };
        let on_key = steps.into_iter().map(|(purpose, action, expected)| {
            Trial::new(purpose, Operation::on(key, action), expected)
        });
        on_key.collect()
    }
}

impl Trial {
    pub(super) fn new(purpose: &'static str, operation: Operation, expected: Expected) -> Self {
        Self { purpose, operation, expected }
    }

    /// Whether an outcome is the expected one.
    pub(super) fn accepts(&self, outcome: &Outcome) -> bool {
        let is_ok = outcome.event_type == EventType::Ok;
        match &self.expected {
            Expected::Nothing => match &self.operation.action {
                Action::Read { missing } => is_ok && outcome.value == *missing,
                _ => is_ok && numbers(&outcome.value).is_empty(),
            },
            Expected::Written => is_ok && numbers(&outcome.value).contains(&WRITTEN),
            Expected::Value(value) => is_ok && outcome.value == *value,
            Expected::Response | Expected::Success => is_ok,
            Expected::Refusal => outcome.event_type == EventType::Fail,
            Expected::Service => is_ok || outcome.cause == Some(Cause::State),
        }
    }

    /// Whether another attempt after this outcome leaves the results of later trials as they are.
    pub(super) fn may_repeat(&self, outcome: &Outcome) -> bool {
        let only_reads =
            matches!(self.expected, Expected::Nothing | Expected::Written | Expected::Response)
                || matches!(self.operation.action, Action::Read { .. });
        let is_idempotent = matches!(
            self.operation.action,
            Action::Write(_) | Action::Insert { .. } | Action::FillAccounts { .. }
        );
        only_reads || is_idempotent || outcome.event_type == EventType::Fail
    }
}

fn compare_and_set(written: &str, missing: &str) -> Vec<Trial> {
    let right = Action::Cas { old: Some(WRITTEN), new: WRITTEN + 1 };
    let wrong = Action::Cas { old: Some(WRITTEN), new: WRITTEN + 2 };
    let creating = Action::Cas { old: None, new: WRITTEN + 3 };
    vec![
        Trial::new("cas from its value", Operation::on(written, right), Expected::Success),
        Trial::new("cas from a wrong value", Operation::on(written, wrong), Expected::Refusal),
        Trial::new("cas on a missing key", Operation::on(missing, creating), Expected::Service),
    ]
}

fn transaction(step: Micro) -> Operation {
    Operation { key: None, action: Action::Transaction(vec![step]) }
}

fn lease(step: LeaseStep, owner: &str) -> Action {
    Action::Lease(Lease { step, owner: owner.into(), ttl: LEASE_TIME })
}

/// Returns the first operation of each name that a client of a custom object generates.
fn one_of_each_name(workload: &Workload) -> Vec<Operation> {
    let Some(object) = &workload.workload.custom else { return Vec::new() };
    if workload.clients.rate == 0.0 {
        return Vec::new();
    }
    let mut operations: Vec<Operation> = Vec::new();
    for mut operation in OperationStream::new(workload, 0, 0).take(GENERATED_MAX) {
        if let Action::Call { f, argument } = &mut operation.action {
            object.fill_in(f, argument, &Value::Null);
        }
        if operations.iter().all(|known| known.f() != operation.f()) {
            operations.push(operation);
        }
    }
    operations
}

/// Lists the numbers in a value.
fn numbers(value: &Value) -> Vec<i64> {
    match value {
        Value::Array(items) => items.iter().flat_map(numbers).collect(),
        other => Vec::from_iter(other.as_i64()),
    }
}
