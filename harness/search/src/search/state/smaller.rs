//! Removes faults from a workload, to find out which of them a violation needs.
//!
//! Each candidate costs a cluster, so times, clients and keys are left to `faultline shrink`.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use crate::search::needs::Needs;
use crate::search::subject::setup::merge;
use crate::shrink::{fewer_faults, is_storm, list, with_waits};

/// How long a run without faults lasts, in seconds.
const WITHOUT_FAULTS: u64 = 10;

/// Returns the workloads that need less than this one, which ran for so many seconds. What saves
/// most comes first.
pub(crate) fn smaller(workload: &Value, seconds: f64) -> Vec<Value> {
    let rules = list(&workload["faults"]);
    if rules.is_empty() {
        return Vec::new();
    }
    let mut all = vec![with_rules(workload, Vec::new())];
    // The faults of a swarm depend on its seed, which every change would turn into other ones.
    if workload["swarm"] == true {
        return all;
    }
    let needs = Needs::of(workload);
    let kinds = BTreeSet::from_iter(needs.kinds());
    // A storm has each kind of fault in several rules, and several kinds in a rule.
    let has_storm = rules.iter().any(is_storm);
    if has_storm && kinds.len() > 1 {
        all.extend(kinds.iter().map(|kind| with_rules(workload, without_kind(rules, kind))));
    }
    all.extend(fewer_faults(rules).into_iter().map(|rules| with_rules(workload, rules)));

    // Then try a simpler cluster: one that syncs after its start, or has only three nodes.
    let system = &workload["system"];
    let with_system = |key: &str, value: Value| {
        let mut workload = workload.clone();
        workload["system"][key] = value;
        workload
    };
    let synced = with_system("sync_after_start", true.into());
    if Needs::of(&synced) != Needs::of(workload) {
        all.push(synced);
    }
    if system["nodes"].as_u64() > Some(3) {
        all.push(with_system("nodes", 3.into()));
    }

    // A search that was stored without this key has tried no waits, and keeps its results.
    if workload["expect"]["stall_limit"].is_null() || has_storm {
        return all;
    }
    let seconds = seconds.ceil() as u64;
    all.extend(kinds.iter().filter_map(|kind| waiting_instead(workload, kind, seconds)));
    all
}

/// Removes a kind of fault from each `one_of`, and then the rules that still have it or are empty.
fn without_kind(rules: &[Value], kind: &str) -> Vec<Value> {
    let mut rules = rules.to_vec();
    for faults in rules.iter_mut().filter_map(|rule| rule.get_mut("one_of")?.as_array_mut()) {
        faults.retain(|fault| fault[kind].is_null());
    }
    rules.retain(|rule| {
        let needs = Needs::of_rules(&Value::Null, [rule]);
        needs.has_fault() && !needs.has(kind)
    });
    rules
}

/// Returns the workload with a wait instead of one kind of fault. That may only have given the
/// clients time, for example to fill a log.
fn waiting_instead(workload: &Value, kind: &str, seconds: u64) -> Option<Value> {
    let mut rules: Vec<_> =
        list(&workload["faults"]).iter().filter_map(|rule| with_waits(rule, kind)).collect();
    let mut duration = seconds.max(WITHOUT_FAULTS);
    if let Some(first) = rules.first_mut() {
        first["sequence"]
            .as_array_mut()?
            .insert(0, json!({ "wait": format!("{}s", seconds.max(1)) }));
        let before = humantime::parse_duration(workload["duration"].as_str()?).ok()?;
        duration = duration.saturating_add(before.as_secs());
    }
    let mut workload = with_rules(workload, rules);
    workload["duration"] = format!("{duration}s").into();
    Some(workload)
}

/// Returns a workload with other rules.
pub(crate) fn with_rules(workload: &Value, rules: Vec<Value>) -> Value {
    let mut workload = workload.clone();
    if let Some(fields) = workload.as_object_mut() {
        fields.retain(|key, _| key != "swarm" && key != "seed");
    }
    let without_faults = json!({
        "duration": format!("{WITHOUT_FAULTS}s"),
        "faults": "none",
        "expect": { "faults": null },
    });
    let changes = if rules.is_empty() { without_faults } else { json!({ "faults": rules }) };
    merge(&mut workload, &changes);
    workload
}
