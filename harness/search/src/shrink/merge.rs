//! Combines two simplifications of one workload, as a version control system merges two edits.
//!
//! For example, one run shows that the pause is not needed, and another that the partition is not.
//! The next one lacks both, which saves a round of runs for each further change.

use serde_json::Value;

use super::faults::{has_faults, tidy};

/// Returns `base` with the changes of `one` and of `other`. Where both change a value, a removal
/// wins, and otherwise `one`. None if no fault would be left in a sequence, or if a list cannot be
/// matched with `base`.
pub(super) fn merge(base: &Value, one: &Value, other: &Value) -> Option<Value> {
    match (base, one, other) {
        _ if one == base => Some(other.clone()),
        _ if other == base => Some(one.clone()),
        (Value::Object(base), Value::Object(one), Value::Object(other)) => {
            let kept =
                one.iter().filter(|(key, _)| other.contains_key(*key) || !base.contains_key(*key));
            let field = |(key, own): (&String, &Value)| {
                let both = base.get(key).zip(other.get(key));
                let merged =
                    both.map_or_else(|| Some(own.clone()), |(base, it)| merge(base, own, it))?;
                Some((key.clone(), if key == "sequence" { tidy_steps(merged)? } else { merged }))
            };
            kept.map(field).collect::<Option<_>>().map(Value::Object)
        }
        (Value::Array(base), Value::Array(one), Value::Array(other)) => {
            let items = base.iter().zip(aligned(base, one)?).zip(aligned(base, other)?);
            let kept = items.filter_map(|((base, one), other)| Some((base, one?, other?)));
            kept.map(|(base, one, other)| merge(base, one, other)).collect()
        }
        _ => Some(one.clone()),
    }
}

fn tidy_steps(steps: Value) -> Option<Value> {
    let Value::Array(steps) = steps else { return None };
    steps.iter().any(has_faults).then(|| tidy(steps).into())
}

/// Returns what has become of each item of `base` in a list that has changed some, or lacks some.
fn aligned<'a>(base: &[Value], changed: &'a [Value]) -> Option<Vec<Option<&'a Value>>> {
    if base.len() == changed.len() {
        return Some(changed.iter().map(Some).collect());
    }
    let mut left = changed.iter().peekable();
    let items = base.iter().map(|item| left.next_if(|it| *it == item)).collect();
    left.peek().is_none().then_some(items)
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
        let (one, other) = (file(3, &[&name, &pause, &cut]), file(6, &[&name, &kill, &cut]));
        assert_eq!(merge(&base, &one, &other), Some(file(3, &[&cut])));
        assert_eq!(merge(&base, &file(6, &[&cut]), &file(6, &[&name, &kill])), None);
    }
}
