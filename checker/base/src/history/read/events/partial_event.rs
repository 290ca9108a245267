//! Events that may lack fields, as Jepsen and people write them.

use serde_json::{Map, Value};

use crate::history::read::options::field_map::FieldMap;
use crate::history::read::syntax::edn::words;
use crate::history::read::syntax::text::Place;
use crate::history::{Event, EventType, Process, Stage, number, sessions};

/// An event that may lack fields.
#[derive(Debug)]
pub(crate) struct PartialEvent {
    pub(crate) place: Place,
    /// Whether the value has the tag of a key with a value.
    pub(crate) is_tuple: bool,
    /// Whether its index, time or process is written as a float.
    pub(crate) has_floats: bool,
    pub(crate) index: Option<u64>,
    pub(crate) time: Option<u64>,
    pub(crate) process: Option<Process>,
    /// The process that this one continues.
    pub(crate) continues: Option<u32>,
    /// Its other fields.
    pub(crate) others: Map<String, Value>,
    event_type: Option<EventType>,
    f: Option<String>,
    key: Option<Value>,
    value: Value,
    node: Option<String>,
    error: Option<String>,
    fault: Option<String>,
    stage: Option<Stage>,
}

impl PartialEvent {
    pub(crate) fn new(place: Place) -> Self {
        Self {
            place,
            is_tuple: false,
            has_floats: false,
            index: None,
            time: None,
            process: None,
            continues: None,
            others: Map::new(),
            event_type: None,
            f: None,
            key: None,
            value: Value::Null,
            node: None,
            error: None,
            fault: None,
            stage: None,
        }
    }

    /// Sets a field by the name that the file has for it.
    pub(crate) fn set_named(
        &mut self,
        map: &FieldMap,
        name: &str,
        value: Value,
    ) -> Result<(), String> {
        match map.in_event(name) {
            Some(name) => self.set(name, value),
            // No model reads it under this name, so the warning on unused fields has it.
            None => self.set(&format!("{name} (replaced)"), value),
        }
    }

    /// Sets a field.
    pub(crate) fn set(&mut self, name: &str, value: Value) -> Result<(), String> {
        self.has_floats |= value.is_f64() && matches!(name, "index" | "time" | "process");
        match name {
            "index" => self.index = index_or_time(name, &value)?,
            "time" => self.time = index_or_time(name, &value)?,
            "process" => self.process = process(&value)?,
            sessions::FIELD => self.continues = sessions::process(&value),
            "type" => self.event_type = Some(event_type(&value)?),
            "f" => self.f = text(value),
            "key" => self.key = Some(value).filter(|key| !key.is_null()),
            "value" => self.value = value,
            "node" => self.node = text(value),
            "error" => self.error = text(value),
            "fault" => self.fault = text(value),
            "stage" => self.stage = serde_json::from_value(value).ok(),
            _ if value.is_null() => {}
            _ => _ = self.others.insert(name.into(), value),
        }
        Ok(())
    }

    pub(crate) fn is_client(&self) -> bool {
        self.process != Some(Process::Nemesis)
    }

    pub(crate) fn has_error(&self) -> bool {
        self.error.is_some()
    }

    /// Returns the function of an operation that failed, and why it did.
    pub(crate) fn failure(&self) -> Option<(&str, &str)> {
        if self.event_type != Some(EventType::Fail) {
            return None;
        }
        let f = self.f.as_deref()?;
        Some((f, self.error.as_deref().unwrap_or_default()))
    }

    /// Returns the key and the value if the value is a tuple.
    fn tuple(&self) -> Option<(&Value, &Value)> {
        match self.value.as_array()?.as_slice() {
            [key @ (Value::String(_) | Value::Number(_)), value] => Some((key, value)),
            _ => None,
        }
    }

    /// Whether the value can be a key with a value.
    pub(crate) fn may_be_tuple(&self) -> bool {
        let is_silent = self.value.is_null()
            && matches!(self.event_type, Some(EventType::Fail | EventType::Info));
        let value_fits = is_silent || self.tuple().is_some();
        self.key.is_none() && value_fits
    }

    /// Whether the value must be a key with a value: a read is invoked without a value.
    pub(crate) fn must_be_tuple(&self) -> bool {
        self.f.as_deref() == Some("read")
            && self.event_type == Some(EventType::Invoke)
            && self.tuple().is_some_and(|(_, value)| value.is_null())
    }

    /// Splits a tuple into key and value.
    pub(crate) fn split(&mut self) {
        let parts = self.tuple().map(|(key, value)| (key.clone(), value.clone()));
        if let Some((key, value)) = parts {
            self.key = Some(key);
            self.value = value;
        }
    }

    /// Converts it to an event with this index. A time that it lacks is 0.
    pub(crate) fn event(self, index: u64) -> Result<Event, String> {
        let f = match self.f {
            Some(f) => f,
            None if self.process == Some(Process::Nemesis) => "nil".into(),
            None if self.value.is_array() => "txn".into(),
            None => return Err("missing field `f`".into()),
        };
        // Only events of the fault injector have `fault` and `stage`.
        let is_nemesis = self.process == Some(Process::Nemesis);
        Ok(Event {
            index,
            time: self.time.unwrap_or(0),
            process: self.process.unwrap_or(Process::Client(0)),
            event_type: self.event_type.ok_or("missing field `type`")?,
            f,
            key: self.key,
            value: self.value,
            node: self.node,
            error: self.error,
            fault: if is_nemesis { self.fault } else { None },
            stage: if is_nemesis { self.stage } else { None },
        })
    }
}

/// Reads an index or a time. Jepsen writes -1 for one that it does not know.
fn index_or_time(name: &str, value: &Value) -> Result<Option<u64>, String> {
    if value.is_null() || value.as_f64() == Some(-1.0) {
        return Ok(None);
    }
    match number::natural(value) {
        Some(number) => Ok(Some(number)),
        None => Err(format!("`{name}` must be an integer, not {value}")),
    }
}

fn process(value: &Value) -> Result<Option<Process>, String> {
    match value {
        Value::Null => Ok(None),
        Value::String(name) if name == "nemesis" => Ok(Some(Process::Nemesis)),
        _ => match number::natural(value) {
            Some(number) => Ok(Some(Process::Client(number))),
            None => Err(format!("`process` must be a number or the nemesis, not {value}")),
        },
    }
}

fn event_type(value: &Value) -> Result<EventType, String> {
    match value.as_str() {
        Some("invoke") => Ok(EventType::Invoke),
        Some("ok") => Ok(EventType::Ok),
        Some("fail") => Ok(EventType::Fail),
        Some("info") => Ok(EventType::Info),
        _ => Err(format!("`type` must be invoke, ok, fail or info, not {value}")),
    }
}

fn text(value: Value) -> Option<String> {
    if value.is_null() { None } else { Some(words(value)) }
}
