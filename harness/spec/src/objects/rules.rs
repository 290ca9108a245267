//! Evaluates the compiled expressions of an operation to find the states that may follow it.

use checker::specification::Call;
use serde_json::{Map, Value};

use super::argument::Argument;
use super::bindings::{Bindings, UNKNOWN, covers, is_unknown};
use super::rising::Rising;
use crate::template::{Expression, plain};

/// An operation.
#[derive(Clone, Debug)]
pub(super) struct Rules {
    /// What clients generate. None if they generate nothing.
    pub(super) argument: Option<Argument>,
    /// Whether the state allows it.
    pub(super) when: Option<Expression>,
    /// The allowed results. Empty if any result is allowed.
    pub(super) results: Vec<Expression>,
    /// Whether a result is right.
    pub(super) accept: Option<Expression>,
    /// The possible changes of the state. Empty if the operation only reads.
    pub(super) changes: Vec<Change>,
    /// Whether the state afterwards depends on the result.
    pub(super) remembers_result: bool,
    /// The part of the state that it returns as it is, as a JSON pointer.
    pub(super) reveals: Option<String>,
    /// The part of the state that its result exceeds.
    pub(super) rising: Option<Rising>,
}

/// What becomes of the state.
#[derive(Clone, Debug)]
pub(super) enum Change {
    /// These fields get other values.
    Fields(Vec<(String, Expression)>),
    /// All of it is replaced.
    Whole(Expression),
}

impl Change {
    pub(super) fn uses(&self, name: &str) -> bool {
        match self {
            Self::Fields(fields) => fields.iter().any(|(_, expression)| expression.uses(name)),
            Self::Whole(expression) => expression.uses(name),
        }
    }

    /// Whether a part of the state becomes the result or stays as it is.
    fn keeps(&self, rising: &Rising) -> bool {
        match (self, rising.field()) {
            (Self::Whole(next), None) => rising.is_kept_by(next),
            (Self::Fields(fields), Some(field)) => {
                fields.iter().all(|(name, next)| name != field || rising.is_kept_by(next))
            }
            _ => false,
        }
    }

    fn apply(&self, state: &Value, bindings: &Bindings) -> Result<Value, String> {
        let value = |expression| Ok(bindings.value(expression)?.unwrap_or_else(|| UNKNOWN.into()));
        match (self, state.clone()) {
            (Self::Whole(expression), _) => value(expression),
            (Self::Fields(fields), Value::Object(mut state)) => {
                for (name, expression) in fields {
                    state.insert(name.clone(), value(expression)?);
                }
                Ok(state.into())
            }
            (Self::Fields(_), state) if is_unknown(&state) => Ok(UNKNOWN.into()),
            (Self::Fields(_), Value::Null) => self.apply(&Map::new().into(), bindings),
            (Self::Fields(_), _) => Err("it changes fields, but the state is no mapping".into()),
        }
    }
}

impl Rules {
    pub(super) fn checks_result(&self) -> bool {
        !self.results.is_empty() || self.accept.is_some()
    }

    /// Whether the next state depends on a result that the file does not list.
    pub(super) fn is_open_ended(&self) -> bool {
        self.remembers_result && self.results.is_empty()
    }

    /// Whether the operation can go wrong at all.
    pub(super) fn can_be_wrong(&self) -> bool {
        self.checks_result() || self.when.is_some()
    }

    /// Whether the operation leads to one state, whatever it returns.
    pub(super) fn is_deterministic(&self) -> bool {
        let branches_on_result = self.results.len() > 1 && self.remembers_result;
        self.changes.len() < 2 && !branches_on_result
    }

    /// Whether its expressions use an argument that only a history can supply.
    pub(super) fn lacks_argument(&self) -> bool {
        let mut expressions = self.when.iter().chain(&self.results).chain(&self.accept);
        let is_used = expressions.any(|expression| expression.uses("argument"))
            || self.changes.iter().any(|change| change.uses("argument"));
        is_used && self.argument.is_none()
    }

    /// Returns the states in which the operation may leave the object.
    pub(super) fn step(&self, state: &Value, call: &Call<'_>) -> Result<Vec<Value>, String> {
        self.step_with(state, call, &Bindings::exact(state, call.argument))
    }

    /// Like [`Self::step`], for a state with unknown parts. A result may reveal one.
    pub(super) fn widened_step(
        &self,
        state: &Value,
        call: &Call<'_>,
    ) -> Result<Vec<Value>, String> {
        let mut state = state.clone();
        let revealed = self.reveals.as_ref().and_then(|pointer| state.pointer_mut(pointer));
        if let (Some(part), Some(seen)) = (revealed, call.result.cloned().map(plain)) {
            if !covers(part, &seen) {
                return Ok(Vec::new());
            }
            *part = seen;
        }

        let mut next = self.step_with(&state, call, &Bindings::widened(&state, call.argument))?;
        match (&self.rising, call.result) {
            (Some(rising), Some(result)) if rising.rejects(&state, result) => next.clear(),
            (Some(rising), _) if self.changes.iter().all(|change| change.keeps(rising)) => {
                next.iter_mut().for_each(|next| rising.keep_bound(&state, next));
            }
            _ => {}
        }
        Ok(next)
    }

    /// Returns the states that these results lead to. Skips results that the expressions fail on.
    pub(super) fn guess_step(
        &self,
        state: &Value,
        call: &Call<'_>,
        guesses: &[Value],
    ) -> Vec<Value> {
        let bindings = Bindings::exact(state, call.argument);
        if holds(&self.when, &bindings) != Ok(Some(true)) {
            return Vec::new();
        }
        let after = |guess| self.after(state, &bindings.with_result(Some(guess))).ok();
        guesses.iter().filter_map(after).flatten().collect()
    }

    /// Says what the operation needs that this state does not have.
    pub(super) fn objection(&self, state: &Value, call: &Call<'_>) -> Option<String> {
        let bindings = Bindings::widened(state, call.argument);
        if let Some(when) = &self.when
            && bindings.holds(when) == Ok(Some(false))
        {
            return Some(format!("It is allowed only when `{}`.", when.source()));
        }
        if self.results.is_empty() {
            return None;
        }

        let mut words = Vec::new();
        for result in &self.results {
            let Ok(Some(value)) = bindings.value(result) else { return None };
            words.push(value.to_string());
        }
        Some(format!("So it returns {}.", words.join(" or ")))
    }

    /// Returns the next states for these bindings. Whatever is unknown counts in favour of the
    /// history.
    fn step_with(
        &self,
        state: &Value,
        call: &Call<'_>,
        bindings: &Bindings,
    ) -> Result<Vec<Value>, String> {
        match (holds(&self.when, bindings)?, call.is_refused) {
            (Some(true), true) => return Ok(vec![state.clone()]),
            (Some(false), _) | (None, true) => return Ok(Vec::new()),
            (Some(true) | None, false) => {}
        }

        let results = self.possible_results(call, bindings)?;
        // If no expression reads the result, all possible results lead to the same states.
        let result_matters = self.accept.is_some() || self.remembers_result;
        if !results.is_empty() && !result_matters {
            return self.after(state, bindings);
        }
        let mut next = Vec::new();
        for result in results {
            next.extend(self.after(state, &bindings.with_result(result.as_ref()))?);
        }
        next.dedup();
        Ok(next)
    }

    /// Returns the results that both the file and the history allow; none stands for any.
    fn possible_results(
        &self,
        call: &Call<'_>,
        bindings: &Bindings,
    ) -> Result<Vec<Option<Value>>, String> {
        let listed = self.results.iter().map(|result| bindings.value(result));
        let mut listed = listed.collect::<Result<Vec<_>, _>>()?;
        if listed.is_empty() {
            listed.push(None);
        }
        let Some(seen) = call.result.cloned().map(plain) else { return Ok(listed) };
        let is_listed = listed.iter().any(|result| result.as_ref().is_none_or(|own| *own == seen));
        Ok(if is_listed { vec![Some(seen)] } else { Vec::new() })
    }

    /// Returns the states after the result in `bindings`; none if it is not accepted.
    fn after(&self, state: &Value, bindings: &Bindings) -> Result<Vec<Value>, String> {
        if holds(&self.accept, bindings)? == Some(false) {
            return Ok(Vec::new());
        }
        if self.changes.is_empty() {
            return Ok(vec![state.clone()]);
        }
        self.changes.iter().map(|change| change.apply(state, bindings)).collect()
    }
}

/// Whether a condition holds or is absent; none if that is unknown.
fn holds(condition: &Option<Expression>, bindings: &Bindings) -> Result<Option<bool>, String> {
    condition.as_ref().map_or(Ok(Some(true)), |condition| bindings.holds(condition))
}
