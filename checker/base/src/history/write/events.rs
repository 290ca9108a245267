//! Turns operations back into events.

use std::collections::VecDeque;

use rustc_hash::FxHashMap;
use serde_json::{Map, Value};

use super::super::mapping::is_note;
use super::super::{
    Cause, Event, EventType, History, NEVER, Outcome, Process, Recorded, ValueId, View, is_change,
};

/// An event as it is written.
pub(super) struct Written {
    pub(super) event: Event,
    /// The process that the event's own continues.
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
                let continues = (event.event_type == EventType::Invoke
                    && operation.process() != number)
                    .then_some(operation.operation().process);
                let is_last =
                    event.event_type.is_completion() || operation.outcome() == Outcome::Open;
                let own = if is_last { fields.remove(&(place as usize)) } else { None };
                let mut fields = own.unwrap_or_default();
                fields.retain(|name, _| !Event::FIELDS.contains(&name.as_str()));
                fields.retain(|name, _| !history.origin.is_mapped || !is_note(name));
                let cause = operation.recorded_cause().filter(|_| is_last);
                fields.extend(cause.map(|cause| (Cause::FIELD.into(), cause.name().into())));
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

/// Returns a process number for each operation, none of which has two at a time. Operations of one
/// process may touch in time, and then seem to overlap.
fn processes(history: &History) -> Vec<u64> {
    let operations = history.operations();
    let last = operations.iter().map(|operation| operation.process).max();
    let mut unused = u64::from(last.unwrap_or(0)) + 1..;
    // The numbers of each process, with the end of the last operation under each.
    let mut numbers: FxHashMap<u32, VecDeque<(u64, u32)>> = FxHashMap::default();
    let assigned = operations.iter().zip(history.ends()).map(|(operation, end)| {
        let own = numbers.entry(operation.process).or_default();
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
    let begins = operation.invoked() == position;
    let event_type = match operation.outcome() {
        _ if begins => EventType::Invoke,
        Outcome::Ok => EventType::Ok,
        Outcome::Fail => EventType::Fail,
        Outcome::Info | Outcome::Open => EventType::Info,
    };
    let has_steps = |value| history.values().list(value).is_some();
    let value = match recorded.response {
        _ if begins => recorded.argument,
        response
            if operation.outcome() == Outcome::Ok
                && response == ValueId::NIL
                && !is_repeated(&operation) =>
        {
            response
        }
        // An operation of unknown outcome may have a part of its results.
        response if operation.outcome() == Outcome::Info && has_steps(response) => response,
        _ => operation.id(),
    };
    let value = history.values().json(value);
    let key = operation.operation().key;
    let key = history.values().json(key);
    Event {
        index: position as u64,
        time: history.time(position),
        process: Process::Client(operation.process()),
        event_type,
        f: operation.f().into(),
        key: (!key.is_null()).then_some(key),
        value,
        node: if begins { operation.node() } else { operation.last_node() }.map(str::to_string),
        error: operation.error().filter(|_| !begins).map(str::to_string),
        fault: None,
        stage: None,
    }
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
