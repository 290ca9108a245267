//! Simulates valid histories of an object.

use checker::history::{Event, EventType, History, Process};
use serde_json::Value;

use super::objects::{Simulated, State};
use super::random::Random;

/// The number of operations in a history.
const OPERATIONS: usize = 40;
/// The most operations that are open at once.
const CLIENTS: usize = 4;

/// An operation with its interval. Each has its own process, so that intervals can change freely.
#[derive(Clone, Debug)]
pub(super) struct Operation {
    pub(super) f: &'static str,
    pub(super) key: Option<Value>,
    pub(super) argument: Value,
    pub(super) result: Value,
    pub(super) outcome: EventType,
    pub(super) invoked: u64,
    pub(super) completed: u64,
}

pub(super) fn history(operations: &[Operation]) -> History {
    History::pair(events(operations)).unwrap()
}

pub(super) fn events(operations: &[Operation]) -> Vec<Event> {
    let mut events = Vec::new();
    for (process, operation) in operations.iter().enumerate() {
        let event = |time, event_type, value: &Value| Event {
            index: 0,
            time,
            process: Process::Client(process as u64),
            event_type,
            f: operation.f.into(),
            key: operation.key.clone(),
            value: value.clone(),
            node: None,
            error: None,
            fault: None,
            stage: None,
        };
        events.push(event(operation.invoked, EventType::Invoke, &operation.argument));
        let is_ok = operation.outcome == EventType::Ok;
        let value = if is_ok { &operation.result } else { &operation.argument };
        events.push(event(operation.completed, operation.outcome, value));
    }
    events.sort_by_key(|event| event.time);
    for (index, event) in events.iter_mut().enumerate() {
        event.index = index as u64;
    }
    events
}

/// Simulates a valid history. Events are far apart in time, so that others fit between them.
pub(super) fn valid(simulated: &Simulated, random: &mut Random) -> Vec<Operation> {
    valid_from(State::default(), 0, simulated, random)
}

/// Simulates a valid history of an object in some state. `next` makes values unique.
pub(super) fn valid_from(
    mut state: State,
    mut next: u64,
    simulated: &Simulated,
    random: &mut Random,
) -> Vec<Operation> {
    let mut time = 0;
    let mut operations: Vec<Operation> = Vec::new();
    // Open operations, and whether they have taken effect.
    let mut open: Vec<(usize, bool)> = Vec::new();
    while operations.len() < OPERATIONS || !open.is_empty() {
        time += 1000;
        if open.len() < CLIENTS && operations.len() < OPERATIONS && random.one_in(2) {
            let (f, argument) = (simulated.invoke)(random, &mut next);
            open.push((operations.len(), false));
            let result = Value::Null;
            let outcome = EventType::Info;
            let completed = u64::MAX;
            operations.push(Operation {
                f,
                key: None,
                argument,
                result,
                outcome,
                invoked: time,
                completed,
            });
            continue;
        }
        if open.is_empty() {
            continue;
        }
        let place = random.below(open.len());
        let (number, took_effect) = open[place];
        let operation = &mut operations[number];
        if took_effect || random.one_in(24) {
            // An operation that completes before it took effect never does. Its outcome is unknown
            // or a failure.
            operation.completed = time;
            if !took_effect && random.one_in(2) {
                operation.outcome = EventType::Fail;
            }
            open.swap_remove(place);
        } else {
            open[place].1 = true;
            match (simulated.apply)(&mut state, operation.f, &operation.argument) {
                Some(result) => (operation.result, operation.outcome) = (result, EventType::Ok),
                None => operation.outcome = EventType::Fail,
            }
        }
    }
    operations
}
