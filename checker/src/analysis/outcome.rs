//! The result of [`analyze`](super::analyze).

use std::collections::BTreeSet;

use checker_algorithms::transactions::Drawing;
use checker_base::models::{InitialValues, Model};
use checker_base::report::CheckReport;
use checker_base::verdict::Verdict;

use super::judgement::Judgement;
use crate::certificate::Certificate;

/// The result of checking a history file or a run directory.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Analysis {
    /// The model of the history.
    pub model: Model,
    /// The verdict with its evidence, as `verdict.json` has it.
    pub judgement: Judgement,
    /// The certificate, if it was requested and the check gives proofs.
    pub certificate: Option<Certificate>,
    /// Drawings of the cycles that were found among transactions.
    pub drawings: Vec<Drawing>,
    /// The situations that a run reached, such as `election during partition`.
    pub coverage: BTreeSet<String>,
    /// For a violation in a bare history: what its objects held before anything changed them, if
    /// that is not what a new object holds. They may have begun with it.
    pub initial: InitialValues,
    /// What the input had that no check used, and what was assumed about it.
    pub warnings: Vec<String>,
    /// How one line of each shape was read, unless the file is in a native format.
    pub readings: Vec<String>,
}

impl Analysis {
    /// Returns the verdict of all checks together.
    pub fn verdict(&self) -> Verdict {
        self.judgement.verdict
    }

    /// Returns the report of each check, with its violations.
    pub fn checks(&self) -> &[CheckReport] {
        &self.judgement.checks
    }

    /// Returns the certificate, if the settings asked for one.
    pub fn certificate(&self) -> Option<&Certificate> {
        self.certificate.as_ref()
    }

    /// Returns the report of the model of a history that stands alone, which is the first.
    pub(super) fn of_model(&self) -> &CheckReport {
        &self.judgement.checks[0]
    }
}
