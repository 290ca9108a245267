//! Describes what differs between two responses.

use std::collections::BTreeMap;

use faultline_base::sanitize::secrets::looks_secret;
use serde_json::Value;

use crate::Scope;

/// The fields of a response by their paths. A line of text is a field without a value.
type Fields = BTreeMap<String, Option<Value>>;

/// Follows a series of responses.
#[derive(Debug, Default)]
pub struct Changes(Fields);

impl Changes {
    /// Returns a line for each field that differs from the response before.
    pub fn to(&mut self, response: &Scope) -> Vec<String> {
        let before = std::mem::replace(&mut self.0, fields(response));
        changes(&before, &self.0)
    }
}

fn fields(response: &Scope) -> Fields {
    let mut fields = Fields::new();
    let text = response.text("text").or_else(|| response.text("output")).unwrap_or_default();
    match serde_json::from_str(text) {
        Ok(body @ (Value::Object(_) | Value::Array(_))) => {
            flatten("body".into(), body, &mut fields)
        }
        _ => fields.extend(text.lines().map(|line| (line.trim().into(), None))),
    }
    for name in ["status", "exit"] {
        fields.extend(response.value(name).map(|code| (name.into(), Some(code))));
    }
    fields
}

fn flatten(path: String, value: Value, fields: &mut Fields) {
    match value {
        Value::Object(all) => {
            all.into_iter().for_each(|(name, it)| flatten(format!("{path}.{name}"), it, fields))
        }
        Value::Array(all) => {
            (0..).zip(all).for_each(|(index, it)| flatten(format!("{path}[{index}]"), it, fields))
        }
        value => drop(fields.insert(path, Some(value))),
    }
}

fn changes(before: &Fields, now: &Fields) -> Vec<String> {
    let changed = now.iter().filter(|(path, value)| before.get(*path) != Some(value));
    let changed = changed.map(|(path, value)| match (before.get(path), value) {
        (_, None) => path.clone(),
        (old, Some(new))
            if old.into_iter().flatten().chain([new]).any(|it| is_secret(path, it)) =>
        {
            format!("{path} has a new value")
        }
        // The word keeps it from being folded with the increases.
        (Some(Some(old)), Some(new)) if new.is_number() && new.as_f64() < old.as_f64() => {
            format!("{path}: {old} -> {new} (decreased)")
        }
        (Some(Some(old)), Some(new)) => format!("{path}: {old} -> {new}"),
        (_, Some(new)) => format!("{path}: {new}"),
    });
    let gone = before.iter().filter(|(path, value)| value.is_some() && !now.contains_key(*path));
    changed.chain(gone.map(|(path, _)| format!("{path} is gone"))).collect()
}

/// A status may include the configuration of its node.
fn is_secret(path: &str, value: &Value) -> bool {
    value.as_str().is_some_and(|text| looks_secret(path, text))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn between(responses: [&str; 2]) -> Vec<String> {
        let [before, now] = responses.map(|text| fields(&Scope::default().with("text", text)));
        changes(&before, &now)
    }

    #[test]
    fn only_what_changed_is_logged() {
        let secrets = [r#"{"db":{"password":"old-made-up"}}"#, r#"{"db":{"password":null}}"#];
        assert_eq!(between(secrets), ["body.db.password has a new value"]);
        let json = [r#"{"id":1,"log":[9],"term":2,"vote":3}"#, r#"{"id":1,"log":[7],"term":3}"#];
        assert_eq!(
            between(json),
            ["body.log[0]: 9 -> 7 (decreased)", "body.term: 2 -> 3", "body.vote is gone"]
        );
        assert_eq!(
            between(["Term: 2\nRole: leader", "Term: 2\nRole: follower"]),
            ["Role: follower"]
        );
    }
}
