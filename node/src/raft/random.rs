//! Seeded randomness. The stream of ChaCha never changes, so a seed has the same effect in every
//! version.

use rand_chacha::ChaCha8Rng;
use rand_core::{Rng, SeedableRng};

/// A node's random numbers, used for election timeouts only.
#[derive(Clone, Debug)]
pub(super) struct Random(ChaCha8Rng);

impl Random {
    pub(super) fn seeded(seed: u64) -> Self {
        Self(ChaCha8Rng::seed_from_u64(seed))
    }

    /// Returns a number in `low..high`, or `low` if the interval is empty. The modulo bias is
    /// negligible for timeouts.
    pub(super) fn between(&mut self, low: u32, high: u32) -> u32 {
        let width = high.saturating_sub(low).max(1);
        low + self.0.next_u32() % width
    }
}
