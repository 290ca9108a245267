//! The specification of several registers that transactions read and write atomically: strict
//! serializability.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;

use rustc_hash::FxBuildHasher;

use super::specification::{Recorded, SequentialSpecification, Unreadable};
use crate::history::{NEVER, ValueId, Values};
use crate::text::{describe_value, name};

/// See [`super::Model::MultiRegister`].
pub struct MultiRegister {
    /// The keys and values that certain transactions read from others, each with the last event
    /// that completes such a read.
    seen: HashMap<(ValueId, ValueId), u32, FxBuildHasher>,
    /// The keys and values that transactions with unknown outcome may have read.
    possibly_seen: HashSet<(ValueId, ValueId), FxBuildHasher>,
}

/// The values of all keys.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Map {
    /// The values by key. A missing key has no value. `None` stands for all values that no
    /// transaction reads, because they cannot be distinguished.
    held: Vec<(ValueId, Option<ValueId>)>,
    /// Whether keys were removed that no transaction reads any more.
    has_forgotten: bool,
}

/// A transaction, as others observe it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Transaction {
    /// The values that the keys must have before the transaction.
    reads: Arc<[(ValueId, ValueId)]>,
    /// The values of the keys after the transaction, sorted by key.
    writes: Arc<[(ValueId, ValueId)]>,
    /// Whether the transaction contradicts itself, so that it cannot have taken effect.
    is_absurd: bool,
}

impl SequentialSpecification for MultiRegister {
    type State = Map;
    type Operation = Transaction;

    fn read(recorded: &mut Recorded<'_>) -> Result<Option<Transaction>, Unreadable> {
        let malformed = Unreadable("needs a list of [\"r\", key, value] and [\"w\", key, value]");
        if !["txn", "read", "write"].contains(&recorded.function) {
            return Ok(None);
        }
        let mut transaction = Reader::default();
        for [f, key, value] in recorded.steps().ok_or(malformed)? {
            match recorded.name(f) {
                Some("r" | "read") if recorded.is_certain => transaction.read(key, value),
                Some("r" | "read") => {}
                Some("w" | "write") => drop(transaction.writes.insert(key, value)),
                _ => return Err(malformed),
            }
        }
        let transaction = transaction.finish();
        let has_consequence = recorded.is_certain || !transaction.writes.is_empty();
        Ok(has_consequence.then_some(transaction))
    }

    fn new(certain: &[&Transaction], possible: &[&Transaction]) -> Self {
        let reads = |of: &[&Transaction]| -> Vec<_> {
            of.iter().flat_map(|transaction| transaction.reads.iter().copied()).collect()
        };
        Self {
            seen: reads(certain).into_iter().map(|read| (read, NEVER)).collect(),
            possibly_seen: reads(possible).into_iter().collect(),
        }
    }

    fn with_ends(mut self, ends: &[(&Transaction, u32)]) -> Self {
        self.seen.clear();
        for (transaction, event) in ends {
            for read in transaction.reads.iter() {
                let until = self.seen.entry(*read).or_default();
                *until = (*until).max(*event);
            }
        }
        self
    }

    fn initial(&self) -> Self::State {
        Map::default()
    }

    #[inline]
    fn step(&self, state: &Self::State, transaction: &Transaction) -> Option<Self::State> {
        if !self.allows(state, transaction) {
            return None;
        }
        let mut state = state.clone();
        for write @ (key, value) in transaction.writes.iter() {
            // A key without a value is removed, so that equal maps are equal states.
            let held = &mut state.held;
            let new = self.seen_until(write).map(|_| *value);
            let is_delete = *value == ValueId::NIL;
            match (held.binary_search_by_key(key, |(key, _)| *key), is_delete) {
                (Ok(place), true) => drop(held.remove(place)),
                (Ok(place), false) => held[place] = (*key, new),
                (Err(_), true) => {}
                (Err(place), false) => held.insert(place, (*key, new)),
            }
        }
        Some(state)
    }

    #[inline]
    fn allows(&self, state: &Self::State, transaction: &Transaction) -> bool {
        let holds = |key: ValueId| {
            let Ok(place) = state.held.binary_search_by_key(&key, |(key, _)| *key) else {
                return Some(ValueId::NIL);
            };
            let (_, value) = state.held[place];
            value
        };
        let fits = |(key, seen): &(ValueId, ValueId)| holds(*key) == Some(*seen);
        !transaction.is_absurd && transaction.reads.iter().all(fits)
    }

    fn describe(&self, state: &Self::State, values: &Values) -> String {
        let word = |(key, value): &(ValueId, Option<ValueId>)| {
            let value =
                value.map_or_else(|| "unread".into(), |value| describe_value(&values.json(value)));
            format!("{} = {value}", name(&values.words(*key)))
        };
        let mut words: Vec<_> = state.held.iter().map(word).collect();
        if state.has_forgotten {
            words.push("keys that are not read any more".into());
        }
        if words.is_empty() { "every key null".into() } else { words.join(", ") }
    }

    #[inline]
    fn is_observer(transaction: &Transaction) -> bool {
        transaction.writes.is_empty()
    }

    #[inline]
    fn hides(later: &Transaction, earlier: &Transaction) -> bool {
        let is_overwritten_unread = |(key, _): &(ValueId, ValueId)| {
            later.writes.binary_search_by_key(key, |(key, _)| *key).is_ok()
                && !later.reads.iter().any(|(read, _)| read == key)
        };
        earlier.reads.is_empty()
            && !earlier.is_absurd
            && earlier.writes.iter().all(is_overwritten_unread)
    }

    #[inline]
    fn is_observable(&self, transaction: &Transaction) -> bool {
        let is_seen = |write| self.seen.contains_key(write);
        transaction.is_absurd || transaction.writes.iter().any(is_seen)
    }

    #[inline]
    fn observable_until(&self, transaction: &Transaction) -> u32 {
        let last = transaction.writes.iter().filter_map(|write| self.seen_until(write)).max();
        if transaction.is_absurd { NEVER } else { last.unwrap_or(0) }
    }

    #[inline]
    fn forget(&self, state: &Map, event: u32) -> Map {
        let is_read = |key: ValueId, value: ValueId| {
            self.seen_until(&(key, value)).is_some_and(|until| until > event)
        };
        let mut left = Map { held: Vec::new(), has_forgotten: state.has_forgotten };
        for (key, value) in &state.held {
            match value.filter(|value| is_read(*key, *value)) {
                // A removed key reads as null, so it must stay while some read expects null.
                None if !is_read(*key, ValueId::NIL) => left.has_forgotten = true,
                value => left.held.push((*key, value)),
            }
        }
        left
    }

    #[inline]
    fn bytes(state: &Map) -> usize {
        size_of::<Map>() + size_of::<(ValueId, Option<ValueId>)>() * state.held.capacity()
    }
}

impl MultiRegister {
    /// Returns the last event that completes a read of this value, if there is any.
    fn seen_until(&self, held: &(ValueId, ValueId)) -> Option<u32> {
        if self.possibly_seen.contains(held) {
            return Some(NEVER);
        }
        self.seen.get(held).copied()
    }
}

/// Reads the steps of a transaction.
#[derive(Default)]
struct Reader {
    reads: BTreeMap<ValueId, ValueId>,
    writes: BTreeMap<ValueId, ValueId>,
    is_absurd: bool,
}

impl Reader {
    /// Adds a read. After an own write or an earlier read of the key, it must return that value,
    /// and says nothing more about other transactions.
    fn read(&mut self, key: ValueId, value: ValueId) {
        let expected = match self.writes.get(&key) {
            Some(own) => *own,
            None => *self.reads.entry(key).or_insert(value),
        };
        self.is_absurd |= expected != value;
    }

    fn finish(self) -> Transaction {
        Transaction {
            reads: self.reads.into_iter().collect(),
            writes: self.writes.into_iter().collect(),
            is_absurd: self.is_absurd,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn value(number: u64) -> ValueId {
        ValueId::integer(number).unwrap()
    }

    fn transaction(reads: &[(u64, ValueId)], writes: &[(u64, u64)]) -> Transaction {
        let reads = reads.iter().map(|(key, seen)| (value(*key), *seen)).collect();
        let writes = writes.iter().map(|(key, new)| (value(*key), value(*new))).collect();
        Transaction { reads, writes, is_absurd: false }
    }

    #[test]
    fn values_are_distinct_while_they_may_be_read() {
        let early = transaction(&[(1, value(7)), (2, ValueId::NIL)], &[]);
        let late = transaction(&[(1, value(8))], &[]);
        let map = MultiRegister::new(&[&early, &late], &[]).with_ends(&[(&early, 10), (&late, 20)]);
        let after = |key, new| map.step(&map.initial(), &transaction(&[], &[(key, new)])).unwrap();
        assert_eq!(after(1, 5), after(1, 6), "nobody reads either");
        assert_ne!(after(1, 5), after(1, 7));
        assert_eq!(map.step(&after(1, 8), &late), Some(after(1, 8)));
        assert_eq!(map.step(&after(1, 5), &late), None);
        assert_eq!(map.forget(&after(1, 7), 9), after(1, 7), "it is read at 10");
        assert_eq!(map.forget(&after(1, 7), 10), map.forget(&after(1, 5), 10));
        assert_eq!(map.forget(&after(1, 8), 10), after(1, 8), "it is read at 20");
        let nothing = map.forget(&after(2, 9), 9);
        assert_eq!(map.step(&nothing, &early), None, "who reads nothing must not find it");
        let until = |writes| map.observable_until(&transaction(&[], writes));
        assert_eq!([until(&[(1, 7)]), until(&[(1, 7), (1, 8)]), until(&[(2, 7)])], [10, 20, 0]);
    }

    #[test]
    fn value_with_an_info_reader_is_never_forgotten() {
        let possible = transaction(&[(1, value(7))], &[(2, 8)]);
        let map = MultiRegister::new(&[], &[&possible]).with_ends(&[]);
        let write = transaction(&[], &[(1, 7)]);
        let state = map.forget(&map.step(&map.initial(), &write).unwrap(), 1_000);
        assert!(map.step(&state, &possible).is_some());
        assert_eq!(map.observable_until(&write), NEVER);
        assert!(!map.is_observable(&write), "no one who certainly happened can tell");
    }
}
