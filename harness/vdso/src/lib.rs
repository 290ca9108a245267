//! Changes the clocks that some processes see, and affects no other process.
//!
//! Programs read clocks through the vDSO, a small library that the kernel maps into each of them.
//! [`ProcessClocks::add`] stops a process for a moment and replaces the functions of its vDSO
//! by others, which correct the real time as a page of shared memory says. From then on a clock
//! changes by writing to that page. This needs no preparation of the program and no privilege
//! beyond tracing one's own children. It works for dynamic, static and Go programs alike.
//!
//! A program also hands times back to the kernel, as absolute deadlines. So the process gets a
//! seccomp filter that stops it at those system calls (`calls.rs`), and a thread of ours traces it
//! and converts them (`tracer/`). A filter cannot be removed, so tracing lasts until the process
//! ends. It extends to its children and to the programs that they execute.
//!
//! Relative timeouts, the intervals of timers, the CPU's time stamp counter and the kernel's
//! own time stamps keep the real time.
//!
//! All this is written for x86-64. Elsewhere, [`ProcessClocks::new`] fails.
//!
//! # Safety
//!
//! `unsafe` occurs in system calls with pointers to local variables (`ptrace.rs`), and where the
//! machine code is read as bytes (`code.rs`). Everything done to the *other* process is safe for
//! this one: its memory is reached through `/proc/<pid>/mem`. The other process stays sound because
//!
//! * all its threads are stopped while code is written, and none is in the part that changes;
//! * the thread that runs our instructions gets its registers and signal mask back, and gets no
//!   signal in between. An interrupted system call begins again, as after any signal;
//! * our functions keep to the calling convention, and use little stack and no other memory;
//! * a converted deadline is a copy in memory of ours, and the register that points to it is
//!   restored when the call returns.

#![cfg_attr(not(target_arch = "x86_64"), expect(dead_code, reason = "only the tracer uses it"))]

#[cfg(not(target_os = "linux"))]
compile_error!("Faultline needs Linux: see docs/install.md#macos-and-windows");

#[cfg(target_arch = "x86_64")]
mod calls;
#[cfg_attr(not(target_arch = "x86_64"), path = "unsupported.rs")]
mod clocks;
#[cfg(target_arch = "x86_64")]
mod code;
mod control;
#[cfg(target_arch = "x86_64")]
mod image;
#[cfg(target_arch = "x86_64")]
mod patch;
#[cfg(target_arch = "x86_64")]
mod ptrace;
mod shift;
#[cfg(target_arch = "x86_64")]
mod tracee;
#[cfg(target_arch = "x86_64")]
mod tracer;

pub use clocks::ProcessClocks;
pub use control::Clock;
pub use shift::{Measured, Shift};
