//! What is not the system's fault. **An exemption begins with its cause, and ends when the node
//! serves again.**
//!
//! * A disk fault exempts a deliberate exit, until the node has acknowledged a write after the
//!   heal, or until the next fault (`disks.rs`). A later exit is unknown. So is that of another
//!   version before it was ready, which may have refused the data.
//! * A call that Faultline refused makes a crash or an outage unknown, until the node has served a
//!   request (`refusals.rs`). So does the power loss of a shared disk (`shared_disks.rs`).
//! * Nothing exempts a segmentation fault or a sanitizer's report.
//!
//! `crashes.rs` applies these rules to exits and log lines, and `outages.rs` to the reports of
//! checks. A slow host only stretches deadlines ([`checker_timeline::host`]).

pub mod crashes;
mod disks;
pub mod outages;
pub(super) mod refusals;
pub(super) mod shared_disks;
