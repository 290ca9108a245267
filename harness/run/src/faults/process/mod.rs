//! Process faults, one file each. Evidence: pids, wait status and the process state in the kernel.

mod clock;
mod damage;
mod disk;
mod end;
mod limit;
mod one_process;
mod pause;
mod power_loss;
mod replace;
mod report;
mod restart;
mod starve;
mod upgrade;
mod wipe;
