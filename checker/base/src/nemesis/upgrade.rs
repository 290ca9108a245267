//! Brings a nemesis line of an earlier release into today's form, so that no check needs to know
//! which release recorded a history.

use serde_json::{Value, json};

use super::{EndCause, FaultLine, NodeLine, Note, is_lasting, reports_memory_error};
use crate::history::{Event, Stage};

pub(crate) fn upgrade(event: &mut Event) {
    add_notes(&mut event.value);
    if Note::NodeDied.is(event) || Note::NodeExited.is(event) {
        add_end_cause(&mut event.value);
    } else if Note::Unsupported.is(event) {
        add_lasting(event);
    } else if Note::Swarm.is(event) {
        add_rules_left_out(event);
    } else if event.f == "stale-connections" {
        event.f = "unrecovered".into();
    } else if event.stage == Some(Stage::End)
        && let Some(Value::Array(nodes)) = event.value.get_mut("nodes")
    {
        nodes.iter_mut().for_each(add_end_causes_of_node);
    }
}

/// Whether a warning about a fault, as releases up to 29748b8e stored it, is a note today.
pub fn is_note_today(warning: &str) -> bool {
    ["found no unsynced write to tear", "served no client during the partition"]
        .iter()
        .any(|text| warning.contains(text))
}

fn add_notes(line: &mut Value) {
    let warnings = line["warnings"].as_array().into_iter().flatten();
    let notes =
        Vec::from_iter(warnings.filter(|it| it.as_str().is_some_and(is_note_today)).cloned());
    if !notes.is_empty() {
        line["notes"] = notes.into();
    }
}

fn add_end_causes_of_node(node: &mut Value) {
    add_end_cause(node);
    for name in ["did_not_start", "refused_damaged_data"] {
        if let Some(start) = node.get_mut(name) {
            add_end_cause(start);
        }
    }
}

/// Up to 570dc957, an exit had only its status and the end of its log.
fn add_end_cause(exit: &mut Value) {
    let line = NodeLine::of_value(exit);
    let (Some(end), None) = (line.end(), line.end_cause()) else { return };
    let mut log = line.log().chain(line.crash().into_iter().flat_map(|crash| crash.log()));
    let has_memory_error = log.any(reports_memory_error);
    drop(log);
    let cause = if has_memory_error { EndCause::MemoryError } else { EndCause::of_status(&end) };
    exit["end_cause"] = json!(cause);
}

/// The first releases said only what was refused.
fn add_lasting(refusal: &mut Event) {
    let line = FaultLine::of(refusal);
    if let (Some(what), None) = (line.what(), line.lasting()) {
        refusal.value["lasting"] = is_lasting(what).into();
    }
}

/// The first releases had only words: `rule 3`, or `kill of rule 3` for one of its alternatives.
fn add_rules_left_out(swarm: &mut Event) {
    let line = FaultLine::of(swarm);
    if swarm.value.is_object() && line.rules_left_out().is_null() {
        let numbers = line.left_out().filter_map(|words| words.strip_prefix("rule ")?.parse().ok());
        swarm.value["rules_left_out"] = Vec::<u64>::from_iter(numbers).into();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::nemesis;

    fn upgraded(f: &str, value: Value) -> Value {
        let mut event = Event { stage: Some(Stage::End), ..nemesis(f, &value.to_string()) };
        upgrade(&mut event);
        event.value
    }

    #[test]
    fn exit_gets_the_cause_that_its_status_and_its_log_show() {
        let cause = |exit| upgraded("node-died", exit)["end_cause"].clone();
        assert_eq!(cause(json!({ "status": "exit code 1", "log": ["bye"] })), "deliberate");
        let race = json!({ "status": "exit code 66", "log": ["WARNING: DATA RACE"] });
        assert_eq!(cause(race.clone()), "memory-error");
        assert_eq!(cause(json!({ "status": "exit code 1", "end_cause": "panic" })), "panic");

        let end = upgraded("restart", json!({ "nodes": [{ "did_not_start": race }, "n2"] }));
        assert_eq!(end["nodes"][0]["did_not_start"]["end_cause"], "memory-error");
    }

    #[test]
    fn swarm_gets_the_numbers_of_the_rules_that_it_left_out_entirely() {
        let swarm = upgraded("swarm", json!({ "left_out": ["kill of rule 1", "rule 3"] }));
        assert_eq!(swarm["rules_left_out"], json!([3]));
    }

    #[test]
    fn refusal_says_whether_it_lasts() {
        let lasting =
            |what| upgraded(Note::Unsupported.f(), json!({ "what": what }))["lasting"].clone();
        assert_eq!(lasting(crate::nemesis::INTERRUPTED_CALLS), true);
        assert_eq!(lasting("mmap"), false);
    }

    #[test]
    fn power_loss_that_tore_nothing_has_a_note() {
        let [note, warning] = ["the power loss found no unsynced write to tear", "n1 was back"];
        let line = upgraded("restart", json!({ "warnings": [note, warning] }));
        assert_eq!(line, json!({ "warnings": [note, warning], "notes": [note] }));
    }
}
