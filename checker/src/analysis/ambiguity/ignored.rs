//! Collects the fields and parts of responses that no model read.

use checker_base::history::{OUTPUT, Rows, Shape, ValueId, field_name};
use checker_base::import::mapping::{is_note, unused_fields};
use checker_base::import::{Part, Parts};
use checker_base::models::Model;
use rustc_hash::FxHashMap;

use super::{Case, Kind};
use crate::prepare::uses_field;

/// Lists the parts that the inference or the map has ignored.
pub(super) fn parts(case: &Case<'_>) -> Vec<Part> {
    if !case.history.origin.is_inferred {
        return unused_fields(case.history);
    }
    let mut parts = Parts::default();
    let mut ignored = FxHashMap::default();
    for (place, field, value) in case.history.field_entries() {
        let is_ignored = *ignored.entry(field).or_insert_with(|| {
            let name = field_name(&case.values().words(field));
            name != OUTPUT && name != "final" && !uses_field(case.model, &name)
        });
        if is_ignored {
            parts.add(case.values(), &[field], place, value);
        }
    }
    let reads_whole_responses = matches!(case.model, Model::Lease | Model::Described);
    if let Some(rows) = case.rows
        && !reads_whole_responses
    {
        add_responses_and_requests(case, rows, &mut parts);
    }
    named(case, parts)
}

/// Lists the parts of the responses of plain updates, also where they repeat the argument, and
/// their other fields.
pub(super) fn of_updates(case: &Case<'_>) -> Vec<Part> {
    let history = case.history;
    let values = case.values();
    let mut parts = Parts::default();
    for op in case.successes(Kind::Update) {
        let response = history.recorded()[op.place].response;
        let output = case.rows.map_or(response, |rows| rows.all[op.place].output);
        parts.add(values, &[ValueId::NIL], op.place, output);
    }
    for (place, field, value) in history.field_entries() {
        let Some(name) = values.as_text(field) else { continue };
        if case.op(place).kind == Kind::Update && name != OUTPUT && !is_note(name) {
            parts.add(values, &[field], place, value);
        }
    }
    named(case, parts)
}

/// Adds the responses and requests that the model did not get as a whole.
fn add_responses_and_requests(case: &Case<'_>, rows: &Rows, parts: &mut Parts) {
    let values = case.values();
    let numbers = rows.all.iter().filter_map(|row| values.as_integer(row.output));
    // Numbers that start at 1 and never rise may say whether the lock was granted.
    let are_flags = || numbers.clone().next() == Some(1) && numbers.clone().max() == Some(1);
    let has_tokens = case.model == Model::Lock && !are_flags();
    for (op, row) in case.ops_with_rows() {
        let response = case.history.recorded()[op.place].response;
        let is_token = has_tokens && matches!(values.as_integer(row.output), Some(0..));
        let is_ignored = if op.kind == Kind::Read {
            // The reader has unwrapped the result, and dropped the fields beside it.
            response != row.output
        } else if is_token {
            false
        } else {
            response == ValueId::NIL || op.name == "acquire"
        };
        if is_ignored {
            parts.add(values, &[ValueId::NIL], op.place, row.output);
        }
        // A request without key and value, such as `{"group":1}`, was not split into fields.
        let is_unsplit = rows.layout.is_nested && matches!(values.shape(row.input), Shape::Map(_));
        let needs_no_value = || op.kind == Kind::Read || case.implies_value(op);
        if is_unsplit && needs_no_value() {
            parts.add(values, &[], op.place, row.input);
        }
    }
}

/// Gives the parts the names that they have in the file.
fn named(case: &Case<'_>, parts: Parts) -> Vec<Part> {
    let output = case.rows.and_then(|rows| rows.layout.output.as_deref()).unwrap_or("output");
    parts.finish(case.values(), output)
}
