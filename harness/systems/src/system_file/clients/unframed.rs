//! Decides whether the rest of a truncated body could have changed an outcome. If so, the outcome
//! is marked, and the checker bases no violation on it.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use checker::history::{EventType, UNFRAMED};
use faultline_spec::plan::{Action, Operation};
use faultline_spec::template::Scope;
use serde::{Serialize, Serializer};

use crate::Outcome;

/// The variables that hold the body of a response.
pub(super) const BODY: [&str; 3] = ["text", "body", "output"];

/// The largest magnitude that each key can hold, given what the clients of a run have sent.
#[derive(Clone, Debug, Default)]
pub struct ValueBounds(Arc<Mutex<BTreeMap<Option<String>, u64>>>);

impl ValueBounds {
    /// Includes an operation that is about to be sent.
    pub(super) fn include(&self, operation: &Operation) {
        let (value, is_added) = match operation.action {
            Action::Write(it) | Action::Cas { new: it, .. } | Action::Enqueue(it) => (it, false),
            Action::Add(it) => (it, true),
            _ => return,
        };
        let mut bounds = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let bound = bounds.entry(operation.key.clone()).or_default();
        let value = value.unsigned_abs();
        *bound = if is_added { bound.saturating_add(value) } else { value.max(*bound) };
    }

    /// Whether the body ends with a result that is no proper prefix of a possible one.
    pub(super) fn is_complete(&self, operation: &Operation, outcome: &Outcome, body: &str) -> bool {
        if outcome.event_type != EventType::Ok {
            return false;
        }
        let trimmed = body.trim_end();
        if let Action::Echo(sent) = &operation.action {
            return outcome.value == trimmed && !sent.starts_with(trimmed);
        }
        let number = outcome.value.as_i64().filter(|it| trimmed.ends_with(&it.to_string()));
        let bounds = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let has_all_digits = |number: i64| {
            let longer = number.unsigned_abs().saturating_mul(10);
            bounds.get(&operation.key).is_some_and(|bound| longer > *bound)
        };
        number.is_some_and(|number| trimmed != body || has_all_digits(number))
    }
}

/// Marks a definite outcome.
pub(super) fn marked(mut outcome: Outcome) -> Outcome {
    let error = outcome.error.as_deref().unwrap_or("the response may be truncated");
    if outcome.event_type != EventType::Info && !error.starts_with(UNFRAMED) {
        outcome.error = Some(format!("{UNFRAMED}: {error}"));
    }
    outcome
}

/// Returns a scope in which an expression fails if its evaluation reaches the body.
pub(super) fn without_body(scope: &Scope) -> Scope {
    BODY.iter().fold(scope.clone(), |scope, name| scope.with(name, Unreadable))
}

struct Unreadable;

impl Serialize for Unreadable {
    fn serialize<S: Serializer>(&self, _: S) -> Result<S::Ok, S::Error> {
        Err(serde::ser::Error::custom(UNFRAMED))
    }
}
