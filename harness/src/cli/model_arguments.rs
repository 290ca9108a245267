//! How a command checks a history file.

use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use checker::Options;
use checker::analysis::{Analysis, Settings};
use checker::models::{Family, Model};
use checker::transactions::Consistency;
use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use clap::{Arg, Args, Command};
use faultline_base::console::err;
use faultline_spec::objects::ObjectFile;

use super::field_arguments::FieldArguments;

/// What a history file does not say itself.
#[derive(Clone, Debug, Args)]
pub(super) struct ModelArguments {
    /// Model of the history (docs/checks.md), or a file that defines a custom object
    /// (docs/objects.md) [default: guessed from the operations]
    #[arg(long, value_name = "MODEL|FILE", value_parser = ChoiceParser)]
    pub(super) model: Option<ModelChoice>,
    /// Consistency model that transactions must satisfy
    /// (docs/checks.md#transactions-and-isolation-levels)
    #[arg(long, value_name = "MODEL", default_value = "strict-serializable")]
    pub(super) consistency: Consistency,
    /// Options of the check (docs/checks.md): '{"negative_balances":true}'
    #[arg(long, value_name = "JSON", default_value = "{}")]
    options: Options,
    /// Initial value of every key, or only of KEY (docs/histories.md); repeatable [default: empty]
    #[arg(long, value_name = "[KEY=]VALUE")]
    initial: Vec<String>,
    #[command(flatten)]
    pub(super) fields: FieldArguments,
}

impl ModelArguments {
    /// Returns the settings of the check, without limits.
    pub(super) fn settings(&self) -> Result<Settings, String> {
        let mut settings = Settings::default();
        (settings.options, settings.fields) = (self.options.clone(), self.fields.map()?);
        for text in &self.initial {
            let added = settings.options.initial.add(text);
            added.map_err(|reason| format!("--initial {text}: {reason}"))?;
        }
        let (model, object) = match &self.model {
            None => (None, None),
            Some(ModelChoice::Known(model)) => (Some(*model), None),
            Some(ModelChoice::File(file)) => {
                let file = ObjectFile::load(file).map_err(|wrong| wrong.to_string())?;
                (Some(Model::Described), Some(Arc::new(file).for_checker()))
            }
        };
        settings.model = model;
        settings.object = object;
        settings.consistency = self.consistency;
        Ok(settings)
    }

    /// Whether any argument is given whose value a run directory defines itself.
    pub(super) fn are_given(&self) -> bool {
        self.model.is_some()
            || !self.options.is_default()
            || !self.initial.is_empty()
            || self.fields.are_given()
    }

    /// Returns why these arguments cannot go with a run directory.
    pub(super) fn contradiction(&self, path: &Path) -> Option<String> {
        if !path.is_dir() || !self.are_given() {
            return None;
        }
        let history = path.join("history.jsonl");
        Some(format!(
            "a run directory defines its own checks: --model, --options and --initial apply \
             to {}",
            history.display()
        ))
    }

    /// Says which of these arguments had no effect, or are missing.
    pub(super) fn advise(&self, checked: &Analysis) {
        for warning in &checked.warnings {
            err!("faultline: warning: {warning}");
        }
        if !checked.initial.is_empty() {
            err!(
                "faultline: objects held values that no operation had written. If they did not \
                 start empty, add {}",
                checked.initial
            );
        }
        let model = checked.model;
        if model.family() != Family::Transactions && self.consistency != Consistency::default() {
            err!("faultline: --consistency is for transactions and has no effect on a {model}");
        }
    }
}

/// A model that the user chose.
#[derive(Clone, Debug)]
pub(super) enum ModelChoice {
    Known(Model),
    /// A file that describes an object.
    File(PathBuf),
}

/// Parses the choice of a model. clap lists the names of all.
#[derive(Clone)]
struct ChoiceParser;

impl TypedValueParser for ChoiceParser {
    type Value = ModelChoice;

    fn parse_ref(
        &self,
        command: &Command,
        argument: Option<&Arg>,
        value: &OsStr,
    ) -> Result<ModelChoice, clap::Error> {
        if Path::new(value).extension().is_some_and(|ending| ending == "yaml" || ending == "yml") {
            return Ok(ModelChoice::File(value.into()));
        }
        let names = PossibleValuesParser::new(Model::all().map(Model::name));
        let model = names.try_map(|name| name.parse()).parse_ref(command, argument, value)?;
        Ok(ModelChoice::Known(model))
    }

    fn possible_values(&self) -> Option<Box<dyn Iterator<Item = PossibleValue> + '_>> {
        Some(Box::new(Model::all().map(|model| PossibleValue::new(model.name()))))
    }
}
