//! What all layers of Faultline's checker share: histories and their readers, models, options and
//! reports.
//!
//! This crate has no stable API. Use the crate `faultline-checker`, which re-exports the promised
//! items.

// The crate is internal, so it is documented with its private items.
#![allow(rustdoc::private_intra_doc_links)]

pub mod bounded_file;
pub mod choice;
pub mod encoding;
pub mod escape;
pub mod fixtures;
pub mod history;
pub mod import;
pub mod input;
pub mod logs;
pub mod models;
pub mod nemesis;
pub mod options;
pub mod proof;
pub mod quantiles;
pub mod report;
pub mod specification;
pub mod text;
pub mod time_limit;
pub mod trace;
pub mod verdict;
