//! Limits of processes, and the errors that they had because of faults.

use std::path::PathBuf;

use anyhow::{Context, ensure};
use faultline_os::processes::kernel;

use super::Cluster;

/// A changed resource limit of a process, as the kernel reports it.
#[derive(Clone, Debug)]
pub struct Limited {
    pub pid: u32,
    pub before: u64,
    pub after: u64,
    /// The path and the length of its log when the limit was set.
    pub log: (PathBuf, u64),
}

impl Cluster {
    /// Limits the number of file descriptors of a node.
    pub fn limit_open_files(&mut self, name: &str, files: u64) -> anyhow::Result<Limited> {
        self.ensure_up(&[name.to_string()])?;
        let process = self.nodes[name].state.process().context("it is up")?;
        let pid = process.pid();
        ensure!(!self.limited.contains(&pid), "pid {pid} of node {name} is limited already");
        let log = process.log().to_path_buf();
        let length = std::fs::metadata(&log).map_or(0, |log| log.len());
        let before = kernel::open_files_limit(pid)?;
        kernel::limit_open_files(pid, files)?;
        let after = kernel::open_files_limit(pid)?;
        self.limited.insert(pid);
        Ok(Limited { pid, before, after, log: (log, length) })
    }

    /// Restores the limit of a process if it is still there. Returns what the kernel reports.
    pub(crate) fn lift_limit(&mut self, name: &str, was: &Limited) -> anyhow::Result<Option<u64>> {
        self.limited.remove(&was.pid);
        if self.pid(name).ok() != Some(was.pid) {
            return Ok(None);
        }
        kernel::limit_open_files(was.pid, was.before)?;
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
