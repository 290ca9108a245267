//! The first records of a file, and their fields.

use std::collections::{BTreeSet, HashSet};
use std::fmt;
use std::path::Path;

use serde_json::Value;

use super::super::evaluate::parse;
use super::super::paths::expression;
use super::super::records::Records;
use crate::escape::describe_value;
use crate::history::field_name;
use crate::history::read::error::Error;
use crate::history::read::options::field_map::FieldMap;
use crate::history::read::syntax::text::{Place, no_event};
use crate::import::interpretation::fields::{Fields, Role};
use crate::import::interpretation::moment;
use crate::input::InputLimits;

/// How many records a draft examines.
pub(super) const RECORDS_MAX: usize = 20_000;
/// How many fields it examines.
const FIELDS_MAX: usize = 200;
/// How deep these fields may be nested.
const DEPTH_MAX: usize = 4;
/// The longest list whose elements count as fields.
const ELEMENTS_MAX: usize = 4;
/// How many values of a field a comment or a question shows.
const VALUES_MAX: usize = 6;

/// The records from which a map is drafted.
pub(super) struct Sample {
    /// The list with the records, if the file wraps it.
    pub(super) wrapper: Option<Field>,
    /// At least one, each as a map.
    pub(super) records: Vec<Value>,
}

/// The path of a field. It displays as an expression.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Field(Vec<String>);

impl Sample {
    pub(super) fn read(path: &Path, limits: &InputLimits) -> Result<Self, Error> {
        let has_filter = false;
        let mut file = Records::read(path, limits, has_filter)?;
        // No column is named by a number or a date.
        let lacks_header = file.columns.iter().any(|name| time(&name.as_str().into()).is_some());
        if lacks_header {
            file.take_header_as_record();
        }
        let wrapper = wrapper(&file);
        file.select(wrapper.as_ref().map_or(&[], |list| &list.0))?;
        file.limit_length(limits.line_bytes)?;
        let records: Vec<_> = parsed(&file).take(RECORDS_MAX).collect();
        if records.is_empty() {
            Err(no_event(path, Place::row(1), "the file has no record"))
        } else {
            Ok(Self { wrapper, records })
        }
    }
}

impl Field {
    /// Returns the value of this field in a record; `null` if it is absent.
    pub(super) fn of<'a>(&self, record: &'a Value) -> &'a Value {
        self.0.iter().fold(record, |value, name| match name.parse::<usize>() {
            Ok(index) if value.is_array() => &value[index],
            _ => &value[name],
        })
    }

    /// Lists its values other than `null`, each once.
    pub(super) fn distinct<'a>(&self, records: &[&'a Value]) -> Vec<&'a Value> {
        let mut seen = HashSet::new();
        records
            .iter()
            .map(|it| self.of(it))
            .filter(|it| !it.is_null() && seen.insert(*it))
            .collect()
    }

    /// Returns the last part of the path.
    pub(super) fn name(&self) -> &str {
        self.0.last().map_or("", String::as_str)
    }

    pub(super) fn role(&self) -> Option<Role> {
        role(self.name())
    }

    pub(super) fn child(&self, name: &str) -> Self {
        Self([&self.0[..], &[name.into()]].concat())
    }

    /// Whether one of the two contains the other.
    pub(super) fn overlaps(&self, other: &Self) -> bool {
        self.0.iter().zip(&other.0).all(|(a, b)| a == b)
    }

    /// Whether it is the other field, or a part of it.
    pub(super) fn is_within(&self, other: &Self) -> bool {
        self.0.starts_with(&other.0)
    }

    /// Whether it is a part of another field.
    pub(super) fn is_nested(&self) -> bool {
        self.0.len() > 1
    }

    /// Whether it is the output, or a part of it.
    pub(super) fn is_output(&self) -> bool {
        self.0.iter().any(|name| role(name) == Some(Role::Output))
    }

    /// Whether it is an element of a list inside a record.
    pub(super) fn is_element(&self) -> bool {
        self.is_nested() && self.name().parse::<usize>().is_ok()
    }
}

impl fmt::Display for Field {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&expression(&self.0))
    }
}

/// Lists the fields that have a value in some record, the outermost first.
pub(super) fn fields(records: &[&Value]) -> Vec<Field> {
    let mut all = BTreeSet::new();
    records.iter().for_each(|record| add_fields(record, &Field(Vec::new()), &mut all));
    let mut all = Vec::from_iter(all);
    all.sort_by_key(|field| field.0.len());
    all
}

/// Returns the field to which the reader would give a role.
pub(super) fn with_role(fields: &[Field], role: Role) -> Option<&Field> {
    let roles = Fields::of(fields.iter().map(Field::name), &FieldMap::default());
    roles.place(role).map(|place| &fields[place])
}

/// Returns a number, or a date as one.
pub(super) fn time(value: &Value) -> Option<f64> {
    if !value.is_string() {
        return value.as_f64();
    }
    let Ok(Some(nanoseconds)) = moment::nanoseconds(value, 1) else { return None };
    Some(nanoseconds as f64)
}

/// Whether a value is what Go writes for a field that was not set.
pub(super) fn is_empty(value: &Value) -> bool {
    value.is_null() || *value == false || *value == 0 || *value == ""
}

/// Formats the first few values of a field.
pub(super) fn describe_values(values: &[&Value]) -> String {
    let shown = Vec::from_iter(values.iter().take(VALUES_MAX).map(|it| describe_value(it)));
    let more = if values.len() > VALUES_MAX { ", …" } else { "" };
    shown.join(", ") + more
}

/// Refines the reader's role for data: `response_value` holds some, and `request_id` does not.
fn role(name: &str) -> Option<Role> {
    let is_data = |role: &Role| matches!(role, Role::Input | Role::Output);
    match field_name(name).rsplit_once('_') {
        Some((_, "id")) => Role::of(name).filter(|role| !is_data(role)),
        Some((head, "value")) => Role::of(head).filter(is_data),
        _ => Role::of(name),
    }
}

/// Adds the fields within a value, up to the limits.
fn add_fields(value: &Value, parent: &Field, all: &mut BTreeSet<Field>) {
    if parent.0.len() == DEPTH_MAX {
        return;
    }
    let parts: Vec<_> = match value {
        Value::Object(parts) => parts.iter().map(|(name, it)| (parent.child(name), it)).collect(),
        Value::Array(items) if items.len() <= ELEMENTS_MAX => {
            let scalars =
                items.iter().enumerate().filter(|(_, it)| !it.is_array() && !it.is_object());
            scalars.map(|(at, it)| (parent.child(&at.to_string()), it)).collect()
        }
        _ => return,
    };
    for (field, part) in parts.into_iter().filter(|(_, part)| !part.is_null()) {
        if all.len() < FIELDS_MAX {
            add_fields(part, &field, all);
            all.insert(field);
        }
    }
}

/// Lists the well-formed records as maps. A row of a table gets the names of its columns.
fn parsed(file: &Records<'_>) -> impl Iterator<Item = Value> {
    let name = |at: usize| file.columns.get(at).cloned().unwrap_or_else(|| at.to_string());
    file.spans.iter().filter_map(move |span| match parse(span.of(&file.text)).ok()? {
        Value::Array(cells) => Some((0..).map(name).zip(cells).collect()),
        record => Some(record).filter(Value::is_object),
    })
}

/// Finds the longest list of maps in the first record, unless that is an operation with steps.
fn wrapper(file: &Records<'_>) -> Option<Field> {
    let first = parsed(file).next()?;
    let all = fields(&[&first]);
    let is_operation = all.iter().any(|it| matches!(it.role(), Some(Role::Function | Role::Begin)));
    // The only record of a file is a wrapper even then: its `start` may be that of the test.
    if is_operation && file.spans.len() > 1 {
        return None;
    }
    let has_maps = |list: &Value| list[0].is_object() || list[0][0].is_object();
    let lists = all.into_iter().filter(|field| has_maps(field.of(&first)));
    lists.max_by_key(|field| field.of(&first).as_array().map(Vec::len))
}
