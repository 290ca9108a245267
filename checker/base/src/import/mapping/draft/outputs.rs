//! Asks about every output that no rule of its operation reads.

use serde_json::Value;

use super::data::{Data, Places};
use super::document::Draft;
use super::layout::{Group, is_known};
use super::sample::{Field, describe_values, fields, is_empty};
use crate::import::interpretation::fields::Role;

impl Draft {
    /// Adds a question for each such output. A map would drop it, although it may be a refusal.
    pub(super) fn ask_about_outputs(&mut self, groups: &[Group<'_>], data: &Data<'_>) {
        for (places, group) in data.all.iter().zip(groups) {
            for field in fields(&group.responses) {
                // The question about a tie names its fields already.
                let is_settled = self.reads(&group.op, &field) || places.tied.contains(&field);
                let outputs = outputs_in(&field, places, group);
                if is_settled || outputs.is_empty() || self.is_unset(&field, places, &outputs) {
                    continue;
                }
                self.ask(format!(
                    "What does `{field}` ({}) mean for {}? Use it in `result`, `ok`, `fail` or \
                     `mismatch`, or list it under `ignore`",
                    describe_values(&field.distinct(&group.responses)),
                    group.op,
                ));
            }
        }
    }

    /// Whether a rule of an operation reads a field, or a map or list that contains it.
    fn reads(&self, op: &str, field: &Field) -> bool {
        let own = self.used_by.get(op).into_iter().flatten();
        self.used_by_all.iter().chain(own).any(|read| field.is_within(read))
    }

    /// Whether a part of a response only serves another operation. Go writes every field of a
    /// struct, so a put has the `swapped: false` of a cas.
    fn is_unset(&self, field: &Field, places: &Places, outputs: &[&Value]) -> bool {
        let serves_another = field.is_nested() && self.used.contains(field);
        serves_another && is_known(&places.f) && outputs.iter().copied().all(is_empty)
    }
}

/// Lists what the responses say in a field, beyond repeating their requests. The parts of a map are
/// fields of their own, whereas a list counts as a whole.
fn outputs_in<'a>(field: &Field, places: &Places, group: &Group<'a>) -> Vec<&'a Value> {
    if field.is_element() {
        return Vec::new();
    }
    let mut outputs = Vec::new();
    for (request, response) in group.requests.iter().zip(&group.responses) {
        let value = field.of(response);
        // With a record for each, the response may have its output in the field of the input.
        let replaces_input = field.role() == Some(Role::Input) && value != field.of(request);
        let is_blank = value.is_null() || value.is_object() || *value == "";
        let is_echo = places.argument.as_ref().is_some_and(|it| it.of(request) == value);
        if (field.is_output() || replaces_input) && !is_blank && !is_echo {
            outputs.push(value);
        }
    }
    outputs
}
