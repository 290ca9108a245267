//! Gives the lines that any release stored the form that this one writes.
//!
//! Each function is called by the only reader of its file, and leaves what it does not expect to
//! that reader's errors. Fields that are no longer read need no step. Nor do the summaries: nothing
//! reads `campaign.json`, and a `search.json` lacks at most its `origins`.

use checker::nemesis::is_note_today;
use checker::report::{Warning, WarningKind};
use checker::run_checks::warnings;
use serde::Deserialize;
use serde_json::{Map, Value, json};

/// What a report says of results up to d54aa7dd, whose origin cannot be filled in.
pub(crate) const NO_ORIGIN: &str = "An older Faultline wrote some of these results. It did not \
    record their date, host or build, so they may be of another build.";
/// What it adds if only their time limited them.
pub(crate) const NO_SHARDS: &str = "Nor did it record their shards, so some may be missing.";

/// What releases up to 2852b448 called some stale reads. Up to 29748b8e, it was their alias.
const FORMER_STALE_READ: &str = "linearizable: impossible result";

/// What releases up to 29748b8e stored among the warnings of a run.
const NOTES: [WarningKind; 5] = [
    WarningKind::UntestedNode,
    WarningKind::NoFailover,
    WarningKind::ExitCodeOnly,
    WarningKind::NoControl,
    WarningKind::ChangedStatus,
];

type Object = Map<String, Value>;

/// Upgrades a line of `trials.jsonl`.
pub(crate) fn campaign_line(mut line: Value) -> Value {
    let Some(Value::Object(run)) = line.get_mut("trial") else { return line };
    count_warnings(run);
    if field(run, "outcome") == "undecided" {
        add_unknown_check(run);
    }
    objects(run, "earlier").for_each(add_unknown_check);
    // Releases up to 2852b448 stored only whether any operation succeeded.
    if field(run, "outcome") == "violation" && field(run, "figures")["succeeded_operations"] == 0 {
        run.insert("otherwise_unknown".into(), true.into());
    }
    line
}

/// Upgrades a line of `search.jsonl`.
pub(crate) fn search_line(mut line: Value) -> Value {
    if let Some(Value::Object(header)) = line.get_mut("search") {
        add_build(header);
    }
    if let Some(Value::Object(run)) = line.get_mut("run") {
        add_unknown_cause(run);
        pin_routing(run);
        for violation in objects(run, "violations") {
            violation.retain(|key, value| key != "alias" || value != FORMER_STALE_READ);
        }
    }
    line
}

/// Up to 29748b8e, a run with warnings was stored as a pass, and is unknown today. The
/// warnings that are notes now leave it a pass.
fn count_warnings(run: &mut Object) {
    if field(run, "outcome") != "valid" {
        return;
    }
    let stored = Vec::<Warning>::deserialize(field(run, "warnings")).unwrap_or_default();
    let counting = Vec::from_iter(
        stored.into_iter().filter(|it| !NOTES.contains(&it.kind) && !is_note_today(&it.message)),
    );
    let Some(report) = warnings::report(&counting) else { return };
    run.insert("outcome".into(), "undecided".into());
    run.insert("reason".into(), format!("{}: {}", report.name, report.detail).into());
    run.insert("slow_host".into(), Warning::are_due_to_host(&counting).into());
}

/// Releases up to d54aa7dd stored only the reason of an unknown run, or of an attempt.
fn add_unknown_check(run: &mut Object) {
    if let Some(check) = field(run, "reason").as_str().map(cause_in) {
        run.entry("unknown_check").or_insert(check.into());
    }
}

/// The same holds for the runs of a search.
fn add_unknown_cause(run: &mut Object) {
    let Some(cause) = field(run, "outcome")["unknown"].as_str().map(cause_in) else { return };
    let cause = match cause.as_str() {
        "possible violation" => json!("possible_violation"),
        check => json!({ "check": check }),
    };
    run.entry("unknown_cause").or_insert(cause);
}

/// Returns the cause with which the reason of an unknown run begins.
fn cause_in(reason: &str) -> String {
    reason.split_once(':').map_or(reason, |(cause, _)| cause).into()
}

/// Releases up to 29748b8e had the build in the origin. Those up to d54aa7dd had only `revision`,
/// another hash of the system, so their searches are of the same build only among themselves.
fn add_build(header: &mut Object) {
    if !field(header, "build").is_null() {
        return;
    }
    let build = match field(header, "origin") {
        Value::Null => json!({ "system": field(header, "revision") }),
        origin => json!({ "system": origin["system"], "label": origin["label"] }),
    };
    header.insert("build".into(), build);
}

/// Releases up to d54aa7dd repeated some stalls with clients that ask every node. Repetitions are
/// found by their workload, so the run that showed the stall needs that setting too.
fn pin_routing(run: &mut Object) {
    let may_reroute = objects(run, "violations").any(|it| field(it, "may_reroute") == true);
    if may_reroute
        && field(run, "purpose") != "confirm"
        && let Some(workload) = run.get_mut("workload")
        && let Some(Value::Object(clients)) = workload.get_mut("clients")
    {
        clients.insert("routing".into(), "pinned".into());
    }
}

fn field<'a>(object: &'a Object, key: &str) -> &'a Value {
    object.get(key).unwrap_or(&Value::Null)
}

/// Lists the objects in the array of a field.
fn objects<'a>(object: &'a mut Object, key: &str) -> impl Iterator<Item = &'a mut Object> {
    let items = object.get_mut(key).and_then(Value::as_array_mut);
    items.into_iter().flatten().filter_map(Value::as_object_mut)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_run_and_its_attempts_get_the_check_of_their_reason_unless_they_have_one() {
        let earlier = json!([{ "reason": "a: b" }, { "reason": "a: b", "unknown_check": "c" }]);
        let run = json!({ "outcome": "undecided", "reason": "host: slow", "earlier": earlier });
        let run = &campaign_line(json!({ "trial": run }))["trial"];
        let checks = [run, &run["earlier"][0], &run["earlier"][1]].map(|it| &it["unknown_check"]);
        assert_eq!(checks, ["host", "a", "c"]);
    }

    #[test]
    fn violation_without_a_success_would_be_unknown_otherwise() {
        for (successes, expected) in [(0, json!(true)), (1, Value::Null)] {
            let figures = json!({ "succeeded_operations": successes });
            let line = json!({ "trial": { "outcome": "violation", "figures": figures } });
            assert_eq!(campaign_line(line)["trial"]["otherwise_unknown"], expected);
        }
    }

    #[test]
    fn search_gets_the_build_of_its_origin_or_else_of_its_revision() {
        let origin = json!({ "system": "b", "label": "v1" });
        for (header, build) in [
            (json!({ "revision": "a" }), json!({ "system": "a" })),
            (json!({ "revision": "a", "origin": origin }), origin),
        ] {
            assert_eq!(search_line(json!({ "search": header }))["search"]["build"], build);
        }
    }

    #[test]
    fn run_of_a_search_gets_its_cause_and_its_routing_and_loses_only_a_former_name() {
        let stored = json!({ "run": {
            "outcome": { "unknown": "possible violation: n1 exited" },
            "workload": { "clients": { "routing": "leader" } },
            "violations": [{ "alias": FORMER_STALE_READ }, { "alias": "a", "may_reroute": true }],
        } });
        let run = &search_line(stored)["run"];
        assert_eq!(run["unknown_cause"], "possible_violation");
        assert_eq!(run["workload"]["clients"]["routing"], "pinned");
        assert_eq!(run["violations"], json!([{}, { "alias": "a", "may_reroute": true }]));
    }

    #[test]
    fn line_of_another_shape_is_left_to_its_reader() {
        let odd = json!({ "earlier": [1], "violations": "a", "outcome": 1, "workload": [] });
        for line in [json!(1), json!([]), json!({ "trial": odd, "run": odd, "search": 1 })] {
            assert_eq!(search_line(campaign_line(line.clone())), line);
        }
    }

    #[test]
    fn pass_with_a_warning_is_unknown_unless_that_is_a_note_today() {
        let outcome = |name: &str, message: &str| {
            let warnings = json!([{ "name": name, "message": message, "advice": "" }]);
            let line = json!({ "trial": { "outcome": "valid", "warnings": warnings } });
            campaign_line(line)["trial"]["outcome"].take()
        };
        assert_eq!(outcome("degraded", "degraded since f1"), "undecided");
        assert_eq!(outcome("no-failover", "n1 stayed the leader"), "valid");
        assert_eq!(outcome("weak-fault", "f1 found no unsynced write to tear"), "valid");
    }
}
