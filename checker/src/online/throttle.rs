//! Throttles work that becomes more expensive as a history grows.

use std::time::{Duration, Instant};

/// The pause after a look is this many times as long as the look. So all looks take at most a
/// quarter of one thread.
const REST: u32 = 3;

/// Decides when the next look is due. That affects only when something is found, never what.
#[derive(Debug, Default)]
pub(super) struct Throttle {
    rest_until: Option<Instant>,
}

impl Throttle {
    /// Whether the pause after the last look is over.
    pub(super) fn is_due(&self) -> bool {
        self.rest_until.is_none_or(|until| Instant::now() >= until)
    }

    /// Looks, and begins a pause in proportion to the cost.
    pub(super) fn look<T>(&mut self, look: impl FnOnce() -> T) -> T {
        let begun = Instant::now();
        let seen = look();
        self.rest_for(begun.elapsed());
        seen
    }

    fn rest_for(&mut self, cost: Duration) {
        self.rest_until = Some(Instant::now() + REST * cost);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pause_is_proportional_to_the_cost() {
        let mut throttle = Throttle::default();
        assert!(throttle.is_due());
        assert_eq!(throttle.look(|| 7), 7);
        throttle.rest_for(Duration::ZERO);
        assert!(throttle.is_due());
        throttle.rest_for(Duration::from_secs(3_600));
        assert!(!throttle.is_due());
    }
}
