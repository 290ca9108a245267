//! Holds back the writes of clients before the last fault heals. A write can repair a replica that
//! would never have caught up by itself.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use faultline_spec::plan::Schedule;
use tokio::sync::oneshot;

use super::injector::FaultInjector;
use crate::clients::Steering;

/// The last heal, until it has happened.
pub(super) struct LastHeal {
    /// The ids of the faults that have not begun.
    pub(super) faults_to_come: BTreeSet<String>,
    steering: Arc<Steering>,
    held_since: Option<Duration>,
    healed: oneshot::Sender<Healed>,
}

/// The last fault has healed, and writes are held back.
pub(crate) struct Healed {
    pub(crate) held_since: Duration,
    /// The nodes that run, and that no permanent fault touches.
    pub(crate) nodes: Vec<String>,
}

impl FaultInjector {
    /// Returns what gets the last heal of a schedule. It gets none if the run ends between two
    /// faults.
    pub(crate) fn hold_writes_at_last_heal(
        &mut self,
        schedule: &Schedule,
        steering: Arc<Steering>,
    ) -> oneshot::Receiver<Healed> {
        let faults_to_come = schedule.faults().map(|fault| fault.id.clone()).collect();
        let (healed, receiver) = oneshot::channel();
        self.last_heal = Some(LastHeal { faults_to_come, steering, held_since: None, healed });
        receiver
    }

    /// Call this before a fault ends.
    pub(super) async fn hold_writes_before_last_heal(&mut self) {
        let is_last_active = self.active.iter().filter(|fault| !fault.forever).count() == 1
            && self.under_way.is_empty();
        if let Some(heal) = &mut self.last_heal
            && is_last_active
            && heal.faults_to_come.is_empty()
        {
            heal.held_since.get_or_insert_with(|| self.system.recorder.now());
            heal.steering.hold_writes().await;
        }
    }

    /// Call this after a fault has ended.
    pub(super) fn announce_last_heal(&mut self) {
        let is_healed = self.active.iter().all(|fault| fault.forever) && self.under_way.is_empty();
        let heal = self.last_heal.take_if(|heal| is_healed && heal.held_since.is_some());
        if let Some(LastHeal { held_since: Some(held_since), healed, .. }) = heal {
            let mut nodes = self.expected_nodes();
            let running = self.system.cluster.running();
            nodes.retain(|node| running.contains(node));
            let _ = healed.send(Healed { held_since, nodes });
        }
    }
}
