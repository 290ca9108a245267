//! Nodes as library users start them. One binary, because each one is linked and run in turn.

mod frames;
mod fuzz_frames;
mod identities;
mod limits;
mod snapshots;
#[path = "../support/mod.rs"]
mod support;
mod transport;
