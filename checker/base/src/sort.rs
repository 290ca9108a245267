//! One sort for all short lists, such as the rows of a report.
//!
//! The compiler makes a copy of a standard sort for each closure, and optimising those copies is a
//! large part of a release build. This one is compiled once. It is slower, so lists that grow with
//! a history use the standard sorts.

use std::cmp::Ordering;

/// Stable sorts that share their machine code.
pub trait SharedSort<T> {
    /// Sorts like [`slice::sort_by`].
    fn shared_sort_by(&mut self, compare: impl FnMut(&T, &T) -> Ordering);

    /// Sorts like [`slice::sort_by_cached_key`], which computes each key once.
    fn shared_sort_by_key<K: Ord>(&mut self, key: impl FnMut(&T) -> K);
}

impl<T> SharedSort<T> for [T] {
    fn shared_sort_by(&mut self, mut compare: impl FnMut(&T, &T) -> Ordering) {
        let swaps = swaps(self.len(), &mut |a, b| compare(&self[a], &self[b]));
        apply(&swaps, self);
    }

    fn shared_sort_by_key<K: Ord>(&mut self, key: impl FnMut(&T) -> K) {
        let keys: Vec<K> = self.iter().map(key).collect();
        let swaps = swaps(keys.len(), &mut |a, b| keys[a].cmp(&keys[b]));
        apply(&swaps, self);
    }
}

fn apply<T>(swaps: &[(usize, usize)], items: &mut [T]) {
    for &(a, b) in swaps {
        items.swap(a, b);
    }
}

/// Returns the swaps that sort a list. `compare` gets the indices of two items before any swap.
fn swaps(length: usize, compare: &mut dyn FnMut(usize, usize) -> Ordering) -> Vec<(usize, usize)> {
    let mut sources: Vec<usize> = (0..length).collect();
    sources.sort_by(|a, b| compare(*a, *b));

    // Follow each cycle of the permutation. An index that is done becomes its own source.
    let mut swaps = Vec::new();
    for start in 0..length {
        let mut index = start;
        loop {
            let source = std::mem::replace(&mut sources[index], index);
            if source == start {
                break;
            }
            swaps.push((index, source));
            index = source;
        }
    }
    swaps
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn order_is_that_of_the_standard_stable_sort(items: Vec<(bool, bool, u32)>) {
            let key = |item: &(bool, bool, u32)| (item.0, item.1);
            let mut expected = items.clone();
            expected.sort_by_key(key);

            let mut by_key = items.clone();
            by_key.shared_sort_by_key(key);
            prop_assert_eq!(&by_key, &expected);

            let mut by_comparison = items;
            by_comparison.shared_sort_by(|a, b| key(a).cmp(&key(b)));
            prop_assert_eq!(&by_comparison, &expected);
        }
    }
}
