//! Seeded random numbers that never change between versions. A test pins ChaCha's output and the
//! derivations below.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod scale;

use rand_chacha::ChaCha8Rng;
use rand_core::{Rng, SeedableRng};

/// A source of random numbers for one component of a run.
#[derive(Clone, Debug)]
pub struct Random(ChaCha8Rng);

/// Returns the random stream of one component (`faults`, `client 3`, …). Streams are independent,
/// so adding a component does not change the others.
pub fn stream(seed: u64, component: &str) -> Random {
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    // FNV-1a. Any fixed hash of the name would do.
    let number = component.bytes().fold(0xcbf2_9ce4_8422_2325_u64, |hash, byte| {
        (hash ^ u64::from(byte)).wrapping_mul(0x0000_0100_0000_01b3)
    });
    rng.set_stream(number);
    Random(rng)
}

impl Random {
    /// Generates any 64-bit number.
    pub fn next_u64(&mut self) -> u64 {
        self.0.next_u64()
    }

    /// Generates a number in `0..bound`; `bound` must not be 0. The bias is below bound/2⁶⁴.
    pub fn below(&mut self, bound: u64) -> u64 {
        assert!(bound > 0, "there is no number below 0");
        ((u128::from(self.next_u64()) * u128::from(bound)) >> 64) as u64
    }

    /// Returns true with the given probability (0 to 1).
    pub fn chance(&mut self, probability: f64) -> bool {
        // A double's fraction holds 53 bits.
        ((self.next_u64() >> 11) as f64) < probability * (1_u64 << 53) as f64
    }

    /// Chooses one of the items. Returns `None` if there are none.
    pub fn pick<'a, T>(&mut self, items: &'a [T]) -> Option<&'a T> {
        if items.is_empty() { None } else { items.get(self.below(items.len() as u64) as usize) }
    }

    /// Shuffles the items uniformly (Fisher-Yates).
    pub fn shuffle<T>(&mut self, items: &mut [T]) {
        for last in (1..items.len()).rev() {
            items.swap(last, self.below(last as u64 + 1) as usize);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn random_numbers_of_a_seed_never_change() {
        let mut random = stream(7, "faults");
        let generated: Vec<_> = (0..6).map(|_| random.below(100)).collect();
        assert_eq!(generated, GOLDEN);
        assert_ne!((0..6).map(|_| stream(7, "client 0").below(100)).collect::<Vec<_>>(), GOLDEN);
    }

    const GOLDEN: [u64; 6] = [75, 57, 93, 38, 31, 82];

    #[test]
    fn chance_and_pick_are_unbiased() {
        let mut random = stream(1, "test");
        let hits = (0..10_000).filter(|_| random.chance(0.3)).count();
        assert!((2_800..3_200).contains(&hits), "{hits}");
        assert!((0..100).all(|_| !random.chance(0.0)) && (0..100).all(|_| random.chance(1.0)));
        let mut counts = [0; 5];
        for _ in 0..10_000 {
            counts[*random.pick(&[0, 1, 2, 3, 4]).unwrap()] += 1;
        }
        assert!(counts.iter().all(|count| (1_800..2_200).contains(count)), "{counts:?}");
    }
}
