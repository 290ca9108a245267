//! Starts nodes again as their restart policy asks, like systemd or Compose.

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use faultline_base::console::err;
use faultline_base::sanitize;
use tokio::time::{Instant, sleep, sleep_until};

use super::injector::FaultInjector;
use crate::cluster::{Exit, RESTART_DELAY};

/// How long a restarted node must run before it counts as recovered.
const STABLE_AFTER: Duration = Duration::from_secs(5);

/// The exits whose nodes have yet to be started again, each with the time for that.
#[derive(Default)]
pub(super) struct PendingRestarts {
    queue: VecDeque<(Instant, Exit)>,
}

impl PendingRestarts {
    pub(super) fn is_empty(&self) -> bool {
        self.queue.is_empty()
    }

    /// Waits until one is due. It is safe to cancel.
    pub(super) async fn next(&mut self) -> Option<Exit> {
        let &(due, _) = self.queue.front()?;
        sleep_until(due).await;
        self.queue.pop_front().map(|(_, exit)| exit)
    }

    fn add(&mut self, exit: Exit) {
        self.queue.push_back((Instant::now() + RESTART_DELAY, exit));
    }

    fn exits(&self) -> impl Iterator<Item = &Exit> {
        self.queue.iter().map(|(_, exit)| exit)
    }
}

impl FaultInjector {
    /// Whether a node is down, and its policy will start it again.
    pub(crate) fn will_restart(&self, node: &str) -> bool {
        self.restarts.exits().any(|exit| exit.node == node)
    }

    /// Waits until a node with a restart policy has run for a while since its last restart, or has
    /// exited with 0. One that fails soon after each start may pass its probe every time. Returns
    /// false if any process ended before that.
    pub(crate) async fn await_stable(&mut self, node: &str) -> bool {
        let cluster = &self.system.cluster;
        if !cluster.has_restart_policy(node) || cluster.incarnation(node) == 1 {
            return true;
        }
        let now = self.system.recorder.now();
        let uptime = now.saturating_sub(self.system.system.started(node).unwrap_or(now));
        let has_lasted =
            self.until_death(sleep(STABLE_AFTER.saturating_sub(uptime))).await.is_some();
        let is_done = |exit: &Exit| exit.node == node && exit.status.is_success();
        has_lasted || self.restarts.exits().any(is_done)
    }

    /// Returns the nodes that are starting, or will be restarted.
    pub(super) fn returning_nodes(&mut self) -> BTreeSet<String> {
        self.note_deaths();
        let pending = self.restarts.exits().map(|exit| exit.node.clone());
        pending.chain(self.system.cluster.starting().names()).collect()
    }

    /// Queues the restart of a node that has exited, and tells the user.
    pub(super) fn schedule_restart(&mut self, exit: &Exit) {
        if self.is_down_since(exit) {
            let node = sanitize::line(&exit.node);
            err!("faultline: {node} exited ({}), and will be restarted", exit.status);
            self.restarts.add(exit.clone());
        }
    }

    /// Executes a restart that is due, or queues it again if a fault keeps the node down.
    pub(super) async fn restart_by_policy(&mut self, exit: Exit) {
        if !self.is_down_since(&exit) {
            return;
        }
        // A fault that has taken the node down decides when it restarts.
        let mut damage = self.active.iter().map(|it| &it.damage).chain(self.under_way.values());
        if damage.any(|damage| damage.down.contains(&exit.node)) {
            return self.restarts.add(exit);
        }
        if let Err(error) = self.restart_after(&exit).await {
            self.system.cluster.report_failed_start(&exit.node, &error);
        }
        // It may have exited again already.
        self.note_deaths();
    }

    /// Whether the run goes on, and nothing has started the node since this exit.
    fn is_down_since(&self, exit: &Exit) -> bool {
        let cluster = &self.system.cluster;
        !cluster.is_over()
            && !cluster.stays_down(&exit.node)
            && exit.sidecar_of.is_none()
            && cluster.incarnation(&exit.node) == exit.incarnation
    }
}
