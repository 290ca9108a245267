//! Rearranges the values of a file together with their positions, so that errors still point at
//! what the user wrote.

use serde_yaml::{Mapping, Value};

use super::spans::{Node, Place, Segment};

/// A value of a file, with the positions of its parts.
pub struct Tree<'a> {
    value: &'a mut Value,
    node: &'a mut Node,
}

/// A value that was taken out of a file.
pub(crate) struct Branch {
    value: Value,
    node: Node,
}

impl Branch {
    pub(crate) fn value(&self) -> &Value {
        &self.value
    }

    pub(crate) fn tree(&mut self) -> Tree<'_> {
        Tree::new(&mut self.value, &mut self.node)
    }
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

    /// Sets a key of a mapping. The new value has the position of the mapping.
    pub(crate) fn set(&mut self, key: &str, value: Value) {
        let node = Node::shaped_like(&value, self.node.place);
        self.insert(key, Branch { value, node });
    }

    /// Sets a key of a mapping, unless it has a value.
    pub(crate) fn set_default(&mut self, key: &str, value: Value) {
        if self.value[key].is_null() {
            self.set(key, value);
        }
    }

    /// Sets a key of a mapping to a list of values, which keep their positions.
    pub(crate) fn set_list(&mut self, key: &str, items: Vec<Branch>) {
        let (values, nodes) = items.into_iter().map(|item| (item.value, item.node)).unzip();
        let node = Node::list(nodes, self.place_of(key));
        self.insert(key, Branch { value: Value::Sequence(values), node });
    }

    fn insert(&mut self, key: &str, branch: Branch) {
        let Some(mapping) = self.value.as_mapping_mut() else { return };
        mapping.insert(key.into(), branch.value);
        if let Some(node) = self.node.enter(&key.into(), self.node.place) {
            *node = branch.node;
        }
    }

    /// Removes a key of a mapping if it has a list, and returns the items.
    pub(crate) fn take_list(&mut self, key: &str) -> Vec<Branch> {
        let Some(values) = self.value[key].as_sequence().cloned() else { return Vec::new() };
        let mut items = Vec::new();
        for (index, value) in values.into_iter().enumerate() {
            items.push(Branch { value, node: self.node.at(&[key.into(), index.into()]).clone() });
        }
        self.remove(key);
        items
    }

    pub(crate) fn remove(&mut self, key: &str) {
        if let Some(mapping) = self.value.as_mapping_mut() {
            mapping.shift_remove(key);
        }
    }

    pub(crate) fn reborrow(&mut self) -> Tree<'_> {
        Tree::new(self.value, self.node)
    }

    pub(crate) fn value(&self) -> &Value {
        self.value
    }

    pub(crate) fn place(&self) -> Place {
        self.node.place
    }

    /// Returns the position of the value of a key.
    pub(crate) fn place_of_value(&self, key: &str) -> Place {
        self.node.at(&[key.into()]).place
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
