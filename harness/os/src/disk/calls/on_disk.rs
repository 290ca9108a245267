//! Applies the faults of a node to the requests that its FUSE disk gets.

use std::path::Path;
use std::sync::Weak;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use faultline_spec::workload::{Disk, Disturbance, FileOperation};
use lossyfs::{Access, AccessKind, Decision, Faults};
use rustix::process::Signal;

use super::{FileCalls, errno, lock, process};
use crate::processes::kernel::descendants;

/// How often a delayed request looks whether it may go on.
const PAUSE: Duration = Duration::from_millis(2);

#[derive(Debug)]
pub(super) struct OnDisk(pub(super) Weak<FileCalls>);

impl Faults for OnDisk {
    fn is_active(&self) -> bool {
        self.0.upgrade().is_some_and(|calls| calls.has_fault() || calls.watch().awaits_sighting())
    }

    fn is_full(&self) -> bool {
        self.0.upgrade().is_some_and(|calls| calls.rules().any(Disk::is_full_disk))
    }

    fn decide(&self, access: &Access) -> Decision {
        let Some(calls) = self.0.upgrade() else { return Decision::Proceed };
        let (due, fault) = match calls.disturb_request(access) {
            None | Some((Disturbance::Shorten, _)) => return Decision::Proceed,
            Some((Disturbance::Fail(error), fault)) => {
                calls.note_error(access.thread);
                if !calls.rules().is_losing(&fault) {
                    return Decision::Fail(errno(error));
                }
                calls.rules().note_loss(&fault, true);
                return Decision::Lose(errno(error));
            }
            Some((Disturbance::Delay(delay), fault)) => (Some(Instant::now() + delay), fault),
            Some((Disturbance::Stall, fault)) => (None, fault),
        };
        let thread = access.thread;
        Decision::Wait(Box::new(move || {
            let is_early = || due.is_none_or(|due| Instant::now() < due);
            while is_early() && calls.is_active(&fault) && !calls.must_return(thread) {
                std::thread::sleep(PAUSE);
            }
        }))
    }
}

impl FileCalls {
    /// Decides about a request to the FUSE disk. Returns the disturbance with the id of its fault.
    fn disturb_request(&self, access: &Access) -> Option<(Disturbance, String)> {
        let Access { kind, file, thread } = access;
        let operation = match kind {
            AccessKind::Read => FileOperation::Read,
            AccessKind::Sync => FileOperation::Fsync,
            AccessKind::Overwrite | AccessKind::Allocate | AccessKind::Create => {
                FileOperation::Write
            }
        };
        self.watch().see(operation);
        // A request that comes from an intercepted call has met the other faults there.
        let last_call = self.rules().last_calls.get(thread).copied();
        let was_intercepted = last_call.is_some_and(|call| process::may_be_in_call(*thread, call));
        let mut rules = self.rules();
        if *kind == AccessKind::Overwrite {
            rules.note_overwrite();
        }
        rules.decide_among(operation, file, |fault| match kind {
            // A full disk refuses new files, but not writes to space that is already allocated.
            AccessKind::Create => fault.is_full_disk(),
            AccessKind::Overwrite if fault.is_full_disk() => false,
            _ => {
                let is_left_to_disk = !was_intercepted && !fault.short;
                fault.needs_no_seccomp() || is_left_to_disk
            }
        })
    }

    /// Marks all test commands as having met an error, unless the thread is the server's. The
    /// error may show in any command that uses the file.
    fn note_error(&self, thread: u32) {
        let commands = Vec::from_iter(lock(&self.commands).iter().filter_map(Weak::upgrade));
        if !commands.is_empty() && !self.is_of_server(thread) {
            commands.iter().for_each(|had_error| had_error.store(true, Ordering::SeqCst));
        }
    }

    fn is_of_server(&self, thread: u32) -> bool {
        let family = lock(&self.family).clone();
        let Some(server) = family.pids().first().copied() else { return false };
        let mut pids = descendants(server).into_iter().chain([server]);
        pids.any(|pid| Path::new(&format!("/proc/{pid}/task/{thread}")).exists())
    }

    /// Whether a delayed request must return now because its process is to end or stop. A process
    /// can do neither while one of its requests waits in FUSE.
    fn must_return(&self, thread: u32) -> bool {
        let family = lock(&self.family).clone();
        let is_halted = match family.ending() {
            Some(signal) => signal == Signal::KILL,
            None => !family.is_running(),
        };
        is_halted || process::is_to_stop(thread)
    }
}
