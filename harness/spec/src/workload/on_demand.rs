//! What a workload says about faults that commands request (`docs/on-demand.md`).

use super::{Fault, Floors, Workload};

impl Fault {
    /// Returns the kinds that commands can only request if `prepare_for` names them. Some change
    /// how nodes start or are checked, and an existing cluster needs its user's consent to any.
    pub fn kinds_to_prepare(is_existing_cluster: bool) -> &'static [&'static str] {
        if is_existing_cluster {
            &Self::KINDS
        } else {
            &["disk", "power_loss", "messages", "members", "replace"]
        }
    }
}

impl Workload {
    /// Whether one command runs once and requests its faults, so that there is no schedule.
    pub fn is_test(&self) -> bool {
        self.workload.suite().is_some_and(|suite| suite.test.is_some())
    }

    /// Whether it is the workload of `faultline up`, whose test has no command.
    pub fn is_detached(&self) -> bool {
        self.workload.suite().is_some_and(|suite| suite.is_detached())
    }

    /// Whether the faults that commands request may have no effect. Beside drivers and a schedule,
    /// `expect.faults` is only about that schedule.
    pub fn allows_requests_without_effect(&self) -> bool {
        let is_about_requests = self.is_test() || self.faults.is_empty();
        self.workload.suite().is_some()
            && is_about_requests
            && matches!(self.expect.faults, Some(Floors::All(0)))
    }

    /// Whether `prepare_for` names a kind of fault.
    pub fn prepares_for(&self, kind: &str) -> bool {
        let kinds = self.workload.suite().and_then(|suite| suite.prepare_for.as_ref());
        kinds.is_some_and(|kinds| kinds.iter().any(|it| it == kind))
    }
}
