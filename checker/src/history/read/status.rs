//! The words and numbers with which people record how an operation ended.

use serde_json::Value;

use super::super::{EventType, field_name};

/// Reads an outcome: a word, a boolean, or a status of HTTP. Returns nothing for an unknown one.
pub(super) fn outcome(outcome: &Value) -> Option<EventType> {
    let word = match outcome {
        Value::String(word) => word.trim().to_string(),
        other => other.to_string(),
    };
    let of_number = |number: f64| match number {
        1.0 | 200.0..300.0 => Some(EventType::Ok),
        0.0 | 100.0..600.0 => Some(EventType::Info),
        _ => None,
    };
    of_word(&word).or_else(|| word.parse().ok().and_then(of_number))
}

/// Reads the word for an outcome. Only *fail* says that an operation certainly had no effect: any
/// other failure may hide one.
pub(crate) fn of_word(word: &str) -> Option<EventType> {
    let is_one = |words: &[&str]| words.iter().any(|known| known.eq_ignore_ascii_case(word));
    if is_one(&["ok", "success", "succeeded", "true", "done"]) {
        Some(EventType::Ok)
    } else if is_one(&["fail"]) {
        Some(EventType::Fail)
    } else {
        let words = [
            "info",
            "unknown",
            "open",
            "timeout",
            "timed out",
            "error",
            "failed",
            "failure",
            "false",
        ];
        is_one(&words).then_some(EventType::Info)
    }
}

/// What an error or a status seems to say. It never decides how an operation is read, only whether
/// the user is asked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Hint {
    /// There was no response, or none about the object.
    Unavailable,
    /// The object has no value.
    Absent,
    /// A comparison failed.
    Mismatch,
}

/// The beginnings of the words that give each hint.
const HINTS: [(Hint, &str); 3] = [
    (
        Hint::Unavailable,
        "timeout timed time_out deadline connect econn network socket unavailable unreachable eof \
         broken leader quorum crash cancel interrupt pending indeterm ambig uncertain maybe \
         incomplete in_flight inflight no_response no_reply",
    ),
    (
        Hint::Absent,
        "not_found notfound no_key nokey no_such not_exist missing absent enoent empty 404_",
    ),
    (Hint::Mismatch, "mismatch precondition condition compar cas_ expected not_match 409_ 412_"),
];

impl Hint {
    pub(crate) fn of(text: &str) -> Option<Self> {
        let words = format!("_{}_", field_name(text));
        let has = |stem| words.match_indices(stem).any(|(at, _)| words[..at].ends_with('_'));
        let is_unavailable =
            words.split('_').any(|it| matches!(it.parse(), Ok(408 | 429 | 500..=504)))
                || matches!(words.as_str(), "_info_" | "_unknown_" | "_open_");
        let hint = HINTS.iter().find(|(_, stems)| stems.split(' ').any(has)).map(|it| it.0);
        hint.or_else(|| words.contains("mismatch").then_some(Self::Mismatch))
            .or_else(|| is_unavailable.then_some(Self::Unavailable))
    }
}
