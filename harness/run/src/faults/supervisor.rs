//! Starts nodes again as their restart policy asks, like systemd or Compose.

use std::collections::{BTreeSet, VecDeque};

use faultline_base::console::err;
use faultline_base::sanitize;
use tokio::time::{Instant, sleep_until};

use super::injector::FaultInjector;
use crate::cluster::{Exit, RESTART_DELAY};

/// The exits whose nodes have yet to be started again, each with the time for that.
#[derive(Default)]
pub(super) struct PendingRestarts(VecDeque<(Instant, Exit)>);

impl PendingRestarts {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Waits until one is due. It is safe to cancel.
    pub(super) async fn next(&mut self) -> Option<Exit> {
        sleep_until(self.0.front()?.0).await;
        self.0.pop_front().map(|(_, exit)| exit)
    }

    fn add(&mut self, exit: Exit) {
        self.0.push_back((Instant::now() + RESTART_DELAY, exit));
    }
}

impl FaultInjector {
    /// Whether a node is down, and its policy will start it again.
    pub(crate) fn will_restart(&self, node: &str) -> bool {
        self.restarts.0.iter().any(|(_, exit)| exit.node == node)
    }

    /// Returns the nodes that are starting, or will be restarted.
    pub(super) fn returning_nodes(&mut self) -> BTreeSet<String> {
        self.note_deaths();
        let pending = self.restarts.0.iter().map(|(_, exit)| exit.node.clone());
        pending.chain(self.system.cluster.starting().names()).collect()
    }

    pub(super) fn schedule_restart(&mut self, exit: &Exit) {
        if self.is_down_since(exit) {
            let node = sanitize::line(&exit.node);
            err!("faultline: {node} exited ({}), and will be restarted", exit.status);
            self.restarts.add(exit.clone());
        }
    }

    pub(super) async fn restart_by_policy(&mut self, exit: Exit) {
        if !self.is_down_since(&exit) {
            return;
        }
        // A fault that has taken the node down decides when it comes back.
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
            && exit.sidecar_of.is_none()
            && cluster.incarnation(&exit.node) == exit.incarnation
    }
}
