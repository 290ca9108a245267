//! Durations, percentages, rates and sizes as a workload writes them, for serde in both directions.

use std::fmt;
use std::time::Duration;

use schemars::{JsonSchema, json_schema};
use serde::de::{Deserializer, Error, Visitor};
use serde::{Deserialize, Serializer};

use crate::yaml::schema;

/// The maximum duration in a workload. It is short enough that sums never overflow.
const DURATION_MAX: Duration = Duration::from_secs(31 * 24 * 60 * 60);

/// The units of durations in milliseconds, largest first.
const UNITS: [(&str, u64); 3] = [("m", 60_000), ("s", 1_000), ("ms", 1)];

/// The names of all units that `humantime` reads, as a regular expression.
const UNIT_NAMES: &str = "nanos|millis|(n|u|m)s(ec)?|µs|s(ec(ond)?s?)?|m(in(ute)?s?)?|h((ou)?rs?)?|\
                          d(ays?)?|w((ee)?ks?)?|months?|y((ea)?rs?)?";

/// Parses a duration: `500ms`, `1.5s`, `2 min` or `1h`.
fn parse_duration(text: &str) -> Result<Duration, String> {
    if decimal(text).is_some() {
        return Err(format!("`{text}` has no unit; write {text}ms, {text}s or {text}m"));
    }
    let too_long = || format!("`{text}` is longer than 31 days");
    match humantime::parse_duration(&text.to_lowercase()) {
        Ok(duration) if duration > DURATION_MAX => Err(too_long()),
        Ok(duration) if duration.subsec_nanos() % 1_000_000 > 0 => {
            Err(format!("`{text}` is not a whole number of milliseconds"))
        }
        Ok(duration) => Ok(duration),
        Err(humantime::DurationError::NumberOverflow) => Err(too_long()),
        Err(_) => Err(format!("`{text}` is not a duration; write 500ms, 1.5s or 2m")),
    }
}

/// Returns the regular expression of a duration in every schema, without anchors. It is the syntax
/// of [`parse_duration`], whose limits on the value no pattern can express.
pub(crate) fn duration_pattern() -> String {
    // The patterns of JSON Schema have no flag that ignores case.
    let mut units = String::new();
    for sign in UNIT_NAMES.chars() {
        if sign.is_ascii_alphabetic() {
            units.extend(['[', sign, sign.to_ascii_uppercase(), ']']);
        } else {
            units.push(sign);
        }
    }
    format!(r"\s*([0-9][0-9\s]*(\.\s*[0-9][0-9\s]*)?({units})\s*)+")
}

/// Formats a duration so that it parses to the same value: `40ms`, `2s`, `1m`. Fractions of a
/// millisecond are truncated.
pub fn duration_words(duration: Duration) -> String {
    let total = duration.as_millis() as u64;
    let unit =
        UNITS.iter().find(|(_, milliseconds)| total.is_multiple_of(*milliseconds) && total > 0);
    match unit {
        Some((name, milliseconds)) => format!("{}{name}", total / milliseconds),
        None => "0s".into(),
    }
}

/// Parses a percentage: `10%` is 0.1.
fn parse_percent(text: &str) -> Result<f64, String> {
    let number = text.trim().strip_suffix('%');
    let percent = number.and_then(decimal).filter(|percent| *percent <= 100.0);
    percent
        .map(|percent| percent / 100.0)
        .ok_or_else(|| format!("`{text}` is not a percentage; write 0% to 100%"))
}

/// Formats a fraction as a percentage with at most six decimal places: 0.1 is `10%`.
pub fn percent_words(fraction: f64) -> String {
    let digits = format!("{:.6}", fraction * 100.0);
    format!("{}%", digits.trim_end_matches('0').trim_end_matches('.'))
}

/// Parses a rate: `500/s` is 500, and `30/min` is 0.5.
fn parse_rate(text: &str) -> Result<f64, String> {
    let rate = text.split_once('/').and_then(|(number, unit)| {
        let unit = unit.trim();
        let period = parse_duration(&format!("1{unit}")).ok()?;
        let is_unit = unit.chars().all(char::is_alphabetic);
        is_unit.then_some(decimal(number)? / period.as_secs_f64())
    });
    rate.ok_or_else(|| format!("`{text}` is not a rate; write 500/s"))
}

/// The units in which sizes are written, largest first.
const SIZES: [(&str, u64); 3] = [("MB", 1_000_000), ("kB", 1_000), ("B", 1)];
/// Other units that are read, in lower case.
const OTHER_SIZES: [(&str, u64); 4] =
    [("kib", 1 << 10), ("mib", 1 << 20), ("gib", 1 << 30), ("gb", 1_000_000_000)];
/// The largest size. Up to here, a float holds every whole number.
const BYTES_MAX: f64 = (1_u64 << 53) as f64;

/// Parses a size: `1300B`, `64 kB`, `1.5MB` or `64KiB`.
fn parse_bytes(text: &str) -> Result<u64, String> {
    let end = text.find(char::is_alphabetic).unwrap_or(text.len());
    let (number, unit) = text.split_at(end);
    let unit = SIZES.iter().chain(&OTHER_SIZES).find(|(name, _)| unit.eq_ignore_ascii_case(name));
    let bytes = unit.and_then(|(_, size)| Some(decimal(number)? * *size as f64));
    // The tolerance absorbs the rounding error of a size such as `1.1MB`.
    let whole = bytes.filter(|bytes| (bytes - bytes.round()).abs() < 1e-3 && *bytes < BYTES_MAX);
    whole
        .map(|bytes| bytes.round() as u64)
        .ok_or_else(|| format!("`{text}` is not a size; write 1300B, 64kB or 2MB"))
}

/// Formats a size so that it parses to the same value.
pub(crate) fn bytes_words(bytes: u64) -> String {
    let unit = SIZES.iter().find(|(_, size)| bytes.is_multiple_of(*size) && bytes > 0);
    let (name, size) = unit.copied().unwrap_or(("B", 1));
    format!("{}{name}", bytes / size)
}

/// Parses a bandwidth: `200kB/s` is 200000.
fn parse_byte_rate(text: &str) -> Result<u64, String> {
    let (bytes, unit) = text.split_once('/').unwrap_or_default();
    let is_per_second = matches!(unit.trim(), "s" | "sec");
    match parse_bytes(bytes.trim()) {
        Ok(bytes) if is_per_second => Ok(bytes),
        _ => Err(format!("`{text}` is not a speed; write 200kB/s")),
    }
}

/// Parses a plain decimal number, with space around it. Rejects other forms that Rust's parser
/// accepts (`inf`, `1e5`, `-1`).
fn decimal(text: &str) -> Option<f64> {
    let text = text.trim();
    let plain = text.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.');
    if plain { text.parse().ok().filter(|number: &f64| number.is_finite()) } else { None }
}

/// Defines a type for `#[serde(with = "units::…")]`. It parses a value from the text of a workload,
/// formats it so that it parses to the same value, and has the schema of the text.
macro_rules! unit {
    (
        $(#[$doc:meta])*
        $name:ident: $type:ty, $title:literal, $pattern:expr, $parse:expr, $write:expr
    ) => {
        $(#[$doc])*
        pub struct $name;

        impl $name {
            pub fn deserialize<'de, D: Deserializer<'de>>(
                deserializer: D,
            ) -> Result<$type, D::Error> {
                text(deserializer, $parse)
            }

            #[allow(clippy::allow_attributes, dead_code, reason = "some units are only read")]
            pub fn serialize<S: Serializer>(
                value: &$type,
                serializer: S,
            ) -> Result<S::Ok, S::Error> {
                serializer.collect_str(&$write(*value))
            }
        }

        schema!($name, |_| {
            json_schema!({ "title": $title, "type": "string", "pattern": $pattern })
        });
    };
}

unit!(
    /// A duration.
    DurationText: Duration,
    "duration",
    format!("^{}$", duration_pattern()),
    parse_duration,
    duration_words
);
unit!(
    /// An optional duration (with `#[serde(default)]`).
    SomeDurationText: Option<Duration>,
    "duration",
    format!("^{}$", duration_pattern()),
    |text: &str| parse_duration(text).map(Some),
    |value: Option<Duration>| duration_words(value.unwrap_or_default())
);
unit!(
    /// A percentage.
    ShareText: f64,
    "percentage",
    "^[0-9.]+ *%$",
    parse_percent,
    percent_words
);
unit!(
    /// A rate of operations.
    RateText: f64,
    "rate",
    "^[0-9.]+ */ *[A-Za-z]+$",
    parse_rate,
    |rate: f64| format!("{rate}/s")
);
unit!(
    /// An optional size (with `#[serde(default)]`).
    SomeBytesText: Option<u64>,
    "size",
    "^[0-9.]+ *([KkMmGg]i?)?[Bb]$",
    |text: &str| parse_bytes(text).map(Some),
    |value: Option<u64>| bytes_words(value.unwrap_or_default())
);
unit!(
    /// An optional bandwidth (with `#[serde(default)]`).
    SomeByteRateText: Option<u64>,
    "bandwidth",
    "^[0-9.]+ *([KkMmGg]i?)?[Bb] */ *s(ec)?$",
    |text: &str| parse_byte_rate(text).map(Some),
    |value: Option<u64>| format!("{}/s", bytes_words(value.unwrap_or_default()))
);

/// Reads a duration, or None for this word.
pub(crate) fn duration_or<'de, D: Deserializer<'de>>(
    deserializer: D,
    word: &'static str,
) -> Result<Option<Duration>, D::Error> {
    let parse = |text: &str| {
        if text == word {
            Ok(None)
        } else {
            parse_duration(text).map(Some).map_err(|error| format!("{error}, or `{word}`"))
        }
    };
    text(deserializer, parse)
}

/// Reads a whole number, or None for this word.
pub(crate) fn number_or<'de, D: Deserializer<'de>>(
    deserializer: D,
    word: &'static str,
) -> Result<Option<u32>, D::Error> {
    let parse = |text: &str| {
        if text == word {
            Ok(None)
        } else {
            text.parse()
                .map(Some)
                .map_err(|_| format!("`{text}` is neither a whole number nor `{word}`"))
        }
    };
    text(deserializer, parse)
}

/// Reads a scalar as text. Accepts bare numbers too, so that `parse` can name the expected unit in
/// its error.
pub fn text<'de, D: Deserializer<'de>, T>(
    deserializer: D,
    parse: impl Fn(&str) -> Result<T, String>,
) -> Result<T, D::Error> {
    struct Text;
    impl Visitor<'_> for Text {
        type Value = String;
        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str("a value with its unit, such as 500ms, 10%, 500/s or 64kB")
        }
        fn visit_str<E: Error>(self, text: &str) -> Result<String, E> {
            Ok(text.to_string())
        }
        fn visit_u64<E: Error>(self, number: u64) -> Result<String, E> {
            Ok(number.to_string())
        }
        fn visit_i64<E: Error>(self, number: i64) -> Result<String, E> {
            Ok(number.to_string())
        }
        fn visit_f64<E: Error>(self, number: f64) -> Result<String, E> {
            Ok(number.to_string())
        }
    }
    let text = deserializer.deserialize_any(Text)?;
    parse(&text).map_err(Error::custom)
}

/// A duration, such as `500ms`.
#[derive(Clone, Copy, Debug, Deserialize, JsonSchema)]
#[serde(transparent)]
pub struct Time(#[serde(with = "DurationText")] pub Duration);

/// A part of a run: `10s..40s`.
#[derive(Clone, Debug)]
pub struct Window(pub std::ops::Range<Duration>);

impl<'de> Deserialize<'de> for Window {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        text(deserializer, parse_window)
    }
}

schema!(Window, |_| json_schema!({
    "title": "range of times",
    "type": "string",
    "pattern": format!(r"^{0}\.\.{0}$", duration_pattern())
}));

fn parse_window(text: &str) -> Result<Window, String> {
    let Some((start, end)) = text.split_once("..") else {
        return Err(format!("`{text}` is no range of times; write `0s..{text}`"));
    };
    let window = parse_duration(start.trim())?..parse_duration(end.trim())?;
    if window.is_empty() {
        return Err(format!("`{text}` must end after it begins"));
    }
    Ok(Window(window))
}

/// A percentage as the value of a mapping.
#[derive(Clone, Copy, Debug, Deserialize, JsonSchema)]
#[serde(transparent)]
pub struct Share(#[serde(with = "ShareText")] pub f64);

#[cfg(test)]
mod tests {
    use serde::de::DeserializeOwned;

    use super::*;
    use crate::workload::Lasts;
    use crate::workload::fault::Amount;
    use crate::yaml::schema_of;

    #[test]
    fn durations_parse_and_format_to_the_same_text() {
        for (text, milliseconds) in
            [("0s", 0), ("40ms", 40), ("1500ms", 1_500), ("2s", 2_000), ("1m", 60_000)]
        {
            let duration = parse_duration(text).unwrap();
            assert_eq!(
                (duration.as_millis(), duration_words(duration).as_str()),
                (milliseconds, text)
            );
        }
        for (text, milliseconds) in [
            ("1.5s", 1_500),
            ("1500 ms", 1_500),
            ("5 S", 5_000),
            ("1min", 60_000),
            ("2 minutes", 120_000),
            ("1m 30s", 90_000),
            ("1h", 3_600_000),
        ] {
            assert_eq!(parse_duration(text), Ok(Duration::from_millis(milliseconds)), "{text}");
        }
        for (text, reason) in [
            ("", "not a duration"),
            ("s", "not a duration"),
            ("5x", "not a duration"),
            ("-5s", "not a duration"),
            ("1,5s", "not a duration"),
            ("٣s", "not a duration"),
            ("5", "write 5ms, 5s or 5m"),
            ("0.5ms", "whole number of milliseconds"),
            ("50000m", "longer than 31 days"),
            ("99999999999999999999s", "longer than 31 days"),
        ] {
            let error = parse_duration(text).unwrap_err();
            assert!(error.contains(reason), "{text}: {error}");
        }
    }

    /// Asserts that the schema of a type accepts the texts that its reader does.
    fn assert_schema_agrees<T: JsonSchema + DeserializeOwned>(texts: &[String]) {
        let schema = schema_of::<T>();
        let pattern = schema.get("pattern").unwrap_or_else(|| &schema["anyOf"][0]["pattern"]);
        let pattern = regex::Regex::new(pattern.as_str().unwrap()).unwrap();
        for text in texts {
            let is_read = serde_json::from_value::<T>(text.as_str().into()).is_ok();
            assert_eq!(pattern.is_match(text), is_read, "`{text}` as {}", T::schema_name());
        }
    }

    #[test]
    fn schemas_accept_the_durations_that_are_read() {
        let units = "nanos nsec ns usec us µs millis msec ms seconds second secs sec s minutes \
                     minute mins min m hours hour hrs hr h days day d weeks week wks wk w months \
                     month years year yrs yr y";
        let mut durations = Vec::new();
        for unit in units.split(' ') {
            let near = (0..=unit.len()).filter_map(|length| unit.get(..length));
            durations.extend(near.map(|unit| format!("0{unit}")));
            durations.extend([format!("0 {}", unit.to_ascii_uppercase()), format!("0{unit}s")]);
        }
        // Every sequence of five of these.
        let parts = ["", "1", ".", " ", "s", "M", "x", "1.5s"];
        for number in 0..parts.len().pow(5) {
            let part = |place| parts[number / parts.len().pow(place) % parts.len()];
            durations.push(String::from_iter((0..5).map(part)));
        }
        // A pattern knows nothing of the limits on the value.
        durations.retain(|text| !parse_duration(text).is_err_and(|why| why.contains("whole")));
        durations.retain(|text| !parse_duration(text).is_err_and(|why| why.contains("longer")));
        durations.extend(["1h", "1m30s", "ever", "never", "-1s", "+1s", "1,5s"].map(String::from));

        assert_schema_agrees::<Time>(&durations);
        assert_schema_agrees::<Lasts>(&durations);
        durations.retain(|text| !text.contains(".."));
        assert_schema_agrees::<Amount>(&durations);
        let ranges = ["1.5s..1m30s", "1s .. 1h", "1s..2", "1..2s", "1s..", "1s..2x", "1s..2s..3s"];
        let ranges = ranges.map(String::from);
        assert_schema_agrees::<Window>(&ranges);
        assert_schema_agrees::<Amount>(&ranges);
        assert_schema_agrees::<Amount>(&["-1h..+1.5h", "-0..0", "--1s"].map(String::from));
    }

    #[test]
    fn fractions_and_rates_parse_only_with_their_unit() {
        for text in ["0%", "0.5%", "7%", "10%", "33.333333%", "100%"] {
            assert_eq!(percent_words(parse_percent(text).unwrap()), text);
        }
        assert!(
            ["10", "%", "-1%", "100.1%", "inf%", "1e1%"]
                .iter()
                .all(|text| parse_percent(text).is_err())
        );
        assert_eq!(parse_percent("5 %"), Ok(0.05));
        for (text, rate) in
            [("500/s", 500.0), ("0.5/s", 0.5), ("500 / sec", 500.0), ("30/min", 0.5)]
        {
            assert_eq!(parse_rate(text), Ok(rate), "{text}");
        }
        assert!(
            ["500", "/s", "-5/s", "5/x", "5/", "5/2s", "inf/s", "1.2.3/s"]
                .iter()
                .all(|text| parse_rate(text).is_err())
        );
    }

    #[test]
    fn sizes_and_bandwidths_parse_and_format_to_the_same_text() {
        for (text, bytes) in [("0B", 0), ("1300B", 1_300), ("64kB", 64_000), ("2MB", 2_000_000)] {
            assert_eq!((parse_bytes(text), bytes_words(bytes).as_str()), (Ok(bytes), text));
            assert_eq!(parse_byte_rate(&format!("{text}/s")), Ok(bytes));
        }
        for (text, bytes) in
            [("64 KB", 64_000), ("1.1MB", 1_100_000), ("1mb", 1_000_000), ("64KiB", 65_536)]
        {
            assert_eq!(parse_bytes(text), Ok(bytes), "{text}");
        }
        let wrong =
            ["1300", "kB", "-1B", "0.5B", "64k", "99999999999999999999B", "18446744073709551615MB"];
        assert!(wrong.iter().all(|text| parse_bytes(text).is_err()));
        assert!(
            ["64kB", "64/s", "64kB/m", "64kB/"].iter().all(|text| parse_byte_rate(text).is_err())
        );
    }
}
