//! Map files, which say what the records of a history mean (`--map`).

use std::collections::BTreeMap;
use std::fmt;
use std::path::Path;

use checker::Settings;
use checker::history::mapping::{Key, Mapping, Rules};
use checker::import::mapping::Draft;
use checker::verdict::Verdict;
use serde::de::{Error, MapAccess, Visitor};
use serde::{Deserialize, Deserializer};
use serde_json::Value;

use crate::template::{hint, term};
use crate::{objects, yaml};

/// The keys that are no expressions.
const SETTINGS: [&str; 5] = ["records", "unit", "ignore", "fields", "operations"];

/// Loads a map file. An error names the file, and the position if there is one.
pub fn load(path: &Path) -> Result<Mapping, String> {
    parse(path, &yaml::read(path, "map file").map_err(|error| error.to_string())?)
}

/// Drafts a map for a history. If the history has a verdict without a map, the draft gives the same
/// one, or is marked as unfinished.
pub fn draft(history: &Path, settings: &Settings) -> Result<String, String> {
    let draft = Draft::of(history, &settings.input_limits, &checker::analysis::is_model_field);
    let mut draft = draft.map_err(|error| error.to_string())?;
    let verdict = |settings: &Settings| {
        objects::analyze(history, settings).ok().map(|it| it.judgement.verdict)
    };
    // A pipe cannot be read again.
    if history.is_file()
        && let Ok(mapping) = parse(history, &draft.to_string())
        && let Some(expected @ (Verdict::Valid | Verdict::Invalid)) = verdict(settings)
    {
        let mut mapped = settings.clone();
        mapped.fields = mapping.into();
        if verdict(&mapped) != Some(expected) {
            draft.ask("`check` gives another verdict without this map. Compare how it reads the lines with and without it".into());
        }
    }
    Ok(draft.to_string())
}

fn parse(path: &Path, text: &str) -> Result<Mapping, String> {
    let (file, _): (Section, _) = yaml::parse(path, text).map_err(|error| error.to_string())?;
    file.mapping().map_err(|reason| format!("{}: {reason}", path.display()))
}

/// The whole file, or the rules of one operation.
#[derive(Default)]
struct Section {
    rules: Vec<(Key, Source)>,
    fields: BTreeMap<String, Source>,
    records: Option<String>,
    unit: Option<Unit>,
    ignore: Vec<Value>,
    operations: BTreeMap<String, Self>,
    /// The open questions of a draft.
    unknown: Option<Value>,
}

/// A unit of time. Its discriminant is its length in nanoseconds.
#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Unit {
    Ns = 1,
    Us = 1_000,
    Ms = 1_000_000,
    S = 1_000_000_000,
}

/// A well-formed expression.
struct Source(String);

impl Section {
    fn mapping(&self) -> Result<Mapping, String> {
        if let Some(questions) = &self.unknown {
            let questions = questions.as_array().into_iter().flatten().map(expression);
            let list = String::from_iter(questions.map(|options| format!("\n  - {options}")));
            return Err(format!(
                "this draft is unfinished: answer what is under `undecided`, then delete that section{list}"
            ));
        }

        let mut mapping = Mapping::default();
        mapping.unit = self.unit.map(|unit| unit as u64);
        if let Some(records) = &self.records {
            mapping.records =
                term::whole_path(records).ok_or("`records` must be a path, such as `run.ops`")?;
        }
        mapping.ignored = self.ignore.iter().map(field_name).collect();
        mapping.rules = self.added_to(Rules::default(), &mut mapping)?;
        for (name, section) in &self.operations {
            let rules = section
                .check_is_local()
                .and_then(|()| section.added_to(mapping.rules.inherit(), &mut mapping));
            let rules = rules.map_err(|reason| format!("operation `{name}`: {reason}"))?;
            mapping.operations.push((name.clone(), rules));
        }
        Ok(mapping)
    }

    /// Compiles the expressions of this section into `mapping`, and returns `rules` with them.
    fn added_to(&self, mut rules: Rules, mapping: &mut Mapping) -> Result<Rules, String> {
        for (key, Source(source)) in &self.rules {
            rules.set(*key, term::compile(source, mapping)?);
        }
        for (name, Source(source)) in &self.fields {
            rules.fields.insert(name.clone(), term::compile(source, mapping)?);
        }
        match problem(&rules) {
            Some(reason) => Err(reason.into()),
            None => Ok(rules),
        }
    }

    /// Rejects the keys that apply before the operation of a record is known.
    fn check_is_local(&self) -> Result<(), String> {
        let is_global = |key| matches!(key, Key::Where | Key::Invocation | Key::Id | Key::Client);
        let rules = self.rules.iter().map(|(key, _)| (key.name(), is_global(*key)));
        let mut keys = rules.chain([
            ("records", self.records.is_some()),
            ("unit", self.unit.is_some()),
            ("ignore", !self.ignore.is_empty()),
            ("operations", !self.operations.is_empty()),
            ("undecided", self.unknown.is_some()),
        ]);
        match keys.find(|(_, is_misplaced)| *is_misplaced) {
            Some((key, _)) => Err(format!("`{key}` belongs at the top level")),
            None => Ok(()),
        }
    }
}

/// Accepts a field as messages name it, or as an expression: `meta.0`, `meta[0]`.
fn field_name(field: &Value) -> String {
    let text = expression(field);
    term::whole_path(&text).filter(|path| !path.is_empty()).map_or(text, |path| path.join("."))
}

/// Says which rule is missing, or would have no effect.
fn problem(rules: &Rules) -> Option<&'static str> {
    let any = |keys: &[Key]| keys.iter().any(|key| rules.has(*key));
    if !rules.has(Key::Op) {
        return Some("`op` is missing");
    }

    // Each operation has two records.
    if rules.has(Key::Invocation) {
        if any(&[Key::Start, Key::End, Key::Duration]) {
            return Some(
                "with `invocation`, each record has one `time`, and no `start`, `end` or \
                 `duration`",
            );
        }
        if !any(&[Key::Id, Key::Client]) {
            return Some("`invocation` needs `id` or `client`");
        }
        return None;
    }

    // Each operation has one record.
    if any(&[Key::Id, Key::Time]) {
        return Some("`id` and `time` need `invocation`");
    }
    if !rules.has(Key::Start) || !any(&[Key::End, Key::Duration]) {
        return Some(
            "give `start` with `end` or `duration`, or `invocation` if an operation has two records",
        );
    }
    None
}

impl<'de> Deserialize<'de> for Section {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(Self::default())
    }
}

impl<'de> Visitor<'de> for Section {
    type Value = Self;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("keys with expressions, such as `op: request.verb`")
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut map: A) -> Result<Self, A::Error> {
        while let Some(name) = map.next_key::<String>()? {
            match (name.as_str(), name.parse()) {
                (_, Ok(key)) => self.rules.push((key, map.next_value()?)),
                ("records", _) => self.records = Some(map.next_value()?),
                ("unit", _) => self.unit = Some(map.next_value()?),
                ("ignore", _) => self.ignore = map.next_value()?,
                ("fields", _) => self.fields = map.next_value()?,
                ("operations", _) => self.operations = map.next_value()?,
                ("undecided", _) => self.unknown = Some(map.next_value()?),
                _ => {
                    let names = [Key::NAMES, &SETTINGS].concat();
                    let all = names.join(", ");
                    let hint = hint(&name, &names);
                    return Err(A::Error::custom(format!(
                        "`{name}` is none of the keys {all}{hint}"
                    )));
                }
            }
        }
        Ok(self)
    }
}

impl<'de> Deserialize<'de> for Source {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let source = expression(&Value::deserialize(deserializer)?);
        // Compile it once just to validate it: only here does an error get its position.
        term::compile(&source, &mut Mapping::default()).map_err(D::Error::custom)?;
        Ok(Self(source))
    }
}

/// Joins a list or a map of expressions to one, so that `[old, new]` needs no quotes.
fn expression(value: &Value) -> String {
    let entry =
        |(name, value): (&String, _)| format!("{}: {}", Value::from(&**name), expression(value));
    match value {
        Value::Null => "none".into(),
        Value::String(source) => source.clone(),
        Value::Array(all) => {
            format!("[{}]", all.iter().map(expression).collect::<Vec<_>>().join(", "))
        }
        Value::Object(all) => {
            format!("{{ {} }}", all.iter().map(entry).collect::<Vec<_>>().join(", "))
        }
        constant => constant.to_string(),
    }
}

#[cfg(test)]
mod tests;
