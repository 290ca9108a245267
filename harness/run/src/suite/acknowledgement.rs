//! Decides whether text without a status code reports a success. A rejection can have any words,
//! so only known ones and data count.

use std::sync::LazyLock;

use regex::bytes::Regex;

const SUCCESS: &str = "(ok|okay|true|yes|done|ack|pong|queued|stored|saved|created|updated|\
                       inserted|deleted|accepted|committed|success|succeeded|value)";

struct Patterns {
    /// A word for success that begins the text, or is the value or a true field in JSON.
    success: Regex,
    /// Such a word with a negative value.
    negation: Regex,
    /// The key of a field in JSON.
    key: Regex,
    word: Regex,
    /// A number that may be an error code.
    code: Regex,
    /// A field in JSON that may hold a rejection.
    status: Regex,
}

static PATTERNS: LazyLock<Patterns> = LazyLock::new(|| {
    let compile = |it: &str| Regex::new(&format!("(?i-u){it}")).expect("it is well-formed");
    Patterns {
        success: compile(&format!(r#"^[+"]?{SUCCESS}\b|: ?"{SUCCESS}"|"{SUCCESS}": ?true"#)),
        negation: compile(&format!(r"\b{SUCCESS}\W*(false|no|none|nil|null)\b|\bok\W*0\b")),
        key: compile(r#""[^"]*":"#),
        word: compile(r"(^|[^\w-])[a-z_-]{2,}([^\w-]|$)"),
        code: compile(r"^\W*(-\d|E\d+\b[^-]|[45]\d\d\W*$|0\W*$)|^E\d+$"),
        status: compile(r#""(status|result|outcome|reason|message|msg)": ?""#),
    }
});

/// Whether a line reports a success, or has only values with digits.
pub(super) fn is_success(line: &[u8]) -> bool {
    let values = PATTERNS.key.replace_all(line, b"");
    let is_data =
        has_digit(&values) && !PATTERNS.word.is_match(&values) && !PATTERNS.code.is_match(&values);
    (PATTERNS.success.is_match(line) || is_data) && !PATTERNS.negation.is_match(line)
}

/// The same for the body of a response with HTTP status 200, which may also be empty or a document.
pub(super) fn is_successful_body(body: &[u8]) -> bool {
    let values = PATTERNS.key.replace_all(body, b"");
    let is_document = matches!(body.first(), Some(b'{' | b'[' | b'<'))
        && has_digit(&values)
        && !PATTERNS.code.is_match(&values)
        && !PATTERNS.status.is_match(body)
        && !PATTERNS.negation.is_match(body);
    is_document || matches!(body, b"" | b"{}" | b"null") || is_success(body)
}

fn has_digit(text: &[u8]) -> bool {
    text.iter().any(u8::is_ascii_digit)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_known_words_and_data_are_a_success() {
        let json = [r#"{"ok":true,"id":1}"#, r#"{"status": "OK"}"#, r#"{"sum":1000}"#];
        for line in
            ["+OK", "STORED", "VALUE a", "17", "v17", "[0,2]", "abcd-17ef"].iter().chain(&json)
        {
            assert!(is_success(line.as_bytes()) && is_successful_body(line.as_bytes()), "{line}");
        }
        let json = [r#"{"ok":false,"id":1}"#, r#"{"status":"nope","id":1}"#, r#"{"code":-1}"#];
        let text = ["nope", "nope 17", "NOT_STORED", "not ok", "ok=no", "-1", "0", "503", "E17"];
        for line in text.iter().chain(&json) {
            assert!(!is_success(line.as_bytes()) && !is_successful_body(line.as_bytes()), "{line}");
        }
        for body in ["", "{}", r#"{"id":1,"name":"anna"}"#] {
            assert!(!is_success(body.as_bytes()) && is_successful_body(body.as_bytes()), "{body}");
        }
    }
}
