//! Changes to a history that keep it valid, and others that may make it wrong.

use checker::history::EventType;
use serde_json::json;

use super::operations::Operation;
use super::random::Random;

/// Swaps the results of equal operations, or moves operations in time.
pub(super) fn corrupted(operations: &[Operation], random: &mut Random) -> Vec<Operation> {
    let mut changed = operations.to_vec();
    for _ in 0..3 {
        let a = random.below(changed.len());
        let b = random.below(changed.len());
        if [a, b].iter().any(|place| changed[*place].outcome != EventType::Ok) {
            continue;
        }
        let [first, second] = [changed[a].clone(), changed[b].clone()];
        if (first.f, &first.argument) == (second.f, &second.argument)
            && first.result != second.result
        {
            (changed[a].result, changed[b].result) = (second.result, first.result);
        } else if random.one_in(3) {
            (changed[a].invoked, changed[a].completed) = (second.invoked, second.completed);
            (changed[b].invoked, changed[b].completed) = (first.invoked, first.completed);
        }
    }
    changed
}

pub(super) fn widened(operations: &[Operation], random: &mut Random) -> Vec<Operation> {
    let mut changed = operations.to_vec();
    let place = random.below(changed.len());
    let operation = &mut changed[place];
    // The distances are odd, so that no two events have the same time.
    let before = random.below(20) as u64;
    let after = random.below(20) as u64;
    operation.invoked = operation.invoked.saturating_sub(1000 * before + 1 + place as u64);
    operation.completed += 1000 * after + 1 + place as u64;
    changed
}

pub(super) fn forgotten(operations: &[Operation], random: &mut Random) -> Vec<Operation> {
    let mut changed = operations.to_vec();
    let place = random.below(changed.len());
    if changed[place].outcome == EventType::Ok {
        changed[place].outcome = EventType::Info;
    }
    changed
}

pub(super) fn without_one_read(operations: &[Operation], random: &mut Random) -> Vec<Operation> {
    let mut changed = operations.to_vec();
    let place = random.below(changed.len());
    if ["read", "get"].contains(&changed[place].f) {
        changed.remove(place);
    }
    changed
}

/// Moves the operations to one key, and adds the others on another key.
pub(super) fn keyed(operations: &[Operation], other: &[Operation]) -> Vec<Operation> {
    let named = |operations: &[Operation], name: &str| {
        let mut named = operations.to_vec();
        named.iter_mut().for_each(|operation| operation.key = Some(json!(name)));
        named
    };
    [named(operations, "a"), named(other, "b")].concat()
}

/// Repeats the operations much later.
pub(super) fn later(operations: &[Operation]) -> Vec<Operation> {
    let mut later = operations.to_vec();
    for operation in &mut later {
        operation.invoked += 10_000_000;
        operation.completed += 10_000_000;
    }
    later
}
