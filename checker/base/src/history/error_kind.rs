//! Reduces an error message to its kind. Numbers that vary are masked, so that `try n2` and
//! `try n3` are one error. Error codes stay, because they distinguish errors.

const MASK: char = '…';
/// Words that announce a code, in lower case. They may end a longer name, such as `err_code`.
const LABELS: [&str; 8] =
    ["code", "status", "sqlstate", "errno", "exit", "signal", "http", "returned"];
/// Words that announce a code or a sentence.
const WEAK_LABELS: [&str; 3] = ["error", "err", "ora"];

/// The length of the longest code, such as MongoDB's `E11000`.
const CODE_LENGTH_MAX: usize = 6;
/// The length of an SQLSTATE, such as `40001`.
const SQLSTATE_LENGTH: usize = 5;

/// Returns the message with `…` for every number that is not an error code.
pub(super) fn error_kind(message: &str) -> String {
    let mut kind = String::new();
    let mut rest = message;
    while let Some(start) = rest.find(|c: char| c.is_ascii_alphanumeric()) {
        let (gap, from_word) = rest.split_at(start);
        let end = from_word.find(|c: char| !c.is_ascii_alphanumeric()).unwrap_or(from_word.len());
        let (word, after) = from_word.split_at(end);
        kind += gap;
        if is_code(&kind, word, after) {
            kind += word
        } else {
            push_masked(&mut kind, word)
        }
        rest = after;
    }
    kind + rest
}

/// Appends a word with one mask for each run of digits.
fn push_masked(kind: &mut String, word: &str) {
    for character in word.chars() {
        if !character.is_ascii_digit() {
            kind.push(character);
        } else if !kind.ends_with(MASK) {
            kind.push(MASK);
        }
    }
}

/// Whether a word is an error code, given the text around it.
fn is_code(before: &str, word: &str, after: &str) -> bool {
    let may_be_code = word.len() <= CODE_LENGTH_MAX && word.contains(|c: char| c.is_ascii_digit());
    if !may_be_code || continues(after) {
        return false;
    }
    let is_number = word.bytes().all(|byte| byte.is_ascii_digit());
    let is_announced = has_label(before, word, after) || is_http_status(before, word, after);
    let is_numeric_code = is_number && is_announced;
    is_numeric_code || is_sqlstate(before, word, after)
}

/// Whether a number goes on, as a fraction, an address or a time does.
fn continues(after: &str) -> bool {
    matches!(after.as_bytes(), [b'.' | b':' | b'/', next, ..] if next.is_ascii_digit())
}

/// Whether a label announces a number as a code: `error 10: …`, `"err_code":10077` or `status 503`,
/// but not `error: 3 of 5 replicas`.
fn has_label(before: &str, number: &str, after: &str) -> bool {
    // The label is the last word before the number, without the punctuation between them.
    let trimmed = before.trim_end_matches([' ', ':', '=', '"', '\'', '\\', '(', '[', '#', '-']);
    let last_word = trimmed.rsplit(|c: char| !c.is_ascii_alphabetic()).next().unwrap_or_default();
    let label = last_word.to_ascii_lowercase();

    let begins_sentence = before.ends_with(": ") && after.starts_with(' ') && number.len() < 3;
    let has_weak_label = WEAK_LABELS.contains(&label.as_str()) && !begins_sentence;
    has_weak_label || LABELS.iter().any(|known| label.ends_with(known))
}

/// Whether a number is an HTTP status: `503`, `HTTP/1.1 503` or `… 503 Service Unavailable`.
fn is_http_status(before: &str, number: &str, after: &str) -> bool {
    let has_phrase = matches!(after.as_bytes(), [b' ', b'A'..=b'Z', b'a'..=b'z', ..]);
    let has_version = before.split_whitespace().next_back().is_some_and(|w| w.starts_with("HTTP/"));
    let is_in_range = matches!(number.as_bytes(), [b'1'..=b'5', _, _]);
    let is_placed_like_status = before.is_empty() || has_phrase || has_version;
    is_in_range && is_placed_like_status
}

/// Whether a word is an SQLSTATE or a similar code of a database.
///
/// Examples: `40001: …`, `… (57P01)` or `SQLSTATE XX000`; also `E11000 …` of MongoDB.
fn is_sqlstate(before: &str, word: &str, after: &str) -> bool {
    let is_upper = word.bytes().all(|byte| byte.is_ascii_digit() || byte.is_ascii_uppercase());
    let is_between_colons = before.ends_with(": ") && after.starts_with(':');
    let is_in_parentheses = before.ends_with('(') && after.starts_with(')');
    let stands_apart = before.is_empty()
        || is_between_colons
        || is_in_parentheses
        || has_label(before, word, after);
    word.len() >= SQLSTATE_LENGTH && is_upper && stands_apart
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn error_codes_stay() {
        for message in [
            "error 10: not supported",
            "error 11",
            r#"status 503, text {"code":14,"err_code":10077}"#,
            "rpc error: code = 14",
            "503",
            "upstream: 429 Too Many Requests",
            "Unexpected response code: 500 (no leader)",
            "40001: could not serialize access",
            "40P01: deadlock detected",
            "terminating connection (57P01); it was closed",
            "SQLSTATE[XX000]",
            "E11000 duplicate key",
            "ORA-00060: deadlock",
            "Connection refused (os error 111)",
            "exit status: 3",
        ] {
            assert_eq!(error_kind(message), message);
        }
    }

    #[test]
    fn numbers_that_vary_are_masked() {
        for (message, kind) in [
            ("n12 leads in term 7", "n… leads in term …"),
            ("error 22: expected 3, but had 404", "error 22: expected …, but had …"),
            ("error: 2 of 3 replicas", "error: … of … replicas"),
            ("error: 10.0.0.1:2379 is down", "error: ….….….…:… is down"),
            ("10.0.0.1:80: no route after 250ms", "….….….…:…: no route after …ms"),
            ("HTTP/1.1 503 for key k17", "HTTP/….… 503 for key k…"),
            ("40P01: process 31337 waits", "40P01: process … waits"),
            ("größer als 5", "größer als …"),
        ] {
            assert_eq!(error_kind(message), kind);
            assert_eq!(error_kind(kind), kind);
        }
    }
}
