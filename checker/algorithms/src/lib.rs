//! Checks linearizability and the consistency of transactions.
//!
//! These searches are the most intricate code of the checker, so each can write a proof for the
//! independent verifier.

// The crate is internal, so it is documented with its private items.
#![allow(rustdoc::private_intra_doc_links)]

pub mod linearizability;
pub mod transactions;
