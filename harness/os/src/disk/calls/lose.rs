//! A failed fsync that loses the writes that it should have made durable (`lose: true`).
//!
//! The FUSE disk does this as Linux does. This module handles the syncs that the FUSE disk does not
//! see. For a node without that disk, it emulates the loss by undoing the writes (`undo.rs`).

use faultline_spec::workload::DiskError;
use seccomp::{Call, Group, Notification, Reply};

use super::write::Write;
use super::{FileCalls, errno, process};

impl FileCalls {
    /// Fails a sync for a fault that loses writes, and counts whether they could be lost.
    pub(super) fn fail_losing(
        &self,
        held: &Notification,
        call: Call,
        fault: &str,
        error: DiskError,
    ) -> Reply {
        let failure = Reply::Fail(errno(error).raw_os_error());
        let is_lost = match process::reach(held, call) {
            Some(path) if syncs_one_file(call) => {
                if !path.is_file() {
                    return failure;
                }
                let mapped = process::mapped(held.thread);
                let is_mapped = process::path(held, call).is_none_or(|it| mapped.contains(&it));
                !is_mapped && self.undo().take_back(held, &path).unwrap_or(false)
            }
            _ => false,
        };
        self.rules().note_loss(fault, is_lost);
        failure
    }

    /// Follows a call that is about to be executed, if a failed sync may have to undo it. `instead`
    /// replaces what the call would write.
    pub(super) fn follow(&self, held: &Notification, instead: Option<&Write>) {
        if self.lossy_disk().is_some() || !self.rules().may_lose() {
            return;
        }
        let Some(call) = Call::all(held.number).next() else { return };
        let is_data = || process::path(held, call).and_then(|path| self.within(&path)).is_some();
        let path = || process::reach(held, call).filter(|path| is_data() && path.is_file());
        match call.group {
            Group::Write | Group::Allocate => {
                let Some(path) = path() else { return };
                let requested = Write::of(held);
                // After an error, the file counts as changed in an unknown way.
                let _ = self.undo().note(held, &path, instead.or(requested.as_ref()));
            }
            Group::Fsync if syncs_one_file(call) && process::is_waited_for(held) => {
                let mut undo = self.undo();
                let is_kept =
                    process::reach(held, call).is_some_and(|path| undo.keep(&path).is_ok());
                if !is_kept {
                    undo.keep_all(); // Any file may be durable now.
                }
            }
            Group::SyncAll => self.undo().keep_all(),
            _ => {}
        }
    }
}

/// Whether a call makes one file durable. `sync_file_range` does not.
fn syncs_one_file(call: Call) -> bool {
    call.group == Group::Fsync && call.number != seccomp::SYNC_FILE_RANGE
}
