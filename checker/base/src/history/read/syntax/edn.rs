//! Parses EDN, Clojure's notation, into JSON values.
//!
//! Keywords, symbols and characters become texts. Vectors and lists become arrays, sets become
//! sorted arrays, and keys of maps become texts. The parser accepts
//! <https://github.com/edn-format/edn> and what Clojure's printer adds to it (ratios, `##NaN`,
//! metadata).

use std::cmp::Ordering;

use serde_json::{Map, Number, Value};

use super::text::SyntaxError;
use crate::history::number;
use crate::input::DEPTH_MAX;

/// The length of `\u` with its four digits.
const UNICODE_ESCAPE_BYTES: usize = 6;

/// A parser at a place in a text.
pub(crate) struct Cursor<'a> {
    pub(crate) bytes: &'a [u8],
    /// The offset of the next byte.
    pub(crate) at: usize,
}

type Read<T> = Result<T, SyntaxError>;

impl<'a> Cursor<'a> {
    pub(crate) fn new(bytes: &'a [u8]) -> Self {
        Self { bytes, at: 0 }
    }

    pub(crate) fn peek(&self) -> Option<u8> {
        self.bytes.get(self.at).copied()
    }

    /// Fails at the current offset.
    pub(crate) fn wrong<T>(&self, reason: impl Into<String>) -> Read<T> {
        Err(SyntaxError::new(self.at, reason))
    }

    /// Fails because the input ends within `what`.
    fn ended<T>(&self, what: &str) -> Read<T> {
        let reason = format!("the input ends within {what}");
        Err(SyntaxError { at: self.bytes.len(), reason, is_end: true })
    }

    /// Skips blanks, commas, comments, and forms that `#_` discards.
    pub(crate) fn skip_blanks(&mut self) -> Read<()> {
        self.skip_blanks_at(0)
    }

    fn skip_blanks_at(&mut self, depth: u32) -> Read<()> {
        loop {
            match (self.peek(), self.bytes.get(self.at + 1)) {
                (Some(b';'), _) => {
                    let rest = &self.bytes[self.at..];
                    self.at += memchr::memchr2(b'\n', b'\r', rest).unwrap_or(rest.len());
                }
                (Some(b'#'), Some(b'_')) => {
                    self.at += 2;
                    self.value(depth + 1)?;
                }
                (Some(byte), _) if is_blank(byte) => self.at += 1,
                _ => return Ok(()),
            }
        }
    }

    /// Reads a byte and the blanks after it. Reads nothing if another byte is there.
    pub(crate) fn take(&mut self, byte: u8) -> Read<bool> {
        if self.peek() != Some(byte) {
            return Ok(false);
        }
        self.at += 1;
        self.skip_blanks()?;
        Ok(true)
    }

    /// Reads the blanks before a value, and the value. `depth` counts the values around it.
    pub(crate) fn value(&mut self, depth: u32) -> Read<Value> {
        if depth > DEPTH_MAX {
            return self.wrong(format!("values are nested more than {DEPTH_MAX} deep"));
        }
        self.skip_blanks_at(depth)?;
        let Some(first) = self.peek() else { return self.ended("a value") };
        match first {
            b'"' => self.text().map(Value::String),
            b':' => self.keyword().map(Value::String),
            b'\\' => self.character().map(Value::String),
            b'[' => self.elements(b']', depth).map(Value::Array),
            b'(' => self.elements(b')', depth).map(Value::Array),
            b'{' => self.map(depth).map(Value::Object),
            b'#' => self.dispatch(depth),
            b'^' => {
                self.at += 1;
                self.value(depth + 1)?; // Metadata is discarded.
                self.value(depth + 1)
            }
            _ => self.atom(),
        }
    }

    /// Reads a bracket and the elements up to the closing one.
    fn elements(&mut self, close: u8, depth: u32) -> Read<Vec<Value>> {
        self.at += 1;
        let mut elements = Vec::new();
        loop {
            self.skip_blanks_at(depth)?;
            match self.peek() {
                None => return self.ended("a list"),
                Some(byte) if byte == close => break,
                Some(_) => elements.push(self.value(depth + 1)?),
            }
        }
        self.at += 1;
        Ok(elements)
    }

    fn map(&mut self, depth: u32) -> Read<Map<String, Value>> {
        self.at += 1;
        let mut entries = Map::new();
        loop {
            self.skip_blanks_at(depth)?;
            match self.peek() {
                None => return self.ended("a map"),
                Some(b'}') => break,
                Some(_) => {}
            }
            let at = self.at;
            let key = words(self.value(depth + 1)?);
            let value = self.value(depth + 1)?;
            if let Some(twice) = duplicate(&mut entries, key, value) {
                return Err(SyntaxError { at, reason: twice, is_end: false });
            }
        }
        self.at += 1;
        Ok(entries)
    }

    /// Reads a form that begins with `#`: a set, a special number, or a value whose tag is ignored.
    fn dispatch(&mut self, depth: u32) -> Read<Value> {
        match self.bytes.get(self.at + 1) {
            None => self.ended("a tag"),
            Some(b'{') => {
                self.at += 1;
                let mut elements = self.elements(b'}', depth)?;
                elements.sort_by(order);
                Ok(Value::Array(elements))
            }
            // A special number: `##NaN`.
            Some(b'#') => {
                self.at += 2;
                self.symbol().map(|name| Value::String(name.into()))
            }
            // A regular expression: `#"a+"`.
            Some(b'"') => {
                self.at += 1;
                self.text().map(Value::String)
            }
            // A var: `#'clojure.core/inc`.
            Some(b'\'') => {
                self.at += 2;
                self.value(depth + 1)
            }
            Some(b':') => self.namespaced_map(depth).map(Value::Object),
            Some(_) => {
                self.tag()?;
                self.value(depth + 1)
            }
        }
    }

    /// Reads a map whose keys share a namespace: `#:sql{:rows 0}` is `{:sql/rows 0}`.
    fn namespaced_map(&mut self, depth: u32) -> Read<Map<String, Value>> {
        self.at += 1;
        let namespace = if self.bytes[self.at..].starts_with(b"::{") {
            self.at += 2;
            String::new()
        } else {
            self.keyword()? + "/"
        };
        self.skip_blanks_at(depth)?;
        match self.peek() {
            Some(b'{') => {}
            Some(_) => return self.wrong("a map follows its namespace"),
            None => return self.ended("a map"),
        }
        let qualified =
            |key: String| if key.contains('/') { key } else { format!("{namespace}{key}") };
        Ok(self.map(depth)?.into_iter().map(|(key, value)| (qualified(key), value)).collect())
    }

    /// Reads a tag with its `#`.
    pub(crate) fn tag(&mut self) -> Read<&'a str> {
        self.at += 1;
        if self.peek().is_none() {
            return self.ended("a tag");
        }
        if !self.peek().is_some_and(|byte| byte.is_ascii_alphabetic()) {
            return self.wrong("not a tag");
        }
        self.symbol()
    }

    fn keyword(&mut self) -> Read<String> {
        self.at += 1;
        if self.peek() == Some(b':') {
            self.at += 1;
        }
        self.symbol().map(str::to_string)
    }

    /// Reads a name or a number.
    fn symbol(&mut self) -> Read<&'a str> {
        let rest = &self.bytes[self.at..];
        let length = rest.iter().position(|byte| ends_symbol(*byte)).unwrap_or(rest.len());
        let Ok(symbol) = std::str::from_utf8(&rest[..length]) else {
            return self.wrong("not UTF-8");
        };
        if length == 0 {
            return match self.peek() {
                None => self.ended("a name"),
                Some(byte) => self.wrong(format!("unexpected `{}`", byte.escape_ascii())),
            };
        }
        self.at += length;
        Ok(symbol)
    }

    /// Reads `nil`, a boolean, a number or a symbol.
    fn atom(&mut self) -> Read<Value> {
        let at = self.at;
        let symbol = self.symbol()?;
        let value = match symbol {
            "nil" => Value::Null,
            "true" => Value::Bool(true),
            "false" => Value::Bool(false),
            _ if is_numeric(symbol) => match parse_number(symbol) {
                Some(number) => number,
                None => {
                    let reason = format!("`{symbol}` is not a number");
                    return Err(SyntaxError { at, reason, is_end: false });
                }
            },
            _ => Value::String(symbol.into()),
        };
        Ok(value)
    }

    /// Reads a character: `\a`, `\newline`, `\u03bb`.
    fn character(&mut self) -> Read<String> {
        self.at += 1;
        let rest = &self.bytes[self.at..];
        let Some(first) = rest.first() else { return self.ended("a character") };
        if ends_symbol(*first) {
            self.at += 1;
            return Ok(char::from(*first).to_string());
        }
        let at = self.at;
        let name = self.symbol()?;
        let named = match name {
            "newline" => Some('\n'),
            "return" => Some('\r'),
            "space" => Some(' '),
            "tab" => Some('\t'),
            "backspace" => Some('\u{8}'),
            "formfeed" => Some('\u{c}'),
            _ => single(name),
        };
        let reason = || format!("`\\{name}` is not a character");
        named.map(String::from).ok_or_else(|| SyntaxError { at, reason: reason(), is_end: false })
    }

    /// Reads a text in quotes.
    fn text(&mut self) -> Read<String> {
        let begin = self.at;
        self.at += 1;
        let mut text = Vec::new();
        loop {
            let rest = &self.bytes[self.at..];
            let Some(length) = memchr::memchr2(b'"', b'\\', rest) else {
                return self.ended("a string");
            };
            text.extend_from_slice(&rest[..length]);
            self.at += length;
            if rest[length] == b'"' {
                break;
            }
            let escaped = self.escape()?;
            text.extend_from_slice(escaped.encode_utf8(&mut [0; 4]).as_bytes());
        }
        self.at += 1;
        String::from_utf8(text).map_err(|_| SyntaxError {
            at: begin,
            reason: "not UTF-8".into(),
            is_end: false,
        })
    }

    /// Reads an escape within a text, with its backslash.
    fn escape(&mut self) -> Read<char> {
        let Some(escaped) = self.bytes.get(self.at + 1) else { return self.ended("a string") };
        let escaped = match escaped {
            b'n' => '\n',
            b't' => '\t',
            b'r' => '\r',
            b'b' => '\u{8}',
            b'f' => '\u{c}',
            b'"' | b'\\' | b'/' => char::from(*escaped),
            b'u' => return self.unicode(),
            other => return self.wrong(format!("unknown escape `\\{}`", other.escape_ascii())),
        };
        self.at += 2;
        Ok(escaped)
    }

    /// Reads `\u` and four digits, or a surrogate pair of them.
    fn unicode(&mut self) -> Read<char> {
        if self.at + UNICODE_ESCAPE_BYTES > self.bytes.len() {
            return self.ended("a string");
        }
        let Some(high) = self.unit(self.at) else {
            return self.wrong("four hexadecimal digits must follow `\\u`");
        };
        if let Some(whole) = char::from_u32(high.into()) {
            self.at += UNICODE_ESCAPE_BYTES;
            return Ok(whole);
        }

        if self.at + 2 * UNICODE_ESCAPE_BYTES > self.bytes.len() {
            return self.ended("a string");
        }
        let low = self.unit(self.at + UNICODE_ESCAPE_BYTES);
        let pair = low.and_then(|low| char::decode_utf16([high, low]).next()?.ok());
        let Some(whole) = pair else { return self.wrong("unpaired UTF-16 surrogate") };
        self.at += 2 * UNICODE_ESCAPE_BYTES;
        Ok(whole)
    }

    /// Parses the UTF-16 code unit of the escape at an offset.
    fn unit(&self, at: usize) -> Option<u16> {
        let digits = self.bytes.get(at..at + UNICODE_ESCAPE_BYTES)?.strip_prefix(b"\\u")?;
        hexadecimal(std::str::from_utf8(digits).ok()?)
    }
}

fn hexadecimal(digits: &str) -> Option<u16> {
    // `from_str_radix` alone would accept a sign.
    let is_valid = digits.len() == 4 && digits.bytes().all(|digit| digit.is_ascii_hexdigit());
    if !is_valid {
        return None;
    }
    u16::from_str_radix(digits, 16).ok()
}

/// Parses the name of a character that is itself, or `u` and four digits.
fn single(name: &str) -> Option<char> {
    let mut characters = name.chars();
    match (characters.next(), characters.next()) {
        (first, None) => first,
        (Some('u'), Some(_)) => char::from_u32(hexadecimal(&name[1..])?.into()),
        _ => None,
    }
}

fn is_blank(byte: u8) -> bool {
    matches!(byte, b' ' | b'\t' | b'\n' | b'\r' | b',' | b'\x0c')
}

fn ends_symbol(byte: u8) -> bool {
    is_blank(byte)
        || matches!(
            byte,
            b'(' | b')'
                | b'['
                | b']'
                | b'{'
                | b'}'
                | b'"'
                | b';'
                | b'\\'
                | b'^'
                | b'@'
                | b'`'
                | b'~'
        )
}

fn is_numeric(symbol: &str) -> bool {
    let unsigned = symbol.strip_prefix(['+', '-']).unwrap_or(symbol);
    // A symbol such as `0x1f` is an address within `#object[…]`.
    unsigned.starts_with(|first: char| first.is_ascii_digit()) && !unsigned.starts_with("0x")
}

/// Parses a number. Ratios and numbers that JSON would round become texts.
fn parse_number(symbol: &str) -> Option<Value> {
    let digits = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    let plain = symbol.strip_prefix('+').unwrap_or(symbol);
    let unsigned = plain.strip_prefix('-').unwrap_or(plain);
    if let Some((numerator, denominator)) = unsigned.split_once('/') {
        let is_ratio = digits(numerator) && digits(denominator);
        return is_ratio.then(|| Value::String(plain.into()));
    }

    // The suffixes `N` and `M` mark integers and decimals of arbitrary precision.
    if digits(unsigned.strip_suffix('N').unwrap_or(unsigned)) {
        return Some(number::exact(plain.strip_suffix('N').unwrap_or(plain)));
    }
    let float = plain.strip_suffix('M').unwrap_or(plain);
    let known =
        |byte: u8| byte.is_ascii_digit() || matches!(byte, b'.' | b'e' | b'E' | b'+' | b'-');
    let is_float = float.bytes().all(known) && float.parse::<f64>().is_ok();
    is_float.then(|| number::exact(float))
}

/// Inserts an entry into a map. Returns an error message if the key is already there.
pub(crate) fn duplicate(
    entries: &mut Map<String, Value>,
    key: String,
    value: Value,
) -> Option<String> {
    if entries.contains_key(&key) {
        return Some(format!("the key `{key}` appears twice in a map"));
    }
    entries.insert(key, value);
    None
}

/// Converts a value to a text: texts as they are, all others as JSON.
pub(crate) fn words(value: Value) -> String {
    match value {
        Value::String(text) => text,
        other => other.to_string(),
    }
}

/// Orders the elements of a set: numbers first, by size, then all others by their JSON.
fn order(a: &Value, b: &Value) -> Ordering {
    match (a, b) {
        (Value::Number(x), Value::Number(y)) => {
            let size = |number: &Number| number.as_f64().unwrap_or(0.0);
            // Integers that are close to each other have the same float.
            size(x).total_cmp(&size(y)).then_with(|| x.to_string().cmp(&y.to_string()))
        }
        (Value::Number(_), _) => Ordering::Less,
        (_, Value::Number(_)) => Ordering::Greater,
        _ => a.to_string().cmp(&b.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn check(text: &str, expected: &Value) {
        let mut cursor = Cursor::new(text.as_bytes());
        assert_eq!(&cursor.value(0).unwrap(), expected, "{text}");
        cursor.skip_blanks().unwrap();
        assert_eq!(cursor.at, text.len(), "{text}");
    }

    fn check_wrong(text: &str, at: usize, words: &str) {
        let wrong = Cursor::new(text.as_bytes()).value(0).expect_err(text);
        assert!(wrong.reason.contains(words), "{wrong:?}");
        assert_eq!(wrong.at, at, "{wrong:?}");
    }

    #[test]
    fn every_kind_of_edn_value_becomes_json() {
        check("nil", &json!(null));
        check("[true, false ; both\n]", &json!([true, false]));
        check("(1 -2 +3 4N 1.5 2e3 1.25M)", &json!([1, -2, 3, 4, 1.5, 2000.0, 1.25]));
        check(
            "[1/3 -1/2 99999999999999999999 18446744073709551615]",
            &json!(["1/3", "-1/2", "99999999999999999999", u64::MAX]),
        );
        check("[:a :a/b ::c d - + ->x]", &json!(["a", "a/b", "c", "d", "-", "+", "->x"]));
        check(r#""a\"\\\n\u03bb\ud83d\ude00""#, &json!("a\"\\\nλ😀"));
        check(r"[\a \newline \u03bb \( \λ]", &json!(["a", "\n", "λ", "(", "λ"]));
        check("#{3 :b 1 20 :a}", &json!([1, 3, 20, "a", "b"]));
        check(
            "{0 10, :from 3 \"to\" 4 [1 2] nil}",
            &json!({"0": 10, "from": 3, "to": 4, "[1,2]": null}),
        );
        check("#inst \"2026\" ", &json!("2026"));
        check("#object[a.b 0x1f \"t\"]", &json!(["a.b", "0x1f", "t"]));
        check(
            "[##NaN #\"re\" #'clojure.core/inc ^{:a 1} [2] #_ (3) 4]",
            &json!(["NaN", "re", "clojure.core/inc", [2], 4]),
        );
    }

    #[test]
    fn syntax_errors_have_an_offset() {
        check_wrong("[1 2", 4, "ends within a list");
        check_wrong("{:a 1", 5, "ends within a map");
        check_wrong("{:a}", 3, "unexpected `}`");
        check_wrong("{:a 1 \"a\" 2}", 6, "`a` appears twice");
        check_wrong("[1 2)", 4, "unexpected `)`");
        check_wrong("[12x]", 1, "`12x` is not a number");
        check_wrong(r#""\q""#, 1, "unknown escape");
        check_wrong(r#""\ud83d\u0041""#, 1, "unpaired UTF-16 surrogate");
        check_wrong(r"\wrong", 1, "not a character");
        check_wrong("#<Object>", 1, "not a tag");
        check_wrong(&"[".repeat(100_000), 129, "more than 128 deep");
        check_wrong(&"#_".repeat(100_000), 258, "more than 128 deep");
    }
}
