//! Limits on the memory that requests and responses of all clients take together.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

/// The bytes that every request and response may take without a reservation. Small requests pass
/// even when the budget is exhausted.
const FREE_BYTES: usize = 4 << 10;

/// A number of bytes that all clients share.
#[derive(Clone, Debug)]
pub(crate) struct Budget {
    left: Arc<AtomicUsize>,
}

/// Bytes taken from a budget. They are returned when this is dropped.
#[derive(Debug)]
pub(crate) struct Reservation {
    budget: Budget,
    bytes: usize,
}

impl Budget {
    pub(crate) fn new(bytes: usize) -> Self {
        Self { left: Arc::new(bytes.into()) }
    }

    /// Creates a reservation that holds no bytes yet.
    pub(crate) fn reservation(&self) -> Reservation {
        Reservation { budget: self.clone(), bytes: 0 }
    }
}

impl Reservation {
    /// Extends the reservation to `bytes`. Returns false, and takes nothing, if the budget does not
    /// suffice.
    pub(crate) fn cover(&mut self, bytes: usize) -> bool {
        let missing = bytes.saturating_sub(FREE_BYTES).saturating_sub(self.bytes);
        let left = &self.budget.left;
        let take = |left: usize| left.checked_sub(missing);
        let taken = left.try_update(Ordering::Relaxed, Ordering::Relaxed, take).is_ok();
        self.bytes += if taken { missing } else { 0 };
        taken
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        self.budget.left.fetch_add(self.bytes, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exhausted_budget_refuses_large_reservations_until_others_are_dropped() {
        let budget = Budget::new(10_000);
        let mut first = budget.reservation();
        let mut second = budget.reservation();
        assert!(first.cover(FREE_BYTES + 6_000) && first.cover(FREE_BYTES + 6_000));
        assert!(!second.cover(FREE_BYTES + 4_001));
        assert!(second.cover(FREE_BYTES) && second.cover(FREE_BYTES + 4_000));
        assert!(!first.cover(FREE_BYTES + 6_001));
        drop(second);
        assert!(first.cover(FREE_BYTES + 10_000));
    }
}
