//! Signals to the processes of a node, and what becomes of them: in the kernel, or in a simulation.

use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, bail, ensure};
use faultline_os::ledger::Ledger;
use faultline_os::processes::{Family, kernel};
use rustix::process::Signal;

use crate::simulation::SimulatedProcess;

/// How long all threads of a node may take to stop, and the pause between two looks at them.
const STOP_LIMIT: Duration = Duration::from_secs(3);
const STOP_POLL: Duration = Duration::from_millis(5);

/// The way to signal the processes of a node.
#[derive(Clone, Debug)]
pub(super) enum Control {
    /// Through the kernel, with the pid of the main process. The ledger records what
    /// `faultline cleanup` must undo if the harness is killed.
    Kernel(u32, Arc<Ledger>, Family),
    Simulated(SimulatedProcess),
}

impl Control {
    /// Stops, resumes or ends all processes.
    pub(super) fn signal(&self, signal: Signal) {
        match self {
            Self::Kernel(.., family) if signal == Signal::STOP => family.pause(),
            Self::Kernel(.., family) if signal == Signal::CONT => family.resume(),
            Self::Kernel(.., family) => family.end_by(signal),
            Self::Simulated(process) => process.signal(signal),
        }
    }

    /// Returns the pids of all processes. A simulation has none.
    pub(super) fn pids(&self) -> Vec<u32> {
        match self {
            Self::Kernel(.., family) => family.pids(),
            Self::Simulated(_) => Vec::new(),
        }
    }

    /// Waits until all processes are seen stopped. Returns the state `T`. If it `repeats_signal`,
    /// it also stops the processes that appear meanwhile.
    pub(super) async fn stopped(&self, repeats_signal: bool) -> anyhow::Result<char> {
        let Self::Kernel(main, _, family) = self else {
            return self.wait_for_state(|state| state == 'T', "stopped").await;
        };
        let deadline = Instant::now() + STOP_LIMIT;
        loop {
            let pids = family.pids();
            ensure!(pids.contains(main), "process {main} is gone");
            match pids.iter().find(|pid| !kernel::is_stopped(**pid)) {
                // List them again, because one may have forked before it stopped.
                None if family.pids() == pids => return Ok('T'),
                running if Instant::now() > deadline => {
                    bail!("the kernel does not show process {} stopped", running.unwrap_or(main));
                }
                _ => tokio::time::sleep(STOP_POLL).await,
            }
            if repeats_signal {
                family.pause();
            }
        }
    }

    /// Returns the state of the main process: `T` if it is stopped. None if it has ended.
    pub(super) fn state(&self) -> Option<char> {
        match self {
            Self::Kernel(pid, ..) => kernel::state(*pid),
            Self::Simulated(process) => process.state(),
        }
    }

    /// Returns the CPU time that the processes have used. Simulated ones use none.
    pub(super) fn cpu_time(&self) -> Option<Duration> {
        match self {
            Self::Kernel(..) => Some(self.pids().into_iter().filter_map(kernel::cpu_time).sum()),
            Self::Simulated(_) => None,
        }
    }

    /// Records in the ledger that the process is about to be stopped.
    pub(super) fn stopping(&self) -> anyhow::Result<()> {
        match self {
            Self::Kernel(pid, ledger, _) => {
                ledger.stopping(*pid).context("cannot write the cleanup ledger")
            }
            Self::Simulated(_) => Ok(()),
        }
    }

    /// Records in the ledger that the process was resumed.
    pub(super) fn continued(&self) {
        if let Self::Kernel(pid, ledger, _) = self {
            ledger.continued(*pid);
        }
    }

    /// Waits until the main process is in a state.
    pub(super) async fn wait_for_state(
        &self,
        wanted: fn(char) -> bool,
        name: &str,
    ) -> anyhow::Result<char> {
        match self {
            Self::Kernel(pid, ..) => kernel::wait_for_state(*pid, wanted, name).await,
            // A simulated process obeys at once.
            Self::Simulated(process) => match process.state() {
                Some(state) if wanted(state) => Ok(state),
                _ => bail!("process {} is not {name}", process.pid),
            },
        }
    }
}
