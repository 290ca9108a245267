//! The names that a file has for fields, where the user gives them: `--field op=verb`.

use std::sync::Arc;

use serde_json::{Map, Value};

use super::rules::Mapping;

/// Says which field of a file has which meaning.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FieldMap {
    /// Each meaning, with the name in the file.
    entries: Vec<(String, String)>,
    /// The rules of `--map`, which replace the entries and all inference.
    mapping: Option<Arc<Mapping>>,
}

impl From<Mapping> for FieldMap {
    fn from(mapping: Mapping) -> Self {
        Self { entries: Vec::new(), mapping: Some(mapping.into()) }
    }
}

impl FieldMap {
    /// Adds `MEANING=NAME`: `op=verb`, `start_ms=t0`, `owner=request.holder`.
    pub fn add(&mut self, text: &str) -> Result<(), String> {
        let entry =
            text.split_once('=').filter(|(meaning, name)| !meaning.is_empty() && !name.is_empty());
        let (meaning, name) = entry.ok_or("write MEANING=NAME, such as op=verb")?;
        let is_duplicate = self
            .entries()
            .any(|(known_meaning, known_name)| known_meaning == meaning || known_name == name);
        if is_duplicate {
            return Err("each field and each meaning may be mapped only once".into());
        }
        self.entries.push((meaning.into(), name.into()));
        Ok(())
    }

    /// Whether it names no field.
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty() && self.mapping.is_none()
    }

    pub(crate) fn mapping(&self) -> Option<&Mapping> {
        self.mapping.as_deref()
    }

    /// Returns what a field of the file means, if the user declared it.
    pub(crate) fn meaning(&self, name: &str) -> Option<&str> {
        self.entries().find(|(_, known)| *known == name).map(|(meaning, _)| meaning)
    }

    /// Lists each meaning with its name in the file.
    pub(crate) fn entries(&self) -> impl Iterator<Item = (&str, &str)> {
        self.entries.iter().map(|(meaning, name)| (meaning.as_str(), name.as_str()))
    }

    /// Returns the name that a field has in an event. Nothing if another field takes its place.
    pub(crate) fn in_event<'a>(&'a self, name: &'a str) -> Option<&'a str> {
        let of_event = |meaning: &'a str| match meaning {
            "client" => "process",
            "op" => "f",
            "input" => "value",
            "kind" => "type",
            other => other,
        };
        if let Some(meaning) = self.meaning(name) {
            return Some(of_event(meaning));
        }
        let is_replaced = self.entries().any(|(meaning, _)| of_event(meaning) == name);
        if is_replaced { None } else { Some(name) }
    }

    /// Moves the nested fields that it names, such as `request.op`, to the top of an object.
    pub(crate) fn lift(&self, object: &mut Map<String, Value>) {
        for (_, name) in self.entries() {
            if let Some(value) = take_nested(object, name) {
                object.insert(name.into(), value);
            }
        }
    }
}

/// Removes a nested field, and the maps that it leaves empty.
fn take_nested(object: &mut Map<String, Value>, path: &str) -> Option<Value> {
    let (first, rest) = path.split_once('.')?;
    let inner = object.get_mut(first)?.as_object_mut()?;
    let value = inner.remove(rest).or_else(|| take_nested(inner, rest));
    if inner.is_empty() {
        object.remove(first);
    }
    value
}
