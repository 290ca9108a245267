//! Seeded random samples with correlation and bursts.
//!
//! The arithmetic gives the same result on every machine. A loss pattern must not depend on the
//! platform's math library.

use std::time::Duration;

use faultline_base::random::{Random, stream};
use faultline_spec::workload::Distribution;

use super::rule::{Bursts, Delay};

/// Pareto tails are truncated at this multiple of the jitter.
const TAIL_MAX: f64 = 100.0;

/// Random samples that repeat the previous value with probability `correlation`. The distribution
/// of the values stays the same.
#[derive(Clone, Debug)]
pub(super) struct CorrelatedRandom<V> {
    random: Random,
    correlation: f64,
    last: Option<V>,
}

impl<V: Copy> CorrelatedRandom<V> {
    pub(super) fn new(seed: u64, component: &str, correlation: f64) -> Self {
        Self { random: stream(seed, component), correlation, last: None }
    }

    /// Returns the previous value or a fresh one. The fresh value is always sampled, so that the
    /// stream advances equally either way.
    fn sample(&mut self, fresh: impl FnOnce(&mut Random) -> V) -> V {
        let again = self.random.chance(self.correlation);
        let fresh = fresh(&mut self.random);
        let value = match self.last {
            Some(last) if again => last,
            _ => fresh,
        };
        self.last = Some(value);
        value
    }
}

impl CorrelatedRandom<bool> {
    pub(super) fn chance(&mut self, probability: f64) -> bool {
        self.sample(|random| random.chance(probability))
    }
}

impl CorrelatedRandom<Duration> {
    pub(super) fn delay(&mut self, delay: &Delay) -> Duration {
        self.sample(|random| spread(delay, random))
    }
}

fn spread(delay: &Delay, random: &mut Random) -> Duration {
    let Delay { base, jitter, distribution } = *delay;
    match distribution {
        Distribution::Uniform => base + jitter.mul_f64(unit(random)),
        Distribution::Normal => {
            // The sum of twelve uniform samples, minus its mean, has a standard deviation of 1
            // (Irwin-Hall distribution).
            let deviation: f64 = (0..12).map(|_| unit(random)).sum::<f64>() - 6.0;
            let nanoseconds = base.as_nanos() as f64 + deviation * jitter.as_nanos() as f64;
            Duration::from_nanos(nanoseconds.max(0.0) as u64)
        }
        Distribution::Pareto => {
            // Inverse transform sampling of a Lomax distribution with shape 4. Its mean is 1/3.
            let tail = 1.0 / (1.0 - unit(random)).sqrt().sqrt() - 1.0;
            base + jitter.mul_f64((3.0 * tail).min(TAIL_MAX))
        }
    }
}

/// Samples a number in [0, 1) with the 53 bits of precision that a double holds.
fn unit(random: &mut Random) -> f64 {
    (random.next_u64() >> 11) as f64 / (1_u64 << 53) as f64
}

/// The Gilbert-Elliott model of burst loss: a Markov chain with two states.
#[derive(Clone, Debug)]
pub(super) struct Chain {
    random: Random,
    in_burst: bool,
}

impl Chain {
    pub(super) fn new(seed: u64, component: &str) -> Self {
        Self { random: stream(seed, component), in_burst: false }
    }

    /// Advances the chain by one item and returns whether that item is lost.
    pub(super) fn loses(&mut self, bursts: &Bursts) -> bool {
        let switch_chance = if self.in_burst { bursts.end } else { bursts.begin };
        if self.random.chance(switch_chance) {
            self.in_burst = !self.in_burst;
        }
        let loss_chance = if self.in_burst { bursts.within } else { bursts.between };
        self.random.chance(loss_chance)
    }
}
