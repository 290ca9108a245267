//! Disks that fail. Each kind of fault has its own way:
//!
//! * `damage`: [`damage`] changes the files of a node that is down.
//! * `disk`: [`calls`] makes file operations of a running node fail, wait, or write too little. It
//!   uses the file system of `power_loss`, and holds system calls (`harness/seccomp/`).
//! * `power_loss`: [`lossy`] runs nodes on a file system that can lose what they had not synced
//!   (`harness/lossyfs/`). [`marks`] finds in the writes to it what clients wrote.
//!
//! `faultline_spec` defines these faults, and `faultline_run` injects them. A simulated node has
//! its disk in memory, with the same faults.

mod calls;
pub mod damage;
mod lossy;
mod marks;
mod probe;

pub use self::calls::{
    Breakpoint, Counts, FileCalls, OBSERVED, OperationCounts, Sighting, SparedFiles, errno, groups,
    hand_over, take_over,
};
pub use self::lossy::LossyDisks;
pub use self::marks::DurableWrites;
pub use self::probe::{can_shorten_writes, try_file_calls, try_lossy_disk};
