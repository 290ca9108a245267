//! The replicated state machine: objects by key, and client sessions. Pure.
//!
//! Every replica applies the same [`Proposal`]s in log order and must reach the same state. So the
//! result depends on nothing but the state and the entry: no clock, no randomness, no map with a
//! random order. `apply` is total: an invalid command is refused on every replica alike and changes
//! nothing.
//!
//! # Objects
//!
//! The first accepted command for a key creates an object: a register, a counter, a list, a set, a
//! queue or a lock. The object keeps its kind until it is deleted, and commands for other kinds are
//! refused. Most commands touch one object. A [`Command::Transaction`] touches several and a
//! [`Command::Transfer`] two, atomically. Reads ([`Query`]) do not go through the log
//! (`raft/reads.rs`).
//!
//! # Exactly once
//!
//! A client that retries a command must not have it executed twice (dissertation, 6.3). It
//! registers a *session* and numbers its commands. A [`Proposal::Once`] is executed when it is
//! first applied; later copies get the remembered response. `session.rs` describes how long
//! responses are kept, and `limits.rs` all limits.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod command;
mod entry;
mod limits;
mod object;
mod objects;
mod predecessor;
mod query;
mod refusal;
mod session;
mod size;
mod snapshot;
mod store;
#[cfg(test)]
mod tests;
mod transaction;

pub use self::command::{Answer, Command, Outcome, Proposal, Query, Step};
pub use self::entry::DecodeError;
pub use self::limits::{
    ANSWER_BYTES_MAX, Limits, OBJECT_BYTES_MAX, RESULTS_MAX, SESSION_BYTES_MAX, SESSIONS_BYTES_MAX,
    SESSIONS_MAX,
};
pub use self::object::{Lock, Object};
pub use self::predecessor::Predecessor;
pub use self::refusal::Refusal;
pub use self::snapshot::{Digest, RestoreError};
pub use self::store::Store;
