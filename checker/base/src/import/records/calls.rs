//! Call and return events that an id joins, as Porcupine has them.

use std::collections::HashMap;

use rustc_hash::{FxHashMap, FxHashSet};
use serde_json::Value;

use super::record::{Clients, Record, Records};
use crate::history::clients::{ClientTable, Naming};
use crate::history::origin::Origin;
use crate::history::read::events::collector::{Collector, Line};
use crate::history::read::events::order::NO_TIME;
use crate::history::read::options::field_map::FieldMap;
use crate::history::read::syntax::edn::words;
use crate::history::read::syntax::text::Place;
use crate::history::{Event, EventType, Process, field_name};
use crate::import::interpretation::fields::Role;
use crate::import::interpretation::times::Times;
use crate::import::interpretation::{moment, status};

/// The names of the field that distinguishes a call from a return.
const KINDS: [&str; 6] = ["kind", "event", "event_type", "event_kind", "phase", "type"];
/// Its values for a call.
pub(crate) const CALLS: [&str; 6] = ["call", "invoke", "invocation", "request", "start", "begin"];
/// Its values for a return.
const RETURNS: [&str; 7] = ["return", "ret", "response", "reply", "end", "complete", "completion"];
/// The names of the field that joins a call and its return.
pub(crate) const IDS: [&str; 8] =
    ["id", "op_id", "opid", "operation_id", "request_id", "req_id", "call_id", "event_id"];
/// The names of the field with the time of an event.
pub(crate) const TIMES: [&str; 5] = ["time", "timestamp", "ts", "t", "at"];

/// The names and values of the fields of an event.
type Entries = Vec<(String, Value)>;

/// Joins calls and returns.
#[derive(Debug)]
pub(crate) struct Calls<'a> {
    map: &'a FieldMap,
    records: Records<'a>,
    /// The name of the field that distinguishes a call from a return.
    kind: String,
    /// The calls that have not returned, by their ids, each with its client.
    open: HashMap<String, Vec<(Value, Event)>>,
    clients: Clients,
    processes: Processes,
    times: Times,
}

impl<'a> Calls<'a> {
    /// Returns a reader if the first event of a file is a call. An invocation in Jepsen's form is
    /// none, unless the user has declared an `id`.
    pub(crate) fn of_first(entries: &Entries, map: &'a FieldMap) -> Option<Self> {
        let has = |wanted: &str| entries.iter().any(|(name, _)| map.in_event(name) == Some(wanted));
        let has_id = find(entries, map, &IDS).is_some();
        let is_invocation = entries
            .iter()
            .any(|(name, value)| map.in_event(name) == Some("type") && value == "invoke");
        let has_process_without_op = has("process") && !has("op");
        let has_jepsen_fields = has("f") || has_process_without_op;
        let is_jepsens = is_invocation && has_jepsen_fields;
        if is_jepsens && !map.entries().any(|(meaning, _)| meaning == "id") {
            return None;
        }

        let is_call = |(name, value): &&(String, Value)| {
            let meaning = field_name(map.meaning(name).unwrap_or(name));
            // Porcupine's `Kind` is a boolean, and `false` for a call.
            let says_call =
                value.as_str().map_or(has_id && value == false, |word| is_one(&CALLS, word));
            // An event of Jepsen's with a `type` such as `begin` is an error, and no call.
            let is_misspelt =
                name == "type" && has("f") && has("process") && !has_id && value != "call";
            says_call && !is_misspelt && KINDS.contains(&meaning.as_str())
        };
        let has_operation = entries.iter().any(|(name, value)| {
            let role = Role::of(map.meaning(name).unwrap_or(name));
            let names_function = role == Some(Role::Function) && name != "type";
            value.is_object() || names_function
        });
        if !has_operation {
            return None;
        }
        let (kind, _) = entries.iter().find(is_call)?;

        Some(Self {
            map,
            records: Records::new(map),
            kind: kind.clone(),
            open: HashMap::new(),
            clients: Clients::default(),
            processes: Processes::default(),
            times: Times::default(),
        })
    }

    /// Whether a table with these columns may have such events.
    pub(crate) fn may_be_in(names: &[String], map: &FieldMap) -> bool {
        let entries: Entries = names.iter().map(|name| (name.clone(), Value::Null)).collect();
        let functions = names
            .iter()
            .filter(|name| Role::of(map.meaning(name).unwrap_or(name)) == Some(Role::Function));
        let kind = find(&entries, map, &KINDS);
        kind.is_some_and(|kind| functions.filter(|name| **name != names[kind]).count() > 0)
    }

    /// Adds an event.
    pub(crate) fn push(
        &mut self,
        mut entries: Entries,
        place: Place,
        events: &mut Collector<'_>,
    ) -> Result<(), String> {
        let kind_place = entries.iter().position(|(name, _)| *name == self.kind);
        let kind = take_value(&mut entries, kind_place);
        let id_place = find(&entries, self.map, &IDS);
        let id = take_value(&mut entries, id_place);

        let word = kind.as_str().unwrap_or_default();
        let is_call = kind == false || is_one(&CALLS, word);
        let is_return =
            || kind == true || is_one(&RETURNS, word) || status::of_word(word).is_some();
        let role = if is_call { Role::Begin } else { Role::End };
        let time = self.take_time(&mut entries, role, events)?;

        let record = self.records.of(entries);
        let line = if is_call {
            let record = self.records.flatten(record, events.layout());
            self.call(record, id, time, place)?
        } else if is_return() {
            record.describe(events.layout());
            self.complete(record, id, status::of_word(word), time, place, events.origin())?
        } else {
            return Err(format!("its `{}` must be call or return, not {kind}", self.kind));
        };
        events.push_call(line);
        Ok(())
    }

    pub(crate) fn into_clients(self) -> ClientTable {
        self.processes.into_clients(self.clients.naming())
    }

    /// Takes the time of an event: `time`, or the field with this role.
    fn take_time(
        &mut self,
        entries: &mut Entries,
        role: Role,
        events: &mut Collector<'_>,
    ) -> Result<u64, String> {
        // In an event, `ret` is the output. It is a time only beside the begin of an operation.
        for (name, _) in entries.iter_mut() {
            if is_one(&["ret", "return", "returned"], name) {
                *name = "output".into();
            }
        }

        let meaning = |name: &String| moment::without_unit(self.map.meaning(name).unwrap_or(name));
        let stem = |name: &String| {
            let (stem, _) = meaning(name);
            stem
        };
        let is_time = |(name, _): &(String, Value)| TIMES.contains(&stem(name).as_str());
        let has_role = |(name, _): &(String, Value)| Role::of(&stem(name)) == Some(role);
        let place = entries.iter().position(is_time).or_else(|| entries.iter().position(has_role));
        let Some((name, time)) = place.map(|place| entries.remove(place)) else {
            return Ok(NO_TIME);
        };

        let (_, unit_of_meaning) = meaning(&name);
        let unit = unit_of_meaning.or_else(|| {
            let (_, unit_of_name) = moment::without_unit(&name);
            unit_of_name
        });
        let time = self.times.read_one(&name, unit, &time)?;
        if let Some(factor) = self.times.correction() {
            events.multiply_times(factor);
        }
        events.origin().assumed_unit = self.times.assumed_unit();
        Ok(time.unwrap_or(NO_TIME))
    }

    /// Opens a call, and returns its invocation.
    fn call(
        &mut self,
        mut record: Record,
        id: Value,
        time: u64,
        place: Place,
    ) -> Result<Line, String> {
        let client = record.take(Role::Client);
        let open = self.open.entry(words(id.clone())).or_default();
        if open.iter().any(|(other, _)| *other == client) {
            return Err(format!(
                "call {id} has not returned, and begins again: give each call its own `id`"
            ));
        }
        let process = self.processes.begin(self.clients.number(client.clone())?);
        let event = record.invocation(time, process)?;
        open.push((client, event.clone()));
        Ok(Line { others: record.others(), ..Line::of(event, place) })
    }

    /// Joins a return with its call, and returns the completion.
    fn complete(
        &mut self,
        mut record: Record,
        id: Value,
        outcome: Option<EventType>,
        time: u64,
        place: Place,
        origin: &mut Origin,
    ) -> Result<Line, String> {
        let call = self.take_call(&id, &record.take(Role::Client))?;
        let f = record.take(Role::Function);
        let key = record.take(Role::Key);
        let has_other_function = f.as_str().is_some_and(|f| f != call.f);
        let has_other_key = !key.is_null() && Some(&key) != call.key.as_ref();
        if has_other_function || has_other_key {
            return Err(format!("return {id} has a different operation or key than its call"));
        }

        let (stated, error) = record.ending(origin);
        let mut outcome = stated.or(outcome);
        let value = match (record.take(Role::Output), record.take(Role::Input)) {
            (Value::Null, value) | (value, Value::Null) => value,
            // With both fields, the output may be a status: `{"result": "ok", "value": 1}`.
            (status, value)
                if outcome.is_none()
                    && value != call.value
                    && status::outcome(&status).is_some() =>
            {
                outcome = status::outcome(&status);
                value
            }
            (output, _) => output,
        };
        record.take(Role::Node); // The completion keeps the node of its call.

        let event_type = outcome.unwrap_or(EventType::Ok);
        if let Process::Client(process) = call.process
            && event_type != EventType::Info
        {
            self.processes.end(process);
        }
        let event = Event { time, event_type, value, error, ..call };
        Ok(Line {
            has_outcome: outcome.is_some(),
            others: record.others(),
            ..Line::of(event, place)
        })
    }

    /// Removes the call of a return. Several clients may use the same id.
    fn take_call(&mut self, id: &Value, client: &Value) -> Result<Event, String> {
        let name = words(id.clone());
        let open = self.open.get_mut(&name).ok_or_else(|| format!("return {id} has no call"))?;
        let own = open.iter().position(|(other, _)| other == client);
        let is_only_call = open.len() == 1 && !id.is_null();
        let place = match own {
            Some(place) => place,
            None if is_only_call => 0,
            None => {
                return Err(format!(
                    "return {id} matches no single call: give each call its own `id`"
                ));
            }
        };
        let (_, call) = open.swap_remove(place);
        if open.is_empty() {
            self.open.remove(&name);
        }
        Ok(call)
    }
}

/// Gives each call a process: that of its client, unless that has a call open or one of unknown
/// outcome.
#[derive(Debug, Default)]
pub(crate) struct Processes {
    /// The latest process of each client.
    of_clients: FxHashMap<u64, u64>,
    /// The processes with a call that is open, or whose outcome is unknown.
    busy: FxHashSet<u64>,
    /// All processes so far.
    used: FxHashSet<u64>,
    /// How many numbers after [`FIRST_SPARE`] are taken.
    spare: u64,
    /// The client of each process that has another number.
    renumbered: FxHashMap<u64, u64>,
}

/// Where the numbers begin that are no client's.
const FIRST_SPARE: u64 = 1_000_000;

impl Processes {
    /// Returns the process for a client's next call, and marks it as busy.
    pub(crate) fn begin(&mut self, client: u64) -> u64 {
        let known =
            self.of_clients.get(&client).copied().filter(|process| !self.busy.contains(process));
        let process = known.unwrap_or_else(|| {
            let mut process = client;
            while !self.used.insert(process) {
                self.spare += 1;
                process = FIRST_SPARE + self.spare;
            }
            process
        });
        if process != client {
            self.renumbered.insert(process, client);
        }
        self.of_clients.insert(client, process);
        self.busy.insert(process);
        process
    }

    pub(crate) fn end(&mut self, process: u64) {
        self.busy.remove(&process);
    }

    pub(crate) fn into_clients(self, naming: Naming) -> ClientTable {
        ClientTable { naming, renumbered: self.renumbered }
    }
}

/// Finds the field with the first of these meanings. One that the user named goes first.
fn find(entries: &Entries, map: &FieldMap, meanings: &[&str]) -> Option<usize> {
    let declared = entries.iter().position(|(name, _)| map.meaning(name) == Some(meanings[0]));
    let names: Vec<_> =
        entries.iter().map(|(name, _)| field_name(map.meaning(name).unwrap_or(name))).collect();
    declared.or_else(|| {
        meanings.iter().find_map(|meaning| names.iter().position(|name| name == meaning))
    })
}

/// Removes the field at a place, and returns its value; `null` without a place.
fn take_value(entries: &mut Entries, place: Option<usize>) -> Value {
    let Some(place) = place else { return Value::Null };
    let (_, value) = entries.remove(place);
    value
}

/// Whether a word is one of these, in any case.
pub(crate) fn is_one(words: &[&str], word: &str) -> bool {
    words.iter().any(|known| known.eq_ignore_ascii_case(word))
}
