//! The options and the result of [`judge`](super::judge).

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::certificate::Certificate;
use crate::input::InputLimits;
use crate::linearizability::Limits;
use crate::models::{InitialValues, Model};
use crate::properties;
use crate::specification::DescribedObject;
use crate::transactions::{Consistency, Drawing};
use crate::verdict::Judgement;

/// Settings of the checker that are not part of the recording.
#[derive(Clone, Debug, Default)]
pub struct JudgeOptions {
    /// The model of a bare history, guessed from its operations if missing. A run names its own.
    pub model: Option<Model>,
    /// The objects of [`Model::Described`], which a run has in a file of its own.
    pub object: Option<Arc<DescribedObject>>,
    /// The consistency that transactions must have.
    pub consistency: Consistency,
    /// The options of the checks of a bare history.
    pub options: properties::Options,
    /// Limits of time and memory.
    pub limits: Limits,
    /// Limits of the size of what is read.
    pub input_limits: InputLimits,
    /// Whether to make a certificate.
    pub certify: bool,
    /// Whether to measure what the recording would have shown ([`crate::power`]). A run that must
    /// notice certain mistakes is always measured.
    pub measure_power: bool,
}

/// The name of [`JudgeOptions`] in commit aaf388e.
#[deprecated(note = "renamed to `JudgeOptions`")]
pub type Question = JudgeOptions;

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
