//! The secrets that this process knows, which are masked in what it records.
//!
//! They belong to the process like its environment: any thread may quote the output of a node.
//!
//! [`hide`] and [`masked`] are for what other programs print. [`declare`] and [`for_output`] are
//! for all that this process prints or stores.

mod declared;
mod literals;
mod parts;
mod pattern;

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::{PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};

use checker_base::history::NOT_UNDERSTOOD;
use serde_json::Value;

pub use self::declared::{declare, declared, for_output, has_declared, publish};
pub use self::literals::{has_private_key, is_literal, literals, looks_secret, without_literals};
use self::parts::Parts;
pub use self::pattern::{BYTES_MAX, Pattern};

/// What is shown in place of a secret.
pub const MASK: &str = "***";
/// What is shown in place of a secret where a number is needed.
pub const MASKED_NUMBER: u64 = 1000;
/// The prefix of the environment variables that hold the passwords of `--set`.
pub const SET_PREFIX: &str = "FAULTLINE_SECRET_";
/// The shortest value that is masked. Shorter ones occur in any text.
const CHARS_MIN: usize = 4;
/// The shortest value that is unlikely to occur by chance.
const DISTINCTIVE_CHARS_MIN: usize = 10;
/// The longest name or number in a history that checks interpret.
const NAME_CHARS_MAX: usize = 24;

static KNOWN: RwLock<Known> =
    RwLock::new(Known { hidden: Vec::new(), parts: Parts::NONE, variables: BTreeMap::new() });

struct Known {
    /// The longest value is first, because it may contain another.
    hidden: Vec<(String, Pattern)>,
    parts: Parts,
    /// Overrides the environment, which a process with threads cannot change.
    variables: BTreeMap<String, String>,
}

/// Masks a value from now on. Returns false if that could change a verdict: the value is very
/// short, or a word of `configuration`, whose patterns must still match the logs.
pub fn hide(value: &str, configuration: &str) -> bool {
    let is_in_error = [NOT_UNDERSTOOD, "mismatch"].iter().any(|error| error.contains(value));
    let is_configured_word = !is_distinctive(value) && configuration.contains(value);
    if is_in_error || is_configured_word {
        return false;
    }
    let Some(pattern) = Pattern::new(value) else { return false };

    let Known { hidden, parts, .. } = &mut *write();
    if hidden.iter().all(|(known, _)| known != value) {
        hidden.push((value.into(), pattern));
        hidden.sort_by_key(|(value, _)| std::cmp::Reverse(value.len()));
        // Most of a URL or a configuration file is no secret, and logs need those words.
        let passwords = Vec::from_iter(literals(value).into_iter().map(|range| &value[range]));
        let confidential = if passwords.is_empty() { vec![value.trim()] } else { passwords };
        for text in confidential {
            parts.add(text, configuration);
        }
    }
    true
}

/// Whether a value is too long to occur in a text by chance.
pub fn is_distinctive(value: &str) -> bool {
    value.len() >= DISTINCTIVE_CHARS_MIN
}

/// Replaces every hidden value, and every long part of one, by [`MASK`].
pub fn masked(text: &str) -> Cow<'_, str> {
    match masked_bytes(text.as_bytes()) {
        Cow::Borrowed(_) => text.into(),
        Cow::Owned(bytes) => String::from_utf8_lossy(&bytes).into_owned().into(),
    }
}

/// Masks bytes as [`masked`] masks text. They stay borrowed if they contain no secret.
pub fn masked_bytes(bytes: &[u8]) -> Cow<'_, [u8]> {
    let mut bytes = Cow::Borrowed(bytes);
    let known = read();
    for (_, pattern) in &known.hidden {
        if pattern.is_in(&bytes) {
            bytes = pattern.replace(&bytes, MASK).into();
        }
    }
    known.parts.masked(&bytes).map_or(bytes, Cow::Owned)
}

/// Masks the strings in a value of the history, except for names and numbers, which checks read.
pub(crate) fn mask_json(value: &mut Value) {
    match value {
        Value::String(text) if !is_name(text) => {
            if let Cow::Owned(masked) = masked(text) {
                *text = masked;
            }
        }
        Value::Array(items) => items.iter_mut().for_each(mask_json),
        Value::Object(fields) => fields.values_mut().for_each(mask_json),
        _ => {}
    }
}

/// Whether a string may be a name or a number that a program reads.
pub(super) fn is_name(text: &str) -> bool {
    let in_name = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || "-_".contains(c);
    text.len() <= NAME_CHARS_MAX && text.chars().all(in_name)
}

/// Declares a secret, and sets its variable for this process and the runs that it starts.
pub fn set_variable(name: &str, value: &str) {
    declare(value);
    write().variables.insert(name.into(), value.into());
}

/// Returns a variable from [`set_variable`], or else from the environment.
pub fn variable(name: &str) -> Option<String> {
    read().variables.get(name).cloned().or_else(|| std::env::var(name).ok())
}

/// Returns what [`set_variable`] has set.
pub fn variables() -> BTreeMap<String, String> {
    read().variables.clone()
}

fn read() -> RwLockReadGuard<'static, Known> {
    KNOWN.read().unwrap_or_else(PoisonError::into_inner)
}

fn write() -> RwLockWriteGuard<'static, Known> {
    KNOWN.write().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::shortened;
    use super::*;

    #[test]
    fn secret_is_masked_before_a_text_is_shortened() {
        assert!(hide("Zebra-42", "") && hide("Zebra-42-and-more", "Zebra-42-and-more"));
        assert_eq!(shortened("a Zebra-42-and-more", 6), "a ***");
    }

    #[test]
    fn long_parts_of_a_secret_are_masked() {
        assert!(hide("OKAPI-0123456789-giraffe-abcdefg", ""));
        assert_eq!(masked("'OKAPI-012345...raffe-abcdefg' giraffe"), "'***...***' giraffe");
        assert_eq!(masked("T0tBUEktMDEyMzQ1Njc4\nOS1naXJhZmZlLWFiY2RlZmc="), "***\n***c=");
        assert!(hide("postgresql://app:tapir-9876543210@db", ""));
        assert_eq!(masked("postgresql://app:tapir-987654…"), "postgresql://app:***…");
    }

    #[test]
    fn masking_leaves_what_checks_read() {
        assert!(!hide("pw", "") && !hide("quorum", "exits: no quorum") && !hide("match", ""));
        assert!(hide("starve", ""));
        let mut value = json!({ "kind": "starve", "output": ["AUTH starve"] });
        mask_json(&mut value);
        assert_eq!(value, json!({ "kind": "starve", "output": ["AUTH ***"] }));
    }
}
