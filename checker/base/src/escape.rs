//! Escapes and shortens untrusted text, for the checker and the harness.
//!
//! Keys, values and names come from histories, so they may hold anything. Everything that shows
//! them goes through [`name`] or [`describe_value`], which escape whatever could start a new line,
//! control a terminal or reorder the text, and cut what is too long.

use serde_json::Value;
use unicode_properties::{GeneralCategoryGroup, UnicodeGeneralCategory};

/// Longer lists are shown by their ends.
const ELEMENTS_MAX: usize = 12;
/// Longer names and strings are shown by their ends, in characters.
const STRING_MAX: usize = 80;
/// Longer values of any other kind are shown by their ends, in characters.
const VALUE_MAX: usize = 400;

/// Formats a value as JSON on one line, safe to print anywhere. Cuts the middle of a long list or
/// string, and says how much is missing.
pub fn describe_value(value: &Value) -> String {
    let text = match value {
        Value::String(text) => return quoted(text),
        Value::Array(list) if list.len() > ELEMENTS_MAX => {
            let shown =
                |part: &[Value]| part.iter().map(Value::to_string).collect::<Vec<_>>().join(",");
            let first = &list[..ELEMENTS_MAX / 2];
            let last = &list[list.len() - 3..];
            let missing = list.len() - first.len() - last.len();
            format!("[{},… {missing} more …,{}]", shown(first), shown(last))
        }
        other => other.to_string(),
    };
    match split_long(&text, VALUE_MAX / 2, VALUE_MAX / 2) {
        None => escaped(&text),
        Some((first, missing, last)) => {
            format!("{}… {missing} more characters …{}", escaped(&first), escaped(&last))
        }
    }
}

/// Formats the name of a key, a node or a function, safe to print anywhere. Plain names stay as
/// they are; a name with white space or unprintable characters is quoted and escaped.
pub fn name(text: &str) -> String {
    let is_plain_character =
        |character: char| !character.is_whitespace() && is_printable(character);
    let is_short = text.chars().nth(STRING_MAX).is_none();
    let is_plain = !text.is_empty() && is_short && text.chars().all(is_plain_character);
    if is_plain { text.into() } else { quoted(text) }
}

fn quoted(text: &str) -> String {
    let json = |text: &str| escaped(&Value::from(text).to_string());
    match split_long(text, STRING_MAX / 2, STRING_MAX / 2) {
        None => json(text),
        Some((first, missing, last)) => {
            format!("{}… {missing} more characters …{}", json(&first), json(&last))
        }
    }
}

/// Returns at most `chars_max` characters of a text. An ellipsis among them marks a longer one.
pub fn shortened(text: &str, chars_max: usize) -> String {
    if text.chars().nth(chars_max).is_none() {
        return text.into();
    }
    text.chars().take(chars_max.saturating_sub(1)).chain(['…']).collect()
}

/// Splits a text of more than `first + last` characters into that many of its beginning, the number
/// of characters to leave out, and that many of its end.
pub fn split_long(text: &str, first: usize, last: usize) -> Option<(String, usize, String)> {
    let missing = text.chars().count().checked_sub(first + last).filter(|missing| *missing > 0)?;
    let beginning = text.chars().take(first).collect();
    let end = text.chars().skip(first + missing).collect();
    Some((beginning, missing, end))
}

/// Formats a value that people may copy: whole if it is not too long.
pub fn whole_value(value: &Value) -> String {
    let text = value.to_string();
    if text.len() > COPIED_MAX { describe_value(value) } else { escaped(&text) }
}

/// The most bytes of a value that people may copy.
const COPIED_MAX: usize = 4_000;

/// Replaces every character that does not print by its code, as in JSON.
pub fn escaped(text: &str) -> String {
    let mut shown = String::with_capacity(text.len());
    text.chars().for_each(|character| push_escaped(&mut shown, character));
    shown
}

/// Appends a character if it prints, else its code.
pub fn push_escaped(shown: &mut String, character: char) {
    if is_printable(character) {
        shown.push(character);
        return;
    }
    for unit in character.encode_utf16(&mut [0; 2]) {
        *shown += &format!("\\u{unit:04x}");
    }
}

/// Whether a character prints as itself. Control, formatting (bidirectional overrides among them)
/// and unassigned characters and unusual spaces do not.
fn is_printable(character: char) -> bool {
    if character.is_ascii() {
        return !character.is_ascii_control();
    }
    !matches!(
        character.general_category_group(),
        GeneralCategoryGroup::Other | GeneralCategoryGroup::Separator
    )
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn plain_names_are_shown_as_they_are() {
        for plain in ["k1", "x/y:z", "[1,\"a\"]", "ключ"] {
            assert_eq!(name(plain), plain);
        }
        assert_eq!(name(""), "\"\"");
        assert_eq!(name("two words"), "\"two words\"");
    }

    #[test]
    fn no_foreign_text_controls_the_terminal_or_begins_a_line() {
        let hostile =
            "a\u{1b}[31m\nPASS\r\u{7}\u{0}\u{7f}\u{9b}\u{85}\u{2028}\u{202e}\u{2066}\u{feff}";
        for shown in [
            name(hostile),
            describe_value(&json!(hostile)),
            describe_value(&json!([hostile])),
            describe_value(&json!({ hostile: 1 })),
            describe_value(&json!(vec![hostile; 20])),
        ] {
            assert!(shown.chars().all(is_printable), "{shown:?}");
            assert!(shown.contains("PASS"), "{shown}");
        }
        assert_eq!(name("a\u{1b}[0m\nb"), r#""a\u001b[0m\nb""#);
    }

    #[test]
    fn character_beyond_16_bits_is_escaped_as_json_reads_it() {
        let shown = describe_value(&json!("tag\u{e0041}"));
        assert_eq!(shown, r#""tag\udb40\udc41""#);
    }

    #[test]
    fn shortened_text_has_its_ellipsis_within_the_limit() {
        assert_eq!(shortened("äbcd", 3), "äb…");
        assert_eq!(shortened("äbc", 3), "äbc");
    }

    #[test]
    fn long_values_are_cut_in_the_middle_and_say_so() {
        let long = "ä".repeat(10_000);
        assert!(name(&long).contains("9920 more characters"), "{}", name(&long));
        for value in [json!(long), json!([long]), json!([[[long]]]), json!(vec![long.clone(); 20])]
        {
            let shown = describe_value(&value);
            assert!(shown.chars().count() < 500 && shown.contains("more characters"), "{shown}");
        }
        let list: Vec<_> = (0..20).collect();
        assert_eq!(describe_value(&json!(list)), "[0,1,2,3,4,5,… 11 more …,17,18,19]");
    }
}
