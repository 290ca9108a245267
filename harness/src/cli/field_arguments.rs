//! The names that a history file has for its fields.

use std::path::PathBuf;

use checker::history::{FieldMap, ReadOptions};
use checker::input::InputLimits;
use clap::Args;
use faultline_spec::map_file;

/// Says which field has which meaning.
#[derive(Clone, Debug, Args)]
pub(super) struct FieldArguments {
    /// Name of a field in the history file, such as op=verb or start_ms=t0 (docs/histories.md);
    /// repeatable
    #[arg(long = "field", value_name = "MEANING=NAME")]
    fields: Vec<String>,
    /// YAML file that says what the records of the history mean (docs/histories.md#maps)
    #[arg(long, value_name = "FILE", conflicts_with = "fields")]
    map: Option<PathBuf>,
}

impl FieldArguments {
    pub(super) fn are_given(&self) -> bool {
        !self.fields.is_empty() || self.has_map()
    }

    pub(super) fn has_map(&self) -> bool {
        self.map.is_some()
    }

    pub(super) fn map(&self) -> Result<FieldMap, String> {
        if let Some(path) = &self.map {
            return map_file::load(path).map(FieldMap::from);
        }
        let mut map = FieldMap::default();
        for text in &self.fields {
            map.add(text).map_err(|reason| format!("--field {text}: {reason}"))?;
        }
        Ok(map)
    }

    /// Returns how to read a history within these limits.
    pub(super) fn read_options(&self, limits: InputLimits) -> Result<ReadOptions, String> {
        let mut options = ReadOptions::from(limits);
        options.fields = self.map()?;
        Ok(options)
    }
}
