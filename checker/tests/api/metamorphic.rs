//! Metamorphic tests for every model. Simulated histories are changed in ways that keep them valid,
//! or keep them wrong.
//!
//! They need no oracle, so the histories can be longer. `FAULTLINE_CASES` sets the number for each
//! model.

mod changes;
mod initial;
mod objects;
mod operations;
mod random;
mod verdicts;
