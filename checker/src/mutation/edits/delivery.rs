//! Mutants of brokers: consumers get other messages.

use checker_base::history::{History, Outcome, ValueId};
use checker_base::models::Model;
use rustc_hash::{FxHashMap, FxHashSet};
use serde_json::Value;

use super::{Edit, Kind, Mutants, at_places, invented, responds, successes};

pub(super) const LOST: Kind = Kind {
    name: "lost_message",
    model: Model::Delivery,
    operations: &["receive"],
    needs_end: true,
    mutants: lost,
    description: "A broker never delivers a message whose `publish` it acknowledged.",
    advice: "Detected if the queue is found empty after the last fault, and for longer than \
         `redelivers_within`. At-most-once delivery permits it.",
};

pub(super) const DUPLICATED: Kind = Kind {
    name: "duplicated_message",
    needs_end: false,
    mutants: |history, count| from_empty_queue(history, count, |last| last),
    description: "A broker delivers the last message of an empty queue again.",
    advice: "At-least-once delivery permits it. Set `delivery` to what the broker guarantees.",
    ..LOST
};

pub(super) const INVENTED: Kind = Kind {
    name: "invented_message",
    mutants: |history, count| from_empty_queue(history, count, invented),
    description: "A broker delivers a message that no client published.",
    advice: "Detected if every `publish` records its message.",
    ..DUPLICATED
};

/// Lets all deliveries of a message fail, and their acknowledgements with them. Messages that are
/// published or delivered in batches are left alone.
fn lost(history: &History, count: usize) -> Mutants<'_> {
    let key_and_text =
        |place: usize, value| (history.operations()[place].key, history.values().words(value));
    let deliveries = ok_operations(history, "receive");
    let mut delivered = FxHashSet::default();
    for &place in &deliveries {
        let (_, message) = delivery(history, place);
        delivered.insert(key_and_text(place, message));
    }

    // Losing a message changes the history only if it was delivered.
    let mut places = ok_operations(history, "publish");
    places.retain(|place| {
        delivered.contains(&key_and_text(*place, history.recorded()[*place].argument))
    });
    at_places(&places, count, move |place| {
        let key = history.operations()[place].key;
        let message = history.recorded()[place].argument;
        let has_message = |place: &usize| {
            history.operations()[*place].key == key
                && history.values().same(delivery(history, *place).1, message)
        };
        let own = deliveries.iter().copied().filter(has_message);
        let failed = own.flat_map(|place| [place].into_iter().chain(settlement(history, place)));
        failed.map(|operation| Edit { operation, response: None }).collect()
    })
}

/// Lets a `receive` that found its queue empty return what `change` makes of the last delivery.
fn from_empty_queue(history: &History, count: usize, change: fn(Value) -> Value) -> Mutants<'_> {
    let values = history.values();
    let mut last = FxHashMap::default();
    let mut places = Vec::new();
    for place in ok_operations(history, "receive") {
        let key = history.operations()[place].key;
        let response = history.recorded()[place].response;
        if response == ValueId::NIL || values.list(response).is_some_and(<[_]>::is_empty) {
            places.extend(last.get(&key).map(|last| (place, *last)))
        } else {
            last.insert(key, response);
        }
    }
    at_places(&places, count, move |(place, last)| responds(place, change(values.json(last))))
}

fn ok_operations(history: &History, f: &str) -> Vec<usize> {
    let function = history.function(f);
    let mut places = successes(history);
    places.retain(|place| Some(history.operations()[*place].function) == function);
    places
}

/// Returns the id and the message of a delivery. A message alone is its own id.
fn delivery(history: &History, place: usize) -> (ValueId, ValueId) {
    let response = history.recorded()[place].response;
    history.values().pair(response).unwrap_or((response, response))
}

/// Returns the first `ack` or `nack` that names a delivery, if it succeeded.
fn settlement(history: &History, place: usize) -> Option<usize> {
    let operations = history.operations();
    let (id, message) = delivery(history, place);
    let names = [id, message, history.recorded()[place].response];
    let functions = ["ack", "nack"].map(|f| history.function(f));
    let settles = |later: &usize| {
        let operation = &operations[*later];
        let argument = history.recorded()[*later].argument;
        functions.contains(&Some(operation.function))
            && operation.key == operations[place].key
            && operation.invoked > operations[place].completed
            && operation.outcome != Outcome::Fail
            && names.iter().any(|name| history.values().same(*name, argument))
    };
    (place..operations.len()).find(settles).filter(|ack| operations[*ack].outcome == Outcome::Ok)
}
