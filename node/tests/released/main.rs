//! What the releases aaf388e, 8c82c0e, 144655a, a79d9cbd and fe4d92ec stored and understand.

mod data;
mod limits;
mod mixed;
mod names;
#[path = "../support/mod.rs"]
mod support;
