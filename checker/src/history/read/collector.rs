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

use serde_json::{Map, Value};

use super::super::names::NONE;
use super::super::operation::Malformed;
use super::super::pairing::{ClientEvent, Pairing, Tables, numbered};
use super::super::{Event, EventType, History, Process, Shape, ValueId, Values};
use super::collected::Collected;
use super::error::Error;
use super::last_line::LastWord;
use super::order::{NO_TIME, Order};
use super::partial_event::{PartialEvent, Tuples};
use super::text::{Place, no_event};

/// Collects the events of a file.
pub(super) struct Collector<'a> {
    path: &'a Path,
    tuples: Tuples,
    pairing: Pairing,
    events: Vec<Collected>,
    nemesis: Vec<Option<Event>>,
    order: Order,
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
    /// The first event that cannot be collected. Syntax errors are told before it.
    wrong: Option<Error>,
}

impl<'a> Collector<'a> {
    pub(super) fn new(tuples: Tuples, path: &'a Path) -> Self {
        Self {
            path,
            tuples,
            pairing: Pairing::default(),
            events: Vec::new(),
            nemesis: Vec::new(),
            order: Order::default(),
            last_index: None,
            without_process: None,
            has_process: false,
            has_tagged_tuple: false,
            may_be_tuples: true,
            must_be_tuples: false,
            wrong: None,
        }
    }

    /// Adds an event. Events are added in the order of their lines.
    pub(super) fn push(&mut self, partial: PartialEvent) {
        if self.wrong.is_none() {
            self.wrong = self.collect(partial).err();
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
        if let Some(last) = self.last_index.replace(index).filter(|last| index <= *last) {
            return Err(self.malformed(place, &format!("index {index} follows index {last}")));
        }
        let time = partial.time.unwrap_or(NO_TIME);
        if let (Some(Process::Client(number)), Some(process)) = (partial.process, partial.continues)
        {
            self.order.continued.insert(number as u32, process);
        }
        let fields = self.fields(std::mem::take(&mut partial.others));
        let event = partial.event(index).map_err(|reason| self.no_event(place, &reason))?;
        self.add(&event, time, fields, place)
    }

    /// Interns the other fields of a line.
    fn fields(&mut self, fields: Map<String, Value>) -> ValueId {
        match fields.is_empty() {
            true => ValueId::NIL,
            false => self.pairing.history.values.of(&fields.into()),
        }
    }

    /// Adds an operation: its begin, and its end if it has one.
    pub(super) fn push_operation(&mut self, events: &(Event, Option<Event>), place: Place) {
        self.order.has_operations = true;
        self.has_process = true;
        self.may_be_tuples = false;
        for event in [Some(&events.0), events.1.as_ref()].into_iter().flatten() {
            if self.wrong.is_none() {
                self.wrong = self.add(event, event.time, ValueId::NIL, place).err();
            }
        }
    }

    /// Multiplies all times, whose unit was not known.
    pub(super) fn multiply_times(&mut self, factor: u64) {
        for Collected { event, .. } in &mut self.events {
            event.time = event.time.saturating_mul(factor);
        }
    }

    /// Takes `1.0` for `1` if all values are whole numbers, and likewise if all keys are: tables
    /// with gaps have one for the other.
    pub(super) fn unite_whole_numbers(&mut self) {
        let fields: [fn(&mut ClientEvent) -> &mut ValueId; 2] =
            [|event| &mut event.key, |event| &mut event.value];
        let values = &mut self.pairing.history.values;
        for field in fields {
            let clients = || self.events.iter().filter(|collected| collected.is_client());
            let are_whole = clients().all(|collected| {
                let id = *field(&mut { collected.event });
                id == ValueId::NIL || whole(values, id).is_some()
            });
            let events = self.events.iter_mut().filter(|collected| collected.is_client());
            for Collected { event, .. } in events.filter(|_| are_whole) {
                let id = field(event);
                if let Some(number) = whole(values, *id) {
                    *id = values.integer(number);
                }
            }
        }
    }

    fn add(
        &mut self,
        event: &Event,
        time: u64,
        fields: ValueId,
        place: Place,
    ) -> Result<(), Error> {
        let mut collected = match event.process {
            Process::Nemesis => self.nemesis(event.clone()),
            Process::Client(_) => {
                let History { values, functions, nodes, errors, .. } = &mut self.pairing.history;
                let numbered = numbered(event, &mut Tables { values, functions, nodes, errors });
                numbered.map_err(|reason| self.malformed(place, &reason))?
            }
        };
        collected.time = time;
        let collected = Collected { event: collected, fields, place };
        self.order.see(&collected);
        self.events.push(collected);
        Ok(())
    }

    fn nemesis(&mut self, event: Event) -> ClientEvent {
        let event_type = event.event_type;
        self.nemesis.push(Some(event));
        let process = self.nemesis.len() as u32 - 1;
        let (key, value) = (ValueId::NIL, ValueId::NIL);
        let (function, node, error) = (NONE, NONE, NONE);
        ClientEvent { time: 0, process, key, value, event_type, function, node, error }
    }

    /// Notes that the file ends within an event.
    pub(super) fn cut_off(&mut self, place: Place) {
        self.pairing.history.cut_off = Some(place.line as usize);
    }

    /// Notes that the file ends behind the last event, without a newline. Leaves the event out
    /// unless the others show that it is whole.
    pub(super) fn may_be_cut_off(&mut self, place: Place, last: LastWord) {
        let line = |collected: &Collected| collected.place.line == place.line;
        let first = self.events.iter().rposition(|collected| !line(collected));
        let above = first.map_or(0, |above| above + 1);
        let (others, event) = self.events.split_at(above);
        if !last.is_whole(others, event, &self.pairing.history) {
            self.events.truncate(above);
            self.cut_off(place);
        }
    }

    /// Builds the history.
    pub(super) fn history(mut self) -> Result<History, Error> {
        self.wrong.take().map_or(Ok(()), Err)?;
        let History { cut_off, lacks_operations, .. } = &mut self.pairing.history;
        *lacks_operations = cut_off.is_some() && self.order.has_operations;
        if let Some(place) = self.without_process.filter(|_| self.has_process) {
            return Err(self.no_event(place, "missing field `process`"));
        }
        self.split_tuples();
        self.name_timeouts();
        let events = std::mem::take(&mut self.events);
        let ordered = std::mem::take(&mut self.order).apply(events);
        let (events, continued) =
            ordered.map_err(|(place, reason)| self.malformed(place, &reason))?;
        for Collected { event, fields, place } in events {
            let line = place.line as usize;
            let nemesis = self.nemesis.get_mut(event.process as usize);
            let taken = match nemesis.filter(|_| event.function == NONE).and_then(Option::take) {
                Some(nemesis) => {
                    self.pairing.take_nemesis(Event { time: event.time, ..nemesis }, line)
                }
                None => self.pairing.take(&event, fields, line),
            };
            taken.map_err(|wrong| self.malformed(place, &wrong.reason))?;
        }
        let united = continued.apply(&mut self.pairing.history);
        united.map_err(|malformed| Error::Malformed { path: self.path.into(), malformed })?;
        Ok(self.pairing.history)
    }

    /// Splits all values into key and value, if that is what they are.
    fn split_tuples(&mut self) {
        let are_tuples = match self.tuples {
            Tuples::Keys => true,
            Tuples::Values => false,
            Tuples::Detect => !self.has_tagged_tuple && self.may_be_tuples && self.must_be_tuples,
        };
        let values = &self.pairing.history.values;
        for Collected { event, .. } in self.events.iter_mut().filter(|_| are_tuples) {
            let pair = values.pair(event.value).filter(|_| event.key == ValueId::NIL);
            if let Some((key, value)) = pair.filter(|(key, _)| is_key(values, *key)) {
                (event.key, event.value) = (key, value);
            }
        }
    }

    /// Moves the reason of failures out of the value, where old versions of Jepsen put it.
    fn name_timeouts(&mut self) {
        let History { values, errors, .. } = &mut self.pairing.history;
        let Some(timed_out) = values.known_text(b"timed-out") else { return };
        for Collected { event, .. } in &mut self.events {
            let ended = matches!(event.event_type, EventType::Fail | EventType::Info);
            if ended && event.function != NONE && event.error == NONE && event.value == timed_out {
                (event.value, event.error) = (ValueId::NIL, errors.id_or_other("timed-out"));
            }
        }
    }

    /// Builds the error for an event that is none.
    pub(super) fn no_event(&self, place: Place, reason: &str) -> Error {
        no_event(self.path, place, reason)
    }

    /// Builds the error for an event that cannot stand where it is.
    fn malformed(&self, place: Place, reason: &str) -> Error {
        let reason = place.explain(reason);
        let malformed = Malformed { line: place.line as usize, reason };
        Error::Malformed { path: self.path.into(), malformed }
    }
}

/// Returns a whole number. Beyond 2^53, a float may stand for several.
fn whole(values: &Values, id: ValueId) -> Option<i64> {
    match values.shape(id) {
        Shape::Integer(number) => Some(number),
        Shape::Number(number) => {
            let number = number.as_f64()?;
            (number.fract() == 0.0 && number.abs() < (1_u64 << 53) as f64).then_some(number as i64)
        }
        _ => None,
    }
}

fn is_key(values: &Values, id: ValueId) -> bool {
    matches!(values.shape(id), Shape::Text(_) | Shape::Integer(_) | Shape::Number(_))
}
