//! Connects a run with the address of its leader.

use checker::properties::commands::StaleConnections;
use faultline_base::console::err;
use faultline_base::recorder::Line;
use faultline_base::sanitize;
use faultline_spec::workload::Workload;
use serde_json::json;

use super::test_bed::TestBed;

impl TestBed {
    /// Gives the address to the leader that the run has just found, before anything connects.
    pub(super) fn update_leader_address(&self) {
        if let Some(address) = &self.leader_address {
            address.update(&self.observer);
        }
    }

    /// Starts to look for test commands that stay with a former leader.
    pub(super) fn watch_former_leaders(&self) {
        if let Some(address) = self.leader_address.as_ref().filter(|_| self.suite.is_some()) {
            self.requests.watch_former_leaders(address.clone());
        }
    }

    /// Records them, if the system itself has a leader again.
    pub(super) fn record_stale_connections(&self, workload: &Workload) {
        let Some(leader) = self.observer.sole_leader() else { return };
        let Some(stale) = self.requests.stale_connections(&leader.node) else { return };
        self.recorder.record(Line::nemesis(StaleConnections::F, json!(stale)));
        // The verdict of `down` does not know whether the test has failed.
        if workload.is_detached() {
            err!("faultline: {}", sanitize::line(&stale));
        }
    }
}
