//! Operations that stand on one line each, with their begin and end.

use std::collections::BTreeMap;

use serde_json::Value;

use super::record::{Clients, Record};
use crate::history::clients::ClientTable;
use crate::history::read::events::collector::{Collector, Line};
use crate::history::read::syntax::text::Place;
use crate::history::{Event, EventType};
use crate::import::interpretation::column::is_read;
use crate::import::interpretation::fields::Role;
use crate::import::interpretation::times::Times;
use crate::import::interpretation::{moment, status};

/// Converts operations to events.
#[derive(Debug, Default)]
pub(super) struct Operations {
    clients: Clients,
    times: Times,
    /// Whether some operation has a field for its end; nothing before the first.
    has_end: Option<bool>,
    /// Whether each ignored field may be an end by another name: a time where the end is absent.
    may_be_end: BTreeMap<String, bool>,
}

impl Operations {
    /// Adds the events of an operation. Its output is the value of its completion.
    pub(super) fn push(
        &mut self,
        mut record: Record,
        place: Place,
        events: &mut Collector<'_>,
    ) -> Result<(), String> {
        let times = [Role::Begin, Role::End, Role::Duration].map(|role| (role, record.take(role)));
        let (begin, end) = self.times.read(&record.fields, times)?;
        let client = self.clients.number(record.take(Role::Client))?;
        let invocation = record.invocation(begin, client)?;

        let output = if record.fields.has(Role::Output) {
            record.take(Role::Output)
        } else if has_steps(&invocation.value) {
            // The only value of a transaction has the results of its reads.
            invocation.value.clone()
        } else {
            Value::Null
        };

        // An output such as `timeout` is the outcome, unless the user declared it to be a result.
        let is_declared = record.fields.is_declared(Role::Output);
        let says_timeout = output == "info" || output == "timeout";
        let has_timed_out = says_timeout && !is_declared && !invocation.value.is_null();
        let (mut outcome, error) = record.ending(events.origin());
        if has_timed_out && outcome.is_none() {
            outcome = Some(EventType::Info);
        }
        let output =
            if has_timed_out && outcome == Some(EventType::Info) { Value::Null } else { output };

        let is_settled = || says_how_it_ended(&invocation, outcome, &output, error.is_some());
        events.origin().has_zero_end |= end == Some(0) && !is_settled();
        if end.is_none() && is_settled() {
            let reason = "it has a result or an outcome but no end time: add the end time, or omit \
                          the result and the outcome";
            return Err(reason.into());
        }

        // Note what this operation shows about the whole file.
        if let Some(factor) = self.times.correction() {
            events.multiply_times(factor);
        }
        events.origin().assumed_unit = self.times.assumed_unit();
        self.note_ends(&record, outcome.is_some() || error.is_some());
        let lacks_output = events.layout().output.is_some() && !record.fields.has(Role::Output);
        let is_ok =
            end.is_some() && error.is_none() && outcome.is_none_or(|it| it == EventType::Ok);
        events.origin().omits_results |=
            lacks_output && is_ok && is_read(&invocation.f.to_lowercase());
        record.describe(events.layout());

        let completion = end.map(|time| {
            let event_type = outcome.unwrap_or(EventType::Ok);
            let event = Event { time, event_type, value: output, error, ..invocation.clone() };
            Line { has_outcome: outcome.is_some(), ..Line::of(event, place) }
        });
        events.push_operation(
            Line { others: record.others(), ..Line::of(invocation, place) },
            completion,
        );
        Ok(())
    }

    /// Notes which fields may hold an end. An outcome explains why there is none.
    fn note_ends(&mut self, record: &Record, has_outcome: bool) {
        let has_end = record.fields.are_an_operation();
        *self.has_end.get_or_insert_default() |= has_end;
        let fields = record.fields.names().iter().zip(&record.values);
        for (name, value) in fields.filter(|(_, value)| !value.is_null()) {
            let is_time = || matches!(moment::nanoseconds(value, 1), Ok(Some(_)));
            let may_replace_end = || !has_outcome && is_time();
            if let Some(may_be_end) = self.may_be_end.get_mut(name) {
                // A field that stands beside an end is not the end.
                *may_be_end &= !has_end;
            } else if has_end || may_replace_end() {
                self.may_be_end.insert(name.clone(), !has_end);
            }
        }
    }

    /// Checks at the end of a file what no single operation shows.
    pub(super) fn finish(&self) -> Result<(), String> {
        if self.has_end == Some(false) {
            return Err("no operation has an end: name its field with `--field end_ms=NAME`".into());
        }
        if let Some((field, _)) = self.may_be_end.iter().find(|(_, may_be_end)| **may_be_end) {
            return Err(format!(
                "only operations without an end have `{}`, which may be their end: use one name \
                 for all ends, or a map",
                crate::escape::name(field)
            ));
        }
        self.times.finish()
    }

    /// Returns the clients, if the file had an operation.
    pub(super) fn into_clients(self) -> Option<ClientTable> {
        self.has_end.map(|_| ClientTable::new(self.clients.naming()))
    }
}

/// Whether a value is a transaction, such as `[["r", "x", 1]]`.
fn has_steps(value: &Value) -> bool {
    value.as_array().is_some_and(|steps| steps.iter().any(Value::is_array))
}

/// Whether an operation has a result, or a certain outcome. The value of a read may be its result.
fn says_how_it_ended(
    invocation: &Event,
    outcome: Option<EventType>,
    output: &Value,
    has_error: bool,
) -> bool {
    let is_unknown =
        |(name, value): (&String, &Value)| name.eq_ignore_ascii_case("unknown") && value == true;
    if output.as_object().is_some_and(|parts| parts.iter().any(is_unknown)) {
        return false;
    }
    let f = invocation.f.to_lowercase();
    let has_read = is_read(&f) && shows_response(&invocation.value);
    match outcome.or_else(|| status::of_word(output.as_str()?)) {
        Some(outcome) => outcome != EventType::Info,
        None if has_error => false,
        None => has_read || shows_response(output),
    }
}

/// Whether a result shows that there was a response. Go writes every field of a struct, so `""` and
/// `false` do not. A transaction repeats its steps, so one of its reads must have a value.
fn shows_response(result: &Value) -> bool {
    let is_filled = |step: &Value| {
        matches!(step[0].as_str(), Some("r" | "read")) && step.get(2).is_some_and(|v| !v.is_null())
    };
    match result {
        Value::Null | Value::Bool(false) => false,
        Value::String(text) => !text.is_empty(),
        Value::Array(steps) if steps.iter().any(Value::is_array) => steps.iter().any(is_filled),
        Value::Object(parts) => parts.values().any(|part| part != 0 && shows_response(part)),
        _ => true,
    }
}
