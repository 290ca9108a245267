//! Intercepts system calls of a program that concern files (`man 2 seccomp_unotify`).
//!
//! [`install`] makes the kernel hold certain calls of this thread, and of everything that it starts
//! or becomes, until the owner of the [`Listener`] has responded to them. It works for any program,
//! and for any user.
//!
//! The harness forbids `unsafe`. The few system calls for which no crate has a safe function stand
//! here, each with the reason why it is safe.

mod calls;
mod filter;
mod listener;

#[cfg(target_arch = "x86_64")]
pub use calls::CREAT;
pub use calls::{
    Call, File, Group, IO_URING_SETUP, MSYNC, OPENAT2, PWRITE, PWRITEV, PWRITEV2, SYNC,
    SYNC_FILE_RANGE, WRITE, WRITEV,
};
pub use listener::{Listener, Notification, Reply, install};
