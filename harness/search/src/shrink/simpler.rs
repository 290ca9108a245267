//! Generates simpler variants of a workload file.
//!
//! This module knows the structure of the file, but not what a fault means, so a new kind of fault
//! needs no change here. The parser rejects the variants that make no sense.

use std::time::Duration;

use faultline_spec::workload::units::{Time, Window};
use faultline_spec::workload::{Part, Target, When, Workload, duration_words};
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::faults::{fewer_faults, is_storm};

/// Keys whose numbers are sizes: smaller is simpler. Of others, such as the fraction of lost
/// packets, that is not known.
const SIZES: [&str; 12] = [
    "at", "count", "duration", "every", "for", "keys", "members", "nodes", "rate", "rest", "times",
    "wait",
];
/// Keys whose defaults may be larger or vaguer than the value that they would replace.
const NEVER_LEFT_OUT: [&str; 3] = ["keys", "node", "nodes"];
/// Targets that depend on chance, or name several nodes.
const VAGUE_TARGETS: [&str; 7] =
    ["any", "all", "candidate", "follower", "followers", "majority", "minority"];
/// How long clients go on after the last fault.
const AFTERMATH: Duration = Duration::from_secs(1);
/// Times are multiples of this.
const ROUND_MS: u64 = 100;

/// Returns workload files with fewer faults. What saves most comes first.
pub(super) fn with_fewer_faults(file: &Value) -> Vec<Value> {
    let Some(rules) = file["faults"].as_array() else { return Vec::new() };
    let mut fewer = vec![Value::from("none")];
    fewer.extend(with_shorter_storms(rules).map(Value::from));
    fewer.extend(fewer_faults(rules).into_iter().map(Value::from));
    // Faults can depend on each other in pairs, so that none can be left out alone.
    if rules.len() > 2 {
        fewer.extend(rules.iter().map(|rule| json!([rule])));
    }

    let with = |faults| {
        let mut file = file.clone();
        file["faults"] = faults;
        file
    };
    fewer.into_iter().map(with).collect()
}

/// Returns the rules with storms of half their length, if there are any. A rule that would then
/// never fire is left out.
fn with_shorter_storms(rules: &[Value]) -> Option<Vec<Value>> {
    let shorter = Vec::from_iter(rules.iter().filter_map(halved));
    (shorter != rules && !shorter.is_empty()).then_some(shorter)
}

fn halved(rule: &Value) -> Option<Value> {
    let mut rule = rule.clone();
    if is_storm(&rule) {
        let Window(during) = Window::deserialize(&rule["during"]).ok()?;
        let Time(period) = Time::deserialize(&rule["every"]).ok()?;
        let [start, end] = [during.start, during.end].map(|it| it.as_millis() as u64 / 2);
        let [start, end] = [start, end].map(Duration::from_millis);
        if start + period > end {
            return None;
        }
        rule["during"] = format!("{}..{}", duration_words(start), duration_words(end)).into();
    }
    Some(rule)
}

/// Returns workload files that lack one other thing, or have less of it. Not all of them are valid.
pub(super) fn with_less_detail(file: &Value, workload: &Workload) -> Vec<Value> {
    let mut files = [without_idle_time(file, workload), simpler_values(file)].concat();
    // A suite without one of its words or rules would fail for another reason.
    files.retain(|it| workload.workload.suite().is_none() || it["workload"] == file["workload"]);
    // The word `none` is the one form of a workload without faults.
    files.retain(|file| !file["faults"].is_null() && file["faults"] != json!([]));
    files
}

/// Returns the file without the time after the last fault, and without that before the first.
fn without_idle_time(file: &Value, workload: &Workload) -> Vec<Value> {
    let times = workload.faults.iter().map(|rule| match rule.when {
        When::At(at) => Some((at, at + rule.length())),
        _ => None,
    });
    let Some(times) = times.collect::<Option<Vec<_>>>().filter(|times| !times.is_empty()) else {
        return Vec::new();
    };

    let end = times.iter().map(|(_, end)| *end).max().unwrap_or_default() + AFTERMATH;
    let mut files = Vec::new();
    if end < workload.duration {
        let mut file = file.clone();
        file["duration"] = duration_words(end).into();
        files.push(file);
    }

    let begin = times.iter().map(|(begin, _)| *begin).min().unwrap_or_default();
    if !begin.is_zero() {
        let mut file = file.clone();
        file["duration"] = duration_words(workload.duration - begin).into();
        for (place, (at, _)) in times.iter().enumerate() {
            file["faults"][place]["at"] = duration_words(*at - begin).into();
        }
        files.push(file);
    }
    files
}

/// Returns the value with one of its parts left out, or smaller.
fn simpler_values(value: &Value) -> Vec<Value> {
    match value {
        Value::Object(fields) => simpler_mappings(fields),
        Value::Array(items) => simpler_lists(items),
        _ => Vec::new(),
    }
}

fn simpler_mappings(fields: &Map<String, Value>) -> Vec<Value> {
    let mut mappings = Vec::new();
    for (key, value) in fields {
        // Without its event, a wait would last for its whole limit.
        let ends_wait = key == "until" && fields.contains_key("wait");
        if !ends_wait && !NEVER_LEFT_OUT.contains(&key.as_str()) {
            let mut without = fields.clone();
            without.remove(key);
            mappings.push(Value::Object(without));
        }

        for simpler in smaller(key, value).into_iter().chain(simpler_values(value)) {
            let mut changed = fields.clone();
            changed.insert(key.clone(), simpler);
            mappings.push(Value::Object(changed));
        }
    }
    mappings
}

fn simpler_lists(items: &[Value]) -> Vec<Value> {
    let mut lists = shorter_lists(items);
    for (place, item) in items.iter().enumerate() {
        for simpler in simpler_values(item) {
            let mut changed = items.to_vec();
            changed[place] = simpler;
            lists.push(Value::Array(changed));
        }
    }
    lists
}

/// Returns the list without a half of it, without a quarter, and so on to without a single item.
pub(super) fn shorter_lists(items: &[Value]) -> Vec<Value> {
    let mut lists = Vec::new();
    let mut length = items.len() / 2;
    while length > 0 {
        for begin in (0..items.len()).step_by(length) {
            let end = (begin + length).min(items.len());
            lists.push(Value::Array([&items[..begin], &items[end..]].concat()));
        }
        length /= 2;
    }
    lists
}

/// Returns simpler values for a key: a smaller size, or a plain target.
fn smaller(key: &str, value: &Value) -> Vec<Value> {
    match value {
        Value::String(text) if VAGUE_TARGETS.contains(&text.as_str()) => vec!["leader".into()],
        Value::String(text) if text.contains(" of ") => one_of_role(text).into_iter().collect(),
        Value::Object(partition) if partition.contains_key("shape") => {
            vec![json!({ "isolate": "leader" })]
        }
        Value::String(text) if SIZES.contains(&key) => smaller_text(text),
        Value::Number(number) if SIZES.contains(&key) => {
            let number = number.as_u64().unwrap_or_default();
            fractions(number).into_iter().map(Value::from).collect()
        }
        _ => Vec::new(),
    }
}

/// Returns one node of a role for a target that means several.
fn one_of_role(text: &str) -> Option<Value> {
    let Ok(Target::OfRole(part, role)) = Target::parse(text) else { return None };
    if part == Part::Any {
        return None;
    }
    Some(Target::OfRole(Part::Any, role).to_string().into())
}

/// Returns a smaller duration or rate.
fn smaller_text(text: &str) -> Vec<Value> {
    if let Some(rate) = text.strip_suffix("/s").and_then(|rate| rate.parse().ok()) {
        return fractions(rate).into_iter().map(|rate| format!("{rate}/s").into()).collect();
    }
    let Ok(duration) = humantime::parse_duration(text) else { return Vec::new() };
    let units = duration.as_millis() as u64 / ROUND_MS;
    let in_words = |units: u64| duration_words(Duration::from_millis(units * ROUND_MS)).into();
    fractions(units).into_iter().map(in_words).collect()
}

/// Returns a half and four fifths of a number, as far as they are smaller and not 0.
fn fractions(number: u64) -> Vec<u64> {
    let mut parts = vec![number / 2, number * 4 / 5];
    parts.dedup();
    parts.retain(|part| *part > 0 && *part < number);
    parts
}
