//! Operations on a custom object, which a user's file specifies. The verifier has no specification
//! of its own for these. It shares that of the checker, and only its search is independent.

use std::hash::{Hash, Hasher};
use std::sync::{Arc, OnceLock};

use checker_base::history::{Ending, Exchanges, History, Operation};
use checker_base::specification::{Approximation, Call, CustomObject};
use serde_json::Value;

use super::limits::{Budget, GaveUp};

/// The most states in which an object may be at once. The verifier gives up beyond that.
const STATES_MAX: usize = 1_000;

/// The estimated memory of a map, and of each of its entries beyond its name and value.
const MAP_BYTES: usize = 512;
const MAP_ENTRY_BYTES: usize = 96;

/// An operation on the object.
#[derive(Clone, Debug)]
pub(super) struct CustomCall {
    context: Arc<Context>,
    f: String,
    argument: Value,
    /// None if the result is unknown.
    result: Option<Value>,
    /// Whether the state of the object forbade it.
    is_forbidden: bool,
}

/// What the operations of one proof share.
#[derive(Debug)]
struct Context {
    object: Arc<CustomObject>,
    approximation: Approximation,
    budget: Budget,
    /// Why some next states are missing.
    trouble: OnceLock<GaveUp>,
}

impl CustomCall {
    /// Whether the operation never changes the state.
    pub(super) fn changes_nothing(&self) -> bool {
        self.is_forbidden || self.context.object.specification.is_reader(&self.f)
    }

    /// Whether the operation leaves the set of possible states as it is. A mere reader may still
    /// narrow that set, if the object can be in several states.
    pub(super) fn is_observer(&self) -> bool {
        let Context { object, approximation, .. } = &*self.context;
        object.is_deterministic && *approximation == Approximation::Exact && self.changes_nothing()
    }

    /// Applies the operation to all states in which the object may be. If it is possible in none,
    /// returns false and leaves them as they are.
    pub(super) fn apply(&self, states: &mut Vec<Value>) -> bool {
        let next = self.next_states(states).unwrap_or_else(|reason| self.give_up(reason));
        let is_possible = !next.is_empty();
        if is_possible {
            *states = next;
        }
        is_possible
    }

    /// Returns the distinct states to which the operation leads from any of `states`.
    fn next_states(&self, states: &[Value]) -> Result<Vec<Value>, GaveUp> {
        let mut next = Vec::new();
        for state in states {
            self.context.budget.check_time()?;
            let after = self.step(state).map_err(GaveUp::because);
            next.extend(after.unwrap_or_else(|reason| self.give_up(reason)));
            if next.len() > STATES_MAX {
                sort_and_dedup(&mut next);
            }
            if next.len() > STATES_MAX {
                return Err(GaveUp::because(format!("{} leads to too many states", self.f)));
            }
        }
        sort_and_dedup(&mut next);
        Ok(next)
    }

    fn step(&self, state: &Value) -> Result<Vec<Value>, String> {
        let Self { context, f, argument, result, is_forbidden } = self;
        let call = Call::new(f, argument, result.as_ref()).refused(*is_forbidden);
        let next = context.approximation.step(&*context.object.specification, state, &call)?;
        if !*is_forbidden {
            return Ok(next);
        }
        // A forbidden operation fits only a state from which it leads nowhere, and keeps it.
        Ok(if next.is_empty() { vec![state.clone()] } else { Vec::new() })
    }

    /// Records the first reason why next states are missing, and returns no states.
    fn give_up(&self, reason: GaveUp) -> Vec<Value> {
        self.context.trouble.get_or_init(|| reason);
        Vec::new()
    }

    /// Returns the fields that equality and hashing use: all but the shared context.
    fn identity(&self) -> (&str, &Value, &Option<Value>, bool) {
        (&self.f, &self.argument, &self.result, self.is_forbidden)
    }
}

impl PartialEq for CustomCall {
    fn eq(&self, other: &Self) -> bool {
        self.identity() == other.identity()
    }
}

impl Eq for CustomCall {}

impl Hash for CustomCall {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.identity().hash(state);
    }
}

/// Reads the operations on custom objects.
pub(super) struct CustomCalls<'a> {
    history: &'a History,
    exchanges: Exchanges<'a>,
    context: Arc<Context>,
}

impl<'a> CustomCalls<'a> {
    pub(super) fn new(history: &'a History, object: &Arc<CustomObject>, budget: Budget) -> Self {
        let object = object.clone();
        let approximation = Approximation::Exact;
        let context = Context { object, approximation, budget, trouble: OnceLock::new() };
        Self { history, exchanges: Exchanges::of(history), context: Arc::new(context) }
    }

    /// Begins the proof about the object with these operations. An order may use only states that
    /// are possible, and a core must be impossible in all that may be.
    pub(super) fn begin(&mut self, places: &[u32], is_order: bool) {
        let is_needed = |f: &str| self.context.object.specification.is_open_ended(f);
        let approximation = match self.exchanges.guesses(places.iter().copied(), is_needed) {
            None => Approximation::Exact,
            Some(guesses) if is_order => Approximation::Under(guesses),
            Some(_) => Approximation::Over,
        };
        self.restart(approximation);
    }

    /// Forgets the trouble of an attempt, and returns whether there was any.
    pub(super) fn take_trouble(&mut self) -> bool {
        let had_trouble = self.trouble().is_some();
        self.restart(self.context.approximation.clone());
        had_trouble
    }

    /// Replaces the shared context by one without recorded trouble.
    fn restart(&mut self, approximation: Approximation) {
        let object = self.context.object.clone();
        let budget = self.context.budget;
        let trouble = OnceLock::new();
        self.context = Arc::new(Context { object, approximation, budget, trouble });
    }

    pub(super) fn initial(&self) -> Vec<Value> {
        vec![self.context.object.specification.initial()]
    }

    /// Says why some next states were missing during the current proof.
    pub(super) fn trouble(&self) -> Option<&GaveUp> {
        self.context.trouble.get()
    }

    /// Returns an operation of this name, or nothing if it has no consequence.
    pub(super) fn of(&self, f: &str, place: u32, operation: &Operation) -> Option<CustomCall> {
        let exchange = self.exchanges.get(place, operation);
        let json = |value| self.history.values().json(value);
        let (result, is_forbidden) = match exchange.ending {
            Ending::Returned(result) => (Some(json(result)), false),
            Ending::Unknown if self.context.object.specification.is_reader(f) => return None,
            Ending::Unknown => (None, false),
            Ending::Forbidden => (None, true),
            Ending::Failed => return None,
        };
        let context = self.context.clone();
        let argument = json(exchange.argument);
        Some(CustomCall { context, f: f.into(), argument, result, is_forbidden })
    }
}

/// Estimates the memory of a value. A map takes whole nodes of a B-tree.
pub(super) fn bytes(value: &Value) -> usize {
    let held = match value {
        Value::String(text) => text.len(),
        Value::Array(items) => items.iter().map(bytes).sum(),
        Value::Object(fields) => {
            let fields =
                fields.iter().map(|(name, value)| MAP_ENTRY_BYTES + name.len() + bytes(value));
            MAP_BYTES + fields.sum::<usize>()
        }
        _ => 0,
    };
    size_of::<Value>() + held
}

fn sort_and_dedup(states: &mut Vec<Value>) {
    if states.len() > 1 {
        states.sort_by_cached_key(Value::to_string);
        states.dedup();
    }
}
