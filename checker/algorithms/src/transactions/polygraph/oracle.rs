//! Compares verdicts on registers with an oracle that tries every order of small histories. It
//! knows nothing of dependencies: transactions read from a copy of the store, and commit to it.

use std::collections::HashSet;

use checker_base::history::{History, Outcome, Recorder};
use checker_base::models::Model;
use checker_base::verdict::Verdict;
use checker_verifier::{Claim, verify};
use serde_json::{Value, json};

use crate::linearizability::Limits;
use crate::transactions::{Consistency, check};

/// How many random histories are tried, unless `FAULTLINE_CASES` says otherwise.
const CASES: u64 = 3_000;

const KEYS: usize = 3;

struct Random(u64);

impl Random {
    fn below(&mut self, limit: usize) -> usize {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        ((z ^ (z >> 31)) % limit as u64) as usize
    }

    fn one_in(&mut self, count: usize) -> bool {
        self.below(count) == 0
    }
}

/// A step on a key: `write`, or what was read. 0 is the initial value.
#[derive(Clone, Copy, Debug)]
enum Step {
    Read(usize, u32),
    Write(usize, u32),
}

#[derive(Clone, Debug)]
struct Transaction {
    steps: Vec<Step>,
    process: usize,
    outcome: Outcome,
    invoked: usize,
    completed: usize,
}

type Store = [u32; KEYS];

/// Generates a small history. Most reads come from a store, at one moment of the transaction. Some
/// histories read any values instead.
fn transactions(random: &mut Random) -> Vec<Transaction> {
    let clients = 2 + random.below(3);
    let keys = 1 + random.below(KEYS);
    let noise = 1 + random.below(12);
    let blind = 1 + random.below(4);
    let count = 3 + random.below(5);
    let mut transactions: Vec<Transaction> = Vec::new();
    let mut stores = vec![Store::default()];
    // The open transaction of each client, and whether it has taken effect.
    let mut open = vec![None; clients];
    let mut processes = (0..clients).collect::<Vec<_>>();
    let mut now = 0;
    let mut value = 0;
    while transactions.len() < count || open.iter().any(Option::is_some) {
        let client = random.below(clients);
        now += 1;
        match open[client] {
            None if transactions.len() < count => {
                let mut step = |random: &mut Random| match random.below(blind + 1) {
                    0 => Step::Read(random.below(keys), 0),
                    _ if random.one_in(2) => Step::Read(random.below(keys), 0),
                    _ => {
                        value += 1;
                        Step::Write(random.below(keys), value)
                    }
                };
                let steps = (0..1 + random.below(3)).map(|_| step(random)).collect();
                open[client] = Some((transactions.len(), false));
                let process = processes[client];
                let outcome = Outcome::Open;
                let completed = usize::MAX;
                let begun = Transaction { steps, process, outcome, invoked: now, completed };
                transactions.push(begun);
            }
            Some((at, false)) => {
                open[client] = Some((at, true));
                take_effect(&mut transactions[at], &mut stores, (value, noise), random);
            }
            Some((at, true)) => {
                open[client] = None;
                transactions[at].outcome = match random.below(10) {
                    0 => Outcome::Fail,
                    1 | 2 => Outcome::Info,
                    _ => Outcome::Ok,
                };
                transactions[at].completed = now;
                if transactions[at].outcome == Outcome::Info {
                    processes[client] = clients + at;
                }
            }
            None => {}
        }
    }
    transactions
}

fn take_effect(
    transaction: &mut Transaction,
    stores: &mut Vec<Store>,
    (values, noise): (u32, usize),
    random: &mut Random,
) {
    let mut store = *stores.last().unwrap();
    let stale = random.one_in(noise).then(|| stores[random.below(stores.len())]);
    let mut seen = stale.unwrap_or(store);
    for step in &mut transaction.steps {
        match step {
            Step::Read(key, value) => {
                *value = seen[*key];
                if random.one_in(4 * noise) {
                    *value = random.below(values as usize + 1) as u32;
                }
            }
            Step::Write(key, value) => (seen[*key], store[*key]) = (*value, *value),
        }
    }
    stores.push(store);
}

fn history(transactions: &[Transaction]) -> History {
    let mut events: Vec<(usize, usize)> = Vec::new();
    for (at, transaction) in transactions.iter().enumerate() {
        events.extend([(transaction.invoked, at), (transaction.completed, at)]);
    }
    events.sort_unstable();
    let mut recorder = Recorder::new();
    let mut open: Vec<_> = transactions.iter().map(|_| None).collect();
    for (_, at) in events {
        let transaction = &transactions[at];
        let process = transaction.process as u64;
        match open[at].take() {
            None => {
                open[at] = Some(recorder.invoke(process, "txn", value(transaction, false)));
            }
            Some(begun) => match transaction.outcome {
                Outcome::Ok => recorder.ok(begun, value(transaction, true)),
                Outcome::Fail => recorder.fail(begun),
                Outcome::Info | Outcome::Open => recorder.info(begun),
            },
        }
    }
    recorder.history()
}

fn value(transaction: &Transaction, is_over: bool) -> Value {
    let step = |step: &Step| match step {
        Step::Read(key, value) if is_over && *value > 0 => json!(["r", key, value]),
        Step::Read(key, _) => json!(["r", key, null]),
        Step::Write(key, value) => json!(["w", key, value]),
    };
    transaction.steps.iter().map(step).collect()
}

/// The guarantee of a consistency model.
#[derive(Clone, Copy)]
struct Promise {
    snapshots: bool,
    is_before: fn(&Transaction, &Transaction) -> bool,
}

fn in_process(a: &Transaction, b: &Transaction) -> bool {
    a.process == b.process && a.invoked < b.invoked
}

fn in_time(a: &Transaction, b: &Transaction) -> bool {
    a.outcome == Outcome::Ok && a.completed < b.invoked
}

/// A state of an execution. Sets of transactions are bits.
#[derive(Clone, Copy, Default, PartialEq, Eq, Hash)]
struct Moment {
    begun: u32,
    committed: u32,
    /// Those that wrote a key to which another one committed since they began.
    doomed: u32,
    store: Store,
}

struct Oracle<'a> {
    transactions: &'a [Transaction],
    promise: Promise,
    met: HashSet<Moment>,
}

impl Oracle<'_> {
    fn explains(&mut self, moment: Moment) -> bool {
        let is_done = |at: usize| {
            self.transactions[at].outcome != Outcome::Ok || moment.committed >> at & 1 == 1
        };
        if (0..self.transactions.len()).all(is_done) {
            return true;
        }
        if !self.met.insert(moment) {
            return false;
        }
        (0..self.transactions.len()).any(|at| {
            let has = |set: u32| set >> at & 1 == 1;
            if self.transactions[at].outcome == Outcome::Fail || has(moment.committed) {
                return false;
            }
            let begun = if has(moment.begun) { Some(moment) } else { self.begin(at, moment) };
            let committed = begun.and_then(|begun| self.commit(at, begun));
            let waits = begun.filter(|_| self.promise.snapshots && !has(moment.begun));
            committed.is_some_and(|next| self.explains(next))
                || waits.is_some_and(|next| self.explains(next))
        })
    }

    fn begin(&self, at: usize, mut moment: Moment) -> Option<Moment> {
        let mut copy = moment.store;
        let Transaction { steps, outcome, .. } = &self.transactions[at];
        for step in steps {
            match *step {
                Step::Write(key, value) => copy[key] = value,
                Step::Read(key, value) if *outcome == Outcome::Ok && copy[key] != value => {
                    return None;
                }
                Step::Read(..) => {}
            }
        }
        moment.begun |= 1 << at;
        Some(moment)
    }

    fn commit(&self, at: usize, mut moment: Moment) -> Option<Moment> {
        let transaction = &self.transactions[at];
        let is_late = |(other, after): (usize, &Transaction)| {
            moment.begun >> other & 1 == 1 && (self.promise.is_before)(transaction, after)
        };
        if moment.doomed >> at & 1 == 1 || self.transactions.iter().enumerate().any(is_late) {
            return None;
        }
        moment.committed |= 1 << at;
        for step in &transaction.steps {
            let Step::Write(key, value) = *step else { continue };
            moment.store[key] = value;
            for (other, open) in self.transactions.iter().enumerate() {
                let mut steps = open.steps.iter();
                let writes = steps.any(|step| matches!(step, Step::Write(of, _) if *of == key));
                let is_open = (moment.begun & !moment.committed) >> other & 1 == 1;
                moment.doomed |= u32::from(writes && is_open) << other;
            }
        }
        Some(moment)
    }
}

fn is_explained(transactions: &[Transaction], promise: Promise) -> bool {
    Oracle { transactions, promise, met: HashSet::new() }.explains(Moment::default())
}

fn differ(model: Consistency, promise: Promise, first_seed: u64) {
    let cases = std::env::var("FAULTLINE_CASES").map_or(CASES, |text| text.parse().unwrap());
    let mut valid = 0;
    let mut invalid = 0;
    let mut unknown = 0;
    for seed in first_seed..first_seed + cases {
        let transactions = transactions(&mut Random(seed));
        let history = history(&transactions);
        let found = check(&history, Model::RwRegister, model, &Limits::default()).unwrap();
        let verdict = found.report.verdict;
        let detail = &found.report.detail;
        let is_explained = is_explained(&transactions, promise);
        let shown = || format!("{model} seed {seed}: {verdict:?}, {detail}\n{transactions:#?}");
        match verdict {
            Verdict::Valid => valid += 1,
            Verdict::Invalid => invalid += 1,
            Verdict::Unknown => {
                // Nothing is proved if no transaction depends on another, or none succeeded.
                assert!(detail.contains("the result is unknown") && is_explained, "{}", shown());
                unknown += 1;
                continue;
            }
        }
        assert_eq!(verdict == Verdict::Valid, is_explained, "{}", shown());
        let claim = Claim { model: Model::RwRegister, consistency: model.name(), verdict };
        let verified = verify(&history, claim, &found.proofs);
        assert!(verified.is_ok(), "{verified:?} {:?}\n{}", found.proofs, shown());
    }
    println!("{model}: {cases} cases, {valid} valid, {invalid} invalid, {unknown} undecided");
    assert!(valid * 10 > cases && invalid * 20 > cases, "{valid} {invalid} of {cases}");
}

macro_rules! levels {
    ($($name:ident: $model:ident, $snapshots:expr, $is_before:expr;)*) => {$(
        #[test]
        fn $name() {
            let promise = Promise { snapshots: $snapshots, is_before: $is_before };
            differ(Consistency::$model, promise, 1_000_000_000 * (1 + Consistency::$model as u64));
        }
    )*};
}

levels! {
    strict_serializability_is_decided: StrictSerializable, false, in_time;
    session_serializability_is_decided: StrongSessionSerializable, false, in_process;
    serializability_is_decided: Serializable, false, |_, _| false;
    strong_snapshot_isolation_is_decided: StrongSnapshotIsolation, true, in_time;
    session_snapshot_isolation_is_decided: StrongSessionSnapshotIsolation, true, in_process;
    snapshot_isolation_is_decided: SnapshotIsolation, true, |_, _| false;
}
