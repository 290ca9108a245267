//! The declared secrets, which nothing that this process prints or stores may contain.
//!
//! `console` and `output_file` pass all text through [`for_output`]. That includes Faultline's own
//! words, paths and numbers, which programs read back. So this applies only to a whole value that
//! cannot occur there by chance. Short values and parts are masked where foreign text enters.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::{LazyLock, PoisonError, RwLock};

use regex::{Captures, Regex};
use serde::de::IgnoredAny;
use serde_json::{Deserializer, Value};

use super::{MASK, Pattern, is_distinctive, is_name, literals, without_literals};

static DECLARED: RwLock<Declared> =
    RwLock::new(Declared { patterns: BTreeMap::new(), public: BTreeSet::new() });

static JSON_STRING: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r#""(?:[^"\\]|\\.)*""#).expect("it is well-formed"));

struct Declared {
    /// The pattern of each secret, by its value.
    patterns: BTreeMap<String, Pattern>,
    /// The texts of [`publish`].
    public: BTreeSet<String>,
}

/// Keeps a value out of all output from now on, and the password in it if it is a URL.
pub fn declare(value: &str) {
    let Declared { patterns, public } =
        &mut *DECLARED.write().unwrap_or_else(PoisonError::into_inner);
    if !is_distinctive(value) || patterns.contains_key(value) {
        return;
    }
    let passwords = literals(value).into_iter().map(|range| &value[range]);
    for value in passwords.chain([value]) {
        if is_distinctive(value) && !public.iter().any(|text| is_public_in(text, value)) {
            patterns.extend(Pattern::whole(value).map(|pattern| (value.into(), pattern)));
        }
    }
}

/// Notes a system file or a path, which runs show anyway. A password such as `clickhouse` also
/// names a program and a directory, and masking those would break a replay.
pub fn publish(text: &str) {
    let Declared { patterns, public } =
        &mut *DECLARED.write().unwrap_or_else(PoisonError::into_inner);
    if public.insert(text.into()) {
        patterns.retain(|value, _| !is_public_in(text, value));
    }
}

/// Returns the values that are masked.
pub fn declared() -> BTreeSet<String> {
    DECLARED.read().unwrap_or_else(PoisonError::into_inner).patterns.keys().cloned().collect()
}

/// Whether a text contains a declared secret, in any encoding.
pub fn has_declared(text: &str) -> bool {
    let declared = DECLARED.read().unwrap_or_else(PoisonError::into_inner);
    declared.patterns.values().any(|pattern| pattern.is_in(text.as_bytes()))
}

/// Masks the declared secrets in a text. JSON keeps its structure, its names and its paths.
pub fn for_output(text: &str) -> Cow<'_, str> {
    if !has_declared(text) {
        return text.into();
    }
    if !is_json(text) {
        return without_declared(text).into();
    }
    JSON_STRING.replace_all(text, |found: &Captures<'_>| {
        let string: String = serde_json::from_str(&found[0]).unwrap_or_default();
        let stays = !has_declared(&string) || is_name(&string) || Path::new(&string).exists();
        if stays { found[0].into() } else { Value::from(without_declared(&string)).to_string() }
    })
}

fn without_declared(text: &str) -> String {
    let declared = DECLARED.read().unwrap_or_else(PoisonError::into_inner);
    // One may contain another.
    let mut longest_first = Vec::from_iter(&declared.patterns);
    longest_first.sort_by_key(|(value, _)| std::cmp::Reverse(value.len()));
    let mut bytes = text.as_bytes().to_vec();
    for (_, pattern) in longest_first {
        bytes = pattern.replace(&bytes, MASK);
    }
    String::from_utf8_lossy(&bytes).into_owned()
}

/// Whether a text is one JSON object, or several.
fn is_json(text: &str) -> bool {
    let mut objects = Deserializer::from_str(text).into_iter::<IgnoredAny>();
    text.starts_with('{') && objects.all(|object| object.is_ok())
}

/// Whether a text contains a value other than as a password.
fn is_public_in(text: &str, value: &str) -> bool {
    text.contains(value) && without_literals(text).contains(value)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn json_keeps_its_structure_names_and_numbers() {
        for value in [r#"","Lemur":"x"#, "8675309000", "lemur-checks", "Yak1"] {
            declare(value);
        }
        let json = r#"{"a":"","Lemur":"x","n":8675309000,"lemur-checks":"Yak1","b":"X"}"#;
        let with = |text: &str| json.replace('X', text);
        assert_eq!(for_output(&with(r#"-p \",\"Lemur\":\"x 8675309000"#)), with("-p *** ***"));
        assert_eq!(for_output("<b>&quot;,&quot;Lemur&quot;:&quot;x</b>"), "<b>***</b>");
    }

    #[test]
    fn word_of_the_system_file_stays_unless_it_is_a_password_there() {
        declare("wombat-server");
        publish("program: wombat-server\npassword: Wombat-2718281");
        declare("wombat-server");
        declare("db://app:Wombat-2718281@n1");
        assert_eq!(for_output("wombat-server Wombat-2718281"), "wombat-server ***");
    }
}
