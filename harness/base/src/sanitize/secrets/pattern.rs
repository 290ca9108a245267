//! Recognises a value in the encodings in which programs print it.

use base64::prelude::{BASE64_STANDARD_NO_PAD, Engine};
use regex::bytes::{NoExpand, Regex, RegexBuilder};

use super::{CHARS_MIN, is_distinctive};

/// The longest value.
pub const BYTES_MAX: usize = 16 * 1024;

/// Matches a value as it is, in Base64 or hexadecimal, or escaped for JSON, URLs, HTML or a shell.
#[derive(Clone, Debug)]
pub struct Pattern(Regex);

impl Pattern {
    /// Also matches the single lines of the value, because logs are masked line by line. Returns
    /// none if the value is too short or too long.
    pub fn new(value: &str) -> Option<Self> {
        let lines = value.lines().map(str::trim).filter(|it| *it != value && is_distinctive(it));
        Self::with_lines(value.trim(), lines)
    }

    /// Matches only the whole value.
    pub fn whole(value: &str) -> Option<Self> {
        Self::with_lines(value.trim(), std::iter::empty())
    }

    fn with_lines<'a>(value: &'a str, lines: impl Iterator<Item = &'a str>) -> Option<Self> {
        if !(CHARS_MIN..=BYTES_MAX).contains(&value.len()) {
            return None;
        }
        let texts = [value].into_iter().chain(lines);
        let mut forms: Vec<String> = texts.map(|it| it.chars().map(escapes).collect()).collect();
        // Base64 encodes groups of three bytes, and the value may begin at any of them.
        forms.extend((0..3).map(|offset| in_base64(value, offset)));
        forms.push(in_hex("", value));
        RegexBuilder::new(&forms.join("|")).size_limit(1 << 28).build().ok().map(Self)
    }

    pub fn is_in(&self, bytes: &[u8]) -> bool {
        self.0.is_match(bytes)
    }

    pub fn count(&self, bytes: &[u8]) -> usize {
        self.0.find_iter(bytes).count()
    }

    pub fn replace(&self, bytes: &[u8], by: &str) -> Vec<u8> {
        self.0.replace_all(bytes, NoExpand(by.as_bytes())).into_owned()
    }
}

/// Returns a regex for a character in any escaped form. Encoders differ in which characters they
/// escape, so each character is matched by itself.
fn escapes(c: char) -> String {
    let text = c.to_string();
    if c.is_ascii_alphanumeric() {
        return text;
    }
    let units: Vec<_> = text.encode_utf16().map(|unit| format!(r"\\+u(?i:{unit:04x})")).collect();
    let special = match c {
        ' ' => r"|\+",
        '\'' | '"' => r#"|['"\\]{2,7}"#,
        '\n' | '\r' | '\t' => r"|\\+[nrt]",
        _ => "",
    };
    let bytes = in_hex(r"(?:%25|%|\\+x)", &text);
    let plain = regex::escape(&text);
    format!(r"(?:{bytes}|{}|&#?[0-9A-Za-z]+;|\\*{plain}{special})", units.concat())
}

/// Returns a regex for the bytes of a text in hexadecimal, each after `prefix`.
fn in_hex(prefix: &str, text: &str) -> String {
    text.bytes().map(|byte| format!("{prefix}(?i:{byte:02x})")).collect::<Vec<_>>().concat()
}

/// Returns a regex for a value in Base64: standard, URL-safe or percent-encoded.
fn in_base64(value: &str, offset: usize) -> String {
    base64_digits(value, offset).replace('+', "(?:[-+]|%2[bB])").replace('/', r"(?:\\*/|_|%2[fF])")
}

/// Returns the digits that depend on the value alone if `offset` bytes precede it, as a user name
/// does in basic authentication.
pub(super) fn base64_digits(value: &str, offset: usize) -> String {
    let bytes = [&[0; 2][..offset], value.as_bytes()].concat();
    // A digit has 6 bits. Those at either end that share bits with other bytes are dropped.
    let digits = &BASE64_STANDARD_NO_PAD.encode(&bytes)[..bytes.len() * 8 / 6];
    digits[(offset * 8).div_ceil(6)..].into()
}

#[cfg(test)]
mod tests {
    use super::*;

    const VALUE: &str = r#"a"b\c/ü d<'e"#;

    #[test]
    fn value_is_found_in_every_encoding() {
        let pattern = Pattern::new(VALUE).unwrap();
        for form in [
            VALUE,
            r#"a\"b\\c\/\u00fc d\u003C'e"#,
            r#"a\\\"b\\\\c/ü d<'e"#,
            r#"a"b\\c/\xc3\xbc d<\'e"#,
            r#"a"b\c/ü d<'\''e"#,
            "a%22b%5cc/%C3%BC+d%3C%27e",
            r"a&quot;b\c/ü d&lt;&#39;e",
            "6122625c632fc3bc20643c2765",
        ] {
            assert_eq!(pattern.replace(format!("({form})").as_bytes(), "$1"), b"($1)", "{form}");
        }
        for user in ["", "a:", "app:"] {
            let encoded = BASE64_STANDARD_NO_PAD.encode(format!("{user}{VALUE}!"));
            assert!(pattern.is_in(encoded.as_bytes()), "{user}");
        }
        assert!(!pattern.is_in(b"abcde"));
    }

    #[test]
    fn each_line_of_a_key_is_found() {
        let pattern = Pattern::new("{\nMIIEvQIBADAN\nBgkqhkiG9w0B\n}\n").unwrap();
        assert_eq!(pattern.replace(b"{ BgkqhkiG9w0B }", "*"), b"{ * }");
    }
}
