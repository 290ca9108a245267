//! Explains why an object that is checked by its sequential specification is not linearizable.

mod kv;

use std::borrow::Cow;
use std::collections::HashSet;

use checker_base::history::{History, Object, View};
use checker_base::models::Model;
use checker_base::text::{describe, describe_operation, describe_process};

use super::super::argument::{Argument, IMPOSSIBLE, SHOWN_MAX, noun, place_of};
use super::super::explain_counter::SumBounds;

/// More states than this do not help a reader.
const STATES_MAX: usize = 4;

/// The evidence that an object is not linearizable.
pub(super) struct Evidence<'a> {
    /// The model by which the object is checked.
    pub(super) model: Model,
    /// The place of the operation that no order explains.
    pub(super) culprit: u32,
    /// Descriptions of the states that the object may have been in just before.
    pub(super) states: Vec<String>,
    /// The places of the operations that are not linearizable by themselves.
    pub(super) core: &'a [u32],
    /// The operations of the core that were open when the culprit completed.
    pub(super) open: Vec<u32>,
}

/// Explains why the culprit's result fits no state that the object may have been in.
pub(super) fn explain(history: &History, object: &Object<'_>, evidence: &Evidence<'_>) -> Argument {
    let view = |place: &u32| history.view(*place as usize);
    let Evidence { model, states, open, .. } = evidence;
    let culprit = view(&evidence.culprit);
    let reason = if *model == Model::Kv { kv::reason(history, object, culprit) } else { None };
    let core: Vec<_> = evidence.core.iter().map(view).collect();
    let texts = if *model == Model::Kv { kv::possible_texts(&core, culprit) } else { None };
    let open: Vec<_> = open.iter().map(view).filter(|open| *open != culprit).collect();

    let mut explanation = vec![format!("{}.", describe(culprit))];
    explanation.extend(reason.as_ref().map(|reason| reason.sentence.clone()));
    explanation.push(possible_states(noun(*model), texts.as_ref().unwrap_or(states)));
    explanation.push(open_operations(&open));
    explanation.push(match core.len() {
        1 => "This operation is impossible by itself.".into(),
        count => format!("These {count} operations are not linearizable, whatever the others did."),
    });

    let kind = match &reason {
        Some(reason) => reason.kind.into(),
        None => kind(history, object, *model, culprit),
    };
    let named = reason.into_iter().flat_map(|reason| reason.named);
    let shown = shown(&core, culprit).into_iter().chain(named);
    let shown = shown.map(|operation| place_of(history, operation)).collect();
    Argument { kind, culprit: evidence.culprit, steps: explanation, shown }
}

/// Names the violation, as far as the model reveals more than that the result is impossible.
fn kind(
    history: &History,
    object: &Object<'_>,
    model: Model,
    culprit: View<'_>,
) -> Cow<'static, str> {
    match (model, culprit.value().as_i64()) {
        (Model::Counter, Some(sum)) => SumBounds::of(history, object, culprit).kind(sum.into()),
        _ => IMPOSSIBLE.into(),
    }
}

/// Selects the operations to list: the core, or the last of a large core that began before the
/// culprit completed.
fn shown<'a>(core: &[View<'a>], culprit: View<'a>) -> Vec<View<'a>> {
    let mut shown = core.to_vec();
    if shown.len() > SHOWN_MAX {
        let last =
            |operation: &View<'_>| operation.completed().unwrap_or_else(|| operation.invoked());
        shown.sort_by_key(last);
        shown.retain(|operation| operation.invoked() < culprit.completed().unwrap_or(usize::MAX));
        shown.drain(..shown.len().saturating_sub(SHOWN_MAX));
    }
    shown
}

/// Describes the states in which an object may have been. Lists only the first few distinct ones,
/// because a long list shows only that many operations were open.
pub(super) fn possible_states(noun: &str, states: &[String]) -> String {
    let mut states: Vec<&str> = states.iter().map(String::as_str).collect();
    let mut met = HashSet::new();
    states.retain(|state| met.insert(*state));
    match states[..] {
        [] => format!("The state of {noun} just before is not known."),
        [state] => format!("The only possible state of {noun} just before: {state}."),
        _ => {
            let more = states.len().saturating_sub(STATES_MAX);
            let shown = states[..states.len() - more].join("; ");
            let rest = if more > 0 { format!("; and {more} more") } else { String::new() };
            format!("The possible states of {noun} just before: {shown}{rest}.")
        }
    }
}

/// Says which operations were open, and that none of them makes the result possible.
fn open_operations(open: &[View<'_>]) -> String {
    let shown: Vec<_> = open
        .iter()
        .take(SHOWN_MAX)
        .map(|open| format!("{} ({})", describe_operation(*open), describe_process(*open)))
        .collect();
    match shown.as_slice() {
        [] => "No open operation could have changed that.".into(),
        shown => {
            format!("No open operation makes the result possible either: {}.", shown.join(", "))
        }
    }
}
