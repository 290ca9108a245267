//! Collects events of any form, in little memory, and builds a history from them.
//!
//! Some decisions need the whole file, so events are paired only at its end. Missing fields are
//! filled in only where Jepsen's own tools agree on their meaning:
//!
//! * no process in the whole file: all is done by one process;
//! * no `:f`: a transaction (Elle looks at the value only);
//! * `[key value]` tuples of independent keys: see [`Tuples`];
//! * no index or time: the order of the lines is the order of the events.
//!   [`order`](super::order) says what times mean.

use std::path::Path;

use rustc_hash::FxHashMap;
use serde_json::{Map, Value};

use super::collected::Collected;
use super::last_line::LastWord;
use super::order::{NO_TIME, Order};
use super::partial_event::PartialEvent;
use crate::history::clients::{ClientTable, Naming};
use crate::history::names::NONE;
use crate::history::operation::Malformed;
use crate::history::operation::rows::{Layout, Rows};
use crate::history::origin::Origin;
use crate::history::pairing::{ClientEvent, Pairing, Tables, numbered};
use crate::history::read::error::Error;
use crate::history::read::options::field_map::FieldMap;
use crate::history::read::options::read_options::Tuples;
use crate::history::read::syntax::line::ChunkTables;
use crate::history::read::syntax::text::{Place, no_event};
use crate::history::whole_numbers::{Numbers, with_integers};
use crate::history::{Event, EventType, History, Process, Shape, ValueId, Values};

/// An event with what else its line says.
#[derive(Debug)]
pub(crate) struct Line {
    pub(crate) event: Event,
    /// The fields that an event does not have.
    pub(crate) others: Map<String, Value>,
    /// Whether the file says which type the event has.
    pub(crate) has_outcome: bool,
    pub(crate) place: Place,
}

impl Line {
    pub(crate) fn of(event: Event, place: Place) -> Self {
        Self { event, others: Map::new(), has_outcome: true, place }
    }
}

/// Collects the events of a file.
pub(crate) struct Collector<'a> {
    path: &'a Path,
    tuples: Tuples,
    field_map: &'a FieldMap,
    /// The fields that the user named, and that no line has had.
    missing_fields: Vec<&'a str>,
    /// Present if completions have outputs as their values.
    layout: Option<Layout>,
    /// Whether the file may have `1.0` for `1`.
    has_floats: bool,
    pairing: Pairing,
    events: Vec<Collected>,
    /// The events of the nemesis. Each has a placeholder in `events`, and is taken out by `pair`.
    nemesis: Vec<Option<Event>>,
    order: Order,
    clients: ClientTable,
    last_index: Option<u64>,
    /// The first event without a process.
    without_process: Option<Place>,
    has_process: bool,
    /// Whether some value has the tag of a tuple.
    has_tagged_tuple: bool,
    /// Whether all values of clients may be tuples.
    may_be_tuples: bool,
    /// Whether some value can only be a tuple.
    must_be_tuples: bool,
    /// The first event that cannot be collected. Syntax errors are reported before it.
    first_error: Option<Error>,
}

impl<'a> Collector<'a> {
    pub(crate) fn new(tuples: Tuples, field_map: &'a FieldMap, path: &'a Path) -> Self {
        Self {
            path,
            tuples,
            field_map,
            missing_fields: field_map.entries().map(|(_, name)| name).collect(),
            layout: None,
            has_floats: false,
            pairing: Pairing::default(),
            events: Vec::new(),
            nemesis: Vec::new(),
            order: Order::default(),
            clients: ClientTable::default(),
            last_index: None,
            without_process: None,
            has_process: false,
            has_tagged_tuple: false,
            may_be_tuples: true,
            must_be_tuples: false,
            first_error: None,
        }
    }

    /// Adds an event. Events are added in the order of their lines.
    pub(crate) fn push(&mut self, partial: PartialEvent) {
        if self.first_error.is_none() {
            self.first_error = self.collect(partial).err();
        }
    }

    fn collect(&mut self, mut partial: PartialEvent) -> Result<(), Error> {
        let place = partial.place;
        match partial.process {
            None => _ = self.without_process.get_or_insert(place),
            Some(Process::Client(_)) => self.has_process = true,
            Some(Process::Nemesis) => {}
        }
        if partial.is_client() {
            self.may_be_tuples &= partial.may_be_tuple();
            self.must_be_tuples |= partial.must_be_tuple();
            self.has_tagged_tuple |= partial.is_tuple;
            if partial.is_tuple && self.tuples != Tuples::Values {
                partial.split();
            }
        }

        let next = self.last_index.map_or(0, |last| last.saturating_add(1));
        let index = partial.index.unwrap_or(next);
        let last = self.last_index.replace(index);
        if let Some(last) = last
            && index <= last
        {
            return Err(self.malformed(place, &format!("index {index} follows index {last}")));
        }

        let time = partial.time.unwrap_or(NO_TIME);
        if let (Some(Process::Client(number)), Some(process)) = (partial.process, partial.continues)
        {
            self.order.continued.insert(number as u32, process);
        }
        self.has_floats |= partial.has_floats;
        let others = std::mem::take(&mut partial.others);
        let event = partial.event(index).map_err(|reason| self.no_event(place, &reason))?;
        self.add(Line { others, ..Line::of(Event { time, ..event }, place) })
    }

    /// Adds an operation: its begin, and its end if it has one.
    pub(crate) fn push_operation(&mut self, begin: Line, end: Option<Line>) {
        self.order.has_operations = true;
        self.push_call(begin);
        if let Some(end) = end {
            self.push_call(end);
        }
    }

    /// Adds a call, or a return with its output.
    pub(crate) fn push_call(&mut self, line: Line) {
        // Creates the layout, which marks the values of completions as outputs.
        self.layout();
        self.has_process = true;
        self.may_be_tuples = false;
        if self.first_error.is_none() {
            self.first_error = self.add(line).err();
        }
    }

    /// Takes all events of a file at once. They are whole operations, or else have exact times.
    pub(crate) fn take_all(
        &mut self,
        events: Vec<Collected>,
        tables: ChunkTables,
        are_whole: bool,
    ) {
        let history = &mut self.pairing.history;
        history.values = tables.values;
        history.functions = tables.functions;
        history.nodes = tables.nodes;
        history.errors = tables.errors;
        self.order.has_operations = are_whole;
        self.order.has_exact_times = true;
        events.iter().for_each(|event| self.order.see(event));
        self.events = events;
        self.has_process = true;
    }

    /// Takes note of what the file calls the processes of its events.
    pub(crate) fn name_clients(&mut self, clients: ClientTable) {
        self.clients = clients;
    }

    /// Returns what was assumed about the file, to add to it.
    pub(crate) fn origin(&mut self) -> &mut Origin {
        &mut self.pairing.history.origin
    }

    /// Returns what the names of the fields say about inputs and outputs, to add to it.
    pub(crate) fn layout(&mut self) -> &mut Layout {
        self.layout.get_or_insert_default()
    }

    /// Returns the names that the user gave for fields.
    pub(crate) fn field_map(&self) -> &'a FieldMap {
        self.field_map
    }

    /// Notes that the file has a field.
    pub(crate) fn see_field(&mut self, name: &str) {
        self.missing_fields.retain(|missing| *missing != name);
    }

    /// Multiplies all times, whose unit was not known.
    pub(crate) fn multiply_times(&mut self, factor: u64) {
        self.order.multiply_times(factor);
        for Collected { event, .. } in &mut self.events {
            event.time = event.time.saturating_mul(factor);
        }
    }

    /// Notes that the file may have `1.0` for `1`.
    pub(crate) fn expect_whole_floats(&mut self) {
        self.has_floats = true;
    }

    /// Takes `1.0` for `1` if all numbers among the values are whole, and likewise among the keys
    /// and the other fields.
    fn unite_whole_numbers(&mut self) {
        let parts: [fn(&mut Collected) -> &mut ValueId; 3] =
            [|line| &mut line.event.key, |line| &mut line.event.value, |line| &mut line.fields];
        let values = &mut self.pairing.history.values;
        if !self.has_floats || !values.has_floats() {
            return;
        }
        for part in parts {
            let numbers = Numbers::of(values, self.events.iter_mut().map(|line| *part(line)));
            if numbers.are_whole() {
                self.events.iter_mut().map(part).for_each(|id| *id = with_integers(values, *id));
            }
        }
    }

    /// Interns an event, and keeps it until the end of the file.
    fn add(&mut self, line: Line) -> Result<(), Error> {
        let Line { event, others, has_outcome, place } = line;
        let time = event.time;
        let History { values, functions, nodes, errors, .. } = &mut self.pairing.history;
        let fields = if others.is_empty() { ValueId::NIL } else { values.of(&others.into()) };
        let event = match event.process {
            Process::Nemesis => self.nemesis(event),
            Process::Client(_) => {
                let numbered = numbered(&event, &mut Tables { values, functions, nodes, errors });
                numbered.map_err(|reason| self.malformed(place, &reason))?
            }
        };
        let collected =
            Collected { event: ClientEvent { time, ..event }, fields, has_outcome, place };
        self.order.see(&collected);
        self.events.push(collected);
        Ok(())
    }

    /// Keeps an event of the nemesis, and returns a placeholder whose process is its index.
    fn nemesis(&mut self, event: Event) -> ClientEvent {
        let event_type = event.event_type;
        self.nemesis.push(Some(event));
        ClientEvent {
            time: 0,
            process: self.nemesis.len() as u32 - 1,
            key: ValueId::NIL,
            value: ValueId::NIL,
            event_type,
            function: NONE,
            node: NONE,
            error: NONE,
        }
    }

    /// Notes that the file ends within an event.
    pub(crate) fn cut_off(&mut self, place: Place) {
        self.pairing.history.cut_off = Some(place.line as usize);
    }

    /// Notes that the file ends behind the last event, without a newline. Leaves the event out
    /// unless the others show that it is whole.
    pub(crate) fn may_be_cut_off(&mut self, place: Place, last: LastWord) {
        let is_above = |collected: &Collected| collected.place.line != place.line;
        let line_start = self.events.iter().rposition(is_above).map_or(0, |above| above + 1);
        let (above, last_line) = self.events.split_at(line_start);
        if !last.is_whole(above, last_line, &self.pairing.history) {
            self.events.truncate(line_start);
            self.cut_off(place);
        }
    }

    /// Builds the history. If completions have outputs as their values, also returns the rows from
    /// which their meaning is yet to be read.
    pub(crate) fn finish(mut self) -> Result<(History, Option<Rows>), Error> {
        if let Some(name) = self.missing_fields.first() {
            return Err(self.no_event(
                Place::row(1),
                &format!("--field names `{name}`, but no line has such a field"),
            ));
        }
        if let Some(error) = self.first_error.take() {
            return Err(error);
        }
        let History { cut_off, lacks_operations, .. } = &mut self.pairing.history;
        *lacks_operations = cut_off.is_some() && self.order.has_operations;
        if let Some(place) = self.without_process
            && self.has_process
        {
            return Err(self.no_event(place, "missing field `process`"));
        }
        if !self.has_process {
            self.name_clients(ClientTable::new(Naming::Names(FxHashMap::default())));
        }

        self.unite_whole_numbers();
        self.split_tuples();
        self.name_timeouts();

        let events = std::mem::take(&mut self.events);
        let ordered = std::mem::take(&mut self.order).apply(events, &mut self.clients);
        let (events, continued) =
            ordered.map_err(|(place, reason)| self.malformed(place, &reason))?;
        let has_outcomes = self.pair(events)?;

        let mut history = self.pairing.finish_file(self.clients);
        let malformed = |malformed| Error::Malformed { path: self.path.into(), malformed };
        continued.apply(&mut history).map_err(malformed)?;
        let rows = self.layout.map(|layout| {
            history.to_rows(layout, |place| (history.recorded[place].response, has_outcomes[place]))
        });
        Ok((history, rows))
    }

    /// Pairs the events. Returns for each operation whether the file says how it ended.
    fn pair(&mut self, events: Vec<Collected>) -> Result<Vec<bool>, Error> {
        let mut has_outcomes = Vec::new();
        for Collected { event, fields, has_outcome, place } in events {
            let line = place.line as usize;
            let nemesis = if event.function == NONE {
                self.nemesis.get_mut(event.process as usize).and_then(Option::take)
            } else {
                None
            };
            let taken = match nemesis {
                Some(nemesis) => {
                    self.pairing.take_nemesis(Event { time: event.time, ..nemesis }, line)
                }
                None => self.pairing.take(&event, fields, line).map(|operation| {
                    has_outcomes.resize(self.pairing.history.operations.len(), true);
                    has_outcomes[operation as usize] = has_outcome;
                }),
            };
            taken.map_err(|wrong| self.malformed(place, &wrong.reason))?;
        }
        Ok(has_outcomes)
    }

    /// Splits all values into key and value, if that is what they are.
    fn split_tuples(&mut self) {
        let are_tuples = match self.tuples {
            Tuples::Keys => true,
            Tuples::Values => false,
            Tuples::Detect => !self.has_tagged_tuple && self.may_be_tuples && self.must_be_tuples,
        };
        if !are_tuples {
            return;
        }

        let values = &self.pairing.history.values;
        let mut keys = FxHashMap::default();
        for Collected { event, .. } in self.events.iter_mut().filter(|line| line.is_client()) {
            if event.key == ValueId::NIL
                && let Some((key, value)) = values.pair(event.value)
                && is_key(values, key)
            {
                event.key = key;
                event.value = value;
            }
            // A completion without a value has lost its key with it.
            let invoked = keys.insert(event.process, event.key);
            let is_blank = event.key == ValueId::NIL && event.value == ValueId::NIL;
            if is_blank && event.event_type.is_completion() {
                event.key = invoked.unwrap_or_default();
            }
        }
    }

    /// Moves the reason of failures out of the value, where old versions of Jepsen put it.
    fn name_timeouts(&mut self) {
        let History { values, errors, .. } = &mut self.pairing.history;
        let Some(timed_out) = values.known_text(b"timed-out") else { return };
        for Collected { event, .. } in &mut self.events {
            let ended = matches!(event.event_type, EventType::Fail | EventType::Info);
            let is_of_client = event.function != NONE;
            let has_error_as_value = event.error == NONE && event.value == timed_out;
            if ended && is_of_client && has_error_as_value {
                event.value = ValueId::NIL;
                event.error = errors.id_or_other("timed-out");
            }
        }
    }

    /// Builds the error for input that is not an event.
    pub(crate) fn no_event(&self, place: Place, reason: &str) -> Error {
        no_event(self.path, place, reason)
    }

    /// Builds the error for an event that cannot stand where it is.
    fn malformed(&self, place: Place, reason: &str) -> Error {
        let mut reason = place.explain(reason);
        if !self.has_process && reason.starts_with("process ") {
            reason += "; no line has a `process`: name the client's field with --field client=NAME";
        }
        let malformed = Malformed { line: place.line as usize, reason };
        Error::Malformed { path: self.path.into(), malformed }
    }
}

fn is_key(values: &Values, id: ValueId) -> bool {
    matches!(values.shape(id), Shape::Text(_) | Shape::Integer(_) | Shape::Number(_))
}
