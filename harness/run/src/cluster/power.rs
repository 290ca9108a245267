//! The power failure of a node.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::Context;
use lossyfs::{Choose, DiskControl, Loss, TornWrite};
use rustix::process::Signal;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

use super::{Cluster, Ended, KILL_LIMIT, Platform};

/// How long a torn power loss waits for a sync. A longer wait would shift the schedule.
const AIM_LIMIT: Duration = Duration::from_millis(250);
const AIM_POLL: Duration = Duration::from_millis(1);

/// A node that lost its power.
#[derive(Clone, Debug)]
pub(crate) struct PowerLost {
    pub node: String,
    pub ended: Ended,
    /// What its disk lost. None if the node did not end.
    pub loss: Option<Loss>,
    /// A file that it was writing in its image, where nothing is lost.
    pub spared: Option<PathBuf>,
}

impl Cluster {
    /// Cuts the power of nodes at one moment, and takes back what they had not synced.
    ///
    /// No node notices anything: from the moment on, its disk responds only after it was killed.
    /// Nor do its peers, because it sends nothing until it starts again.
    pub(crate) async fn lose_power(
        &mut self,
        names: &[String],
        torn: Option<TornWrite>,
        choose: Choose<'_>,
    ) -> anyhow::Result<Vec<PowerLost>> {
        self.ensure_up(names)?;
        if torn.is_some() {
            self.await_unsynced_writes(names).await;
        }
        for name in names {
            let process = self.nodes[name].state.process().context("it is up")?;
            if let Some(calls) = self.intercepted.get(name) {
                calls.note_power_loss(&process.control().pids(), &process.files_without_state());
            }
        }

        // Hold the disks and cut the links before the kill, so that nothing more takes effect.
        let off = match &self.platform {
            Platform::Machine(_) => self.disks.power_off(names)?,
            Platform::Simulation(_) => Vec::new(), // Nothing happens in between.
        };
        names.iter().for_each(|name| self.links.power_off(name));
        for name in names {
            self.nodes[name].state.process().context("it is up")?.end_by(Signal::KILL);
        }
        drop(off);

        // Once a node has ended, discard its connections and its unsynced writes.
        let mut lost = Vec::new();
        let mut forgetting = JoinSet::new();
        for name in names {
            let process = self.nodes[name].state.process().context("it is up")?;
            let spared = process.container().and_then(|it| it.file_in_use_outside_volumes());
            let pid = process.pid();
            let status = process.ended_within(KILL_LIMIT).await;
            let Some(status) = status else {
                self.links.power_on(name);
                let ended = Ended::alive(pid);
                lost.push(PowerLost { node: name.clone(), ended, loss: None, spared });
                continue;
            };
            self.set_down(name);
            self.node_mut(name).has_lost_power = true;
            // A simulation has no connections, and another thread would make it nondeterministic.
            if let Platform::Machine(_) = self.platform {
                let links = self.links.clone();
                let name = name.clone();
                forgetting.spawn_blocking(move || links.forget_connections(&name));
            }
            let torn = torn.map(|torn| (torn, &mut *choose as Choose<'_>));
            let loss = match &self.platform {
                Platform::Machine(spawner) => self.disks.lose(spawner, name, torn)?,
                Platform::Simulation(simulation) => simulation.lose_power(name, torn)?,
            };
            let ended = Ended { pid, status };
            let loss = Some(loss);
            lost.push(PowerLost { node: name.clone(), ended, loss, spared });
        }
        for forgotten in forgetting.join_all().await {
            forgotten.context("cannot give a node a new network namespace")?;
        }
        Ok(lost)
    }

    /// Waits until the nodes have writes that a power loss can tear. Most servers sync right after
    /// they write, so at a random moment there would be none.
    async fn await_unsynced_writes(&self, names: &[String]) {
        let Platform::Machine(spawner) = &self.platform else { return };
        let disks: Option<Vec<_>> = names.iter().map(|name| self.disks.sync(name)).collect();
        let Some(disks) = disks else { return };
        disks.iter().for_each(DiskControl::hold_syncs);
        // A workload that waits for a file operation has chosen its moment.
        let is_chosen = names.iter().any(|it| self.file_calls(it).is_ok_and(|it| it.is_holding()));
        let deadline = Instant::now() + AIM_LIMIT;
        while !is_chosen && !disks.iter().all(DiskControl::holds_sync) && Instant::now() < deadline
        {
            sleep(AIM_POLL).await;
        }

        // The kernel then passes the dirty pages of memory maps to the disk, without a sync.
        let mut flushes = JoinSet::new();
        for root in names.iter().filter_map(|name| self.disks.open(spawner, name)) {
            flushes.spawn_blocking(move || rustix::fs::syncfs(root));
        }
        let _ = timeout(AIM_LIMIT, flushes.join_all()).await;
    }
}
