//! How nodes end: killed, terminated, or by themselves.

use std::time::{Duration, Instant};

use anyhow::{Context, bail, ensure};
use faultline_base::harness_mutant::HarnessMutant;
use rustix::process::Signal;

use super::{Cluster, Ended, Exit, KILL_LIMIT, Platform, StartError, State};

/// How long a node may take to end after SIGTERM at the end of a run, before it is killed.
const STOP_GRACE: Duration = Duration::from_secs(1);
const GONE_POLL: Duration = Duration::from_millis(5);

impl Cluster {
    /// Kills a node with SIGKILL, paused or not. A node that does not end keeps its state.
    pub async fn kill(&mut self, name: &str) -> anyhow::Result<Ended> {
        let process = self.nodes[name].state.process();
        let Some(process) = process else { bail!("node {name} is down already") };
        let pid = process.pid();

        // A mutant of the harness sends nothing, to test that the checks detect such a fault.
        let sends_signal = self.mutant != Some(HarnessMutant::KillKillsNothing);
        if sends_signal {
            process.end_by(Signal::KILL);
        }

        // The node counts as down only once its exit was seen.
        let Some(status) = process.ended_within(KILL_LIMIT).await else {
            return Ok(Ended::alive(pid));
        };
        self.set_down(name);
        self.disks.evict_unwritten(name)?;
        Ok(Ended { pid, status })
    }

    /// Terminates a node with the signal that the system wants, and kills it if that takes too
    /// long.
    pub async fn terminate(&mut self, name: &str) -> anyhow::Result<Ended> {
        self.ensure_running(&[name.to_string()])?;
        let state = std::mem::replace(&mut self.node_mut(name).state, State::Down);
        let process = state.into_process().context("it runs")?;
        let pid = process.pid();
        let status = match process.terminate(process.stop().grace).await {
            Some(status) => status,
            None => process.kill().await,
        };
        self.set_down(name);
        self.disks.evict_unwritten(name)?;
        Ok(Ended { pid, status })
    }

    /// Records that a node ended unexpectedly. Returns whether it counted as up until now.
    pub fn died(&mut self, exit: &Exit) -> bool {
        // The end of a sidecar is no end of its node.
        let Some(node) = self.nodes.get(&exit.node) else { return false };
        // A kill may have been quicker than the news of the death.
        let was_up = node.incarnation == exit.incarnation && !matches!(node.state, State::Down);
        if was_up {
            self.set_down(&exit.node);
        }
        was_up
    }

    /// Returns the exit of a sidecar as that of its node, if the node still runs.
    pub(crate) fn as_exit_of_node(&self, exit: &Exit) -> Option<Exit> {
        let name = exit.sidecar_of.as_ref()?;
        let node = self.nodes.get(name).filter(|node| node.incarnation == exit.incarnation)?;
        let pid = node.state.process()?.pid();
        Some(Exit { node: name.clone(), sidecar_of: None, pid, ..exit.clone() })
    }

    /// Reports the death of a node whose last start failed with this error, if it exited.
    pub(crate) fn report_failed_start(&self, name: &str, error: &anyhow::Error) {
        if let Some(error) = error.downcast_ref::<StartError>()
            && let Some(exit) = self.failed_start(name, error)
        {
            let _ = self.exits.send(exit);
        }
    }

    /// Waits for the processes of a node that was taken down without waiting.
    pub(super) async fn await_last_processes(&self, name: &str) -> anyhow::Result<()> {
        let began = Instant::now();
        while !self.nodes[name].family.is_gone() {
            ensure!(began.elapsed() < KILL_LIMIT, "killed processes of node {name} do not end");
            tokio::time::sleep(GONE_POLL).await;
        }
        Ok(())
    }

    /// Ends every node, first with SIGTERM, then with SIGKILL. Nothing can be started afterwards.
    pub(crate) async fn stop_all(&mut self) {
        self.stop_nodes().await;
        if let Platform::Machine(spawner) = &self.platform {
            spawner.close();
            // What cannot be stored is only missing for those who look into it later.
            let _ = self.disks.keep_all(spawner);
        }
    }

    /// Stops all nodes. Other processes can still be started.
    pub(crate) async fn stop_nodes(&mut self) {
        let mut ending = Vec::new();
        for node in self.nodes.values_mut() {
            let state = std::mem::replace(&mut node.state, State::Down);
            ending.extend(state.into_process().map(|process| process.shut_down(STOP_GRACE)));
        }
        for end in ending {
            end.await;
        }
    }
}
