//! The states in which objects begin. A model begins with nothing: a register without a value, a
//! counter at 0, an empty queue. A history of a system that already had data says what it had.
//!
//! For most models, operations that ended before the history began put each object into its state:
//! a `write` of 5, an `add` of each element. So no algorithm needs to know of it. That is exact
//! because these models keep to real time.
//!
//! Transactions may be checked by models that ignore real time. There, and for `long-fork`, the
//! initial state is removed from the reads instead. A read of the initial value counts as `null`,
//! and a read of `null` counts as a value that no transaction wrote.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use rustc_hash::{FxHashMap, FxHashSet};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::Model;
use crate::history::{EarlierOperation, History, Outcome, ValueId, Values, parse_value};
use crate::text::{describe_value, name, whole_value};

/// The states in which objects begin: the object `initial` of the options.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
#[non_exhaustive]
pub struct InitialValues {
    /// The state of every key that `keys` does not name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub all: Option<Value>,
    /// The states of single keys. `null` is that of a new object.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub keys: BTreeMap<String, Value>,
}

impl InitialValues {
    /// Creates the values of all objects, and of single keys.
    pub fn new(all: Option<Value>, keys: BTreeMap<String, Value>) -> Self {
        Self { all, keys }
    }

    /// Whether every object begins with nothing.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Adds a state as people write it: `0` for every key, `x=0` for one. The value is JSON, or
    /// else a text.
    pub fn add(&mut self, text: &str) -> Result<(), String> {
        let value = |text: &str| parse_value(text).unwrap_or_else(|| text.into());
        let again = |what: &str| Err(format!("{what} has more than one initial value"));

        // A JSON value may have a `=` within a string.
        if let Some((key, state)) = text.split_once('=')
            && parse_value(text).is_none()
        {
            let earlier = self.keys.insert(key.into(), value(state));
            if earlier.is_some() {
                return again(&format!("key {}", name(key)));
            }
        } else {
            let earlier = self.all.replace(value(text));
            if earlier.is_some() {
                return again("every key");
            }
        }
        Ok(())
    }

    /// Returns the state of a key.
    fn of(&self, values: &Values, key: ValueId) -> Option<&Value> {
        let named = if key != ValueId::NIL { self.keys.get(&values.words(key)) } else { None };
        named.or(self.all.as_ref()).filter(|state| !state.is_null())
    }

    /// Finds a key that no operation of the history names, and says what to do.
    #[doc(hidden)]
    pub fn unknown_key(&self, history: &History, model: Model) -> Option<String> {
        if self.keys.is_empty() {
            return None;
        }
        let keys = keys(history, model);
        let words: BTreeSet<_> = keys.iter().map(|key| history.values().words(*key)).collect();
        let unknown = self.keys.keys().find(|key| !words.contains(*key))?;
        let unknown = name(unknown);
        Some(match keys.as_slice() {
            [] | [ValueId::NIL] => format!(
                "key {unknown} has an initial value, but this history has one object without a key; \
                 give the value alone"
            ),
            _ => format!("key {unknown} has an initial value, but no operation names it"),
        })
    }

    /// Lets the objects of a history begin in their states.
    #[doc(hidden)]
    pub fn begin(&self, history: &mut History, model: Model) -> Result<(), String> {
        let states = keys(history, model).into_iter();
        let states: Vec<_> =
            states.filter_map(|key| Some((key, self.of(history.values(), key)?))).collect();
        let mut earlier = Vec::new();
        for (key, state) in &states {
            let of_key = operations(model, *key, state).map_err(|needed| {
                format!("a {model} begins with {needed}, not with {}", describe_value(state))
            })?;
            earlier.extend(of_key);
        }

        match model {
            Model::LongFork | Model::ListAppend | Model::RwRegister => {
                remove_initial_states(history, &states)
            }
            Model::MultiRegister => history.begin_with(&transaction(history.values(), &earlier)),
            _ => history.begin_with(&earlier),
        }
    }
}

/// The options of the command line that give these states.
impl fmt::Display for InitialValues {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let all = self.all.iter().map(|state| format!("--initial {}", quoted(whole_value(state))));
        let of_key = |(key, state): (&String, &Value)| {
            format!("--initial {}", quoted(format!("{}={}", name(key), whole_value(state))))
        };
        let more = self.keys.len().saturating_sub(SHOWN_MAX);
        let mut words: Vec<_> = all.chain(self.keys.iter().take(SHOWN_MAX).map(of_key)).collect();
        if more > 0 {
            words.push(format!("and {more} more"));
        }
        f.write_str(&words.join(" "))
    }
}

/// How many keys a suggestion names.
const SHOWN_MAX: usize = 4;

/// Quotes an argument for a shell, unless it is plain.
fn quoted(argument: String) -> String {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"=_.-".contains(&byte);
    if argument.bytes().all(is_plain) {
        argument
    } else {
        format!("'{}'", argument.replace('\'', r"'\''"))
    }
}

/// Lists the keys of all objects, in order of appearance. A history without keys has one object.
fn keys(history: &History, model: Model) -> Vec<ValueId> {
    let mut met = FxHashSet::default();
    let mut keys = Vec::new();
    let mut note = |key: ValueId| {
        let is_new = met.insert(key);
        if is_new {
            keys.push(key);
        }
    };
    for operation in history.operations() {
        let mut has_steps = false;
        for (_, key, _) in steps(history, model, operation.value) {
            has_steps = true;
            note(key);
        }
        if !has_steps {
            note(operation.key);
        }
    }
    keys
}

/// Lists the steps of a transaction: name, key and value.
pub(super) fn steps(
    history: &History,
    model: Model,
    txn: ValueId,
) -> impl Iterator<Item = (&str, ValueId, ValueId)> {
    let values = history.values();
    let steps = match values.list(txn) {
        Some(steps) if model.names("txn") => steps,
        _ => &[],
    };
    steps.iter().filter_map(|step| match values.list(*step)? {
        // It names no key, but returns those of all logs.
        [f, _] if values.as_text(*f) == Some("poll") => None,
        [f, key, rest @ ..] => {
            Some((values.as_text(*f)?, *key, rest.first().copied().unwrap_or_default()))
        }
        _ => None,
    })
}

/// Returns the operations that put a new object into a state. If the state does not fit the model,
/// the error describes what would.
pub(super) fn operations(
    model: Model,
    key: ValueId,
    state: &Value,
) -> Result<Vec<EarlierOperation>, &'static str> {
    let one = |f, value: &Value| EarlierOperation { f, key, value: value.clone() };
    let each = |f| {
        let elements = state.as_array().ok_or("a list of elements, as [1,2]")?;
        Ok(elements.iter().map(|element| one(f, element)).collect())
    };
    match model {
        Model::Register | Model::CasRegister | Model::MultiRegister | Model::BoundedStaleness => {
            Ok(vec![one("write", state)])
        }
        Model::MonotonicReads | Model::SessionGuarantees => match state {
            Value::Array(_) => each("append"),
            _ => Ok(vec![one("write", state)]),
        },
        Model::Kv if state.is_string() => Ok(vec![one("put", state)]),
        Model::Kv => Err("a string"),
        Model::Counter | Model::CounterBounds | Model::EventualCounter => {
            if state.is_i64() {
                Ok(vec![one("add", state)])
            } else {
                Err("an integer")
            }
        }
        Model::Set | Model::SetFull => each("add"),
        Model::Queue | Model::TotalQueue => each("enqueue"),
        Model::Delivery => each("publish"),
        Model::Stack => each("push"),
        Model::List => each("append"),
        Model::UniqueIds | Model::MonotonicIds => each("generate"),
        Model::Stream => each("send"),
        Model::Lock if state.is_i64() => {
            Ok(vec![one("acquire", state), one("release", &Value::Null)])
        }
        Model::Lock => Err("its last token, an integer"),
        Model::Lease => Err("nothing: it is free"),
        Model::Mutex if state == "held" => Ok(vec![one("acquire", &Value::Null)]),
        Model::Mutex => Err("held"),
        Model::Bank if state.is_object() => Ok(vec![one("read", state)]),
        Model::Bank => Err("the balances of its accounts, as {\"a\":10}"),
        Model::Availability | Model::Latency | Model::StateDigests => {
            Err("nothing: it has no values")
        }
        Model::Echo => Err("nothing: it has no state"),
        Model::Described => Err("the state that its file gives"),
        Model::ListAppend => each("append"),
        Model::RwRegister | Model::LongFork if state.is_array() || state.is_object() => {
            Err("a single value")
        }
        Model::RwRegister | Model::LongFork => Ok(vec![one("write", state)]),
    }
}

/// Joins writes of registers into one transaction.
fn transaction(values: &Values, writes: &[EarlierOperation]) -> Vec<EarlierOperation> {
    if writes.is_empty() {
        return Vec::new();
    }
    let steps: Vec<_> =
        writes.iter().map(|write| json!(["w", values.json(write.key), write.value])).collect();
    vec![EarlierOperation { f: "txn", key: ValueId::NIL, value: steps.into() }]
}

/// Removes the initial states from the values by which transactions are checked.
fn remove_initial_states(
    history: &mut History,
    states: &[(ValueId, &Value)],
) -> Result<(), String> {
    let values = history.values_mut();
    let impossible = values.impossible();
    let states = states.iter().map(|(key, state)| (*key, values.of(state))).collect();
    let beginning = Beginning { states, impossible };

    let mut checked = Vec::with_capacity(history.operations().len());
    for place in 0..history.operations().len() {
        let operation = history.operations()[place];
        match beginning.without(history.values_mut(), operation.value, operation.outcome) {
            Ok(value) => checked.push(value),
            Err(again) => {
                let line = history.view(place).line();
                let again = describe_value(&again);
                return Err(format!(
                    "line {line}: {again} is written again, and was there at first, so a read of \
                     it has two possible sources; --model multi-register can check such registers"
                ));
            }
        }
    }
    history.check_by_values(checked);
    Ok(())
}

/// The states in which the keys of transactions begin.
struct Beginning {
    states: FxHashMap<ValueId, ValueId>,
    /// Stands for a result that lacks the initial state.
    impossible: ValueId,
}

impl Beginning {
    /// Returns a transaction whose reads lack the initial state. Fails with a value that it writes
    /// again.
    fn without(
        &self,
        values: &mut Values,
        txn: ValueId,
        outcome: Outcome,
    ) -> Result<ValueId, Value> {
        let Some(steps) = values.list(txn).map(<[_]>::to_vec) else { return Ok(txn) };
        let mut changed = Vec::with_capacity(steps.len());
        for step in &steps {
            if let Some(key) = deleted(values, *step).filter(|key| self.states.contains_key(key)) {
                // Reads of null from this key become `impossible`, so a delete must write that.
                let write = values.text("w");
                changed.push(values.push_list(&[write, key, self.impossible]));
                continue;
            }
            let Some(&[f, key, value]) = values.list(*step) else {
                changed.push(*step);
                continue;
            };
            let Some(state) = self.states.get(&key).copied() else {
                changed.push(*step);
                continue;
            };

            let is_read = matches!(values.as_text(f), Some("r" | "read"));
            let may_have_written = !is_read && outcome != Outcome::Fail;
            if is_read && outcome == Outcome::Ok {
                let seen = self.seen(values, state, value);
                changed.push(values.push_list(&[f, key, seen]));
            } else if may_have_written && holds(values, state, value) {
                return Err(values.json(value));
            } else {
                changed.push(*step);
            }
        }
        Ok(values.push_list(&changed))
    }

    /// Returns what a read saw beyond the initial state: after `[1]`, a read of `[1, 2]` saw `[2]`.
    fn seen(&self, values: &mut Values, state: ValueId, seen: ValueId) -> ValueId {
        let Some(first) = values.list(state).map(<[_]>::to_vec) else {
            return match seen {
                ValueId::NIL => self.impossible,
                _ if seen == state => ValueId::NIL,
                _ => seen,
            };
        };
        let list = values.list(seen).unwrap_or_default();
        match list.strip_prefix(&first[..]).map(<[_]>::to_vec) {
            Some(rest) => values.push_list(&rest),
            None => values.push_list(&[self.impossible]),
        }
    }
}

/// Returns the key that a step deletes.
fn deleted(values: &Values, step: ValueId) -> Option<ValueId> {
    let [f, key, value @ ..] = values.list(step)? else { return None };
    match (values.as_text(*f)?, value) {
        ("w" | "write", [ValueId::NIL]) | ("d" | "del" | "delete", [] | [ValueId::NIL]) => {
            Some(*key)
        }
        _ => None,
    }
}

/// Whether a value is the initial one, or an element of the initial list.
fn holds(values: &Values, state: ValueId, value: ValueId) -> bool {
    match values.list(state) {
        Some(elements) => elements.contains(&value),
        None => state == value,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::history;

    fn initial(states: &[&str]) -> InitialValues {
        let mut initial = InitialValues::default();
        states.iter().for_each(|state| initial.add(state).unwrap());
        initial
    }

    #[test]
    fn state_is_given_for_every_key_or_for_one() {
        let given = initial(&["0", "x=[1,2]", "y=a=b", "18446744073709551617=1.0"]);
        assert_eq!(given.all, Some(json!(0)));
        assert_eq!(given.keys["x"], json!([1, 2]));
        assert_eq!(given.keys["y"], json!("a=b"));
        assert_eq!(given.keys["18446744073709551617"], json!(1.0));
        assert_eq!(initial(&["\"a=b\""]).all, Some(json!("a=b")));
        // A float would round it.
        assert_eq!(initial(&["18446744073709551617"]).all, Some(json!("18446744073709551617")));
        let mut twice = initial(&["x=1", "2"]);
        assert!(twice.add("x=3").is_err() && twice.add("4").is_err());
    }

    #[test]
    fn wrong_state_says_what_the_model_begins_with() {
        let check = |model, state, needed: &str| {
            let mut history = history(&[(0, "0 invoke read"), (1, "0 ok read 1")]);
            let reason = initial(&[state]).begin(&mut history, model).unwrap_err();
            assert!(reason.contains(needed), "{reason}");
        };
        check(Model::Counter, "a", "an integer, not with \"a\"");
        check(Model::Set, "3", "a list of elements");
        check(Model::Kv, "3", "a string");
        check(Model::Mutex, "1", "held");
        check(Model::Latency, "1", "it has no values");
    }

    #[test]
    fn unused_key_is_an_error() {
        let history = history(&[(0, "0 invoke read"), (1, "0 ok read 1")]);
        let reason = initial(&["x=1"]).unknown_key(&history, Model::Register).unwrap();
        assert!(reason.contains("give the value alone"), "{reason}");
        assert_eq!(initial(&["1"]).unknown_key(&history, Model::Register), None);
    }
}
