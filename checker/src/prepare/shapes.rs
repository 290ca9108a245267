//! Normalizes the other shapes in which people record the values of registers, locks and reads,
//! such as `[key, old, new]` for a cas.

use std::borrow::Cow;

use checker_base::history::{
    Completion, History, Layout, Outcome, Reading, Recorded, ValueId, Values,
};
use checker_base::models::Model;
use checker_base::models::lock::token_in;
use checker_base::models::names::own_name;

/// Gives values the shape that a model has for them.
pub(super) fn normalize(history: &mut Cow<'_, History>, model: Model) {
    let names = history.by_function("", |f| own_name(model, f).unwrap_or_default());
    if model.names("cas") && has_keys_in_cas(history, &names) {
        split_keys(history.to_mut(), &names);
    }
    if matches!(model, Model::Lock | Model::Mutex) {
        read_locks(history, &names, model == Model::Lock);
    }
    drop_placeholders(history, &names);
}

/// Whether there is a cas, and each is `[key, old, new]`.
fn has_keys_in_cas(history: &History, names: &[&str]) -> bool {
    if !names.contains(&"cas") {
        return false;
    }
    let mut all = history.operations().iter().filter(|o| names[o.function as usize] == "cas");
    all.all(|operation| match history.values().list(operation.value) {
        Some([key, _, _]) => is_key(*key) && [ValueId::NIL, *key].contains(&operation.key),
        _ => false,
    })
}

fn is_key(value: ValueId) -> bool {
    value.is_scalar() && ![ValueId::NIL, ValueId::TRUE, ValueId::FALSE].contains(&value)
}

/// Takes the key out of each cas, and out of `[key, value]` where a line has no other key.
fn split_keys(history: &mut History, names: &[&str]) {
    for place in 0..history.operations().len() {
        let operation = history.operations()[place];
        let recorded = history.recorded()[place];
        let is_cas = names[operation.function as usize] == "cas";
        let first =
            |value| history.values().list(value)?.first().copied().filter(|key| is_key(*key));
        let Some(key) = first(recorded.argument).or_else(|| first(recorded.response)) else {
            continue;
        };
        if !is_cas && operation.key != ValueId::NIL {
            continue;
        }

        let argument = without_key(history.values_mut(), key, recorded.argument, is_cas);
        let response = without_key(history.values_mut(), key, recorded.response, is_cas);
        // A read that returned `[key, null]` found nothing, whatever its invocation had.
        let is_nil = response == ValueId::NIL && recorded.response != ValueId::NIL;
        let argument = if is_nil && names[operation.function as usize] == "read" {
            response
        } else {
            argument
        };
        history.replace_values(place, key, Recorded { argument, response });
    }
}

fn without_key(values: &mut Values, key: ValueId, value: ValueId, is_cas: bool) -> ValueId {
    match values.list(value).and_then(|parts| parts.strip_prefix(&[key])) {
        Some(&[old, new]) if is_cas => values.push_list(&[old, new]),
        Some(&[value]) if !is_cas => value,
        Some([]) => ValueId::NIL,
        _ => value,
    }
}

/// Reads `false` as a refusal, and a token that has a name.
fn read_locks(history: &mut Cow<'_, History>, names: &[&str], has_tokens: bool) {
    let tokens = history.field("token");
    let is_plain =
        |recorded: &Recorded| recorded.response != ValueId::FALSE && recorded.response.is_scalar();
    let has_token_field = has_tokens && !tokens.is_absent();
    if !has_token_field && history.recorded().iter().all(is_plain) {
        return;
    }
    let rows =
        history.to_rows(Layout::default(), |place| (history.recorded()[place].response, true));
    let written: Vec<_> = rows.functions().map(str::to_string).collect();
    history.to_mut().read_rows(&rows, &written, |values, place, row| {
        let is_token = row.output != row.input && values.as_integer(row.output).is_some();
        let in_field = tokens.get(place);
        let token = if !has_tokens || is_token {
            None
        } else if in_field != ValueId::NIL {
            Some(in_field)
        } else {
            token_in(values, row.output)
        };
        let completion = match (names[row.function() + 1], row.output) {
            ("acquire", ValueId::FALSE) => Completion::Fail,
            (_, ValueId::FALSE) => Completion::Info,
            ("acquire", output) => Completion::Ok(token.unwrap_or(output)),
            (_, output) => Completion::Ok(output),
        };
        Reading { argument: row.input, completion, unused: ValueId::NIL }
    });
}

/// Clears the placeholders of reads: one that begins with 0 and ends with `null` found nothing.
/// Does nothing if no completion has a value, because the results are then on the invocations.
fn drop_placeholders(history: &mut Cow<'_, History>, names: &[&str]) {
    let reads: Vec<_> =
        names.iter().map(|f| matches!(*f, "read" | "get" | "dequeue" | "pop" | "peek")).collect();
    let is_read = |place: usize| reads[history.operations()[place].function as usize];
    let has_placeholder =
        |place: &usize| is_read(*place) && history.recorded()[*place].argument.is_scalar();
    let empty: Vec<_> = history.without_response().filter(has_placeholder).collect();
    let has_result = |(place, recorded): (usize, &Recorded)| {
        is_read(place)
            && recorded.response != ValueId::NIL
            && history.operations()[place].outcome == Outcome::Ok
    };
    if empty.is_empty() {
        return;
    }
    let are_results_on_completions =
        history.origin.is_mapped || history.recorded().iter().enumerate().any(has_result);
    if !are_results_on_completions {
        return;
    }
    for place in empty {
        let key = history.operations()[place].key;
        history.to_mut().replace_values(place, key, Recorded::default());
    }
}
