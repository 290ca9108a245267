//! Distinguishes processes: a pid alone may mean another process by now.

use std::ffi::{OsStr, OsString};
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use faultline_base::proc;
use rustix::io::Errno;
use rustix::process::{Pid, PidfdFlags, Signal, pidfd_open, pidfd_send_signal};
use serde::{Deserialize, Serialize};

/// Environment variable with the random id of the run that started a process.
const RUN_ID: &str = "FAULTLINE_RUN";
/// Environment variable with the directory of that run.
const RUN_DIRECTORY: &str = "FAULTLINE_RUN_DIRECTORY";
/// How often to look whether a process that was killed is gone, and how long to wait in between.
const END_POLLS: u32 = 500;
const END_POLL: Duration = Duration::from_millis(10);
/// How often to look for marked processes.
const LOOKS: u32 = 5;

/// Identifies a process among all that have or had its pid.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ProcessIdentity {
    pub(super) pid: u32,
    /// Start time, in kernel ticks since boot.
    pub(super) started: u64,
    /// Path of its program when this was written, for people; empty if it cannot be read.
    pub(super) executable: String,
}

impl ProcessIdentity {
    /// Identifies the process that has this pid now.
    pub fn of(pid: u32) -> io::Result<Self> {
        let started = proc::stat(pid)?.starttime;
        Ok(Self { pid, started, executable: executable(pid).unwrap_or_default() })
    }

    /// Whether the process still runs. A zombie does not.
    pub fn is_alive(&self) -> bool {
        match proc::stat(self.pid) {
            Ok(stat) => stat.state != 'Z' && stat.starttime == self.started,
            // If this process lacks descriptors or memory, assume that the other is alive.
            Err(error) => matches!(
                Errno::from_io_error(&error),
                Some(Errno::MFILE | Errno::NFILE | Errno::NOMEM)
            ),
        }
    }

    /// Resumes the process if it is stopped, kills it, and waits until it is gone. The signals go
    /// through a pidfd, so they cannot reach a later process with the same pid.
    pub fn end(&self) -> io::Result<()> {
        // Open the pidfd first: if the process is alive afterwards, the pidfd refers to it.
        let pid = i32::try_from(self.pid).ok().and_then(Pid::from_raw);
        let process = pidfd_open(pid.ok_or(io::ErrorKind::NotFound)?, PidfdFlags::empty())?;
        if !self.is_alive() {
            return Ok(());
        }
        for signal in [Signal::CONT, Signal::KILL] {
            pidfd_send_signal(&process, signal)?;
        }
        for _ in 0..END_POLLS {
            if !self.is_alive() {
                return Ok(());
            }
            std::thread::sleep(END_POLL);
        }
        Err(io::Error::new(io::ErrorKind::TimedOut, "it is still running after being killed"))
    }
}

impl std::fmt::Display for ProcessIdentity {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "pid {} ({})", self.pid, self.executable)
    }
}

/// Marks the processes of a run, by two variables in their environment.
///
/// The second names the directory of the run. So a ledger that was copied or forged elsewhere
/// claims no process: a process belongs to the directory that it names itself.
#[derive(Clone, Debug)]
pub struct RunMark {
    pub(super) id: String,
    directory: PathBuf,
}

impl RunMark {
    /// The mark of the run in `directory`, which must exist.
    pub(super) fn new(id: String, directory: &Path) -> io::Result<Self> {
        Ok(Self { id, directory: fs::canonicalize(directory)? })
    }

    /// The environment variables, for [`std::process::Command::envs`].
    pub fn environment(&self) -> [(&'static str, OsString); 2] {
        [(RUN_ID, OsString::from(&self.id)), (RUN_DIRECTORY, self.directory.clone().into())]
    }

    /// The mark that this process carries, for a program that gets another environment.
    pub(crate) fn inherited() -> impl Iterator<Item = (&'static str, OsString)> {
        [RUN_ID, RUN_DIRECTORY].into_iter().filter_map(|name| Some((name, std::env::var_os(name)?)))
    }

    /// Whether the process carries this mark. Environments of other users cannot be read.
    pub(super) fn is_carried_by(&self, pid: u32) -> bool {
        let Some(found) = proc::process(pid).and_then(|it| it.environ().ok()) else { return false };
        self.environment().iter().all(|(name, value)| found.get(OsStr::new(name)) == Some(value))
    }

    /// Ends every process that carries the mark, except this one, and returns how that went. Looks
    /// again until none is found, because a marked process may start others meanwhile.
    pub(super) fn end_processes(&self) -> Vec<(ProcessIdentity, io::Result<()>)> {
        let mut ended = Vec::new();
        for _ in 0..LOOKS {
            let found = self.processes();
            if found.is_empty() {
                break;
            }
            for process in found {
                let result = process.end();
                ended.push((process, result));
            }
            // A process that cannot be ended now cannot be ended later.
            if ended.iter().any(|(_, result)| result.is_err()) {
                break;
            }
        }
        ended
    }

    fn processes(&self) -> Vec<ProcessIdentity> {
        let others = proc::pids().into_iter().filter(|pid| *pid != std::process::id());
        let marked = others.filter(|pid| self.is_carried_by(*pid));
        marked.filter_map(|pid| ProcessIdentity::of(pid).ok()).collect()
    }
}

/// Identifies the boot of the machine and the PID namespace, outside which pids mean nothing.
pub(super) fn place() -> io::Result<String> {
    let boot = fs::read_to_string("/proc/sys/kernel/random/boot_id")?;
    let namespace = fs::read_link("/proc/self/ns/pid")?;
    Ok(format!("{} {}", boot.trim(), namespace.display()))
}

/// Generates a random id of 122 bits.
pub(super) fn random_id() -> io::Result<String> {
    Ok(fs::read_to_string("/proc/sys/kernel/random/uuid")?.trim().to_string())
}

/// Returns the path of a process's program, even if the file was replaced meanwhile.
fn executable(pid: u32) -> Option<String> {
    let path = proc::executable(pid)?.display().to_string();
    Some(path.trim_end_matches(" (deleted)").to_string())
}

#[cfg(test)]
mod tests {
    use std::io::Read;
    use std::os::unix::ffi::OsStrExt;
    use std::process::{Command, Stdio};

    use super::*;
    use crate::processes::kernel;

    #[test]
    fn process_is_found_paused_and_ended_whatever_its_name() {
        let names: [&[u8]; 4] =
            ["хранилище.py".as_bytes(), b"\xff\xfe", b") Z 1 (", b"a\nState:\tT"];
        for name in names.map(OsStr::from_bytes) {
            let place = tempfile::tempdir().unwrap();
            let directory = place.path().join(name);
            fs::create_dir(&directory).unwrap();
            std::os::unix::fs::symlink("/bin/sh", directory.join(name)).unwrap();
            let mark = RunMark::new(random_id().unwrap(), &directory).unwrap();
            let mut command = Command::new(directory.join(name));
            command.args(["-c", "echo; read line"]).arg(name).envs(mark.environment());
            let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
            child.stdout.as_mut().unwrap().read_exact(&mut [0]).unwrap();

            let process = ProcessIdentity::of(child.id()).unwrap();
            assert!(process.is_alive() && !kernel::is_stopped(child.id()), "{name:?}");
            rustix::process::kill_process(Pid::from_child(&child), Signal::STOP).unwrap();
            while !kernel::is_stopped(child.id()) {}
            let ended = mark.end_processes();
            assert!(matches!(&ended[..], [(only, Ok(()))] if *only == process), "{name:?}");
            child.wait().unwrap();
        }
    }
}
