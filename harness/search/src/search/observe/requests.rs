//! The kinds of request in a history.

use checker::history::History;
use checker::nemesis::FaultLine;
use faultline_spec::workload::RequestKind;
use serde::Deserialize;
use serde_json::Value;

use crate::search::catalog::Requests;
use crate::search::setup::{CLIENT, Setup};

/// The most kinds that one line adds. It lists commits and frequent kinds first.
const KINDS_MAX: usize = 20;

/// Returns what `observe_requests` and the faults of responses have seen.
pub(super) fn seen(history: &History, setup: &Setup) -> Requests {
    let Some(client) = setup.0.get(CLIENT).and_then(Value::as_str) else { return Requests::new() };
    let lists = history.nemesis().iter().map(|event| FaultLine::of(event).requests());
    let lists = lists.filter_map(|list| Vec::<(RequestKind, u64)>::deserialize(list).ok());
    let kinds = lists.flat_map(|list| list.into_iter().take(KINDS_MAX));
    kinds.map(|(kind, _)| (client.into(), kind)).collect()
}
