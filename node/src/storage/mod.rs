//! Durable state: term, vote, log and snapshots.
//!
//! A data directory belongs to one process at a time. It holds
//!
//! ```text
//! lock                              held by the process that has the directory open
//! watermark                         how far the log had been synced
//! (watermark.rs) 00000000000000000007.wal          a segment of the log, the last is written to
//! (segment.rs, frame.rs) 00000000000000004711.snapshot     the state machine after entry 4711
//! (snapshot.rs) *.tmp                             what was being made when a process died
//! ```
//!
//! Every change of term, vote or log is a frame. The changes of a batch are written and synced
//! together, before any other node or client learns of them. Term, vote and log share one file, so
//! that one sync is enough. At start the whole directory is read and verified (recovery.rs). A
//! write that a crash interrupted is removed. Everything else that differs from the written bytes
//! is damage: the node refuses to start, or begins a repair (repair.rs).
//!
//! Failed writes are never retried: the process ends. Only after a lack of space the caller may
//! continue, because nothing was written then.

mod directory;
mod error;
mod filesystem;
mod find;
mod frame;
mod inspect;
mod latency;
mod planted;
mod recovery;
mod repair;
mod segment;
mod snapshot;
mod store;
mod structure;
#[cfg(test)]
mod tests;
mod watermark;

pub use self::directory::Directory;
pub use self::error::{Damage, Error};
pub use self::filesystem::{DataFile, FileSystem};
pub use self::frame::SnapshotMark;
pub use self::inspect::{Inspection, LogSummary, SnapshotSummary, inspect};
pub use self::latency::{SyncFigures, SyncTimes};
pub use self::recovery::{SegmentSummary, TornTail};
pub use self::repair::Repair;
pub use self::snapshot::StoredSnapshot;
pub use self::store::{Opened, Recovered, Salvaged, Settings, Storage};
pub use self::watermark::{DamagedSlot, Position, Watermark};
