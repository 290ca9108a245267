//! The stored files have the form that their schemas in `docs/schema/` describe.
//!
//! A schema allows further fields, for later versions. So a validator would miss what matters most
//! here, a field that is written but not described, and this file has a stricter one.

use serde_json::{Value, json};
use test_support::{Place, RELEASES, check, repository, samples_of};

#[test]
fn files_of_a_new_run_fit_their_schemas() {
    let place = Place::new();
    let workload = repository("harness/tests/samples/releases/inputs/small.yaml");
    let campaign = ["campaign", &workload, "--simulate", "--seeds=1..4", "--out=new"];
    check(&place, &[&campaign[..], &["--plant=ack-before-commit"]].concat(), 1, &[]);
    assert_fit(&place, "new/campaign.json", &schema("campaign-result"));
    assert_fit(&place, "new/**/verdict.json", &schema("verdict"));
    assert_fit(&place, "new/**/run.json", &schema("run"));
    assert_fit(&place, "new/**/history.jsonl", &schema("history"));
}

#[test]
fn runs_of_the_last_release_fit_the_schemas() {
    let place = samples_of(RELEASES[RELEASES.len() - 1]);
    for (pattern, name) in
        [("**/verdict.json", "verdict"), ("**/run.json", "run"), ("**/history.jsonl", "history")]
    {
        let mut schema = schema(name);
        require_nothing(&mut schema);
        assert_fit(&place, pattern, &schema);
    }
}

#[test]
fn comparisons_with_earlier_nights_fit_their_schemas() {
    let release = RELEASES[RELEASES.len() - 1];
    let place = samples_of(release);
    for (result, kind) in [("campaign", "campaign"), ("store", "search")] {
        let result = format!("{release}/{result}");
        check(&place, &["merge", &result, "--out", kind, "--earlier", release], 1, &[]);
        let file = format!("{kind}/{kind}.json");
        assert!(place.read(&file).contains("\"all_runs\""), "{file} compares nothing");
        assert_fit(&place, &file, &schema(&format!("{kind}-result")));
    }
}

#[test]
fn wrong_missing_and_undescribed_fields_do_not_fit() {
    let schema = schema("history");
    let line =
        json!({ "index": 0, "time": 0, "process": 1, "type": "ok", "f": "read", "value": 1 });
    assert_eq!(fit(&line, &schema, &schema), Ok(()));
    for (key, value) in [("time", json!("now")), ("type", json!("done")), ("new", json!(1))] {
        let mut wrong = line.clone();
        wrong[key] = value;
        assert!(fit(&wrong, &schema, &schema).unwrap_err().contains(key));
    }
    assert!(fit(&json!({}), &schema, &schema).unwrap_err().contains("lacks"));
}

/// Asserts that there are such files, and that each JSON value in them fits a schema.
fn assert_fit(place: &Place, pattern: &str, schema: &Value) {
    let files = glob::glob(place.path().join(pattern).to_str().unwrap()).unwrap();
    let files = Vec::from_iter(files.map(Result::unwrap));
    assert!(!files.is_empty(), "no {pattern}");
    for file in files {
        let text = std::fs::read_to_string(&file).unwrap();
        for value in serde_json::Deserializer::from_str(&text).into_iter() {
            assert_eq!(fit(&value.unwrap(), schema, schema), Ok(()), "{}", file.display());
        }
    }
}

fn schema(name: &str) -> Value {
    let text = std::fs::read_to_string(repository(&format!("docs/schema/{name}.json")));
    serde_json::from_str(&text.unwrap()).unwrap()
}

/// An older file lacks the fields that were added since.
fn require_nothing(part: &mut Value) {
    if let Value::Object(fields) = part {
        fields.remove("required");
        fields.values_mut().for_each(require_nothing);
    }
}

/// Compares a value with a part of a schema. The error begins with the path of the difference.
fn fit(value: &Value, part: &Value, schema: &Value) -> Result<(), String> {
    if let Some(reference) = part["$ref"].as_str() {
        return fit(value, schema.pointer(&reference[1..]).unwrap(), schema);
    }
    // The generator uses `allOf` only around a single reference.
    if let Some(forms) = ["allOf", "anyOf", "oneOf"].iter().find_map(|key| part[key].as_array()) {
        return forms.iter().map(|form| fit(value, form, schema)).reduce(|a, b| b.or(a)).unwrap();
    }
    let values = part.get("const").or_else(|| part.get("enum"));
    if !has_type(value, part) || values.is_some_and(|values| !list(values).contains(value)) {
        return Err(format!(": {value} is no {part}"));
    }
    match value {
        _ if part.get("type").is_none() => Ok(()),
        Value::Array(items) => items.iter().try_for_each(|item| fit(item, &part["items"], schema)),
        Value::Object(_) => fit_fields(value, part, schema),
        _ => Ok(()),
    }
}

fn fit_fields(object: &Value, part: &Value, schema: &Value) -> Result<(), String> {
    let mut required = list(&part["required"]).iter().filter_map(Value::as_str);
    if let Some(key) = required.find(|key| object.get(key).is_none()) {
        return Err(format!(": lacks {key}"));
    }
    for (key, value) in object.as_object().unwrap() {
        let by_pattern = part["patternProperties"].as_object().and_then(|it| it.values().next());
        let other = by_pattern.or_else(|| part.get("additionalProperties"));
        let field = part["properties"].get(key).or(other);
        let field = field.ok_or_else(|| format!(".{key}: is not described"))?;
        fit(value, field, schema).map_err(|error| format!(".{key}{error}"))?;
    }
    Ok(())
}

fn has_type(value: &Value, part: &Value) -> bool {
    list(&part["type"]).iter().any(|name| match name.as_str() {
        Some("null") => value.is_null(),
        Some("boolean") => value.is_boolean(),
        Some("integer") => value.is_i64() || value.is_u64(),
        Some("number") => value.is_number(),
        Some("string") => value.is_string(),
        Some("array") => value.is_array(),
        Some("object") => value.is_object(),
        _ => true,
    })
}

/// Returns the items of a list, or else the value alone.
fn list(value: &Value) -> &[Value] {
    value.as_array().map_or_else(|| std::slice::from_ref(value), Vec::as_slice)
}
