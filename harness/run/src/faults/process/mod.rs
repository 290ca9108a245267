//! Process faults, one file each. Evidence: pids, wait status and the process state in the kernel.

pub(super) mod clock;
pub(super) mod damage;
pub(super) mod disk;
pub(super) mod end;
pub(super) mod limit;
pub(super) mod pause;
pub(super) mod power_loss;
pub(super) mod replace;
mod report;
pub(super) mod restart;
pub(super) mod starve;
pub(super) mod upgrade;
pub(super) mod wipe;
