//! Bit sets of open operations. Each open operation has a *slot*, so a set takes a few words,
//! however long the history is.

use std::ops::{BitAnd, BitAndAssign, BitOr, BitOrAssign, Not};

/// A set of up to `64 * W` slots.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Slots<const W: usize>([u64; W]);

impl<const W: usize> Slots<W> {
    pub(super) const EMPTY: Self = Self([0; W]);

    /// Returns the set of one slot.
    #[inline]
    pub(super) fn one(slot: usize) -> Self {
        let mut set = Self::EMPTY;
        set.0[slot / 64] = 1 << (slot % 64);
        set
    }

    #[inline]
    pub(super) fn is_empty(self) -> bool {
        self.0.iter().all(|word| *word == 0)
    }

    #[inline]
    pub(super) fn intersects(self, other: Self) -> bool {
        !(self & other).is_empty()
    }

    #[inline]
    pub(super) fn is_subset(self, other: Self) -> bool {
        (self & !other).is_empty()
    }

    /// Returns the number of slots in the set.
    #[inline]
    pub(super) fn count(self) -> u32 {
        self.0.iter().map(|word| word.count_ones()).sum()
    }

    /// Returns the lowest slot, or `64 * W` if the set is empty.
    #[inline]
    pub(super) fn first(self) -> usize {
        let word = self.0.iter().position(|word| *word != 0);
        word.map_or(64 * W, |word| 64 * word + self.0[word].trailing_zeros() as usize)
    }

    /// Returns the slots in ascending order.
    #[inline]
    pub(super) fn iter(mut self) -> impl Iterator<Item = usize> {
        std::iter::from_fn(move || {
            let word = self.0.iter().position(|word| *word != 0)?;
            let slot = 64 * word + self.0[word].trailing_zeros() as usize;
            self.0[word] &= self.0[word] - 1;
            Some(slot)
        })
    }

    #[inline]
    fn zip(self, other: Self, f: impl Fn(u64, u64) -> u64) -> Self {
        Self(std::array::from_fn(|word| f(self.0[word], other.0[word])))
    }
}

impl<const W: usize> BitAnd for Slots<W> {
    type Output = Self;
    #[inline]
    fn bitand(self, other: Self) -> Self {
        self.zip(other, |a, b| a & b)
    }
}

impl<const W: usize> BitOr for Slots<W> {
    type Output = Self;
    #[inline]
    fn bitor(self, other: Self) -> Self {
        self.zip(other, |a, b| a | b)
    }
}

impl<const W: usize> Not for Slots<W> {
    type Output = Self;
    #[inline]
    fn not(self) -> Self {
        Self(self.0.map(|word| !word))
    }
}

impl<const W: usize> BitAndAssign for Slots<W> {
    #[inline]
    fn bitand_assign(&mut self, other: Self) {
        *self = *self & other;
    }
}

impl<const W: usize> BitOrAssign for Slots<W> {
    #[inline]
    fn bitor_assign(&mut self, other: Self) {
        *self = *self | other;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slots_span_several_words() {
        let set = Slots::<3>::one(3) | Slots::one(64) | Slots::one(191);
        assert_eq!(set.iter().collect::<Vec<_>>(), [3, 64, 191]);
        assert_eq!((set.count(), set.first(), (!set).first()), (3, 3, 0));
        assert!(Slots::one(64).is_subset(set) && !set.is_subset(Slots::one(64)));
        assert_eq!(Slots::<3>::EMPTY.first(), 192);
    }
}
