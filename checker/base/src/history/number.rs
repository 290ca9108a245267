//! Numbers that 64 bits cannot hold exactly are kept as texts, so that no two of them become equal.
//!
//! `serde_json` turns an integer beyond 64 bits into the nearest float, and rounds a decimal with
//! more digits than a float has. A stale read of 2^64 + 1 would then look like one of 2^64.

use std::borrow::Cow;

use serde::de::DeserializeOwned;
use serde_json::{Number, Value};

/// Parses JSON; every number that would be rounded becomes a text with the digits as written.
pub(crate) fn parse<T: DeserializeOwned>(json: &[u8]) -> serde_json::Result<T> {
    // Parse the original first, or a quoted number would be accepted where a string is expected.
    with_exact_numbers(serde_json::from_slice(json)?, json)
}

/// Parses a JSON value that stands alone, or returns nothing.
pub(crate) fn parse_value(json: &str) -> Option<Value> {
    parse(json.as_bytes()).ok()
}

/// Returns a whole number that is not negative, also one that is written as `7.0`: pandas saves
/// columns with gaps so.
pub(crate) fn natural(value: &Value) -> Option<u64> {
    let whole = value.as_f64().filter(|number| number.fract() == 0.0 && *number >= 0.0);
    value.as_u64().or_else(|| whole.map(|number| number as u64))
}

/// Corrects what was parsed from `json` if a number was rounded.
pub(crate) fn with_exact_numbers<T: DeserializeOwned>(
    parsed: T,
    json: &[u8],
) -> serde_json::Result<T> {
    match quote_inexact_numbers(json) {
        Cow::Borrowed(_) => Ok(parsed),
        Cow::Owned(quoted) => serde_json::from_slice(&quoted),
    }
}

/// Returns the value of a number in decimal notation: a number if that is exact, else a text.
///
/// Zero has no sign.
pub(super) fn exact(token: &str) -> Value {
    let digits = token.strip_prefix('-').unwrap_or(token);
    if digits.bytes().all(|byte| byte.is_ascii_digit()) {
        let number = token.parse::<u64>().map(Number::from);
        let number = number.or_else(|_| token.parse::<i64>().map(Number::from));
        return number.map_or_else(|_| Value::String(token.into()), Value::Number);
    }
    // Adding zero turns -0.0 into 0.0.
    let float = token.parse::<f64>().ok().and_then(|float| Number::from_f64(float + 0.0));
    match float {
        Some(float) if Decimal::parse(token) == Decimal::parse(&float.to_string()) => float.into(),
        _ => Value::String(token.into()),
    }
}

/// Replaces the numbers of valid JSON that a reader would round, and zeros with a sign.
fn quote_inexact_numbers(json: &[u8]) -> Cow<'_, [u8]> {
    let mut quoted = Vec::new();
    let mut copied = 0;
    let mut at = 0;
    while let Some(byte) = json.get(at) {
        match byte {
            b'"' => at = text_end(json, at),
            b'-' | b'0'..=b'9' => {
                let end = number_end(json, at);
                if let Some(replacement) = replacement(&json[at..end]) {
                    quoted.extend_from_slice(&json[copied..at]);
                    quoted.extend_from_slice(replacement.as_bytes());
                    copied = end;
                }
                at = end;
            }
            _ => at += 1,
        }
    }
    if copied == 0 {
        return Cow::Borrowed(json);
    }
    quoted.extend_from_slice(&json[copied..]);
    Cow::Owned(quoted)
}

/// The end of a text whose opening quote is at `start`.
fn text_end(json: &[u8], start: usize) -> usize {
    let mut at = start + 1;
    while let Some(length) = memchr::memchr2(b'"', b'\\', json.get(at..).unwrap_or_default()) {
        at += length;
        if json[at] == b'"' {
            return at + 1;
        }
        // Skip the backslash and the character that it escapes.
        at += 2;
    }
    json.len()
}

fn number_end(json: &[u8], start: usize) -> usize {
    let belongs =
        |byte: &u8| byte.is_ascii_digit() || matches!(byte, b'-' | b'+' | b'.' | b'e' | b'E');
    start + json[start..].iter().take_while(|byte| belongs(byte)).count()
}

/// Integers of up to this many digits always fit into 64 bits.
const SHORT_INTEGER_DIGITS: usize = 18;

/// Returns the JSON that replaces a number; nothing if it can stay as it is.
fn replacement(token: &[u8]) -> Option<String> {
    if token.len() <= SHORT_INTEGER_DIGITS && token.iter().all(u8::is_ascii_digit) {
        return None;
    }
    let value = exact(std::str::from_utf8(token).ok()?);
    let is_signed_zero = token[0] == b'-' && value.as_f64() == Some(0.0);
    if value.is_string() || is_signed_zero { Some(value.to_string()) } else { None }
}

/// A decimal number: its digits without zeros at either end, and the power of ten of the last.
#[derive(Debug, PartialEq, Eq)]
struct Decimal {
    is_negative: bool,
    digits: String,
    exponent: i64,
}

impl Decimal {
    /// Returns nothing if the exponent does not fit.
    fn parse(token: &str) -> Option<Self> {
        let (mantissa, exponent) = token.split_once(['e', 'E']).unwrap_or((token, "0"));
        let (sign, mantissa) = mantissa.split_at(usize::from(mantissa.starts_with('-')));
        let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
        let digits = format!("{whole}{fraction}");
        let significant = digits.trim_end_matches('0');
        let zeros = digits.len() - significant.len();
        let digits = significant.trim_start_matches('0').to_string();
        if digits.is_empty() {
            return Some(Self { is_negative: false, digits, exponent: 0 });
        }
        // `1.50` has the digits `15`: one trailing zero less two decimals gives the exponent -1.
        let shift = i64::try_from(zeros).ok()? - i64::try_from(fraction.len()).ok()?;
        let exponent = exponent.parse::<i64>().ok()?.checked_add(shift)?;
        Some(Self { is_negative: !sign.is_empty(), digits, exponent })
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn exact_numbers_stay_numbers_and_all_others_become_texts() {
        let cases = [
            ("18446744073709551615", json!(u64::MAX)),
            ("18446744073709551616", json!("18446744073709551616")),
            ("-9223372036854775808", json!(i64::MIN)),
            ("-9223372036854775809", json!("-9223372036854775809")),
            ("-0", json!(0)),
            ("0.1", json!(0.1)),
            ("0.10", json!(0.1)),
            ("0.10000000000000001", json!("0.10000000000000001")),
            ("0.30000000000000004", json!(0.1 + 0.2)),
            ("1e3", json!(1000.0)),
            ("1E+3", json!(1000.0)),
            ("-0.0", json!(0.0)),
            ("-0e7", json!(0.0)),
            ("1e23", json!(1e23)),
            ("5e-324", json!(5e-324)),
            ("1e-400", json!("1e-400")),
            ("1e400", json!("1e400")),
            ("1e99999999999999999999", json!("1e99999999999999999999")),
        ];
        for (token, expected) in cases {
            assert_eq!(exact(token), expected, "{token}");
            assert_eq!(exact(token).to_string(), expected.to_string(), "{token}");
        }
    }

    #[test]
    fn numbers_are_replaced_outside_texts_only() {
        let json = br#"{"a\"18446744073709551617":[18446744073709551617,-1,-0,"\\",1.50,true]}"#;
        let expected = r#"{"a\"18446744073709551617":["18446744073709551617",-1,0,"\\",1.5,true]}"#;
        assert_eq!(parse::<Value>(json).unwrap().to_string(), expected);
        assert!(parse::<Value>(b"[1e400]").is_err());
        assert!(parse::<String>(b"18446744073709551617").is_err());
    }
}
