//! Connects a run with the address of its leader.

use faultline_base::console::err;
use faultline_base::sanitize;

use super::test_bed::TestBed;

impl TestBed {
    /// Gives the address to the leader that the run has just found, before any command connects.
    pub(super) fn prepare_leader_address(&self) {
        if let Some(address) = &self.leader_address {
            address.update(&self.observer);
        }
    }

    /// Says what the system file lacks, if a command may have failed to resolve `leader`. The
    /// lookup itself cannot be seen.
    pub(super) fn explain_missing_address(&self) {
        let Some(system) = self.system.system_file() else { return };
        let Err(why) = system.file().require_one_leader() else { return };
        if self.suite.as_ref().is_some_and(|suite| suite.has_failure_about_leader()) {
            err!(
                "faultline: the host name `leader` does not resolve here: {}",
                sanitize::line(&why)
            );
        }
    }
}
