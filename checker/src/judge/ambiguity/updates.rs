//! Responses of plain updates that may be the state, as those of `INCR` and `GETSET` are. No
//! built-in model checks them.

use rustc_hash::{FxHashMap, FxHashSet};
use serde_json::Value;

use super::ignored::{self, Part};
use super::{Case, Kind, WEAKENED_TIME_MAX};
use crate::history::wrapper::{is_acknowledgement, is_empty, is_output};
use crate::history::{History, Outcome, ValueId};
use crate::linearizability::{Limits, check_custom};
use crate::models::Model;
use crate::prepare::{self, implies_value};
use crate::specification::{Call, ObjectConsistency, Specification};
use crate::text::name;
use crate::verdict::Verdict;

/// The responses of all successful calls of one update, by their places. Nil stands for the
/// initial state.
type Responses = FxHashMap<usize, ValueId>;

/// Finds a part of responses that looks like the state, but can be neither the state before its
/// update nor that after it.
pub(super) fn contradictory(case: &Case<'_>, parts: &[Part]) -> Option<String> {
    use Model::{CasRegister, Counter, Kv, Register};
    if !matches!(case.model, Register | CasRegister | Kv | Counter)
        || !case.history.origin.is_inferred
    {
        return None;
    }
    // Another field may be a response if only updates have it.
    let is_own = |it: &Part| it.entries.iter().all(|entry| case.kind(entry.0) != Kind::Read);
    let may_be_response = |part: &&Part| {
        part.is_response
            || is_output(&part.name)
            || parts.iter().any(|it| it.name == part.name && is_own(it))
    };
    let of_updates = ignored::of_updates(case);
    let parts = of_updates.iter().filter(may_be_response).filter(|part| !part.is_metadata());
    let mut all = parts.flat_map(|part| by_update(case, part).map(move |it| (part, it)));
    let (part, responses) = all.find(|(_, it)| look_like_states(case, it) && !fit(case, it))?;
    let first = case.history.view(*responses.keys().min()?);
    Some(format!(
        "line {}: the history may be invalid if `{}` is the state before or after each {}, which \
         {} does not check: a custom object can (docs/objects.md), and a map ignores it",
        first.line(),
        part.name,
        name(first.f()),
        case.model
    ))
}

/// Divides a part among the updates, because a put may return something else than an append.
fn by_update<'a>(case: &'a Case<'_>, part: &'a Part) -> impl Iterator<Item = Responses> + 'a {
    let (values, operations) = (case.history.values(), case.history.operations());
    let says_more = |value| case.written.contains(&value) || !is_empty(values, value);
    let entries = part.entries.iter().copied().filter(|it| says_more(it.1));
    let entries: Responses = entries.filter(|it| case.kind(it.0) == Kind::Update).collect();
    let mut updates: Vec<_> = entries.keys().map(|at| operations[*at].function).collect();
    updates.sort_unstable();
    updates.dedup();
    updates.into_iter().map(move |function| {
        let own = case.successes(Kind::Update).filter(|at| operations[*at].function == function);
        own.map(|at| (at, entries.get(&at).copied().unwrap_or_default())).collect()
    })
}

/// Whether responses vary, are no echoes, and at least half of them can have been the state.
fn look_like_states(case: &Case<'_>, responses: &Responses) -> bool {
    let (history, values) = (case.history, case.history.values());
    let Some(&first) = responses.keys().next() else { return false };
    let distinct: FxHashSet<_> = responses.values().copied().collect();
    let is_status = |it: &ValueId| !case.written.contains(it) && is_acknowledgement(values, *it);
    let is_echo = |(at, it): (&usize, &ValueId)| *it == history.recorded()[*at].argument;
    if distinct.len() < 2 || distinct.iter().all(is_status) || responses.iter().all(is_echo) {
        return false;
    }
    let varies = 2 * distinct.len() >= responses.len();
    match case.name(first) {
        "add" => 2 * sums(case, responses) > responses.len() && (varies || has_keys(case)),
        "append" => distinct.iter().any(|it| case.written.contains(it)),
        _ if implies_value(case.model, history.view(first).f()) => false,
        _ => 2 * earlier_values(case, responses) >= responses.len(),
    }
}

fn has_keys(case: &Case<'_>) -> bool {
    case.history.operations().windows(2).any(|pair| pair[0].key != pair[1].key)
}

/// Counts the responses that the additions to their key can have reached.
fn sums(case: &Case<'_>, responses: &Responses) -> usize {
    let (values, operations) = (case.history.values(), case.history.operations());
    let number = |value, absent| values.as_integer(value).map_or(absent, i64::unsigned_abs);
    let mut totals = FxHashMap::<_, u64>::default();
    for place in (0..operations.len()).filter(|at| case.kind(*at) == Kind::Update) {
        let total = totals.entry(operations[place].key).or_default();
        *total = total.saturating_add(number(case.value(place), 1));
    }
    let has_initial = !case.settings.options.initial.is_empty();
    let is_reached = |(at, it): &(&usize, &ValueId)| match values.as_integer(**it) {
        Some(sum) => has_initial || sum.unsigned_abs() <= totals[&operations[**at].key],
        None => **it == ValueId::NIL,
    };
    responses.iter().filter(is_reached).count()
}

/// Counts the responses that were written to their key before. Nil counts once for each key.
fn earlier_values(case: &Case<'_>, responses: &Responses) -> usize {
    let (history, operations) = (case.history, case.history.operations());
    let mut first_writes = FxHashMap::default();
    for (place, operation) in operations.iter().enumerate().rev() {
        let value = match case.kind(place) {
            Kind::Read => continue,
            Kind::Conditional => history.values().pair(operation.value).unwrap_or_default().1,
            Kind::Update => history.recorded()[place].argument,
        };
        first_writes.insert((operation.key, value), operation.invoked);
    }
    let mut new_keys = FxHashSet::default();
    let is_earlier = |(at, value): &(&usize, &ValueId)| {
        let (key, completed) = (operations[**at].key, operations[**at].completed);
        first_writes.get(&(key, **value)).is_some_and(|invoked| *invoked < completed)
            || **value == ValueId::NIL && new_keys.insert(key)
    };
    responses.iter().filter(is_earlier).count()
}

/// Whether the history is valid if the responses are states.
fn fit(case: &Case<'_>, responses: &Responses) -> bool {
    let Some(history) = with_responses(case, responses) else { return true };
    let initial = match case.model {
        Model::Kv => "".into(),
        Model::Counter => 0.into(),
        _ => Value::Null,
    };
    [false, true].into_iter().any(|is_after| {
        let object = Responding { initial: initial.clone(), is_after };
        let time = case.time_left().min(WEAKENED_TIME_MAX);
        let limits = Limits { time, ..case.settings.limits };
        let consistency = ObjectConsistency::Linearizable;
        check_custom(&history, &object, consistency, &limits, false).0.verdict == Verdict::Valid
    })
}

/// Gives each operation the argument `[value]` or `[value, response]`.
fn with_responses(case: &Case<'_>, responses: &Responses) -> Option<History> {
    let history = prepare::for_model(case.history, case.model, &case.settings.options).ok()?;
    let initial_writes = history.operations().len() - case.history.operations().len();
    let (mut other, mut views) = (history.as_ref().clone(), history.views().enumerate());
    let changed = other.change_operations(|values, operation| {
        let (place, view) = views.next()?;
        let response = place.checked_sub(initial_writes).and_then(|at| responses.get(&at));
        let f = match view.f() {
            _ if operation.outcome == Outcome::Fail => "failure",
            "read" | "get" => "read",
            f => ["cas", "append", "add"].into_iter().find(|it| *it == f).unwrap_or("write"),
        };
        let both = [operation.value, response.copied().unwrap_or_default()];
        Some((f, values.push_list(&both[..1 + usize::from(response.is_some())])))
    });
    changed.ok().map(|()| other)
}

/// A register, text or counter whose updates may return its state.
struct Responding {
    initial: Value,
    is_after: bool,
}

impl Responding {
    fn state_of<'a>(&'a self, value: &'a Value) -> &'a Value {
        if value.is_null() { &self.initial } else { value }
    }

    fn apply(&self, state: &Value, f: &str, value: &Value) -> Option<Value> {
        match f {
            "read" => (state == value).then(|| state.clone()),
            "write" => Some(value.clone()),
            "cas" => (value[0] == *state).then(|| value[1].clone()),
            "append" => Some([state.as_str()?, value.as_str()?].concat().into()),
            "add" => Some(state.as_i64()?.checked_add(value.as_i64()?)?.into()),
            _ => None,
        }
    }
}

impl Specification for Responding {
    type State = Value;

    fn initial(&self) -> Value {
        self.initial.clone()
    }

    fn step(&self, state: &Value, call: &Call<'_>) -> Vec<Value> {
        let next = self.apply(state, call.f, self.state_of(&call.argument[0]));
        let response = call.argument.get(1).map(|it| self.state_of(it));
        let agrees =
            |next: &Value| response.is_none_or(|it| it == if self.is_after { next } else { state });
        next.into_iter().filter(agrees).collect()
    }

    fn is_reader(&self, f: &str) -> bool {
        f == "read"
    }

    fn bytes(&self, state: &Value) -> usize {
        size_of::<Value>() + state.as_str().map_or(0, str::len)
    }
}
