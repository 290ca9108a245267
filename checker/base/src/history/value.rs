//! Interns values as 32-bit ids, so that comparing is fast and operations are small.

use std::collections::HashMap;

use rustc_hash::FxBuildHasher;
use serde_json::Value;

/// The id of a value of a history. Equal scalars have equal ids; [`Values::same`] compares lists
/// and maps.
///
/// The top three bits are the kind of the value. Small integers are encoded in the id itself, so
/// most histories need no table.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ValueId(u32);

// The kinds of ids. The other bits are a position in a table of `Values`. An id whose top bit is
// clear has no kind: it is `null`, a boolean or a small integer.
const SCALAR: u32 = 0b100 << 29;
const LIST: u32 = 0b101 << 29;
const MAP: u32 = 0b110 << 29;
/// The mask of the kind.
const KIND: u32 = 0b111 << 29;
/// The id of the integer 0, which follows those of `null`, `false` and `true`.
const FIRST_INTEGER: u32 = 3;

impl ValueId {
    /// `null`: the initial value of every register.
    pub const NIL: Self = Self(0);
    /// `false`.
    pub const FALSE: Self = Self(1);
    /// `true`.
    pub const TRUE: Self = Self(2);
    /// The largest integer that is encoded in an id.
    pub const INTEGER_MAX: u32 = SCALAR - 1 - FIRST_INTEGER;

    /// Encodes a small integer; nothing if it is larger than [`ValueId::INTEGER_MAX`].
    #[inline]
    pub fn integer(number: u64) -> Option<Self> {
        let number = u32::try_from(number).ok().filter(|number| *number <= Self::INTEGER_MAX)?;
        Some(Self(number + FIRST_INTEGER))
    }

    /// Returns the id as a number. Small integers have consecutive ones.
    pub fn number(self) -> u32 {
        self.0
    }

    /// Whether the value is neither a list nor a map.
    #[inline]
    pub fn is_scalar(self) -> bool {
        !self.is_structure()
    }

    pub(crate) fn is_structure(self) -> bool {
        self.0 >= LIST
    }

    /// Whether the id means the same in every table.
    pub(super) fn is_small(self) -> bool {
        self.0 < SCALAR
    }
}

/// A value as its kind and content.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Shape<'a> {
    /// `null`.
    Nil,
    /// A boolean.
    Bool(bool),
    /// An integer that fits into 64 bits with a sign.
    Integer(i64),
    /// A text.
    Text(&'a str),
    /// Any other number.
    Number(&'a Value),
    /// A list.
    List(&'a [ValueId]),
    /// A map: each key with its value.
    Map(&'a [[ValueId; 2]]),
}

impl<'a> Shape<'a> {
    /// Returns the elements of a list, or the keys and values of a map. Other values have none.
    pub(crate) fn parts(&self) -> &'a [ValueId] {
        match self {
            Self::List(elements) => elements,
            Self::Map(entries) => entries.as_flattened(),
            _ => &[],
        }
    }
}

/// The table of the values that are not encoded in their ids.
#[derive(Clone, Debug, Default)]
pub struct Values {
    /// Texts, floats and large integers, each once.
    scalars: Vec<Value>,
    /// The position of each scalar, by its text.
    by_text: HashMap<Box<[u8]>, u32, FxBuildHasher>,
    /// Lists and maps one after another, each as its length and its elements. Nested values come
    /// before the list or map that holds them.
    words: Vec<ValueId>,
}

impl Values {
    /// Returns how much lists and maps take, in ids.
    pub fn size(&self) -> usize {
        self.words.len()
    }

    /// Whether some number is not an integer.
    pub(super) fn has_floats(&self) -> bool {
        self.scalars.iter().any(Value::is_f64)
    }

    /// A value as its kind and content.
    #[inline]
    pub fn shape(&self, id: ValueId) -> Shape<'_> {
        let place = (id.0 & !KIND) as usize;
        match id.0 & KIND {
            SCALAR => match &self.scalars[place] {
                Value::String(text) => Shape::Text(text),
                number => number.as_i64().map_or(Shape::Number(number), Shape::Integer),
            },
            LIST => Shape::List(self.elements(place)),
            MAP => Shape::Map(self.elements(place).as_chunks().0),
            _ => match id {
                ValueId::NIL => Shape::Nil,
                ValueId::FALSE => Shape::Bool(false),
                ValueId::TRUE => Shape::Bool(true),
                ValueId(number) => Shape::Integer(i64::from(number - FIRST_INTEGER)),
            },
        }
    }

    #[inline]
    fn elements(&self, place: usize) -> &[ValueId] {
        let length = self.words[place].0 as usize;
        &self.words[place + 1..place + 1 + length]
    }

    /// Returns the elements of a list; nothing for any other value.
    #[inline]
    pub fn list(&self, id: ValueId) -> Option<&[ValueId]> {
        match self.shape(id) {
            Shape::List(elements) => Some(elements),
            _ => None,
        }
    }

    /// Returns both elements of a list of two.
    #[inline]
    pub fn pair(&self, id: ValueId) -> Option<(ValueId, ValueId)> {
        match self.list(id)? {
            [first, second] => Some((*first, *second)),
            _ => None,
        }
    }

    /// Returns an integer; nothing for any other value.
    #[inline]
    pub fn as_integer(&self, id: ValueId) -> Option<i64> {
        match self.shape(id) {
            Shape::Integer(number) => Some(number),
            _ => None,
        }
    }

    /// Returns a text; nothing for any other value.
    #[inline]
    pub fn as_text(&self, id: ValueId) -> Option<&str> {
        match self.shape(id) {
            Shape::Text(text) => Some(text),
            _ => None,
        }
    }

    /// Whether two values are equal.
    #[inline]
    pub fn same(&self, a: ValueId, b: ValueId) -> bool {
        if a == b || !a.is_structure() || !b.is_structure() {
            return a == b;
        }
        let all = |a: &[ValueId], b: &[ValueId]| {
            a.len() == b.len() && a.iter().zip(b).all(|(a, b)| self.same(*a, *b))
        };
        match (self.shape(a), self.shape(b)) {
            (Shape::List(a), Shape::List(b)) => all(a, b),
            (Shape::Map(a), Shape::Map(b)) => all(a.as_flattened(), b.as_flattened()),
            _ => false,
        }
    }

    /// Converts a value to JSON.
    pub fn json(&self, id: ValueId) -> Value {
        let list = |elements: &[ValueId]| elements.iter().map(|id| self.json(*id)).collect();
        match self.shape(id) {
            Shape::Nil => Value::Null,
            Shape::Bool(truth) => truth.into(),
            Shape::Integer(number) => number.into(),
            Shape::Text(text) => text.into(),
            Shape::Number(number) => number.clone(),
            Shape::List(elements) => Value::Array(list(elements)),
            Shape::Map(elements) => {
                let entry = |pair: &[ValueId; 2]| (self.words(pair[0]), self.json(pair[1]));
                Value::Object(elements.iter().map(entry).collect())
            }
        }
    }

    /// Formats a value for people: JSON, with texts without quotes.
    pub fn words(&self, id: ValueId) -> String {
        match self.shape(id) {
            Shape::Text(text) => text.to_string(),
            _ => self.json(id).to_string(),
        }
    }

    /// Interns a JSON value.
    pub fn of(&mut self, value: &Value) -> ValueId {
        match value {
            Value::Null => ValueId::NIL,
            Value::Bool(false) => ValueId::FALSE,
            Value::Bool(true) => ValueId::TRUE,
            Value::Number(number) => {
                number.as_u64().and_then(ValueId::integer).unwrap_or_else(|| self.scalar(value))
            }
            Value::String(text) => self.text(text),
            Value::Array(elements) => {
                let elements: Vec<_> = elements.iter().map(|value| self.of(value)).collect();
                self.push_list(&elements)
            }
            Value::Object(entries) => {
                let mut elements = Vec::with_capacity(2 * entries.len());
                for (key, value) in entries {
                    elements.push(self.text(key));
                    elements.push(self.of(value));
                }
                self.push_map(&elements)
            }
        }
    }

    /// Interns a text.
    pub fn text(&mut self, text: &str) -> ValueId {
        match self.by_text.get(text.as_bytes()) {
            Some(place) => ValueId(SCALAR | place),
            None => self.new_scalar(text.as_bytes(), Value::String(text.to_string())),
        }
    }

    /// Interns a float or a large integer. Its key begins with a zero byte, which distinguishes it
    /// from a text.
    fn scalar(&mut self, value: &Value) -> ValueId {
        let text = format!("\0{value}");
        match self.by_text.get(text.as_bytes()) {
            Some(place) => ValueId(SCALAR | place),
            None => self.new_scalar(text.as_bytes(), value.clone()),
        }
    }

    /// Returns a `null` that differs from every other value, [`ValueId::NIL`] included: it stands
    /// for a missing value where there must be one.
    pub(crate) fn impossible(&mut self) -> ValueId {
        // No other key begins with two zero bytes.
        let key = b"\0\0";
        let known = self.known_text(key);
        known.unwrap_or_else(|| self.new_scalar(key, Value::Null))
    }

    /// Interns an integer.
    #[inline]
    pub fn integer(&mut self, number: i64) -> ValueId {
        let small = u64::try_from(number).ok().and_then(ValueId::integer);
        small.unwrap_or_else(|| self.scalar(&number.into()))
    }

    fn new_scalar(&mut self, text: &[u8], value: Value) -> ValueId {
        let place = self.scalars.len() as u32;
        assert!(place < !KIND, "a history has fewer than 2^29 different texts");
        self.scalars.push(value);
        self.by_text.insert(text.into(), place);
        ValueId(SCALAR | place)
    }

    /// Returns the id of a text that is already in the table.
    pub(crate) fn known_text(&self, text: &[u8]) -> Option<ValueId> {
        self.by_text.get(text).map(|place| ValueId(SCALAR | place))
    }

    /// Whether a value is a step of a transaction that reads: `["r", key, …]`.
    pub fn is_read(&self, step: ValueId) -> bool {
        let [name, _key, ..] = self.list(step).unwrap_or_default() else { return false };
        matches!(self.as_text(*name), Some("r" | "read" | "scan"))
    }

    /// Leaves the reads out of a transaction if none has a result. Any other value stays as it is.
    pub(super) fn without_reads(&mut self, txn: ValueId) -> ValueId {
        let steps = self.list(txn).unwrap_or_default();
        let result = |step: &ValueId| self.list(*step).and_then(|step| step.get(2).copied());
        let (reads, others): (Vec<_>, Vec<_>) = steps.iter().partition(|step| self.is_read(**step));
        let has_result = reads.iter().any(|read| result(read).unwrap_or_default() != ValueId::NIL);
        if reads.is_empty() || has_result {
            return txn;
        }
        self.push_list(&others)
    }

    /// Adds a list.
    pub fn push_list(&mut self, elements: &[ValueId]) -> ValueId {
        ValueId(LIST | self.push(elements))
    }

    /// Adds a map from alternating keys and values.
    pub fn push_map(&mut self, elements: &[ValueId]) -> ValueId {
        ValueId(MAP | self.push(elements))
    }

    fn push(&mut self, elements: &[ValueId]) -> u32 {
        let place = self.words.len();
        assert!(place + elements.len() < !KIND as usize, "lists of a history fit into 2 GiB");
        self.words.push(ValueId(elements.len() as u32));
        self.words.extend_from_slice(elements);
        place as u32
    }

    /// Adds the values of another chunk of the same history and returns how its ids changed.
    /// Returns nothing if there are too many values.
    pub(super) fn absorb(&mut self, other: &Self) -> Option<RenumberedValues> {
        let fits = |ours: usize, theirs: usize| ours + theirs < !KIND as usize;
        if !fits(self.words.len(), other.words.len())
            || !fits(self.scalars.len(), other.scalars.len())
        {
            return None;
        }

        // Scalars are interned again. Lists and maps are appended, so all move by the same offset.
        let scalars = other.scalars.iter().map(|value| self.of(value)).collect();
        let moved = RenumberedValues { scalars, offset: self.words.len() as u32 };
        let mut place = 0;
        while let Some(length) = other.words.get(place) {
            let end = place + 1 + length.0 as usize;
            self.words.push(*length);
            self.words.extend(other.words[place + 1..end].iter().map(|id| moved.id(*id)));
            place = end;
        }
        Some(moved)
    }
}

/// Maps the ids of a chunk to those of the whole history.
pub(super) struct RenumberedValues {
    /// The new id of each scalar of the chunk.
    scalars: Vec<ValueId>,
    /// How far its lists and maps have moved.
    offset: u32,
}

impl RenumberedValues {
    #[inline]
    pub(super) fn id(&self, id: ValueId) -> ValueId {
        match id.0 & KIND {
            SCALAR => self.scalars[(id.0 & !KIND) as usize],
            LIST | MAP => ValueId(id.0 + self.offset),
            _ => id,
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn every_kind_of_value_survives_interning() {
        let mut values = Values::default();
        let all = [
            json!(null),
            json!(true),
            json!(0),
            json!(2_147_483_644_u64),
            json!(2_147_483_645_u64),
            json!(u64::MAX),
            json!(-7),
            json!(1.5),
            json!("x"),
            json!("1.5"),
            json!([]),
            json!([1, [2, "x"], null]),
            json!({"a": [1], "b": {}}),
        ];
        let ids: Vec<_> = all.iter().map(|value| values.of(value)).collect();
        for (value, id) in all.iter().zip(&ids) {
            assert_eq!(values.json(*id), *value);
            let again = values.of(value);
            assert!(values.same(*id, again), "{value}");
            assert!(ids.iter().filter(|other| values.same(**other, *id)).count() == 1, "{value}");
        }
    }

    #[test]
    fn values_of_a_chunk_survive_its_merge() {
        let mut piece = Values::default();
        let id = piece.of(&json!(["a", [1, "b"], {"c": -1}]));
        let mut whole = Values::default();
        whole.of(&json!(["b", 4]));
        let moved = whole.absorb(&piece).unwrap();
        assert_eq!(whole.json(moved.id(id)), json!(["a", [1, "b"], {"c": -1}]));
        assert_eq!(moved.id(ValueId::NIL), ValueId::NIL);
    }
}
