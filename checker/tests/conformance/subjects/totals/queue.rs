//! Queues without an order: Jepsen's `total-queue`.

use serde_json::{Value, json};

use super::{attempts, element, last_requests, repeats_arguments, requests, successes};
use crate::case::{Case, Op};
use crate::random::Random;

/// The queue may keep an element that it hands out. It is drained in the end.
pub(super) fn generate(random: &mut Random) -> Case {
    let slots = requests(random);
let mut queue = Vec::new();
let mut ops = Vec::new();
    for slot in &slots {
        if random.one_in(3) {
            let place = random.below(queue.len().max(1));
            let taken = queue.get(place).cloned().filter(|_| slot.is_executed);
            if taken.is_some() && !random.one_in(6) {
                queue.remove(place);
            }
            ops.push(slot.op("dequeue", Value::Null, taken.unwrap_or_default()));
        } else {
            let value = element(random.below(8));
            queue.extend(slot.is_executed.then(|| value.clone()));
            ops.push(slot.op("enqueue", value.clone(), value));
        }
    }
    ops.push(last_requests(&slots, 0)[0].op("drain", Value::Null, json!(queue)));
    Case::new(ops, json!({}))
}

/// Nothing comes out before it went in. What went in before the queue was last found empty has come
/// out, if only by an operation of unknown outcome.
pub(super) fn is_valid(case: &Case) -> Option<bool> {
    let is_added = |value: &Value, taker: &Op| {
        attempts(case, "enqueue").any(|put| put.argument == *value && put.start <= taker.end)
    };
    let (empty, full): (Vec<_>, Vec<_>) = successes(case, "dequeue")
        .partition(|op| op.response.is_null() && !is_added(&Value::Null, op));
    let mut taken: Vec<_> = full.into_iter().map(|op| (op, &op.response)).collect();
    for drain in successes(case, "drain") {
        taken.extend(drain.response.as_array()?.iter().map(|value| (drain, value)));
    }
    let is_expected = taken.iter().all(|(taker, value)| is_added(value, taker));
    let looks: Vec<_> = empty.into_iter().chain(successes(case, "drain")).collect();
    let due = successes(case, "enqueue").filter(|put| looks.iter().any(|look| put.precedes(look)));
    let lost = due.filter(|put| {
        let place = taken.iter().position(|(_, value)| **value == put.argument);
        place.map(|place| taken.remove(place)).is_none()
    });
    let unknown = |f| attempts(case, f).filter(|op| op.is_indeterminate()).count();
    let is_complete = lost.count() <= unknown("dequeue") || unknown("drain") > 0;
    repeats_arguments(case, "enqueue").then_some(is_expected && is_complete)
}
