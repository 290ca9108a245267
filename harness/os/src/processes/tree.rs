//! Finds and signals the processes below a process.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::LazyLock;

use faultline_base::proc;
use rustix::process::{Pid, Signal, kill_process};

/// Returns some processes and all below them, parents before their children.
pub(crate) fn trees(mut found: Vec<u32>) -> Vec<u32> {
    let mut seen: BTreeSet<_> = found.iter().copied().collect();
    let mut next = 0;
    while let Some(&parent) = found.get(next) {
        found.extend(children(parent).into_iter().filter(|pid| seen.insert(*pid)));
        next += 1;
    }
    found
}

/// Returns the children of all threads of a process.
pub(crate) fn children(pid: u32) -> Vec<u32> {
    static HAS_LISTS: LazyLock<bool> =
        LazyLock::new(|| Path::new("/proc/thread-self/children").exists());
    if !*HAS_LISTS {
        return scan_for_children(pid);
    }
    let threads = proc::process(pid).and_then(|process| process.tasks().ok());
    let lists = threads.into_iter().flatten().flatten().flat_map(|thread| thread.children());
    lists.flatten().collect()
}

/// Returns the children of a process, oldest first, on a kernel without `CONFIG_PROC_CHILDREN`.
fn scan_for_children(parent: u32) -> Vec<u32> {
    let all = proc::pids().into_iter().flat_map(proc::stat);
    let mut children = Vec::from_iter(all.filter(|stat| stat.ppid as u32 == parent));
    children.sort_by_key(|stat| (stat.starttime, stat.pid));
    children.iter().map(|stat| stat.pid as u32).collect()
}

/// Sends a signal to each process. A process that has ended is no error.
pub(crate) fn signal_each(pids: impl IntoIterator<Item = u32>, signal: Signal) {
    for pid in pids.into_iter().filter_map(raw) {
        let _ = kill_process(pid, signal);
    }
}

/// Converts a pid for system calls. Returns `None` if no process can have it.
pub(super) fn raw(pid: u32) -> Option<Pid> {
    i32::try_from(pid).ok().and_then(Pid::from_raw)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scan_finds_the_children_that_the_kernel_lists() {
        let mut shell = std::process::Command::new("sh");
        shell.args(["-c", "sleep 60 & sleep 60 & echo; wait"]).stdout(std::process::Stdio::piped());
        let mut shell = shell.spawn().unwrap();
        std::io::Read::read_exact(shell.stdout.as_mut().unwrap(), &mut [0]).unwrap();
        let scanned = scan_for_children(shell.id());
        let listed = children(shell.id());
        signal_each(listed.clone(), Signal::KILL);
        shell.wait().unwrap();
        assert_eq!((scanned.len(), scanned), (2, listed));
    }
}
