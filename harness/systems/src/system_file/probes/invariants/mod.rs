//! Invariants over the values that nodes report (`docs/system-files.md#invariants`).
//!
//! Fifty samples a second of each node would outweigh the rest of a history. So they are compared
//! during the run, and the history gets the counterexamples and the totals.

mod sampler;
mod single_sample;
mod status_log;
#[cfg(test)]
mod tests;
mod tracker;

pub use self::sampler::Sampler;
pub(crate) use self::single_sample::{SampleResult, try_sample};
