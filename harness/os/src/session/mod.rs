//! Programs that a user watches or types into: the command of `faultline with` or `faultline exec`.

mod streams;

use std::io;
use std::os::fd::OwnedFd;
use std::process::{Child, Command, ExitStatus};
use std::sync::Arc;

use rustix::process::{Pid, Signal, kill_process_group};

pub use self::streams::{Stream, Streams};
use crate::ledger::Ledger;
use crate::spawner::{Placement, Spawner};

/// A program that leads a session. It is killed when this is dropped, and whatever it leaves
/// behind ends with the run.
pub struct Session {
    child: Child,
    ledger: Arc<Ledger>,
}

impl Session {
    /// Starts a command of [`crate::processes::guarded_session`] with these standard streams.
    pub fn start(
        spawner: &Spawner,
        placement: Placement,
        mut command: Command,
        [input, output, errors]: [OwnedFd; 3],
    ) -> io::Result<Self> {
        command.stdin(input).stdout(output).stderr(errors);
        Ok(Self { child: spawner.spawn_at(placement, command)?, ledger: spawner.ledger().clone() })
    }

    /// Returns the pid of the program.
    pub fn pid(&self) -> u32 {
        self.child.id()
    }

    /// Returns how the program has ended, if it has.
    pub fn status(&mut self) -> Option<ExitStatus> {
        self.child.try_wait().ok()?
    }

    /// Signals its process group, unless it has ended and the pid may be another's.
    pub fn signal(&mut self, signal: Signal) {
        if self.status().is_none() {
            let _ = kill_process_group(Pid::from_child(&self.child), signal);
        }
    }
}

impl Drop for Session {
    fn drop(&mut self) {
        self.signal(Signal::KILL);
        // It may not have its group yet.
        let _ = self.child.kill().and_then(|()| self.child.wait());
        self.ledger.ended(self.child.id());
    }
}
