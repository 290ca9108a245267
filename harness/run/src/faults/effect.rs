//! What a fault has done to the system, as it is recorded when it ends.

use checker::nemesis::FaultLine;
use faultline_base::console::err;
use faultline_base::sanitize;
use faultline_net::LinkName;

/// What a fault did, in words and in numbers.
#[derive(Debug)]
pub(super) struct Effect {
    pub(super) effective: bool,
    pub(super) healed: bool,
    pub(super) effect: String,
    pub(super) evidence: FaultLine,
}

/// Formats a link as in the history: `n1->n2`.
pub(super) fn link_name(link: &LinkName) -> String {
    let (from, to) = link;
    format!("{from}->{to}")
}

impl Effect {
    /// Says why the fault may have tested less than it seems, now and in the report.
    pub(super) fn with_warnings(mut self, warnings: Vec<String>) -> Self {
        for warning in &warnings {
            err!("faultline: warning: {}", sanitize::line(warning));
        }
        if !warnings.is_empty() {
            self.evidence = self.evidence.warnings(&warnings);
        }
        self
    }

    /// Says what the fault could not test, for a reason that correct systems have too.
    pub(super) fn with_notes(mut self, notes: Vec<String>) -> Self {
        if !notes.is_empty() {
            self.evidence = self.evidence.notes(&notes);
        }
        self
    }
}
