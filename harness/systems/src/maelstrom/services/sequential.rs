//! `seq-kv`: all requests have one order, which each client sees in its own, but late.

use std::collections::{BTreeMap, VecDeque};

use faultline_base::random::Random;
use serde_json::Value;

use super::store::{Refusal, Request};

/// How many changes back a client may see the store.
const CHANGES_BACK_MAX: u64 = 32;

/// A sequentially consistent store.
///
/// A request that changes nothing may take place in a state of the past, unless its client has seen
/// a newer one. All others take place in the latest.
#[derive(Debug, Default)]
pub(super) struct SequentialStore {
    /// The number of changes so far. State `n` has the first `n` of them.
    changes: u64,
    /// The values of each key, with the number of the change that wrote them, oldest first.
    keys: BTreeMap<String, VecDeque<(u64, Value)>>,
    /// The latest state that each client has seen.
    seen: BTreeMap<String, u64>,
}

impl SequentialStore {
    pub(super) fn execute(
        &mut self,
        client: &str,
        request: &Request,
        random: &mut Random,
    ) -> Result<Value, Refusal> {
        let oldest = self.changes.saturating_sub(CHANGES_BACK_MAX);
        let seen = self.seen.entry(client.into()).or_default();
        let first = oldest.max(*seen);
        let state = first + random.below(self.changes - first + 1);
        let values = self.keys.entry(request.key.clone()).or_default();
        let past = values.iter().rfind(|(change, _)| *change <= state).map(|(_, value)| value);
        let outcome = request.apply(past);
        if outcome.as_ref().map_or(true, |value| Some(value) == past) {
            *seen = state;
            return outcome;
        }
        let latest = values.back().map(|(_, value)| value);
        let outcome = request.apply(latest);
        if let Ok(value) = &outcome
            && Some(value) != latest
        {
            self.changes += 1;
            values.push_back((self.changes, value.clone()));
            // One value from before the oldest state is still seen in it.
            while values.get(1).is_some_and(|(change, _)| *change <= oldest) {
                values.pop_front();
            }
        }
        *seen = self.changes;
        outcome
    }
}
