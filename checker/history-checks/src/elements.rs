//! Maps values to dense numbers, so that facts about them fit into a table.

use std::collections::HashMap;

use checker_base::history::{ValueId, Values};
use rustc_hash::FxBuildHasher;

/// No number.
const NONE: u32 = u32::MAX;

/// Numbers values in order of appearance. Equal values have equal numbers.
#[derive(Debug)]
pub(super) struct Elements<'a> {
    values: &'a Values,
    /// By bare number, for small integers: no hashing.
    small: Vec<u32>,
    small_max: usize,
    scalars: HashMap<ValueId, u32, FxBuildHasher>,
    /// Lists and maps, by what they look like.
    structures: HashMap<String, u32>,
    ids: Vec<ValueId>,
}

impl<'a> Elements<'a> {
    /// Makes room for about so many different values. The table of small integers grows to a few
    /// times that size at most.
    pub(super) fn new(values: &'a Values, expected: usize) -> Self {
        let small_max = expected.saturating_mul(4).saturating_add(64);
        let (scalars, structures) = Default::default();
        Self { values, small: Vec::new(), small_max, scalars, structures, ids: Vec::new() }
    }

    /// Returns the number of a value, a new one for a new value.
    pub(super) fn number(&mut self, id: ValueId) -> usize {
        let place = id.number() as usize;
        if let Some(number) = self.small.get(place).filter(|number| **number != NONE) {
            return *number as usize;
        }
        let next = self.ids.len() as u32;
        let number = if place < self.small_max {
            if self.small.len() <= place {
                self.small.resize((place + 1).next_power_of_two(), NONE);
            }
            self.small[place] = next;
            next
        } else if id.is_scalar() {
            *self.scalars.entry(id).or_insert(next)
        } else {
            *self.structures.entry(self.values.words(id)).or_insert(next)
        };
        if number == next {
            self.ids.push(id);
        }
        number as usize
    }

    /// Whether this is the number of null.
    pub(super) fn is_null(&self, number: usize) -> bool {
        self.ids[number] == ValueId::NIL
    }

    /// The number of different values.
    pub(super) fn len(&self) -> usize {
        self.ids.len()
    }

    /// Returns the value with a number.
    pub(super) fn id(&self, number: usize) -> ValueId {
        self.ids[number]
    }

    /// Formats the value with a number for people.
    pub(super) fn words(&self, number: usize) -> String {
        checker_base::text::describe_value(&self.values.json(self.ids[number]))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn equal_values_of_any_type_have_equal_numbers() {
        let mut values = Values::default();
        let all = [json!(0), json!(7), json!(1_000_000), json!("7"), json!([1, "x"]), json!(-1)];
        let ids: Vec<_> = all.iter().chain(&all).map(|value| values.of(value)).collect();
        let mut elements = Elements::new(&values, 3);
        let numbers: Vec<_> = ids.iter().map(|id| elements.number(*id)).collect();
        assert_eq!(numbers, [0, 1, 2, 3, 4, 5, 0, 1, 2, 3, 4, 5]);
        assert_eq!((elements.len(), elements.words(4)), (6, "[1,\"x\"]".to_string()));
    }
}
