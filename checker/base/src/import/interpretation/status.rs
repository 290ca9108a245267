//! The words and numbers with which people record how an operation ended.

use serde_json::Value;

use crate::history::{EventType, field_name};

/// Reads an outcome: a word, a boolean, or a status of HTTP. Returns nothing for an unknown one.
pub(crate) fn outcome(outcome: &Value) -> Option<EventType> {
    let word = match outcome {
        Value::String(word) => word.trim().to_string(),
        other => other.to_string(),
    };
    // 1 and 0 stand for `true` and `false`. The ranges are those of HTTP.
    let of_number = |number: f64| match number {
        1.0 | 200.0..300.0 => Some(EventType::Ok),
        0.0 | 100.0..600.0 => Some(EventType::Info),
        _ => None,
    };
    of_word(&word).or_else(|| word.parse().ok().and_then(of_number))
}

/// Reads the word for an outcome. Only *fail* says that an operation certainly had no effect: any
/// other failure may hide one.
pub fn of_word(word: &str) -> Option<EventType> {
    let is_one_of = |words: &[&str]| words.iter().any(|known| known.eq_ignore_ascii_case(word));
    if is_one_of(&["ok", "success", "succeeded", "true", "done"]) {
        Some(EventType::Ok)
    } else if is_one_of(&["fail"]) {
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
        is_one_of(&words).then_some(EventType::Info)
    }
}

/// What an error or a status seems to say. It never decides how an operation is read, only whether
/// the user is asked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Hint {
    /// There was no response, or none about the object.
    Unavailable,
    /// The object has no value.
    Absent,
    /// A comparison failed.
    Mismatch,
}

/// The beginnings of the words that leave an outcome unknown.
const INDEFINITE: &str = "timeout timed time_out deadline econn unavailable unreachable eof broken \
    crash cancel interrupt pending indeterm ambig uncertain maybe incomplete in_flight inflight \
    no_response no_reply";

/// The beginnings of the words that say that there is no value.
const ABSENT: &str = "not_found notfound no_key nokey no_such not_exist missing absent enoent \
    empty 404_";

/// The beginnings of the words that give each hint.
const HINTS: [(Hint, &str); 4] = [
    (Hint::Unavailable, INDEFINITE),
    (Hint::Unavailable, "connect network socket leader quorum"),
    (Hint::Absent, ABSENT),
    (Hint::Mismatch, "mismatch precondition condition compar cas_ expected not_match 409_ 412_"),
];

impl Hint {
    /// Finds the hint in an error or a status.
    pub fn of(text: &str) -> Option<Self> {
        let words = delimited(text);
        if let Some((hint, _)) = HINTS.iter().find(|(_, stems)| has_stem(&words, stems)) {
            return Some(*hint);
        }
        if words.contains("mismatch") {
            return Some(Self::Mismatch);
        }

        let has_transient_http_status =
            words.split('_').any(|it| matches!(it.parse(), Ok(408 | 429 | 500..=504)));
        let is_unknown_outcome = matches!(words.as_str(), "_info_" | "_unknown_" | "_open_");
        if has_transient_http_status || is_unknown_outcome {
            return Some(Self::Unavailable);
        }
        None
    }
}

/// Whether a status says that the outcome is unknown. `quorum_acked` and `not_leader` do not.
pub(crate) fn is_indefinite(status: &str) -> bool {
    match outcome(&status.into()) {
        Some(_) => Hint::of(status) == Some(Hint::Unavailable),
        None => has_stem(&delimited(status), INDEFINITE),
    }
}

/// Whether an error about an absence names the key or nothing, unlike `no such host`.
pub fn is_about_key(error: &str) -> bool {
    let words = field_name(error);
    let is_neutral = |word: &str| {
        matches!(word, "err" | "error" | "does" | "value" | "http")
            || ABSENT.split([' ', '_']).any(|known| known == word)
    };
    words.split('_').any(|word| word == "key") || words.split('_').all(is_neutral)
}

/// The last words of flags whose `true` confirms an update. Any other may be a refusal.
const CONFIRMATIONS: &str = "ok success successful succeeded done swapped applied matched updated \
    written stored changed committed accepted acked acknowledged acquired granted renewed";

/// Whether the name of a flag says that `true` is a success, as `swapped` does.
pub fn is_confirmation(flag: &str) -> bool {
    let name = field_name(flag);
    CONFIRMATIONS.split(' ').any(|word| name.rsplit('_').next() == Some(word))
        && !name.contains("not_")
}

/// Whether the name of a flag says that `true` is a failure, as `timed_out` does.
pub fn is_failure(flag: &str) -> bool {
    let name = field_name(flag);
    // `cas_applied` names the comparison, and `cas_failed` its failure.
    let last_word = name.rsplit('_').next().unwrap_or_default();
    let names_comparison = Hint::of(&name) == Some(Hint::Mismatch) && !is_error(last_word);
    is_error(&name) && !names_comparison
}

/// Whether the name of a flag says that there is a value, as `found` does.
pub fn is_presence(flag: &str) -> bool {
    // The hints list only words for absence, such as `not_found`.
    let negated = format!("not_{}", field_name(flag));
    Hint::of(&negated) == Some(Hint::Absent) && !is_failure(flag)
}

/// Whether a name reads like a failure or an error.
pub fn is_error(name: &str) -> bool {
    let is_failure = of_word(name).is_some_and(|it| it != EventType::Ok);
    let hints_at_error = || Hint::of(name).is_some() && !name.contains("leader");
    is_failure || hints_at_error()
}

/// Returns the words of a text with `_` before and after each.
fn delimited(text: &str) -> String {
    format!("_{}_", field_name(text))
}

/// Whether one of the delimited words begins with one of the stems.
fn has_stem(words: &str, stems: &str) -> bool {
    stems.split(' ').any(|stem| words.match_indices(stem).any(|(at, _)| words[..at].ends_with('_')))
}
