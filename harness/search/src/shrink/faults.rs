//! Removes faults from the rules of a workload, for `faultline shrink` and for a search.

use faultline_spec::workload::REST;
use serde_json::{Value, json};

use super::simpler::shorter_lists;

/// The keys under which a step lists faults.
pub(crate) const FAULT_KEYS: [&str; 3] = ["inject", "all_of", "one_of"];

/// Returns the lists with fewer rules, and then those with one smaller rule.
pub(crate) fn fewer_faults(rules: &[Value]) -> Vec<Vec<Value>> {
    let mut all: Vec<_> = shorter_lists(rules).iter().map(|rules| list(rules).to_vec()).collect();
    for (place, rule) in rules.iter().enumerate() {
        for smaller in smaller_rules(rule) {
            let mut changed = rules.to_vec();
            changed[place] = smaller;
            all.push(changed);
        }
    }
    all
}

/// Returns a sequence with a wait in the place of each fault of one kind, if a fault is left.
pub(crate) fn with_waits(rule: &Value, kind: &str) -> Option<Value> {
    let mut steps = Vec::new();
    for step in list(&rule["sequence"]) {
        let mut faults = FAULT_KEYS.iter().flat_map(|key| list(&step[key]));
        let has_kind = faults.any(|fault| fault[kind].is_object());
        if kind == REST && is_rest(step) {
            steps.push(json!({ "wait": step[REST] }));
        } else if !has_kind {
            steps.push(step.clone());
        } else if let Some(time) = step.get("for") {
            steps.push(json!({ "wait": time }));
        }
    }
    if !steps.iter().any(has_faults) {
        return None;
    }
    Some(with_key(rule, "sequence", tidy(steps).into()))
}

/// Whether a rule is part of a storm.
pub(crate) fn is_storm(rule: &Value) -> bool {
    rule["after"].is_string() && rule["every"].is_string()
}

/// Divides rules into those that belong together: a storm with the rule after it, which needs each
/// node, and any other rule alone.
pub(crate) fn turns(rules: &[Value]) -> impl Iterator<Item = &[Value]> {
    rules.chunk_by(|earlier, _| is_storm(earlier))
}

/// Returns the items of a list. Any other value has none.
pub(crate) fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// Returns a copy of a rule in which `key` has this value.
fn with_key(rule: &Value, key: &str, value: Value) -> Value {
    let mut rule = rule.clone();
    rule[key] = value;
    rule
}

/// Returns a rule without one kind of fault, without one fault, or without its crash point.
fn smaller_rules(rule: &Value) -> Vec<Value> {
    let Some(steps) = rule["sequence"].as_array() else {
        let with_faults = |faults| with_key(rule, "all_of", faults);
        return shorter_lists(list(&rule["all_of"])).into_iter().map(with_faults).collect();
    };
    let faulty: Vec<_> = (0..steps.len()).filter(|place| has_faults(&steps[*place])).collect();
    let without = |is_removed: &dyn Fn(usize) -> bool| {
        let kept = (0..steps.len()).filter(|place| !is_removed(*place));
        kept.map(|place| steps[place].clone()).collect::<Vec<_>>()
    };

    // What saves most comes first: all copies of a step, then one step, then only its trigger.
    let mut sequences = Vec::new();
    for &place in &faulty {
        sequences.push(without(&|other| steps[other] == steps[place]));
    }
    for &place in &faulty {
        sequences.push(without(&|other| other == place));
    }
    for place in faulty.into_iter().filter(|place| steps[*place]["on"]["file"].is_object()) {
        let mut steps = steps.clone();
        if let Some(step) = steps[place].as_object_mut() {
            step.retain(|key, _| key != "on" && key != "within");
        }
        sequences.push(steps);
    }

    sequences.retain(|steps| steps.iter().any(has_faults));
    sequences.into_iter().map(|steps| with_key(rule, "sequence", tidy(steps).into())).collect()
}

/// Whether a step has faults, or is a rest. Either can be what a violation needs.
pub(super) fn has_faults(step: &Value) -> bool {
    is_rest(step) || FAULT_KEYS.iter().any(|key| step[key].is_array())
}

fn is_rest(step: &Value) -> bool {
    step[REST].is_string()
}

/// Removes each `heal` that has nothing to heal, and each name that no step uses.
pub(super) fn tidy(steps: Vec<Value>) -> Vec<Value> {
    let mentions =
        |value: &Value, variable: &str| value.to_string().contains(&format!("\"{variable}\""));

    let mut kept = Vec::new();
    let mut active = Vec::<Value>::new();
    for step in steps {
        if let Some(target) = step["heal"].as_str() {
            // Counting drives the iterator, which removes the healed faults from `active`.
            let healed =
                active.extract_if(.., |faults| target == "all" || mentions(faults, target));
            if healed.count() == 0 {
                continue;
            }
        }
        active.extend(step.get("inject").cloned());
        kept.push(step);
    }

    let all = Value::from(kept.clone());
    let is_used = |name: &String| mentions(&all, &format!("${name}"));
    kept.retain(|step| step["name"].as_object().is_none_or(|names| names.keys().any(is_used)));
    kept
}
