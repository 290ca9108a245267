//! Scenarios in which a request is applied, and its response is lost.

use std::collections::BTreeSet;
use std::time::Duration;

use faultline_spec::workload::{Instead, RequestKind, RequestPurpose, duration_words};
use serde_json::{Value, json};

use crate::search::clients::Client;
use crate::search::scenario::{Family, Scenario, Writer, timed};
use crate::search::setup::CLIENT;

/// What a sender may get instead of its response.
const WAYS: [Instead; 3] = [Instead::Status(500), Instead::Close, Instead::Reset];
/// Responses are lost for so many operations, but at most for so long. Most bugs need a race after
/// the loss, so one hit is seldom enough.
const LOSS_OPERATIONS: u64 = 30;
const LOSS_TIME_MAX: Duration = Duration::from_secs(10);
/// The retry of a request must have a good chance to get its response.
const LOST_FRACTION: &str = "40%";
/// Of a protocol that cannot be read, each of so many requests is hit in turn, each for so long.
const POSITIONS: u64 = 8;
const POSITION_TIME: Duration = Duration::from_secs(1);

/// The kinds of request that runs have seen, each with the client of its run.
pub(in crate::search) type Requests = BTreeSet<(String, RequestKind)>;

/// Loses the response to each kind of request in each way, at once and after a delay.
pub(super) fn lost_responses(writer: &Writer<'_>, requests: &Requests) -> Vec<Scenario> {
    let mut all = Vec::new();
    for client in writer.subject.clients.iter().filter(|client| !client.holds_locks()) {
        let is_program = writer.subject.is_program(client);
        let kinds = requests.iter().filter(|(name, _)| *name == client.name).map(|(_, kind)| kind);
        // If a library has no commit, as with INCR, each of its writes is one.
        let commits_each_write =
            writer.subject.tests_library(&writer.subject.default_setup(), client)
                && kinds.clone().all(|kind| kind.purpose != RequestPurpose::Commit);
        // Requests between nodes may have been seen in a cluster of another size.
        for kind in kinds.filter(|kind| kind.of_clients || writer.has_peers()) {
            let is_committing_write = commits_each_write && kind.purpose == RequestPurpose::Write;
            let is_commit = kind.purpose == RequestPurpose::Commit || is_committing_write;
            // Built-in clients never retry, so only the server has anything to get wrong.
            let may_retry = is_program || !kind.of_clients;
            let family = if is_commit && may_retry { Family::Commit } else { Family::Response };
            // A node may know what a 500 of its peer means, but not one of an object store.
            let may_misread_status = if kind.of_clients { is_program } else { is_commit };
            let gets_status = kind.is_http && may_misread_status;
            let ways =
                WAYS.into_iter().filter(|it| gets_status || !matches!(it, Instead::Status(_)));
            for (way, is_late) in ways.flat_map(|way| [(way, true), (way, false)]) {
                all.push(scenario(writer, family, client, kind, way, is_late));
            }
        }
    }
    // A resumed search may know a kind twice: releases up to 2852b448 stored other patterns.
    let mut names = BTreeSet::new();
    all.retain(|scenario| names.insert(scenario.name.clone()));
    all
}

/// Builds the scenario that replaces the responses to one kind of request in one way.
fn scenario(
    writer: &Writer<'_>,
    family: Family,
    client: &Client,
    kind: &RequestKind,
    way: Instead,
    is_late: bool,
) -> Scenario {
    let (to, sender) = if kind.of_clients { ("clients", "clients") } else { ("all", "nodes") };
    let mut fault = json!({ "to": to, "instead": way });
    if is_late {
        fault["delay"] = duration_words(writer.timing.rival_write()).into();
    }
    let late = if is_late { "a late " } else { "" };
    let name = format!(
        "{}: {late}{way} instead of the response to {} of {sender}",
        client.name, kind.name
    );
    // A delay lets another writer in. Clients retry less often after a reset, and a read seldom
    // changes anything.
    let factor = |applies, factor| if applies { factor } else { 1.0 };
    let weight = factor(is_late, 2.0)
        * factor(way == Instead::Reset, 0.5)
        * factor(kind.purpose == RequestPurpose::Read, 0.1);
    let scenario = writer.scenario(family, name, vec![steps(kind, &fault)]);
    let setup = scenario.setup.clone().with(CLIENT, client.name.as_str());
    Scenario { weight, setup, ..scenario }.choosing(&[&kind.name, &way.to_string()])
}

/// Selects requests by the kind's pattern, or without one, by their position.
fn steps(kind: &RequestKind, fault: &Value) -> Vec<Value> {
    let step = |limit, operations: u64, keys: &[(&str, Value)]| {
        let mut fault = fault.clone();
        for (key, value) in keys {
            fault[key] = value.clone();
        }
        let mut step = timed(limit, json!({ "responses": fault }));
        step[0]["until"] = json!({ "operations": operations });
        step
    };
    match &kind.pattern {
        Some(pattern) => step(
            LOSS_TIME_MAX,
            LOSS_OPERATIONS,
            &[("request", json!(pattern)), ("share", json!(LOST_FRACTION))],
        ),
        None => {
            let hit_nth = |nth: u64| step(POSITION_TIME, nth + 2, &[("nth", json!(nth))]);
            (1..=POSITIONS).flat_map(hit_nth).collect()
        }
    }
}
