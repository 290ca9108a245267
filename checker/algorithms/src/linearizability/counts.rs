//! Counts the *info* operations of each class that a configuration has linearized.
//!
//! For example, `[2, 0, 1]` stands for two operations of class 0 and one of class 2. Most
//! configurations share a few such lists, so the lists are interned and referred to by number.

use std::collections::HashMap;

use rustc_hash::FxBuildHasher;

/// The number of a list of counts, one for each class. Number 0 is the list without any.
pub(super) type CountsId = u32;

/// All lists of counts so far.
#[derive(Debug)]
pub(super) struct Counts {
    lists: Vec<Box<[u16]>>,
    /// The sum of each list.
    totals: Vec<u32>,
    by_list: HashMap<Box<[u16]>, CountsId, FxBuildHasher>,
    /// The list that results from one more operation of a class.
    next: HashMap<(CountsId, u32), CountsId, FxBuildHasher>,
}

impl Counts {
    pub(super) fn new() -> Self {
        let none: Box<[u16]> = Box::new([]);
        Self {
            lists: vec![none.clone()],
            totals: vec![0],
            by_list: std::iter::once((none, 0)).collect(),
            next: HashMap::default(),
        }
    }

    /// Returns how many operations of a class a list counts.
    #[inline]
    pub(super) fn get(&self, id: CountsId, class: usize) -> u16 {
        self.lists[id as usize].get(class).copied().unwrap_or(0)
    }

    /// Returns the list with one more operation of a class.
    pub(super) fn plus(&mut self, id: CountsId, class: usize) -> CountsId {
        if let Some(next) = self.next.get(&(id, class as u32)) {
            return *next;
        }
        let mut list = self.lists[id as usize].to_vec();
        list.resize(list.len().max(class + 1), 0);
        list[class] = list[class].saturating_add(1);
        let next = self.intern(list.into());
        self.next.insert((id, class as u32), next);
        next
    }

    /// Returns the list without the operations of a class.
    pub(super) fn without(&mut self, id: CountsId, class: usize) -> CountsId {
        if self.get(id, class) == 0 {
            return id;
        }
        let mut list = self.lists[id as usize].to_vec();
        list[class] = 0;
        // Trailing zeros are cut off, so that equal counts have the same list.
        let used = list.iter().rposition(|count| *count > 0).map_or(0, |last| last + 1);
        list.truncate(used);
        self.intern(list.into())
    }

    fn intern(&mut self, list: Box<[u16]>) -> CountsId {
        let number = self.lists.len() as CountsId;
        let known = *self.by_list.entry(list.clone()).or_insert(number);
        if known == number {
            self.totals.push(list.iter().map(|count| u32::from(*count)).sum());
            self.lists.push(list);
        }
        known
    }

    /// Whether `a` counts no more operations of any class than `b`.
    pub(super) fn at_most(&self, a: CountsId, b: CountsId) -> bool {
        let other = &self.lists[b as usize];
        let within =
            |(class, count): (usize, &u16)| *count <= other.get(class).copied().unwrap_or(0);
        a == b || self.lists[a as usize].iter().enumerate().all(within)
    }

    /// Returns the sum of all classes.
    pub(super) fn total(&self, id: CountsId) -> u32 {
        self.totals[id as usize]
    }

    /// Estimates the memory of the lists, in bytes.
    pub(super) fn bytes(&self) -> u64 {
        let longest = self.lists.last().map_or(0, |list| list.len());
        (self.lists.len() * (2 * longest + 96) + self.next.len() * 24) as u64
    }
}
