//! Starts the processes of a node, on its machine and its disk.

use std::sync::Arc;

use anyhow::anyhow;
use faultline_os::processes::{Boot, Memory};
use faultline_os::spawner::Spawner;
use faultline_systems::NodeStart;

use super::clocks::ChangedClocks;
use super::process::Process;
use super::starter::Starter;
use super::{Cluster, Host, Node, Platform};

impl Cluster {
    /// Starts an incarnation of a node, without waiting until it is ready.
    pub(super) async fn spawn(&mut self, name: &str, incarnation: u64) -> anyhow::Result<Process> {
        self.await_last_processes(name).await?;
        self.links.power_on(name); // Commands of `before_start` may need peers.
        self.publish_names(name);
        let memory = self.prepare_memory(name);
        let Node { upgraded, .. } = self.nodes[name];
        let bootstrap = self.bootstrap.as_deref();
        let memory = memory.as_ref();
        let start = NodeStart { node: name, incarnation, upgraded, bootstrap, memory };
        let log = self.directory.log(name, incarnation);

        // Disk faults must not disturb what the harness does to prepare the start.
        let calls = self.intercepted.get(name).cloned();
        if let Some(calls) = &calls {
            calls.suspend();
        }
        let spawner = match &self.platform {
            Platform::Machine(spawner) => spawner,
            Platform::Simulation(simulation) => {
                let process = simulation.start(start, calls).await?;
                return Ok(Process::simulated(process, start, &log, self.exits.clone()));
            }
        };

        // Prepare the programs and the disk, and reactivate the disk faults.
        let mut launch = self.system.launch(start).await?;
        self.disks.mount(spawner, name, &self.system.data(self.directory.data(name)))?;
        if let Some(disk) = self.disks.sync(name) {
            disk.note_restart()?;
        }
        if let Some(calls) = &calls {
            calls.set_lossy_disk(self.disks.sync(name));
            calls.set_volumes(launch.main.container.as_ref().map_or(&[], |it| &it.volumes));
            calls.resume(incarnation);
        }
        let calls = calls.filter(|calls| calls.is_needed());
        launch.sidecars.iter_mut().for_each(|(_, sidecar)| sidecar.calls.clone_from(&calls));
        launch.main.calls.clone_from(&calls);

        let process = Process::start(&self.starter(spawner, start), launch, &log)?;

        // Tell the faults and the test commands about the new processes.
        if let Some(ChangedClocks::OfProcesses(clocks)) = self.clocks.get(name) {
            clocks.skew_files(self.disks.sync(name));
            clocks.follow(process.pid());
        }
        if let Some(calls) = &calls {
            calls.set_family(process.family().clone());
        }
        let host = Host { family: process.family().clone(), calls };
        self.hosts.lock().insert(name.into(), host);
        let node = self.node_mut(name);
        node.family = process.family().clone();
        node.has_image = process.container().is_some();
        Ok(process)
    }

    /// Starts a sidecar of a node again, whose process `pid` has ended. Returns its new pid.
    pub(crate) fn restart_sidecar(&mut self, name: &str, pid: u32) -> anyhow::Result<u32> {
        let mut state = std::mem::take(&mut self.node_mut(name).state);
        let Node { incarnation, upgraded, ref memory, .. } = self.nodes[name];
        let memory = memory.as_ref();
        let start = NodeStart { node: name, incarnation, upgraded, bootstrap: None, memory };
        let started = match (&self.platform, state.process_mut()) {
            (Platform::Machine(spawner), Some(process)) => {
                process.restart_sidecar(&self.starter(spawner, start), pid)
            }
            _ => Err(anyhow!("node {name} has no processes")),
        };
        self.node_mut(name).state = state;
        started
    }

    fn starter<'a>(&'a self, spawner: &'a Spawner, start: NodeStart<'a>) -> Starter<'a> {
        Starter {
            spawner,
            system: &self.system,
            start,
            exits: self.exits.clone(),
            namespace: self.links.namespace_of(start.node),
            log_watches: &self.log_watches,
            recorder: self.recorder.as_ref(),
            epoch: self.epoch,
        }
    }

    /// Returns the memory for the next start of a node. Creates it anew after a power failure.
    fn prepare_memory(&mut self, name: &str) -> Option<Arc<Memory>> {
        let Platform::Machine(spawner) = &self.platform else { return None };
        let node = self.nodes.get_mut(name)?;
        let boot = Boot {
            // Many servers fail if their host name does not resolve.
            hostname: self.links.names().map(|_| name.into()),
            has_tmp_per_node: self.system.has_tmp_per_node(),
            // The traces of the reference node have times of the host's monotonic clock.
            is_reboot: node.has_lost_power && !self.system.follows_node_contract(),
        };
        if node.has_lost_power {
            node.memory = None;
            node.has_lost_power = false;
        }
        let last = node.memory.take();
        node.memory = match last {
            // As in Docker, each start of an image has empty memory, on the same machine.
            Some(last) if node.has_image => spawner.create_memory(last.machine()),
            Some(last) => Some(last),
            None => spawner.create_machine(boot).and_then(|machine| spawner.create_memory(machine)),
        };
        node.memory.clone()
    }
}
