//! Plans the operations before the first and after the last operation of the clients.

use serde_json::Value;

use super::operation::{Action, Consumer, Lease, LeaseStep, Micro, Operation};
use super::operations::{owner, read};
use crate::workload::{ObjectKind, Workload};

/// Returns the operations that set up the initial state, before clients begin. They are not part of
/// the history.
pub fn preparations(workload: &Workload) -> Vec<Operation> {
    let work = &workload.workload;
    let (accounts, balance) = (work.accounts(), work.balance());
    let fill = |key| Operation::on(key, Action::FillAccounts { accounts, balance });
    match work.kind {
        ObjectKind::Bank => work.key_names().into_iter().map(fill).collect(),
        _ => vec![],
    }
}

/// Returns the changes that one node gets before the final reads. A node that reads a counter from
/// Maelstrom's `seq-kv` can be stale only by what came after its own last request, and without
/// these that is nothing in every second run.
pub fn last_changes(workload: &Workload) -> Vec<Operation> {
    let work = &workload.workload;
    let is_wanted = workload.system.maelstrom.is_some() && !workload.has_first_generator();
    match work.kind == ObjectKind::PnCounter && is_wanted {
        true => vec![Operation::on(&work.key_names()[0], Action::Add(1)); 2],
        false => Vec::new(),
    }
}

/// An operation after all faults have been healed.
#[derive(Clone, Debug, PartialEq)]
pub struct FinalStep {
    /// The operation, retried until it is answered.
    pub operation: Operation,
    /// How often to repeat it, until it returns nothing.
    pub times: usize,
}

impl FinalStep {
    /// Whether it empties a queue, however long that is.
    pub fn drains(&self) -> bool {
        self.times == usize::MAX
    }
}

/// How often an operation is repeated that takes something from an object which a file describes.
/// It may never return nothing.
const TAKEN_MAX: usize = 1_000;

/// Returns the operations that run after the heal. They inspect every key, so that the permanent
/// loss of an acknowledged change becomes visible there at the latest.
pub fn final_steps(workload: &Workload) -> Vec<FinalStep> {
    workload.workload.key_names().iter().flat_map(|key| of_key(workload, key)).collect()
}

fn of_key(workload: &Workload, key: &str) -> Vec<FinalStep> {
    let work = &workload.workload;
    let on = |action| FinalStep { operation: Operation::on(key, action), times: 1 };
    match work.kind {
        ObjectKind::Register
        | ObjectKind::Counter
        | ObjectKind::PnCounter
        | ObjectKind::SetFull => vec![on(read(work.kind))],
        // Reading the whole set would make its elements depend on each other. That would make the
        // history hard to check.
        ObjectKind::Set => {
            (0..work.elements()).map(|element| on(Action::Contains(element.into()))).collect()
        }
        ObjectKind::Queue => vec![FinalStep { times: usize::MAX, ..on(Action::Dequeue) }],
        ObjectKind::Broker => {
            vec![FinalStep { times: usize::MAX, ..on(Action::Receive(Consumer::Acknowledges)) }]
        }
        ObjectKind::Lock => lock(workload.clients.count as usize).map(on).collect(),
        ObjectKind::ListAppend | ObjectKind::RwRegister => {
            let steps = vec![Micro::Read { key: key.to_string() }];
            let operation = Operation { key: None, action: Action::Transaction(steps) };
            vec![FinalStep { operation, times: 1 }]
        }
        ObjectKind::Bank => vec![on(Action::ReadAccounts(work.accounts()))],
        ObjectKind::UniqueIds => vec![on(Action::Generate)],
        ObjectKind::Echo => vec![on(Action::Echo("the last message".into()))],
        ObjectKind::Lease => {
            let (step, owner) = (LeaseStep::Acquire, String::new());
            vec![on(Action::Lease(Lease { step, owner, ttl: work.ttl() }))]
        }
        // A new client begins at the beginning, and polls until the end.
        ObjectKind::Stream => vec![on(Action::Poll { from: 0.into() })],
        ObjectKind::Described(_) => {
            let readers = work.described.iter().flat_map(|object| object.readers());
            let call = |(f, takes)| {
                let times = if takes { TAKEN_MAX } else { 1 };
                FinalStep { times, ..on(Action::Call { f, argument: Value::Null }) }
            };
            readers.map(call).collect()
        }
    }
}

/// Releases the lock for every client that may hold it. After that, it can be acquired once more,
/// with a greater fencing token.
fn lock(clients: usize) -> impl Iterator<Item = Action> {
    let everybody = (0..clients).map(|client| Action::Release(owner(client)));
    everybody.chain([Action::Acquire(owner(0)), Action::Release(owner(0))])
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::workload::examples::of_kind;

    #[test]
    fn final_steps_inspect_every_key_of_every_kind() {
        let kinds = [
            "register",
            "counter",
            "set",
            "set-full",
            "queue",
            "lock",
            "list-append",
            "rw-register",
            "bank",
            "unique-ids",
            "stream",
        ];
        for kind in kinds {
            let workload = of_kind(kind, "keys: 3");
            let steps = final_steps(&workload);
            for key in ["k0", "k1", "k2"] {
                let looks = |step: &FinalStep| match &step.operation.key {
                    Some(own) => own == key,
                    None => step.operation.value()[0][1] == *key,
                };
                assert!(steps.iter().any(looks), "{kind} {key}");
            }
            let is_emptied = kind == "queue";
            assert_eq!(steps.iter().any(|step| step.times > 1), is_emptied);
            let prepared = preparations(&workload).len();
            assert_eq!(prepared, if kind == "bank" { 3 } else { 0 });
        }
    }

    #[test]
    fn queues_of_a_broker_are_drained() {
        let steps = final_steps(&of_kind("broker", "keys: 2"));
        let keys: Vec<_> = steps.iter().map(|step| step.operation.key.as_deref()).collect();
        assert_eq!(keys, [Some("k0"), Some("k1")]);
        let take = Action::Receive(Consumer::Acknowledges);
        assert!(steps.iter().all(|step| step.drains() && step.operation.action == take));
    }

    #[test]
    fn every_client_releases_the_lock_before_it_is_acquired_again() {
        let steps = final_steps(&of_kind("lock", "keys: 1"));
        let f: Vec<_> = steps.iter().map(|step| step.operation.f()).collect();
        assert_eq!(f, [["release"; 10].as_slice(), &["acquire", "release"]].concat());
    }
}
