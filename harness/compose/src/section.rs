//! A mapping of a Compose file. Reading a key removes it, so the rest is what was ignored.

use std::time::Duration;

use anyhow::{Context, Result, bail};
use serde_yaml::{Mapping, Value};

#[derive(Clone, Default)]
pub(crate) struct Section {
    /// The keys that lead here, for messages.
    path: String,
    map: Mapping,
}

impl Section {
    /// Creates the section at the key path `path`. Null is an empty section.
    pub(crate) fn new(path: &str, value: Value) -> Result<Self> {
        let map = match value {
            Value::Null => Mapping::new(),
            Value::Mapping(map) => map,
            _ if path.is_empty() => bail!("expected a mapping"),
            _ => bail!("`{path}` must be a mapping"),
        };
        Ok(Self { path: path.into(), map })
    }

    /// Reads a value that is a mapping, or just the string for its key `short`.
    pub(crate) fn or_short(path: &str, value: Value, short: &str) -> Result<Self> {
        match value {
            Value::String(_) => Self::new(path, Mapping::from_iter([(short.into(), value)]).into()),
            _ => Self::new(path, value),
        }
    }

    /// Removes a key and returns its value. Null counts as missing.
    pub(crate) fn take(&mut self, key: &str) -> Option<Value> {
        self.map.shift_remove(key).filter(|value| !value.is_null())
    }

    pub(crate) fn section(&mut self, key: &str) -> Result<Self> {
        Self::new(&self.path_of(key), self.take(key).unwrap_or_default())
    }

    pub(crate) fn text(&mut self, key: &str) -> Result<Option<String>> {
        self.parsed(key, "a string", |text| Some(text.into()))
    }

    pub(crate) fn required(&mut self, key: &str) -> Result<String> {
        self.text(key)?.with_context(|| format!("`{}` is missing", self.path_of(key)))
    }

    pub(crate) fn flag(&mut self, key: &str) -> Result<Option<bool>> {
        self.parsed(key, "true or false", |text| match text.to_lowercase().as_str() {
            "true" | "yes" | "y" | "on" => Some(true),
            "false" | "no" | "n" | "off" => Some(false),
            _ => None,
        })
    }

    pub(crate) fn number(&mut self, key: &str) -> Result<Option<u32>> {
        self.parsed(key, "a whole number", |text| text.parse().ok())
    }

    pub(crate) fn duration(&mut self, key: &str) -> Result<Option<Duration>> {
        self.parsed(key, "a duration such as 1m30s", go_duration)
    }

    /// Reads a list. A single value is a list of one.
    pub(crate) fn list(&mut self, key: &str) -> Vec<Value> {
        match self.take(key) {
            Some(Value::Sequence(items)) => items,
            other => Vec::from_iter(other),
        }
    }

    pub(crate) fn texts(&mut self, key: &str) -> Result<Vec<String>> {
        let items = self.list(key);
        let texts = items.iter().map(|item| item.as_str().map(String::from));
        let texts = texts.collect::<Option<_>>();
        texts.with_context(|| format!("`{}` must be a list of strings", self.path_of(key)))
    }

    /// Returns a value without marking its key as read.
    pub(crate) fn get(&self, key: &str) -> Option<&Value> {
        self.map.get(key)
    }

    pub(crate) fn set(&mut self, key: &str, value: Value) {
        self.map.insert(key.into(), value);
    }

    pub(crate) fn entries(self) -> impl Iterator<Item = (String, Value)> {
        self.map.into_iter().map(|(key, value)| (key.as_str().unwrap_or_default().into(), value))
    }

    /// Returns the paths of the keys that were not read, except extensions.
    pub(crate) fn rest(&self) -> Vec<String> {
        let keys = self.map.keys().filter_map(Value::as_str);
        keys.filter(|key| !key.starts_with("x-")).map(|key| self.path_of(key)).collect()
    }

    fn parsed<T>(
        &mut self,
        key: &str,
        expected: &str,
        parse: impl Fn(&str) -> Option<T>,
    ) -> Result<Option<T>> {
        let Some(value) = self.take(key) else { return Ok(None) };
        let parsed = value.as_str().and_then(parse);
        parsed.map(Some).with_context(|| format!("`{}` must be {expected}", self.path_of(key)))
    }

    fn path_of(&self, key: &str) -> String {
        if self.path.is_empty() { key.into() } else { format!("{}.{key}", self.path) }
    }
}

/// Parses a duration as Go does. Go allows `.5s` and `1.s`, which `humantime` needs padded to
/// `0.5s` and `1.0s`.
fn go_duration(text: &str) -> Option<Duration> {
    let is_digit = |c: char| c.is_ascii_digit();
    let padded = text.trim_start_matches('+').split('.').map(String::from).reduce(|left, right| {
        let zero = |has_digit| if has_digit { "" } else { "0" };
        let before = zero(left.ends_with(is_digit));
        let after = zero(right.starts_with(is_digit));
        left + before + "." + after + &right
    });
    humantime::parse_duration(&padded?).ok()
}
