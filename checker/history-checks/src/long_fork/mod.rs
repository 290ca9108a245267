//! Long fork: two transactions observe two writes in opposite orders.
//!
//! After Jepsen's `long-fork` (`jepsen.tests.long-fork`). Parallel snapshot isolation (Sovran et
//! al., SOSP 2011) permits a long fork, snapshot isolation does not. Every key is written at most
//! once. If one transaction reads `x` and not yet `y`, and another reads `y` and not yet `x`, then
//! no order of the two writes explains both. Nor does any explain several reads that order several
//! writes in a circle.
//!
//! Transactions are lists of `["r", key, value]` and `["w", key, value]`, in `txn`, `read` or
//! `write`. Keys that were written several times are not compared. Equal reads are compared once,
//! so the cost is linear in the size of the reads of a valid history.

mod cycle;

use std::collections::{BTreeMap, HashMap, HashSet};

use checker_base::history::{History, Operation, Outcome, ValueId, View};
use checker_base::report::findings::{Findings, violation};
use checker_base::report::{CheckReport, Violation, fingerprint};
use checker_base::text::{counted, describe_interval, describe_process, name};
use rustc_hash::{FxBuildHasher, FxHashSet};
use serde_json::json;

use super::elements::Elements;
use super::versions::{self, Kind};

/// Name of the check.
pub const NAME: &str = "long-fork";

/// Checks a history.
pub fn check(history: &History) -> CheckReport {
    let mut forks = Forks::new(history);
    for (place, operation) in history.operations().iter().enumerate() {
        forks.note_writes(place as u32, operation);
    }
    for (place, operation) in history.operations().iter().enumerate() {
        if operation.outcome == Outcome::Ok {
            forks.take_read(place as u32, operation);
        }
    }
    if forks.findings.count("forks") == 0 {
        forks.find_longer_fork();
    }
    forks.report()
}

/// The writes of a history, and the orders in which its reads so far saw them.
struct Forks<'a> {
    history: &'a History,
    /// Numbers the keys.
    keys: Elements<'a>,
    /// For each key the first operation that wrote it, and whether there is another.
    writers: Vec<Option<(u32, bool)>>,
    /// The distinct reads so far, each sorted by key.
    known: FxHashSet<Box<[Observation]>>,
    /// For two keys a read that returned the first and not the second.
    ahead: HashMap<(u32, u32), u32, FxBuildHasher>,
    findings: Findings,
    reads: usize,
    /// The number of reads that returned none of their keys.
    early_reads: usize,
    /// The number that returned some.
    partial_reads: usize,
    /// The number that returned all.
    late_reads: usize,
}

/// Whether a read found a key. The lowest bit says that, and the others are the number of the key.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Observation(u32);

impl Observation {
    fn new(key: u32, is_present: bool) -> Self {
        Self(2 * key + u32::from(is_present))
    }

    fn key(self) -> u32 {
        self.0 / 2
    }

    fn is_present(self) -> bool {
        self.0 % 2 == 1
    }
}

/// A step of a transaction.
enum Step {
    Read(ValueId, ValueId),
    Write(ValueId),
}

impl<'a> Forks<'a> {
    fn new(history: &'a History) -> Self {
        Self {
            history,
            keys: Elements::new(history.values(), history.operations().len()),
            writers: Vec::new(),
            known: HashSet::default(),
            ahead: HashMap::default(),
            findings: Findings::default(),
            reads: 0,
            early_reads: 0,
            partial_reads: 0,
            late_reads: 0,
        }
    }

    /// Lists the steps of an operation. A plain read or write of its key is one step.
    fn steps(&self, operation: &'a Operation) -> impl Iterator<Item = Step> + use<'a> {
        let history = self.history;
        let values = self.history.values();
        let plain_write =
            history.function("write") == Some(operation.function) && operation.key != ValueId::NIL;
        let plain = plain_write.then_some(Step::Write(operation.key));
        let steps: &[ValueId] =
            if plain_write { &[] } else { values.list(operation.value).unwrap_or_default() };
        let step = |id: &ValueId| match versions::step(values, *id)? {
            (Kind::Read, key, value) => Some(Step::Read(key, value)),
            (_, key, _) => Some(Step::Write(key)),
        };
        plain.into_iter().chain(steps.iter().filter_map(step))
    }

    fn note_writes(&mut self, place: u32, operation: &'a Operation) {
        if operation.outcome == Outcome::Fail {
            return;
        }
        for step in self.steps(operation) {
            let Step::Write(key) = step else { continue };
            let number = self.keys.number(key);
            if self.writers.len() <= number {
                self.writers.resize(number + 1, None);
            }
            match &mut self.writers[number] {
                Some((_, again)) => *again = true,
                none => *none = Some((place, false)),
            }
        }
    }

    fn is_written_again(&self, key: u32) -> bool {
        self.writers.get(key as usize).copied().flatten().is_some_and(|(_, again)| again)
    }

    /// Records a transaction that read several keys.
    fn take_read(&mut self, place: u32, operation: &'a Operation) {
        let mut seen = Vec::new();
        let mut own = Vec::new();
        for step in self.steps(operation) {
            match step {
                Step::Write(key) => own.push(key),
                // A transaction's own writes say nothing about others.
                Step::Read(key, _) if own.contains(&key) => {}
                Step::Read(key, value) => {
                    let number = self.keys.number(key) as u32;
                    if !self.is_written_again(number) {
                        seen.push(Observation::new(number, !self.is_nothing(value)));
                    }
                }
            }
        }
        seen.sort_unstable();
        seen.dedup();
        if seen.len() < 2 {
            return;
        }

        self.reads += 1;
        let present = seen.iter().filter(|observation| observation.is_present()).count();
        if present == 0 {
            self.early_reads += 1;
        } else if present == seen.len() {
            self.late_reads += 1;
        } else {
            // Only a read that fell between two writes orders them.
            self.partial_reads += 1;
            if !self.known.contains(seen.as_slice()) {
                self.compare(place, &seen);
                self.known.insert(seen.into());
            }
        }
    }

    fn is_nothing(&self, value: ValueId) -> bool {
        value == ValueId::NIL || self.history.values().list(value).is_some_and(<[_]>::is_empty)
    }

    /// Looks for an earlier read that forks from this one: each has a key that the other lacks.
    fn compare(&mut self, place: u32, seen: &[Observation]) {
        let mut reported = None;
        for there in seen.iter().filter(|it| it.is_present()).map(|it| it.key()) {
            for lacking in seen.iter().filter(|it| !it.is_present()).map(|it| it.key()) {
                self.ahead.entry((there, lacking)).or_insert(place);
                let Some(&other) = self.ahead.get(&(lacking, there)) else { continue };
                if other == place || reported == Some(other) {
                    continue;
                }

                reported = Some(other);
                let fork = Fork { there, lacking, place, other };
                let history = self.history;
                let keys = &self.keys;
                let writers = &self.writers;
                self.findings.add("forks", || fork.describe(history, keys, writers));
            }
        }
    }

    /// Looks for reads that order the writes of more than two keys in a circle.
    fn find_longer_fork(&mut self) {
        let Some(keys) = cycle::find(self.ahead.keys().copied()) else { return };
        let view = |place: u32| self.history.view(place as usize);
        let words = |key: u32| name(&self.history.values().words(self.keys.id(key as usize)));

        let mut steps = Vec::new();
        let mut reads = Vec::new();
        for (there, lacking) in keys.iter().zip(keys.iter().cycle().skip(1)) {
            let read = view(self.ahead[&(*there, *lacking)]);
            steps.push(saw(read, &words(*there), &words(*lacking)));
            reads.push(read);
        }
        steps.push("Each key is written once: no order of the writes explains all reads.".into());

        let Some(last) = reads.iter().copied().max_by_key(View::completed) else { return };
        let writers = keys.iter().filter_map(|key| *self.writers.get(*key as usize)?);
        reads.extend(writers.map(|(place, _)| view(place)));
        let names: Vec<_> = keys.iter().map(|key| words(*key)).collect();
        let fingerprint =
            fingerprint!("the writes of keys {} were seen in a circle", names.join(", "));
        let summary = format!("the writes of keys {} were seen in a circle", names.join(", "));
        self.findings.add("forks", || violation(last, fingerprint, &summary, steps, reads));
    }

    fn report(self) -> CheckReport {
        let again: Vec<_> =
            (0..self.writers.len() as u32).filter(|key| self.is_written_again(*key)).collect();
        let partial = self.partial_reads;
        let mut doubts = Vec::from_iter(versions::unreadable_step(self.history));
        if let Some(first) = again.first() {
            let words = self.keys.words(*first as usize);
            let keys = counted(again.len(), "key");
            doubts
                .push(format!("{keys} written several times and not compared, first key {words}"));
        }
        if self.reads < 2 {
            doubts.push("fewer than two transactions read several keys".into());
        } else if partial == 0 {
            doubts.push(
                "no read fell between two writes: each returned all of its keys or none".into(),
            );
        }

        let figures = [
            ("reads", self.reads),
            ("early_reads", self.early_reads),
            ("partial_reads", partial),
            ("late_reads", self.late_reads),
            ("forks", self.findings.count("forks")),
            ("keys_written_again", again.len()),
        ];
        let figures = figures.map(|(name, count)| (name.to_string(), json!(count)));
        let scope = format!(
            "{} of several keys, {partial} of them between two writes",
            counted(self.reads, "read")
        );
        self.findings.report(NAME, scope, &doubts, BTreeMap::from(figures))
    }
}

/// Two reads that order two writes oppositely.
struct Fork {
    /// The key that the read at `place` saw, and the other did not.
    there: u32,
    /// The key that it did not see, and the other did.
    lacking: u32,
    place: u32,
    other: u32,
}

impl Fork {
    fn describe(
        &self,
        history: &History,
        keys: &Elements<'_>,
        writers: &[Option<(u32, bool)>],
    ) -> Violation {
        let a = history.view(self.place as usize);
        let b = history.view(self.other as usize);
        let key_name = |key: u32| name(&history.values().words(keys.id(key as usize)));
        let x = key_name(self.there);
        let y = key_name(self.lacking);
        let writer = |key: u32| writers.get(key as usize).copied().flatten();
        let written = [self.there, self.lacking].into_iter().filter_map(writer);
        let mut shown: Vec<_> = written.map(|(place, _)| history.view(place as usize)).collect();
        shown.extend([a, b]);
        let later = if a.completed() > b.completed() { a } else { b };
        let steps = vec![
            saw(a, &x, &y),
            saw(b, &y, &x),
            "Each key is written once: no order of the two writes explains both.".into(),
        ];
        let fingerprint =
            fingerprint!("the writes of keys {x} and {y} were seen in opposite orders");
        let summary = format!("the writes of keys {x} and {y} were seen in opposite orders");
        violation(later, fingerprint, &summary, steps, shown)
    }
}

fn saw(read: View<'_>, there: &str, lacking: &str) -> String {
    format!(
        "{} saw the write of key {there} and not yet that of key {lacking}, {}.",
        describe_process(read),
        describe_interval(read)
    )
}
