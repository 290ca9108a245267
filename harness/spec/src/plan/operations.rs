//! Generates the operations of each client: an endless stream, derived from the seed.

use std::time::Duration;

use checker::properties::durable_copies::MARKED;
use faultline_base::random::{Random, stream};
use serde_json::{Value, json};

use super::operation::{Action, Consumer, Lease, LeaseStep, Micro, Operation};
use super::pace::Pace;
use crate::objects::Drawing;
use crate::workload::{ObjectKind, Work, Workload};

/// The largest amount of a transfer, and of an addition to a `pn-counter`.
const AMOUNT_MAX: u64 = 5;
/// The share of transfers that are so large that their source may have too little.
const LARGE_TRANSFERS: f64 = 0.1;
/// The share of successful `cas` after which the client sends one that must be refused.
const WRONG_CAS: f64 = 0.5;
/// The share of polls that name further keys, and the most that they name.
const WIDE_POLLS: f64 = 0.5;
const MORE_KEYS_MAX: u64 = 3;

/// A `cas` that must be refused. It follows one that succeeded.
#[derive(Clone, Copy, Debug)]
pub struct WrongCas {
    /// The value that it expects. Without one, it expects the value that was just replaced.
    pub never_written: Option<i64>,
    pub new: i64,
}

/// The operations of one client.
#[derive(Clone, Debug)]
pub struct OperationStream {
    random: Random,
    /// Draws what the first version of the generator did not have, so that the rest is the same.
    extras: Random,
    provokes_refusals: bool,
    polls_several_keys: bool,
    writes_zero: bool,
    work: Work,
    keys: Vec<String>,
    weights: Vec<(&'static str, u32)>,
    client: usize,
    clients: i64,
    /// The next value to write. Values are positive and unique over the whole run. So a value that
    /// is read identifies its write, which makes checking fast and every stale read visible.
    /// Clients put in the value 0 themselves, where a write is likely to succeed.
    next_value: i64,
    pace: Pace,
    /// The number of operations drawn so far, and the number expected in a run without delays.
    drawn: u64,
    expected: u64,
    /// By key: whether the client's last action on that lock was to acquire it.
    acquires: Vec<bool>,
}

impl OperationStream {
    /// Creates the stream of client `client`, counted from 0. The rate must be above 0.
    pub fn new(workload: &Workload, seed: u64, client: usize) -> Self {
        let mut random = stream(seed, &format!("client {client}"));
        let clients = workload.clients.count;
        let interval = Duration::from_secs_f64(f64::from(clients) / workload.clients.rate);
        // Spread the clients over the interval, so that they do not all act at the same instant.
        let phase = Duration::from_nanos(random.below(interval.as_nanos().max(1) as u64));
        let pace = match workload.has_first_generator() {
            true => Pace::fixed(interval, phase),
            false => Pace::staggered(interval, clients, stream(seed, &format!("pace {client}"))),
        };
        let keys = workload.workload.key_names();
        let first = match workload.follows_writes() {
            true => workload.workload.greatest_initial().max(MARKED.start),
            false => workload.workload.greatest_initial(),
        };
        let expected = workload.duration.as_nanos() / interval.as_nanos().max(1);
        Self {
            random,
            extras: stream(seed, &format!("extras {client}")),
            provokes_refusals: workload.provokes_refusals(),
            polls_several_keys: workload.polls_several_keys(),
            writes_zero: workload.writes_zero(),
            acquires: vec![false; keys.len()],
            keys,
            weights: workload.workload.weights(),
            work: workload.workload.clone(),
            client,
            clients: i64::from(clients),
            next_value: first + client as i64 + 1,
            pace,
            drawn: 0,
            expected: expected.max(1) as u64,
        }
    }

    /// Returns the times of the operations.
    pub fn pace(&self) -> Pace {
        self.pace.clone()
    }

    /// Draws whether a `cas` is followed by a wrong one.
    pub fn wrong_cas(&mut self) -> Option<WrongCas> {
        (self.provokes_refusals && self.extras.chance(WRONG_CAS)).then(|| WrongCas {
            never_written: (self.extras.below(3) == 0).then(|| self.value()),
            new: self.value(),
        })
    }

    /// Draws the polls of further keys that go into one request with an operation.
    pub fn polls_beside(&mut self, operation: &Operation) -> Vec<Operation> {
        let is_poll = matches!(operation.action, Action::Poll { .. });
        if !(is_poll && self.polls_several_keys && self.extras.chance(WIDE_POLLS)) {
            return Vec::new();
        }
        let (count, keys) = (1 + self.extras.below(MORE_KEYS_MAX), self.planned_keys());
        let keys = (0..count).map(|_| &self.keys[self.extras.below(keys) as usize]);
        keys.map(|key| Operation::on(key, operation.action.clone())).collect()
    }

    fn value(&mut self) -> i64 {
        let value = self.next_value;
        self.next_value += self.clients;
        value
    }

    /// Draws a key. Of many registers, the first are used often and the last rarely. Clients
    /// contend for the first, and a wrong value of the last stays until somebody reads it.
    fn key(&mut self) -> usize {
        let mut keys = self.planned_keys();
        if self.work.kind == ObjectKind::Register {
            keys = 1 + self.random.below(keys);
        }
        self.random.below(keys) as usize
    }

    /// Returns the number of keys that the plan names. With `writes_per_key`, clients replace them
    /// as they fill up.
    fn planned_keys(&self) -> u64 {
        match self.work.writes_per_key {
            Some(_) => self.work.active_keys().into(),
            None => self.keys.len() as u64,
        }
    }

    /// Draws an operation name from the mix, in proportion to its weight.
    fn draw(&mut self) -> &'static str {
        let sum = self.weights.iter().map(|(_, weight)| u64::from(*weight)).sum();
        let mut drawn = self.random.below(sum);
        for (name, weight) in &self.weights {
            match drawn.checked_sub(u64::from(*weight)) {
                None => return name,
                Some(rest) => drawn = rest,
            }
        }
        unreachable!("what was drawn is below the sum of all weights")
    }

    fn action(&mut self, key: usize) -> Action {
        match self.work.kind {
            ObjectKind::Lock => return self.lock(key),
            ObjectKind::Set => return self.set_action(),
            ObjectKind::Described(_) => return self.call(),
            ObjectKind::Lease => return self.lease(),
            _ => {}
        }
        match self.draw() {
            "read" if self.work.kind == ObjectKind::Bank => {
                Action::ReadAccounts(self.work.accounts())
            }
            "read" => read(self.work.kind),
            "write" => Action::Write(self.value()),
            "cas" => Action::Cas { old: None, new: self.value() },
            // All increments are equal, which makes it fast to check whether the reads are
            // possible.
            "add" if self.work.kind == ObjectKind::Counter => Action::Add(1),
            "add" if self.work.kind == ObjectKind::PnCounter => Action::Add(self.amount()),
            "add" => Action::Insert { element: self.value(), tells: false },
            "enqueue" => Action::Enqueue(self.value()),
            "dequeue" => Action::Dequeue,
            "send" => Action::Send(self.value()),
            "poll" => Action::Poll { from: json!(0) },
            "publish" => Action::Publish(self.value()),
            "receive" => Action::Receive(self.consumer()),
            "transfer" => self.transfer(),
            "generate" => Action::Generate,
            "echo" => Action::Echo(format!("message {}", self.value())),
            other => unreachable!("{other} is weighed by no mix"),
        }
    }

    /// Draws what a client does with the message that it gets. A client that crashes starts again,
    /// which takes processor time, so few do.
    fn consumer(&mut self) -> Consumer {
        match self.random.below(100) {
            0..2 => Consumer::Crashes,
            2..8 => Consumer::Forgets,
            _ => Consumer::Acknowledges,
        }
    }

    /// Draws an operation on an object that a file describes.
    fn call(&mut self) -> Action {
        let f = self.draw();
        let Self { work, random, next_value, clients, client, .. } = self;
        let mut unique = || {
            *next_value += *clients;
            *next_value - *clients
        };
        let mut drawing = Drawing::new(random, &mut unique, *client);
        let object = work.described.as_ref();
        let argument = object.map_or(Value::Null, |object| object.draw(f, &mut drawing));
        Action::Call { f, argument }
    }

    /// Acquires and releases a lock in turn. Whether the acquire succeeded is not known here. If it
    /// did not, the release is refused.
    fn lock(&mut self, key: usize) -> Action {
        let name = owner(self.client);
        self.acquires[key] = !self.acquires[key];
        if self.acquires[key] { Action::Acquire(name) } else { Action::Release(name) }
    }

    fn lease(&mut self) -> Action {
        let step = match self.draw() {
            "renew" => LeaseStep::Renew,
            "release" => LeaseStep::Release,
            _ => LeaseStep::Acquire,
        };
        Action::Lease(Lease { step, owner: String::new(), ttl: self.work.ttl() })
    }

    /// Draws an action on a set. There are few elements, so that additions and removals of the same
    /// element meet.
    fn set_action(&mut self) -> Action {
        let f = self.draw();
        let element = self.random.below(u64::from(self.work.elements())) as i64;
        match f {
            "add" => Action::Insert { element, tells: true },
            "remove" => Action::Remove(element),
            "contains" => Action::Contains(element),
            _ => read(self.work.kind),
        }
    }

    /// Draws what is added to a counter, or subtracted from it.
    fn amount(&mut self) -> i64 {
        let amount = 1 + self.random.below(AMOUNT_MAX) as i64;
        let is_less = !self.work.grow_only && self.random.below(2) == 0;
        match self.writes_zero && self.extras.below(2 * AMOUNT_MAX) == 0 {
            true => 0,
            false if is_less => -amount,
            false => amount,
        }
    }

    /// Draws a transfer between two different accounts.
    fn transfer(&mut self) -> Action {
        let accounts = u64::from(self.work.accounts());
        let from = self.random.below(accounts);
        let to = (from + 1 + self.random.below(accounts - 1)) % accounts;
        let mut amount = 1 + self.random.below(AMOUNT_MAX) as u32;
        if self.provokes_refusals && self.extras.chance(LARGE_TRANSFERS) {
            amount = 1 + self.extras.below(2 * u64::from(self.work.balance())) as u32;
        }
        Action::Transfer { from: from as u32, to: to as u32, amount }
    }

    fn transaction(&mut self) -> Action {
        let length = 1 + self.random.below(u64::from(self.work.txn_length()));
        let step = |stream: &mut Self| {
            let key = stream.active_key();
            match stream.draw() {
                "r" => Micro::Read { key },
                "w" => Micro::Write { key, value: stream.value() },
                _ => Micro::Append { key, element: stream.value() },
            }
        };
        Action::Transaction((0..length).map(|_| step(self)).collect())
    }

    /// Draws one of the active keys. All clients move over the keys at the same pace, so that every
    /// key meets contention and no list grows without bound.
    fn active_key(&mut self) -> String {
        let (keys, active) = (self.planned_keys(), u64::from(self.work.active_keys()));
        let first = (keys - active) * self.drawn.min(self.expected) / self.expected;
        self.keys[(first + self.random.below(active)) as usize].clone()
    }
}

impl Iterator for OperationStream {
    type Item = Operation;

    fn next(&mut self) -> Option<Operation> {
        self.drawn += 1;
        if matches!(self.work.kind, ObjectKind::ListAppend | ObjectKind::RwRegister) {
            return Some(Operation { key: None, action: self.transaction() });
        }
        let key = self.key();
        let action = self.action(key);
        Some(Operation::on(self.keys[key].clone(), action))
    }
}

/// Returns the name under which a client acquires locks. It stays the same after an operation of
/// unknown outcome, so that the client can release a lock which that operation may have acquired.
pub(super) fn owner(client: usize) -> String {
    format!("c{client}")
}

/// Returns an action that reads a whole object of this kind.
pub(super) fn read(kind: ObjectKind) -> Action {
    let missing = match kind {
        ObjectKind::Counter | ObjectKind::PnCounter => json!(0),
        ObjectKind::Set | ObjectKind::SetFull => json!([]),
        _ => Value::Null,
    };
    Action::Read { missing }
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use super::*;
    use crate::workload::examples::{of_kind, workload};

    /// Returns the operations of 10 clients, 1000 each.
    fn drawn(workload: &Workload) -> Vec<Operation> {
        let of = |client| OperationStream::new(workload, 7, client).take(1_000);
        (0..10).flat_map(of).collect()
    }

    fn counts(operations: &[Operation]) -> BTreeMap<&'static str, usize> {
        let mut counts = BTreeMap::new();
        for operation in operations {
            *counts.entry(operation.f()).or_insert(0) += 1;
        }
        counts
    }

    #[test]
    fn written_values_are_unique_and_the_mix_is_respected() {
        let operations = drawn(&workload("mix: { read: 5, write: 4, cas: 1 }"));
        let mut values = BTreeSet::new();
        for operation in &operations {
            let (Action::Write(value) | Action::Cas { new: value, .. }) = operation.action else {
                continue;
            };
            assert!(value > 0 && values.insert(value), "{value} twice");
        }
        let counts = counts(&operations);
        assert!((4_700..5_300).contains(&counts["read"]), "{counts:?}");
        assert!((3_700..4_300).contains(&counts["write"]), "{counts:?}");
        assert!((800..1_200).contains(&counts["cas"]), "{counts:?}");
    }

    #[test]
    fn last_register_is_used_rarely() {
        let mut uses = BTreeMap::new();
        for operation in drawn(&of_kind("register", "keys: 10")) {
            *uses.entry(operation.key.unwrap()).or_insert(0) += 1;
        }
        assert!((2_700..3_200).contains(&uses["k0"]), "{uses:?}");
        assert!((70..130).contains(&uses["k9"]), "{uses:?}");
    }

    #[test]
    fn the_same_seed_gives_the_same_operations() {
        let workload = workload("mix: { read: 1, write: 1 }");
        let plan = |seed| OperationStream::new(&workload, seed, 3).take(50).collect::<Vec<_>>();
        assert_eq!(plan(7), plan(7));
        assert_ne!(plan(7), plan(8));
    }

    #[test]
    fn clients_share_the_rate() {
        let workload = workload("mix: { read: 1 }");
        let mut pace = OperationStream::new(&workload, 7, 0).pace();
        (0..100).for_each(|_| pace.begin(pace.due()));
        assert_eq!(pace.due().as_millis() / 20, 100); // 10 clients, 500/s
    }

    #[test]
    fn default_mix_uses_all_operations_of_a_kind_equally() {
        for (kind, functions) in [
            ("counter", vec!["add", "read"]),
            ("set", vec!["add", "contains", "read", "remove"]),
            ("set-full", vec!["add", "read"]),
            ("queue", vec!["dequeue", "enqueue"]),
            ("lock", vec!["acquire", "release"]),
            ("list-append", vec!["txn"]),
            ("rw-register", vec!["txn"]),
            ("bank", vec!["read", "transfer"]),
            ("unique-ids", vec!["generate"]),
            ("stream", vec!["poll", "send"]),
        ] {
            let operations = drawn(&of_kind(kind, "keys: 2"));
            let counts = counts(&operations);
            assert_eq!(counts.keys().copied().collect::<Vec<_>>(), functions, "{kind}");
            let fair = operations.len() / functions.len();
            let even = |count: &usize| (fair * 9 / 10..fair * 11 / 10).contains(count);
            assert!(counts.values().all(even), "{kind}: {counts:?}");
        }
    }

    #[test]
    fn queue_and_set_full_elements_are_unique_and_set_elements_are_shared() {
        for kind in ["set-full", "queue"] {
            let mut seen = BTreeSet::new();
            for operation in drawn(&of_kind(kind, "keys: 2")) {
                let (Action::Insert { element, .. } | Action::Enqueue(element)) = operation.action
                else {
                    continue;
                };
                assert!(seen.insert(element), "{kind}: {element} twice");
            }
        }
        let operations = drawn(&of_kind("set", "keys: 2, elements: 3"));
        let elements: BTreeSet<_> =
            operations.iter().filter_map(|operation| operation.value().as_i64()).collect();
        assert_eq!(elements, BTreeSet::from([0, 1, 2]));
    }

    #[test]
    fn most_consumers_acknowledge_and_some_forget_or_crash() {
        let operations = drawn(&of_kind("broker", "keys: 2"));
        let count = |consumer| {
            let is_its = |operation: &&Operation| operation.action == Action::Receive(consumer);
            operations.iter().filter(is_its).count()
        };
        let [most, some, few] =
            [Consumer::Acknowledges, Consumer::Forgets, Consumer::Crashes].map(count);
        assert!(most > 4_000 && some < 500 && few < 200 && few > 0, "{most} {some} {few}");
    }

    #[test]
    fn client_alternately_acquires_and_releases_each_lock() {
        let workload = of_kind("lock", "keys: 2");
        let mut last: BTreeMap<String, Action> = BTreeMap::new();
        for operation in OperationStream::new(&workload, 7, 3).take(100) {
            let expected = match last.get(operation.key.as_ref().unwrap()) {
                Some(Action::Acquire(_)) => Action::Release("c3".into()),
                _ => Action::Acquire("c3".into()),
            };
            assert_eq!(operation.action, expected);
            last.insert(operation.key.unwrap(), operation.action);
        }
    }

    #[test]
    fn transactions_use_every_key_and_never_repeat_a_value() {
        for (kind, write) in [("list-append", "append"), ("rw-register", "w")] {
            // 500/s for 30 s: 1500 operations for each client.
            let workload = of_kind(kind, "keys: 20, txn_length: 3");
            let (mut values, mut lengths) = (BTreeSet::new(), BTreeSet::new());
            let mut keys: Vec<BTreeSet<String>> = vec![BTreeSet::new(); 3];
            for client in 0..10 {
                for (place, operation) in
                    OperationStream::new(&workload, 7, client).take(1_500).enumerate()
                {
                    let Action::Transaction(steps) = operation.action else { panic!() };
                    lengths.insert(steps.len());
                    for step in steps {
                        let step = step.value();
                        keys[place / 500].insert(step[1].as_str().unwrap().to_string());
                        assert!(step[0] == "r" && step[2].is_null() || step[0] == write);
                        assert!(step[0] == "r" || values.insert(step[2].as_i64()), "{step}");
                    }
                }
            }
            assert_eq!(lengths, BTreeSet::from([1, 2, 3]));
            let all: BTreeSet<_> = keys.iter().flatten().collect();
            assert_eq!(all.len(), 20, "{kind}: every key has its turn");
            assert!(keys[0].is_disjoint(&keys[2]), "{kind}: and it ends");
        }
    }

    #[test]
    fn pn_counter_goes_up_and_down_unless_it_only_grows() {
        let mut workload = of_kind("counter", "keys: 1, mix: { add: 1 }");
        workload.workload.kind = ObjectKind::PnCounter;
        let amounts = |workload: &Workload| -> BTreeSet<_> {
            drawn(workload).iter().filter_map(|operation| operation.value().as_i64()).collect()
        };
        assert_eq!(amounts(&workload), (-5..=5).collect());
        workload.workload.grow_only = true;
        assert_eq!(amounts(&workload), (0..=5).collect());
    }

    #[test]
    fn transfer_is_between_two_different_accounts() {
        for operation in drawn(&of_kind("bank", "keys: 1, accounts: 2, mix: { transfer: 1 }")) {
            let Action::Transfer { from, to, amount } = operation.action else { panic!() };
            assert!(from < 2 && to < 2 && from != to && amount > 0, "{from} {to} {amount}");
        }
    }
}
