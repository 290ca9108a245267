//! Gives the times of all operations of a file one unit, whether their fields name it or not.

use serde_json::Value;

use super::fields::{Fields, Role};
use super::moment::{self, NEVER, Unit};
use crate::history::read::syntax::edn::words;

const NANOSECOND: Unit = 1;
const SECOND: Unit = 1_000_000_000;

/// Finds the unit of the times of a file.
#[derive(Debug, Default)]
pub(crate) struct Times {
    /// Whether some time is a date, or has a unit in its value or in the name of a field.
    has_known_unit: bool,
    /// The begins and ends that have no unit.
    moments: Numbers,
    /// The durations that have no unit.
    durations: Numbers,
    /// Whether numbers that were taken for nanoseconds turned out to be seconds.
    were_seconds: bool,
}

/// A summary of numbers without a unit.
#[derive(Clone, Copy, Debug, Default)]
struct Numbers {
    /// The largest integer part, but at least 1 once there is a number. 0 means that there is none.
    largest: u64,
    /// Whether some number has a decimal point.
    has_point: bool,
}

impl Times {
    /// Returns the begin and the end of an operation, from its begin, end and duration.
    pub(crate) fn read(
        &mut self,
        fields: &Fields,
        values: [(Role, Value); 3],
    ) -> Result<(u64, Option<u64>), String> {
        let had_point = self.are_seconds();
        for (role, value) in &values {
            self.record(fields.name(*role), unit(fields, *role), *role, value)?;
        }
        self.were_seconds |= !had_point && self.are_seconds();

        let default_unit = self.unit_of_numbers();
        let time = |role: Role, value: &Value| {
            nanoseconds(value, unit(fields, role).unwrap_or(default_unit))
        };
        let [(begin_role, begin_value), (end_role, end_value), (duration_role, duration)] = values;
        let begin = time(begin_role, &begin_value)?.ok_or("it has no start time")?;
        let end = match time(end_role, &end_value)? {
            None => time(duration_role, &duration)?.map(|duration| begin.saturating_add(duration)),
            // The field was never set.
            Some(0) if begin > 0 => None,
            end => end,
        };
        if end.is_some_and(|end| end < begin) {
            let begin = words(begin_value);
            let end = words(end_value);
            return Err(format!("it ends at {end}, before it begins at {begin}"));
        }
        Ok((begin, end))
    }

    /// Returns the time of an event, from the field with this name and unit.
    pub(crate) fn read_one(
        &mut self,
        name: &str,
        unit: Option<Unit>,
        value: &Value,
    ) -> Result<Option<u64>, String> {
        let had_point = self.are_seconds();
        self.record(name, unit, Role::Begin, value)?;
        self.were_seconds |= !had_point && self.are_seconds();
        let default_unit = self.unit_of_numbers();
        nanoseconds(value, unit.unwrap_or(default_unit))
    }

    /// Takes the factor by which all earlier times must be multiplied, if the last time showed
    /// that they were seconds. It is returned only once.
    pub(crate) fn correction(&mut self) -> Option<u64> {
        let were_seconds = std::mem::take(&mut self.were_seconds);
        were_seconds.then_some(SECOND)
    }

    /// Fails at the end of a file if moments and durations may have different units.
    pub(crate) fn finish(&self) -> Result<(), String> {
        let moments = self.moments;
        let durations = self.durations;
        let has_both = moments.largest > 0 && durations.largest > 0;
        if has_both && moments.has_point != durations.has_point {
            return Err(
                "start times and durations have no unit, and only some are integers: put the units \
                 in the field names, such as `start_s` and `duration_ms`"
                    .into(),
            );
        }
        Ok(())
    }

    /// Returns the unit that numbers were given for lack of one.
    pub(crate) fn assumed_unit(&self) -> Option<Unit> {
        if self.moments.largest > 0 { Some(self.unit_of_numbers()) } else { None }
    }

    /// Returns the unit of times that have none: seconds if one has a decimal point.
    fn unit_of_numbers(&self) -> Unit {
        if self.are_seconds() { SECOND } else { NANOSECOND }
    }

    fn are_seconds(&self) -> bool {
        self.moments.has_point || self.durations.has_point
    }

    /// Notes a time, and fails if it makes the unit of the file ambiguous.
    fn record(
        &mut self,
        name: &str,
        unit: Option<Unit>,
        role: Role,
        value: &Value,
    ) -> Result<(), String> {
        let Some(text) = moment::text(value)? else { return Ok(()) };
        let has_unit = unit.is_some() || moment::with_own_unit(&text).is_some();
        if has_unit || moment::is_date(&text) {
            self.has_known_unit = true;
        } else {
            let whole = text.split(['.', ',']).next().and_then(|whole| whole.parse::<u64>().ok());
            let has_point = text.contains(['.', ',']);
            let Some(whole) = whole else { return Ok(()) };
            let is_unset = whole == 0 && !has_point;
            if is_unset || whole >= NEVER {
                return Ok(());
            }
            let numbers =
                if role == Role::Duration { &mut self.durations } else { &mut self.moments };
            numbers.largest = numbers.largest.max(whole).max(1);
            numbers.has_point |= has_point;
        }

        let largest = self.moments.largest.max(self.durations.largest);
        let is_ambiguous = self.has_known_unit && largest > 0;
        let is_too_large = self.are_seconds() && largest.saturating_mul(SECOND) >= NEVER;
        if is_ambiguous && has_unit {
            return Err(format!(
                "`{name}` has a unit, but other times have none: put the unit in the name of each \
                 such field, such as `start_ms` or `start_ns`"
            ));
        }
        if is_ambiguous || is_too_large {
            return Err(format!(
                "the unit of `{text}` in `{name}` is ambiguous given the other times: put the unit \
                 in the name of each time field, such as `{name}_ms`"
            ));
        }
        Ok(())
    }
}

/// Converts a time. A unit in its value goes before that of its field.
fn nanoseconds(value: &Value, unit: Unit) -> Result<Option<u64>, String> {
    match value.as_str().map(str::trim).and_then(moment::with_own_unit) {
        Some(time) => Ok(Some(time)),
        None => moment::nanoseconds(value, unit),
    }
}

/// Returns the unit that the names of the fields give a time: its own, the begin's, or the end's.
fn unit(fields: &Fields, role: Role) -> Option<Unit> {
    [role, Role::Begin, Role::End].into_iter().find_map(|role| fields.unit(role))
}
