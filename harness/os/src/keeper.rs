//! The parent of each program of a node.
//!
//! ```text
//! harness ── starts ──> faultline keeper ── starts ──> faultline guard ── becomes ──> the program
//! ```
//!
//! The keeper is a subreaper: it adopts the daemons of the program, reports the status of each
//! child that ends, and exits when none is left. Unlike a PID namespace for each node, that needs
//! no privilege, and nodes and hooks keep seeing the same pids.
//!
//! Its standard output is a socket to the harness. The command line of the program comes over it,
//! so that `pgrep -f` and `pkill -f` do not match the keeper.

use std::ffi::OsString;
use std::io::{self, PipeReader, Read, Write};
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::path::Path;
use std::process::{Child, ChildStderr, Command, ExitStatus, Stdio};
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use rustix::io::Errno;
use rustix::process::{
    Signal, WaitOptions, getpid, set_child_subreaper, set_parent_process_death_signal, wait,
};
use serde::Deserialize;
use tokio::task::block_in_place;

use crate::disk::{hand_over, take_over};
use crate::ledger::Ledger;
use crate::processes::tree::{children, signal_each, trees};
use crate::processes::{Family, OURSELVES, User, guarded_as, open_files};
use crate::spawner::{Placement, Spawner};

/// What a keeper starts: the user, the program and its arguments.
pub type Invocation = (Option<User>, OsString, Vec<String>);

/// A program below its keeper.
#[derive(Debug)]
pub struct Kept {
    pid: u32,
    keeper: Child,
    socket: UnixStream,
    family: Family,
    ledger: Arc<Ledger>,
}

/// What a keeper reports.
#[derive(Clone, Copy, Debug)]
pub enum Report {
    /// The program has ended.
    Program(ExitStatus),
    /// A process has ended whose parent had ended before.
    Orphan(ExitStatus),
    /// Nothing has happened in time.
    Nothing,
    /// No process is left.
    Done,
}

/// Returns the command of a keeper. The program inherits its environment, its working directory
/// and its standard input.
pub fn command() -> Command {
    let mut command = Command::new(OURSELVES);
    command.arg("keeper").process_group(0);
    command
}

impl Kept {
    /// Starts a keeper by its [`command`], and a program of a family below it. Returns standard
    /// output and standard error, too.
    /// `before_program` gets the pid of the keeper, below which all processes will run.
    pub fn start(
        spawner: &Spawner,
        placement: Placement,
        mut command: Command,
        invocation: &Invocation,
        family: &Family,
        before_program: impl FnOnce(u32),
    ) -> anyhow::Result<(Self, PipeReader, ChildStderr)> {
        let (socket, theirs) = UnixStream::pair()?;
        let (output, program_output) = io::pipe()?;
        hand_over(&socket, &program_output.into())?;
        command.stdout(OwnedFd::from(theirs)).stderr(Stdio::piped());
        let mut keeper = spawner.spawn_at(placement, command)?;
        let mut errors = keeper.stderr.take().expect("it is piped");
        before_program(keeper.id());
        let family = family.clone();
        let ledger = spawner.ledger().clone();
        let mut kept = Self { pid: keeper.id(), keeper, socket, family, ledger };
        if let Err(error) = block_in_place(|| kept.start_program(invocation)) {
            drop(kept);
            let mut message = String::new();
            let _ = errors.read_to_string(&mut message);
            return Err(error.context(format!("its parent process failed. {}", message.trim())));
        }
        Ok((kept, output, errors))
    }

    /// Sends the invocation to the keeper, and records the pid of the program that it starts.
    fn start_program(&mut self, invocation: &Invocation) -> anyhow::Result<()> {
        let request = (open_files::original_limit(), invocation);
        self.socket.write_all(&serde_json::to_vec(&request)?)?;
        self.socket.read_exact(&mut [0])?; // The keeper has started the program.

        // The keeper reaps nothing before our reply, and orphans are listed after the program.
        let program = children(self.keeper.id()).first().copied();
        self.pid = program.context("/proc does not show the children of processes")?;
        self.ledger.started(self.pid)?;
        self.family.add(self.keeper.id(), self.pid);
        Ok(self.socket.write_all(&[0])?)
    }

    /// Returns the pid of the program.
    pub fn pid(&self) -> u32 {
        self.pid
    }

    /// Waits for the next report, at most for `limit`.
    pub fn next_report(&mut self, limit: Option<Duration>) -> Report {
        use io::ErrorKind::{TimedOut, WouldBlock};
        // One byte says whether the process is the program, and four hold its wait status.
        let mut report = [0; 5];
        let read = self.socket.set_read_timeout(limit);
        match read.and_then(|()| self.socket.read_exact(&mut report)) {
            Ok(()) => {}
            Err(error) if matches!(error.kind(), TimedOut | WouldBlock) => return Report::Nothing,
            Err(_) => return Report::Done,
        }
        let [is_program, status @ ..] = report;
        let status = ExitStatus::from_raw(i32::from_ne_bytes(status));
        if is_program == 0 {
            return Report::Orphan(status);
        }
        self.family.forget(self.pid);
        Report::Program(status)
    }

    /// Whether the program or anything that it has started is left.
    pub fn has_processes(&self) -> bool {
        !children(self.keeper.id()).is_empty()
    }

    /// Kills the program and all that it has started.
    pub fn kill(&self) {
        signal_each(trees(children(self.keeper.id())), Signal::KILL);
    }
}

/// It is readable when there is a report.
impl AsFd for Kept {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.socket.as_fd()
    }
}

impl Drop for Kept {
    fn drop(&mut self) {
        self.kill();
        let pids = [self.pid, self.keeper.id()];
        pids.into_iter().for_each(|pid| self.family.forget(pid));
        let _ = self.keeper.kill();
        let _ = self.keeper.wait();
        pids.into_iter().for_each(|pid| self.ledger.ended(pid));
    }
}

/// Does the work of a keeper in this process. Fails if the harness has exited.
pub fn keep() -> anyhow::Result<()> {
    set_parent_process_death_signal(Some(Signal::KILL))?;
    set_child_subreaper(Some(getpid()))?;
    let mut socket = UnixStream::from(io::stdout().as_fd().try_clone_to_owned()?);

    // Receive the request, and start the program.
    let output = take_over(&socket)?.context("the harness has exited")?;
    let mut request = serde_json::Deserializer::from_reader(io::BufReader::new(&socket));
    let (limit, invocation) = <(Option<u64>, Invocation)>::deserialize(&mut request)?;
    if let Some(limit) = limit {
        open_files::set_limit(limit)?;
    }
    let (user, path, arguments) = invocation;
    let program =
        guarded_as(user, Path::new(&path), arguments).stdout(output).process_group(0).spawn()?.id();

    // Wait until the harness has found the program among our children, before it can be reaped.
    socket.write_all(&[0])?;
    socket.read_exact(&mut [0])?;

    // Reap and report children until none is left.
    let mut program = Some(program.cast_signed());
    loop {
        let (pid, status) = match wait(WaitOptions::empty()) {
            Ok(Some(ended)) => ended,
            Ok(None) | Err(Errno::INTR) => continue,
            Err(_) => return Ok(()),
        };
        let is_program = program.take_if(|program| *program == pid.as_raw_pid()).is_some();
        let report = [&[u8::from(is_program)][..], &status.as_raw().to_ne_bytes()].concat();
        socket.write_all(&report)?;
    }
}
