//! What the restart policy of a node means for its exits.

use std::time::Duration;

use checker::nemesis::EndCause;
use faultline_systems::RestartPolicy;

use super::{Cluster, Exit};

/// The time between an exit and the next start. It keeps a loop of restarts from using up the CPU.
pub(crate) const RESTART_DELAY: Duration = Duration::from_secs(1);

impl Cluster {
    pub(crate) fn has_restart_policy(&self, node: &str) -> bool {
        self.system.restart_policy(node) != RestartPolicy::No
    }

    /// Whether the policy starts the node again after this exit, of itself or of a sidecar.
    pub(crate) fn restarts_after(&self, exit: &Exit) -> bool {
        let node = exit.sidecar_of.as_ref().unwrap_or(&exit.node);
        self.system.restart_policy(node).restarts_after(&exit.status) && !self.is_outside(exit)
    }

    /// Whether the exit is no violation: the policy allows it, or the node is no member.
    pub(crate) fn is_supervised(&self, exit: &Exit) -> bool {
        (self.restarts_after(exit) || self.is_outside(exit)) && exit.cause() == EndCause::Deliberate
    }

    /// Many servers exit when they learn that they are removed, or until they are added.
    fn is_outside(&self, exit: &Exit) -> bool {
        let node = exit.sidecar_of.as_ref().unwrap_or(&exit.node);
        self.system.system_file().is_some() && self.membership.is_outside(node)
    }
}
