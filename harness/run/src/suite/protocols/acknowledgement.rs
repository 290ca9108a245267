//! Decides whether text without a status code reports a success. A rejection can have any words,
//! so only known ones and data count.

use std::sync::LazyLock;

use regex::bytes::Regex;

use super::requests::is_text;
use super::{compile, find};

const SUCCESS: &str = "(ok|okay|true|yes|done|ack|pong|queued|stored|saved|created|updated|\
                       inserted|deleted|accepted|committed|success|succeeded|healthy)";

struct Patterns {
    /// A word for success that begins the text, or is the value or a true field in JSON.
    success: Regex,
    /// A word that decides on success, with a negative value.
    negation: Regex,
    /// The same for any word for success. That is data in the response to a read.
    nothing: Regex,
    /// A field in JSON that may hold a rejection. The group is its value.
    status: Regex,
    /// The values of such a field that hold none.
    good_status: Regex,
    /// The key of a field in JSON, or a field that says that there is no error.
    key: Regex,
    word: Regex,
    /// A value that may be an error code.
    code: Regex,
}

static PATTERNS: LazyLock<Patterns> = LazyLock::new(|| {
    let compile = |it: &str| compile(&format!("(?i){it}"));
    let success = format!(r#"^[+"]?{SUCCESS}\b|:\s*"{SUCCESS}"|"{SUCCESS}"\s*:\s*true"#);
    let of_numbers = r#"\w*(?:code|status|state|err)\w*"\s*:\s*"#;
    let of_text = r#"(?:result|outcome|reason|message|msg|detail)"\s*:\s*""#;
    Patterns {
        success: compile(&format!(r"{success}|^value \S+( \d+)*$")),
        negation: compile(r"\b(ok|success)\W*(false|no|0)\b"),
        nothing: compile(&format!(r"\b{SUCCESS}\W*(false|no|0)\b")),
        status: compile(&format!(r#""(?:{of_numbers}"?|{of_text})([^",}}]*)"#)),
        good_status: compile(&format!(r"^(({SUCCESS}|0|2\d\d|null|false)?\s*$|[\[{{])")),
        key: compile(r#""err\w*"\s*:\s*null|"[^"]*"\s*:"#),
        word: compile(r"(^|[^a-z\d-])[a-z-]{2,}([^a-z\d-]|$)"),
        code: compile(r"^\W*(-\d.*|e(rr\w*)?\d+)\W*$|^\W?[45]\d\d$"),
    }
});

/// Whether a line reports a success, or has only values with digits.
pub(super) fn is_success(line: &[u8]) -> bool {
    let values = PATTERNS.key.replace_all(line, b"");
    let is_data = is_text(line) && is_result(line) && !PATTERNS.word.is_match(&values);
    (PATTERNS.success.is_match(line) || is_data) && !has_rejection(line, false)
}

/// The same for the body of a response with HTTP status 200, which may also be empty or a document.
/// That of a read needs no digits.
pub(super) fn is_successful_body(body: &[u8], is_read: bool) -> bool {
    let is_json = matches!(body.first(), Some(b'{' | b'['));
    let is_data = is_json && (is_read || is_result(body));
    is_data && !has_rejection(body, is_read)
        || matches!(body, b"" | b"{}" | b"null")
        || is_success(body)
}

/// Whether a text has a value with digits other than 0, as the result of a write does.
fn is_result(text: &[u8]) -> bool {
    let values = PATTERNS.key.replace_all(text, b"");
    let has_digit = values.iter().any(|it| matches!(it, b'1'..=b'9'));
    has_digit && !PATTERNS.code.is_match(&values) && find(&values, b"false").is_none()
}

fn has_rejection(text: &[u8], is_read: bool) -> bool {
    let negation = if is_read { &PATTERNS.negation } else { &PATTERNS.nothing };
    let mut statuses = PATTERNS.status.captures_iter(text);
    negation.is_match(text) || statuses.any(|it| !PATTERNS.good_status.is_match(&it[1]))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Says whether each line of a text is a success as a line, after a write and after a read.
    fn check(lines: &str, expected: [bool; 3]) {
        for line in lines.lines().map(str::trim) {
            let bytes = line.as_bytes();
            let [write, read] = [false, true].map(|it| is_successful_body(bytes, it));
            assert_eq!([is_success(bytes), write, read], expected, "{line}");
        }
    }

    #[test]
    fn known_words_and_data_are_a_success() {
        check("+OK\nSTORED\nVALUE a 0 5\n17\nv17\n[0,2]\nabcd-17ef", [true; 3]);
        let json = r#"{"ok":true,"value":null}
            {"status": "OK", "code": 200, "error": null}
            { "id" : 7, "error" : null }
            {"balance":500}"#;
        check(json, [true; 3]);
    }

    #[test]
    fn other_text_may_be_a_rejection() {
        check("nope\nnope 17\nNOT_LEADER_2\nnot ok\nok=no\nupdated 0\nvalue too large", [false; 3]);
        check("-1\n0\n:0\n503\nE17\nERR42", [false; 3]);
        let json = r#"{"ok":false,"id":1}
            {"success":0,"id":1}
            {"status":"rejected","was":"queued"}
            {"id" : 7, "errorCode" : -1}
            {"code":503,"retry":1}"#;
        check(json, [false; 3]);
    }

    #[test]
    fn status_of_http_is_trusted_for_documents() {
        check("\n{}\n{\"id\":1,\"name\":\"anna\"}", [false, true, true]);
        check("[]\n{\"modified\":0}\n{\"id\":1,\"applied\":false}", [false, false, true]);
        check(r#"{"status":"ok","accepted":0}"#, [false, false, true]);
    }
}
