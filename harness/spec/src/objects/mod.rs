//! Objects that the user describes in a file (`docs/objects.md`): the state, the operations, what
//! each may return, and how it changes the state.
//!
//! Clients generate their operations from the file, and the checker validates what they saw against
//! it. All expressions are compiled when the file is read, and a limit ends those that do too much.

mod argument;
mod bindings;
mod form;
mod guesses;
mod names;
mod rising;
mod rules;

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use checker::analysis::{Analysis, Settings};
use checker::specification::{Call, CustomObject, ObjectConsistency, Specification};
use faultline_base::random::stream;
use faultline_base::sanitize::shortened;
use serde_json::Value;

use self::argument::Argument;
pub use self::argument::ArgumentSource;
pub use self::form::ObjectForm;
use self::guesses::guesses;
pub use self::names::{LastingName, lasting};
use self::rules::Rules;
use crate::template::plain;
use crate::yaml::{self, Diagnostic, Diagnostics, Segment, in_line};

/// The copy in the directory of a run.
pub const COPY: &str = "object.yaml";
/// The largest state, in bytes.
const STATE_BYTES_MAX: usize = 256 * 1024;
/// The most lists and mappings around a value of a state. All that reads a state is recursive.
const STATE_DEPTH_MAX: usize = 256;
/// How many operations are tried when a file is read.
const TRIED: usize = 200;

/// An object file, which defines a custom object.
#[derive(Clone, Debug)]
pub struct ObjectFile {
    pub name: &'static str,
    /// The text of the file, with the name in it.
    pub text: String,
    /// The state in which every object begins.
    state: Value,
    consistency: ObjectConsistency,
    operations: BTreeMap<&'static str, Rules>,
}

impl ObjectFile {
    /// Loads a file.
    pub fn load(path: &Path) -> Result<Self, Diagnostics> {
        Self::parse(path, &yaml::read(path, "object file")?)
    }

    /// Loads a file from which clients generate their operations.
    pub fn load_for_clients(path: &Path) -> Result<Self, Diagnostics> {
        Self::parse_and_try(path, &yaml::read(path, "object file")?, |_| true)
    }

    /// Parses the text of a file. `path` is used in messages, and names the object if the text does
    /// not.
    pub fn parse(path: &Path, text: &str) -> Result<Self, Diagnostics> {
        Self::parse_and_try(path, text, |rules| !rules.lacks_argument())
    }

    /// Parses a file, and tries some of its operations.
    fn parse_and_try(
        path: &Path,
        text: &str,
        is_tried: fn(&Rules) -> bool,
    ) -> Result<Self, Diagnostics> {
        let (form, map): (ObjectForm, _) = yaml::parse(path, text)?;
        let stem = path.file_stem().unwrap_or_default().to_string_lossy().into_owned();
        let has_name = !form.name.is_empty();
        let name = if has_name { form.name.clone() } else { stem };
        let wrong = |problems| Diagnostics::new(path, text, problems);
        let operations = form.rules(&map).map_err(wrong)?;

        let text = if has_name { text.to_string() } else { text_with_name(&name, text) };
        let state = plain(form.state.clone());
        let consistency = form.consistency.into();
        let file = Self { name: lasting(&name), text, state, consistency, operations };
        match file.first_error(is_tried) {
            None => Ok(file),
            Some((operation, message)) => {
                let at = [Segment::Key("operations".into()), Segment::Key(operation.into())];
                let place = Some(map.at(&at).place);
                Err(wrong(vec![Diagnostic { place, message }]))
            }
        }
    }

    /// Executes random operations, and returns the first whose rules fail, with the error.
    fn first_error(&self, is_tried: fn(&Rules) -> bool) -> Option<(&'static str, String)> {
        let mut random = stream(0, "objects");
        let mut state = self.state.clone();
        let mut number = 0;
        let names: Vec<_> = self.operations().filter(|f| is_tried(&self.operations[f])).collect();
        for place in 0..TRIED.max(names.len()) {
            // Try each operation once, and then random ones.
            let f = names.get(place).or_else(|| random.pick(&names))?;
            let mut unique = || {
                number += 1;
                number
            };
            let argument = self.generate(f, &mut ArgumentSource::new(&mut random, &mut unique, 0));
            let call = Call::new(f, &argument, None);
            match self.try_out(&state, &call) {
                Err(message) => return Some((f, message)),
                Ok(next) => state = next.into_iter().next().unwrap_or(state),
            }
        }
        None
    }

    /// Returns states that may follow an operation that was generated.
    fn try_out(&self, state: &Value, call: &Call<'_>) -> Result<Vec<Value>, String> {
        let next = self.execute(call, |rules| rules.step(state, call)).map_err(|message| {
            if self.operations[call.f].lacks_argument() {
                format!("{message}; set `argument` to define what clients generate")
            } else {
                message
            }
        })?;
        // Without a result, the next state would have unknown parts.
        Ok(if self.is_open_ended(call.f) { Vec::new() } else { next })
    }

    /// Returns the states that the rules of an operation lead to, if they are within the limits.
    fn execute(
        &self,
        call: &Call<'_>,
        step: impl FnOnce(&Rules) -> Result<Vec<Value>, String>,
    ) -> Result<Vec<Value>, String> {
        let name = self.name;
        let rules = self.operations.get(call.f);
        let rules = rules.ok_or_else(|| format!("{name} has no operation `{}`", call.f))?;
        let next = step(rules).map_err(|reason| format!("`{}` of {name}: {reason}", call.f))?;
        if next.iter().any(|state| bytes(state) > STATE_BYTES_MAX) {
            return Err(format!("the state of {name} has more than {STATE_BYTES_MAX} bytes"));
        }
        if next.iter().any(|state| depth(state) > STATE_DEPTH_MAX) {
            return Err(format!("the state of {name} has more than {STATE_DEPTH_MAX} levels"));
        }
        Ok(next)
    }

    /// Returns the names of all operations.
    pub fn operations(&self) -> impl Iterator<Item = &'static str> {
        self.operations.keys().copied()
    }

    /// Returns the operations that reveal part of the state and need no argument, each with whether
    /// it also changes the state. If any of them is a pure read, only pure reads are returned.
    pub fn readers(&self) -> impl Iterator<Item = (&'static str, bool)> {
        let shows = |rules: &Rules| rules.argument.is_none() && rules.checks_result();
        let reads = |rules: &Rules| rules.changes.is_empty();
        let has_reader = self.operations.values().any(|rules| shows(rules) && reads(rules));
        let is_chosen = move |rules: &Rules| {
            let is_preferred = reads(rules) || !has_reader;
            shows(rules) && is_preferred
        };
        let chosen = self.operations.iter().filter(move |(_, rules)| is_chosen(rules));
        chosen.map(|(name, rules)| (*name, !rules.changes.is_empty()))
    }

    /// Lists the operations that change nothing.
    pub fn reads(&self) -> impl Iterator<Item = &'static str> {
        self.operations.iter().filter(|(_, rules)| rules.changes.is_empty()).map(|(name, _)| *name)
    }

    /// Whether the state may forbid an operation, or its argument is something that a client saw.
    pub fn depends_on_state(&self, f: &str) -> bool {
        self.operations.get(f).is_some_and(|rules| {
            rules.when.is_some() || rules.argument.as_ref().is_some_and(Argument::needs_result)
        })
    }

    /// Replaces the `unique` parts of an argument, so that the operation can be repeated.
    pub fn renew(&self, f: &str, argument: &mut Value, unique: &mut dyn FnMut() -> i64) {
        if let Some(own) = self.operations.get(f).and_then(|rules| rules.argument.as_ref()) {
            own.renew(argument, unique);
        }
    }

    /// Whether the result of an operation is checked or becomes a part of the state, so that it
    /// must be known.
    pub fn needs_result(&self, f: &str) -> bool {
        let needs = |rules: &Rules| rules.checks_result() || rules.remembers_result;
        self.operations.get(f).is_some_and(needs)
    }

    /// Generates an argument; null for an operation that has none.
    pub fn generate(&self, f: &str, source: &mut ArgumentSource<'_>) -> Value {
        let argument = self.operations.get(f).and_then(|rules| rules.argument.as_ref());
        argument.map_or(Value::Null, |argument| argument.generate(source))
    }

    /// Fills in what depends on the last result that the client saw of this object.
    pub fn fill_in(&self, f: &str, argument: &mut Value, seen: &Value) {
        if let Some(own) = self.operations.get(f).and_then(|rules| rules.argument.as_ref()) {
            own.fill_in(argument, seen);
        }
    }

    /// Returns the object for the checker.
    pub fn for_checker(self: &Arc<Self>) -> Arc<CustomObject> {
        Arc::new(CustomObject {
            text: self.text.clone(),
            consistency: self.consistency,
            operations: self.operations().map(String::from).collect(),
            is_deterministic: self.operations.values().all(Rules::is_deterministic),
            specification: self.clone(),
        })
    }
}

/// Checks a run directory or a history file. A run may have a copy of the file that describes its
/// objects.
pub fn analyze(path: &Path, settings: &Settings) -> anyhow::Result<Analysis> {
    let settings = with_object(path, settings)?;
    // The message has its cause in it.
    checker::analysis::analyze(path, &settings).map_err(|error| anyhow::anyhow!("{error}"))
}

/// Returns the settings with the objects of a run directory, if it has a file that describes them.
pub fn with_object(path: &Path, settings: &Settings) -> anyhow::Result<Settings> {
    let mut settings = settings.clone();
    let copy = path.join(COPY);
    if path.is_dir() && copy.exists() {
        let file = ObjectFile::load(&copy).map_err(|wrong| anyhow::anyhow!("{wrong}"))?;
        settings.object = Some(Arc::new(file).for_checker());
    }
    Ok(settings)
}

/// Adds the name to a text, so that copies keep it.
fn text_with_name(name: &str, text: &str) -> String {
    let line = Value::from(name);
    let with_name = format!("name: {line}\n{text}");
    if yaml::parse::<ObjectForm>(Path::new(""), &with_name).is_ok() {
        return with_name;
    }
    // No line can precede `---` or `{ state: … }`. Written again, the file has neither.
    let mut file: serde_yaml::Value = serde_yaml::from_str(text).unwrap_or_default();
    file["name"] = name.into();
    serde_yaml::to_string(&file).unwrap_or_default()
}

impl Specification for ObjectFile {
    type State = Value;

    fn initial(&self) -> Value {
        self.state.clone()
    }

    fn step(&self, state: &Value, call: &Call<'_>) -> Vec<Value> {
        self.try_step(state, call).unwrap_or_default()
    }

    fn try_step(&self, state: &Value, call: &Call<'_>) -> Result<Vec<Value>, String> {
        if call.result.is_none() && !call.is_refused && self.is_open_ended(call.f) {
            return Err(format!("the next state depends on the unknown result of `{}`", call.f));
        }
        self.execute(call, |rules| rules.step(state, call))
    }

    fn is_open_ended(&self, f: &str) -> bool {
        self.operations.get(f).is_some_and(Rules::is_open_ended)
    }

    fn guess_step(&self, state: &Value, call: &Call<'_>, of_history: &[Value]) -> Vec<Value> {
        let step = |rules: &Rules| Ok(rules.guess_step(state, call, &guesses(state, of_history)));
        self.execute(call, step).unwrap_or_default()
    }

    fn widened_step(&self, state: &Value, call: &Call<'_>) -> Result<Vec<Value>, String> {
        self.execute(call, |rules| rules.widened_step(state, call))
    }

    fn is_reader(&self, f: &str) -> bool {
        self.operations.get(f).is_some_and(|rules| rules.changes.is_empty())
    }

    fn checks_result(&self, f: &str) -> Option<bool> {
        self.operations.get(f).map(Rules::checks_result)
    }

    fn name(&self) -> &str {
        self.name
    }

    fn describe(&self, state: &Value) -> String {
        let text = in_line(state);
        let fields = text.strip_prefix("{ ").and_then(|text| text.strip_suffix(" }"));
        shortened(fields.unwrap_or(&text), 200)
    }

    fn objection(&self, state: &Value, call: &Call<'_>) -> Option<String> {
        self.operations.get(call.f)?.objection(state, call)
    }

    fn bytes(&self, state: &Value) -> usize {
        bytes(state)
    }
}

/// Estimates the memory of a value.
fn bytes(value: &Value) -> usize {
    let held = match value {
        Value::String(text) => text.len(),
        Value::Array(items) => items.iter().map(bytes).sum(),
        Value::Object(fields) => {
            fields.iter().map(|(name, value)| 48 + name.len() + bytes(value)).sum()
        }
        _ => 0,
    };
    size_of::<Value>() + held
}

fn depth(value: &Value) -> usize {
    match value {
        Value::Array(items) => 1 + items.iter().map(depth).max().unwrap_or(0),
        Value::Object(fields) => 1 + fields.values().map(depth).max().unwrap_or(0),
        _ => 0,
    }
}

#[cfg(test)]
mod oracle;
#[cfg(test)]
mod tests;
