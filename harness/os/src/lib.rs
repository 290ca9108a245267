//! Processes and disks on Linux: starts programs, breaks their disks, and cleans up after a killed
//! harness.

// The crate is internal, so it is documented with its private items.
#![allow(rustdoc::private_intra_doc_links)]

pub mod connection_owner;
pub mod container;
pub mod crash;
pub mod disk;
pub mod host_noise;
pub mod keeper;
pub mod ledger;
mod overlay;
pub mod private_root;
pub mod processes;
mod resolver;
pub mod resources;
pub mod session;
pub mod sink;
pub mod spawner;
