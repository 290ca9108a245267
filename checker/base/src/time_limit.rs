//! Stops a check at its time limit, without any code in that check.
//!
//! Every check reads a history or traces, and those accessors call [`spend`]. After the deadline,
//! it unwinds the stack up to [`within`], as Salsa cancels a query. Nothing is left half changed,
//! because a check only reads.

use std::cell::Cell;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::time::{Duration, Instant};

/// The work was stopped at its time limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Reached;

/// The clock is read once in so many steps. A shorter check ends by itself, whatever its limit.
const STEPS_PER_READING: usize = 1 << 12;

thread_local! {
    /// When the work of this thread must end.
    static DEADLINE: Cell<Option<Instant>> = const { Cell::new(None) };
    /// The steps until the clock is read again.
    static STEPS_LEFT: Cell<usize> = const { Cell::new(STEPS_PER_READING) };
}

/// Does some work, and stops it after a time. `Duration::MAX` lifts an outer limit. What the work
/// hands to other threads runs to its end.
pub fn within<T>(limit: Duration, work: impl FnOnce() -> T) -> Result<T, Reached> {
    let outer = DEADLINE.replace(Instant::now().checked_add(limit));
    STEPS_LEFT.set(STEPS_PER_READING);
    let result = catch_unwind(AssertUnwindSafe(work));
    DEADLINE.set(outer);
    match result {
        Ok(done) => Ok(done),
        Err(payload) if payload.is::<Reached>() => Err(Reached),
        Err(panic) => resume_unwind(panic),
    }
}

/// Counts steps of work, such as lines that are read. Does not return after the deadline of an
/// enclosing [`within`].
#[inline]
pub fn spend(steps: usize) {
    match STEPS_LEFT.get().checked_sub(steps) {
        Some(left) => STEPS_LEFT.set(left),
        None => maybe_stop(),
    }
}

#[cold]
fn maybe_stop() {
    STEPS_LEFT.set(STEPS_PER_READING);
    if DEADLINE.get().is_some_and(|deadline| Instant::now() >= deadline) {
        // Unlike a panic, this prints nothing.
        resume_unwind(Box::new(Reached));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn endless() {
        loop {
            spend(1);
        }
    }

    #[test]
    fn endless_work_is_stopped_and_later_work_is_not() {
        assert_eq!(within(Duration::from_millis(1), endless), Err(Reached));
        spend(usize::MAX);
    }

    #[test]
    fn inner_limit_replaces_the_outer_one_until_it_ends() {
        let mut inner = Err(Reached);
        let outer = within(Duration::ZERO, || {
            inner = within(Duration::MAX, || spend(usize::MAX));
            endless();
        });
        assert_eq!((inner, outer), (Ok(()), Err(Reached)));
    }

    #[test]
    fn panic_is_not_taken_for_the_limit() {
        assert!(catch_unwind(|| within(Duration::ZERO, || panic!("a bug"))).is_err());
    }
}
