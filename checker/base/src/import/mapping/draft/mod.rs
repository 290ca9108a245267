//! Drafts a map from a history.
//!
//! Fields and statuses mean what they mean to the reader (`fields.rs`, `status.rs`). Where names
//! say nothing, the values decide: the result of reads is the field with the values of writes. What
//! neither shows becomes a question under `undecided`, and a map with that key is rejected.

mod data;
mod document;
mod layout;
mod outcomes;
mod outputs;
mod sample;

use std::path::Path;

use self::data::Data;
pub use self::document::Draft;
use self::sample::{RECORDS_MAX, Sample, describe_values};
use crate::escape::escaped;
use crate::history::field_name;
use crate::history::read::error::Error;
use crate::history::read::options::field_map::FieldMap;
use crate::import::formats::form::Form;
use crate::import::formats::open;
use crate::input::InputLimits;

/// Tells the user how to get a draft.
pub const DRAFT_HINT: &str = "to say what the records mean, run `faultline check HISTORY \
                              --draft-map > map.yaml`, edit that file, and add `--map map.yaml`";

/// How much of the first record the header comment shows.
const EXAMPLE_CHARS_MAX: usize = 600;

/// Whether a regular file is JSON or CSV in no native format.
pub fn may_need_map(path: &Path, limits: &InputLimits) -> bool {
    let form = || open::file(path, limits, &FieldMap::default()).map(|(form, _)| form);
    path.is_file() && matches!(form(), Ok(None | Some(Form::Objects | Form::Table(_))))
}

impl Draft {
    /// Drafts a map, which passes on each field whose name `is_model_field` accepts.
    pub fn of(
        path: &Path,
        limits: &InputLimits,
        is_model_field: &dyn Fn(&str) -> bool,
    ) -> Result<Self, Error> {
        let sample = Sample::read(path, limits)?;
        let example =
            escaped(&sample.records[0].to_string()).chars().take(EXAMPLE_CHARS_MAX).collect();
        let mut draft = Self { example, ..Self::default() };
        draft.rules.extend(sample.wrapper.as_ref().map(|list| ("records", list.to_string())));

        // Each step chooses among the fields that the earlier steps have left unused.
        let groups = draft.add_layout(&sample.records);
        let data = Data::of(&groups, &draft.used);
        draft.add_data(&groups, &data);
        draft.add_outcomes(&groups, &data);
        draft.move_common_rules_up();
        draft.add_other_fields(&sample, is_model_field);
        draft.ask_about_outputs(&groups, &data);
        if sample.records.len() == RECORDS_MAX {
            draft.comments.push(format!("Only the first {RECORDS_MAX} records were examined."));
        }
        Ok(draft)
    }

    /// Passes on the unused fields that a model knows, and lists the others in comments.
    fn add_other_fields(&mut self, sample: &Sample, is_model_field: &dyn Fn(&str) -> bool) {
        let records = Vec::from_iter(&sample.records);
        let mut unused = Vec::new();
        for field in sample::fields(&records) {
            let values = field.distinct(&records);
            let is_listed = self.used.iter().chain(&unused).any(|it| it.overlaps(&field));
            // The fields inside a map are listed one by one.
            let is_map = values.iter().any(|it| it.is_object());
            if is_listed || is_map {
                continue;
            }
            let name = field_name(field.name());
            if is_model_field(&name) {
                let expression = self.read(&field);
                self.fields.insert(name, format!("{expression} | default(none)"));
            } else {
                self.comments.push(format!("Unused: {field} ({})", describe_values(&values)));
                unused.push(field);
            }
        }
    }
}
