//! What users write: the YAML files of workloads and objects, and the operations and fault schedule
//! that a seed derives from them.

pub mod capability;
mod check;
mod kind;
pub mod objects;
pub mod plan;
pub mod shipped;
pub mod template;
pub mod workload;
pub mod yaml;
