//! The files of a run and the primitives that every layer uses: console output, safe file access,
//! seeded random numbers and the history recorder.

// The crate is internal, so it is documented with its private items.
#![allow(rustdoc::private_intra_doc_links)]

pub mod bounded_file;
pub mod console;
pub mod lock;
pub mod output_file;
pub mod random;
pub mod recorder;
pub mod run_directory;
pub mod sabotage;
pub mod sanitize;
pub mod script_files;
