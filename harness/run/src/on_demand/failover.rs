//! `fault --wait-for-failover`: waits until another node leads.

use std::time::Duration;

use faultline_spec::workload::duration_words;
use faultline_systems::system_file::file::SystemFile;

use super::{FaultSummary, Handler, Injected, Refusal};
use crate::observer::Leader;

/// How long the old leader gets to withdraw its claim, or to miss its probe.
const RIVAL_LIMIT: Duration = Duration::from_secs(3);

impl Handler {
    /// Fails if no failover of this system can be seen.
    pub(super) fn check_failover(&self) -> Result<(), Refusal> {
        let checked = match SystemFile::of(&self.workload.system) {
            Some(file) => file.require_one_leader(),
            None if self.system.has_leaders() => Ok(()),
            None => Err("this system reports no leader".into()),
        };
        checked.map_err(|why| Refusal::Invalid(format!("--wait-for-failover: {why}")))
    }

    /// Waits for the successor of the node that led before a fault.
    pub(super) async fn await_failover(
        &self,
        fault: FaultSummary,
        old: Option<Leader>,
        limit: Duration,
    ) -> Result<Injected, Refusal> {
        let old_node = old.as_ref().map(|old| old.node.as_str());
        let Some(successor) = self.observer.find_successor(old.as_ref(), limit).await else {
            return Err(Refusal::Failed(format!(
                "{} was injected ({}), but no node took over from {} within {}",
                fault.id,
                fault.action,
                old_node.unwrap_or("the leader"),
                duration_words(limit)
            )));
        };

        let sole_leader = self.observer.find_sole_leader(old_node, RIVAL_LIMIT).await;
        if let Some(leader) = sole_leader {
            return Ok(Injected { fault, leader: Some(leader.node), rival: None });
        }
        let mut claimants = self.observer.leaders().into_iter().map(|leader| leader.node);
        let rival = claimants.find(|node| *node != successor.node);
        Ok(Injected { fault, leader: Some(successor.node), rival })
    }

    /// Lets the address follow the latest polls now.
    pub(super) fn update_leader_address(&self) {
        if let Some(address) = &self.leader_address {
            address.update(&self.observer);
        }
    }
}
