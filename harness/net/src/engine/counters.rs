//! Counters of a fault's effects on one link. They are the evidence that the fault worked.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::Serialize;

use super::rule::Class;

/// The effects of a fault, counted in items. An item is a datagram on the packet relay and a
/// message on the message relay.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Counters {
    /// Items that arrived while the fault was active.
    pub seen: u64,
    /// The total size of these items.
    pub bytes: u64,
    /// Items that the fault dropped.
    pub dropped: u64,
    /// Items that the fault delayed.
    pub delayed: u64,
    /// Items that the fault duplicated.
    pub duplicated: u64,
    /// Items that the fault delayed and that a later item overtook.
    pub reordered: u64,
    /// Items in which the fault flipped a bit.
    pub corrupted: u64,
    /// Items whose ECN mark the fault changed.
    pub remarked: u64,
    /// Items that the fault held.
    pub held: u64,
    /// Held items that the fault released.
    pub released: u64,
    /// Items that were passed on although the fault should have blocked them. Must be 0.
    pub(crate) leaked: u64,
}

impl Counters {
    /// Whether the fault had any effect.
    pub fn touched(&self) -> bool {
        let Self { dropped, delayed, duplicated, corrupted, remarked, held, .. } = *self;
        dropped + delayed + duplicated + corrupted + remarked + held > 0
    }

    fn add(&mut self, other: &Self) {
        self.seen += other.seen;
        self.bytes += other.bytes;
        self.dropped += other.dropped;
        self.delayed += other.delayed;
        self.duplicated += other.duplicated;
        self.reordered += other.reordered;
        self.corrupted += other.corrupted;
        self.remarked += other.remarked;
        self.held += other.held;
        self.released += other.released;
        self.leaked += other.leaked;
    }
}

/// Counters of a fault, and the distribution of its delays.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tally {
    pub counters: Counters,
    /// The number of items that the fault affected, by class.
    pub by_class: BTreeMap<Class, u64>,
    delays: Histogram,
}

impl Tally {
    /// Counts a delayed item, and records its delay.
    pub fn delayed(&mut self, late: Duration) {
        self.counters.delayed += 1;
        self.delays.record(late);
    }

    pub fn add(&mut self, other: &Self) {
        self.counters.add(&other.counters);
        for (class, count) in &other.by_class {
            *self.by_class.entry(*class).or_default() += count;
        }
        self.delays.add(&other.delays);
    }

    /// Returns a quantile of the delays (`fraction` of 0.5: the median), overestimated by at most
    /// an eighth. Zero if nothing was delayed.
    pub fn delay(&self, fraction: f64) -> Duration {
        self.delays.quantile(fraction)
    }
}

/// A histogram of durations, with a count for each logarithmic bucket. A bucket's width is at most
/// an eighth of its values. Only non-empty buckets are stored, fewer than 500.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Histogram(BTreeMap<u32, u64>);

/// The number of buckets for each power of two, as a base-2 logarithm.
const STEPS_BITS: u32 = 3;

impl Histogram {
    fn record(&mut self, duration: Duration) {
        *self.0.entry(bucket(duration.as_nanos() as u64)).or_default() += 1;
    }

    fn add(&mut self, other: &Self) {
        for (bucket, count) in &other.0 {
            *self.0.entry(*bucket).or_default() += count;
        }
    }

    fn quantile(&self, fraction: f64) -> Duration {
        let total: u64 = self.0.values().sum();
        let rank = ((total as f64 * fraction).ceil() as u64).max(1);
        let mut below = 0;
        for (bucket, count) in &self.0 {
            below += count;
            if below >= rank {
                return Duration::from_nanos(longest(*bucket));
            }
        }
        Duration::ZERO
    }
}

/// Returns the bucket of a number. It encodes the position of the highest bit and the `STEPS_BITS`
/// bits after it. Small numbers have a bucket each.
fn bucket(number: u64) -> u32 {
    let exponent = (u64::BITS - number.leading_zeros()).saturating_sub(STEPS_BITS + 1);
    (exponent << STEPS_BITS) + (number >> exponent) as u32
}

/// Returns the largest number in a bucket.
fn longest(bucket: u32) -> u64 {
    let exponent = (bucket >> STEPS_BITS).saturating_sub(1);
    let mantissa = u64::from(bucket - (exponent << STEPS_BITS));
    let next = u128::from(mantissa + 1) << exponent;
    u64::try_from(next - 1).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bucket_overestimates_a_number_by_at_most_an_eighth() {
        let mut last = 0;
        for number in (0..100_000).chain([1 << 40, u64::MAX - 1, u64::MAX]) {
            let bucket = bucket(number);
            let top = longest(bucket);
            assert!(bucket >= last && bucket < 512, "{number}");
            assert!(
                top >= number && top - number <= number / 8,
                "{number} in a bucket up to {top}"
            );
            last = bucket;
        }
    }

    #[test]
    fn quantiles_match_the_recorded_delays() {
        let mut tally = Tally::default();
        assert_eq!(tally.delay(0.5), Duration::ZERO);
        for milliseconds in 1..=100 {
            tally.delayed(Duration::from_millis(milliseconds));
        }
        for (fraction, milliseconds) in [(0.5, 50.0), (0.99, 99.0), (1.0, 100.0)] {
            let found = tally.delay(fraction).as_secs_f64() * 1e3;
            assert!((milliseconds..=milliseconds * 1.125).contains(&found), "{fraction}: {found}");
        }
        let mut twice = tally.clone();
        twice.add(&tally);
        assert_eq!((twice.counters.delayed, twice.delay(0.5)), (200, tally.delay(0.5)));
    }
}
