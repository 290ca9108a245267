//! Decides when a client begins its operations.
//!
//! Time is divided into slots with one operation of each client, at a random moment. So gaps vary,
//! and the rate holds. At a low rate, random moments hardly ever meet. So in some slots a few
//! clients begin at the same instant.

use std::time::Duration;

use faultline_base::random::Random;

/// In one of so many slots clients begin together.
const SHARED_EVERY: u64 = 8;
/// How many do, on average. All clients at once would be a test of load.
const SHARING_CLIENTS: f64 = 4.0;

/// The times of one client's operations, counted from when clients start.
#[derive(Clone, Debug)]
pub struct Pace {
    /// The mean time between two operations.
    interval: Duration,
    due: Duration,
    random: Random,
    clients: u32,
    /// The slot of the operation that is due.
    slot: u64,
}

impl Pace {
    /// Creates the random gaps of one of so many clients.
    pub(super) fn new(interval: Duration, clients: u32, random: Random) -> Self {
        let mut pace = Self { interval, due: Duration::ZERO, random, clients, slot: 0 };
        pace.due = pace.moment();
        pace
    }

    /// Returns when the next operation is due.
    pub fn due(&self) -> Duration {
        self.due
    }

    /// Notes that this operation begins `now`. A client that was held up does not catch up.
    pub fn begin(&mut self, now: Duration) {
        let current = now.as_nanos() as u64 / nanoseconds(self.interval);
        self.slot = current.max(self.slot + 1);
        self.due = self.moment();
    }

    /// Chooses a moment in the current slot.
    fn moment(&mut self) -> Duration {
        let length = nanoseconds(self.interval);
        let is_shared = self.slot.is_multiple_of(SHARED_EVERY)
            && self.random.chance(SHARING_CLIENTS / f64::from(self.clients));
        let offset = if is_shared { 0 } else { self.random.below(length) };
        Duration::from_nanos(self.slot * length + offset)
    }
}

fn nanoseconds(interval: Duration) -> u64 {
    interval.as_nanos().max(1) as u64
}

#[cfg(test)]
mod tests {
    use faultline_base::random::stream;

    use super::*;

    const INTERVAL: Duration = Duration::from_millis(100);

    /// Returns when one of two clients begins its operations in 100 s, if each takes `latency`.
    fn times(seed: u64, client: &str, latency: Duration) -> Vec<Duration> {
        let mut pace = Pace::new(INTERVAL, 2, stream(seed, client));
        let mut times = Vec::new();
        let mut now = pace.due();
        while now < Duration::from_secs(100) {
            times.push(now);
            pace.begin(now);
            now = pace.due().max(now + latency);
        }
        times
    }

    #[test]
    fn gaps_vary_and_the_rate_holds_even_if_operations_are_slow() {
        let quick = times(1, "a", Duration::ZERO);
        let gaps: Vec<_> = quick.windows(2).map(|pair| pair[1] - pair[0]).collect();
        assert_eq!(quick.len(), 1_000);
        assert!(gaps.iter().any(|gap| *gap < INTERVAL / 4));
        assert!(gaps.iter().any(|gap| *gap > INTERVAL * 7 / 4));
        assert!(times(1, "a", INTERVAL * 9 / 10).len() >= 999);
    }

    #[test]
    fn clients_begin_together_in_every_seed() {
        for seed in 0..20 {
            let [a, b] = ["a", "b"].map(|client| times(seed, client, Duration::ZERO));
            assert_eq!(a.iter().zip(&b).filter(|(a, b)| a == b).count(), 125, "seed {seed}");
        }
    }

    #[test]
    fn client_that_was_held_up_does_not_catch_up() {
        let late = 50 * INTERVAL;
        let mut pace = Pace::new(INTERVAL, 2, stream(1, "a"));
        pace.begin(late);
        assert!((late..=late + INTERVAL).contains(&pace.due()));
    }
}
