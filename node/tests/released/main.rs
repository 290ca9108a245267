//! What the releases from aaf388e to d54aa7dd stored and understand.

mod data;
mod limits;
mod mixed;
mod names;
#[path = "../support/mod.rs"]
mod support;
