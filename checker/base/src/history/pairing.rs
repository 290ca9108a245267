//! Pairs invocations with completions and checks that the history is well-formed.

use std::collections::HashMap;
use std::sync::Arc;

use rustc_hash::FxBuildHasher;
use serde_json::Value;

use super::clients::ClientTable;
use super::names::NONE;
use super::operation::{History, Malformed, NEVER, Operation, Outcome, Recorded};
use super::{Event, EventType, Process, ValueId};

/// An event of a client with interned names and values.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ClientEvent {
    pub(crate) time: u64,
    pub(crate) process: u32,
    pub(crate) key: ValueId,
    pub(crate) value: ValueId,
    pub(crate) event_type: EventType,
    pub(crate) function: u8,
    pub(crate) node: u8,
    pub(crate) error: u8,
}

/// Builds a history event by event.
#[derive(Debug, Default)]
pub(crate) struct Pairing {
    pub(super) history: History,
    processes: ProcessStates,
    events: usize,
    last_time: u64,
    /// Whether the harness wrote the history. In any other, `cause` is an ordinary field.
    is_run: bool,
}

impl Pairing {
    /// Adds an event of a client, with the map of its other fields or nil. Its names and values are
    /// interned in `self.history`. Returns the index of its operation.
    #[inline(always)]
    pub(super) fn take(
        &mut self,
        event: &ClientEvent,
        fields: ValueId,
        line: usize,
    ) -> Result<u32, Malformed> {
        let position = self.assign_position(event.time, line)?;
        let place = match event.event_type {
            EventType::Invoke => self.begin(event, position),
            _ => self.complete(event, position),
        };
        let place = place.map_err(|reason| Malformed { line, reason })?;
        if fields != ValueId::NIL {
            // A `cause` that the harness wrote is stored apart from the ordinary fields.
            let is_stored = self.is_run && self.history.take_cause(place as usize, fields);
            if !is_stored {
                self.history.fields.push((place, fields));
            }
        }
        Ok(place)
    }

    /// Adds an event of the fault injector.
    pub(super) fn take_nemesis(&mut self, event: Event, line: usize) -> Result<(), Malformed> {
        self.assign_position(event.time, line)?;
        self.is_run |= event.f == "phase";
        self.history.nemesis.push(event);
        Ok(())
    }

    /// Returns the history of a file with these clients. Proofs about a run name only processes,
    /// because its user did not write the file.
    pub(super) fn finish_file(mut self, clients: ClientTable) -> History {
        if !self.is_run {
            self.history.clients = Some(Arc::new(clients));
        }
        self.history
    }

    /// Assigns a position to the next event.
    #[inline(always)]
    fn assign_position(&mut self, time: u64, line: usize) -> Result<u32, Malformed> {
        if time < self.last_time {
            let reason = format!("time runs backwards, from {} to {time}", self.last_time);
            return Err(Malformed { line, reason });
        }
        self.last_time = time;
        let position = u32::try_from(self.events).ok().filter(|position| *position != NEVER);
        let Some(position) = position else {
            return Err(Malformed { line, reason: "more than 2^32 - 1 events".into() });
        };
        self.history.lines.set(self.events, line);
        self.history.times.push(time);
        self.events += 1;
        Ok(position)
    }

    #[inline]
    fn begin(&mut self, event: &ClientEvent, position: u32) -> Result<u32, String> {
        let process = event.process;
        match self.processes.get(process) {
            ProcessState::Idle => {}
            ProcessState::Busy(_) => {
                return Err(format!("process {process} begins an operation while another is open"));
            }
            ProcessState::Retired => return Err(is_retired(process.into())),
        }
        let place = self.history.operations.len() as u32;
        self.processes.set(process, ProcessState::Busy(place));
        self.history.recorded.push(Recorded { argument: event.value, response: ValueId::NIL });
        self.history.operations.push(Operation {
            invoked: position,
            completed: NEVER,
            process,
            key: event.key,
            value: event.value,
            function: event.function,
            outcome: Outcome::Open,
            node: event.node,
            error: NONE,
        });
        Ok(place)
    }

    #[inline]
    fn complete(&mut self, event: &ClientEvent, position: u32) -> Result<u32, String> {
        let process = event.process;
        let ProcessState::Busy(place) = self.processes.get(process) else {
            return Err(format!("process {process} completes an operation that it never began"));
        };
        let operation = &mut self.history.operations[place as usize];
        if (operation.function, operation.key) != (event.function, event.key) {
            return Err(format!(
                "process {process} completes a different operation than it invoked"
            ));
        }
        operation.error = event.error;
        if event.node != operation.node && event.node != NONE {
            self.history.last_nodes.resize(self.history.recorded.len(), None);
            self.history.last_nodes[place as usize] = Some(event.node);
        }
        self.history.recorded[place as usize].response = event.value;
        operation.value = match (event.event_type, event.value) {
            (EventType::Ok, ValueId::NIL) => self.history.values.without_reads(operation.value),
            (EventType::Ok, response) => response,
            _ => operation.value,
        };
        operation.outcome = match event.event_type {
            EventType::Ok => Outcome::Ok,
            EventType::Fail => Outcome::Fail,
            EventType::Info | EventType::Invoke => Outcome::Info,
        };
        if operation.outcome == Outcome::Info {
            self.history.infos.push((place, position));
            self.processes.set(process, ProcessState::Retired);
        } else {
            operation.completed = position;
            self.processes.set(process, ProcessState::Idle);
        }
        Ok(place)
    }
}

/// Explains why a process cannot be used again.
pub fn is_retired(process: u64) -> String {
    format!(
        "process {process} is used again after an operation that ended info, which may still take \
         effect; give the client a new process number after each info"
    )
}

/// The state of a client process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ProcessState {
    Idle,
    /// It has this operation open.
    Busy(u32),
    /// Its last operation ended *info*, so it may not be used again.
    Retired,
}

/// The state of every process. Process numbers are usually small.
#[derive(Debug, Default)]
struct ProcessStates {
    small: Vec<ProcessState>,
    large: HashMap<u32, ProcessState, FxBuildHasher>,
}

/// Processes below this number are in an array, all others in a map.
const SMALL: u32 = 1 << 22;

impl ProcessStates {
    #[inline]
    fn get(&self, process: u32) -> ProcessState {
        let slot = if process < SMALL {
            self.small.get(process as usize)
        } else {
            self.large.get(&process)
        };
        slot.copied().unwrap_or(ProcessState::Idle)
    }

    #[inline]
    fn set(&mut self, process: u32, slot: ProcessState) {
        match self.small.get_mut(process as usize) {
            Some(known) => *known = slot,
            None => self.set_beyond_array(process, slot),
        }
    }

    #[cold]
    fn set_beyond_array(&mut self, process: u32, slot: ProcessState) {
        if process >= SMALL {
            self.large.insert(process, slot);
            return;
        }
        self.small.resize((process as usize + 1).next_power_of_two(), ProcessState::Idle);
        self.small[process as usize] = slot;
    }
}

impl History {
    /// Pairs invocations with completions, and checks that the history is well-formed.
    pub fn pair(events: Vec<Event>) -> Result<Self, Malformed> {
        let mut builder = HistoryBuilder::default();
        events.into_iter().try_for_each(|event| builder.push(event))?;
        Ok(builder.pairing.history)
    }
}

/// Builds a history from events that each stand on a line of their own.
#[derive(Debug, Default)]
pub struct HistoryBuilder {
    pairing: Pairing,
    lines: usize,
    last_index: Option<u64>,
}

impl HistoryBuilder {
    /// Adds an event, or says why it cannot follow those before it.
    pub fn push(&mut self, event: Event) -> Result<(), Malformed> {
        self.lines += 1;
        self.pairing.take_event(event, self.lines, &mut self.last_index)
    }

    /// Returns the history so far. Open operations have no completion.
    pub fn history(&self) -> &History {
        &self.pairing.history
    }
}

impl Pairing {
    /// Adds an event whose names are not interned yet.
    pub(super) fn take_event(
        &mut self,
        event: Event,
        line: usize,
        last_index: &mut Option<u64>,
    ) -> Result<(), Malformed> {
        let previous = last_index.replace(event.index);
        if let Some(last) = previous
            && event.index <= last
        {
            let reason = format!("index {} follows index {last}", event.index);
            return Err(Malformed { line, reason });
        }
        match event.process {
            Process::Nemesis => self.take_nemesis(event, line),
            Process::Client(_) => {
                let history = &mut self.history;
                let numbered = history.numbered(&event);
                let event = numbered.map_err(|reason| Malformed { line, reason })?;
                self.take(&event, ValueId::NIL, line).map(drop)
            }
        }
    }
}

impl History {
    /// Interns the names and values of an event.
    fn numbered(&mut self, event: &Event) -> Result<ClientEvent, String> {
        numbered(
            event,
            &mut Tables {
                values: &mut self.values,
                functions: &mut self.functions,
                nodes: &mut self.nodes,
                errors: &mut self.errors,
            },
        )
    }
}

/// The tables in which names and values are interned.
pub(super) struct Tables<'a> {
    pub(super) values: &'a mut super::Values,
    pub(super) functions: &'a mut super::names::Names,
    pub(super) nodes: &'a mut super::names::Names,
    pub(super) errors: &'a mut super::names::Names,
}

/// Converts a process number to 32 bits, or says that it is too large.
pub(crate) fn process_number(process: u64) -> Result<u32, String> {
    u32::try_from(process).map_err(|_| format!("process {process} is above 2^32 - 1"))
}

/// Interns the names and values of a client's event.
pub(super) fn numbered(event: &Event, tables: &mut Tables<'_>) -> Result<ClientEvent, String> {
    let Process::Client(process) = event.process else {
        return Err("expected a client event, found a nemesis event".into());
    };
    let node = match &event.node {
        Some(name) => tables.nodes.id(name),
        None => Some(NONE),
    };
    let error = event.error.as_deref().map(|error| tables.errors.id_or_other(error));
    Ok(ClientEvent {
        time: event.time,
        process: process_number(process)?,
        key: key(event, tables)?,
        value: tables.values.of(&event.value),
        event_type: event.event_type,
        function: tables.functions.id(&event.f).ok_or("more than 255 different operations")?,
        node: node.ok_or("more than 255 different nodes")?,
        error: error.unwrap_or(NONE),
    })
}

fn key(event: &Event, tables: &mut Tables<'_>) -> Result<ValueId, String> {
    match &event.key {
        None => Ok(ValueId::NIL),
        Some(key @ (Value::Null | Value::String(_) | Value::Number(_))) => {
            Ok(tables.values.of(key))
        }
        Some(other) => Err(format!("a key must be a string or a number, not {other}")),
    }
}
