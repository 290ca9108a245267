//! `faultline guard --parent PID -- PROGRAM ARGUMENTS…`: replaces itself by a program that ends
//! with its parent.
//!
//! All nodes are started through it. The kernel sends the parent-death signal even after the change
//! of program, and to stopped processes. So no node outlives a harness that was killed with
//! SIGKILL.

use std::ffi::OsString;
use std::os::unix::process::CommandExt;
use std::process::Command;

use checker::verdict::ExitCode;
use clap::Args;
use faultline_base::console::err;
use faultline_os::processes::{OURSELVES, open_files};
use rustix::process::{
    Gid, Signal, Uid, getppid, ioctl_tiocsctty, set_parent_process_death_signal, setsid,
};
use rustix::thread::{set_thread_groups, set_thread_res_gid, set_thread_res_uid};

/// Arguments of the guard.
#[derive(Debug, Args)]
pub(super) struct GuardArguments {
    /// The process whose death ends the program
    #[arg(long)]
    parent: u32,
    /// The user to run it as, and the group
    #[arg(long, requires = "group")]
    user: Option<u32>,
    #[arg(long)]
    group: Option<u32>,
    /// Start a new session, whose terminal is standard input
    #[arg(long)]
    session: bool,
    /// Its soft limit of open files
    #[arg(long)]
    open_files: Option<u64>,
    /// The program and its arguments
    #[arg(last = true, required = true)]
    program: Vec<OsString>,
}

pub(super) fn guard(arguments: GuardArguments) -> ExitCode {
    if arguments.session {
        // Standard input may be no terminal, or that of another session.
        let _ = setsid().and_then(|_| ioctl_tiocsctty(std::io::stdin()));
    }
    if let Some(limit) = arguments.open_files
        && let Err(error) = open_files::set_limit(limit)
    {
        err!("faultline guard: cannot set the limit of open files: {error}");
        return ExitCode::RunFailed;
    }

    // Change the user first, because that clears the parent-death signal.
    if let (Some(user), Some(group)) = (arguments.user, arguments.group)
        && let Err(error) = become_user(Uid::from_raw(user), Gid::from_raw(group))
    {
        err!("faultline guard: cannot run as user {user}: {error}");
        return ExitCode::RunFailed;
    }
    if let Err(error) = set_parent_process_death_signal(Some(Signal::KILL)) {
        err!("faultline guard: cannot tie this process to the harness: {error}");
        return ExitCode::RunFailed;
    }
    // The parent may have died before the signal was set, and then nothing will send it. A parent
    // outside our PID namespace has no pid here, and the whole namespace ends with it.
    let parent = getppid().map(|pid| pid.as_raw_nonzero().get());
    if parent.is_some() && parent != i32::try_from(arguments.parent).ok() {
        err!("faultline guard: the harness has exited");
        return ExitCode::RunFailed;
    }

    let [program, rest @ ..] = arguments.program.as_slice() else { return ExitCode::Usage };
    // Run our own helpers in this process, which saves an exec. That is not possible after a change
    // of user: only an exec makes the files in /proc those of the new user.
    if program == OURSELVES
        && arguments.user.is_none()
        && let Some(code) = super::starter::run(rest)
    {
        return code;
    }
    let error = Command::new(program).args(rest).exec();
    err!("faultline guard: cannot run {}: {error}", program.to_string_lossy());
    ExitCode::RunFailed
}

/// Changes the user permanently. This process has one thread, so the thread's user is its own.
fn become_user(user: Uid, group: Gid) -> rustix::io::Result<()> {
    set_thread_groups(&[group])?;
    set_thread_res_gid(group, group, group)?;
    set_thread_res_uid(user, user, user)
}
