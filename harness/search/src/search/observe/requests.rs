//! The kinds of request in a history.

use checker::history::History;
use checker::nemesis::FaultLine;
use faultline_spec::workload::{RequestKind, RequestPurpose};
use serde::Deserialize;
use serde_json::Value;

use crate::search::catalog::Requests;
use crate::search::setup::{CLIENT, Setup};

/// The most kinds that one line adds. It lists commits and frequent kinds first.
const KINDS_MAX: usize = 20;
/// A scenario would seldom meet a kind that is so many times rarer than the most frequent one.
const RARITY_MAX: u64 = 50;

/// Returns what `observe_requests` and the faults of responses have seen.
pub(super) fn seen(history: &History, setup: &Setup) -> Requests {
    let Some(client) = setup.0.get(CLIENT).and_then(Value::as_str) else { return Requests::new() };
    let lists = history.nemesis().iter().map(|event| FaultLine::of(event).requests());
    let lists = lists.filter_map(|list| Vec::<(RequestKind, u64)>::deserialize(list).ok());
    lists.flat_map(recurring).map(|kind| (client.into(), kind)).collect()
}

/// Leaves out what is sent only at a start, or has a random word in its path. Commits stay.
fn recurring(list: Vec<(RequestKind, u64)>) -> impl Iterator<Item = RequestKind> {
    let most = list.iter().map(|(_, count)| *count).max().unwrap_or_default();
    let recurs = move |count: u64| count > 1 && count * RARITY_MAX >= most;
    let kept =
        list.into_iter().filter(move |it| it.0.purpose == RequestPurpose::Commit || recurs(it.1));
    kept.take(KINDS_MAX).map(|(kind, _)| kind)
}
