//! What users write: the YAML files of workloads and objects, and the operations and fault schedule
//! that a seed derives from them.

// The crate is internal, so it is documented with its private items.
#![allow(rustdoc::private_intra_doc_links)]

pub mod capability;
mod check;
mod kind;
pub mod map_file;
pub mod objects;
pub mod plan;
pub mod shipped;
pub mod workload;
pub mod yaml;

pub use faultline_template as template;
