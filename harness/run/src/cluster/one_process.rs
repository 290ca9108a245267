//! Finds, pauses and kills one process of a node, while the others go on.

use std::time::Duration;

use anyhow::Context;
use faultline_os::processes::{Family, kernel};
use tokio::time::{sleep, timeout};

use super::{Cluster, KILL_LIMIT};

/// The pause between two looks at a process that was signalled.
const STATE_POLL: Duration = Duration::from_millis(5);

/// What the name of a process means on one node, at one time.
#[derive(Debug)]
pub(crate) struct NamedProcess {
    pub(crate) node: String,
    pub(crate) name: String,
    /// The process. For a sidecar, all that it has started follows, because it may be a wrapper.
    pub(crate) pids: Vec<u32>,
    /// The pid of the node's main process.
    pub(crate) main: u32,
    /// The pid of the sidecar that it belongs to, or else that of the main process.
    pub(crate) program: u32,
    /// The processes that had the name too, such as its workers. None of them replaces it.
    namesakes: Vec<u32>,
    family: Family,
}

/// A node has no process with a name.
#[derive(Debug, thiserror::Error)]
#[error("{node} has no process `{name}`, only {}", others.join(", "))]
pub(crate) struct MissingProcess {
    node: String,
    pub(crate) name: String,
    others: Vec<String>,
}

impl Cluster {
    /// Finds the sidecar with a name, or else the oldest process with it.
    pub(crate) fn find_process(&self, node: &str, name: &str) -> anyhow::Result<NamedProcess> {
        let process = self.nodes[node].state.process();
        let process = process.with_context(|| format!("node {node} is down already"))?;
        let family = process.family().clone();
        let namesakes = family.named(name);
        let pids = match process.sidecars().find(|(sidecar, _)| *sidecar == name) {
            Some((_, pid)) => family.pids_of(pid),
            None => Vec::from_iter(namesakes.first().copied()),
        };
        let Some(pid) = pids.first() else {
            let mut others = family.names();
            others.extend(process.sidecars().map(|(sidecar, _)| sidecar.to_string()));
            let others = others.into_iter().collect();
            return Err(MissingProcess { node: node.into(), name: name.into(), others }.into());
        };

        let main = process.pid();
        let mut sidecars = process.sidecars().map(|(_, sidecar)| sidecar);
        let program = sidecars.find(|it| family.pids_of(*it).contains(pid)).unwrap_or(main);
        let node = node.into();
        let name = name.into();
        Ok(NamedProcess { node, name, pids, main, program, namesakes, family })
    }

    /// Kills a process (SIGKILL). Returns whether it was seen to end.
    pub(crate) async fn kill_process(&self, named: &NamedProcess) -> bool {
        named.family.kill_only(&named.pids);
        // The exit of a program must be reported while the fault that expects it is active.
        if named.pids.contains(&named.program)
            && let Some(process) = self.nodes[&named.node].state.process()
        {
            return timeout(KILL_LIMIT, process.program_ended(named.program)).await.is_ok();
        }
        named.becomes(has_ended).await
    }
}

impl NamedProcess {
    /// Stops it (SIGSTOP). Returns whether it was seen stopped.
    pub(crate) async fn pause(&self) -> bool {
        self.family.pause_only(&self.pids);
        self.becomes(kernel::is_stopped).await && !self.has_ended()
    }

    /// Resumes it (SIGCONT).
    pub(crate) fn resume(&self) {
        self.family.resume_only(&self.pids);
    }

    pub(crate) fn has_ended(&self) -> bool {
        has_ended(self.pids[0])
    }

    /// Returns a process with its name that the node has started since.
    pub(crate) fn successor(&self) -> Option<u32> {
        self.family.named(&self.name).into_iter().find(|pid| !self.namesakes.contains(pid))
    }

    /// Waits until a signal has had its effect. Returns false if that takes too long.
    async fn becomes(&self, has_state: fn(u32) -> bool) -> bool {
        let wait = async {
            while !self.pids.iter().copied().all(has_state) {
                sleep(STATE_POLL).await;
            }
        };
        timeout(KILL_LIMIT, wait).await.is_ok()
    }
}

/// Whether a process is gone, or waits for its parent to notice that.
fn has_ended(pid: u32) -> bool {
    kernel::state(pid).is_none_or(|state| state == 'Z')
}
