//! Operations that stand on one line each, with their begin and end.

use std::collections::HashMap;
use std::mem::{Discriminant, discriminant};

use serde_json::{Map, Value};

use super::super::is_observer;
use super::super::{Event, EventType, Process};
use super::answer::{Answer, Answers};
use super::collector::Collector;
use super::edn::words;
use super::fields::{Fields, Role};
use super::text::Place;
use super::times::Times;

/// Converts operations to events.
#[derive(Debug, Default)]
pub(super) struct Operations {
    /// The fields of the last object, which are mostly those of the next.
    last: (Vec<String>, Fields),
    clients: Clients,
    answers: Answers,
    times: Times,
}

/// The begin of an operation, and its end if it is known.
pub(super) type Pair = (Event, Option<Event>);

impl Operations {
    /// Whether an object is an operation.
    pub(super) fn has(&mut self, object: &Map<String, Value>) -> bool {
        if !self.last.0.iter().eq(object.keys()) {
            let names: Vec<_> = object.keys().cloned().collect();
            let fields = Fields::of(names.iter().map(String::as_str));
            self.last = (names, fields);
        }
        self.last.1.are_an_operation()
    }

    /// Converts an object that is an operation. Porcupine keeps function, key and value in one
    /// field, its input.
    pub(super) fn of_object(&mut self, object: Map<String, Value>) -> Result<Pair, String> {
        let input = self.last.1.place(Role::Input).and_then(|place| object.values().nth(place));
        let nested = input
            .and_then(Value::as_object)
            .filter(|input| Fields::of(input.keys().map(String::as_str)).has(Role::Function));
        let Some(nested) = nested.cloned() else {
            let fields = self.last.1.clone();
            return self.convert(&fields, object.into_iter().map(|(_, value)| value).collect());
        };
        let place = self.last.1.place(Role::Input);
        let outer = object.into_iter().enumerate().filter(|(at, _)| Some(*at) != place);
        let flat: Vec<_> = outer.map(|(_, entry)| entry).chain(nested).collect();
        let fields = Fields::of(flat.iter().map(|(name, _)| name.as_str()));
        self.convert(&fields, flat.into_iter().map(|(_, value)| value).collect())
    }

    /// Converts the values of fields to the events of an operation.
    pub(super) fn convert(&mut self, fields: &Fields, values: Vec<Value>) -> Result<Pair, String> {
        let mut row = Row { fields, values };
        let times = [Role::Begin, Role::End, Role::Duration].map(|role| (role, row.take(role)));
        let (begin, end) = self.times.read(fields, times)?;
        let f = function(row.take(Role::Function))?;
        let process = self.clients.number(row.take(Role::Client))?;
        let argument = row.take(Role::Input);
        let result = match fields.has(Role::Output) {
            true => row.take(Role::Output),
            // The only value of a transaction has the results of its reads.
            false => Some(&argument).filter(|value| has_steps(value)).cloned().unwrap_or_default(),
        };
        let outcome = match row.take(Role::Unknown) {
            Value::Bool(true) => "unknown".into(),
            _ => row.take(Role::Outcome),
        };
        let mut answer = self.answers.read(&f, &argument, result, outcome)?;
        let error = row.text(Role::Error);
        if error.is_some() && !answer.is_told {
            answer.event_type = EventType::Info;
        }
        if end.is_none() && says_how_it_ended(&f, &argument, &answer) {
            let reason = "it says how it ended, but not when: give it an end, or leave out its \
                          result and its outcome";
            return Err(reason.into());
        }
        let invocation = Event {
            index: 0,
            time: begin,
            process: Process::Client(process),
            event_type: EventType::Invoke,
            f,
            key: Some(row.take(Role::Key)).filter(|key| !key.is_null()),
            value: argument,
            node: row.text(Role::Node),
            error: None,
            fault: None,
            stage: None,
        };
        let completion = end.map(|time| Event {
            time,
            event_type: answer.event_type,
            value: answer.value,
            error: error.or_else(|| answer.error.map(str::to_string)),
            ..invocation.clone()
        });
        Ok((invocation, completion))
    }

    /// Adds an operation that was just converted.
    pub(super) fn push(&mut self, operation: &Pair, place: Place, events: &mut Collector<'_>) {
        if let Some(factor) = self.times.correction() {
            events.multiply_times(factor);
        }
        events.push_operation(operation, place);
    }

    /// Checks at the end of a file what no single operation shows.
    pub(super) fn finish(&self) -> Result<(), String> {
        self.times.finish()
    }
}

fn has_steps(value: &Value) -> bool {
    value.as_array().is_some_and(|steps| steps.iter().any(Value::is_array))
}

/// Whether an operation has a result, or a certain outcome. The value of a read may be its result.
/// Go writes every field of a struct, so an empty text is none.
fn says_how_it_ended(f: &str, argument: &Value, answer: &Answer) -> bool {
    let has_read = is_observer(f) && !argument.is_null() && argument != "";
    answer.event_type != EventType::Info && (answer.is_told || answer.has_result || has_read)
}

fn function(value: Value) -> Result<String, String> {
    match value {
        Value::String(name) => Ok(name.to_lowercase()),
        Value::Null => Err("it has no function: a field `op` says `read`, `write` …".into()),
        other => Err(format!("its function is {other}: write its name, such as `read`")),
    }
}

/// The values of an operation, by the roles of their fields.
struct Row<'a> {
    fields: &'a Fields,
    values: Vec<Value>,
}

impl Row<'_> {
    fn take(&mut self, role: Role) -> Value {
        let value = self.fields.place(role).and_then(|place| self.values.get_mut(place));
        value.map_or(Value::Null, Value::take)
    }

    fn text(&mut self, role: Role) -> Option<String> {
        Some(self.take(role)).filter(|value| !value.is_null() && value != "").map(words)
    }
}

/// Numbers the clients. Operations without a client each have their own.
#[derive(Debug, Default)]
struct Clients {
    kind: Option<Discriminant<Value>>,
    names: HashMap<String, u64>,
    without: u64,
}

impl Clients {
    fn number(&mut self, client: Value) -> Result<u64, String> {
        let kind = discriminant(&client);
        if *self.kind.get_or_insert(kind) != kind {
            let reason = "its client is {client}, and those above are of another kind: give each \
                          operation a number or a name";
            return Err(reason.replace("{client}", &client.to_string()));
        }
        match client {
            Value::Null => {
                self.without += 1;
                Ok(self.without - 1)
            }
            Value::String(name) => {
                let next = self.names.len() as u64;
                Ok(*self.names.entry(name).or_insert(next))
            }
            // Tables with gaps have whole numbers as `7.0`.
            other => {
                let whole = other.as_f64().filter(|client| client.fract() == 0.0 && *client >= 0.0);
                let number = other.as_u64().or_else(|| whole.map(|client| client as u64));
                number.ok_or_else(|| format!("its client is {other}, not a number or a name"))
            }
        }
    }
}
