//! The syntax of an object file, and its compilation to [`Rules`].

use std::collections::BTreeMap;

use checker::specification::ObjectConsistency;
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer};
use serde_json::{Map, Value};

use super::argument::Argument;
use super::names::lasting;
use super::rising::Rising;
use super::rules::{Change, Rules};
use crate::template::Expression;
use crate::yaml::{Diagnostic, Node, Segment, suggest};

/// The most operations of an object.
const OPERATIONS_MAX: usize = 100;

/// An object file, which defines a custom object.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ObjectForm {
    /// The name of the object; defaults to the file name.
    #[serde(default)]
    pub(super) name: String,
    /// The initial state of every object: a value, or a mapping of fields.
    pub(super) state: Value,
    /// The consistency model that the object guarantees to concurrent clients.
    #[serde(default)]
    pub(super) consistency: Consistency,
    /// The operations, by their names in the history.
    operations: BTreeMap<String, OperationForm>,
}

/// The consistency model that an object guarantees to concurrent clients.
#[derive(Clone, Copy, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub(super) enum Consistency {
    /// An operation takes effect between its request and its response.
    #[default]
    Linearizable,
    /// The operations of each client take effect in their order, but others may see them late.
    Sequential,
}

impl From<Consistency> for ObjectConsistency {
    fn from(consistency: Consistency) -> Self {
        match consistency {
            Consistency::Linearizable => Self::Linearizable,
            Consistency::Sequential => Self::Sequential,
        }
    }
}

/// An operation. All but `argument` are expressions over `state` and `argument`.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct OperationForm {
    /// The arguments that clients generate: `1..100`, a list to choose from, `unique`, `client`,
    /// `seen`, or a mapping of these. By default there are none. Not needed to check an existing
    /// history.
    argument: Option<Value>,
    /// Whether the state allows the operation. If not, it must be rejected.
    when: Option<Value>,
    /// The result, or a list of all allowed results. By default any result is allowed.
    #[serde(default, deserialize_with = "present")]
    result: Option<Value>,
    /// Whether `result` is allowed, for results that cannot be listed.
    accept: Option<Value>,
    /// The state afterwards: the fields that change, or all of it. It may depend on `result`.
    /// Without it, nothing changes.
    #[serde(default, deserialize_with = "present")]
    state: Option<Value>,
    /// In place of `state`: a list of all states that may follow, each written like `state`.
    states: Option<Vec<Value>>,
}

impl OperationForm {
    /// Returns all that may become of the state.
    fn changes(&self) -> impl Iterator<Item = &Value> {
        self.state.iter().chain(self.states.iter().flatten())
    }
}

/// Reads a key for which null is a value like any other.
fn present<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Value>, D::Error> {
    Value::deserialize(deserializer).map(Some)
}

/// The names that an expression may use before an operation returns.
const BEFORE: [&str; 2] = ["state", "argument"];
/// The names that an expression may use once the result is known.
const AFTER: [&str; 3] = ["state", "argument", "result"];

/// What users may look for in an expression, by the names that they may try, and what to do
/// instead.
const UNSUPPORTED: [(&[&str], &str); 3] = [
    (
        &["time", "now", "clock", "timestamp", "start", "end", "start_ms", "end_ms"],
        "the time of a request is not supported in expressions: record it in the argument or the \
         result, or use the model `lease` for state that expires",
    ),
    (
        &["process", "client"],
        "the client of a request is not supported in expressions: record it in the argument",
    ),
    (
        &["key"],
        "the key of a request is not supported in expressions, because each key is an object of its \
         own: for one object with several keys, record the key in the argument",
    ),
];

impl ObjectForm {
    /// Returns the fields that a next state changes, unless it replaces the whole state.
    fn changed_fields<'a>(&self, change: &'a Value) -> Option<&'a Map<String, Value>> {
        let has_fields = self.state.as_object().is_some_and(|fields| !fields.is_empty());
        if has_fields { change.as_object() } else { None }
    }

    /// Compiles all operations, or returns everything that is wrong.
    pub(super) fn rules(
        &self,
        map: &Node,
    ) -> Result<BTreeMap<&'static str, Rules>, Vec<Diagnostic>> {
        let mut compiler = Compiler { map, form: self, problems: Vec::new() };
        if has_none(&self.state) {
            let message =
                "`none` is a string here: write `null` for no value, or use another string";
            compiler.report(&["state"], message.to_string());
        }
        let count = self.operations.len();
        if !(1..=OPERATIONS_MAX).contains(&count) {
            let message = format!("an object has 1 to {OPERATIONS_MAX} operations");
            compiler.report(&["operations"], message);
        }
        let rules = self.operations.iter();
        let rules: BTreeMap<_, _> =
            rules.map(|(name, form)| (lasting(name), compiler.rules(name, form))).collect();
        if compiler.problems.is_empty() && !rules.values().any(Rules::can_be_wrong) {
            let message =
                "no operation has `result`, `accept` or `when`, so there is nothing to check";
            compiler.report(&["operations"], message.to_string());
        }
        if compiler.problems.is_empty() { Ok(rules) } else { Err(compiler.problems) }
    }
}

/// Compiles the operations of a file, and collects all errors with their positions.
struct Compiler<'a> {
    /// The positions of the file's keys.
    map: &'a Node,
    form: &'a ObjectForm,
    problems: Vec<Diagnostic>,
}

impl Compiler<'_> {
    fn report(&mut self, path: &[&str], message: String) {
        let path: Vec<_> = path.iter().map(|key| Segment::Key((*key).to_string())).collect();
        let place = Some(self.map.at(&path).place);
        self.problems.push(Diagnostic { place, message });
    }

    fn rules(&mut self, name: &str, form: &OperationForm) -> Rules {
        let at = |key| ["operations", name, key];
        let argument = form.argument.as_ref().and_then(|value| {
            Argument::parse(value).map_err(|message| self.report(&at("argument"), message)).ok()
        });

        let mut condition = |key, value: &Option<Value>, names| {
            value.as_ref().and_then(|value| self.expression(&at(key), value, names))
        };
        let when = condition("when", &form.when, &BEFORE);
        let accept = condition("accept", &form.accept, &AFTER);

        // A list holds alternatives. An empty list is a single result, like any other value.
        let results = match &form.result {
            Some(Value::Array(results)) if !results.is_empty() => results.as_slice(),
            one => one.as_slice(),
        };
        let result = |value| self.expression(&at("result"), value, &BEFORE);
        let results: Vec<_> = results.iter().filter_map(result).collect();
        let reveals = match &results[..] {
            [only] => only.pointer_into("state"),
            _ => None,
        };

        let changes = self.changes(name, form);
        let remembers_result = changes.iter().any(|change| change.uses("result"));
        let rising = accept.as_ref().and_then(Rising::of);
        Rules { argument, when, results, accept, changes, remembers_result, reveals, rising }
    }

    /// Compiles all that may become of the state.
    fn changes(&mut self, name: &str, form: &OperationForm) -> Vec<Change> {
        let path = ["operations", name, if form.states.is_some() { "states" } else { "state" }];
        let problem = match (&form.state, &form.states) {
            (Some(_), Some(_)) => Some("an operation has `state` or `states`, not both"),
            (None, Some(states)) if states.is_empty() => Some("`states` needs at least one state"),
            (Some(next), None) if self.may_mean_several(next) => Some(
                "several next states are not supported as a list in `state`: write `states: [a, \
                 b]`. For one state that is a list, write it in quotes: `state: \"[a, b]\"`",
            ),
            _ => None,
        };
        if let Some(problem) = problem {
            self.report(&path, problem.into());
        }
        form.changes().filter_map(|value| self.change(&path, value)).collect()
    }

    /// Whether a next state, or one of its fields, looks like a list of alternatives.
    fn may_mean_several(&self, next: &Value) -> bool {
        let initial = &self.form.state;
        match self.form.changed_fields(next) {
            None => lists_alternatives(next, initial, "state"),
            Some(fields) => fields.iter().any(|(name, next)| {
                lists_alternatives(next, &initial[name], &format!("state.{name}"))
            }),
        }
    }

    /// Compiles what becomes of the state.
    fn change(&mut self, path: &[&str], value: &Value) -> Option<Change> {
        let Some(fields) = self.form.changed_fields(value) else {
            return self.expression(path, value, &AFTER).map(Change::Whole);
        };
        let known: Vec<_> = self.form.state.as_object()?.keys().map(String::as_str).collect();
        let mut changes = Vec::new();
        for (name, value) in fields {
            let path = [path, &[name.as_str()]].concat();
            if !known.contains(&name.as_str()) {
                let message = format!("the state has no field `{name}`{}", suggest(name, &known));
                self.report(&path, message);
            }
            let expression = self.expression(&path, value, &AFTER);
            changes.extend(expression.map(|expression| (name.clone(), expression)));
        }
        Some(Change::Fields(changes))
    }

    /// Compiles the expression at `path`, which begins with `operations` and the operation's name.
    /// Reports the error if it is invalid.
    fn expression(&mut self, path: &[&str], value: &Value, names: &[&str]) -> Option<Expression> {
        let source = source(value);
        let compiled = Expression::parse_of_data(&source, names)
            .map_err(|message| unsupported(&source, names).unwrap_or(message));
        let compiled =
            compiled.and_then(|expression| match self.misspelt_field(path[1], &expression) {
                None => Ok(expression),
                Some(message) => Err(message),
            });
        compiled.map_err(|message| self.report(path, message)).ok()
    }

    /// Says which field of the state or argument an expression uses that is never there. Only some
    /// uses of it would be errors: `state.x is none` would never hold, and cause a false positive.
    fn misspelt_field(&self, operation: &str, expression: &Expression) -> Option<String> {
        let argument = self.form.operations.get(operation).and_then(|form| form.argument.as_ref());
        if let Some(fields) = argument.and_then(Value::as_object) {
            let known: Vec<_> = fields.keys().map(String::as_str).collect();
            let mut used = expression.fields_of("argument").into_iter();
            if let Some(unknown) = used.find(|field| !fields.contains_key(field)) {
                let near = suggest(&unknown, &known);
                return Some(format!("the argument has no field `{unknown}`{near}"));
            }
        }

        // The initial state lists all fields only if no operation replaces the whole state.
        let fields = self.form.state.as_object()?;
        let replaces = |change| self.form.changed_fields(change).is_none();
        if self.form.operations.values().flat_map(OperationForm::changes).any(replaces) {
            return None;
        }
        let known: Vec<_> = fields.keys().map(String::as_str).collect();
        let mut used = expression.fields_of("state").into_iter();
        let unknown = used.find(|field| !fields.contains_key(field))?;
        Some(format!("the state has no field `{unknown}`{}", suggest(&unknown, &known)))
    }
}

/// Whether a list may be intended as alternatives, as in `result`: it stands where the state is no
/// list, or one item is "unchanged" or the initial null. `own` is the expression of that place.
fn lists_alternatives(next: &Value, initial: &Value, own: &str) -> bool {
    let Some(items) = next.as_array().filter(|items| items.len() > 1) else { return false };
    let is_initial_null = |item: &Value| initial.is_null() && source(item) == "none";
    let is_old = |item: &Value| item == own || is_initial_null(item);
    let may_hold_list = initial.is_array() || initial.is_null();
    !may_hold_list || items.iter().any(is_old)
}

/// Says what is not supported, if that is why an expression does not compile.
fn unsupported(source: &str, names: &[&str]) -> Option<String> {
    let tried = UNSUPPORTED.iter().flat_map(|(tried, _)| *tried);
    let all: Vec<_> = names.iter().chain(tried).copied().collect();
    let expression = Expression::parse_of_data(source, &all).ok()?;
    UNSUPPORTED.iter().find_map(|(tried, message)| {
        let name = tried.iter().find(|name| expression.uses(name))?;
        Some(format!("there is no name `{name}`; {message}"))
    })
}

/// Whether a value has the text `none`, which means null in expressions but not in YAML.
fn has_none(value: &Value) -> bool {
    match value {
        Value::String(text) => text.eq_ignore_ascii_case("none"),
        Value::Array(items) => items.iter().any(has_none),
        Value::Object(fields) => fields.values().any(has_none),
        _ => false,
    }
}

/// Returns a value as an expression. The texts in it are expressions, too.
fn source(value: &Value) -> String {
    match value {
        Value::Null => "none".into(),
        Value::String(text) => text.clone(),
        Value::Array(items) => {
            let items: Vec<_> = items.iter().map(source).collect();
            format!("[{}]", items.join(", "))
        }
        Value::Object(fields) => {
            let field = |(name, value): (&String, &Value)| {
                format!("{}: {}", Value::from(name.as_str()), source(value))
            };
            format!("{{{}}}", fields.iter().map(field).collect::<Vec<_>>().join(", "))
        }
        constant => constant.to_string(),
    }
}
