//! Generates the operations of each client: an endless stream, derived from the seed.

use std::collections::BTreeSet;
use std::time::Duration;

use checker::run_checks::durable_copies::MARKED;
use faultline_base::random::stream;

use super::pace::Pace;
use crate::kind::{Extras, Generator, Operation, SessionAction, WrongCas};
use crate::workload::Workload;

/// How far a client looks ahead for a kind of operation.
const SKIPPED_MAX: usize = 2_000;

/// The operations of one client.
#[derive(Clone, Debug)]
pub struct OperationStream {
    generator: Generator,
    pace: Pace,
}

impl OperationStream {
    /// Creates the stream of client `client`, counted from 0. The rate must be above 0.
    pub fn new(workload: &Workload, seed: u64, client: usize) -> Self {
        let mut random = stream(seed, &format!("client {client}"));
        let clients = workload.clients.count;
        let interval = Duration::from_secs_f64(f64::from(clients) / workload.clients.rate);
        // The value is unused, but without this draw every seed would give other operations.
        random.below(interval.as_nanos().max(1) as u64);
        let pace = Pace::new(interval, clients, stream(seed, &format!("pace {client}")));

        // Clients write only greater numbers, so that every value has one source.
        let value_floor = if workload.follows_writes() {
            workload.workload.greatest_initial().max(MARKED.start)
        } else {
            workload.workload.greatest_initial()
        };
        let expected = workload.duration.as_nanos() / interval.as_nanos().max(1);
        let generator = Generator {
            work: workload.workload.clone(),
            weights: workload.workload.weights(),
            random,
            extras: Extras {
                random: stream(seed, &format!("extras {client}")),
                provokes_refusals: workload.provokes_refusals(),
                polls_several_keys: workload.polls_several_keys(),
                writes_zero: workload.writes_zero(),
            },
            client,
            clients: i64::from(clients),
            next_value: value_floor + client as i64 + 1,
            generated: 0,
            expected: expected.max(1) as u64,
            held: BTreeSet::new(),
        };
        Self { generator, pace }
    }

    /// Returns the times of the operations.
    pub fn pace(&self) -> Pace {
        self.pace.clone()
    }

    /// Skips to the next operation that is wanted. Stays where it is if none comes soon.
    pub fn skip_to(&mut self, is_wanted: impl Fn(&Operation) -> bool) -> Option<Operation> {
        let mut ahead = self.clone();
        let wanted = ahead.by_ref().take(SKIPPED_MAX).find(is_wanted)?;
        *self = ahead;
        Some(wanted)
    }

    /// Chooses whether a `cas` is followed by a wrong one.
    pub fn wrong_cas(&mut self) -> Option<WrongCas> {
        self.generator.wrong_cas()
    }

    /// Returns how a consumer gets its keys before the first planned `assign` or `subscribe`.
    pub fn first_assignment(&self) -> SessionAction {
        self.generator.first_assignment()
    }

    /// Chooses the sends that follow an operation while it is still in flight.
    pub fn sends_behind(&mut self, operation: &Operation) -> Vec<Operation> {
        self.generator.sends_behind(operation)
    }

    /// Chooses the polls of further keys that go into one request with an operation.
    pub fn polls_beside(&mut self, operation: &Operation) -> Vec<Operation> {
        self.generator.polls_beside(operation)
    }
}

impl Iterator for OperationStream {
    type Item = Operation;

    fn next(&mut self) -> Option<Operation> {
        self.generator.generated += 1;
        Some(self.generator.work.kind.definition().generate(&mut self.generator))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::kind::{Action, Consumer, ObjectKind};
    use crate::workload::examples::{of_kind, workload};

    /// Returns the operations of 10 clients, 1000 each.
    fn generated(workload: &Workload) -> Vec<Operation> {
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
        let operations = generated(&workload("mix: { read: 5, write: 4, cas: 1 }"));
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
        for operation in generated(&of_kind("register", "keys: 10")) {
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
            let operations = generated(&of_kind(kind, "keys: 2"));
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
            for operation in generated(&of_kind(kind, "keys: 2")) {
                let (Action::Insert { element, .. } | Action::Enqueue(element)) = operation.action
                else {
                    continue;
                };
                assert!(seen.insert(element), "{kind}: {element} twice");
            }
        }
        let operations = generated(&of_kind("set", "keys: 2, elements: 3"));
        let elements: BTreeSet<_> =
            operations.iter().filter_map(|operation| operation.value().as_i64()).collect();
        assert_eq!(elements, BTreeSet::from([0, 1, 2]));
    }

    #[test]
    fn most_consumers_acknowledge_and_some_forget_or_crash() {
        let operations = generated(&of_kind("broker", "keys: 2"));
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
            let mut values = BTreeSet::new();
            let mut lengths = BTreeSet::new();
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
            generated(workload).iter().filter_map(|operation| operation.value().as_i64()).collect()
        };
        assert_eq!(amounts(&workload), (-5..=5).collect());
        workload.workload.grow_only = true;
        assert_eq!(amounts(&workload), (0..=5).collect());
    }

    #[test]
    fn transfer_is_between_two_different_accounts() {
        for operation in generated(&of_kind("bank", "keys: 1, accounts: 2, mix: { transfer: 1 }")) {
            let Action::Transfer { from, to, amount } = operation.action else { panic!() };
            assert!(from < 2 && to < 2 && from != to && amount > 0, "{from} {to} {amount}");
        }
    }
}
