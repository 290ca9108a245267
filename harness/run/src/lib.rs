//! Executes one run: starts the cluster, drives the clients, injects the faults, and checks the
//! history.

// The crate is internal, so it is documented with its private items.
#![allow(rustdoc::private_intra_doc_links)]

pub mod clients;
pub mod cluster;
mod faults;
mod leader_address;
mod observer;
pub mod on_demand;
mod protocols;
mod run;
pub mod simulation;
mod suite;
mod traffic;
mod watch;

pub use self::run::{
    Checkup, Diagnosis, Finished, Held, Options, Simulated, check_run, create_gate, run, simulate,
};
