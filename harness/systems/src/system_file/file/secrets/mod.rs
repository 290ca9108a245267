//! Values of `with` that name the source of a secret. Only a run sees the secret itself.

pub mod sealed;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::{Path, PathBuf};

use anyhow::{Context, bail, ensure};
use faultline_base::bounded_file::read_bytes;
use faultline_base::sanitize::secrets::{
    self, BYTES_MAX, MASK, MASKED_NUMBER, Pattern, SET_PREFIX, literals, without_literals,
};
use faultline_spec::workload::{SystemSection, Workload};
use serde::Deserialize;
use serde_json::Value;

use super::SystemFile;

/// The largest file with secrets.
const FILE_MIB_MAX: u64 = 1;
const SHAPE: &str = "a secret is `{ secret_env: NAME }`, `{ secret_env: NAME, env_file: PATH }` or \
    `{ secret_file: PATH }`, where NAME has letters, digits and `_`";

/// Where a secret comes from. Paths are relative to the system file.
#[derive(Clone, Debug, Deserialize, PartialEq, Eq, PartialOrd, Ord)]
#[serde(untagged, deny_unknown_fields)]
pub enum Secret {
    Variable {
        secret_env: String,
        env_file: Option<PathBuf>,
        /// Whether templates get a number, as they do for `--set system.with.token=5000`.
        #[serde(default)]
        number: bool,
    },
    File {
        secret_file: PathBuf,
    },
}

impl Secret {
    /// Returns the secrets that a workload needs, also without a system file.
    pub fn all(system: &SystemSection) -> BTreeSet<Self> {
        SystemFile::of(system)
            .map_or_else(|| Self::of_settings(system).collect(), |file| file.secrets(system))
    }

    /// Reads the secrets and masks them from now on, with the literals that look like one. Returns
    /// the secrets that cannot be masked.
    pub fn hide_all(workload: &Workload) -> anyhow::Result<Vec<Self>> {
        let file = SystemFile::of(&workload.system);
        let text = format!("{}\n{}", file.map_or("", |file| &file.text), workload.text);
        let configuration = without_literals(&text);
        let hide = |value: &str| secrets::hide(value, &configuration);
        let hide_literals = |text: &str| {
            let values = literals(text).into_iter().map(|range| &text[range]);
            for value in values {
                let is_expression = file.is_some_and(|file| file.is_kept_expression(value));
                if !is_expression {
                    hide(value);
                }
            }
        };
        hide_literals(&text);

        let mut visible = Vec::new();
        let directory = file.map(|file| file.directory.clone()).unwrap_or_default();
        for secret in Self::all(&workload.system) {
            let value = secret.read(&directory)?.unwrap_or_default();
            secrets::declare(&value);
            hide_literals(&value); // Such as the password of a URL.
            if !value.is_empty() && !hide(&value) {
                visible.push(secret);
            }
        }
        Ok(visible)
    }

    /// Returns the name of its environment variable.
    pub fn variable(&self) -> Option<&str> {
        let Self::Variable { secret_env, .. } = self else { return None };
        Some(secret_env)
    }

    /// Returns the file in which it may be.
    pub fn file(&self) -> Option<&Path> {
        match self {
            Self::Variable { env_file, .. } => env_file.as_deref(),
            Self::File { secret_file } => Some(secret_file),
        }
    }

    /// Returns the variable that can supply it. None if it is in a file of its own, or if one of
    /// `all` has the same variable in another file.
    pub fn unique_variable(&self, all: &BTreeSet<Self>) -> Option<&str> {
        let is_rival = |other: &Self| other != self && other.variable() == self.variable();
        let is_ambiguous = self.file().is_some() && all.iter().any(is_rival);
        if is_ambiguous { None } else { self.variable() }
    }

    /// Returns its value. A binary or long file has none: nodes can only read it themselves.
    pub fn read(&self, directory: &Path) -> anyhow::Result<Option<String>> {
        let file = self.file().map(|file| directory.join(file));
        let value = match self.variable() {
            Some(name) => read_variable(name, file.as_deref(), directory).map(Some),
            None => read_file(&file.unwrap_or_default()),
        };
        value.with_context(|| format!("cannot read the secret {self}"))
    }

    /// Finds malformed references in a value of `with`.
    pub(crate) fn check(value: &Value) -> Result<(), String> {
        let is_valid =
            references(&mut value.clone()).iter().all(|reference| Self::parse(reference).is_some());
        if is_valid { Ok(()) } else { Err(SHAPE.into()) }
    }

    /// Keeps the secrets that a part of a file refers to out of all output from now on.
    pub(crate) fn declare_in(value: Value, directory: &Path) {
        secrets_in([value].into_iter()).iter().for_each(|secret| secret.declare(directory));
    }

    fn declare(&self, directory: &Path) {
        if let Ok(Some(value)) = self.read(directory) {
            secrets::declare(&value);
        }
    }

    /// Returns the secrets that stand for values of `--set`.
    fn of_settings(system: &SystemSection) -> impl Iterator<Item = Self> {
        system.set_secrets.iter().map(|name| Self::Variable {
            secret_env: name.clone(),
            env_file: None,
            number: false,
        })
    }

    fn parse(reference: &Value) -> Option<Self> {
        let is_name = |name: &str| {
            name.starts_with(|c: char| !c.is_ascii_digit())
                && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
        };
        Self::deserialize(reference).ok().filter(|secret| secret.variable().is_none_or(is_name))
    }
}

impl fmt::Display for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Variable { secret_env, .. } => f.write_str(secret_env),
            Self::File { secret_file } => write!(f, "{}", secret_file.display()),
        }
    }
}

impl SystemFile {
    /// Returns the secrets that the nodes of a workload need.
    pub fn secrets(&self, system: &SystemSection) -> BTreeSet<Secret> {
        let names = system.node_names();
        let versions = names.iter().map(|node| system.version_of(node));
        let versions = versions.chain([system.next_version()]);
        let mut all = secrets_in(
            versions.flat_map(|version| self.written_values(&system.with, version).into_values()),
        );
        all.extend(Secret::of_settings(system));
        all
    }

    /// Keeps the secrets of a workload out of all output from now on. One that cannot be read is
    /// skipped here, and reported by the run.
    pub(crate) fn declare_secrets(&self, system: &SystemSection) {
        self.secrets(system).iter().for_each(|secret| secret.declare(&self.directory));
    }

    /// Replaces the secrets of `with` in a word of a `test` by references, such as
    /// `{{ with.password }}`. The command can then be stored, and repeated with another value.
    pub fn with_references(&self, system: &SystemSection, word: &str) -> String {
        // A test has the values of the first node that serves.
        let serving = system.layout().serving();
        let version = serving.first().and_then(|node| system.version_of(node));
        let values = Value::from_iter(self.written_values(&system.with, version));
        let mut found = Vec::new();
        for (name, leaf) in leaves("with", &values) {
            if let Some(secret) = Secret::parse(leaf)
                && let Ok(Some(value)) = secret.read(&self.directory)
            {
                found.push((name, value));
            }
        }

        let configuration = without_literals(&self.text);
        found
            .retain(|(_, value)| Pattern::whole(value).is_some() && !configuration.contains(value));
        // Replace the longest first, because one secret may contain another.
        found.sort_by_key(|(_, value)| std::cmp::Reverse(value.len()));
        replace_by_references(word, &found)
    }

    /// Returns the files with secrets, also with those that the workload does not use.
    pub(crate) fn secret_files(&self, system: &SystemSection) -> Vec<PathBuf> {
        let all = self.versions.values().chain([&self.with, &system.with]);
        let secrets = secrets_in(all.flat_map(|values| values.values().cloned()));
        secrets.iter().filter_map(|secret| Some(secret.file()?.into())).collect()
    }

    /// Returns the values of `with` for a version, with a mask in place of each secret.
    pub(crate) fn values(
        &self,
        chosen: &BTreeMap<String, Value>,
        version: Option<&str>,
    ) -> BTreeMap<String, Value> {
        let mut values = self.written_values(chosen, version);
        for secret in values.values_mut().flat_map(references) {
            *secret = if secret["number"] == true { MASKED_NUMBER.into() } else { MASK.into() };
        }
        values
    }

    /// Returns the values of `with` for a version, with each secret read from its source.
    pub(crate) fn revealed_values(
        &self,
        system: &SystemSection,
        version: Option<&str>,
    ) -> anyhow::Result<BTreeMap<String, Value>> {
        let mut values = self.written_values(&system.with, version);
        for value in values.values_mut().flat_map(references) {
            let text = Secret::parse(value).context(SHAPE)?.read(&self.directory)?;
            let is_number = value["number"] == true;
            let number = text.as_ref().and_then(|text| text.parse().ok());
            *value = match number {
                Some(number) if is_number => Value::Number(number),
                _ => text.into(),
            };
        }
        Ok(values)
    }
}

/// Undoes [`SystemFile::with_references`]. The rest of the word is no template.
pub(crate) fn fill_in_references(word: &str, with: &Value) -> String {
    let mut word = word.to_string();
    for (name, value) in leaves("with", with) {
        let text = value.as_str().map_or_else(|| value.to_string(), String::from);
        word = word.replace(&reference_to(&name), &text);
    }
    word
}

/// Lists the secrets and the plain values within a value, with names such as `with.db.password`.
fn leaves<'a>(name: &str, value: &'a Value) -> Vec<(String, &'a Value)> {
    let inner: Vec<(String, &Value)> = match value {
        Value::Object(fields) if !is_reference(value) => {
            fields.iter().map(|(key, item)| (format!("{name}.{key}"), item)).collect()
        }
        Value::Array(items) => (0..).map(|index| format!("{name}[{index}]")).zip(items).collect(),
        _ => return vec![(name.into(), value)],
    };
    inner.into_iter().flat_map(|(name, item)| leaves(&name, item)).collect()
}

/// Replaces each secret, given as name and value, with a reference. Later secrets are searched only
/// between the references, so that no reference is rewritten.
fn replace_by_references(text: &str, secrets: &[(String, String)]) -> String {
    let Some(((name, value), others)) = secrets.split_first() else { return text.into() };
    let parts = text.split(value.as_str()).map(|part| replace_by_references(part, others));
    Vec::from_iter(parts).join(&reference_to(name))
}

fn reference_to(name: &str) -> String {
    format!("{{{{ {name} }}}}")
}

pub(crate) fn secrets_in(values: impl Iterator<Item = Value>) -> BTreeSet<Secret> {
    references(&mut values.collect())
        .iter()
        .filter_map(|reference| Secret::parse(reference))
        .collect()
}

/// Returns the mappings within a value that stand for a secret.
fn references(value: &mut Value) -> Vec<&mut Value> {
    if is_reference(value) {
        return vec![value];
    }
    match value {
        Value::Array(items) => items.iter_mut().flat_map(references).collect(),
        Value::Object(fields) => fields.values_mut().flat_map(references).collect(),
        _ => Vec::new(),
    }
}

fn is_reference(value: &Value) -> bool {
    ["secret_env", "secret_file"].iter().any(|key| value.get(key).is_some())
}

fn read_file(file: &Path) -> anyhow::Result<Option<String>> {
    let text = checker::encoding::decode_to_string(&read_bytes(file, FILE_MIB_MAX)?).ok();
    let text = text.filter(|text| text.len() <= BYTES_MAX);
    Ok(text.map(|text| text.trim_end_matches(['\r', '\n']).into()))
}

/// Reads a variable from the environment, or else from `env_file`.
fn read_variable(name: &str, env_file: Option<&Path>, directory: &Path) -> anyhow::Result<String> {
    let set = secrets::variable(name);
    let value = match (set, env_file) {
        (None, Some(file)) => {
            let advice = || format!("set this environment variable, or fix {}", file.display());
            faultline_compose::env_file_value(name, file, directory).with_context(advice)?
        }
        (None, None) if name.starts_with(SET_PREFIX) => bail!(
            "it stands for a value of `--set`, which workloads do not store; run \
             `export {name}=VALUE` with that value, and repeat this command"
        ),
        (set, _) => set.context("set this environment variable")?,
    };
    ensure!(value.len() <= BYTES_MAX, "it is longer than {BYTES_MAX} bytes");
    Ok(value)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn env_file_is_read_as_compose_reads_it() {
        let place = tempfile::tempdir().unwrap();
        let text = "\u{feff}A=a#1 # note\r\nexport B = 'b $1'\nC=old\nC=\"c\\n$$\"\n\
            D=$A${TOKEN_9}\nE=e$UNSET_9\n#F=f";
        let file = place.path().join("db.env");
        std::fs::write(&file, text).unwrap();
        std::fs::write(place.path().join(".env"), "TOKEN_9=t\nF=other").unwrap();
        let read = |name| read_variable(name, Some(&file), place.path()).ok();
        let expected = [Some("a#1"), Some("b $1"), Some("c\n$"), Some("a#1t"), None, None];
        let values = ["A", "B", "C", "D", "E", "F"].map(read);
        assert_eq!(values.each_ref().map(Option::as_deref), expected);
        std::fs::write(&file, "A=ab${9x}yz").unwrap();
        let error = format!("{:#}", read_variable("A", Some(&file), place.path()).unwrap_err());
        assert!(error.contains("line 1") && !error.contains("9x"), "{error}");
    }

    #[test]
    fn variable_of_two_env_files_supplies_neither() {
        let secret = |name, file| Secret::parse(&json!({ "secret_env": name, "env_file": file }));
        let all = [secret("A", "1.env"), secret("A", "2.env"), secret("B", "1.env")];
        let all: BTreeSet<_> = all.into_iter().flatten().collect();
        let variables: Vec<_> = all.iter().map(|it| it.unique_variable(&all)).collect();
        assert_eq!(variables, [None, None, Some("B")]);
    }

    #[test]
    fn secrets_in_a_command_become_references_and_are_filled_in_again() {
        let with = json!({ "url": "db://a:with@h", "db": { "pw": "with" } });
        let secrets = [("with.url", "db://a:with@h"), ("with.db.pw", "with")];
        let word = "db://a:with@h {with} {{ a }}";
        let stored = replace_by_references(word, &secrets.map(|(a, b)| (a.into(), b.into())));
        assert_eq!(stored, "{{ with.url }} {{{ with.db.pw }}} {{ a }}");
        assert_eq!(fill_in_references(&stored, &with), word);
    }

    #[test]
    fn malformed_reference_is_an_error() {
        assert_eq!(Secret::check(&json!([{ "secret_env": "A_1" }, { "secret": 1 }])), Ok(()));
        for wrong in [json!({ "secret_env": "a b" }), json!({ "secret_file": "a", "file": "b" })] {
            assert!(Secret::check(&wrong).is_err(), "{wrong}");
        }
    }
}
