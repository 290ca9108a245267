//! The words and numbers with which people record how an operation ended.

use serde_json::Value;

use super::super::EventType;

/// Reads an outcome: a word, a boolean, or a status of HTTP.
pub(super) fn outcome(outcome: &Value) -> Result<EventType, String> {
    let word = match outcome {
        Value::String(word) => word.trim().to_string(),
        other => other.to_string(),
    };
    let of_number = |number: f64| match number {
        1.0 | 200.0..300.0 => Some(EventType::Ok),
        0.0 | 100.0..600.0 => Some(EventType::Info),
        _ => None,
    };
    of_word(&word)
        .or_else(|| word.parse().ok().and_then(of_number))
        .ok_or_else(|| format!("its outcome must be ok, fail or info, not {outcome}"))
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
