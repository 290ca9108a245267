//! Verifies anomalies that are not cycles. The names are those of Elle, the definitions those of
//! Adya and Elle.
//!
//! Each anomaly concerns transactions that certainly happened, and contradicts every serial order.
//!
//! * `G1a`: a transaction read a version that only a failed transaction wrote.
//! * `G1b`: a transaction read a version that its writer overwrote later.
//! * `internal`: a transaction contradicts its own earlier reads or writes.
//! * `duplicate-elements`: a transaction read an element twice that was appended once.
//! * `incompatible-order`: of two lists of one key, neither is a prefix of the other. One
//!   transaction may have read both.
//! * `missed-own-write`: a transaction read a key after it had written it, and did not see its own
//!   last write.
//! * `lost-update`: two transactions read the same version of a key, which was written once, and
//!   both wrote the key.
//! * `thin-air`: a transaction read a version that no transaction wrote.
//! * `future-read`: a transaction read a version that only the transaction itself wrote later.
//! * `reordered-appends`: a read has the elements of one transaction in another order than it
//!   appended them, or only the later one.
//! * `dirty-update`: a read has an element of a failed transaction, followed by one of a
//!   transaction that did not fail.

use std::collections::HashMap;

use checker_base::history::{Outcome, ValueId};

use super::super::verifier::{Refusal, Verifier, refuse};
use super::facts::{Facts, Step, Transaction, Version};
use super::level::{forbids_anomaly, is_known, parts};

impl Verifier<'_> {
    /// Verifies that transactions show an anomaly, and that the isolation level forbids it.
    pub(super) fn anomaly(&self, facts: &Facts, name: &str, places: &[u32]) -> Result<(), Refusal> {
        if let Some(place) =
            places.iter().find(|place| **place as usize >= facts.transactions.len())
        {
            return refuse(format!("the history has no operation {place}"));
        }
        let involved: Vec<_> =
            places.iter().map(|place| &facts.transactions[*place as usize]).collect();
        let certain: Vec<_> =
            involved.iter().copied().filter(|t| t.outcome == Outcome::Ok).collect();
        let shown = match name {
            "G1a" => certain.iter().any(|t| reads(t).any(|v| aborted(facts, &involved, v))),
            "G1b" => pairs(&certain, &involved)
                .any(|(reader, writer)| intermediate(facts, reader, writer)),
            "internal" => certain.iter().any(|t| contradicts_itself(t)),
            "duplicate-elements" => certain.iter().any(|t| has_duplicates(facts, t)),
            "incompatible-order" => {
                certain.iter().any(|a| certain.iter().any(|b| incompatible(a, b)))
            }
            "missed-own-write" => certain.iter().any(|t| misses_own_write(t)),
            "lost-update" => pairs(&certain, &certain).any(|(a, b)| lost_update(facts, a, b)),
            "thin-air" => certain.iter().any(|t| reads(t).any(|v| unwritten(facts, v))),
            "future-read" => certain.iter().any(|t| reads_the_future(facts, t)),
            "reordered-appends" => involved.iter().any(|t| is_reordered(facts, t)),
            "dirty-update" => self.dirty_update(facts, &involved),
            other => {
                return Err(Refusal::Undecided(format!(
                    "this verifier does not know the anomaly {other}"
                )));
            }
        };
        if !shown {
            return refuse(format!("the transactions show no {name}"));
        }
        let (level, _) = parts(self.consistency);
        if !is_known(level) {
            let reason = format!("this verifier does not know the level {level}");
            return Err(Refusal::Undecided(reason));
        }
        if !forbids_anomaly(level, name) {
            return refuse(format!("{} allows {name}", self.consistency));
        }
        Ok(())
    }

    /// Whether a read has an element of a failed transaction, followed by one of a transaction that
    /// did not fail. The proof must name both.
    fn dirty_update(&self, facts: &Facts, involved: &[&Transaction]) -> bool {
        let dirty = |key: ValueId, list: &[ValueId]| {
            let first = list.iter().position(|element| aborted(facts, involved, (key, *element)));
            first.is_some_and(|first| {
                list[first..].iter().any(|element| facts.writes((key, *element)) > 0)
            })
        };
        let steps = facts.transactions.iter().flat_map(|transaction| &transaction.steps);
        steps.into_iter().any(|step| matches!(step, Step::ReadList(key, list) if dirty(*key, list)))
    }
}

/// Returns every pair of different transactions.
fn pairs<'a>(
    first: &'a [&'a Transaction],
    second: &'a [&'a Transaction],
) -> impl Iterator<Item = (&'a Transaction, &'a Transaction)> {
    let pairs = first.iter().flat_map(move |a| second.iter().map(move |b| (*a, *b)));
    pairs.filter(|(a, b)| a.invoked != b.invoked)
}

/// Returns every version that a transaction read. For lists, these are all elements.
fn reads(transaction: &Transaction) -> impl Iterator<Item = Version> {
    transaction.steps.iter().flat_map(|step| match step {
        Step::Read(version) => vec![*version],
        Step::ReadList(key, list) => list.iter().map(|element| (*key, *element)).collect(),
        Step::Write(_) => Vec::new(),
    })
}

/// Whether only failed transactions wrote a version, at least one of which the proof names.
fn aborted(facts: &Facts, involved: &[&Transaction], version: Version) -> bool {
    let failed = involved.iter().filter(|transaction| transaction.outcome == Outcome::Fail);
    let is_initial = !facts.lists && version.1 == ValueId::NIL;
    !is_initial && facts.writes(version) == 0 && failed.into_iter().any(|t| t.has_written(version))
}

/// Whether no transaction wrote a version, not even a failed one.
fn unwritten(facts: &Facts, version: Version) -> bool {
    let is_initial = !facts.lists && version.1 == ValueId::NIL;
    facts.writes(version) == 0 && !facts.is_failed(version) && !is_initial
}

/// Whether a transaction read an intermediate version of another one.
fn intermediate(facts: &Facts, reader: &Transaction, writer: &Transaction) -> bool {
    let writes: Vec<_> = writer.writes().collect();
    let is_unique =
        |version: &Version| writer.outcome != Outcome::Fail && facts.writes(*version) == 1;
    writes.iter().enumerate().any(|(at, early)| {
        let overwrites = |late: &&Version| late.0 == early.0 && (!facts.lists || is_unique(late));
        let later = writes[at + 1..].iter().filter(overwrites);
        is_unique(early) && later.into_iter().any(|late| saw_only_first(reader, *early, *late))
    })
}

fn saw_only_first(reader: &Transaction, early: Version, late: Version) -> bool {
    let lists =
        reader.lists(early.0).any(|list| list.contains(&early.1) && !list.contains(&late.1));
    lists || reader.steps.contains(&Step::Read(early))
}

/// The versions of a key that a transaction has observed so far.
#[derive(Default)]
struct Known {
    /// The last value of a register.
    value: Option<ValueId>,
    /// The last list that it read.
    list: Option<Vec<ValueId>>,
    /// The elements that it has appended since.
    appended: Vec<ValueId>,
}

fn contradicts_itself(transaction: &Transaction) -> bool {
    let mut known: HashMap<ValueId, Known> = HashMap::new();
    for step in &transaction.steps {
        match step {
            Step::Write((key, value)) => {
                let known = known.entry(*key).or_default();
                known.value = Some(*value);
                known.appended.push(*value);
            }
            Step::Read((key, value)) => {
                let last = known.entry(*key).or_default().value.replace(*value);
                if last.is_some_and(|last| last != *value) {
                    return true;
                }
            }
            Step::ReadList(key, list) => {
                let known = known.entry(*key).or_default();
                let agrees = match &known.list {
                    Some(before) => [before.as_slice(), &known.appended].concat() == *list,
                    None => list.ends_with(&known.appended),
                };
                if !agrees {
                    return true;
                }
                *known = Known { value: None, list: Some(list.clone()), appended: Vec::new() };
            }
        }
    }
    false
}

fn misses_own_write(transaction: &Transaction) -> bool {
    transaction.steps.iter().enumerate().any(|(at, step)| {
        let of_key = |key: ValueId| {
            let before = transaction.steps[..at].iter();
            let own = before.filter_map(move |step| match step {
                Step::Write((of, value)) if *of == key => Some(*value),
                _ => None,
            });
            own.collect::<Vec<_>>()
        };
        match step {
            Step::Read((key, value)) => of_key(*key).last().is_some_and(|last| last != value),
            Step::ReadList(key, list) => !list.ends_with(&of_key(*key)),
            Step::Write(_) => false,
        }
    })
}

fn has_duplicates(facts: &Facts, transaction: &Transaction) -> bool {
    transaction.steps.iter().any(|step| {
        let Step::ReadList(key, list) = step else { return false };
        let mut counts: HashMap<ValueId, u32> = HashMap::new();
        list.iter().for_each(|element| *counts.entry(*element).or_default() += 1);
        counts.iter().any(|(element, count)| *count > 1 && *count > facts.writes((*key, *element)))
    })
}

fn incompatible(a: &Transaction, b: &Transaction) -> bool {
    let of_b = b.external_lists();
    a.external_lists().iter().any(|(key, one)| {
        let mut others = of_b.iter().filter(|(of, _)| of == key).map(|(_, other)| *other);
        others.any(|other| !one.starts_with(other) && !other.starts_with(one))
    })
}

fn lost_update(facts: &Facts, a: &Transaction, b: &Transaction) -> bool {
    a.writes().filter(|(key, _)| b.writes().any(|other| other.0 == *key)).any(|(key, _)| {
        if facts.lists {
            let one = external_list(a, key);
            let other = external_list(b, key);
            return one.is_some() && one == other;
        }
        let version = a.external_read(key).map(|value| (key, value));
        version.is_some_and(|version| {
            let limit = u32::from(version.1 != ValueId::NIL);
            b.external_read(key) == Some(version.1) && facts.writes(version) <= limit
        })
    })
}

/// Returns the list of a key that a transaction read before it appended to it.
fn external_list(transaction: &Transaction, key: ValueId) -> Option<&[ValueId]> {
    let of_key = |step: &&Step| match step {
        Step::ReadList(of, _) | Step::Write((of, _)) | Step::Read((of, _)) => *of == key,
    };
    match transaction.steps.iter().find(of_key) {
        Some(Step::ReadList(_, list)) => Some(list),
        _ => None,
    }
}

fn reads_the_future(facts: &Facts, transaction: &Transaction) -> bool {
    transaction.steps.iter().enumerate().any(|(at, step)| {
        let was_read = |version: Version| match step {
            Step::Read(read) => *read == version,
            Step::ReadList(key, list) => *key == version.0 && list.contains(&version.1),
            Step::Write(_) => false,
        };
        transaction.steps[at..].iter().any(|later| {
            matches!(later, Step::Write(version) if was_read(*version) && facts.writes(*version) == 1)
        })
    })
}

/// Whether a read has elements that only this transaction appended in another order, or without an
/// earlier one.
fn is_reordered(facts: &Facts, transaction: &Transaction) -> bool {
    let is_own = |version: &Version| facts.lists && facts.writes(*version) == 1;
    let writes: Vec<_> = transaction.writes().filter(is_own).collect();
    // Elements that no transaction read come after all others.
    let known = |version: &Version| facts.position(*version).unwrap_or(usize::MAX);
    transaction.outcome != Outcome::Fail
        && writes.iter().enumerate().any(|(at, early)| {
            let mut later = writes[at + 1..].iter().filter(|late| late.0 == early.0);
            later.any(|late| known(late) < known(early))
        })
}
