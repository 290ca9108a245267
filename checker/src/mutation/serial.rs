//! Replays a history on a serial system, with the same requests at the same times. The result
//! passes every check, so it can be mutated where no serial order explains the original.

use std::collections::BTreeMap;

use checker_base::history::{History, Operation, Outcome};
use checker_base::history::{Object, Objects};
use checker_base::models::Model;

use super::object::{Request, Response, State};

/// How many elements all responses may have together, for each operation and each recorded value. A
/// system whose reads were short or empty would otherwise be replayed with reads of everything.
const ELEMENTS_MAX: usize = 4;

/// Returns the history with the responses of a serial system, and the states in which its objects
/// begin. If the responses would be much longer than the recorded ones, only the first part is
/// replayed. Returns nothing if no such system is known for its operations.
pub(super) fn replay_serially(history: &History, model: Model) -> Option<(History, Vec<State>)> {
    let is_known = |f: &str| model.operations().contains(&f) || f == "drain";
    if !history.functions().all(is_known) {
        return None;
    }
    let part = || replay_serially(&first(history, history.operations().len() / 2)?, model);
    replay_whole(history, model).or_else(part)
}

/// Returns the first operations of a history that has more.
pub(super) fn first(history: &History, count: usize) -> Option<History> {
    let next = history.operations().get(count)?;
    let places: Vec<_> = (0..count as u32).collect();
    Some(history.excerpt(&places, next.invoked, &BTreeMap::new()))
}

/// Replays the whole history, unless that would take too many elements.
fn replay_whole(history: &History, model: Model) -> Option<(History, Vec<State>)> {
    let mut room = ELEMENTS_MAX * (history.operations().len() + history.values().size());
    let mut responses: Vec<_> = vec![None; history.operations().len()];
    let objects = Objects::of(history);
    let mut beginnings = Vec::new();
    for number in 0..objects.len() {
        let object = objects.get(number);
        let mut state = State::beginning(history, model, &object)?;
        beginnings.push(state.clone());
        for place in in_order_of_completion(history, &object) {
            let request = Request::of(history, &history.operations()[place as usize]);
            let response = state.respond(&request);
            room = room.checked_sub(response.size())?;
            responses[place as usize] = Some(response);
        }
    }
    let history = history.with_ends(|values, place, operation| {
        let response = responses[place].take()?;
        let outcome = response.outcome();
        let is_same = response == Response::Done && operation.outcome == outcome;
        if is_same {
            return None;
        }
        Some((Request::of(history, operation).interned(&response, values), outcome))
    });
    Some((history, beginnings))
}

/// Lists the places of the operations that took effect, in the order in which they completed. Those
/// of unknown outcome took none.
pub(super) fn in_order_of_completion(history: &History, object: &Object<'_>) -> Vec<u32> {
    let mismatch = history.error("mismatch");
    let took_effect = |operation: &Operation| match operation.outcome {
        Outcome::Ok => true,
        Outcome::Fail => history.is_error(operation, mismatch),
        _ => false,
    };
    let operations = object.iter().filter(|(_, operation)| took_effect(operation));
    let mut order: Vec<_> = operations.map(|(place, _)| place).collect();
    order.sort_unstable_by_key(|place| history.operations()[*place as usize].completed);
    order
}
