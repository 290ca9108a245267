//! Shrinks the initial state of an excerpt of a history, so that its check is fast.
//!
//! For example, an element that is in a set throughout the excerpt proves nothing. It is left out
//! of the state and of every response. Likewise, a counter is shifted to begin at 0.

use std::collections::{BTreeMap, BTreeSet};

use checker_base::history::{History, Outcome, ValueId};
use checker_base::models::Model;
use rustc_hash::FxHashMap;

use super::object::{Request, Response, State};

/// Returns the state with which these operations can begin if `responses` replace theirs. Changes
/// the responses of reads accordingly.
pub(super) fn shortened(
    state: &State,
    model: Model,
    history: &History,
    places: &[u32],
    responses: &mut BTreeMap<u32, Response>,
) -> State {
    match state {
        State::Sum(sum) => {
            for (place, response) in reads(history, places, responses) {
                let Response::Number(read) = response else { continue };
                responses.insert(place, Response::Number(read.saturating_sub(*sum)));
            }
            State::Sum(0)
        }
        State::Set(set) if model == Model::Set => {
            State::Set(shortened_set(set, history, places, responses))
        }
        state => state.clone(),
    }
}

/// Leaves out the elements that every read has and no other operation names.
fn shortened_set(
    set: &BTreeSet<ValueId>,
    history: &History,
    places: &[u32],
    responses: &mut BTreeMap<u32, Response>,
) -> BTreeSet<ValueId> {
    let reads = reads(history, places, responses);

    // Count the reads that have each element, and keep the elements that all of them have.
    let mut constant: FxHashMap<ValueId, usize> = set.iter().map(|element| (*element, 0)).collect();
    for (_, response) in &reads {
        let Response::Elements(elements) = response else { continue };
        for element in elements {
            constant.entry(*element).and_modify(|count| *count += 1);
        }
    }
    constant.retain(|_, count| *count == reads.len());

    // The result of any other operation may depend on whether its element is present.
    for place in places {
        let request = Request::of(history, &history.operations()[*place as usize]);
        if request.f != "read" {
            let (element, _) = request.element();
            constant.remove(&element);
        }
    }

    for (place, response) in reads {
        let Response::Elements(mut elements) = response else { continue };
        elements.retain(|element| !constant.contains_key(element));
        responses.insert(place, Response::Elements(elements));
    }
    set.iter().copied().filter(|element| !constant.contains_key(element)).collect()
}

/// Lists the reads of the whole object with their responses.
fn reads(
    history: &History,
    places: &[u32],
    responses: &BTreeMap<u32, Response>,
) -> Vec<(u32, Response)> {
    let response = |place: &u32| {
        let operation = &history.operations()[*place as usize];
        let request = Request::of(history, operation);
        if request.f != "read" || operation.outcome != Outcome::Ok {
            return None;
        }
        let recorded = || match history.values().list(request.value) {
            Some(elements) => Response::Elements(elements.to_vec()),
            None => {
                Response::Number(history.values().as_integer(request.value).unwrap_or_default())
            }
        };
        Some((*place, responses.get(place).cloned().unwrap_or_else(recorded)))
    };
    places.iter().filter_map(response).collect()
}
