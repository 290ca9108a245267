//! Asks the nodes about their state, and reads what they print.

pub(super) mod invariants;
pub(super) mod key_leaders;
pub(super) mod monitor;
pub(super) mod output;
pub(super) mod readiness;
