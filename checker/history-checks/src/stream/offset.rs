//! Offsets: the positions of entries in their log.

use std::fmt;

use checker_base::history::{Shape, ValueId, Values};

/// A whole number, or an ID of Redis Streams such as `1526919030474-55`.
///
/// The derived order compares the fields from top to bottom, so negative numbers come first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Offset {
    /// Whether the number is zero or positive.
    is_natural: bool,
    /// The number, or the milliseconds of an ID. Two's complement for a negative number.
    number: u64,
    is_id: bool,
    /// The part of an ID after the dash. Zero for a number.
    sequence: u64,
}

/// Up to this, a float holds every whole number.
const EXACT_FLOAT_MAX: f64 = (1_u64 << 53) as f64;

impl Offset {
    /// Reads an offset: `187`, `187.0`, `"187"` or `"1700-0"`.
    pub(super) fn of(values: &Values, id: ValueId) -> Option<Self> {
        match values.shape(id) {
            Shape::Integer(number) => Self::number(number.into()),
            Shape::Number(number) => match number.as_u64() {
                Some(number) => Self::number(number.into()),
                None => Self::float(number.as_f64()?),
            },
            Shape::Text(text) => Self::parse(text),
            _ => None,
        }
    }

    /// Returns the id of a small number, which needs no table.
    pub(super) fn small_id(self) -> Option<ValueId> {
        if self.is_negative() || self.is_id {
            return None;
        }
        ValueId::integer(self.number)
    }

    /// Whether this is an ID of Redis, which belongs to one entry only.
    pub(super) fn is_id(self) -> bool {
        self.is_id
    }

    pub(super) fn is_negative(self) -> bool {
        !self.is_natural
    }

    /// Whether no entry can have a smaller offset.
    pub(super) fn is_first(self) -> bool {
        !self.is_natural || (self.number, self.sequence) == (0, 0)
    }

    /// Whether no offset lies between `previous` and this one.
    pub(super) fn follows(self, previous: Self) -> bool {
        if previous.is_id {
            self <= Self { sequence: previous.sequence.saturating_add(1), ..previous }
        } else {
            self.number.wrapping_sub(previous.number) == 1
        }
    }

    fn number(number: i128) -> Option<Self> {
        let fits = (i128::from(i64::MIN)..=i128::from(u64::MAX)).contains(&number);
        let is_natural = number >= 0;
        fits.then_some(Self { is_natural, number: number as u64, is_id: false, sequence: 0 })
    }

    fn float(number: f64) -> Option<Self> {
        let is_whole = number.fract() == 0.0 && number.abs() <= EXACT_FLOAT_MAX;
        if is_whole { Self::number(number as i128) } else { None }
    }

    fn parse(text: &str) -> Option<Self> {
        if let Ok(number) = text.strip_suffix(".0").unwrap_or(text).parse() {
            return Self::number(number);
        }
        let (milliseconds, sequence) = text.split_once('-')?;
        let number = milliseconds.parse().ok()?;
        let sequence = sequence.parse().ok()?;
        Some(Self { is_natural: true, number, is_id: true, sequence })
    }
}

impl fmt::Display for Offset {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_id {
            write!(f, "{}-{}", self.number, self.sequence)
        } else if self.is_natural {
            write!(f, "{}", self.number)
        } else {
            write!(f, "{}", self.number as i64)
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn offset(value: &Value) -> Option<Offset> {
        let mut values = Values::default();
        let id = values.of(value);
        Offset::of(&values, id)
    }

    #[test]
    fn offsets_are_whole_numbers_or_ids_of_redis() {
        let written = json!(["-2", -1, 0.0, 7, "7-1", "7-10", "18", "18-0", "19.0", u64::MAX]);
        let offsets: Vec<_> = written.as_array().unwrap().iter().filter_map(offset).collect();
        assert!(offsets.is_sorted(), "{offsets:?}");
        let shown: Vec<_> = offsets.iter().map(Offset::to_string).collect();
        assert_eq!(shown.join(" "), "-2 -1 0 7 7-1 7-10 18 18-0 19 18446744073709551615");
        for other in [json!(null), json!(1.5), json!(1e300), json!(""), json!("a-b"), json!([1])] {
            assert_eq!(offset(&other), None, "{other}");
        }
    }
}
