//! Scenarios in which a request is applied, and its response is lost.

use std::collections::BTreeSet;
use std::time::Duration;

use faultline_spec::workload::{Instead, RequestKind, RequestPurpose, duration_words};
use serde_json::{Value, json};

use crate::search::scenarios::scenario::{Family, Scenario, Writer, timed};
use crate::search::subject::clients::Client;
use crate::search::subject::setup::CLIENT;

/// Responses are lost for so many operations, but at most for so long. Most bugs need a race after
/// the loss, so one hit is seldom enough.
const LOSS_OPERATIONS: u64 = 30;
const LOSS_TIME_MAX: Duration = Duration::from_secs(10);
/// The retry of a request must have a good chance to get its response.
const LOST_FRACTION: &str = "40%";
/// An operation may need ten responses in a row.
const LOST_FRACTION_OF_ALL: &str = "15%";
/// Of a protocol that cannot be read, each of so many requests is hit in turn, each for so long.
const POSITIONS: u64 = 8;
const POSITION_TIME: Duration = Duration::from_secs(1);

/// The kinds of request that runs have seen, each with the client of its run.
pub(crate) type Requests = BTreeSet<(String, RequestKind)>;

/// Loses the response to each kind of request in each way, at once and after a delay.
pub(super) fn lost_responses(writer: &Writer<'_>, requests: &Requests) -> Vec<Scenario> {
    let mut all = Vec::new();
    for client in &writer.subject.clients {
        let is_program = writer.subject.is_program(client);
        let kinds = requests.iter().filter(|(name, _)| *name == client.name).map(|(_, kind)| kind);
        // The first run shows the requests of one client. Others show theirs in these scenarios.
        let sends_requests = if kinds.clone().next().is_some() {
            kinds.clone().any(|kind| kind.of_clients)
        } else {
            requests.iter().any(|(_, kind)| kind.of_clients)
        };
        if is_program && sends_requests {
            all.extend(of_any_request(writer, client, kinds.clone()));
        }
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
            for way in ways(kind.is_http && may_misread_status) {
                for is_late in [true, false] {
                    let loss = Loss { client, kind, way, is_late };
                    all.push(loss.scenario(writer, family, steps(kind, &loss.fault(writer))));
                }
            }
        }
    }
    all
}

/// Loses some responses to all requests of a client. Their names do not say which request is the
/// dangerous one: a job queue loses a job with the response to `RPOP`, and also sends `EXEC`.
fn of_any_request<'a>(
    writer: &Writer<'_>,
    client: &Client,
    kinds: impl Iterator<Item = &'a RequestKind>,
) -> Vec<Scenario> {
    let own = Vec::from_iter(kinds.filter(|kind| kind.of_clients));
    let any = RequestKind {
        name: "any request".into(),
        pattern: None,
        purpose: RequestPurpose::Commit,
        is_http: !own.is_empty() && own.iter().all(|kind| kind.is_http),
        of_clients: true,
    };

    let mut all = Vec::new();
    for way in ways(any.is_http) {
        for is_late in [true, false] {
            let loss = Loss { client, kind: &any, way, is_late };
            let keys = [("share", json!(LOST_FRACTION_OF_ALL))];
            let steps = step(&loss.fault(writer), &keys, LOSS_TIME_MAX, 2 * LOSS_OPERATIONS);
            all.push(loss.scenario(writer, Family::Commit, steps));
        }
    }
    all
}

/// Returns what a sender may get instead of its response.
fn ways(has_status: bool) -> Vec<Instead> {
    let mut ways = vec![Instead::Status(500), Instead::Close, Instead::Reset];
    ways.retain(|way| has_status || !matches!(way, Instead::Status(_)));
    ways
}

/// One way to replace the responses to one kind of request.
#[derive(Clone, Copy)]
struct Loss<'a> {
    client: &'a Client,
    kind: &'a RequestKind,
    way: Instead,
    is_late: bool,
}

impl Loss<'_> {
    /// Returns the options of the fault, without those that select the requests.
    fn fault(&self, writer: &Writer<'_>) -> Value {
        let to = if self.kind.of_clients { "clients" } else { "all" };
        let mut fault = json!({ "to": to, "instead": self.way });
        if self.is_late {
            fault["delay"] = duration_words(writer.timing.rival_write()).into();
        }
        fault
    }

    fn scenario(&self, writer: &Writer<'_>, family: Family, steps: Vec<Value>) -> Scenario {
        let Self { client, kind, way, is_late } = *self;
        let sender = if kind.of_clients { "clients" } else { "nodes" };
        let late = if is_late { "a late " } else { "" };
        let name = format!(
            "{}: {late}{way} instead of the response to {} of {sender}",
            client.name, kind.name
        );
        // A delay lets another writer in. Clients retry less often after a reset, and a read seldom
        // changes anything.
        let drawbacks = [!is_late, way == Instead::Reset, kind.purpose == RequestPurpose::Read];
        let round = drawbacks.into_iter().filter(|applies| *applies).count();
        let scenario = writer.scenario(family, name, vec![steps]).in_round(round);
        let setup = scenario.setup.clone().with(CLIENT, client.name.as_str());
        Scenario { setup, ..scenario }
    }
}

/// Selects requests by the kind's pattern, or without one, by their position.
fn steps(kind: &RequestKind, fault: &Value) -> Vec<Value> {
    match &kind.pattern {
        Some(pattern) => {
            let keys = [("request", json!(pattern)), ("share", json!(LOST_FRACTION))];
            step(fault, &keys, LOSS_TIME_MAX, LOSS_OPERATIONS)
        }
        None => {
            let hit_nth = |nth: u64| step(fault, &[("nth", json!(nth))], POSITION_TIME, nth + 2);
            (1..=POSITIONS).flat_map(hit_nth).collect()
        }
    }
}

/// Injects a fault with some more keys for so many operations, but at most for `limit`.
fn step(fault: &Value, keys: &[(&str, Value)], limit: Duration, operations: u64) -> Vec<Value> {
    let mut fault = fault.clone();
    for (key, value) in keys {
        fault[key] = value.clone();
    }
    let mut step = timed(limit, json!({ "responses": fault }));
    step[0]["until"] = json!({ "operations": operations });
    step
}
