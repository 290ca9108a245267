//! Responses of plain updates that may be the state, as those of `INCR` and `GETSET` are. No
//! built-in model checks them, so a pass may hide a lost update.

use std::collections::BTreeSet;

use checker_base::history::ValueId;
use checker_base::import::Part;
use checker_base::import::wrapper::{is_acknowledgement, is_empty};
use checker_base::models::Model::{CasRegister, Counter, Kv, Register};
use checker_base::text::name;
use rustc_hash::FxHashSet;

use super::states::{self, Responses};
use super::{Case, Kind, Op, ignored};

/// Finds a part of responses that looks like the state, but can be neither the state before its
/// update nor that after it.
pub(super) fn contradictory(case: &Case<'_>, parts: &[Part]) -> Option<String> {
    let has_state = matches!(case.model, Register | CasRegister | Kv | Counter);
    if !has_state || !case.history.origin.is_inferred {
        return None;
    }
    // Another field, such as `prev`, may be a response if only updates have it.
    let own = parts.iter().filter(|it| case.entries(it).all(|(op, _)| op.kind != Kind::Read));
    let own: FxHashSet<_> = own.map(|part| &part.name).collect();
    let mut candidates = ignored::of_updates(case);
    candidates.retain(|part| part.is_output() || own.contains(&part.name));
    candidates.iter().filter(|part| !part.is_metadata()).find_map(|part| {
        let mut all = by_update(case, part).filter(|responses| may_be_states(case, responses));
        let responses = all.find(|responses| states::contradict(case, responses))?;
        let first = case.history.view(*responses.keys().min()?);
        let line = first.line();
        let f = name(first.f());
        Some(format!(
            "line {line}: the history may be invalid if `{}` is the state before or after each \
             {f}, which {} does not check: a custom object can (docs/objects.md), and a map \
             ignores it",
            part.name, case.model
        ))
    })
}

/// Divides a part among the updates, because a put may return something else than an append.
fn by_update(case: &Case<'_>, part: &Part) -> impl Iterator<Item = Responses> {
    let states = case.entries(part).filter_map(|(op, it)| Some((op.place, state(case, op, it)?)));
    let states: Responses = states.collect();
    let update = move |place: usize| (case.op(place).name, is_delete(case, place));
    let updates = BTreeSet::from_iter(states.keys().copied().map(update));
    updates.into_iter().map(move |wanted| {
        let calls = case.successes(Kind::Update).filter(|op| update(op.place) == wanted);
        calls.map(|op| (op.place, states.get(&op.place).copied().unwrap_or_default())).collect()
    })
}

/// Returns the state that a response may show. A written value always counts. Any other does not if
/// it is empty, or if it repeats the key, as a part of etcd's `prev_kv` does.
fn state(case: &Case<'_>, op: Op<'_>, response: ValueId) -> Option<ValueId> {
    let value = match case.values().list(response) {
        // A batch of one command has a list of one response.
        Some([only]) if !case.written.contains(&response) => *only,
        _ => response,
    };
    let is_key = value == op.key && case.values().as_text(value).is_some();
    let says_nothing = is_key || is_empty(case.values(), value);
    let may_be_state = case.written.contains(&value) || !says_nothing;
    may_be_state.then_some(value)
}

/// Whether an update is a delete. In a counter, the updates with an implied value are increments.
fn is_delete(case: &Case<'_>, place: usize) -> bool {
    case.model != Counter && case.implies_value(case.op(place))
}

/// Whether responses are more than a constant, statuses, or echoes of the arguments.
fn may_be_states(case: &Case<'_>, responses: &Responses) -> bool {
    let recorded = case.history.recorded();
    let values = case.values();
    let distinct: FxHashSet<_> = responses.values().copied().collect();
    let are_deletes = responses.keys().next().is_some_and(|place| is_delete(case, *place));
    let are_statuses = distinct.iter().all(|it| match values.words(*it).as_str() {
        // These say whether a delete found a value, which `deletes` examines.
        "0" | "1" if are_deletes => true,
        _ if case.written.contains(it) => false,
        _ => is_acknowledgement(values, *it) || matches!(values.as_integer(*it), Some(200..205)),
    });
    // A single value can be a state only if it is a string that an update wrote.
    let is_written_text = |it: &ValueId| values.as_text(*it).is_some() && case.written.contains(it);
    let is_constant = distinct.len() == 1 && !distinct.iter().all(is_written_text);
    let are_echoes = responses.iter().all(|(place, it)| *it == recorded[*place].argument);
    !(is_constant || are_statuses || are_echoes)
}
