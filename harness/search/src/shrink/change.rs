//! Says in words what a smaller workload lacks.

use serde_json::Value;

/// The most differences that are named.
const NAMED_MAX: usize = 3;

/// Returns the differences between two workload files: "`clients.count` 3 instead of 6".
pub(super) fn change(before: &Value, after: &Value) -> String {
    let mut found = Vec::new();
    compare("", before, after, &mut found);
    let more = found.len().saturating_sub(NAMED_MAX);
    found.truncate(NAMED_MAX);
    let more = if more > 0 { format!(" and {more} more") } else { String::new() };
    found.join(", ") + &more
}

fn compare(path: &str, before: &Value, after: &Value, found: &mut Vec<String>) {
    let below = |key: &str| if path.is_empty() { key.into() } else { format!("{path}.{key}") };
    match (before, after) {
        (before, after) if before == after => {}
        (Value::Object(before), Value::Object(after)) => {
            for (key, value) in before {
                match after.get(key) {
                    Some(other) => compare(&below(key), value, other, found),
                    None => found.push(format!("without `{}`", below(key))),
                }
            }
        }
        (Value::Array(before), Value::Array(after)) if before.len() == after.len() => {
            for (place, (value, other)) in before.iter().zip(after).enumerate() {
                compare(&below(&place.to_string()), value, other, found);
            }
        }
        (Value::Array(before), Value::Array(after)) if after.len() > before.len() => {
            found.push(format!("{} other `{path}`", after.len()));
        }
        (Value::Array(before), Value::Array(after)) => {
            found.push(format!("{} of {} `{path}`", after.len(), before.len()));
        }
        (Value::Array(_), _) => found.push(format!("no `{path}`")),
        (before, after) => found.push(format!("`{path}` {after} instead of {before}")),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn each_difference_is_named_with_its_key() {
        let before = json!({ "clients": { "count": 6, "routing": "any" }, "faults": [1, 2, 3, 4] });
        let description = |after| change(&before, &after);
        let after = json!({ "clients": { "count": 3 }, "faults": [1, 2] });
        assert_eq!(
            description(after),
            "`clients.count` 3 instead of 6, without `clients.routing`, 2 of 4 `faults`"
        );
        let after = json!({ "clients": { "count": 6, "routing": "any" }, "faults": "none" });
        assert_eq!(description(after), "no `faults`");
    }
}
