//! Finds the kinds of request in a history, so that scenarios can lose the responses to each.
//!
//! A nemesis line may list the kinds that nodes have responded to, each with its count.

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
    let mut requests = Requests::new();
    // A scenario needs the client that sends a kind, so a kind without one is of no use.
    let Some(client) = setup.0.get(CLIENT).and_then(Value::as_str) else { return requests };

    for event in history.nemesis() {
        let listed = FaultLine::of(event).requests();
        // Most lines have no such list.
        let Ok(counts) = Vec::<(RequestKind, u64)>::deserialize(listed) else { continue };
        for kind in worth_a_scenario(counts) {
            requests.insert((client.into(), kind));
        }
    }
    requests
}

/// Returns the kinds that a later run will probably send again, and commits however rare they are.
fn worth_a_scenario(counts: Vec<(RequestKind, u64)>) -> Vec<RequestKind> {
    let highest_count = counts.iter().map(|(_, count)| *count).max().unwrap_or_default();

    let mut kinds = Vec::new();
    for (kind, count) in counts {
        // A rare kind is sent only at a start, or has a random word in its path.
        let recurs = count > 1 && count * RARITY_MAX >= highest_count;
        if recurs || kind.purpose == RequestPurpose::Commit {
            kinds.push(kind);
        }
    }
    kinds.truncate(KINDS_MAX);
    kinds
}
