//! Collects what the transactions of a history prove: the writer of each version, and the order of
//! each list. Takes linear time.

use std::collections::{HashMap, HashSet};

use checker_base::history::{NEVER, Outcome, ValueId};
use checker_base::models::Model;
use rustc_hash::FxBuildHasher;

use super::super::specification::micro_operations;
use super::super::verifier::{Refusal, Verifier, refuse};
use super::level::{allows_phantoms, parts};
use super::scans::Scans;

/// A value of a key.
pub(super) type Version = (ValueId, ValueId);

/// One step of a transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Step {
    /// Read this value of a register.
    Read(Version),
    /// Read these elements of a list.
    ReadList(ValueId, Vec<ValueId>),
    /// Wrote this value to a register, or appended this element to a list. Null deletes a register.
    Write(Version),
}

/// A transaction.
#[derive(Clone, Debug)]
pub(super) struct Transaction {
    /// The steps, without reads whose result is unknown.
    pub(super) steps: Vec<Step>,
    /// The outcome.
    pub(super) outcome: Outcome,
    /// The process.
    pub(super) process: u32,
    /// The event of the invocation.
    pub(super) invoked: u32,
    /// The event of the completion, or [`NEVER`].
    pub(super) completed: u32,
}

impl Transaction {
    /// Returns all versions that the transaction writes, in order.
    pub(super) fn writes(&self) -> impl DoubleEndedIterator<Item = Version> {
        self.steps.iter().filter_map(|step| match step {
            Step::Write(version) => Some(*version),
            Step::Read(_) | Step::ReadList(..) => None,
        })
    }

    /// Returns the last value that it writes to a key.
    pub(super) fn last_write(&self, key: ValueId) -> Option<ValueId> {
        self.writes().rfind(|(of, _)| *of == key).map(|(_, value)| value)
    }

    /// Whether it writes a version.
    pub(super) fn has_written(&self, version: Version) -> bool {
        self.writes().any(|written| written == version)
    }

    /// Returns the lists of a key that it read.
    pub(super) fn lists(&self, key: ValueId) -> impl Iterator<Item = &[ValueId]> {
        self.steps.iter().filter_map(move |step| match step {
            Step::ReadList(of, list) if *of == key => Some(list.as_slice()),
            _ => None,
        })
    }

    /// Returns the lists that it read, without its own appends. A list that lacks these is returned
    /// as a whole.
    pub(super) fn external_lists(&self) -> Vec<(ValueId, &[ValueId])> {
        let mut appended: HashMap<ValueId, Vec<ValueId>> = HashMap::new();
        let mut lists: Vec<(ValueId, &[ValueId])> = Vec::new();
        for step in &self.steps {
            match step {
                Step::Write((key, element)) => appended.entry(*key).or_default().push(*element),
                Step::ReadList(key, list) => {
                    let own = appended.get(key).map_or(&[][..], Vec::as_slice);
                    lists.push((*key, list.strip_suffix(own).unwrap_or(list)));
                }
                Step::Read(_) => {}
            }
        }
        lists
    }

    /// Returns the version of a register that it read before it wrote the key.
    pub(super) fn external_read(&self, key: ValueId) -> Option<ValueId> {
        let of_key = |step: &&Step| match step {
            Step::Read((of, _)) | Step::Write((of, _)) => *of == key,
            Step::ReadList(..) => false,
        };
        match self.steps.iter().find(of_key) {
            Some(Step::Read((_, value))) => Some(*value),
            _ => None,
        }
    }

    /// Whether it completed before another transaction began.
    pub(super) fn is_before(&self, other: &Self) -> bool {
        self.completed != NEVER && self.completed < other.invoked
    }

    /// Whether the same process completed it before another transaction. This compares the
    /// invocations, because its completion may have the same time as the next invocation.
    pub(super) fn is_before_in_process(&self, other: &Self) -> bool {
        let is_same = self.process == other.process;
        is_same && self.completed != NEVER && self.invoked < other.invoked
    }
}

/// The facts that the transactions of a history prove.
pub(super) struct Facts {
    /// Whether keys are lists and not registers.
    pub(super) lists: bool,
    /// All transactions, by place.
    pub(super) transactions: Vec<Transaction>,
    /// For each version but null: the place of its first writer that did not fail, and the number
    /// of such writes.
    writers: HashMap<Version, (u32, u32), FxBuildHasher>,
    /// A failed writer of each version.
    failed: HashMap<Version, u32, FxBuildHasher>,
    /// The position of each element in the longest list that was read of its key, without the
    /// reader's own appends.
    positions: HashMap<Version, usize, FxBuildHasher>,
    /// The transactions that did not fail, and whose last write to a key deletes it.
    deleters: HashMap<ValueId, Vec<u32>, FxBuildHasher>,
}

impl Facts {
    /// Collects the facts that count at the claimed level.
    pub(super) fn read(verifier: &mut Verifier<'_>) -> Result<Self, Refusal> {
        let (level, _) = parts(verifier.consistency);
        let has_gaps = !allows_phantoms(level);
        Self::with_gaps(verifier, has_gaps)
    }

    /// Collects the facts, with or without the keys that scans did not find.
    pub(super) fn with_gaps(verifier: &mut Verifier<'_>, has_gaps: bool) -> Result<Self, Refusal> {
        let mut scans = Scans::new(verifier.history, has_gaps);
        let lists = verifier.model == Model::ListAppend;
        let mut transactions = Vec::with_capacity(verifier.history.operations().len());
        for place in 0..verifier.history.operations().len() as u32 {
            transactions.push(transaction(verifier, &mut scans, place)?);
        }
        let mut facts = Self {
            lists,
            transactions,
            writers: HashMap::default(),
            failed: HashMap::default(),
            positions: HashMap::default(),
            deleters: HashMap::default(),
        };
        facts.record_writers();
        facts.record_positions();
        Ok(facts)
    }

    fn record_writers(&mut self) {
        for (place, transaction) in self.transactions.iter().enumerate() {
            for version in transaction.writes() {
                let (key, value) = version;
                if value == ValueId::NIL {
                    let is_last = transaction.last_write(key) == Some(ValueId::NIL);
                    if is_last && transaction.outcome != Outcome::Fail {
                        self.deleters.entry(key).or_default().push(place as u32);
                    }
                } else if transaction.outcome == Outcome::Fail {
                    self.failed.insert(version, place as u32);
                } else {
                    let (_, count) = self.writers.entry(version).or_insert((place as u32, 0));
                    *count += 1;
                }
            }
        }
    }

    fn record_positions(&mut self) {
        let mut longest: HashMap<ValueId, &[ValueId]> = HashMap::new();
        for (key, list) in self.transactions.iter().flat_map(Transaction::external_lists) {
            let known = longest.entry(key).or_default();
            if list.len() > known.len() {
                *known = list;
            }
        }
        for (key, list) in longest {
            for (position, element) in list.iter().enumerate() {
                self.positions.entry((key, *element)).or_insert(position);
            }
        }
    }

    /// Returns the transactions whose delete a read of null from a key may have seen.
    pub(super) fn deleters(&self, key: ValueId) -> &[u32] {
        self.deleters.get(&key).map_or(&[], Vec::as_slice)
    }

    /// Forgets the reads of null that may have seen a delete of another transaction. All others
    /// that precede the reader's own writes then saw the initial state.
    pub(super) fn without_ambiguous_reads(mut self) -> Self {
        if self.deleters.is_empty() {
            return self;
        }
        for transaction in &mut self.transactions {
            let mut written = HashSet::new();
            transaction.steps.retain(|step| match step {
                Step::Read((key, ValueId::NIL)) => {
                    written.contains(key) || !self.deleters.contains_key(key)
                }
                Step::Write((key, _)) => {
                    written.insert(*key);
                    true
                }
                Step::Read(_) | Step::ReadList(..) => true,
            });
        }
        self
    }

    /// Returns the only possible writer of a version, if there is exactly one write.
    pub(super) fn writer(&self, version: Version) -> Option<u32> {
        self.writers.get(&version).filter(|(_, count)| *count == 1).map(|(place, _)| *place)
    }

    /// Returns how often a version was written, without failed transactions.
    pub(super) fn writes(&self, version: Version) -> u32 {
        self.writers.get(&version).map_or(0, |(_, count)| *count)
    }

    /// Whether a failed transaction wrote a version.
    pub(super) fn is_failed(&self, version: Version) -> bool {
        self.failed.contains_key(&version)
    }

    /// Returns the position of an element in the longest list that was read.
    pub(super) fn position(&self, version: Version) -> Option<usize> {
        self.positions.get(&version).copied()
    }

    /// Whether a transaction certainly took effect: it succeeded, or a version was read that only
    /// it can have written.
    pub(super) fn has_happened(&self, place: u32) -> bool {
        let transaction = &self.transactions[place as usize];
        match transaction.outcome {
            Outcome::Ok => true,
            Outcome::Fail => false,
            Outcome::Info | Outcome::Open => transaction
                .writes()
                .any(|version| self.writer(version) == Some(place) && self.was_seen(version)),
        }
    }

    /// Whether some transaction read a version.
    fn was_seen(&self, version: Version) -> bool {
        if self.lists {
            let (key, element) = version;
            let has = |list: &[ValueId]| list.contains(&element);
            let saw_it = |transaction: &Transaction| transaction.lists(key).any(has);
            return self.position(version).is_some() || self.transactions.iter().any(saw_it);
        }
        let reads = |step: &Step| *step == Step::Read(version);
        self.transactions.iter().any(|transaction| transaction.steps.iter().any(reads))
    }
}

/// Reads the transaction at `place`. Only one that succeeded has a completion.
fn transaction(
    verifier: &mut Verifier<'_>,
    scans: &mut Scans<'_>,
    place: u32,
) -> Result<Transaction, Refusal> {
    let operation = &verifier.history.operations()[place as usize];
    let steps = steps(verifier, scans, place);
    let steps = steps.or_else(|reason| refuse(format!("{} {reason}", verifier.describe(place))))?;
    Ok(Transaction {
        steps,
        outcome: operation.outcome,
        process: operation.process,
        invoked: operation.invoked,
        completed: if operation.outcome == Outcome::Ok { operation.completed } else { NEVER },
    })
}

/// Reads the steps of the transaction at `place`, with scans expanded to reads.
fn steps(
    verifier: &mut Verifier<'_>,
    scans: &mut Scans<'_>,
    place: u32,
) -> Result<Vec<Step>, &'static str> {
    let operation = &verifier.history.operations()[place as usize];
    let lists = verifier.model == Model::ListAppend;
    let mut steps = Vec::new();
    if operation.value == ValueId::NIL {
        return Ok(steps);
    }
    for step in micro_operations(verifier.history, operation)? {
        let key = verifier.actions.value(step.key);
        match step.f {
            "append" if step.value == ValueId::NIL => return Err("appends null"),
            "d" | "del" | "delete" if !lists => steps.push(Step::Write((key, ValueId::NIL))),
            "r" | "read" | "scan" if operation.outcome != Outcome::Ok => {}
            "scan" if !lists => scans.expand(step, &mut steps)?,
            "r" | "read" if lists => {
                steps.push(Step::ReadList(key, verifier.actions.elements(step.value)?));
            }
            "r" | "read" => steps.push(Step::Read((key, verifier.actions.value(step.value)))),
            "append" if lists => steps.push(Step::Write((key, verifier.actions.value(step.value)))),
            "w" | "write" if !lists => {
                steps.push(Step::Write((key, verifier.actions.value(step.value))));
            }
            _ => return Err("has a step that its model does not have"),
        }
    }
    Ok(steps)
}
