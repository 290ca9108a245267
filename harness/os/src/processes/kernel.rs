//! Signals, limits and `/proc` entries of processes that we started.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, bail};
use faultline_base::proc;
use procfs::process::{Limit, LimitValue, Limits, SmapsRollup, Status};
use rustix::process::{Resource, Rlimit, Signal, kill_process_group};

use super::family::Family;
use super::tree::{raw, signal_each, trees};

/// How long to wait until the kernel shows a process stopped or resumed.
const STATE_POLLS: u32 = 200;
const STATE_POLL: Duration = Duration::from_millis(5);

/// Sends a signal to a process group that we started. A group that has ended is no error.
///
/// To kill, stop and resume concerns all descendants, because a server like PostgreSQL gives each
/// of its workers a group of its own. Other signals are requests, which the leader passes on.
pub fn signal_group(pid: u32, signal: Signal) {
    let Some(group) = raw(pid) else { return };
    let reaches_all = [Signal::KILL, Signal::STOP, Signal::CONT].contains(&signal);
    // A killed process has no descendants any more, and a running one may start new ones.
    let mut workers = if reaches_all { descendants(pid) } else { BTreeSet::new() };
    let _ = kill_process_group(group, signal);
    if signal == Signal::STOP {
        workers.extend(descendants(pid));
    }
    signal_each(workers, signal);
}

/// Returns the pids of all processes that a process started, directly or not. For the main process
/// of a node, these are all other processes of the node, with its daemons and sidecars.
pub fn descendants(pid: u32) -> BTreeSet<u32> {
    let all = Family::of(pid).map_or_else(|| trees(vec![pid]), |family| family.pids());
    all.into_iter().filter(|other| *other != pid).collect()
}

/// Whether no thread of a process can run before it is resumed.
pub fn is_stopped(pid: u32) -> bool {
    let threads = Vec::from_iter(proc::threads(pid).into_iter().flat_map(proc::status));
    let is_stopping = threads.iter().any(|it| it.state.starts_with('T') || has_pending_stop(it));

    // The states are stopped (T), traced (t), zombie (Z), dead (X) and uninterruptible (D).
    // A thread that waits for a disk, or for its child after `vfork`, stops when that is over.
    let halted_states: &[char] = if is_stopping { &['T', 't', 'Z', 'X', 'D'] } else { &['Z', 'X'] };
    threads.iter().all(|thread| thread.state.starts_with(halted_states))
}

/// Whether SIGSTOP waits to be delivered to a thread, or to its whole process.
pub(crate) fn has_pending_stop(thread: &Status) -> bool {
    (thread.sigpnd | thread.shdpnd) & (1 << (Signal::STOP.as_raw() - 1)) != 0
}

/// Returns the files to which a process has redirected its output or its errors.
pub fn output_files(pid: u32) -> impl Iterator<Item = PathBuf> {
    let target = move |stream| std::fs::read_link(format!("/proc/{pid}/fd/{stream}")).ok();
    [1, 2].into_iter().filter_map(target).filter(|path| path.is_absolute())
}

/// Waits until a child has ended, without reaping it. So its pid cannot be reused yet.
pub fn wait_until_ended(pid: u32) {
    use rustix::process::{WaitId, WaitIdOptions, waitid};
    let Some(pid) = raw(pid) else { return };
    let options = WaitIdOptions::EXITED | WaitIdOptions::NOWAIT;
    while matches!(waitid(WaitId::Pid(pid), options), Err(rustix::io::Errno::INTR)) {}
}

/// Returns the state letter of `/proc/<pid>/stat`: `R`, `S`, `T`…
pub fn state(pid: u32) -> Option<char> {
    Some(proc::stat(pid).ok()?.state)
}

/// Returns the CPU time that all threads of a process have used.
pub fn cpu_time(pid: u32) -> Option<Duration> {
    let stat = proc::stat(pid).ok()?;
    Some(from_ticks(stat.utime + stat.stime))
}

/// Returns the bytes that a process has in memory. A page that it shares counts only in part (PSS),
/// unless the kernel does not show that to this user.
pub fn memory_bytes(pid: u32) -> Option<u64> {
    let Ok(rollup) = proc::read::<SmapsRollup>(pid, "smaps_rollup") else {
        return Some(proc::stat(pid).ok()?.rss * procfs::page_size());
    };
    rollup.memory_map_rollup.iter().next()?.extension.map.get("Pss").copied()
}

/// Returns the CPU time of a process together with that of the children that it has reaped.
pub(crate) fn cpu_time_with_children(pid: u32) -> Option<Duration> {
    let stat = proc::stat(pid).ok()?;
    Some(from_ticks((stat.utime + stat.stime).saturating_add_signed(stat.cutime + stat.cstime)))
}

fn from_ticks(ticks: u64) -> Duration {
    Duration::from_secs_f64(ticks as f64 / procfs::ticks_per_second() as f64)
}

/// Waits until the kernel shows a process in a state.
pub async fn wait_for_state(
    pid: u32,
    wanted: fn(char) -> bool,
    name: &str,
) -> anyhow::Result<char> {
    for _ in 0..STATE_POLLS {
        match state(pid) {
            Some(state) if wanted(state) => return Ok(state),
            Some(_) => tokio::time::sleep(STATE_POLL).await,
            None => bail!("process {pid} is gone"),
        }
    }
    bail!("the kernel does not show process {pid} {name}")
}

/// Returns the soft limit of file descriptors.
pub fn open_files_limit(pid: u32) -> anyhow::Result<u64> {
    Ok(finite(open_files_limits(pid)?.soft_limit).unwrap_or(u64::MAX))
}

/// Sets the soft limit of file descriptors of a process. The hard limit stays, so that an ordinary
/// user can raise the soft limit again.
pub fn limit_open_files(pid: u32, files: u64) -> anyhow::Result<()> {
    let process = raw(pid).context("no such process")?;
    // `prlimit` sets both limits, so the hard limit is set to its current value.
    let hard = finite(open_files_limits(pid)?.hard_limit);
    let new = Rlimit { current: Some(files.min(hard.unwrap_or(u64::MAX))), maximum: hard };
    rustix::process::prlimit(Some(process), Resource::Nofile, new).context("prlimit")?;
    Ok(())
}

fn open_files_limits(pid: u32) -> std::io::Result<Limit> {
    Ok(proc::read::<Limits>(pid, "limits")?.max_open_files)
}

fn finite(limit: LimitValue) -> Option<u64> {
    match limit {
        LimitValue::Value(limit) => Some(limit),
        LimitValue::Unlimited => None,
    }
}

/// Whether a process runs this program, itself or through an interpreter.
pub fn runs(pid: u32, program: &Path) -> bool {
    let same = |path: &Path| {
        std::fs::canonicalize(path)
            .is_ok_and(|path| std::fs::canonicalize(program).is_ok_and(|program| path == program))
    };
    let command = proc::command_line(pid);
    let mut words = command.split(|byte| *byte == 0);
    proc::executable(pid).is_some_and(|exe| same(&exe))
        || words.any(|word| word == program.as_os_str().as_encoded_bytes())
}

#[cfg(test)]
mod tests {
    use std::os::unix::process::CommandExt;

    use super::*;

    #[test]
    fn proc_shows_state_cpu_time_and_program() {
        let own = std::process::id();
        assert!(state(own).is_some_and(|state| "RS".contains(state)));
        assert!(cpu_time(own).is_some() && open_files_limit(own).unwrap() > 0);
        assert!(memory_bytes(own) > Some(0) && memory_bytes(u32::MAX).is_none());
        assert!(runs(own, &std::env::current_exe().unwrap()));
        assert!(!runs(own, Path::new("/bin/sh")));
        assert_eq!((state(u32::MAX), cpu_time(u32::MAX)), (None, None));
        assert!(open_files_limit(u32::MAX).is_err());
    }

    #[test]
    fn workers_in_groups_of_their_own_are_stopped_and_killed_with_their_server() {
        let script = "setsid sleep 61 & wait";
        let mut server =
            std::process::Command::new("sh").args(["-c", script]).process_group(0).spawn().unwrap();
        let is_worker = |pid: &u32| proc::command_line(*pid).starts_with(b"sleep");
        let worker = loop {
            if let Some(worker) = descendants(server.id()).into_iter().find(is_worker) {
                break worker;
            }
        };
        let becomes = |wanted: &[Option<char>]| while !wanted.contains(&state(worker)) {};
        signal_group(server.id(), Signal::STOP);
        becomes(&[Some('T')]);
        signal_group(server.id(), Signal::CONT);
        becomes(&[Some('S')]);
        signal_group(server.id(), Signal::KILL);
        becomes(&[None, Some('Z')]);
        server.wait().unwrap();
    }

    #[tokio::test]
    async fn limit_of_open_files_is_changed_and_restored() {
        let mut child = std::process::Command::new("sleep").arg("60").spawn().unwrap();
        let before = open_files_limit(child.id()).unwrap();
        for files in [8, before] {
            limit_open_files(child.id(), files).unwrap();
            assert_eq!(open_files_limit(child.id()).unwrap(), files);
        }
        child.kill().unwrap();
        child.wait().unwrap();
        assert!(limit_open_files(child.id(), 8).is_err());
    }
}
