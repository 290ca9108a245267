//! What the releases from aaf388e to 2852b448 stored and understand.

mod data;
mod limits;
mod mixed;
mod names;
#[path = "../support/mod.rs"]
mod support;
