//! The results of [`analyze`](super::analyze).
//!
//! The checker and the harness work on a [`RunVerdict`], which is `verdict.json`. [`Checked`] adds
//! what that file does not hold, such as a certificate. [`Judgement`] and [`Judged`] are the
//! released forms of these two, and cannot grow. An [`Analysis`] offers both forms to the caller.

use std::collections::BTreeSet;

use checker_algorithms::transactions::Drawing;
use checker_base::models::{InitialValues, Model};
use checker_base::report::Report;
use checker_base::verdict::{CheckReport, Judgement, Verdict};

use super::run_verdict::RunVerdict;
use crate::certificate::Certificate;

/// All that the checks of a history or a run found. Its released form is [`Judged`].
pub(super) struct Checked {
    pub(super) model: Model,
    pub(super) verdict: RunVerdict,
    pub(super) certificate: Option<Certificate>,
    pub(super) drawings: Vec<Drawing>,
    pub(super) coverage: BTreeSet<String>,
    pub(super) initial: InitialValues,
}

impl Checked {
    /// Returns the report of the model of a history that stands alone, which is the first.
    pub(super) fn of_model(&self) -> &Report {
        &self.verdict.checks[0]
    }
}

/// The result of checking a run or history.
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
    run_verdict: RunVerdict,
}

impl Analysis {
    pub(super) fn new(checked: Checked, warnings: Vec<String>, readings: Vec<String>) -> Self {
        let Checked { model, verdict, certificate, drawings, coverage, initial } = checked;
        let judgement = verdict.clone().into();
        let judged = Judged { model, judgement, certificate, drawings, coverage, initial };
        Self { judged, warnings, readings, run_verdict: verdict }
    }

    /// Returns the results in the form that can grow.
    #[doc(hidden)]
    pub fn run_verdict(&self) -> &RunVerdict {
        &self.run_verdict
    }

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
