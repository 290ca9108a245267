//! Evaluates terms over the fields of a record. All values are JSON text.

use std::borrow::Cow;

use rustc_hash::FxHashMap;
use serde_json::Value;

use super::lint::Usage;
use super::paths::Other;
use crate::escape::describe_value;
use crate::history::read::error::reason;
use crate::history::read::options::rules::{Call, Key, Mapping, Rules, Term};
use crate::history::read::syntax::line::ChunkTables;
use crate::history::{ValueId, number};

/// How many results of one call are cached, and how long each may be with its arguments.
const CACHED_MAX: usize = 16_384;
const CACHED_BYTES_MAX: usize = 256;

/// A record with the rules that apply to it.
#[derive(Clone, Copy)]
pub(super) struct Record<'a> {
    /// The value of each field that the map uses. It is empty if the record lacks the field.
    pub(super) slots: &'a [&'a str],
    pub(super) rules: &'a Rules,
    /// The number of these rules, for [`Mapping::section`].
    pub(super) section: usize,
    /// The fields that the map does not use.
    pub(super) others: &'a [Other<'a>],
}

/// Evaluates the terms of one mapping.
pub(super) struct Evaluator {
    /// The buffer to which the value of a term is written.
    json: String,
    /// The results of each call, by its arguments.
    caches: Vec<FxHashMap<Box<str>, Box<str>>>,
    pub(super) usage: Usage,
}

impl Evaluator {
    pub(super) fn new(mapping: &Mapping) -> Self {
        let caches = vec![FxHashMap::default(); mapping.calls];
        Self { json: String::new(), caches, usage: Usage::new(mapping) }
    }

    /// Returns the value of a rule; `null` if there is no such rule.
    #[inline]
    pub(super) fn rule<'a>(&'a mut self, record: Record<'a>, key: Key) -> Result<&'a str, String> {
        let Some(term) = record.rules.get(key) else { return Ok("null") };
        self.term(record.slots, term).map_err(|reason| format!("`{}`: {reason}", key.name()))
    }

    /// Returns the value of a condition; nothing if it is `null`.
    #[inline]
    pub(super) fn holds(&mut self, record: Record<'_>, key: Key) -> Result<Option<bool>, String> {
        match self.rule(record, key)? {
            "null" => Ok(None),
            "true" | "1" => {
                self.usage.note_held(record.rules, record.section, key);
                Ok(Some(true))
            }
            "false" | "0" => Ok(Some(false)),
            other => Err(unexpected(key, "true or false", other)),
        }
    }

    /// Returns the value of a term. A plain field is not copied.
    pub(super) fn term<'a>(
        &'a mut self,
        slots: &[&'a str],
        term: &Term,
    ) -> Result<&'a str, String> {
        if let Term::Field(slot) = term {
            return Ok(self.field(slots, *slot));
        }
        self.json.clear();
        self.write(slots, term)?;
        Ok(&self.json)
    }

    /// Returns the value of a field. An absent one is `null`, and is recorded as missed.
    fn field<'a>(&mut self, slots: &[&'a str], slot: usize) -> &'a str {
        self.usage.missed[slot] |= slots[slot].is_empty();
        if slots[slot].is_empty() { "null" } else { slots[slot] }
    }

    /// Appends the value of a term to the buffer.
    fn write(&mut self, slots: &[&str], term: &Term) -> Result<(), String> {
        match term {
            Term::Field(slot) => {
                let field = self.field(slots, *slot);
                self.json += field;
            }
            Term::Constant(json) => self.json += json,
            Term::List(terms) => self.write_list(slots, terms)?,
            Term::Call(call) => self.write_call(slots, call)?,
            Term::If(terms) => {
                // The condition is written to the buffer only to be tested, and is then removed.
                let start = self.json.len();
                let [condition, then, otherwise] = &**terms;
                self.write(slots, condition)?;
                let chosen = if is_true(&self.json[start..]) { then } else { otherwise };
                self.json.truncate(start);
                self.write(slots, chosen)?;
            }
        }
        Ok(())
    }

    fn write_list(&mut self, slots: &[&str], terms: &[Term]) -> Result<(), String> {
        self.json.push('[');
        for (at, term) in terms.iter().enumerate() {
            if at > 0 {
                self.json.push(',');
            }
            self.write(slots, term)?;
        }
        self.json.push(']');
        Ok(())
    }

    /// Appends the result of a call, from its cache if it had these arguments before.
    fn write_call(&mut self, slots: &[&str], call: &Call) -> Result<(), String> {
        let start = self.json.len();
        self.write_list(slots, &call.arguments)?;
        let cache = &mut self.caches[call.number];
        if let Some(result) = cache.get(&self.json[start..]) {
            self.json.truncate(start);
            self.json += result;
            return Ok(());
        }

        let arguments = self.json.split_off(start);
        let values: Vec<Value> = parse(&arguments)?;
        let result = (call.function)(&values)?.to_string();
        self.json += &result;
        if cache.len() < CACHED_MAX && arguments.len() + result.len() <= CACHED_BYTES_MAX {
            cache.insert(arguments.into(), result.into());
        }
        Ok(())
    }
}

pub(super) fn parse<T: serde::de::DeserializeOwned>(json: &str) -> Result<T, String> {
    number::parse(json.as_bytes()).map_err(|error| reason(&error))
}

/// Interns a value. Serde parses those that the fast parser does not support.
pub(super) fn intern(tables: &mut ChunkTables, json: &str) -> Result<ValueId, String> {
    match tables.value(json.as_bytes()) {
        Some(value) => Ok(value),
        None => Ok(tables.values.of(&parse(json)?)),
    }
}

/// Returns a string without its quotes, and any other value as it is.
pub(super) fn unquoted(json: &str) -> Cow<'_, str> {
    match json.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')) {
        Some(text) if text.contains('\\') => parse(json).unwrap_or(Cow::Borrowed(text)),
        text => text.unwrap_or(json).into(),
    }
}

/// Whether a value is neither false, zero nor empty, as in Jinja.
pub(super) fn is_true(json: &str) -> bool {
    match json.as_bytes() {
        b"false" | b"null" | b"\"\"" => false,
        [b'[' | b'{', inside @ .., _] => !inside.trim_ascii().is_empty(),
        [b'0' | b'-', ..] => json.parse() != Ok(0.0),
        _ => true,
    }
}

/// Builds the error for a rule with a wrong value.
pub(super) fn unexpected(key: Key, expected: &str, json: &str) -> String {
    let found = describe_value(&parse::<Value>(json).unwrap_or_default());
    format!("`{}` must be {expected}, not {found}", key.name())
}
