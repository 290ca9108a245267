//! The faults of a recorded run as rules of a workload.

use std::collections::BTreeMap;
use std::time::Duration;

use faultline_spec::plan::{FaultBegan, ScheduleLine, postponement};
use faultline_spec::workload::duration_words;
use serde_json::{Value, json};

/// Times are rounded to this, so that people can read them.
const ROUND_MS: u64 = 100;

/// Returns a rule for all faults that began together, with the time at which they did. `text` is a
/// `schedule.jsonl`, and `duration` that of the run. Lines that cannot be read are left out.
pub fn as_rules(text: &str, duration: Duration) -> Vec<Value> {
    let mut steps: BTreeMap<(usize, usize), Vec<FaultBegan>> = BTreeMap::new();
    let mut ends = BTreeMap::new();
    for line in text.lines().filter_map(|line| serde_json::from_str(line).ok()) {
        match line {
            ScheduleLine::Began(began) => steps.entry(began.step).or_default().push(*began),
            ScheduleLine::Ended { id, moment } => drop(ends.insert(id, moment.time())),
        }
    }
    // A run of these rules is postponed by itself.
    let postponed = postponement(steps.values().flatten());
    let planned = |time: Duration| rounded(time.saturating_sub(postponed));
    let duration = rounded(duration);
    let mut rules: Vec<_> = steps
        .into_values()
        .map(|faults| {
            let first = &faults[0];
            let at = planned(first.moment.time()).min(duration - 1);
            let end = ends.get(&first.id).map_or(duration, |end| planned(*end));
            let lasts = end.min(duration).saturating_sub(at).max(1);
            let lasts = if first.forever { "ever".into() } else { words(lasts) };
            let faults: Vec<_> = faults.iter().map(|began| &began.fault).collect();
            (at, json!({ "at": words(at), "for": lasts, "all_of": faults }))
        })
        .collect();
    rules.sort_by_key(|(at, _)| *at);
    rules.into_iter().map(|(_, rule)| rule).collect()
}

/// Returns a time as a multiple of [`ROUND_MS`], at least one.
fn rounded(time: Duration) -> u64 {
    (time.as_millis() as u64 / ROUND_MS).max(1)
}

fn words(time: u64) -> String {
    duration_words(Duration::from_millis(time * ROUND_MS))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn faults_become_rules_with_the_times_at_which_they_happened() {
        let began = |id: &str, step: &str, at_ms: u64, fault: &str| {
            format!(
                r#"{{"stage":"began","id":"{id}","moment":{{"at":{at_ms}000000,"operations":1,"leaders":0}},"step":{step},"fault":{fault},"seed":1,"action":""}}"#
            )
        };
        let ended = |id: &str, at_ms: u64| {
            format!(
                r#"{{"stage":"ended","id":"{id}","moment":{{"at":{at_ms}000000,"operations":1,"leaders":0}}}}"#
            )
        };
        let lines = [
            began("f2", "[1,0]", 4_020, r#"{"pause":{"node":"any"}}"#),
            began("f3", "[1,0]", 4_021, r#"{"kill":{"node":"n2"}}"#),
            began("f1", "[0,0]", 612, r#"{"partition":{"isolate":"leader"}}"#),
            ended("f1", 2_101),
            "{\"stage\":\"en".into(),
        ];
        let rules = as_rules(&lines.join("\n"), Duration::from_secs(6));
        let expected = json!([
            { "at": "600ms", "for": "1500ms", "all_of": [{ "partition": { "isolate": "leader" } }] },
            { "at": "4s", "for": "2s",
              "all_of": [{ "pause": { "node": "any" } }, { "kill": { "node": "n2" } }] },
        ]);
        assert_eq!(Value::Array(rules), expected);
    }
}
