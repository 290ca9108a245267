//! The values of one line or object, by the roles of their fields.

use std::collections::HashMap;
use std::mem::{Discriminant, discriminant};
use std::rc::Rc;

use serde_json::{Map, Value};

use crate::history::clients::Naming;
use crate::history::operation::rows::Layout;
use crate::history::origin::Origin;
use crate::history::read::options::field_map::FieldMap;
use crate::history::read::syntax::edn::words;
use crate::history::{Event, EventType, Process, field_name};
use crate::import::interpretation::fields::{Fields, Role};
use crate::import::interpretation::status;

/// The values of a line, from which each is taken once.
pub(crate) struct Record {
    pub(crate) fields: Rc<Fields>,
    pub(crate) values: Vec<Value>,
}

impl Record {
    pub(crate) fn take(&mut self, role: Role) -> Value {
        let value = self.fields.place(role).and_then(|place| self.values.get_mut(place));
        value.map_or(Value::Null, Value::take)
    }

    /// Takes a value as text; nothing if it is absent or empty.
    pub(crate) fn text(&mut self, role: Role) -> Option<String> {
        Some(self.take(role)).filter(|value| !value.is_null() && value != "").map(words)
    }

    /// Takes the outcome and the error. A status whose meaning is unclear, such as `busy`, gives
    /// *info*. It becomes a part of the error, and is noted in `origin`.
    pub(crate) fn ending(&mut self, origin: &mut Origin) -> (Option<EventType>, Option<String>) {
        let error = self.text(Role::Error);
        let status = match (self.take(Role::Unknown), self.take(Role::Outcome)) {
            (Value::Bool(true), _) => return (Some(EventType::Info), error),
            (_, Value::Null) => return (None, error),
            (_, status) => status,
        };
        let outcome = status::outcome(&status);
        if matches!(outcome, Some(EventType::Ok | EventType::Fail)) {
            return (outcome, error);
        }

        origin.has_ok_field |= self.fields.name(Role::Outcome).eq_ignore_ascii_case("ok");
        let word = words(status);
        if status::is_indefinite(&word) {
            return (Some(EventType::Info), error);
        }
        let error = match error {
            Some(error) if status::of_word(&word).is_some() => error,
            Some(error) => format!("{word}: {error}"),
            None => word,
        };
        origin.note_status(&error, outcome.is_none());
        (Some(EventType::Info), Some(error))
    }

    /// Takes the argument. A cas may have its old value in a field of its own.
    fn argument(&mut self, f: &str) -> Value {
        let value = self.take(Role::Input);
        let is_new = f.eq_ignore_ascii_case("cas") && !value.is_null() && !value.is_array();
        if !is_new {
            return value;
        }
        let is_old = |place: &usize| is_expected(self.fields.meaning(*place));
        match (0..self.values.len()).find(is_old) {
            Some(place) => Value::Array(vec![self.values[place].take(), value]),
            None => value,
        }
    }

    /// Takes the fields of an invocation.
    pub(crate) fn invocation(&mut self, time: u64, process: u64) -> Result<Event, String> {
        let f = match self.take(Role::Function) {
            Value::String(name) => name,
            Value::Null => return Err(
                "it has no function: add a field `op` (`read`, `write` …), or name another field \
                 with `--field op=NAME`"
                    .into(),
            ),
            other => {
                return Err(format!("its function is {other}: write its name, such as `read`"));
            }
        };
        Ok(Event {
            index: 0,
            time,
            process: Process::Client(process),
            event_type: EventType::Invoke,
            value: self.argument(&f),
            f,
            key: Some(self.take(Role::Key)).filter(|key| !key.is_null()),
            node: self.text(Role::Node),
            error: None,
            fault: None,
            stage: None,
        })
    }

    /// Returns the fields that were not taken.
    pub(crate) fn others(self) -> Map<String, Value> {
        let others = self.values.into_iter().enumerate().filter(|(_, value)| !value.is_null());
        others.map(|(place, value)| (self.fields.meaning(place).into(), value)).collect()
    }

    /// Whether an input is the whole request, with function, key and value.
    fn is_request(&self, input: &Map<String, Value>, inner: &Fields) -> bool {
        let name = self.fields.name(Role::Function);
        // `--field op=request.verb` has taken the function out of it.
        if name.split_once('.').is_some_and(|(parent, _)| parent == self.fields.name(Role::Input)) {
            return inner.has(Role::Key) || inner.has(Role::Input);
        }

        let f = inner.place(Role::Function).and_then(|place| input.values().nth(place));
        // Beside a function of the line, `type` or `action` is a part of the argument.
        let outer = self.fields.place(Role::Function).map(|place| &self.values[place]);
        let is_weak = |name: &str| matches!(name.to_lowercase().as_str(), "type" | "kind");
        let inner_wins = is_weak(name) && !is_weak(inner.name(Role::Function));
        let outer_agrees = outer.is_none() || outer == f || inner_wins;
        f.is_some() && outer_agrees
    }

    /// Notes which field has the output.
    pub(crate) fn describe(&self, layout: &mut Layout) {
        if layout.output.is_none() && self.fields.has(Role::Output) {
            layout.output = Some(self.fields.name(Role::Output).into());
            layout.is_output_declared = self.fields.is_declared(Role::Output);
        }
    }
}

/// Whether a field of this name holds the old value of a cas.
pub(crate) fn is_expected(name: &str) -> bool {
    matches!(field_name(name).as_str(), "expect" | "expected")
}

/// Converts objects to records. Most have the fields of an earlier one.
#[derive(Debug)]
pub(crate) struct Records<'a> {
    map: &'a FieldMap,
    recent: Vec<Rc<Fields>>,
}

/// How many different lists of fields are remembered.
const RECENT_MAX: usize = 32;

impl<'a> Records<'a> {
    pub(crate) fn new(map: &'a FieldMap) -> Self {
        Self { map, recent: Vec::new() }
    }

    /// Returns the roles of these fields.
    pub(crate) fn fields<'n>(
        &mut self,
        names: impl Iterator<Item = &'n String> + Clone,
    ) -> Rc<Fields> {
        if let Some(known) = self.recent.iter().find(|known| known.names().iter().eq(names.clone()))
        {
            return known.clone();
        }
        let fields = Rc::new(Fields::of(names.map(String::as_str), self.map));
        self.recent.truncate(RECENT_MAX - 1);
        self.recent.push(fields.clone());
        fields
    }

    pub(crate) fn of(&mut self, entries: Vec<(String, Value)>) -> Record {
        let fields = self.fields(entries.iter().map(|(name, _)| name));
        Record { fields, values: entries.into_iter().map(|(_, value)| value).collect() }
    }

    /// Moves the fields of a nested request to the top of its record. Porcupine's records have one:
    /// `"input": {"op": "put", "key": "a", "value": 1}`.
    pub(crate) fn flatten(&mut self, mut record: Record, layout: &mut Layout) -> Record {
        let Some(place) = record.fields.place(Role::Input) else { return record };
        let Value::Object(input) = &record.values[place] else { return record };
        let inner = self.fields(input.keys());
        if !record.is_request(input, &inner) {
            return record;
        }

        layout.is_nested = true;
        for name in inner.others() {
            if !layout.input_fields.contains(name) {
                layout.input_fields.insert(name.into());
            }
        }
        let Value::Object(input) = record.values[place].take() else { return record };
        let mut entries: Vec<_> =
            record.fields.names().iter().cloned().zip(record.values).collect();
        entries.remove(place);
        entries.extend(input);
        self.of(entries)
    }
}

/// Numbers the clients. Operations without a client each have their own.
#[derive(Debug, Default)]
pub(crate) struct Clients {
    /// The JSON type of the first client. All must have it, or their numbers would collide.
    kind: Option<Discriminant<Value>>,
    names: HashMap<String, u64>,
    /// How many operations had no client.
    anonymous: u64,
}

impl Clients {
    pub(crate) fn number(&mut self, client: Value) -> Result<u64, String> {
        let kind = discriminant(&client);
        let first_kind = *self.kind.get_or_insert(kind);
        if kind != first_kind {
            return Err(format!(
                "its client is {client}, but earlier clients have a different type: give each \
                 operation a number or a name"
            ));
        }
        match client {
            Value::Null => {
                self.anonymous += 1;
                Ok(self.anonymous - 1)
            }
            Value::String(name) => {
                let next = self.names.len() as u64;
                Ok(*self.names.entry(name).or_insert(next))
            }
            other => crate::history::number::natural(&other)
                .ok_or_else(|| format!("its client is {other}, not a number or a name")),
        }
    }

    /// Returns what the numbers stand for.
    pub(crate) fn naming(self) -> Naming {
        if self.names.is_empty() && self.anonymous == 0 {
            return Naming::Numbers;
        }
        Naming::Names(self.names.into_iter().map(|(name, number)| (number, name.into())).collect())
    }
}
