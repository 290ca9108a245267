//! Finds operations that have not been placed and whose interval contains a given stretch.

/// The operations in one leaf of the tree.
const LEAF: usize = 32;

/// A set of intervals, as a tree of the latest ends over intervals sorted by their beginning.
pub(super) struct Unplaced {
    /// The end of each interval, or zero once it has been removed.
    ends: Vec<u32>,
    /// The number of intervals that begin before each stretch.
    begun: Vec<u32>,
    /// The latest end below each node. Node `n` has the children `2n` and `2n + 1`.
    latest: Vec<u32>,
    /// The number of leaves, which is a power of two.
    leaves: usize,
}

impl Unplaced {
    /// Builds the tree from the ends of intervals that are sorted by their beginning. `begun` has
    /// the number of intervals that begin before each stretch, and the total.
    pub(super) fn new(ends: Vec<u32>, begun: Vec<u32>) -> Self {
        let leaves = (ends.len() / LEAF + 1).next_power_of_two();
        let mut open = Self { ends, begun, latest: vec![0; 2 * leaves], leaves };
        for leaf in 0..open.ends.len().div_ceil(LEAF) {
            open.latest[leaves + leaf] = open.latest_of(leaf);
        }
        for node in (1..leaves).rev() {
            open.latest[node] = open.latest[2 * node].max(open.latest[2 * node + 1]);
        }
        open
    }

    /// Returns the end of an interval, or zero if it has been removed.
    pub(super) fn end(&self, interval: usize) -> u32 {
        self.ends[interval]
    }

    /// Whether an interval begins at or before a stretch.
    pub(super) fn has_begun(&self, interval: usize, stretch: usize) -> bool {
        interval < self.begun[stretch + 1] as usize
    }

    /// Removes an interval.
    pub(super) fn take(&mut self, interval: usize) {
        let leaf = interval / LEAF;
        let before = std::mem::take(&mut self.ends[interval]);
        let mut node = self.leaves + leaf;
        // The tree changes only if this was the latest end, and only up to a node that stays equal.
        if self.latest[node] != before {
            return;
        }
        self.latest[node] = self.latest_of(leaf);
        while node > 1 {
            node /= 2;
            let latest = self.latest[2 * node].max(self.latest[2 * node + 1]);
            if latest == std::mem::replace(&mut self.latest[node], latest) {
                return;
            }
        }
    }

    /// Returns an interval that contains this stretch.
    pub(super) fn at(&self, stretch: usize) -> Option<usize> {
        let end = self.begun[stretch + 1] as usize;
        let stretch = stretch as u32;
        let leaf = end / LEAF;

        // The intervals before `end` have begun. Scan those in the last, partial leaf first.
        let covers = |interval: &usize| self.ends[*interval] > stretch;
        if let Some(found) = (leaf * LEAF..end).rev().find(covers) {
            return Some(found);
        }

        // The others lie below the left siblings on the path to the root.
        let mut node = self.leaves + leaf;
        while node > 1 {
            if node & 1 == 1 && self.latest[node - 1] > stretch {
                return Some(self.below(node - 1, stretch));
            }
            node /= 2;
        }
        None
    }

    /// Returns the last interval below a node that ends after a stretch.
    fn below(&self, mut node: usize, stretch: u32) -> usize {
        while node < self.leaves {
            node = 2 * node + usize::from(self.latest[2 * node + 1] > stretch);
        }
        let leaf = node - self.leaves;
        let end = self.ends.len().min((leaf + 1) * LEAF);
        let found = (leaf * LEAF..end).rev().find(|interval| self.ends[*interval] > stretch);
        found.expect("the latest end of a leaf is that of one of its intervals")
    }

    fn latest_of(&self, leaf: usize) -> u32 {
        let end = self.ends.len().min((leaf + 1) * LEAF);
        self.ends[leaf * LEAF..end].iter().copied().max().unwrap_or(0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_interval_is_found_exactly_at_its_stretches() {
        let intervals: Vec<(u32, u32)> =
            (0..200).map(|n| (n / 2, n / 2 + 1 + n * n % 37)).collect();
        let begun =
            (0..=100).map(|s| intervals.iter().filter(|i| i.0 < s).count() as u32).collect();
        let mut open = Unplaced::new(intervals.iter().map(|interval| interval.1).collect(), begun);
        let mut left: Vec<usize> = (0..intervals.len()).collect();
        for stretch in (0..100).map(|n| n * 61 % 100) {
            while let Some(found) = open.at(stretch) {
                let (from, to) = intervals[found];
                assert!((from..to).contains(&(stretch as u32)));
                open.take(found);
                left.retain(|interval| *interval != found);
            }
            let covers = |n: &usize| (intervals[*n].0..intervals[*n].1).contains(&(stretch as u32));
            assert!(!left.iter().any(covers), "all at {stretch} are found");
        }
        assert!(left.is_empty());
    }
}
