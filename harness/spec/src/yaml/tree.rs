//! Rearranges the values of a file together with their positions, so that errors still point at
//! what the user wrote.

use serde_yaml::{Mapping, Value};

use super::spans::{Node, Place, Segment};

/// A value of a file, with the positions of its parts.
pub struct Tree<'a> {
    value: &'a mut Value,
    node: &'a mut Node,
}

impl<'a> Tree<'a> {
    pub(super) fn new(value: &'a mut Value, node: &'a mut Node) -> Self {
        Self { value, node }
    }

    /// Returns the value of a key, or an item of a list.
    pub(crate) fn child(&mut self, segment: &Segment) -> Option<Tree<'_>> {
        let value = match segment {
            Segment::Key(key) => self.value.get_mut(key)?,
            Segment::Index(index) => self.value.get_mut(index)?,
        };
        let node = self.node.enter(segment, self.node.place)?;
        Some(Tree { value, node })
    }

    /// Replaces `VALUE` by `{ KEY: VALUE }`.
    pub(crate) fn nest_under(&mut self, key: &str) {
        *self.value = entry(key, std::mem::take(self.value));
        *self.node = self.node.clone().under(key, self.node.place);
    }

    /// Replaces `VALUE` by `[VALUE]`.
    pub(crate) fn nest_in_list(&mut self) {
        *self.value = Value::Sequence(vec![std::mem::take(self.value)]);
        *self.node = self.node.clone().in_list();
    }

    /// Replaces `KEY: VALUE` in a mapping by `OUTER: { KEY: VALUE }`.
    pub(crate) fn move_under(&mut self, key: &str, outer: &str) {
        let Some(mapping) = self.value.as_mapping_mut() else { return };
        let Some(value) = mapping.shift_remove(key) else { return };
        mapping.insert(outer.into(), entry(key, value));
        self.node.move_under(key, outer);
    }

    pub(crate) fn value(&self) -> &Value {
        self.value
    }

    /// Returns the keys of a mapping, or the indexes of a list.
    pub(crate) fn segments(&self) -> Vec<Segment> {
        match &*self.value {
            Value::Mapping(fields) => {
                fields.keys().filter_map(Value::as_str).map(Segment::from).collect()
            }
            Value::Sequence(items) => (0..items.len()).map(Segment::from).collect(),
            _ => Vec::new(),
        }
    }

    /// Returns the position of a key of a mapping.
    pub(crate) fn place_of(&self, key: &str) -> Place {
        self.node.key(key).unwrap_or(self.node.place)
    }
}

/// Returns the mapping `{ KEY: VALUE }`.
pub(crate) fn entry(key: &str, value: Value) -> Value {
    Value::Mapping(Mapping::from_iter([(key.into(), value)]))
}
