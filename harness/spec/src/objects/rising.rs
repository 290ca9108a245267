//! Lower bounds for tokens and revisions: after `accept: result > state.token`, a token that no
//! client saw is still not below the one before it. Without that, one unknown result would exempt
//! any later token that is too small.
//!
//! Only a few forms of expressions are recognised. Any other form loses the bound, which can turn
//! *invalid* into *unknown* and nothing else.

use serde_json::Value;

use super::bindings::{UNKNOWN, at_least, least};
use crate::template::Expression;

/// A part of the state that every accepted result exceeds.
#[derive(Clone, Debug)]
pub(super) struct Rising {
    /// The field; none for the whole state.
    field: Option<String>,
    /// Whether the result may also be equal to it.
    allows_equal: bool,
}

impl Rising {
    /// Finds `result > state.field` among the conditions that `and` joins.
    pub(super) fn of(accept: &Expression) -> Option<Self> {
        let tokens = accept.outer_tokens();
        if tokens.iter().any(|token| matches!(*token, "or" | "if")) {
            return None;
        }
        tokens.split(|token| *token == "and").find_map(|condition| {
            let (["result", operator @ (">" | ">="), part @ ..]
            | [part @ .., operator @ ("<" | "<="), "result"]) = condition
            else {
                return None;
            };
            Some(Self { field: field_of(part)?, allows_equal: operator.ends_with('=') })
        })
    }

    pub(super) fn field(&self) -> Option<&str> {
        self.field.as_deref()
    }

    /// Whether the value of an expression is always the result or this part, as in
    /// `result if argument else state.token`.
    pub(super) fn is_kept_by(&self, next: &Expression) -> bool {
        let fits =
            |part: &[&str]| part == ["result"] || field_of(part).as_ref() == Some(&self.field);
        let tokens = next.outer_tokens();
        let pieces: Vec<_> = tokens.split(|token| matches!(*token, "if" | "else")).collect();
        match pieces[..] {
            [only] => fits(only),
            [then, _condition, otherwise] => {
                tokens.contains(&"else") && fits(then) && fits(otherwise)
            }
            _ => false,
        }
    }

    /// Whether a result is certainly too small for a widened state.
    pub(super) fn rejects(&self, state: &Value, result: &Value) -> bool {
        let Some(bound) = self.bound(state) else { return false };
        let Some(result) = result.as_i64() else { return false };
        if self.allows_equal { result < bound } else { result <= bound }
    }

    /// Gives this part of the next state the bound that it had before, if it became unknown.
    pub(super) fn keep_bound(&self, state: &Value, next: &mut Value) {
        let part = next.pointer_mut(&self.pointer()).filter(|part| **part == UNKNOWN);
        if let Some((part, bound)) = part.zip(self.bound(state)) {
            *part = at_least(bound);
        }
    }

    fn bound(&self, state: &Value) -> Option<i64> {
        let part = state.pointer(&self.pointer())?;
        part.as_i64().or_else(|| least(part))
    }

    fn pointer(&self) -> String {
        self.field.as_ref().map_or(String::new(), |field| format!("/{field}"))
    }
}

/// Parses `state.field` as `Some(Some(field))` and `state` as `Some(None)`. Anything else is None.
fn field_of(tokens: &[&str]) -> Option<Option<String>> {
    match tokens {
        ["state"] => Some(None),
        ["state", ".", field] => Some(Some((*field).to_string())),
        _ => None,
    }
}
