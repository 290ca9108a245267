//! Finds the parts of a map that do not fit its file: absent fields, rules that never apply, and
//! constants of the wrong type.

use std::collections::BTreeSet;

use strum::EnumCount;

use super::paths::expression;
use crate::escape::{describe_value, name};
use crate::history::read::options::rules::{Comparison, Key, Mapping, Rules};

/// What the records so far have shown about a map.
pub(super) struct Usage {
    /// For each field, whether a rule needed it in a record that lacks it.
    pub(super) missed: Vec<bool>,
    /// For each field, a bit for each [`Type`] that it has had.
    types: Vec<u8>,
    /// For each section of the map, whether it has applied to a record.
    pub(super) applied: Vec<bool>,
    /// For each section, which of its own conditions have held.
    held: Vec<[bool; Key::COUNT]>,
}

/// The type of a JSON value, as a bit. `Absent` sets none.
#[derive(Clone, Copy)]
enum Type {
    Absent = 0,
    Null = 1,
    Boolean = 2,
    Number = 4,
    String = 8,
    Structure = 16,
}

impl Usage {
    pub(super) fn new(mapping: &Mapping) -> Self {
        let fields = mapping.fields.len();
        let sections = 1 + mapping.operations.len();
        Self {
            missed: vec![false; fields],
            types: vec![0; fields],
            applied: (0..sections).map(|section| section == 0).collect(),
            held: vec![[false; Key::COUNT]; sections],
        }
    }

    /// Records the types that the fields have in one record.
    pub(super) fn note_fields(&mut self, slots: &[&str]) {
        for (types, json) in self.types.iter_mut().zip(slots) {
            *types |= Type::of(json) as u8;
        }
    }

    /// Notes that a condition held. An inherited one counts for the top level, which states it.
    pub(super) fn note_held(&mut self, rules: &Rules, section: usize, key: Key) {
        let section = if rules.inherited[key as usize] { 0 } else { section };
        self.held[section][key as usize] = true;
    }

    /// Rejects a field that was needed and that no record has, because it is likely misspelt.
    pub(super) fn check_fields(&self, mapping: &Mapping) -> Result<(), String> {
        let is_misspelt = |at: &usize| {
            let (_, is_optional) = mapping.fields[*at];
            let is_required = self.missed[*at] && !is_optional;
            is_required && self.types[*at] == Type::Absent as u8
        };
        let Some(at) = (0..self.types.len()).find(is_misspelt) else { return Ok(()) };
        let name = expression(&mapping.fields[at].0);
        Err(format!(
            "the map uses `{name}`, but no record has such a field; if it is optional, write \
             `{name} | default(none)`"
        ))
    }

    /// Lists the rules that never applied, and the constants of a wrong type. These are no errors,
    /// because a map serves many files, and this one may have no timeout.
    pub(super) fn warnings(&self, mapping: &Mapping) -> BTreeSet<String> {
        let mut warnings = BTreeSet::new();
        let operations = mapping.operations.iter().map(|(op, _)| format!(" for `{}`", name(op)));
        let top_level = [String::new()];
        for (section, place) in top_level.into_iter().chain(operations).enumerate() {
            if !self.applied[section] {
                warnings.insert(format!("the map has rules{place}, but no record has that `op`"));
                continue;
            }
            let rules = mapping.section(section);
            for key in Key::CONDITIONS {
                let is_own = rules.has(key) && !rules.inherited[key as usize];
                if is_own && !self.held[section][key as usize] {
                    warnings
                        .insert(format!("the map's `{}`{place} applies to no record", key.name()));
                }
            }
            let comparisons = rules.terms.iter().flatten().flat_map(|it| it.comparisons(true));
            warnings.extend(comparisons.filter_map(|it| self.wrong_type(it, mapping)));
        }
        warnings
    }

    /// Finds an error such as `code == '503'` for a column of numbers.
    fn wrong_type(&self, comparison: &Comparison, mapping: &Mapping) -> Option<String> {
        // A filter may change the type, as in `code | string == '503'`.
        if !comparison.is_direct {
            return None;
        }
        let types = self.types[comparison.slot] & !(Type::Null as u8);
        // A list may contain a constant of any type, and a field without a value shows no type.
        let is_scalar = (1..Type::Structure as u8).contains(&types);
        if !is_scalar {
            return None;
        }
        let mut constants = comparison.constants.iter().filter(|it| !it.is_null());
        let constant = constants.find(|it| types & Type::of(&it.to_string()) as u8 == 0)?;
        Some(format!(
            "the map compares `{}` with {}, but that field never has this type",
            expression(&mapping.fields[comparison.slot].0),
            describe_value(constant)
        ))
    }
}

impl Type {
    fn of(json: &str) -> Self {
        match json.as_bytes().first() {
            None => Self::Absent,
            Some(b'n') => Self::Null,
            Some(b't' | b'f') => Self::Boolean,
            Some(b'"') => Self::String,
            Some(b'[' | b'{') => Self::Structure,
            Some(_) => Self::Number,
        }
    }
}
