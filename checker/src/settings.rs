//! The settings of [`analyze`](crate::analyze).

use std::sync::Arc;

use checker_algorithms::linearizability::Limits;
use checker_algorithms::transactions::Consistency;
use checker_base::history::{FieldMap, ReadOptions};
use checker_base::input::InputLimits;
use checker_base::models::Model;
use checker_base::options::Options;
use checker_base::specification::CustomObject;

/// How to check a history. Start with the default, and assign to its fields.
///
/// ```
/// let mut settings = checker::Settings::default();
/// settings.model = Some(checker::Model::Bank);
/// settings.options.total = Some(100);
/// settings.limits.time = std::time::Duration::from_secs(10);
/// ```
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Settings {
    /// The model of a bare history, guessed from its operations if missing. A run names its own.
    pub model: Option<Model>,
    /// The objects of [`Model::Described`], which a run has in a file of its own.
    pub object: Option<Arc<CustomObject>>,
    /// The consistency that transactions must have.
    pub consistency: Consistency,
    /// The options of the checks of a history file. A run directory has its own.
    pub options: Options,
    /// The names that a history file has for fields.
    pub fields: FieldMap,
    /// Limits of time and memory.
    pub limits: Limits,
    /// Limits of the size of what is read.
    pub input_limits: InputLimits,
    /// Whether to make a certificate.
    pub certify: bool,
    /// Whether to run mutation testing. A run that expects a score always does.
    pub measure_power: bool,
}

impl Settings {
    /// Returns how a history file is read.
    pub fn read_options(&self) -> ReadOptions {
        let mut options = ReadOptions::default();
        options.limits = self.input_limits;
        options.fields = self.fields.clone();
        options
    }

    /// Returns the custom object, if `model` is the one that reads it.
    pub(crate) fn object_of(&self, model: Model) -> Option<&CustomObject> {
        if model == Model::Described { self.object.as_deref() } else { None }
    }
}
