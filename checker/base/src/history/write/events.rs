//! Turns operations back into events.

use std::collections::VecDeque;

use rustc_hash::FxHashMap;
use serde_json::{Map, Value};

use super::super::{
    Cause, Event, EventType, History, NEVER, Outcome, Process, Recorded, ValueId, View, is_change,
};

/// An event as it is written.
pub(super) struct Written {
    pub(super) event: Event,
    /// The original process, on an invocation that is written with another process number.
    pub(super) continues: Option<u32>,
    /// The other fields of its operation, on its last line.
    pub(super) fields: Map<String, Value>,
}

/// Lists all events in order, each with its position, which is also its index.
pub(super) fn events(history: &History) -> impl Iterator<Item = (usize, Written)> {
    let places = places(history);
    let processes = processes(history);
    let mut fields = history.fields_by_operation();
    let mut nemesis = history.nemesis().iter();
    (0..history.events()).filter_map(move |position| {
        let written = match places[position] {
            NEVER => {
                let event = Event { index: position as u64, ..nemesis.next()?.clone() };
                Written { event, continues: None, fields: Map::new() }
            }
            place => {
                let recorded = history.recorded()[place as usize];
                let number = processes[place as usize];
                let operation = history.view(place as usize);
                let event = of_client(history, operation, position, recorded);
                let is_continued =
                    event.event_type == EventType::Invoke && operation.process() != number;
                let continues = is_continued.then_some(operation.operation().process);

                // The other fields go on the last event of the operation.
                let is_last =
                    event.event_type.is_completion() || operation.outcome() == Outcome::Open;
                let own = if is_last { fields.remove(&(place as usize)) } else { None };
                let mut fields = own.unwrap_or_default();
                fields.retain(|name, _| !Event::FIELDS.contains(&name.as_str()));
                fields.retain(|name, _| !history.origin.notes.contains(&name.as_str()));
                if is_last && let Some(cause) = operation.recorded_cause() {
                    fields.insert(Cause::FIELD.into(), cause.name().into());
                }
                Written {
                    event: Event { process: Process::Client(number), ..event },
                    continues,
                    fields,
                }
            }
        };
        Some((position, written))
    })
}

/// Whether some process needs several numbers.
pub(super) fn has_continued(history: &History) -> bool {
    let own = history.operations().iter().map(|operation| u64::from(operation.process));
    !own.eq(processes(history))
}

/// Returns the index of each event's operation; [`NEVER`] for events of the fault injector.
fn places(history: &History) -> Vec<u32> {
    let mut places = vec![NEVER; history.events()];
    let operations = history.operations().iter().zip(history.ends()).enumerate();
    for (place, (operation, end)) in operations {
        places[operation.invoked as usize] = place as u32;
        if end != NEVER {
            places[end as usize] = place as u32;
        }
    }
    places
}

/// Returns a process number for each operation, such that no number has two operations at a time.
/// Operations of one process may touch in time and then seem to overlap, so it needs further ones.
fn processes(history: &History) -> Vec<u64> {
    let operations = history.operations();
    let last = operations.iter().map(|operation| operation.process).max();
    let mut unused = u64::from(last.unwrap_or(0)) + 1..;
    // The numbers of each process, with the end of the last operation under each.
    let mut numbers: FxHashMap<u32, VecDeque<(u64, u32)>> = FxHashMap::default();
    let assigned = operations.iter().zip(history.ends()).map(|(operation, end)| {
        let own = numbers.entry(operation.process).or_default();
        // Reuse the oldest number if its operation has ended.
        let free = own.pop_front_if(|(_, end)| *end < operation.invoked);
        let number = match free {
            Some((number, _)) => number,
            None if own.is_empty() => operation.process.into(),
            None => unused.next().unwrap_or_default(),
        };
        own.push_back((number, end));
        number
    });
    assigned.collect()
}

/// Builds an event of a client.
fn of_client(history: &History, operation: View<'_>, position: usize, recorded: Recorded) -> Event {
    let is_invocation = operation.invoked() == position;
    let event_type = match operation.outcome() {
        _ if is_invocation => EventType::Invoke,
        Outcome::Ok => EventType::Ok,
        Outcome::Fail => EventType::Fail,
        Outcome::Info | Outcome::Open => EventType::Info,
    };
    let value = if is_invocation {
        recorded.argument
    } else {
        completion_value(history, &operation, recorded.response)
    };
    let value = history.values().json(value);
    let key = history.values().json(operation.operation().key);
    let node = if is_invocation { operation.node() } else { operation.last_node() };
    let error = if is_invocation { None } else { operation.error() };
    Event {
        index: position as u64,
        time: history.time(position),
        process: Process::Client(operation.process()),
        event_type,
        f: operation.f().into(),
        key: if key.is_null() { None } else { Some(key) },
        value,
        node: node.map(str::to_string),
        error: error.map(str::to_string),
        fault: None,
        stage: None,
    }
}

/// Returns the value that is written on the completion of an operation.
fn completion_value(history: &History, operation: &View<'_>, response: ValueId) -> ValueId {
    let keeps_response = match operation.outcome() {
        Outcome::Ok => response == ValueId::NIL && !is_repeated(operation),
        // An operation of unknown outcome may have a part of its results.
        Outcome::Info => history.values().list(response).is_some(),
        Outcome::Fail | Outcome::Open => false,
    };
    if keeps_response { response } else { operation.id() }
}

/// Whether a completion without a value repeats the argument, as other checkers expect. For any
/// other operation, `null` may be a result.
fn is_repeated(operation: &View<'_>) -> bool {
    is_change(operation.f()) || matches!(operation.f(), "read" | "get" | "acquire")
}

/// Whether a value is a micro-operation such as `["r", key, value]`.
pub(super) fn is_step(value: &Value) -> bool {
    let names = ["r", "w", "append", "read", "write"];
    match value.as_array().map(Vec::as_slice) {
        Some([Value::String(name), _, _]) => names.contains(&name.as_str()),
        _ => false,
    }
}
