//! Mutants of user-defined models, of whose operations nothing is known but their responses.

use checker_base::history::{History, Recorded, ValueId};
use checker_base::models::Model;
use rustc_hash::FxHashMap;
use serde_json::Value;

use super::{Kind, Mutants, at_places, responds, successes};

pub(super) const STALE: Kind = Kind {
    name: "stale_response",
    model: Model::Described,
    operations: &[],
    needs_end: false,
    mutants: stale,
    description: "An operation gets the last different response to the same request.",
    advice: "Detected if the change in between had completed before the request. Give `workload` \
             more `keys`, so that fewer operations overlap.",
};

pub(super) const CHANGED: Kind = Kind {
    name: "changed_response",
    mutants: changed,
    description: "One value in the response of an operation is changed.",
    advice: "Detected if the object file specifies the result of the operation.",
    ..STALE
};

fn stale(history: &History, count: usize) -> Mutants<'_> {
    let values = history.values();
    // The last response to each request, and the last one before it that differs.
    let mut responses = FxHashMap::default();
    let mut places = Vec::new();
    for place in successes(history) {
        let operation = &history.operations()[place];
        let Recorded { argument, response } = history.recorded()[place];
        let request = (operation.key, operation.function, values.words(argument));
        let (last, before) = responses.entry(request).or_insert((response, None));
        if !values.same(*last, response) {
            (*last, *before) = (response, Some(*last));
        }
        places.extend(before.map(|before| (place, before)));
    }
    at_places(&places, count, |(place, response)| responds(place, values.json(response)))
}

fn changed(history: &History, count: usize) -> Mutants<'_> {
    let values = history.values();
    let recorded = history.recorded();
    let mut places = successes(history);
    // A completion that repeats its argument has no result.
    places.retain(|place| {
        let Recorded { argument, response } = recorded[*place];
        response != ValueId::NIL && !values.same(argument, response)
    });
    at_places(&places, count, |place| {
        let mut response = values.json(recorded[place].response);
        change(&mut response);
        responds(place, response)
    })
}

/// Makes a small change to the last value in a response.
fn change(value: &mut Value) {
    match value {
        Value::Null => *value = 0.into(),
        Value::Bool(truth) => *truth = !*truth,
        Value::Number(number) => *value = number.as_i64().unwrap_or(-1).wrapping_add(1).into(),
        Value::String(text) => text.push('x'),
        Value::Array(list) => match list.last_mut() {
            Some(last) => change(last),
            None => list.push(0.into()),
        },
        Value::Object(fields) => match fields.values_mut().next_back() {
            Some(last) => change(last),
            None => drop(fields.insert("x".into(), 0.into())),
        },
    }
}
