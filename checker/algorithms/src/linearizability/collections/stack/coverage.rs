//! Counts the critical intervals that cover each stretch of time, and finds the interval that
//! covers a stretch alone.

/// The stretches in one leaf of a tree. A leaf is scanned, so that the tree above fits into the
/// cache.
const LEAF: usize = 32;

/// Greater than any coverage.
pub(super) const RETIRED: i32 = 1 << 29;

/// A segment tree of coverages, which finds the least covered stretch.
pub(super) struct Coverage {
    stretches: Vec<i32>,
    /// For each node, what was added to all its stretches, and their minimum including that. Node
    /// `n` has the children `2n` and `2n + 1`.
    added: Vec<i32>,
    least: Vec<i32>,
    /// The number of leaves, which is a power of two.
    leaves: usize,
}

impl Coverage {
    /// Builds the tree from the initial coverage.
    pub(super) fn new(mut stretches: Vec<i32>) -> Self {
        let leaves = stretches.len().div_ceil(LEAF).next_power_of_two();
        stretches.resize(leaves * LEAF, RETIRED);
        let mut coverage =
            Self { stretches, added: vec![0; 2 * leaves], least: vec![0; 2 * leaves], leaves };
        for leaf in 0..leaves {
            coverage.least[leaves + leaf] = coverage.least_of(leaf);
        }
        for node in (1..leaves).rev() {
            coverage.least[node] = coverage.least[2 * node].min(coverage.least[2 * node + 1]);
        }
        coverage
    }

    /// Returns the least coverage, and a stretch that has it.
    pub(super) fn least(&self) -> (i32, usize) {
        let mut node = 1;
        while node < self.leaves {
            node = 2 * node + usize::from(self.least[2 * node + 1] < self.least[2 * node]);
        }
        let start = (node - self.leaves) * LEAF;
        let leaf = &self.stretches[start..start + LEAF];
        let least = leaf.iter().copied().min().unwrap_or(RETIRED);
        let within = leaf.iter().position(|covered| *covered == least).unwrap_or(0);
        (self.least[1], start + within)
    }

    /// Adds a number to the stretches `from..to`.
    pub(super) fn add(&mut self, from: usize, to: usize, change: i32) {
        let first = from / LEAF;
        let last = (to - 1) / LEAF;
        if first == last {
            self.add_within(from, to, change);
            self.update_ancestors(first);
            return;
        }
        self.add_within(from, (first + 1) * LEAF, change);
        self.add_within(last * LEAF, to, change);

        // The leaves in between change as a whole. Climb from both ends, and record the change in
        // the highest nodes that lie entirely within the range.
        let mut left = self.leaves + first + 1;
        let mut right = self.leaves + last;
        while left < right {
            if left & 1 == 1 {
                self.added[left] += change;
                self.least[left] += change;
                left += 1;
            }
            if right & 1 == 1 {
                right -= 1;
                self.added[right] += change;
                self.least[right] += change;
            }
            left /= 2;
            right /= 2;
        }
        self.update_ancestors(first);
        self.update_ancestors(last);
    }

    /// Removes a stretch.
    pub(super) fn retire(&mut self, stretch: usize) {
        self.stretches[stretch] += RETIRED;
        self.update_leaf(stretch / LEAF);
        self.update_ancestors(stretch / LEAF);
    }

    fn add_within(&mut self, from: usize, to: usize, change: i32) {
        self.stretches[from..to].iter_mut().for_each(|covered| *covered += change);
        self.update_leaf(from / LEAF);
    }

    fn update_leaf(&mut self, leaf: usize) {
        let node = self.leaves + leaf;
        self.least[node] = self.least_of(leaf) + self.added[node];
    }

    fn least_of(&self, leaf: usize) -> i32 {
        let leaf = &self.stretches[leaf * LEAF..(leaf + 1) * LEAF];
        leaf.iter().copied().min().unwrap_or(RETIRED)
    }

    /// Updates the nodes above a leaf.
    fn update_ancestors(&mut self, leaf: usize) {
        let mut node = (self.leaves + leaf) / 2;
        while node > 0 {
            self.least[node] =
                self.least[2 * node].min(self.least[2 * node + 1]) + self.added[node];
            node /= 2;
        }
    }
}

/// Finds the interval that covers a stretch alone.
///
/// Each interval has a nonzero number, its *name*, which is XORed into both its ends. So the XOR of
/// all changes up to a stretch is that of the intervals that cover it. If there is only one, that
/// is its name.
pub(super) struct Coverers {
    /// For each stretch, the XOR of the names of the intervals that begin or end there.
    changes: Vec<u32>,
    /// A Fenwick tree over the changes of whole leaves, indexed from 1.
    leaves: Vec<u32>,
}

impl Coverers {
    pub(super) fn new(stretches: usize) -> Self {
        let leaves = stretches.div_ceil(LEAF) + 1;
        Self { changes: vec![0; leaves * LEAF], leaves: vec![0; leaves + 1] }
    }

    /// Adds an interval, or removes it again.
    pub(super) fn toggle(&mut self, from: usize, to: usize, name: u32) {
        for end in [from, to] {
            self.changes[end] ^= name;
            let mut leaf = end / LEAF + 1;
            while leaf < self.leaves.len() {
                self.leaves[leaf] ^= name;
                leaf += leaf.isolate_lowest_one();
            }
        }
    }

    /// Returns the only interval that covers a stretch.
    pub(super) fn at(&self, stretch: usize) -> u32 {
        let mut leaf = stretch / LEAF;
        let within = &self.changes[leaf * LEAF..=stretch];
        let mut name = within.iter().fold(0, |all, change| all ^ change);
        while leaf > 0 {
            name ^= self.leaves[leaf];
            leaf &= leaf - 1;
        }
        name
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn coverage_and_names_agree_with_counting() {
        let count = 300;
        let mut seed = 7_u64;
        let mut choose = |below: usize| {
            seed = seed
                .wrapping_mul(6_364_136_223_846_793_005)
                .wrapping_add(1_442_695_040_888_963_407);
            (seed >> 33) as usize % below
        };
        let mut plain = vec![0; count];
        let mut names = vec![0; count];
        let mut coverage = Coverage::new(plain.clone());
        let mut tree = Coverers::new(count);
        for name in 1..2_000 {
            let from = choose(count);
            let to = from + 1 + choose(count - from);
            let change = if choose(2) == 0 { 1 } else { -1 };
            coverage.add(from, to, change);
            tree.toggle(from, to, name);
            for stretch in from..to {
                plain[stretch] += change;
                names[stretch] ^= name;
            }
            if name % 10 == 0 {
                let stretch = choose(count);
                coverage.retire(stretch);
                // Far above all others, but without overflow.
                plain[stretch] += RETIRED / 1_000;
                coverage.stretches[stretch] -= RETIRED - RETIRED / 1_000;
                coverage.update_leaf(stretch / LEAF);
                coverage.update_ancestors(stretch / LEAF);
            }
            let (least, at) = coverage.least();
            assert_eq!((Some(&least), least), (plain.iter().min(), plain[at]));
            let stretch = choose(count);
            assert_eq!(tree.at(stretch), names[stretch]);
        }
    }
}
