//! The results of [`analyze`](super::analyze).

use std::collections::BTreeSet;

use crate::certificate::Certificate;
use crate::models::{InitialValues, Model};
use crate::properties::incidents::Incident;
use crate::properties::warnings::Warning;
use crate::transactions::Drawing;
use crate::verdict::{CheckReport, Judgement, Verdict};

/// The result of judging a recording.
#[derive(Clone, Debug)]
pub struct Judged {
    /// The model of the history.
    pub model: Model,
    /// All checks.
    pub judgement: Judgement,
    /// The certificate, if it was requested and the check gives proofs.
    pub certificate: Option<Certificate>,
    /// Drawings of the cycles that were found among transactions.
    pub drawings: Vec<Drawing>,
    /// The situations that a run reached ([`crate::coverage`]).
    pub coverage: BTreeSet<String>,
    /// For a violation in a bare history: what its objects held before anything changed them, if
    /// that is not what a new object holds. They may have begun with it.
    pub initial: InitialValues,
}

/// The result of checking a history file or a run directory.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Analysis {
    /// The verdict, with its evidence.
    pub judged: Judged,
    /// What the input had that no check used, and what was assumed about it.
    pub warnings: Vec<String>,
    /// How one line of each shape was read, unless the file is in a native format.
    pub readings: Vec<String>,
    pub(super) incidents: Vec<Incident>,
    pub(super) run_warnings: Vec<Warning>,
}

impl Analysis {
    /// Returns the verdict of all checks together.
    pub fn verdict(&self) -> Verdict {
        self.judged.judgement.verdict
    }

    /// Returns the report of each check, with its violations.
    pub fn checks(&self) -> &[CheckReport] {
        &self.judged.judgement.checks
    }

    /// Returns the certificate, if the settings asked for one.
    pub fn certificate(&self) -> Option<&Certificate> {
        self.judged.certificate.as_ref()
    }
}
