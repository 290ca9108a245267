//! Parses YAML within a budget. Aliases and merge keys are expanded, and every scalar but null
//! becomes the string that Compose would pass to a container.

use std::collections::HashMap;

use anyhow::{Context, Result, anyhow, bail, ensure};
use granit_parser::{Event, Marker, Parser, ScalarStyle, StrInput};
use serde_yaml::value::{Tag, TaggedValue};
use serde_yaml::{Mapping, Number, Value};

use crate::budget::{Budget, VALUE_BYTES};

/// The tag that removes a key of the overridden file or service.
pub(crate) const RESET: &str = "reset";
/// The tag that replaces a value instead of merging with it.
const OVERRIDE: &str = "override";
/// How deeply values may be nested, with their aliases expanded. Their readers are recursive.
const DEPTH_MAX: usize = 128;

pub(crate) fn parse(text: &str, budget: &Budget) -> Result<Value> {
    let mut reader = Reader {
        events: Parser::new_from_str(text),
        position: Marker::default(),
        anchors: HashMap::new(),
        budget,
    };
    reader.document().map_err(|error| {
        anyhow!("{error} at line {} column {}", reader.position.line(), reader.position.col() + 1)
    })
}

/// Builds values from the events of the parser, and charges their size to the budget.
struct Reader<'a> {
    events: Parser<'a, StrInput<'a>>,
    /// Where the latest event or error is.
    position: Marker,
    /// The parser gives each definition of an anchor a number of its own, from 1.
    anchors: HashMap<usize, Value>,
    budget: &'a Budget,
}

/// Where a value stands.
#[derive(Clone, Copy, Default)]
struct Place {
    depth: usize,
    /// Whether it is below a key `x-…`, where other tools have their own tags.
    is_extension: bool,
}

impl<'a> Reader<'a> {
    fn document(&mut self) -> Result<Value> {
        let mut document = None;
        loop {
            match self.next()? {
                Event::StreamEnd { .. } => return Ok(document.unwrap_or_default()),
                Event::DocumentStart { .. } => {
                    ensure!(document.is_none(), "a second document begins")
                }
                Event::StreamStart { .. } | Event::DocumentEnd { .. } => {}
                event => document = Some(self.value(event, Place::default())?),
            }
        }
    }

    fn next(&mut self) -> Result<Event<'a>> {
        match self.events.next().context("the file ends early")? {
            Ok((event, span)) => {
                self.position = span.start;
                Ok(event)
            }
            Err(error) => {
                self.position = *error.marker();
                bail!("{}", error.info())
            }
        }
    }

    /// Reads the value that begins with an event.
    fn value(&mut self, event: Event<'a>, place: Place) -> Result<Value> {
        ensure!(place.depth < DEPTH_MAX, "values are nested more than {DEPTH_MAX} deep");
        self.budget.spend(VALUE_BYTES)?;
        let inside = Place { depth: place.depth + 1, ..place };
        let (value, anchor, tag) = match event {
            Event::Alias { anchor_id, .. } => return self.alias(anchor_id, place),
            Event::Scalar { value: text, style, anchor_id, tag, .. } => {
                self.budget.spend(text.len())?;
                let is_string = tag.as_ref().is_some_and(|tag| tag.is_yaml_core_schema_tag("str"));
                let is_plain = matches!(style, ScalarStyle::Plain { .. }) && !is_string;
                (if is_plain { plain_scalar(&text) } else { text.into() }, anchor_id, tag)
            }
            Event::SequenceStart { anchor_id, tag, .. } => (self.sequence(inside)?, anchor_id, tag),
            Event::MappingStart { anchor_id, tag, .. } => (self.mapping(inside)?, anchor_id, tag),
            _ => bail!("expected a value"),
        };
        let value = match tag {
            Some(tag) if tag.handle() == "!" => tagged(value, tag.suffix(), place)?,
            _ => value,
        };
        if anchor != 0 {
            self.anchors.insert(anchor, self.budget.copy(&value)?);
        }
        Ok(value)
    }

    fn alias(&self, anchor: usize, place: Place) -> Result<Value> {
        let value = self.anchors.get(&anchor).context("an alias stands within its own anchor")?;
        let depth = place.depth + depth(value);
        ensure!(depth < DEPTH_MAX, "values are nested more than {DEPTH_MAX} deep");
        self.budget.copy(value)
    }

    fn sequence(&mut self, place: Place) -> Result<Value> {
        let mut items = Vec::new();
        loop {
            match self.next()? {
                Event::SequenceEnd { .. } => return Ok(items.into()),
                event => items.push(self.value(event, place)?),
            }
        }
    }

    fn mapping(&mut self, place: Place) -> Result<Value> {
        let mut map = Mapping::new();
        loop {
            let key = match self.next()? {
                Event::MappingEnd { .. } => return expand_merge_key(map),
                event => self.value(event, place)?,
            };
            let Value::String(key) = key else { bail!("a key must be a string") };
            ensure!(!map.contains_key(&key), "duplicate key `{key}`");
            let is_extension = place.is_extension || key.starts_with("x-");
            let event = self.next()?;
            map.insert(key.into(), self.value(event, Place { is_extension, ..place })?);
        }
    }
}

/// Returns how many lists and mappings are around the innermost part of a value.
fn depth(value: &Value) -> usize {
    match value {
        Value::Sequence(items) => 1 + items.iter().map(depth).max().unwrap_or(0),
        Value::Mapping(map) => 1 + map.values().map(depth).max().unwrap_or(0),
        Value::Tagged(tagged) => depth(&tagged.value),
        _ => 0,
    }
}

fn tagged(value: Value, tag: &str, place: Place) -> Result<Value> {
    match tag {
        RESET | OVERRIDE => Ok(Value::Tagged(Box::new(TaggedValue { tag: Tag::new(tag), value }))),
        _ if place.is_extension => Ok(value),
        _ => bail!("unknown tag `!{tag}`"),
    }
}

/// Reads a scalar without quotes as null, or as the text of the Boolean or number that it means.
fn plain_scalar(text: &str) -> Value {
    match text {
        "" | "~" | "null" | "Null" | "NULL" => Value::Null,
        "True" | "TRUE" | "False" | "FALSE" => text.to_lowercase().into(),
        _ => number(text).unwrap_or_else(|| text.into()).into(),
    }
}

fn number(text: &str) -> Option<String> {
    if let Some(integer) = old_integer(text) {
        return Some(integer.to_string());
    }
    let number: Number = text.parse().ok()?;
    Some(if number.is_f64() { float(number.as_f64()?) } else { number.to_string() })
}

/// Expands the key `<<`. The mapping's own keys win, and then those of earlier sources.
fn expand_merge_key(mut map: Mapping) -> Result<Value> {
    let sources = match map.shift_remove("<<") {
        None => Vec::new(),
        Some(Value::Sequence(sources)) => sources,
        Some(source) => vec![source],
    };
    for source in sources {
        let Value::Mapping(source) = source else {
            bail!("`<<` needs a mapping or a list of mappings");
        };
        for (key, value) in source {
            map.entry(key).or_insert(value);
        }
    }
    Ok(map.into())
}

/// Parses the integers of YAML 1.1 that Compose still reads: `1_000`, and `010` as octal.
fn old_integer(text: &str) -> Option<i64> {
    let unsigned = text.trim_start_matches(['+', '-']);
    if !unsigned.starts_with(|c: char| c.is_ascii_digit()) {
        return None;
    }
    let digits = text.replace('_', "");
    if unsigned.starts_with('0')
        && let Ok(octal) = i64::from_str_radix(&digits, 8)
    {
        return Some(octal);
    }
    digits.parse().ok()
}

/// Formats a number like Go's `%g`.
fn float(value: f64) -> String {
    let scientific = format!("{value:e}");
    let Some((digits, exponent)) = scientific.split_once('e') else { return scientific };
    match exponent.parse::<i32>() {
        Ok(exponent) if !(-4..6).contains(&exponent) => format!("{digits}e{exponent:+03}"),
        _ => value.to_string(),
    }
}
