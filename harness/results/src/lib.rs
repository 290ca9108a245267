//! Presents finished runs: reports, bundles for bug reports, the web interface and exports.

// The crate is internal, so it is documented with its private items.
#![allow(rustdoc::private_intra_doc_links)]

pub mod bundle;
pub mod export;
pub mod gate;
pub mod logs;
mod old_archives;
pub mod old_runs;
pub mod reference;
pub mod report;
pub mod serve;
pub mod state;
pub mod stored;
mod story;
