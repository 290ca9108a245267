//! Stops a process right after a call, before its next instruction.
//!
//! seccomp reports only the start of a call. A SIGSTOP that is sent then takes effect when the call
//! returns. Before Linux 5.19 it interrupts the wait instead, so the process stops before the call.

use std::sync::Weak;
use std::sync::atomic::Ordering;

use rustix::process::{Pid, Signal, kill_process};

use super::{Breakpoint, process};

/// A thread that stops when its call returns, until its breakpoints are dropped.
pub(super) struct Returning {
    thread: u32,
    breakpoints: Vec<Weak<Breakpoint>>,
}

impl Returning {
    /// Signals a thread whose call is held, if it has such breakpoints.
    pub(super) fn stop(thread: u32, breakpoints: Vec<Weak<Breakpoint>>) -> Option<Self> {
        let returning = Some(Self { thread, breakpoints }).filter(|it| !it.is_released())?;
        returning.signal(Signal::STOP);
        Some(returning)
    }

    /// Reports the stop to the breakpoints, or resumes the process. Returns whether it is held.
    pub(super) fn poll(&self) -> bool {
        // The id of a thread that has gone may be reused.
        let Some(is_stopped) = process::is_stopped(self.thread) else { return false };
        if self.is_released() {
            self.signal(Signal::CONT);
            return false;
        }
        if is_stopped {
            for breakpoint in self.breakpoints.iter().filter_map(Weak::upgrade) {
                breakpoint.awaits_return.store(false, Ordering::SeqCst);
            }
        }
        true
    }

    fn is_released(&self) -> bool {
        self.breakpoints.iter().all(|breakpoint| breakpoint.strong_count() == 0)
    }

    /// Given the id of a thread, `kill` signals its process, and prefers that thread.
    fn signal(&self, signal: Signal) {
        if let Some(thread) = i32::try_from(self.thread).ok().and_then(Pid::from_raw) {
            let _ = kill_process(thread, signal);
        }
    }
}
