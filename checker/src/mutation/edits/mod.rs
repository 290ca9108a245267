//! Mutants in which one response is changed, or the few that show one entry or message.
//!
//! The conformance suite applies the same edits to the histories of its reference servers, and
//! compares the verdicts with those of its oracles.

mod delivery;
mod lease;
mod responses;
mod stream;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use checker_base::history::{History, NEVER, OtherEnd, Outcome};
use checker_base::models::Model;
use serde_json::Value;

use super::spread::spread;
use crate::prepare;

/// Another completion for an operation.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Edit {
    /// The index of the operation.
    pub operation: usize,
    /// The response with which it ends *ok*. Without one it fails with the error `mismatch`.
    pub response: Option<Value>,
}

/// Returns at most `count` mutants of each kind that fits the model, with the name of the kind.
pub fn mutants(history: &History, model: Model, count: usize) -> Vec<(&'static str, Vec<Edit>)> {
    let Ok(history) = prepare::named(history, model) else { return Vec::new() };
    let of_kind = |kind: &'static Kind| (kind.mutants)(&history, count).map(|e| (kind.name, e));
    of_model(model).flat_map(of_kind).collect()
}

/// A kind of mutant.
pub(super) struct Kind {
    pub(super) name: &'static str,
    pub(super) model: Model,
    /// A history needs one of these operations, if there are any.
    pub(super) operations: &'static [&'static str],
    /// Whether only the end of a history can show it.
    pub(super) needs_end: bool,
    /// Makes at most so many mutants, spread over the history.
    pub(super) mutants: fn(&History, usize) -> Mutants<'_>,
    pub(super) description: &'static str,
    pub(super) advice: &'static str,
}

type Mutants<'a> = Box<dyn Iterator<Item = Vec<Edit>> + Send + 'a>;

/// Every kind, in the order of reports.
pub(super) static KINDS: [Kind; 12] = [
    stream::LOST,
    stream::SKIPPED,
    stream::DUPLICATED,
    stream::REORDERED,
    stream::INVENTED,
    delivery::LOST,
    delivery::DUPLICATED,
    delivery::INVENTED,
    lease::GRANT_WHILE_HELD,
    lease::REUSED_TOKEN,
    responses::STALE,
    responses::CHANGED,
];

/// Lists the kinds for a model.
pub(super) fn of_model(model: Model) -> impl Iterator<Item = &'static Kind> {
    KINDS.iter().filter(move |kind| kind.model == model)
}

/// Returns the mutant, or the part of it that its check needs.
pub(super) fn apply(history: &History, model: Model, edits: &[Edit]) -> History {
    if let (Model::Described, [Edit { operation, response: Some(response) }]) = (model, edits) {
        return of_one_key(history, *operation, response);
    }
    let edits: BTreeMap<_, _> = edits.iter().map(|edit| (edit.operation, &edit.response)).collect();
    history.with_ends(|values, place, _| match edits.get(&place)? {
        Some(response) => Some((values.of(response), Outcome::Ok)),
        None => Some((history.recorded()[place].argument, Outcome::Fail)),
    })
}

/// Changes one response, and leaves out the other keys, whose search would be the same again.
fn of_one_key(history: &History, place: usize, response: &Value) -> History {
    let operations = history.operations();
    let changed = &operations[place];
    let places = (0..).zip(operations).filter(|(_, operation)| operation.key == changed.key);
    let places: Vec<_> = places.map(|(place, _)| place).collect();
    let value = response.clone();
    let completed = changed.completed;
    let end = OtherEnd { value, outcome: Outcome::Ok, completed };
    history.excerpt(&places, NEVER - 1, &BTreeMap::from([(place as u32, end)]))
}

/// Makes mutants at no more than `count` of the places.
fn at_places<'a, T: Copy + Send + 'a>(
    places: &[T],
    count: usize,
    mutant: impl FnMut(T) -> Vec<Edit> + Send + 'a,
) -> Mutants<'a> {
    Box::new(spread(places, count).into_iter().map(mutant))
}

/// Returns the mutant in which one operation has this response.
fn responds(operation: usize, response: Value) -> Vec<Edit> {
    vec![Edit { operation, response: Some(response) }]
}

/// Lists the indexes of the operations that ended *ok*, in the order of their completions.
fn successes(history: &History) -> Vec<usize> {
    let operations = history.operations();
    let is_ok = |place: &usize| operations[*place].outcome == Outcome::Ok;
    let mut places: Vec<_> = (0..operations.len()).filter(is_ok).collect();
    places.sort_unstable_by_key(|place| operations[*place].completed);
    places
}

/// Returns a value of the same form that no client is likely to have used.
fn invented(value: Value) -> Value {
    const FAR: i64 = 1_000_000_007;
    match value {
        Value::Array(list) if !list.is_empty() => list.into_iter().map(invented).collect(),
        Value::Object(fields) if !fields.is_empty() => {
            fields.into_iter().map(|(name, field)| (name, invented(field))).collect()
        }
        Value::String(text) => format!("invented{text}").into(),
        other => other.as_i64().unwrap_or_default().wrapping_add(FAR).into(),
    }
}
