//! Limits of processes, and the errors that they had because of faults.

use std::collections::BTreeMap;
use std::path::PathBuf;

use anyhow::{Context, ensure};
use faultline_os::processes::kernel;

use super::Cluster;

/// A changed resource limit of a node, as the kernel reports it for the main process.
#[derive(Clone, Debug)]
pub struct Limited {
    pub pid: u32,
    pub before: u64,
    pub after: u64,
    /// The limits that the other processes had before, by pid.
    others: BTreeMap<u32, u64>,
    /// The paths and the lengths of its logs when the limit was set.
    pub logs: Vec<(PathBuf, u64)>,
}

impl Cluster {
    /// Limits the number of file descriptors of each process of a node.
    pub fn limit_open_files(&mut self, name: &str, files: u64) -> anyhow::Result<Limited> {
        self.ensure_up(&[name.to_string()])?;
        let process = self.nodes[name].state.process().context("it is up")?;
        let pid = process.pid();
        ensure!(!self.limited.contains(&pid), "pid {pid} of node {name} is limited already");

        let mut logs = Vec::new();
        for log in process.logs() {
            if let Ok(metadata) = log.metadata()
                && metadata.is_file()
            {
                logs.push((log, metadata.len()));
            }
        }

        let before = kernel::open_files_limit(pid)?;
        kernel::limit_open_files(pid, files)?;
        let after = kernel::open_files_limit(pid)?;
        let others = change_others(pid, |_, limit| if limit > files { Some(files) } else { None });
        self.limited.insert(pid);
        Ok(Limited { pid, before, after, others, logs })
    }

    /// Restores the limits of a node if it still runs. Returns what the kernel reports.
    pub(crate) fn lift_limit(&mut self, name: &str, was: &Limited) -> anyhow::Result<Option<u64>> {
        self.limited.remove(&was.pid);
        if self.pid(name).ok() != Some(was.pid) {
            return Ok(None);
        }
        kernel::limit_open_files(was.pid, was.before)?;
        // Processes that began during the fault have inherited the low limit. They get the highest
        // that any process had before.
        let highest = was.others.values().copied().fold(was.before, u64::max);
        change_others(was.pid, |pid, limit| {
            if limit != was.after {
                return None;
            }
            Some(was.others.get(&pid).copied().unwrap_or(highest))
        });
        Ok(Some(kernel::open_files_limit(was.pid)?))
    }

    /// Notes that a process had errors because of a fault that is over.
    pub(crate) fn note_errors(&mut self, pid: u32) {
        self.had_errors.insert(pid);
    }

    /// Whether a process had errors because of a fault that is over.
    pub(crate) fn had_errors(&self, pid: u32) -> bool {
        self.had_errors.contains(&pid)
    }
}

/// Changes the limits of a node beside that of its main process. `new` gets the pid and the limit
/// of each process. Returns the limits that were replaced.
fn change_others(main: u32, new: impl Fn(u32, u64) -> Option<u64>) -> BTreeMap<u32, u64> {
    let mut replaced = BTreeMap::new();
    // A process may end at any moment, or fork before it has the new limit.
    let change = |pid: u32| {
        let old = kernel::open_files_limit(pid).ok()?;
        kernel::limit_open_files(pid, new(pid, old)?).ok()?;
        Some((pid, old))
    };
    loop {
        let pids = kernel::descendants(main).into_iter();
        let count = replaced.len();
        let changed: Vec<_> =
            pids.filter(|pid| !replaced.contains_key(pid)).filter_map(change).collect();
        replaced.extend(changed);
        if replaced.len() == count {
            return replaced;
        }
    }
}
