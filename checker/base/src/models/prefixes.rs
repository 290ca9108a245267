//! Represents growing texts and lists by the reads that they are a prefix of.
//!
//! A text that is not a prefix of any read, and is only appended to, will never be read. So all
//! such texts are one state. Any other is a position in a sorted table of all reads. A state takes
//! two numbers, however long the text is.

use std::cmp::Ordering;
use std::sync::Arc;

/// All texts or lists that were read, sorted and without duplicates.
pub(crate) struct Prefixes<T> {
    read: Vec<Arc<[T]>>,
}

/// A text or list.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Prefix {
    /// A prefix of a read.
    Known {
        /// The index of the first read with this prefix.
        first: u32,
        /// The length of the prefix.
        length: u32,
    },
    /// Not a prefix of any read.
    Unread,
}

impl<T: Ord + Copy> Prefixes<T> {
    /// Builds the table of reads.
    pub(crate) fn new<'a>(read: impl Iterator<Item = &'a Arc<[T]>>) -> Self
    where
        T: 'a,
    {
        let mut read: Vec<_> = read.cloned().collect();
        read.sort_unstable();
        read.dedup();
        Self { read }
    }

    /// Returns the state with exactly these elements.
    pub(crate) fn of(&self, elements: &[T]) -> Prefix {
        self.append(self.empty(), elements)
    }

    /// Returns the state without elements.
    pub(crate) fn empty(&self) -> Prefix {
        if self.read.is_empty() { Prefix::Unread } else { Prefix::Known { first: 0, length: 0 } }
    }

    /// Returns the state after appending more elements.
    pub(crate) fn append(&self, prefix: Prefix, more: &[T]) -> Prefix {
        let Prefix::Known { first, length } = prefix else { return Prefix::Unread };
        let start = first as usize;
        let length = length as usize;
        let before = &self.read[start][..length];

        // Compares the beginning of a read with `before` followed by `more`, without joining them.
        // The reads are sorted, so a binary search finds the first one that begins with both.
        let order = |read: &Arc<[T]>| {
            let (head, tail) = read.split_at(length.min(read.len()));
            let tail = &tail[..more.len().min(tail.len())];
            head.cmp(before).then_with(|| tail.cmp(more))
        };
        let place = start + self.read[start..].partition_point(|read| order(read).is_lt());
        match self.read.get(place).map(order) {
            Some(Ordering::Equal) => {
                Prefix::Known { first: place as u32, length: (length + more.len()) as u32 }
            }
            _ => Prefix::Unread,
        }
    }

    /// Whether a state has exactly these elements, which were read.
    pub(crate) fn is(&self, prefix: Prefix, elements: &[T]) -> bool {
        self.elements(prefix) == Some(elements)
    }

    /// Whether these elements, which were read, begin with the state.
    pub(crate) fn begins(&self, prefix: Prefix, elements: &[T]) -> bool {
        self.elements(prefix).is_some_and(|prefix| elements.starts_with(prefix))
    }

    /// Returns the elements of a state, if they are known.
    pub(crate) fn elements(&self, prefix: Prefix) -> Option<&[T]> {
        match prefix {
            Prefix::Known { first, length } => Some(&self.read[first as usize][..length as usize]),
            Prefix::Unread => None,
        }
    }

    /// Returns all reads.
    pub(crate) fn all(&self) -> impl Iterator<Item = &[T]> {
        self.read.iter().map(AsRef::as_ref)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unread_prefixes_share_one_state() {
        let read: Vec<Arc<[u8]>> = ["abc", "ab", "b"].map(|text| text.as_bytes().into()).to_vec();
        let prefixes = Prefixes::new(read.iter());
        let ab = prefixes.of(b"ab");
        assert_eq!(prefixes.append(prefixes.of(b"a"), b"b"), ab);
        assert!(prefixes.is(ab, b"ab") && !prefixes.is(ab, b"abc") && prefixes.begins(ab, b"abc"));
        assert_eq!(prefixes.append(ab, b"b"), Prefix::Unread);
        assert_eq!(prefixes.of(b"c"), prefixes.append(Prefix::Unread, b""));
        assert_eq!(Prefixes::<u8>::new([].into_iter()).empty(), Prefix::Unread);
    }
}
