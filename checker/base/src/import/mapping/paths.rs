//! Finds the fields of a record in one pass, as slices of its JSON text.

use std::borrow::Cow;
use std::fmt;
use std::sync::LazyLock;

use rayon::prelude::*;
use serde::de::{Error as _, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};
use serde_json::value::RawValue;

use super::span::Span;
use crate::history::read::error::reason;
use crate::history::read::syntax::text::Place;

/// The fewest records that are worth a parallel task.
const RECORDS_PER_TASK_MIN: usize = 256;

/// The wanted fields, as a tree. Each has a slot, which is empty if a record lacks the field.
#[derive(Debug, Default)]
pub(super) struct Paths {
    root: Node,
    /// The number of wanted fields.
    slots: usize,
}

/// A wanted field, or a map or list that contains one.
#[derive(Debug, Default)]
struct Node {
    name: String,
    /// Its position if the parent is a list.
    index: Option<usize>,
    /// Its slot, if its whole value is wanted.
    slot: Option<usize>,
    children: Vec<Self>,
    /// Its path and a dot, or nothing for the whole record.
    prefix: String,
    /// The names of its elements, if it is the row of a table.
    columns: Vec<String>,
}

/// The fields of several records.
#[derive(Default)]
pub(super) struct Batch<'a> {
    /// The slots of one record after another.
    pub(super) slots: Vec<&'a str>,
    /// The fields of each record that are not wanted.
    pub(super) others: Vec<Vec<Other<'a>>>,
}

/// The path and the value of a field that is not wanted.
pub(super) type Other<'a> = (Cow<'a, str>, &'a str);

impl Paths {
    /// Gives each path a slot. The records of a table are lists, whose elements `columns` names.
    pub(super) fn new<'a>(paths: impl Iterator<Item = &'a [String]>, columns: &[String]) -> Self {
        let mut all = Self::default();
        for path in paths {
            let leaf = path.iter().fold(&mut all.root, |node, name| node.child_or_insert(name));
            leaf.slot = Some(all.slots);
            all.slots += 1;
        }
        for node in &mut all.root.children {
            node.index = columns.iter().position(|name| *name == node.name).or(node.index);
        }
        all.root.columns = columns.to_vec();
        all
    }

    /// Returns the number of slots for each record.
    pub(super) fn width(&self) -> usize {
        self.slots.max(1)
    }

    /// Finds the fields of several records in parallel. Fails with the first malformed record.
    pub(super) fn extract_all<'a>(
        &'a self,
        text: &'a str,
        spans: &[Span],
    ) -> Result<Batch<'a>, (Place, String)> {
        let mut slots = vec![""; spans.len() * self.width()];
        let mut others = vec![Vec::new(); spans.len()];
        let records = slots
            .par_chunks_mut(self.width())
            .zip(&mut others)
            .zip(spans)
            .with_min_len(RECORDS_PER_TASK_MIN);
        let wrong = records.find_map_first(|((slots, others), span)| {
            let error = self.root.extract(span.of(text), slots, others).err()?;
            Some((span.place, reason(&error)))
        });
        wrong.map_or(Ok(Batch { slots, others }), Err)
    }
}

/// Formats a path as an expression: `reply.value`, `args[0]` or `record["start time"]`.
pub(super) fn expression(path: &[String]) -> String {
    const RESERVED: &str = "record in is if else not and or none true false self";
    let mut text = String::new();
    for name in path {
        let is_identifier = name.starts_with(|it: char| it.is_ascii_alphabetic())
            && name.chars().all(|it| it.is_ascii_alphanumeric() || it == '_');
        let is_reserved = RESERVED.split(' ').any(|word| word.eq_ignore_ascii_case(name));
        let is_plain = is_identifier && !is_reserved;
        let position = name.parse::<u32>().ok().filter(|number| number.to_string() == *name);
        let subscript = position.map_or_else(|| name.as_str().into(), serde_json::Value::from);
        let is_first = text.is_empty();
        text += &match (is_plain, is_first) {
            (true, true) => name.clone(),
            (true, false) => format!(".{name}"),
            (false, true) => format!("record[{subscript}]"),
            (false, false) => format!("[{subscript}]"),
        };
    }
    text
}

impl Node {
    fn child_or_insert(&mut self, name: &str) -> &mut Self {
        let known = self.children.iter().position(|child| child.name == name);
        let at = known.unwrap_or_else(|| {
            let index = name.parse().ok();
            let prefix = format!("{}{name}.", self.prefix);
            self.children.push(Self { name: name.into(), index, prefix, ..Self::default() });
            self.children.len() - 1
        });
        &mut self.children[at]
    }

    /// Fills the slots of this node and those below it, and adds all other fields to `others`.
    fn extract<'a>(
        &'a self,
        json: &'a str,
        slots: &mut [&'a str],
        others: &mut Vec<Other<'a>>,
    ) -> serde_json::Result<()> {
        if let Some(slot) = self.slot {
            slots[slot] = json;
        }
        if json.starts_with('"') {
            self.extract_characters(json, slots)?;
        }
        if self.children.is_empty() || !json.starts_with(['{', '[']) {
            return Ok(());
        }
        let mut parser = serde_json::Deserializer::from_str(json);
        let known = others.len();
        parser.deserialize_any(Children { parent: self, slots, others })?;
        if self.slot.is_some() {
            others.truncate(known); // They are wanted as parts of the whole.
        }
        parser.end()
    }

    /// Fills the slots that index a string: `reply[0]` is its first character. A slot borrows its
    /// text from a static table, so only ASCII characters are possible.
    fn extract_characters(&self, json: &str, slots: &mut [&str]) -> serde_json::Result<()> {
        static ASCII: LazyLock<Vec<String>> =
            LazyLock::new(|| ('\0'..='\x7f').map(|it| serde_json::json!(it).to_string()).collect());
        for (index, slot) in self.children.iter().filter_map(|node| node.index.zip(node.slot)) {
            if let Some(character) = serde_json::from_str::<String>(json)?.chars().nth(index) {
                let advice =
                    || format!("write the slice `[{index}:{}]` for this character", index + 1);
                slots[slot] = ASCII
                    .get(character as usize)
                    .ok_or_else(|| serde_json::Error::custom(advice()))?;
            }
        }
        Ok(())
    }
}

/// Fills the slots of the parts of a map or a list.
struct Children<'s, 'a> {
    parent: &'a Node,
    slots: &'s mut [&'a str],
    others: &'s mut Vec<Other<'a>>,
}

impl<'a> Children<'_, 'a> {
    fn add_other(&mut self, name: Cow<'a, str>, json: &'a str) {
        self.others.push((Cow::from(&self.parent.prefix) + name, json));
    }
}

#[derive(Deserialize)]
struct Name<'a>(#[serde(borrow)] Cow<'a, str>);

impl<'a> Visitor<'a> for Children<'_, 'a> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a record")
    }

    fn visit_map<A: MapAccess<'a>>(mut self, mut map: A) -> Result<(), A::Error> {
        while let Some((Name(name), value)) = map.next_entry::<_, &RawValue>()? {
            match self.parent.children.iter().find(|node| node.name == name) {
                Some(node) => {
                    node.extract(value.get(), self.slots, self.others).map_err(A::Error::custom)?
                }
                None => self.add_other(name, value.get()),
            }
        }
        Ok(())
    }

    fn visit_seq<A: SeqAccess<'a>>(mut self, mut list: A) -> Result<(), A::Error> {
        let mut index = 0;
        while let Some(value) = list.next_element::<&RawValue>()? {
            let nodes = self.parent.children.iter().filter(|node| node.index == Some(index));
            if nodes.clone().next().is_none() {
                let name = self.parent.columns.get(index);
                self.add_other(
                    name.map_or_else(|| index.to_string().into(), Cow::from),
                    value.get(),
                );
            }
            for node in nodes {
                node.extract(value.get(), self.slots, self.others).map_err(A::Error::custom)?;
            }
            index += 1;
        }
        Ok(())
    }
}
