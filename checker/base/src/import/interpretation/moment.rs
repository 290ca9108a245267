//! Times as people write them: numbers with a unit, or dates.

use chrono::{DateTime, NaiveDateTime};
use serde_json::Value;

/// The unit of a time, as its number of nanoseconds.
pub(crate) type Unit = u64;

/// The units that a field's name may end with.
pub(crate) const UNITS: [(Unit, &[&str]); 4] = [
    (1, &["ns", "nano", "nanos", "nanosecond", "nanoseconds"]),
    (1_000, &["us", "µs", "μs", "micro", "micros", "microsecond", "microseconds"]),
    (1_000_000, &["ms", "milli", "millis", "millisecond", "milliseconds", "msec"]),
    (1_000_000_000, &["s", "sec", "secs", "second", "seconds"]),
];

/// Words that say nothing about a field's role.
const FILLERS: [&str; 12] = [
    "time",
    "timestamp",
    "ts",
    "at",
    "unix",
    "epoch",
    "date",
    "datetime",
    "utc",
    "id",
    "name",
    "number",
];

/// Splits the name of a field into what it means, in lower case, and its unit: `Start Time (ms)`
/// is `start`, in milliseconds.
pub(crate) fn without_unit(name: &str) -> (String, Option<Unit>) {
    let mut words = words(name);
    // A name of a single word, such as `s`, has no unit.
    let unit = match words.as_slice() {
        [_, .., last] => unit_of(last),
        _ => None,
    };
    if unit.is_some() {
        words.pop();
    }

    // A name that consists of fillers, such as `timestamp`, keeps them.
    let kept: Vec<_> = words.iter().filter(|word| !FILLERS.contains(&word.as_str())).collect();
    let name = if kept.is_empty() { words.concat() } else { kept.into_iter().cloned().collect() };
    (name, unit)
}

fn unit_of(word: &str) -> Option<Unit> {
    UNITS.iter().find(|(_, names)| names.contains(&word)).map(|(unit, _)| *unit)
}

/// Splits a name into words in lower case: `startTime_ms` is `start`, `time` and `ms`.
fn words(name: &str) -> Vec<String> {
    let mut words = vec![String::new()];
    let mut follows_lower_case = false;
    for letter in name.chars() {
        let begins_word = follows_lower_case && letter.is_uppercase();
        if begins_word || !letter.is_alphanumeric() {
            words.push(String::new());
        }
        if letter.is_alphanumeric() {
            words.last_mut().expect("there is a word").extend(letter.to_lowercase());
        }
        follows_lower_case = letter.is_lowercase() || letter.is_numeric();
    }
    words.retain(|word| !word.is_empty());
    words
}

/// What Go and .NET write for a date that was not set.
const ZERO_DATE: &str = "0001-01-01";

/// Returns the text of a time; nothing if it is missing.
pub(crate) fn text(value: &Value) -> Result<Option<String>, String> {
    let text = match value {
        Value::Null => return Ok(None),
        Value::String(text) => text.trim().to_string(),
        Value::Number(number) => number.to_string(),
        other => return Err(format!("{other} is not a time")),
    };
    let is_missing = text.is_empty() || text == "-1" || text.starts_with(ZERO_DATE);
    Ok(if is_missing { None } else { Some(text) })
}

pub(crate) fn is_date(text: &str) -> bool {
    text.contains(['-', ':'])
}

/// Converts a time to nanoseconds; nothing if it is missing, or so late that it means *never*.
pub(crate) fn nanoseconds(value: &Value, unit: Unit) -> Result<Option<u64>, String> {
    let Some(text) = text(value)? else { return Ok(None) };
    let is_never = text.parse::<u64>().is_ok_and(|time| time >= NEVER);
    let time = if is_date(&text) { date(&text) } else { decimal(&text, unit) };
    let time = time.ok_or_else(|| {
        format!("`{text}` is not a time: write a number, or a date such as 2026-01-31T23:59:59.5Z")
    })?;
    if is_never || time >= NEVER {
        return Ok(None);
    }
    Ok(Some(time))
}

/// Converts a time that states its own unit to nanoseconds. Go prints durations so: `850µs`,
/// `2.278ms`, `1m0.5s`.
pub(crate) fn with_own_unit(text: &str) -> Option<u64> {
    const MINUTE: Unit = 60_000_000_000;
    let number = text.trim_end_matches(char::is_alphabetic);
    let unit = unit_of(&text[number.len()..])?;
    let (hours, rest) = number.split_once('h').unwrap_or(("0", number));
    let (minutes, rest) = rest.split_once('m').unwrap_or(("0", rest));

    let hours = decimal(hours, 60 * MINUTE)?;
    let minutes = decimal(minutes, MINUTE)?;
    let time = decimal(rest.trim_end(), unit)?.saturating_add(minutes).saturating_add(hours);
    if time < NEVER { Some(time) } else { None }
}

/// Porcupine's users write the largest number for an operation that did not return.
pub(crate) const NEVER: u64 = i64::MAX as u64;

/// Converts a decimal number exactly. It may have a comma for a point.
pub(crate) fn decimal(text: &str, unit: Unit) -> Option<u64> {
    let (whole, fraction) = text.split_once(['.', ',']).unwrap_or((text, ""));
    let is_number = |digits: &str| digits.bytes().all(|digit| digit.is_ascii_digit());
    if whole.is_empty() || !is_number(whole) || !is_number(fraction) {
        return None;
    }
    let mut time = whole.parse::<u64>().ok()?.saturating_mul(unit);
    let mut digit_unit = unit;
    for digit in fraction.bytes() {
        digit_unit /= 10;
        time = time.saturating_add(u64::from(digit - b'0') * digit_unit);
    }
    Some(time)
}

/// Converts a date to nanoseconds since 1970. One without a time zone is in UTC.
fn date(text: &str) -> Option<u64> {
    let text = text.replacen(' ', "T", 1).replace(',', ".");
    let with_zone = DateTime::parse_from_str(&text, "%Y-%m-%dT%H:%M:%S%.f%#z");
    let date = match with_zone {
        Ok(date) => date.to_utc(),
        Err(_) => {
            let text = text.trim_end_matches('Z');
            NaiveDateTime::parse_from_str(text, "%Y-%m-%dT%H:%M:%S%.f").ok()?.and_utc()
        }
    };
    date.timestamp_nanos_opt().and_then(|time| u64::try_from(time).ok())
}
