//! Maps that wrap a result, as Porcupine's models write them: `{"value": 1}`, `{"ok": false}`.

use rustc_hash::FxHashMap;

use super::fields::Role;
use super::status;
use crate::history::{EventType, Shape, ValueId, Values};

/// The parts of a map, by what their names say. Nil where it has none.
#[derive(Clone, Copy, Debug, Default)]
pub struct Wrapper {
    /// The name and the value of the part with the result.
    pub(crate) result: Option<(ValueId, ValueId)>,
    /// A boolean, or a word for an outcome.
    pub outcome: ValueId,
    /// Whether it says that the outcome is unknown, or has an error.
    pub is_unknown: bool,
    /// Whether it says that there was no value.
    pub(crate) is_missing: bool,
    /// Whether it has any other part.
    pub has_others: bool,
}

/// Takes maps apart, and remembers what each name means.
#[derive(Debug, Default)]
pub struct Wrappers(FxHashMap<ValueId, Option<Role>>);

impl Wrappers {
    /// Returns the parts of a map; nothing for any other value.
    pub fn parts(&mut self, values: &Values, map: ValueId) -> Option<Wrapper> {
        let Shape::Map(entries) = values.shape(map) else { return None };
        let mut wrapper = Wrapper::default();
        for entry in entries {
            let name = entry[0];
            let value = entry[1];
            let written = values.as_text(name).unwrap_or_default();
            match *self.0.entry(name).or_insert_with(|| Role::of(written)) {
                Some(Role::Output) => wrapper.result = Some((name, value)),
                // A field such as `value` is the result only if no field is named like an output.
                Some(Role::Input) => _ = wrapper.result.get_or_insert((name, value)),
                Some(Role::Outcome) if outcome(values, value).is_some() => wrapper.outcome = value,
                Some(Role::Unknown) => wrapper.is_unknown |= !is_empty(values, value),
                Some(Role::Error) => wrapper.is_unknown |= is_error(values, value),
                None if written.eq_ignore_ascii_case("exists") => {
                    wrapper.is_missing = value == ValueId::FALSE
                }
                _ => wrapper.has_others = true,
            }
        }
        Some(wrapper)
    }
}

impl Wrapper {
    /// Returns the result of a read. `map` is the map from which these parts were taken.
    pub fn of_read(&self, map: ValueId) -> ValueId {
        if self.is_missing {
            return ValueId::NIL;
        }
        match self.result {
            Some((_, result)) => result,
            None if self.has_others => map,
            None => self.outcome,
        }
    }

    /// Returns the response to a change. Go writes every field of a struct, so a value beside a
    /// refusal says nothing.
    pub fn of_change(&self, values: &Values, map: ValueId) -> ValueId {
        let is_refused =
            outcome(values, self.outcome).is_some_and(|outcome| outcome != EventType::Ok);
        if is_refused {
            return self.outcome;
        }
        match self.result {
            Some((_, result)) if self.outcome == ValueId::NIL || !is_empty(values, result) => {
                result
            }
            None if self.has_others && self.outcome == ValueId::NIL => map,
            _ => self.outcome,
        }
    }
}

/// Whether an error field reports a failure. `OK` does not, and a missing key is a result.
fn is_error(values: &Values, error: ValueId) -> bool {
    let text = values.as_text(error).unwrap_or_default();
    let letters: String =
        text.to_lowercase().chars().filter(|letter| letter.is_alphabetic()).collect();
    let is_missing = ["nokey", "notfound", "notexist"].iter().any(|word| letters.contains(word));
    !is_empty(values, error) && !is_missing && status::of_word(text) != Some(EventType::Ok)
}

/// Reads a boolean or a word as an outcome.
pub fn outcome(values: &Values, value: ValueId) -> Option<EventType> {
    match values.shape(value) {
        Shape::Bool(true) => Some(EventType::Ok),
        Shape::Bool(false) => Some(EventType::Info),
        Shape::Text(word) => status::of_word(word),
        _ => None,
    }
}

/// Whether a value is what Go writes for a field that was not set.
pub fn is_empty(values: &Values, value: ValueId) -> bool {
    matches!(
        values.shape(value),
        Shape::Nil | Shape::Bool(false) | Shape::Integer(0) | Shape::Text("")
    )
}

/// Whether an output says no more than that its operation succeeded or did not.
pub fn is_acknowledgement(values: &Values, output: ValueId) -> bool {
    match values.shape(output) {
        Shape::Map(entries) => entries.iter().all(|entry| is_acknowledgement(values, entry[1])),
        _ => is_empty(values, output) || outcome(values, output).is_some(),
    }
}

/// Whether a field of this name holds the key.
pub fn is_key(name: &str) -> bool {
    Role::of(name) == Some(Role::Key)
}

/// Whether a path such as `reply.found` leads into the response.
pub fn is_output(path: &str) -> bool {
    path.split('.').next().and_then(Role::of) == Some(Role::Output)
}
