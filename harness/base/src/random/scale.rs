//! Scales the parameters of faults at random, for swarm runs.

use std::time::Duration;

use super::Random;

impl Random {
    /// Samples a factor between 0.5 and 2, uniformly on a logarithmic scale.
    pub fn factor(&mut self) -> f64 {
        let exponent = self.below(2_001) as f64 / 1_000.0 - 1.0;
        exponent.exp2()
    }

    /// Scales a duration by a factor between 0.5 and 2. It stays above zero if it was.
    pub fn scaled(&mut self, duration: Duration) -> Duration {
        let milliseconds = duration.as_millis() as f64 * self.factor();
        let least = u64::from(!duration.is_zero());
        Duration::from_millis((milliseconds as u64).max(least))
    }

    /// Scales a probability by a factor between 0.5 and 2. The result is rounded to 0.01 % and is
    /// at most 1. It stays above zero if it was.
    pub fn scaled_fraction(&mut self, fraction: f64) -> f64 {
        let least = if fraction > 0.0 { 1e-4 } else { 0.0 };
        ((fraction * self.factor() * 1e4).round() / 1e4).clamp(least, 1.0)
    }
}
