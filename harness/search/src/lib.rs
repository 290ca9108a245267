//! Executes many runs to find, measure and minimize violations: campaigns, audits and shrinking.

pub mod audit;
pub mod campaign;
pub mod detection;
pub mod runner;
pub mod shrink;
