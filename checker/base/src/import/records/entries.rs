//! Decides what the objects of JSON or the rows of a table are: operations, calls and returns, or
//! events as Jepsen has them.

use serde_json::Value;

use super::calls::Calls;
use super::operations::Operations;
use super::record::{Record, Records};
use crate::history::read::events::collector::Collector;
use crate::history::read::events::partial_event::PartialEvent;
use crate::history::read::options::field_map::FieldMap;
use crate::history::read::syntax::text::Place;
use crate::import::interpretation::fields::Role;

/// The fields of a native event, whose meaning is not inferred.
const NATIVE: [&str; 11] =
    ["index", "time", "process", "type", "f", "key", "value", "node", "error", "fault", "stage"];

/// Reads lines whose fields have names.
#[derive(Debug)]
pub(crate) struct Entries<'a> {
    map: &'a FieldMap,
    records: Records<'a>,
    operations: Operations,
    /// The reader of calls and returns, if the first event was a call.
    calls: Option<Calls<'a>>,
    /// Whether some line was an event, and no whole operation.
    has_events: bool,
}

impl<'a> Entries<'a> {
    pub(crate) fn new(map: &'a FieldMap) -> Self {
        let records = Records::new(map);
        let operations = Operations::default();
        Self { map, records, operations, calls: None, has_events: false }
    }

    /// Adds a line, which is an operation if it says when it began and ended.
    pub(crate) fn push(
        &mut self,
        entries: Vec<(String, Value)>,
        place: Place,
        events: &mut Collector<'_>,
    ) -> Result<(), String> {
        entries.iter().for_each(|(name, _)| events.see_field(name));
        events.origin().is_inferred |= self.calls.is_some()
            || entries.iter().any(|(name, _)| !NATIVE.contains(&name.as_str()));

        if self.calls.is_none() && self.is_operation(&entries) {
            let record = self.records.of(entries);
            return self.push_operation(record, place, events);
        }
        if !self.has_events {
            self.has_events = true;
            self.calls = Calls::of_first(&entries, self.map);
        }
        match &mut self.calls {
            Some(calls) => calls.push(entries, place, events),
            None => self.push_event(entries, place, events),
        }
    }

    /// Whether a line is a whole operation. One that never returned may lack the field for its end.
    fn is_operation(&mut self, entries: &Vec<(String, Value)>) -> bool {
        let fields = self.records.fields(entries.iter().map(|(name, _)| name));
        if fields.are_an_operation() {
            return true;
        }
        if self.has_events || !fields.has(Role::Begin) {
            return false;
        }
        let is_of_event = |(name, value): &(String, Value)| match self.map.in_event(name) {
            Some("type") => value == "invoke",
            Some("process") => value == "nemesis",
            _ => false,
        };
        !entries.iter().any(is_of_event) && Calls::of_first(entries, self.map).is_none()
    }

    pub(crate) fn push_operation(
        &mut self,
        record: Record,
        place: Place,
        events: &mut Collector<'_>,
    ) -> Result<(), String> {
        let record = self.records.flatten(record, events.layout());
        self.operations.push(record, place, events)
    }

    fn push_event(
        &self,
        entries: Vec<(String, Value)>,
        place: Place,
        events: &mut Collector<'_>,
    ) -> Result<(), String> {
        let has_type = entries.iter().any(|(name, _)| self.map.in_event(name) == Some("type"));
        // An object without a type that holds a list of objects is likely a wrapper of the history.
        let list = entries
            .iter()
            .filter(|(_, value)| !has_type && value.get(0).is_some_and(Value::is_object))
            .max_by_key(|(_, value)| value.as_array().map(Vec::len));
        if let Some((name, _)) = list {
            return Err(format!(
                "the field `{name}` holds a list of objects: write the list alone, `[{{…}}, \
                 {{…}}]`, or one object per line, or select it with `records` in a map"
            ));
        }

        let mut event = PartialEvent::new(place);
        for (name, value) in entries {
            event.set_named(self.map, &name, value)?;
        }
        events.push(event);
        Ok(())
    }

    /// Checks at the end of a file what no single line shows, and passes on its clients.
    pub(crate) fn finish(self, events: &mut Collector<'_>) -> Result<(), String> {
        self.operations.finish()?;
        let clients = match self.calls {
            Some(calls) => calls.into_clients(),
            None => self.operations.into_clients().unwrap_or_default(),
        };
        events.name_clients(clients);
        Ok(())
    }
}
