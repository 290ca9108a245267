//! The clocks of nodes that a fault changes.

use std::sync::Arc;

use anyhow::{Context, ensure};
use faultline_base::recorder::Recorder;
use faultline_spec::workload::ClockChange;
use vdso::{Clock, Measured};

use super::clock::{ClockReport, ClocksBegan, Measurements, NodeClocks};
use super::{Cluster, Platform};
use crate::simulation::{SimulatedClock, Simulation};

/// The clocks of a node that a fault changes. Those of processes are kept after the heal.
#[derive(Debug)]
pub(super) enum ChangedClocks {
    OfProcesses(NodeClocks),
    /// The clock of a simulated node, and how often the node had read it before the fault.
    Simulated(Arc<Simulation>, u64),
}

impl Cluster {
    /// Changes the clocks of a node. The amounts must be sampled already.
    pub(crate) async fn change_clocks(
        &mut self,
        name: &str,
        change: ClockChange,
        recorder: Arc<Recorder>,
    ) -> anyhow::Result<ClocksBegan> {
        let pid = self.pid(name)?;
        let is_free = match self.clocks.get(name) {
            Some(ChangedClocks::OfProcesses(clocks)) => !clocks.has_fault(),
            other => other.is_none(),
        };
        ensure!(is_free, "another fault changes the clocks of {name}");

        if let Platform::Simulation(simulation) = &self.platform {
            let clock = simulation.change_clock(name, Some(&change));
            let clocks = ChangedClocks::Simulated(simulation.clone(), clock.asked);
            self.clocks.insert(name.into(), clocks);
            return Ok(began(pid, clock));
        }

        let mut clocks = match self.clocks.remove(name) {
            Some(ChangedClocks::OfProcesses(clocks)) => clocks,
            _ => NodeClocks::new(name, recorder)?,
        };
        clocks.skew_files(self.disks.sync(name));
        let began = clocks.change(pid, change).await;
        self.clocks.insert(name.into(), ChangedClocks::OfProcesses(clocks));
        began
    }

    /// Sets clocks right that a fault has changed, before that fault ends.
    pub(crate) async fn reset_clocks(&mut self, name: &str) -> anyhow::Result<ClocksBegan> {
        let reset = match self.clocks.get(name) {
            Some(ChangedClocks::OfProcesses(clocks)) => clocks.reset().await.transpose()?,
            Some(ChangedClocks::Simulated(simulation, _)) => {
                Some(began(self.pid(name)?, simulation.change_clock(name, None)))
            }
            None => None,
        };
        reset.with_context(|| format!("no fault changes the clocks of {name}"))
    }

    /// Ends the change of the clocks of a node. Returns None if there is none.
    pub(crate) async fn restore_clocks(&mut self, name: &str) -> Option<ClockReport> {
        match self.clocks.get_mut(name)? {
            ChangedClocks::OfProcesses(clocks) => clocks.heal().await,
            ChangedClocks::Simulated(simulation, asked_before) => {
                let clock = simulation.change_clock(name, None);
                let asked_before = *asked_before;
                self.clocks.remove(name);
                let end = Ok((measured(clock.before_ns), measured(clock.after_ns)));
                Some(ClockReport { asked: clock.asked - asked_before, processes: 1, end })
            }
        }
    }
}

fn began(pid: u32, clock: SimulatedClock) -> ClocksBegan {
    let before = measured(clock.before_ns);
    let during = measured(clock.after_ns);
    ClocksBegan { pid, before, during }
}

/// A simulated node has a monotonic clock only.
fn measured(offset_ns: i64) -> Measurements {
    vec![(Clock::Monotonic, Measured { offset_ns, error_ns: 0 })]
}
