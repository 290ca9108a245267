//! Reads `1.0` as `1` where a file has one for the other, as tables with gaps do.

use super::{History, Recorded, Shape, ValueId, Values};

impl History {
    /// Whether the history seems to write integers as floats: it has floats, all are whole, and no
    /// argument or response is an integer.
    #[doc(hidden)]
    pub fn has_whole_floats(&self) -> bool {
        if !self.values.has_floats() {
            return false;
        }
        let all = self.recorded.iter().flat_map(|recorded| [recorded.argument, recorded.response]);
        let numbers = Numbers::of(&self.values, all);
        numbers.are_whole() && !numbers.has_integers
    }

    /// Converts `1.0` to `1` in all values.
    #[doc(hidden)]
    pub fn round_whole_floats(&mut self) {
        for (operation, Recorded { argument, response }) in
            self.operations.iter_mut().zip(&mut self.recorded)
        {
            let new_value = with_integers(&mut self.values, operation.value);
            let new_argument = with_integers(&mut self.values, *argument);
            let new_response = with_integers(&mut self.values, *response);

            // Equal lists may have several ids, so ids that were equal must stay so.
            operation.value = if operation.value == *argument {
                new_argument
            } else if operation.value == *response {
                new_response
            } else {
                new_value
            };
            *argument = new_argument;
            *response = new_response;
        }
    }
}

/// Which kinds of numbers some values have.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Numbers {
    /// Whether one of the values is an integer itself.
    has_integers: bool,
    has_whole_floats: bool,
    has_fractions: bool,
}

impl Numbers {
    pub(super) fn of(values: &Values, all: impl Iterator<Item = ValueId>) -> Self {
        let mut numbers = Self::default();
        for value in all {
            numbers.has_integers |= values.as_integer(value).is_some();
            numbers.record_floats(values, value);
        }
        numbers
    }

    /// Whether there are floats, and all are whole numbers.
    pub(super) fn are_whole(self) -> bool {
        self.has_whole_floats && !self.has_fractions
    }

    fn record_floats(&mut self, values: &Values, value: ValueId) {
        match values.shape(value) {
            Shape::Number(number) if number.is_f64() && whole(values, value).is_some() => {
                self.has_whole_floats = true
            }
            Shape::Number(number) => self.has_fractions |= number.is_f64(),
            shape => shape.parts().iter().for_each(|part| self.record_floats(values, *part)),
        }
    }
}

/// Returns a value with integers in the place of whole floats.
pub(super) fn with_integers(values: &mut Values, value: ValueId) -> ValueId {
    let (parts, is_list) = match values.shape(value) {
        Shape::List(parts) => (parts.to_vec(), true),
        Shape::Map(parts) => (parts.as_flattened().to_vec(), false),
        _ => return whole(values, value).map_or(value, |number| values.integer(number)),
    };
    let parts: Vec<_> = parts.into_iter().map(|part| with_integers(values, part)).collect();
    if is_list { values.push_list(&parts) } else { values.push_map(&parts) }
}

/// Converts a whole float to an integer. Returns nothing from 2^53 on, where a float may stand for
/// several integers.
fn whole(values: &Values, value: ValueId) -> Option<i64> {
    let Shape::Number(number) = values.shape(value) else { return None };
    let number = number.as_f64()?;
    let is_exact = number.fract() == 0.0 && number.abs() < (1_u64 << f64::MANTISSA_DIGITS) as f64;
    is_exact.then_some(number as i64)
}
