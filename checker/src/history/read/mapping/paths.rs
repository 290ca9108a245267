//! Finds the fields of a record in one pass, as slices of its JSON text.

use std::borrow::Cow;
use std::fmt;

use rayon::prelude::*;
use serde::de::{Error as _, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};
use serde_json::value::RawValue;

use super::super::error::reason;
use super::super::text::Place;
use super::records::Span;

/// The wanted fields, as a tree. Each has a slot, which is empty if a record lacks the field.
#[derive(Debug, Default)]
pub(super) struct Paths {
    root: Node,
    slots: usize,
}

#[derive(Debug, Default)]
struct Node {
    name: String,
    /// Its position if the parent is a list.
    index: Option<usize>,
    slot: Option<usize>,
    children: Vec<Self>,
}

impl Paths {
    /// The records of a table are lists, whose elements `columns` names.
    pub(super) fn new<'a>(paths: impl Iterator<Item = &'a [String]>, columns: &[String]) -> Self {
        let mut all = Self::default();
        for path in paths {
            path.iter().fold(&mut all.root, |node, name| node.child(name)).slot = Some(all.slots);
            all.slots += 1;
        }
        for node in &mut all.root.children {
            node.index = columns.iter().position(|name| *name == node.name).or(node.index);
        }
        all
    }

    /// Returns the number of slots for each record.
    pub(super) fn width(&self) -> usize {
        self.slots.max(1)
    }

    /// Returns the slots of several records, one after another.
    pub(super) fn extract_all<'a>(
        &self,
        text: &'a str,
        spans: &[Span],
    ) -> Result<Vec<&'a str>, (Place, String)> {
        let mut slots = vec![""; spans.len() * self.width()];
        let records = slots.par_chunks_mut(self.width()).zip(spans).with_min_len(256);
        let wrong = records.find_map_first(|(slots, span)| {
            let error = self.root.extract(span.of(text), slots).err()?;
            Some((span.place, reason(&error)))
        });
        wrong.map_or(Ok(slots), Err)
    }
}

/// Formats a path as an expression.
pub(super) fn expression(path: &[String]) -> String {
    const RESERVED: &str = "record in is if else not and or none true false self";
    let mut text = String::new();
    for name in path {
        let is_plain = name.starts_with(|it: char| it.is_ascii_alphabetic())
            && name.chars().all(|it| it.is_ascii_alphanumeric() || it == '_')
            && !RESERVED.split(' ').any(|word| word.eq_ignore_ascii_case(name));
        text += &match (is_plain, text.is_empty(), serde_json::Value::from(name.as_str())) {
            (true, true, _) => name.clone(),
            (true, false, _) => format!(".{name}"),
            (false, true, quoted) => format!("record[{quoted}]"),
            (false, false, quoted) => format!("[{quoted}]"),
        };
    }
    text
}

impl Node {
    fn child(&mut self, name: &str) -> &mut Self {
        let known = self.children.iter().position(|child| child.name == name);
        let at = known.unwrap_or_else(|| {
            let index = name.parse().ok();
            self.children.push(Self { name: name.into(), index, ..Self::default() });
            self.children.len() - 1
        });
        &mut self.children[at]
    }

    fn extract<'a>(&self, json: &'a str, slots: &mut [&'a str]) -> serde_json::Result<()> {
        if let Some(slot) = self.slot {
            slots[slot] = json;
        }
        if self.children.is_empty() || !json.starts_with(['{', '[']) {
            return Ok(());
        }
        let mut parser = serde_json::Deserializer::from_str(json);
        parser.deserialize_any(Children(&self.children, slots))?;
        parser.end()
    }
}

/// Fills the slots of the parts of a map or a list.
struct Children<'s, 'a>(&'s [Node], &'s mut [&'a str]);

#[derive(Deserialize)]
struct Name<'a>(#[serde(borrow)] Cow<'a, str>);

impl<'a> Visitor<'a> for Children<'_, 'a> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a record")
    }

    fn visit_map<A: MapAccess<'a>>(self, mut map: A) -> Result<(), A::Error> {
        while let Some((Name(name), value)) = map.next_entry::<_, &RawValue>()? {
            if let Some(node) = self.0.iter().find(|node| node.name == name) {
                node.extract(value.get(), self.1).map_err(A::Error::custom)?;
            }
        }
        Ok(())
    }

    fn visit_seq<A: SeqAccess<'a>>(self, mut list: A) -> Result<(), A::Error> {
        let mut index = 0;
        while let Some(value) = list.next_element::<&RawValue>()? {
            for node in self.0.iter().filter(|node| node.index == Some(index)) {
                node.extract(value.get(), self.1).map_err(A::Error::custom)?;
            }
            index += 1;
        }
        Ok(())
    }
}
