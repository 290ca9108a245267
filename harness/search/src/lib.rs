//! Executes many runs to find, measure and minimize violations: searches, campaigns, audits and
//! shrinking.

pub mod audit;
pub mod campaign;
pub mod detection;
mod known;
pub mod nights;
pub mod runner;
pub mod search;
pub mod shrink;
mod upgrade;
