//! Makes text from outside safe to show: keys, names of nodes and files, logs, error messages.
//!
//! Foreign text must not move the cursor, reorder a line, begin a line of its own or become markup.
//! Characters that do not print are shown as JSON writes them (`\n`, `\u001b`), so text that is
//! JSON already stays the same JSON.

pub mod secrets;

use std::fmt::{Display, Write};

use checker_base::escape;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

/// The most characters that are shown of one text. Files of the run have all of it.
const CHARS_MAX: usize = 2_000;
/// Our own colours, which [`output`] passes on.
const COLOURS: [&str; 4] = ["\x1b[1;31m", "\x1b[1;32m", "\x1b[1;33m", "\x1b[0m"];

/// Shows a foreign text on one line, shortened to [`CHARS_MAX`] characters. Declared secrets
/// are masked already here, because a table may wrap the line.
pub fn line(text: &dyn Display) -> String {
    escaped(&secrets::for_output(&text.to_string()), CHARS_MAX)
}

/// Shows a foreign text on one line. Characters beyond `chars_max` are only counted. Secrets are
/// masked first, because half of one could no longer be recognised.
pub fn shortened(text: &str, chars_max: usize) -> String {
    escaped(&secrets::masked(text), chars_max)
}

fn escaped(text: &str, chars_max: usize) -> String {
    let mut shown = String::new();
    let mut rest = text.chars();
    rest.by_ref().take(chars_max).for_each(|c| push_escaped(&mut shown, c));
    match rest.count() {
        0 => {}
        more => {
            let _ = write!(shown, "… ({more} more characters)");
        }
    }
    shown
}

/// Shows a foreign text on one line. Of one that is too long, the middle is left out: a traceback
/// ends with its reason.
pub fn shortened_within(text: &str, chars_max: usize) -> String {
    let text = &*secrets::masked(text);
    let first = chars_max / 4;
    let Some((beginning, missing, end)) = escape::split_long(text, first, chars_max - first) else {
        return escaped(text, chars_max);
    };
    let [beginning, end] = [beginning, end].map(|part| escaped(&part, chars_max));
    format!("{beginning}… ({missing} more characters) …{end}")
}

/// Sanitizes one of our messages, which may quote foreign text. Its line ends stay, and each line
/// is shortened.
pub fn message(text: &str) -> String {
    text.split('\n').map(|text| line(&text)).collect::<Vec<_>>().join("\n")
}

/// Makes text for standard output safe: line ends and our own colours stay, and nothing is
/// shortened.
pub fn output(text: &str) -> String {
    let mut shown = String::with_capacity(text.len());
    let mut rest = text;
    while let Some(c) = rest.chars().next() {
        if let Some(colour) = COLOURS.iter().find(|colour| rest.starts_with(**colour)) {
            shown += colour;
            rest = &rest[colour.len()..];
            continue;
        }
        match c {
            '\n' => shown.push(c),
            c => push_escaped(&mut shown, c),
        }
        rest = &rest[c.len_utf8()..];
    }
    shown
}

/// Applies [`line()`] to every text within a value, the names in its maps included.
pub fn texts<T: Serialize + DeserializeOwned>(value: &T) -> T {
    let value = serde_json::to_value(value).expect("reports always serialise");
    serde_json::from_value(sanitized(value)).expect("only texts changed, not the structure")
}

fn sanitized(value: Value) -> Value {
    // The names of fields and variants must still be understood.
    let line = |text: &String| if secrets::is_name(text) { text.clone() } else { line(text) };
    match value {
        Value::String(text) => Value::String(line(&text)),
        Value::Array(items) => items.into_iter().map(sanitized).collect(),
        Value::Object(fields) => {
            fields.into_iter().map(|(name, value)| (line(&name), sanitized(value))).collect()
        }
        other => other,
    }
}

/// Escapes text for Markdown, so that it is no markup, no link and no end of a table cell.
pub fn markdown(text: &str) -> String {
    let text = line(&text);
    let mut escaped = String::new();
    for (place, c) in text.char_indices() {
        let is_markup = match c {
            // Bare addresses become links.
            ':' => text[place..].starts_with("://"),
            '.' => text[..place].to_ascii_lowercase().ends_with("www"),
            c => "\\`*_{}[]<>#|~&$@!".contains(c),
        };
        if is_markup {
            escaped.push('\\');
        }
        escaped.push(c);
    }
    escaped
}

/// Formats text as code in Markdown, between more backticks than it has in a row.
pub fn markdown_code(text: &str) -> String {
    let text = line(&text);
    let longest = text.split(|c| c != '`').map(str::len).max().unwrap_or(0);
    let fence = "`".repeat(longest + 1);
    let pad = if longest > 0 { " " } else { "" };
    format!("{fence}{pad}{text}{pad}{fence}")
}

/// Escapes what a CI service would take for a command: lines that begin with `::`, and `##[` or
/// the like anywhere. Text that is JSON stays the same JSON.
pub(crate) fn without_workflow_commands(text: &str) -> String {
    let line = |line: &str| match line.trim_start().strip_prefix("::") {
        Some(rest) => format!("\\u003a:{rest}"),
        None => line.into(),
    };
    without_inline_commands(&text.split('\n').map(line).collect::<Vec<_>>().join("\n"))
}

/// Escapes the commands of GitHub Actions, Azure Pipelines and TeamCity: `##[`, `##vso[` and
/// `##teamcity[`.
fn without_inline_commands(text: &str) -> String {
    let escape =
        |text: String, name| text.replace(&format!("##{name}["), &format!("#\\u0023{name}["));
    ["", "vso", "teamcity"].into_iter().fold(text.into(), escape)
}

/// Escapes text for the message of a workflow command of GitHub Actions.
pub fn workflow_message(text: &str) -> String {
    without_inline_commands(text).replace('%', "%25").replace('\r', "%0D").replace('\n', "%0A")
}

/// Escapes text for a property of a workflow command of GitHub Actions.
pub fn workflow_property(text: &str) -> String {
    workflow_message(text).replace(':', "%3A").replace(',', "%2C")
}

/// Escapes text for HTML, in content and in quoted attributes.
pub fn html(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for c in line(&text).chars() {
        match c {
            '&' => escaped.push_str("&amp;"),
            '<' => escaped.push_str("&lt;"),
            '>' => escaped.push_str("&gt;"),
            '"' => escaped.push_str("&quot;"),
            '\'' => escaped.push_str("&#39;"),
            c => escaped.push(c),
        }
    }
    escaped
}

/// Appends a character if it prints, else its shortest escape sequence in JSON.
fn push_escaped(shown: &mut String, c: char) {
    match c {
        '\n' => shown.push_str("\\n"),
        '\r' => shown.push_str("\\r"),
        '\t' => shown.push_str("\\t"),
        c => escape::push_escaped(shown, c),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Clears the screen, rings, ends the text and the line, and reorders what follows.
    const HOSTILE: &str = "k\x1b[2J\x07\0\nPASS  every check holds\r\u{9b}\u{202e}\u{2028}";
    const SHOWN: &str =
        "k\\u001b[2J\\u0007\\u0000\\nPASS  every check holds\\r\\u009b\\u202e\\u2028";

    #[test]
    fn control_and_bidirectional_characters_are_shown_as_escapes() {
        assert_eq!(line(&HOSTILE), SHOWN);
        assert_eq!(line(&"naïve cafe\u{301} 日本 … µs"), "naïve cafe\u{301} 日本 … µs");
    }

    #[test]
    fn long_text_is_shortened_and_the_rest_counted() {
        assert_eq!(shortened("äbcde", 2), "äb… (3 more characters)");
        assert_eq!(shortened_within("äbcdefg\n", 4), "ä… (4 more characters) …fg\\n");
        assert_eq!(shortened_within("äbcd", 4), "äbcd");
        let long = "x".repeat(8 * 1024 * 1024);
        assert!(line(&long).len() < 3_000);
        assert!(message(&format!("log:\n{long}\nend")).ends_with("more characters)\nend"));
    }

    #[test]
    fn output_keeps_lines_our_colours_and_the_meaning_of_json() {
        let text = format!("\x1b[1;32mPASS\x1b[0m\n{}", "\x1b[8m");
        assert_eq!(output(&text), "\x1b[1;32mPASS\x1b[0m\n\\u001b[8m");
        let json = serde_json::to_string(HOSTILE).unwrap();
        assert_ne!(output(&json), json, "serde leaves some of these characters as they are");
        assert_eq!(serde_json::from_str::<String>(&output(&json)).unwrap(), HOSTILE);
    }

    #[test]
    fn every_text_within_a_value_is_sanitized() {
        let value = serde_json::json!({ HOSTILE: [HOSTILE, 1, null] });
        assert_eq!(texts(&value), serde_json::json!({ SHOWN: [SHOWN, 1, null] }));
    }

    #[test]
    fn foreign_text_gives_no_command_to_github() {
        let shown = without_workflow_commands("a ::b\n  ::add-mask::x\n{\"k\":\"##[error]\"}");
        assert_eq!(shown, "a ::b\n\\u003a:add-mask::x\n{\"k\":\"#\\u0023[error]\"}");
        assert!(!without_workflow_commands("::###[error] ##vso[a] ##teamcity[b]").contains("#["));
        assert_eq!(workflow_message("##vso[a]"), "#\\u0023vso[a]");
        assert_eq!(workflow_message("5%\nb:"), "5%25%0Ab:");
        assert_eq!(workflow_property("a,b::c"), "a%2Cb%3A%3Ac");
    }

    #[test]
    fn markup_stays_text() {
        assert_eq!(markdown("a|b\n# <i> [x](http://y.z)"), r"a\|b\\n\# \<i\> \[x\](http\://y.z)");
        assert_eq!(markdown_code("a`b``c"), "``` a`b``c ```");
        assert_eq!(markdown_code("run w"), "`run w`");
        assert_eq!(html("<a href='x'>\x1b&"), "&lt;a href=&#39;x&#39;&gt;\\u001b&amp;");
    }
}
