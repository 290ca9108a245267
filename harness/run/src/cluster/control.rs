//! Signals to a process, and what becomes of them: in the kernel, or in a simulation.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, bail};
use faultline_os::ledger::Ledger;
use faultline_os::processes::kernel;
use rustix::process::Signal;

use crate::simulation::SimulatedProcess;

/// The way to signal a process.
#[derive(Clone, Debug)]
pub(super) enum Control {
    /// Through the kernel. The ledger records what `faultline cleanup` must undo if the harness is
    /// killed.
    Kernel(u32, Arc<Ledger>),
    Simulated(SimulatedProcess),
}

impl Control {
    /// Sends a signal to the process and its group.
    pub(super) fn signal(&self, signal: Signal) {
        match self {
            Self::Kernel(pid, _) => kernel::signal_group(*pid, signal),
            Self::Simulated(process) => process.signal(signal),
        }
    }

    /// Returns the state of the process: `T` if it is stopped. None if it has ended.
    pub(super) fn state(&self) -> Option<char> {
        match self {
            Self::Kernel(pid, _) => kernel::state(*pid),
            Self::Simulated(process) => process.state(),
        }
    }

    /// Returns the processor time that the process has used. A simulated one uses none.
    pub(super) fn cpu_time(&self) -> Option<Duration> {
        match self {
            Self::Kernel(pid, _) => kernel::cpu_time(*pid),
            Self::Simulated(_) => None,
        }
    }

    /// Records in the ledger that the process is about to be stopped.
    pub(super) fn stopping(&self) -> anyhow::Result<()> {
        match self {
            Self::Kernel(pid, ledger) => {
                ledger.stopping(*pid).context("cannot write the cleanup ledger")
            }
            Self::Simulated(_) => Ok(()),
        }
    }

    /// Records in the ledger that the process was resumed.
    pub(super) fn continued(&self) {
        if let Self::Kernel(pid, ledger) = self {
            ledger.continued(*pid);
        }
    }

    /// Waits until the process is in a state.
    pub(super) async fn wait_for_state(
        &self,
        wanted: fn(char) -> bool,
        name: &str,
    ) -> anyhow::Result<char> {
        match self {
            Self::Kernel(pid, _) => kernel::wait_for_state(*pid, wanted, name).await,
            // A simulated process obeys at once.
            Self::Simulated(process) => match process.state() {
                Some(state) if wanted(state) => Ok(state),
                _ => bail!("process {} is not {name}", process.pid),
            },
        }
    }
}
