//! Scenarios in which a request is applied, and its response is lost.

use std::collections::BTreeSet;
use std::time::Duration;

use faultline_spec::workload::{Instead, RequestKind, RequestPurpose, duration_words};
use serde_json::{Value, json};

use crate::search::scenario::{Family, Scenario, Writer, timed};

const WAYS: [Instead; 3] = [Instead::Status(500), Instead::Close, Instead::Reset];
/// Responses are lost for so many operations, but at most for so long. Most bugs need a race after
/// the loss, so one hit is seldom enough.
const LENGTH: (u64, Duration) = (30, Duration::from_secs(10));
/// The retry of a request must have a good chance to get its response.
const SHARE: &str = "40%";
/// Of a protocol that cannot be read, each of so many requests is hit in turn, each for so long.
const POSITIONS: (u64, Duration) = (8, Duration::from_secs(1));

/// Loses the response to each kind of request in each way, at once and after a delay.
pub(super) fn lost_responses(writer: &Writer<'_>, kinds: &BTreeSet<RequestKind>) -> Vec<Scenario> {
    let mut all = Vec::new();
    for kind in kinds {
        // Built-in clients never retry, so a status would only test a rule of the system file.
        let has_program = !kind.of_clients || writer.subject.has_own_clients();
        let applies =
            |way: &Instead| !matches!(way, Instead::Status(_)) || kind.is_http && has_program;
        for way in WAYS.into_iter().filter(applies) {
            all.extend([true, false].map(|is_late| scenario(writer, kind, way, is_late)));
        }
    }
    all
}

fn scenario(writer: &Writer<'_>, kind: &RequestKind, way: Instead, is_late: bool) -> Scenario {
    let (to, sender) = if kind.of_clients { ("clients", "clients") } else { ("all", "nodes") };
    let mut fault = json!({ "to": to, "instead": way });
    if is_late {
        fault["delay"] = duration_words(writer.timing.rival_write()).into();
    }
    let late = if is_late { "a late " } else { "" };
    let name = format!("{late}{way} instead of the response to {} of {sender}", kind.name);
    let (family, weight) = match kind.purpose {
        RequestPurpose::Commit => (Family::Commit, 1.0),
        RequestPurpose::Write => (Family::Response, 1.0),
        RequestPurpose::Read => (Family::Response, 0.1),
    };
    // Clients retry after a status or a close more often than after a reset, and a delay lets
    // another writer in.
    let weight =
        weight * if is_late { 2.0 } else { 1.0 } * if way == Instead::Reset { 0.5 } else { 1.0 };
    let scenario = writer.scenario(family, name, vec![steps(kind, &fault)]);
    Scenario { weight, ..scenario }.choosing(&[&kind.name, &way.to_string()])
}

fn steps(kind: &RequestKind, fault: &Value) -> Vec<Value> {
    let step = |limit, operations: u64, keys: &[(&str, Value)]| {
        let mut fault = fault.clone();
        keys.iter().for_each(|(key, value)| fault[key] = value.clone());
        let mut step = timed(limit, json!({ "responses": fault }));
        step[0]["until"] = json!({ "operations": operations });
        step
    };
    match &kind.pattern {
        Some(pattern) => {
            step(LENGTH.1, LENGTH.0, &[("request", json!(pattern)), ("share", json!(SHARE))])
        }
        None => {
            let of = |nth: u64| step(POSITIONS.1, nth + 2, &[("nth", json!(nth))]);
            (1..=POSITIONS.0).flat_map(of).collect()
        }
    }
}
