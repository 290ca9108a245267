//! The results to try for an operation whose result is unknown and becomes a part of the state.

use std::collections::HashSet;

use serde_json::Value;

use crate::template::plain;

/// The most parts of the state that are tried.
const PARTS_MAX: usize = 32;

/// Returns null, the values of the history, the parts of the state, and the neighbours of all whole
/// numbers among them: a server often takes an element, or counts on.
pub(super) fn guesses(state: &Value, of_history: &[Value]) -> Vec<Value> {
    let mut parts = vec![state];
    for next in 0..PARTS_MAX {
        match parts.get(next) {
            Some(Value::Array(items)) => parts.extend(items),
            Some(Value::Object(fields)) => parts.extend(fields.values()),
            _ => {}
        }
    }
    let parts = parts.into_iter().take(PARTS_MAX).filter(|part| !part.is_object()).cloned();
    let values = of_history.iter().cloned().map(plain).chain(parts).flat_map(with_neighbours);
    let mut distinct = HashSet::new();
    values.chain([Value::Null]).filter(|value| distinct.insert(value.clone())).collect()
}

fn with_neighbours(value: Value) -> impl Iterator<Item = Value> {
    let neighbours = [1, -1].map(|step| value.as_i64()?.checked_add(step));
    std::iter::once(value).chain(neighbours.into_iter().flatten().map(Value::from))
}
