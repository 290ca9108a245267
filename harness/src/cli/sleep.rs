//! `faultline sleep`: the process on which the doctor tries signals, limits and clocks. It is this
//! binary, so that a run needs no other program.

use std::time::Duration;

use checker::verdict::ExitCode;
use clap::Args;
use faultline_base::console::out;
use faultline_os::processes::{OURSELVES, guarded};

use super::{Exit, run_failed};
use crate::doctor::Sleeper;

/// Ends a process that its doctor left behind.
const LIFETIME: Duration = Duration::from_secs(600);

/// Arguments of the sleeping process.
#[derive(Debug, Args)]
pub(super) struct SleepArguments {
    /// Start another one that must end with this process
    #[arg(long)]
    with_guarded_child: bool,
}

/// Prints the pid of the process to watch once it runs, and sleeps.
pub(super) fn sleep(arguments: &SleepArguments) -> Exit {
    let child = if arguments.with_guarded_child {
        let command = guarded(OURSELVES.as_ref(), vec!["sleep".into()]);
        Some(Sleeper::of(command).map_err(run_failed)?)
    } else {
        None
    };
    out!("{}", child.as_ref().map_or_else(std::process::id, Sleeper::pid));
    std::thread::sleep(LIFETIME);
    Ok(ExitCode::Valid)
}
