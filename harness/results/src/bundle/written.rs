//! Finds the passwords that are written in a file, such as `password: sesame`.
//!
//! Code looks the same in `token = body.token`. The receiver of a bundle could not fill that in.

use std::ops::Range;
use std::path::Path;

use faultline_base::sanitize::secrets::{literals, looks_secret, without_literals};
use faultline_spec::shipped::BUILT_IN;
use faultline_spec::template::Expression;

/// Returns their places in the text of a file, in order.
pub(super) fn passwords(file: &str, text: &str) -> Vec<Range<usize>> {
    let content = text.trim();
    if is_named_like_a_secret(file, text) && !content.contains(char::is_whitespace) {
        let start = text.len() - text.trim_start().len();
        return vec![Range { start, end: start + content.len() }];
    }
    let mut found = literals(text);
    if found.is_empty() {
        return found;
    }
    let rest = without_literals(text);
    found.retain_mut(|range| {
        let is_quoted = text[..range.start].ends_with(['"', '\'']);
        // It ends a command of the shell.
        if !is_quoted && text[range.clone()].ends_with(';') {
            range.end -= 1;
        }
        let value = &text[range.clone()];
        let is_code = if is_script(file) {
            !is_quoted || value.contains([' ', '%'])
        } else {
            is_shown_anyway(value, &rest) || !is_quoted && is_expression(value)
        };
        !is_code && !is_reference(value) && !is_public(value) && !value.contains("__SECRET_")
    });
    found
}

/// Whether a file has a name such as `password.txt` or `mongo-keyfile`.
pub(super) fn is_named_like_a_secret(path: &str, text: &str) -> bool {
    let name = path.rsplit('/').next().unwrap_or(path);
    name.split('.').any(|part| part.ends_with("keyfile") || looks_secret(part, text.trim()))
}

/// Whether a value is filled in by a format string or a template, as `%s` and `{pw}` are.
pub(super) fn is_reference(value: &str) -> bool {
    value == "%s" || value.ends_with('}') && value.contains('{')
}

/// Whether a file is in a language in which only a quoted text is a value.
fn is_script(file: &str) -> bool {
    Path::new(file).extension().is_some_and(|it| ["py", "js", "rb"].iter().any(|own| it == *own))
}

/// Whether the rest of the file has all words of a value too, as for `postgres` or `self.token`.
fn is_shown_anyway(value: &str, rest: &str) -> bool {
    words(value).all(|word| words(rest).any(|other| other == word))
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|it: char| !it.is_alphanumeric() && it != '_').filter(|word| !word.is_empty())
}

/// Whether a value is a rule of a system file, such as `body.auth.client_token`.
fn is_expression(value: &str) -> bool {
    value.starts_with(char::is_alphabetic) && Expression::parse(value).is_ok()
}

/// Whether everybody has a value, because it is written in a built-in system.
pub(super) fn is_public(value: &str) -> bool {
    let mut texts = BUILT_IN.iter().map(|system| system.text).filter(|text| text.contains(value));
    texts.any(|text| literals(text).into_iter().any(|range| text[range] == *value))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn passwords_are_told_from_code() {
        for (file, text, expected) in [
            ("a.yaml", "environment: { password: X7, user: db, DB_PASSWORD: db }", &["X7"][..]),
            ("a.yaml", "keep: { token: body.auth.id }", &[]),
            ("a.yaml", "program: redis\npassword: redis.X7", &["redis.X7"]),
            ("a.conf", "requirepass my.X7\nmasterauth \"a \\\"b\"", &["my.X7", "a \\\"b"]),
            ("a.sh", "PASSWORD=X7; TOKEN=$OTHER", &["X7"]),
            ("a.py", "PASSWORD = 'X7'\ntoken = int(x)\nurl = '?token=' + t + '&'", &["X7"]),
            ("a/password.txt", "X7\n", &["X7"]),
            ("a/token.py", "import os\n", &[]),
        ] {
            let found = Vec::from_iter(passwords(file, text).into_iter().map(|range| &text[range]));
            assert_eq!(found, expected, "{text}");
        }
        assert!(BUILT_IN.iter().all(|system| passwords("system.yaml", system.text).is_empty()));
    }
}
