//! Combines two simplifications of one workload, as a version control system merges two edits.
//!
//! For example, one run shows that the pause is not needed, and another that the partition is not.
//! The next one lacks both, which saves a round of runs for each further change.

use serde_json::{Map, Value};

use super::faults::{has_faults, tidy};

/// Returns `base` with the changes of `one` and of `other`. Where both change a value, a removal
/// wins, and otherwise `one`. None if no fault would be left in a sequence, or if a list cannot be
/// matched with `base`.
pub(super) fn merge(base: &Value, one: &Value, other: &Value) -> Option<Value> {
    if one == base {
        return Some(other.clone());
    }
    if other == base {
        return Some(one.clone());
    }
    match (base, one, other) {
        (Value::Object(base), Value::Object(one), Value::Object(other)) => {
            merge_fields(base, one, other)
        }
        (Value::Array(base), Value::Array(one), Value::Array(other)) => {
            merge_items(base, one, other)
        }
        _ => Some(one.clone()),
    }
}

fn merge_fields(
    base: &Map<String, Value>,
    one: &Map<String, Value>,
    other: &Map<String, Value>,
) -> Option<Value> {
    let mut fields = Map::new();
    for (key, own) in one {
        let mut merged = match (base.get(key), other.get(key)) {
            (Some(base), Some(other)) => merge(base, own, other)?,
            // `other` has removed it.
            (Some(_), None) => continue,
            // `one` has added it.
            (None, _) => own.clone(),
        };
        // Together, two removals can leave a heal or a name that no fault needs.
        if key == "sequence" {
            merged = tidy_steps(merged)?;
        }
        fields.insert(key.clone(), merged);
    }
    Some(Value::Object(fields))
}

/// Keeps the items that neither side has removed.
fn merge_items(base: &[Value], one: &[Value], other: &[Value]) -> Option<Value> {
    let one = aligned(base, one)?;
    let other = aligned(base, other)?;
    let mut items = Vec::new();
    for (place, base) in base.iter().enumerate() {
        if let Some(one) = one[place]
            && let Some(other) = other[place]
        {
            items.push(merge(base, one, other)?);
        }
    }
    Some(Value::Array(items))
}

fn tidy_steps(steps: Value) -> Option<Value> {
    let Value::Array(steps) = steps else { return None };
    if !steps.iter().any(has_faults) {
        return None;
    }
    Some(tidy(steps).into())
}

/// Returns the counterpart in `changed` of each item of `base`: `[a, b, c]` and `[a, c]` give
/// `[Some(a), None, Some(c)]`. Lists of equal length match by position. A shorter list matches only
/// if its remaining items are unchanged.
fn aligned<'a>(base: &[Value], changed: &'a [Value]) -> Option<Vec<Option<&'a Value>>> {
    if base.len() == changed.len() {
        return Some(changed.iter().map(Some).collect());
    }
    let mut left = changed.iter().peekable();
    let items = base.iter().map(|item| left.next_if(|it| *it == item)).collect();
    let matched_all = left.peek().is_none();
    matched_all.then_some(items)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn both_changes_are_kept_and_unused_steps_removed() {
        let [name, kill, pause, cut] = [
            json!({ "name": { "a": "leader" } }),
            json!({ "inject": [{ "kill": { "node": "$a" } }] }),
            json!({ "inject": [{ "pause": { "node": "$a" } }] }),
            json!({ "inject": [{ "power_loss": { "node": "all" } }] }),
        ];
        let file = |count: u32, steps: &[&Value]| json!({ "clients": { "count": count }, "faults": [{ "sequence": steps }] });
        let base = file(6, &[&name, &kill, &pause, &cut]);
        let one = file(3, &[&name, &pause, &cut]);
        let other = file(6, &[&name, &kill, &cut]);
        assert_eq!(merge(&base, &one, &other), Some(file(3, &[&cut])));
        assert_eq!(merge(&base, &file(6, &[&cut]), &file(6, &[&name, &kill])), None);
    }
}
