//! The harness that `faultline up` leaves in the background.
//!
//! Its standard input is a socket to `up`. It sends the run directory when the cluster is ready,
//! and `up` responds with a byte if it can pass that on. Without the byte, no caller knows of the
//! cluster, so it ends.

use std::ffi::OsString;
use std::fs::File;
use std::io::{self, Read, Write};
use std::net::Shutdown;
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::process::{Child, Command};
use std::sync::mpsc::Receiver;
use std::time::Duration;

use checker::verdict::ExitCode;
use faultline_base::bounded_file::{RECORDED_MIB_MAX, read_lossy};
use faultline_base::console::{err, log_errors_to};
use faultline_base::lock::Lock;
use faultline_base::sanitize::secrets;
use faultline_os::ledger::ProcessIdentity;
use faultline_os::processes::open_files;
use faultline_os::session::{Stream, Streams};
use faultline_spec::yaml::Setting;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::process::{Signal, getpid, kill_process, setsid};

use super::run_failed;

/// The file in the run directory with the messages of the harness, from the moment it was ready.
const LOG: &str = "up.log";
const OWNER_POLL: Duration = Duration::from_millis(50);

/// The harness as `up` sees it. It ends if this is dropped before [`Self::detach`].
pub(super) struct Harness {
    child: Child,
    socket: UnixStream,
    streams: Streams,
}

impl Harness {
    /// Runs the command line of this process again. The harness must not inherit our output,
    /// because a test waits until that is closed.
    pub(super) fn start(owner: u32, settings: &[Setting]) -> io::Result<Self> {
        let (socket, theirs) = UnixStream::pair()?;
        let (streams, [_, output, errors]) = Streams::open(false)?;
        let mut command = Command::new(std::env::current_exe()?);
        command.args(["up", "--detached", &owner.to_string()]);
        // Every user can see a command line, so it names the variables that have the passwords.
        command.args(settings.iter().flat_map(|setting| ["--set", setting.flag().1]));
        command.args(arguments_without_settings()).envs(secrets::variables());
        open_files::restore_limit_at_start(&mut command);
        let child = command.stdin(OwnedFd::from(theirs)).stdout(output).stderr(errors).spawn()?;
        Ok(Self { child, socket, streams })
    }

    /// Shows the messages of the harness until the cluster is ready, and returns the run directory.
    pub(super) fn await_cluster(&mut self) -> Result<PathBuf, ExitCode> {
        let mut has_responded = false;
        while !has_responded {
            // Messages are read last, so they are complete after an exit.
            has_responded = has_event(&self.socket, PollFlags::IN);
            self.streams.relay(|_, bytes| drop(Stream::Errors.write(bytes)));
        }

        // A harness that fails closes the socket without a directory. Its exit code says why.
        serde_json::from_reader(&self.socket).map_err(|_| {
            match self.child.wait().ok().and_then(|status| status.code()) {
                Some(code) if code == ExitCode::Usage as i32 => ExitCode::Usage,
                _ => run_failed("the cluster did not start"),
            }
        })
    }

    /// Lets the harness outlive this process, unless our output has no reader any more. Then the
    /// caller has exited, and the supposed owner may only have adopted us.
    pub(super) fn detach(mut self) -> io::Result<()> {
        if has_event(io::stdout(), PollFlags::ERR) {
            Err(io::ErrorKind::BrokenPipe.into())
        } else {
            self.socket.write_all(b".")
        }
    }
}

/// Returns the arguments after `up`, except for those of `--set`.
fn arguments_without_settings() -> Vec<OsString> {
    let mut kept = Vec::new();
    let mut arguments = std::env::args_os().skip(2);
    while let Some(argument) = arguments.next() {
        if argument == "--set" {
            arguments.next();
        } else if !argument.as_encoded_bytes().starts_with(b"--set=") {
            kept.push(argument);
        }
    }
    kept
}

/// The side of the harness: responds to `up` when it gets the `run` directory, and interrupts the
/// run when the owner exits.
pub(super) fn serve(owner: ProcessIdentity, run: Receiver<PathBuf>) -> io::Result<()> {
    // After Ctrl-C, a test runner still wants to call `down`.
    setsid()?;
    let socket = UnixStream::from(io::stdin().as_fd().try_clone_to_owned()?);
    let to_up = socket.try_clone()?;

    // Sends the run directory to `up`, and redirects further messages to the log.
    std::thread::Builder::new().name("ready".into()).spawn(move || {
        let Ok(run) = run.recv() else { return };
        let logging = log_errors_to(&run.join(LOG));
        if let Err(error) = logging.and_then(|()| Ok(serde_json::to_writer(&to_up, &run)?)) {
            err!("faultline: {}: {error}", run.display());
            // This makes the read in `await_loss` fail, which ends the cluster.
            let _ = to_up.shutdown(Shutdown::Read);
        }
        let _ = to_up.shutdown(Shutdown::Write);
    })?;

    // Interrupts the run once the cluster has no owner.
    std::thread::Builder::new().name("owner".into()).spawn(move || {
        let reason = await_loss(&owner, &socket);
        err!("faultline: the cluster has ended, because {reason}");
        let _ = kill_process(getpid(), Signal::TERM);
    })?;
    Ok(())
}

/// Whether `faultline up` has started this run.
pub(super) fn is_detached(run: &Path) -> bool {
    run.join(LOG).exists()
}

/// Waits until the harness in the background has exited, if the run has one. It writes the error
/// that ended the run only after it has released the run directory.
pub(super) fn await_exit(run: &Path) {
    drop(File::open(run.join(LOG)).map(Lock::wait));
}

/// Prints what the harness of a run has written in the background.
pub(super) fn show_messages(run: &Path) {
    let log = read_lossy(&run.join(LOG), RECORDED_MIB_MAX).unwrap_or_default();
    log.lines().for_each(|line| err!("{line}"));
}

/// Waits until the cluster has no owner, and says why.
fn await_loss(owner: &ProcessIdentity, mut up: &UnixStream) -> String {
    let mut is_detached = false;
    while owner.is_alive() {
        if !is_detached && has_event(up, PollFlags::IN) {
            if up.read_exact(&mut [0]).is_err() {
                return "`faultline up` did not finish".into();
            }
            is_detached = true;
        }
        std::thread::sleep(OWNER_POLL);
    }
    format!("its owner, {owner}, has exited (`up --owner PID` chooses another)")
}

/// Polls a descriptor without blocking.
fn has_event(source: impl AsFd, event: PollFlags) -> bool {
    poll(&mut [PollFd::new(&source, event)], Some(&Timespec::default())) == Ok(1)
}
