//! Executes one run: starts the cluster, drives the clients, injects the faults, and checks the
//! history.

pub mod clients;
pub mod cluster;
mod faults;
mod observer;
mod run;
pub mod simulation;
mod watch;

pub use self::run::{Finished, Options, Simulated, judge_run, run, simulate};
