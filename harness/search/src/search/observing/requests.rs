//! Finds the kinds of request in a history, so that scenarios can lose the responses to each.
//!
//! A nemesis line may list the kinds that nodes have responded to, each with its count.

use std::collections::BTreeSet;

use checker::history::History;
use checker::nemesis::FaultLine;
use faultline_spec::workload::{RequestKind, RequestPurpose};
use serde::Deserialize;
use serde_json::Value;

use crate::search::scenarios::catalog::Requests;
use crate::search::subject::setup::{CLIENT, Setup};

/// The most kinds that one line adds. It lists commits and frequent kinds first.
const KINDS_MAX: usize = 20;
/// A scenario would seldom meet a kind that is so many times rarer than the most frequent one.
const RARITY_MAX: u64 = 50;

/// What `observe_requests` and the faults of responses have seen.
#[derive(Default)]
pub(super) struct Seen {
    /// The kinds that a later run will probably send again, and commits however rare they are.
    pub(super) worth_a_scenario: Requests,
    /// The names of some of the others.
    pub(super) rare: BTreeSet<String>,
}

pub(super) fn seen(history: &History, setup: &Setup) -> Seen {
    let mut seen = Seen::default();
    // A scenario needs the client that sends a kind, so a kind without one is of no use.
    let Some(client) = setup.0.get(CLIENT).and_then(Value::as_str) else { return seen };

    for event in history.nemesis() {
        let listed = FaultLine::of(event).requests();
        // Most lines have no such list.
        let Ok(counts) = Vec::<(RequestKind, u64)>::deserialize(listed) else { continue };
        seen.add(client, counts);
    }
    seen
}

impl Seen {
    fn add(&mut self, client: &str, counts: Vec<(RequestKind, u64)>) {
        let highest_count = counts.iter().map(|(_, count)| *count).max().unwrap_or_default();
        let mut added = 0;
        for (kind, count) in counts {
            // A rare kind is sent only at a start, or has a random word in its path.
            let recurs = count > 1 && count * RARITY_MAX >= highest_count;
            let is_worthwhile = recurs || kind.purpose == RequestPurpose::Commit;
            if is_worthwhile && added < KINDS_MAX {
                self.worth_a_scenario.insert((client.into(), kind));
                added += 1;
            } else if self.rare.len() < KINDS_MAX {
                self.rare.insert(kind.name);
            }
        }
    }
}
