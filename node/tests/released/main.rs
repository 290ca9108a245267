//! The data that each release has stored opens, whole.

mod data;
mod limits;
#[path = "../support/mod.rs"]
mod support;
