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
            "G1a" => certain.iter().any(|t| reads(t).any(|v| is_aborted(facts, &involved, v))),
            "G1b" => pairs(&certain, &involved)
                .any(|(reader, writer)| read_intermediate(facts, reader, writer)),
            "internal" => certain.iter().any(|t| contradicts_itself(t)),
            "duplicate-elements" => certain.iter().any(|t| has_duplicates(facts, t)),
            "incompatible-order" => {
                certain.iter().any(|a| certain.iter().any(|b| are_incompatible(a, b)))
            }
            "missed-own-write" => certain.iter().any(|t| misses_own_write(t)),
            "lost-update" => pairs(&certain, &certain).any(|(a, b)| is_lost_update(facts, a, b)),
            "thin-air" => certain.iter().any(|t| reads(t).any(|v| is_unwritten(facts, v))),
            "future-read" => certain.iter().any(|t| reads_the_future(facts, t)),
            "reordered-appends" => involved.iter().any(|t| is_reordered(facts, t)),
            "dirty-update" => self.has_dirty_update(facts, &involved),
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
    fn has_dirty_update(&self, facts: &Facts, involved: &[&Transaction]) -> bool {
        let dirty = |key: ValueId, list: &[ValueId]| {
            let first =
                list.iter().position(|element| is_aborted(facts, involved, (key, *element)));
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
fn is_aborted(facts: &Facts, involved: &[&Transaction], version: Version) -> bool {
    let failed = involved.iter().filter(|transaction| transaction.outcome == Outcome::Fail);
    let has_no_other_source = !is_initial(facts, version) && facts.writes(version) == 0;
    has_no_other_source && failed.into_iter().any(|t| t.has_written(version))
}

/// Whether a version is the null with which a register begins.
fn is_initial(facts: &Facts, version: Version) -> bool {
    let (_, value) = version;
    !facts.lists && value == ValueId::NIL
}

/// Whether no transaction wrote a version, not even a failed one.
fn is_unwritten(facts: &Facts, version: Version) -> bool {
    let is_written = facts.writes(version) > 0 || facts.is_failed(version);
    !is_written && !is_initial(facts, version)
}

/// Whether a transaction read an intermediate version of another one.
fn read_intermediate(facts: &Facts, reader: &Transaction, writer: &Transaction) -> bool {
    let writes: Vec<_> = writer.writes().collect();
    let is_unique =
        |version: &Version| writer.outcome != Outcome::Fail && facts.writes(*version) == 1;

    for (at, &early) in writes.iter().enumerate() {
        if !is_unique(&early) {
            continue;
        }
        let (key, _) = early;
        for &late in writes[at + 1..].iter().filter(|(of, _)| *of == key) {
            let is_ambiguous = facts.lists && !is_unique(&late);
            if !is_ambiguous && saw_only_first(reader, early, late) {
                return true;
            }
        }
    }
    false
}

/// Whether a transaction read the earlier of two versions of a key without the later one.
fn saw_only_first(reader: &Transaction, early: Version, late: Version) -> bool {
    let (key, first) = early;
    let (_, second) = late;
    let in_list = reader.lists(key).any(|list| list.contains(&first) && !list.contains(&second));
    in_list || reader.steps.contains(&Step::Read(early))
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

/// Whether a transaction contradicts its own earlier reads or writes.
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

/// Whether a transaction read a key that it had written, and did not see that.
fn misses_own_write(transaction: &Transaction) -> bool {
    transaction.steps.iter().enumerate().any(|(at, step)| {
        let own_writes = |key: ValueId| {
            let before = transaction.steps[..at].iter();
            let own = before.filter_map(move |step| match step {
                Step::Write((of, value)) if *of == key => Some(*value),
                _ => None,
            });
            own.collect::<Vec<_>>()
        };
        match step {
            Step::Read((key, value)) => own_writes(*key).last().is_some_and(|last| last != value),
            Step::ReadList(key, list) => !list.ends_with(&own_writes(*key)),
            Step::Write(_) => false,
        }
    })
}

/// Whether a transaction read a repeated element more often than it was appended.
fn has_duplicates(facts: &Facts, transaction: &Transaction) -> bool {
    transaction.steps.iter().any(|step| {
        let Step::ReadList(key, list) = step else { return false };
        let mut counts: HashMap<ValueId, u32> = HashMap::new();
        list.iter().for_each(|element| *counts.entry(*element).or_default() += 1);
        counts.iter().any(|(element, count)| *count > 1 && *count > facts.writes((*key, *element)))
    })
}

/// Whether two transactions read lists of one key of which neither is a prefix of the other.
fn are_incompatible(a: &Transaction, b: &Transaction) -> bool {
    let of_b = b.external_lists();
    a.external_lists().iter().any(|(key, one)| {
        let mut others = of_b.iter().filter(|(of, _)| of == key).map(|(_, other)| *other);
        others.any(|other| !one.starts_with(other) && !other.starts_with(one))
    })
}

/// Whether two transactions read the same version of a key, and both wrote the key.
fn is_lost_update(facts: &Facts, a: &Transaction, b: &Transaction) -> bool {
    let read_the_same = |key: ValueId| {
        if facts.lists {
            let one = external_list(a, key);
            let other = external_list(b, key);
            return one.is_some() && one == other;
        }
        let Some(value) = a.external_read(key) else { return false };
        // The version must have a single source: one write, or the initial state for null.
        let writes_max = u32::from(value != ValueId::NIL);
        b.external_read(key) == Some(value) && facts.writes((key, value)) <= writes_max
    };
    a.writes().any(|(key, _)| b.writes().any(|(other, _)| other == key) && read_the_same(key))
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

/// Whether a transaction read a version that only it wrote, and only later.
fn reads_the_future(facts: &Facts, transaction: &Transaction) -> bool {
    transaction.steps.iter().enumerate().any(|(at, step)| {
        let was_read = |version: Version| match step {
            Step::Read(read) => *read == version,
            Step::ReadList(of, list) => {
                let (key, element) = version;
                *of == key && list.contains(&element)
            }
            Step::Write(_) => false,
        };
        transaction.steps[at..].iter().any(|later| {
            let Step::Write(version) = later else { return false };
            was_read(*version) && facts.writes(*version) == 1
        })
    })
}

/// Whether a read has elements that only this transaction appended in another order, or without an
/// earlier one.
fn is_reordered(facts: &Facts, transaction: &Transaction) -> bool {
    if transaction.outcome == Outcome::Fail {
        return false;
    }
    let is_own = |version: &Version| facts.lists && facts.writes(*version) == 1;
    let writes: Vec<_> = transaction.writes().filter(is_own).collect();
    // Elements that no transaction read come after all others.
    let position = |version: &Version| facts.position(*version).unwrap_or(usize::MAX);
    writes.iter().enumerate().any(|(at, early)| {
        let (key, _) = early;
        let mut later = writes[at + 1..].iter().filter(|(of, _)| of == key);
        later.any(|late| position(late) < position(early))
    })
}
