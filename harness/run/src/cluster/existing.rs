//! The nodes of an existing cluster.

use anyhow::Context;

use super::{Cluster, State};

impl Cluster {
    /// Waits until all nodes of an existing cluster are ready.
    pub(super) async fn find_all(&mut self) -> anyhow::Result<()> {
        let limit = self.system.ready_limit();
        for (name, node) in &mut self.nodes {
            let ready = tokio::time::timeout(limit, self.system.ready(name, 0)).await;
            let ready = ready.unwrap_or_else(|_| {
                let hint = self.system.ready_hint();
                Err(format!("it was not ready within {} s. {hint}", limit.as_secs()))
            });
            ready.map_err(anyhow::Error::msg).with_context(|| format!("node {name}"))?;
            node.state = State::Existing;
        }
        self.system.all_ready().await.map_err(|error| anyhow::Error::msg(error.why))
    }

    /// Records that a node of an existing cluster did not return after a fault.
    pub fn lost(&mut self, name: &str) {
        self.set_down(name);
    }
}
