//! Splits a history into objects. Linearizability is local (Herlihy and Wing 1990), so each key is
//! checked alone.

use std::collections::HashMap;

use rustc_hash::FxBuildHasher;

use crate::history::{History, Operation, ValueId};

/// The operations of a history by key.
pub struct Objects<'a> {
    operations: &'a [Operation],
    keys: Vec<ValueId>,
    /// The index in `places` at which the operations of each key begin.
    starts: Vec<u32>,
    /// The places of all operations, sorted by key. Empty if there is only one key.
    places: Vec<u32>,
}

/// The operations on one object, in order of invocation.
#[derive(Clone, Copy)]
pub struct Object<'a> {
    /// The key, or nil in a history without keys.
    pub key: ValueId,
    operations: &'a [Operation],
    /// The places of its operations; nothing if it has all operations of the history.
    places: Option<&'a [u32]>,
}

impl<'a> Objects<'a> {
    /// Groups the operations of a history by key.
    pub fn of(history: &'a History) -> Self {
        let operations = history.operations();
        let mut ranks: HashMap<ValueId, u32, FxBuildHasher> = HashMap::default();
        let mut keys = Vec::new();
        let mut sizes: Vec<u32> = Vec::new();
        // The last key with its number, which saves the lookup while the key stays the same.
        let mut last = None;
        let mut rank_of = |key: ValueId, keys: &mut Vec<ValueId>| match last {
            Some((known, rank)) if known == key => rank,
            _ => {
                let next = keys.len() as u32;
                let rank = *ranks.entry(key).or_insert_with(|| {
                    keys.push(key);
                    next
                });
                last = Some((key, rank));
                rank
            }
        };

        // Number the keys, and count the operations of each. `by_operation` has the key of each
        // operation, but stays empty until a second key appears.
        let mut by_operation = Vec::new();
        for (place, operation) in operations.iter().enumerate() {
            let rank = rank_of(operation.key, &mut keys);
            if rank > 0 && by_operation.is_empty() {
                by_operation = vec![0; place]; // All were of the first key.
                by_operation.reserve(operations.len() - place);
            }
            if sizes.len() <= rank as usize {
                sizes.push(0);
            }
            sizes[rank as usize] += 1;
            if keys.len() > 1 {
                by_operation.push(rank);
            }
        }

        // Sort the places by key with a counting sort.
        let mut starts = vec![0_u32; sizes.len() + 1];
        for (rank, size) in sizes.iter().enumerate() {
            starts[rank + 1] = starts[rank] + size;
        }
        let mut next = starts.clone();
        let mut places = vec![0; by_operation.len()];
        for (place, rank) in by_operation.into_iter().enumerate() {
            let slot = &mut next[rank as usize];
            places[*slot as usize] = place as u32;
            *slot += 1;
        }
        Self { operations, keys, starts, places }
    }

    /// Returns the number of objects.
    #[inline]
    pub fn len(&self) -> usize {
        self.keys.len()
    }

    /// Whether the history has no operations.
    pub fn is_empty(&self) -> bool {
        self.keys.is_empty()
    }

    /// Returns an object by number.
    #[inline]
    pub fn get(&self, number: usize) -> Object<'_> {
        let range = self.starts[number] as usize..self.starts[number + 1] as usize;
        let places = if self.places.is_empty() { None } else { Some(&self.places[range]) };
        Object { key: self.keys[number], operations: self.operations, places }
    }
}

impl<'a> Object<'a> {
    /// Returns an object with only some of the operations, which are in order of invocation.
    pub fn part<'b>(&self, places: &'b [u32]) -> Object<'b>
    where
        'a: 'b,
    {
        Object { places: Some(places), ..*self }
    }

    /// Returns the number of operations.
    #[inline]
    pub fn len(&self) -> usize {
        self.places.map_or(self.operations.len(), <[u32]>::len)
    }

    /// Whether it has no operations.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns the operations, each with its place in the history.
    #[inline]
    pub fn iter(&self) -> impl Iterator<Item = (u32, &'a Operation)> + use<'a> {
        let Self { operations, places, .. } = *self;
        (0..self.len()).map(move |number| {
            let place = places.map_or(number, |places| places[number] as usize);
            (place as u32, &operations[place])
        })
    }
}
