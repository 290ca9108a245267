//! `faultline first-process`: the first process of the PID namespace of a run.

use std::io::Read;
use std::time::Duration;

use checker::verdict::ExitCode;
use clap::Args;
use faultline_base::console::err;
use faultline_net::try_switch;
use faultline_os::disk::try_lossy_disk;
use faultline_os::processes::namespace::{
    map_ids_of_parent, own_user_namespace, try_pid_namespace,
};
use rustix::process::{Signal, WaitOptions, set_parent_process_death_signal, wait};

/// Pause while there is no child to wait for.
const PAUSE: Duration = Duration::from_millis(200);

/// Arguments of the first process.
#[derive(Debug, Args)]
pub(super) struct FirstProcessArguments {
    /// Only try whether PID namespaces can be made
    #[arg(long = "try")]
    is_trial: bool,
    /// Through a user namespace, as an ordinary user must
    #[arg(long, requires = "is_trial")]
    as_user: bool,
    /// Try whether the switch can join network namespaces instead
    #[arg(long, requires = "is_trial")]
    switch: bool,
    /// Try whether a disk can lose what was not synced instead
    #[arg(long, requires = "is_trial")]
    lossy_disk: bool,
    /// Only map all users into the new user namespace of the parent
    #[arg(long, conflicts_with = "is_trial")]
    map_ids: bool,
}

/// Reaps orphans until the harness ends.
pub(super) fn first_process(arguments: &FirstProcessArguments) -> ExitCode {
    if arguments.map_ids {
        return map_ids_of_parent().map_or(ExitCode::Undecided, |()| ExitCode::Valid);
    }
    if arguments.switch || arguments.lossy_disk {
        own_user_namespace();
        return match if arguments.switch { try_switch() } else { try_lossy_disk() } {
            Ok(()) => ExitCode::Valid,
            Err(error) => {
                err!("{error:#}");
                ExitCode::Undecided
            }
        };
    }
    if arguments.is_trial {
        return match try_pid_namespace(arguments.as_user) {
            Ok(()) => ExitCode::Valid,
            Err(_) => ExitCode::Undecided,
        };
    }
    // Either of the two would do. The signal works even if this process is stopped.
    let _ = set_parent_process_death_signal(Some(Signal::KILL));
    std::thread::spawn(|| {
        let _ = std::io::stdin().read_to_end(&mut Vec::new());
        std::process::exit(0);
    });
    loop {
        if wait(WaitOptions::empty()).is_err() {
            std::thread::sleep(PAUSE);
        }
    }
}
