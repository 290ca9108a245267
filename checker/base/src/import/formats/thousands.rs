//! Finds times in a table that may have a sign between thousands, or before decimals.

use crate::history::read::syntax::text::Place;

/// What the times of a table say about a sign before three digits.
#[derive(Debug, Default)]
pub(super) struct Thousands {
    /// The first time such as `1.000`.
    doubtful: Option<(Place, String)>,
    /// A time that has no such sign, such as `990` or `998,5`.
    other: Option<String>,
}

impl Thousands {
    /// Takes note of a time. In a file that is separated by commas, a point is a decimal point.
    pub(super) fn see(&mut self, time: &str, separator: u8, place: Place) {
        let time = time.trim();
        let is_number = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
        let (whole, part) = time.split_once(['.', ',']).unwrap_or((time, ""));
        if !is_number(whole) || !is_number(part) || time.bytes().all(|byte| byte == b'0') {
            return;
        }
        let has_decimal_point = separator == b',' && time.contains('.');
        let is_group = part.len() == 3 && (1..=3).contains(&whole.len()) && whole != "0";
        if is_group && !has_decimal_point {
            self.doubtful.get_or_insert_with(|| (place, time.into()));
        } else if self.other.is_none() {
            self.other = Some(time.into());
        }
    }

    /// Returns the time whose meaning is not clear, and why.
    pub(super) fn finish(self) -> Option<(Place, String)> {
        let ((place, time), other) = self.doubtful.zip(self.other)?;
        let reason = format!(
            "the time `{time}` may have a decimal point or a thousands separator, as others are \
             written like `{other}`: write all times without thousands separators and with the \
             same number of decimals"
        );
        Some((place, reason))
    }
}
