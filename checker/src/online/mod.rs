//! Checks a history while it is being written.
//!
//! [`Checker`] takes a history event by event. A violation that it finds holds for the whole
//! history, but only the offline checker can find a history valid. There are two ways:
//!
//! * [`Registers`], with and without cas, are checked at every event if no value repeats while it
//!   may still be read. The reads determine the order of the values, so it is enough to keep
//!   *blocks* of operations (`blocks.rs`). Values that can no longer be read without a violation
//!   are forgotten. So memory depends on the open operations and the unobserved *info* writes.
//!   Mismatches of failed cas are left to the offline checker.
//! * Everything else is checked by the offline checker, again and again, on the events so far
//!   (`prefix.rs`). That takes memory in proportion to the history, and at most a quarter of the
//!   time. So a violation is reported within five times the duration of one such check.
//!
//! Only the offline checker names violations (`confirm`). A name depends on forgotten operations,
//! and even on later ones: a value that nobody wrote may turn out to be read from the future.
//!
//! [`Followed`] reports what neither way could check. These are checked only at the end:
//!
//! * latency quantiles, and periods without a success;
//! * elements that are lost from a queue, or from a set without linearizable reads;
//! * the messages of other systems;
//! * a register whose values begin to repeat only late in a long history;
//! * a history with an operation that its model does not have;
//! * custom objects that are only sequential, because a later operation may explain a response.
//!
//! The traces of a run's nodes are checked in the second way (`traces.rs`).

mod blocks;
mod checker;
mod confirm;
mod followed;
mod interner;
mod open_operations;
mod operation;
mod prefix;
mod register;
mod registers;
mod throttle;
mod traces;

#[cfg(test)]
mod oracle;

pub use self::checker::Checker;
pub use self::confirm::confirm;
pub use followed::Followed;
pub use registers::{Detection, Registers};
