//! What the history of a run says about its faults, nodes and clients, and about its host.

// The crate is internal, so it is documented with its private items.
#![allow(rustdoc::private_intra_doc_links)]

pub mod application;
pub mod baseline;
pub mod between;
pub mod conditions;
pub mod demands;
pub mod disk_losses;
pub mod faults;
pub mod final_requests;
pub mod host;
pub mod last_reads;
pub mod leaders;
pub mod lost_responses;
pub mod not_ready;
pub mod operator;
pub mod outages;
pub mod pauses;
pub mod plan;
pub mod responses;
pub mod roles;
pub mod service;
pub mod shard_leaders;
pub mod suite;
pub mod symptoms;
