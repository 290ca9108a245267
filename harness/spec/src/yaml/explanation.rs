//! Turns the errors of serde into messages that show the valid words, and an example.

use super::spans::{Node, Place, Segment};
use super::suggest;
use super::syntax::Syntax;

/// An error of serde, and the file in which it occurred.
pub(super) struct Rejection<'a> {
    pub(super) syntax: &'a dyn Syntax,
    pub(super) map: &'a Node,
    /// The path of the value that serde rejected.
    pub(super) path: &'a [Segment],
}

impl Rejection<'_> {
    /// Returns our own message for that of serde, and the position of the wrong word.
    pub(super) fn explain(&self, message: &str) -> (Place, String) {
        let node = self.map.at(self.path);
        // Serde puts words in backticks: first the wrong one, then those that it expected.
        let words: Vec<&str> = message.split('`').skip(1).step_by(2).collect();
        let message = match words.as_slice() {
            [key, known @ ..] if message.starts_with("unknown field") => {
                return self.unknown_key(key, known);
            }
            [key, ..] if message.starts_with("missing field") => self.missing_key(key),
            [word, known @ ..] if message.starts_with("unknown variant") => {
                format!("unknown value `{word}`{}", suggest(word, known))
            }
            // A single value of the right type has its own advice, such as the valid units.
            _ if node.is_scalar() && !message.starts_with("invalid type") => plain(message),
            _ => plain(message) + &self.syntax.hint(self.path),
        };
        (node.place, message)
    }

    fn unknown_key(&self, key: &str, known: &[&str]) -> (Place, String) {
        let path = section(self.path, key);
        let node = self.map.at(&path);
        let known = [known, self.syntax.short_keys(&path)].concat();
        let hints = suggest(key, &known) + &self.syntax.hint(&path);
        let message = format!("unknown key `{key}`{}{hints}", in_section(&path));
        (node.key(key).unwrap_or(node.place), message)
    }

    fn missing_key(&self, key: &str) -> String {
        // The example of a section has all keys that it needs, but the whole file has no example.
        let hint = match self.path {
            [] => self.syntax.hint(&[key.into()]),
            section => self.syntax.hint(section),
        };
        format!("missing key `{key}`{}{hint}", in_section(self.path))
    }
}

/// Replaces the names of Rust types in a serde message by plain words.
fn plain(message: &str) -> String {
    let Some((before, expected)) = message.rsplit_once("expected ") else {
        return message.to_string();
    };
    let expected = match expected {
        "u32" | "u64" | "usize" => "a whole number",
        "u16" => "a whole number up to 65535",
        "a sequence" => "a list",
        "a map" => "a mapping",
        "a string" => "a string (write it in quotes)",
        "a Value::Tagged enum" => "a word",
        _ if expected.starts_with("struct ") => "a mapping",
        expected => expected,
    };
    format!("{before}expected {expected}")
}

/// Returns the path of the mapping that contains a key. An error about a key may have the key
/// itself at the end of its path.
fn section(path: &[Segment], word: &str) -> Vec<Segment> {
    match path.split_last() {
        Some((Segment::Key(key), rest)) if key == word => rest.to_vec(),
        _ => path.to_vec(),
    }
}

fn in_section(path: &[Segment]) -> String {
    let name = path.iter().rev().find_map(Segment::key);
    name.map_or_else(String::new, |name| format!(" in `{name}`"))
}
