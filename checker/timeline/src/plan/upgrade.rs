//! Brings the `run.json` of an earlier release into today's form.

use serde_json::{Map, Value, json};

pub(super) fn upgrade(run: &mut Map<String, Value>) {
    mark_simulated(run);
    move_options_of_streams(run);
}

/// Up to 29748b8e, only the lack of a program and of a system file marked a simulated run.
fn mark_simulated(run: &mut Map<String, Value>) {
    let has_no_program = run.get("node_binary") == Some(&json!({}));
    if has_no_program && run.get("folder").is_none_or(Value::is_null) {
        run.insert("simulated".into(), true.into());
    }
}

/// Up to 29748b8e, two options of streams were among the `demands`.
fn move_options_of_streams(run: &mut Map<String, Value>) {
    for (demand, option, value) in [
        ("at_least_once", "delivery", json!("at-least-once")),
        ("compacted", "compacted", json!(true)),
    ] {
        if run.get("demands").is_some_and(|demands| demands[demand] == true)
            && let Some(Value::Object(judge)) = run.get_mut("judge")
            && let Value::Object(options) = judge.entry("options").or_insert_with(|| json!({}))
        {
            options.insert(option.into(), value);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::RunPlan;

    fn plan(mut run: Value) -> RunPlan {
        run["judge"] = json!({ "model": "stream", "checks": [] });
        upgrade(run.as_object_mut().unwrap());
        serde_json::from_value(run).unwrap()
    }

    #[test]
    fn stream_keeps_the_options_that_were_among_its_demands() {
        let stream = plan(json!({ "demands": { "at_least_once": true, "compacted": true } }));
        assert!(stream.options.stream().at_least_once && stream.options.compacted);
        assert!(plan(json!({ "demands": { "rate": 1.0 } })).options.is_default());
    }

    #[test]
    fn run_without_a_program_and_a_system_file_is_simulated() {
        assert!(plan(json!({ "node_binary": {} })).simulated);
        assert!(!plan(json!({ "node_binary": {}, "folder": "." })).simulated);
        assert!(!plan(json!({ "node_binary": { "path": "node" } })).simulated);
        assert!(!plan(json!({})).simulated);
    }
}
