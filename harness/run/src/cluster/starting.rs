//! Nodes that were started again and are not ready yet: their processes run, but serve no requests.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use faultline_systems::System;
use tokio::time::Instant;
use tokio_util::task::AbortOnDropHandle;

use super::process::Process;
use super::{Cluster, Platform, StartError};

/// How long to wait for a node whose start a disk fault disturbs.
const BAD_DISK_WAIT: Duration = Duration::from_millis(500);
const BREAKPOINT_POLL: Duration = Duration::from_millis(2);

/// The nodes that still start. Those that the cluster does not wait for have a task that does.
#[derive(Clone, Debug, Default)]
pub(crate) struct StartingNodes(Arc<Mutex<Starts>>);

/// The starts by node. `None` while the cluster itself waits for the node.
type Starts = BTreeMap<String, Option<Start>>;

#[derive(Debug)]
struct Start {
    /// Ends when the node is ready.
    task: AbortOnDropHandle<()>,
    /// When it has taken longer than the system allows.
    deadline: Instant,
}

impl StartingNodes {
    /// Returns the nodes that are still starting and not overdue.
    pub(crate) fn names(&self) -> BTreeSet<String> {
        let nodes = self.lock();
        let now = Instant::now();
        let still_starts = |start: &Start| !start.task.is_finished() && now < start.deadline;
        let starting = nodes.iter().filter(|(_, start)| start.as_ref().is_none_or(still_starts));
        starting.map(|(name, _)| name.clone()).collect()
    }

    /// Whether a node has not become ready since its restart, however long ago that was.
    pub(crate) fn is_unready(&self, node: &str) -> bool {
        let is_open =
            |start: &Option<Start>| start.as_ref().is_none_or(|it| !it.task.is_finished());
        self.lock().get(node).is_some_and(is_open)
    }

    pub(super) fn add(&self, node: &str) {
        self.lock().insert(node.to_string(), None);
    }

    /// Starts a task that waits in the background until a node is ready.
    pub(super) fn follow(&self, system: &Arc<dyn System>, node: &str, incarnation: u64) {
        let deadline = Instant::now() + system.ready_limit_of(node);
        let system = system.clone();
        let name = node.to_string();
        let ready = async move { drop(system.ready(&name, incarnation).await) };
        let task = AbortOnDropHandle::new(tokio::spawn(ready));
        self.lock().insert(node.to_string(), Some(Start { task, deadline }));
    }

    pub(super) fn remove(&self, node: &str) {
        self.lock().remove(node);
    }

    pub(crate) fn clear(&self) {
        self.lock().clear();
    }

    fn lock(&self) -> MutexGuard<'_, Starts> {
        self.0.lock().expect("no thread panics while it holds the nodes")
    }
}

impl Cluster {
    /// Returns the nodes that still start.
    pub(crate) fn starting(&self) -> &StartingNodes {
        &self.starting
    }

    /// Whether a node was ready when the cluster last waited for it.
    pub(crate) fn was_ready(&self, node: &str) -> bool {
        self.nodes[node].state.process().is_none_or(|process| process.is_ready())
    }

    /// Waits until a process is ready, or a breakpoint or a disk fault holds it up. Kills it if it
    /// fails to start.
    pub(super) async fn ready(
        &self,
        node: &str,
        mut process: Process,
    ) -> Result<Process, StartError> {
        let at_breakpoint = async {
            let is_real = matches!(self.platform, Platform::Machine(_));
            let calls = match self.intercepted.get(node) {
                Some(calls) if is_real => calls,
                _ => return std::future::pending().await,
            };
            // It may not get ready before its disk heals, and this wait holds up that heal.
            let began = Instant::now();
            let is_stuck = || began.elapsed() > BAD_DISK_WAIT && calls.has_disturbed_start();
            while !calls.is_holding() && !is_stuck() {
                tokio::time::sleep(BREAKPOINT_POLL).await;
            }
        };
        let ready = tokio::select! {
            biased; // A simulation has to repeat itself.
            ready = process.ready(&*self.system) => Some(ready),
            () = at_breakpoint => None,
        };
        match ready {
            Some(Ok(())) => {}
            None => process.expect_running(),
            Some(Err(error)) => {
                process.kill().await;
                return Err(error);
            }
        }
        Ok(process)
    }

    /// Returns how often a node was started.
    pub fn incarnation(&self, node: &str) -> u64 {
        self.nodes[node].incarnation
    }

    /// Returns the nodes that were still starting at the heal, as far as they still are.
    pub(crate) fn starting_after_heal(&self) -> &StartingNodes {
        &self.starting_after_heal
    }

    /// From now on, clients and checks ask the nodes that still start like all others.
    pub(crate) fn expect_all_ready(&mut self) {
        // For the reference node, the task also connects its links.
        let connects = self.system.restart_limit().is_none();
        let is_connecting = |start: &Start| connects && !start.task.is_finished();
        let mut starts = self.starting.lock();
        let others = starts.extract_if(.., |_, start| !start.as_ref().is_some_and(is_connecting));
        self.starting_after_heal.lock().extend(others.filter(|(_, start)| start.is_some()));
    }
}
