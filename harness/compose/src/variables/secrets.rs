//! Keeps secret variables out of the system file. Their values are replaced by placeholders when
//! they are read, which become `{{ with.NAME }}` in the output.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use faultline_base::sanitize::secrets::{literals, looks_secret};

use super::name::name_at;

/// The ends of a placeholder. Unicode reserves them for internal use.
const OPEN: char = '\u{fdd0}';
const CLOSE: char = '\u{fdd1}';

/// The shortest secret under a name such as `ROUTING_KEY` or `REQUIRE_AUTH`. A shorter value is a
/// setting.
const KEY_BYTES_MIN: usize = 12;

#[derive(Default)]
pub(crate) struct Secrets {
    is_disabled: bool,
    /// The variables that are secret by their use, whatever their name.
    declared: RefCell<BTreeSet<String>>,
    /// The sources, by their key in `with`.
    sources: RefCell<BTreeMap<String, Source>>,
}

/// Where a run reads a secret.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Source {
    pub(crate) variable: String,
    pub(crate) env_file: Option<PathBuf>,
    pub(super) value: String,
}

impl Secrets {
    /// Hides nothing, for a run that needs the values.
    pub(super) fn disabled() -> Self {
        Self { is_disabled: true, ..Self::default() }
    }

    pub(crate) fn declare(&self, variable: &str) {
        self.declared.borrow_mut().insert(variable.into());
    }

    /// Declares `X` secret after `PASSWORD=$X`, given before its interpolation.
    pub(super) fn note_assignment(&self, key: &str, value: &str) {
        let reference = value.trim_start_matches([' ', '"']).strip_prefix('$');
        if let Some(reference) = reference
            && looks_secret(key, value)
        {
            self.declare(name_at(reference.trim_start_matches('{')));
        }
    }

    /// Declares `X` secret after `--password $X` or `db://user:$X@host`.
    pub(super) fn note_uses(&self, text: &str) {
        // `literals` skips references, so they are disguised as values.
        let mark = OPEN.to_string();
        let text = text.replace("$$", "").replace("${", &mark).replace('$', &mark);
        for range in literals(&text) {
            if let Some(reference) = text[range].strip_prefix(OPEN) {
                self.declare(name_at(reference));
            }
        }
    }

    /// Returns a placeholder if the variable is secret, and otherwise its value.
    pub(super) fn hide(&self, name: &str, value: String, env_file: Option<&Path>) -> String {
        // Such a name is too common to mask wherever it occurs, but a reference does no harm.
        let may_be_key = ["_KEY", "_AUTH"].iter().any(|end| name.ends_with(end))
            && value.len() >= KEY_BYTES_MIN
            && !value.starts_with(['/', '.']);
        let is_declared = may_be_key || self.declared.borrow().contains(name);
        // Under the name "secret" only the value is tested: a switch such as `true` is no secret.
        let is_declared_secret =
            is_declared && looks_secret("secret", &value) && !value.contains(OPEN);
        let is_secret = is_declared_secret || has_literal(name, &value);
        if self.is_disabled || !is_secret {
            return value;
        }

        let source = Source { variable: name.into(), env_file: env_file.map(PathBuf::from), value };
        let mut key = identifier(name);
        let mut sources = self.sources.borrow_mut();
        // Env files may give one name several values, and each needs its own key.
        while sources.get(&key).is_some_and(|other| *other != source) {
            key.push('_');
        }
        sources.insert(key.clone(), source);
        placeholder(&key)
    }

    /// Returns the sources of the placeholders in these texts.
    pub(crate) fn used_in<'t>(
        &self,
        texts: impl Iterator<Item = &'t String>,
    ) -> BTreeMap<String, Source> {
        let sources = self.sources.borrow();
        texts
            .flat_map(|text| keys_in(text))
            .filter_map(|key| Some((key.into(), sources.get(key)?.clone())))
            .collect()
    }
}

/// Whether a value seems to be or to contain a password that is no placeholder.
pub(crate) fn has_literal(name: &str, value: &str) -> bool {
    let is_literal = |text: &str| !text.contains(OPEN);
    let stem = name.trim_end_matches(|c: char| c.is_ascii_digit() || c == '_');
    let stem = if name == "REDISCLI_AUTH" { "password" } else { stem };
    let is_password = name != "PWD" && looks_secret(stem, value) && is_literal(value);
    is_password || literals(value).into_iter().any(|range| is_literal(&value[range]))
}

/// Returns the key of the placeholder with which a text begins, and the placeholder's length.
pub(crate) fn placeholder_at(text: &str) -> Option<(&str, usize)> {
    let inner = text.strip_prefix(OPEN)?;
    let key = name_at(inner);
    let rest = inner[key.len()..].strip_prefix(CLOSE)?;
    Some((key, text.len() - rest.len()))
}

pub(super) fn placeholder(key: &str) -> String {
    format!("{OPEN}{key}{CLOSE}")
}

fn keys_in(text: &str) -> impl Iterator<Item = &str> {
    let placeholders =
        text.match_indices(OPEN).filter_map(|(start, _)| placeholder_at(&text[start..]));
    placeholders.map(|(key, _)| key)
}

/// Returns a key of `with` that templates can name.
pub(crate) fn identifier(name: &str) -> String {
    let prefix = if name.starts_with(|c: char| c.is_ascii_digit()) { "_" } else { "" };
    prefix.to_string() + &name.replace(|c: char| !c.is_ascii_alphanumeric(), "_")
}
