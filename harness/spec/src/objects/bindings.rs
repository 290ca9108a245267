//! The values of `state`, `argument` and `result` in an expression, of which some may be unknown.
//!
//! An expression never sees an unknown value. If it asks for one, its own value is unknown,
//! whatever it would have done with it. So the spelling of an expression cannot turn an unknown
//! result into a known one.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use minijinja::value::{Enumerator, Object, Value as Item};
use serde_json::Value;

use crate::template::{Expression, key_of, to_item, to_json};

/// Stands for any value, as a widened state or as one of its fields. If a history has this string,
/// a widened state merely allows more than it has to.
pub(super) const UNKNOWN: &str = "<unknown>";
/// Begins a string that stands for any value from a number on.
const AT_LEAST: &str = "<unknown>, at least ";

/// The names of one operation in one state.
#[derive(Clone, Debug)]
pub(super) struct Bindings(Arc<Names>);

/// Names with their values; none for an unknown one.
#[derive(Clone, Debug)]
struct Names {
    values: BTreeMap<String, Option<Item>>,
    /// Whether the current evaluation asked for an unknown value.
    is_tainted: Arc<AtomicBool>,
}

impl Bindings {
    /// Binds a state that is known.
    pub(super) fn exact(state: &Value, argument: &Value) -> Self {
        Self::new(Some(to_item(state)), argument, Arc::default())
    }

    /// Binds a state that may be [`UNKNOWN`], or have such fields.
    pub(super) fn widened(state: &Value, argument: &Value) -> Self {
        let known = |value: &Value| if is_unknown(value) { None } else { Some(to_item(value)) };
        let is_tainted = Arc::<AtomicBool>::default();
        let state = match state.as_object() {
            Some(fields) if fields.values().any(is_unknown) => {
                let values = fields.iter().map(|(name, field)| (name.clone(), known(field)));
                let is_tainted = is_tainted.clone();
                Some(Item::from_object(Names { values: values.collect(), is_tainted }))
            }
            _ => known(state),
        };
        Self::new(state, argument, is_tainted)
    }

    /// Adds the result; none if it is unknown.
    pub(super) fn with_result(&self, result: Option<&Value>) -> Self {
        let mut names = Names::clone(&self.0);
        names.values.insert("result".into(), result.map(to_item));
        Self(Arc::new(names))
    }

    /// Whether a condition holds; none if that is unknown.
    pub(super) fn holds(&self, condition: &Expression) -> Result<Option<bool>, String> {
        self.evaluate(condition, |item| Ok(item.is_true()))
    }

    /// Returns the value of an expression; none if it is unknown.
    pub(super) fn value(&self, expression: &Expression) -> Result<Option<Value>, String> {
        self.evaluate(expression, |item| {
            to_json(&item).map_err(|error| format!("`{}`: {error}", expression.source()))
        })
    }

    fn new(state: Option<Item>, argument: &Value, is_tainted: Arc<AtomicBool>) -> Self {
        let values = [("state".into(), state), ("argument".into(), Some(to_item(argument)))];
        Self(Arc::new(Names { values: values.into(), is_tainted }))
    }

    /// Evaluates an expression; none if it asks for an unknown value. Values are lazy, so `read`
    /// may still ask for one.
    fn evaluate<T>(
        &self,
        expression: &Expression,
        read: impl FnOnce(Item) -> Result<T, String>,
    ) -> Result<Option<T>, String> {
        let value = expression.value(&Item::from_dyn_object(self.0.clone())).and_then(read);
        // Reset the flag for the next evaluation. If it was set, an error is ignored as well,
        // because the missing value may have caused it.
        let was_tainted = self.0.is_tainted.swap(false, Ordering::Relaxed);
        if was_tainted { Ok(None) } else { value.map(Some) }
    }
}

impl Object for Names {
    fn get_value(self: &Arc<Self>, key: &Item) -> Option<Item> {
        self.get_value_by_str(&key_of(key)?)
    }

    fn get_value_by_str(self: &Arc<Self>, name: &str) -> Option<Item> {
        let value = self.values.get(name)?.clone();
        self.is_tainted.fetch_or(value.is_none(), Ordering::Relaxed);
        value
    }

    fn enumerate(self: &Arc<Self>) -> Enumerator {
        Enumerator::Values(self.values.keys().map(|name| Item::from(name.as_str())).collect())
    }
}

/// Returns what stands for any value from a number on.
pub(super) fn at_least(bound: i64) -> Value {
    format!("{AT_LEAST}{bound}").into()
}

/// Returns the bound of a value that [`at_least`] made.
pub(super) fn least(widened: &Value) -> Option<i64> {
    widened.as_str()?.strip_prefix(AT_LEAST)?.parse().ok()
}

pub(super) fn is_unknown(widened: &Value) -> bool {
    widened == UNKNOWN || least(widened).is_some()
}

/// Whether a widened state, or a field of it, stands for a value.
pub(super) fn covers(widened: &Value, value: &Value) -> bool {
    match (widened, value) {
        (Value::Object(fields), Value::Object(others)) => {
            let covered =
                |(name, field)| others.get(name).is_some_and(|other| covers(field, other));
            fields.len() == others.len() && fields.iter().all(covered)
        }
        _ => match least(widened) {
            Some(bound) => value.as_i64().is_none_or(|value| value >= bound),
            None => widened == UNKNOWN || widened == value,
        },
    }
}
