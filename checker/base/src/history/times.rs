//! Stores the times of events in three or four bytes each, and finds any of them in constant time.

/// Times of events in nanoseconds, never decreasing. Each [`BLOCK`] of them is stored as offsets
/// from its first time, in as few bytes as the last offset needs.
#[derive(Clone, Debug, Default)]
pub(super) struct Times {
    blocks: Vec<Block>,
    /// The offsets of all blocks, each with its lowest byte first.
    offsets: Vec<u8>,
    /// The times that fill no block yet.
    latest: Vec<u64>,
}

#[derive(Clone, Copy, Debug)]
struct Block {
    first: u64,
    /// Where its offsets begin.
    place: usize,
    /// The bytes of each offset, from 1 to 8.
    width: usize,
}

/// The number of events in a block.
const BLOCK: usize = 64;
/// Offsets are read and written as whole words, of which only `width` bytes count.
const WORD: usize = size_of::<u64>();

impl Times {
    /// Adds the time of the next event.
    #[inline]
    pub(super) fn push(&mut self, time: u64) {
        self.latest.push(time);
        if self.latest.len() == BLOCK {
            self.add_block();
        }
    }

    /// Returns the number of events.
    pub(super) fn len(&self) -> usize {
        self.blocks.len() * BLOCK + self.latest.len()
    }

    /// Returns the time of an event.
    pub(super) fn get(&self, event: usize) -> u64 {
        let Some(&Block { first, place, width }) = self.blocks.get(event / BLOCK) else {
            return self.latest[event - self.blocks.len() * BLOCK];
        };
        let word = self.offsets[place + event % BLOCK * width..].first_chunk();
        let word = u64::from_le_bytes(*word.expect("padding follows the last offset"));
        first + (word & (u64::MAX >> (8 * (WORD - width))))
    }

    /// Returns the times of all events.
    pub(super) fn all(&self) -> Vec<u64> {
        (0..self.len()).map(|event| self.get(event)).collect()
    }

    fn add_block(&mut self) {
        let first = self.latest[0];
        let width = (self.latest[BLOCK - 1] - first).max(1).ilog2() as usize / 8 + 1;
        // The block takes the place of the padding after the last one.
        let place = self.offsets.len().saturating_sub(WORD);
        self.offsets.resize(place + BLOCK * width + WORD, 0);
        let offsets = &mut self.offsets[place..];
        for (number, time) in self.latest.iter().enumerate() {
            offsets[number * width..][..WORD].copy_from_slice(&(time - first).to_le_bytes());
        }
        self.blocks.push(Block { first, place, width });
        self.latest.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_times_and_gaps_of_any_length_are_stored() {
        let mut all = vec![0; BLOCK + 3];
        for power in 0..u64::BITS {
            all.extend([1 << power; BLOCK / 2 + 5]);
        }
        all.extend([u64::MAX; BLOCK]);
        let mut times = Times::default();
        all.iter().for_each(|time| times.push(*time));
        assert_eq!(times.all(), all);
    }
}
