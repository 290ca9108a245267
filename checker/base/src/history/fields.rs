//! The fields of lines beyond those of an [`Event`](super::Event), such as `owner` or `:final?`.

use std::collections::BTreeMap;

use rustc_hash::{FxHashMap, FxHashSet};
use serde_json::{Map, Value};

use super::{History, Shape, ValueId};

/// The value of one field for each operation.
#[derive(Clone, Debug, Default)]
pub struct Field(Vec<ValueId>);

impl Field {
    /// Returns the value for an operation, by its index; nil if its lines do not have the field.
    #[inline]
    pub fn get(&self, place: usize) -> ValueId {
        self.0.get(place).copied().unwrap_or_default()
    }

    /// Whether the field is `true` for an operation. Tables write that as 1, too.
    #[inline]
    pub fn is_set(&self, place: usize) -> bool {
        self.get(place) == ValueId::TRUE || Some(self.get(place)) == ValueId::integer(1)
    }

    /// Whether no line has the field.
    pub fn is_absent(&self) -> bool {
        self.0.is_empty()
    }
}

impl History {
    /// Looks up a field by its [`field_name`]. The value on a completion replaces that on the
    /// invocation.
    #[doc(hidden)]
    pub fn field(&self, name: &str) -> Field {
        // Normalising a name allocates, so the result is cached for each spelling.
        let mut is_wanted = FxHashMap::default();
        let mut values = Vec::new();
        for (place, key, value) in self.field_entries() {
            let has_name = *is_wanted
                .entry(key)
                .or_insert_with(|| field_name(&self.values.words(key)) == name);
            if has_name {
                values.resize(self.operations.len(), ValueId::NIL);
                values[place] = value;
            }
        }
        Field(values)
    }

    /// Lists all fields: the [`field_name`] of each, and how the file spells it.
    #[doc(hidden)]
    pub fn field_names(&self) -> BTreeMap<String, String> {
        let keys: FxHashSet<_> = self.field_entries().map(|(_, key, _)| key).collect();
        let mut written: Vec<_> = keys.into_iter().map(|key| self.values.words(key)).collect();
        written.sort_unstable();
        written.into_iter().map(|name| (field_name(&name), name)).collect()
    }

    /// Removes the fields that have become a part of something else. `keep` gets each name as it is
    /// written.
    #[doc(hidden)]
    pub fn retain_fields(&mut self, keep: impl Fn(&str) -> bool) {
        let mut decisions = FxHashMap::default();
        let mut is_kept =
            |key| *decisions.entry(key).or_insert_with(|| keep(&self.values.words(key)));
        let kept: Vec<_> = self.field_entries().filter(|(_, key, _)| is_kept(*key)).collect();
        let map = |(place, key, value)| (place as u32, self.values.push_map(&[key, value]));
        self.fields = kept.into_iter().map(map).collect();
    }

    /// Returns the other fields of each operation that has some, as they are written.
    pub(super) fn fields_by_operation(&self) -> FxHashMap<usize, Map<String, Value>> {
        let mut fields: FxHashMap<_, Map<_, _>> = FxHashMap::default();
        for (place, key, value) in self.field_entries() {
            fields
                .entry(place)
                .or_default()
                .insert(self.values.words(key), self.values.json(value));
        }
        fields
    }

    /// Lists operation, name and value of every field that is not nil.
    #[doc(hidden)]
    pub fn field_entries(&self) -> impl Iterator<Item = (usize, ValueId, ValueId)> {
        let entries = self.fields.iter().flat_map(|(place, fields)| {
            let entries = match self.values.shape(*fields) {
                Shape::Map(entries) => entries,
                _ => &[],
            };
            entries.iter().map(|entry| (*place as usize, entry[0], entry[1]))
        });
        entries.filter(|(_, _, value)| *value != ValueId::NIL)
    }
}

/// Returns a name in snake case: `seek_to_beginning` for `seek-to-beginning?` and
/// `SeekToBeginning`.
pub fn field_name(written: &str) -> String {
    let mut name = String::new();
    let mut last = ' ';
    for character in written.chars() {
        let is_camel_case_hump = last.is_lowercase() && character.is_uppercase();
        let begins_word = is_camel_case_hump || !last.is_alphanumeric();
        if character.is_alphanumeric() {
            if begins_word && !name.is_empty() {
                name.push('_');
            }
            name.extend(character.to_lowercase());
        }
        last = character;
    }
    name
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spellings_of_a_field_have_one_name() {
        for written in ["seek-to-beginning?", "SeekToBeginning", ":seek_to_beginning"] {
            assert_eq!(field_name(written), "seek_to_beginning");
        }
        assert_eq!(field_name("TTL (ms)"), "ttl_ms");
    }
}
