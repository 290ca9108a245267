//! Records when the test commands do not use the network. An execution may take seconds to start,
//! and a fault in that time tests nothing.

use std::sync::Arc;
use std::time::Duration;

use checker::timeline::pauses::CLIENTS_IDLE;
use faultline_base::recorder::Line;
use faultline_net::Tap;
use serde_json::json;
use tokio::time::sleep;

use super::{PAUSE, SuiteRunner};

/// Shorter pauses are not recorded, because no warning needs them.
const IDLE_MIN: Duration = Duration::from_secs(1);

impl SuiteRunner {
    /// Records each pause when it ends, so traffic that cannot be seen causes no line.
    pub(super) async fn record_idle_times(self: Arc<Self>) {
        // Within a node, the traffic of commands looks like that of the node.
        let are_outside = self.suite.commands.iter().all(|command| command.nodes.is_empty());
        let Some(Ok(tap)) = are_outside.then(Tap::open) else { return };
        let mut last: Option<Duration> = None;
        let mut was_probing = false;
        loop {
            sleep(PAUSE).await;
            let now = self.recorder.now();
            let was_idle = last.is_none_or(|last| now - last >= IDLE_MIN);
            // Probes look like commands, so they must not end a pause.
            let is_probing = self.is_probing();
            let may_be_probe = was_probing || is_probing;
            was_probing = is_probing;
            let has_traffic = tap.has_traffic();
            let stays_idle = was_idle && may_be_probe;
            if !has_traffic || stays_idle {
                continue;
            }
            if was_idle {
                let from = last.unwrap_or_default().as_nanos() as u64;
                self.recorder.record(Line::nemesis(CLIENTS_IDLE, json!({ "from": from })));
            }
            last = Some(now);
        }
    }

    /// Whether the harness asks nodes if they are ready: after a restart, and after the heal.
    fn is_probing(&self) -> bool {
        let awaits_nodes_after_heal =
            self.heal_began.get().is_some() && self.serving.get().is_none();
        !self.starting.names().is_empty() || awaits_nodes_after_heal
    }
}
