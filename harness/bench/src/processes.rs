//! The processes of a measured system and their resource usage.

use std::fs::File;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use anyhow::Context;
use faultline_base::proc;
use faultline_os::processes::kernel;

/// A process, killed when dropped.
#[derive(Debug)]
pub(super) struct Process {
    child: Child,
}

/// Resource usage of processes.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Usage {
    /// User and system time on all CPUs.
    pub(super) cpu: Duration,
    /// Resident memory at the moment.
    pub(super) memory_bytes: u64,
}

impl Process {
    /// Starts a program, with its output in a file.
    pub(super) fn start(command: &mut Command, log: &Path) -> anyhow::Result<Self> {
        let log = File::options().create(true).append(true).open(log)?;
        command.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log);
        let child = command
            .spawn()
            .with_context(|| format!("cannot start {}", command.get_program().to_string_lossy()))?;
        Ok(Self { child })
    }

    /// Kills the process (SIGKILL) and waits until it is gone.
    pub(super) fn kill(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }

    /// Returns the resource usage; zero if the process is gone.
    pub(super) fn usage(&self) -> Usage {
        usage(self.child.id()).unwrap_or_default()
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.kill();
    }
}

fn usage(pid: u32) -> Option<Usage> {
    let memory_bytes = proc::stat(pid).ok()?.rss * procfs::page_size();
    Some(Usage { cpu: kernel::cpu_time(pid)?, memory_bytes })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn resource_usage_of_this_process_is_read() {
        let before = usage(std::process::id()).unwrap();
        assert!(before.memory_bytes > 1_000_000);
        let mut later = std::iter::repeat_with(|| usage(std::process::id()).unwrap().cpu);
        assert!(later.find(|cpu| *cpu != before.cpu).unwrap() > before.cpu);
        assert!(usage(u32::MAX).is_none());
    }
}
