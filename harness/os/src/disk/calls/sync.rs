//! Executes `sync` and `syncfs` for nodes whose disk may lose its power.
//!
//! The kernel does not notify a file system in user space that all of its files are to be durable.
//! So these calls are held, and the disk learns of them here.

use std::io;
use std::sync::Arc;

use lossyfs::DiskControl;
use rustix::io::Errno;
use seccomp::{Listener, Notification, Reply};

use super::process;

/// Makes all files of a disk durable, then responds to the call. It may take long, and the program
/// may do other things meanwhile.
pub(super) fn sync_disk(
    listener: &Arc<Listener>,
    held: Notification,
    disk: DiskControl,
) -> io::Result<()> {
    let listener = listener.clone();
    std::thread::Builder::new().name("sync".into()).spawn(move || {
        let reply = match flush(&held, &disk).and_then(|()| disk.sync()) {
            Err(error) if held.number != seccomp::SYNC => {
                Reply::Fail(error.raw_os_error().unwrap_or(Errno::IO.raw_os_error()))
            }
            _ => Reply::Return(0),
        };
        // A program that was killed needs no response.
        let _ = listener.reply(held.id, reply);
    })?;
    Ok(())
}

/// Does what the program asked for. What it wrote through memory maps reaches the disk by that.
fn flush(held: &Notification, disk: &DiskControl) -> io::Result<()> {
    if held.number == seccomp::SYNC {
        rustix::fs::sync();
        return Ok(());
    }
    rustix::fs::syncfs(process::file(held, held.arguments[0])?)?;
    disk.report_failed_maps()
}
