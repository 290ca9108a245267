//! Finds other readings of the responses from which the reader inferred an outcome or a token.

use checker_base::history::{Outcome, Rows, Shape, ValueId};
use checker_base::import::Part;
use checker_base::import::status::{self, Hint};
use checker_base::import::wrapper::Wrappers;
use checker_base::models::Model;
use rustc_hash::FxHashSet;

use super::{Alternative, Case, Change, Kind, Op};

/// Lists the other readings of responses that made an outcome unknown.
pub(super) fn of_unknown_outcomes(case: &Case<'_>, parts: &[Part]) -> Vec<Alternative> {
    let Some(rows) = case.rows else { return Vec::new() };
    let responses = parts.iter().filter(|part| part.is_response);
    let errors = responses.filter_map(|part| errors_about_state(case, rows, part));
    errors.chain(unused_flags(case, rows)).chain(zeros_as_mismatches(case, rows)).collect()
}

/// Whether only its response made the reader take an operation for *info*.
fn is_inferred_info(rows: &Rows, op: &Op<'_>) -> bool {
    let row = &rows.all[op.place];
    op.view.outcome() == Outcome::Info && row.operation.outcome == Outcome::Ok && !row.has_error()
}

/// Reads an unknown word, as in `{"err":"nope"}`, as a miss or a refusal. It is neither if a
/// success or a plain update has it too.
fn errors_about_state(case: &Case<'_>, rows: &Rows, part: &Part) -> Option<Alternative> {
    let usual = case.entries(part).filter(|(op, _)| op.is_ok || op.kind == Kind::Update);
    let usual: FxHashSet<_> = usual.map(|(_, value)| value).collect();
    let unusual = case
        .entries(part)
        .filter(|(_, value)| !usual.contains(value) && !case.written.contains(value));
    let errors = unusual.filter(|(_, value)| match case.values().as_text(*value) {
        None | Some("") => false,
        Some(text) => status::of_word(text).is_none() && Hint::of(text) != Some(Hint::Unavailable),
    });
    let ops = errors.map(|(op, _)| op).filter(|op| is_inferred_info(rows, op));
    Change::Negative.of(ops, |_| format!("what the error in `{}` means", part.name))
}

/// Reads `{"ok":false}` as a success of a plain update that never succeeded otherwise. Go writes
/// `false` for a field that the update does not set.
fn unused_flags(case: &Case<'_>, rows: &Rows) -> Option<Alternative> {
    let succeeded: FxHashSet<_> = case.successes(Kind::Update).map(|op| op.name).collect();
    let mut wrappers = Wrappers::default();
    let updates = case.ops().filter(|op| op.kind == Kind::Update && is_inferred_info(rows, op));
    let ops = updates.filter(|op| !succeeded.contains(op.name)).filter(|op| {
        let response = wrappers.parts(case.values(), rows.all[op.place].output);
        response.is_some_and(|it| !it.is_unknown && it.outcome == ValueId::FALSE)
    });
    let question = "whether `false` in its response is a failure, or a field that it does not use";
    Change::Succeeded.of(ops, |_| question)
}

/// Reads the response 0 or `"false"` of a cas as a mismatch, unless it repeats an argument.
fn zeros_as_mismatches(case: &Case<'_>, rows: &Rows) -> Option<Alternative> {
    let output = |op: &Op<'_>| rows.all[op.place].output;
    let swaps = case.ops().filter(|op| op.name == "cas" && is_inferred_info(rows, op));
    let ops = swaps.filter(|op| {
        let Some((old, new)) = case.values().pair(op.value) else { return false };
        matches!(case.values().shape(output(op)), Shape::Integer(0) | Shape::Text("false"))
            && ![old, new].contains(&output(op))
    });
    let question = |op| format!("whether the response {} means `mismatch`", case.show(output(&op)));
    Change::Negative.of(ops, question)
}

/// Reads a cas as refused if its response says no more than that of a write. If both return `{}`,
/// the recorder may have omitted `"swapped":false`.
pub(super) fn unconfirmed(case: &Case<'_>, parts: &[Part]) -> Option<Alternative> {
    let rows = case.rows?;
    let values = case.values();
    let swaps = case.ops().filter(|op| op.name == "cas");
    // A recorder that shows refusals as failures or as errors omits no flag.
    let has_failure = swaps.clone().any(|op| op.view.outcome() == Outcome::Fail);
    let mut with_errors = of_unknown_outcomes(case, parts).into_iter().flat_map(|it| it.places);
    if has_failure || with_errors.any(|place| case.op(place).name == "cas") {
        return None;
    }

    // Returns the names of the fields of a response, and how many of them are `true`.
    let fields = |op: Op<'_>| {
        let Shape::Map(entries) = values.shape(rows.all[op.place].output) else { return None };
        let flags = entries.as_flattened().iter().filter(|it| **it == ValueId::TRUE).count();
        Some((Vec::from_iter(entries.iter().map(|[name, _]| name)), flags))
    };
    let (names_of_writes, flags_of_writes): (FxHashSet<_>, Vec<_>) =
        case.successes(Kind::Update).filter_map(fields).unzip();
    let flags_max = flags_of_writes.into_iter().max()?;

    let mut wrappers = Wrappers::default();
    let ops = swaps.filter(|op| op.is_ok && !rows.all[op.place].has_outcome).filter(|op| {
        let Some((names, flags)) = fields(*op) else { return false };
        let is_like_write = names_of_writes.contains(&names) && flags <= flags_max;
        let output = rows.all[op.place].output;
        is_like_write && wrappers.parts(values, output).is_some_and(|it| it.outcome == ValueId::NIL)
    });
    case.refusal().of(ops, |_| "whether this cas succeeded, which its response does not say")
}

/// Makes the grants of a lock unknown if all of their tokens may be statuses of HTTP.
pub(super) fn statuses_as_tokens(case: &Case<'_>) -> Option<Alternative> {
    if case.model != Model::Lock {
        return None;
    }
    let rows = case.rows?;
    let token = |op: Op<'_>| case.values().as_integer(rows.all[op.place].output);
    let grants = case.successes(Kind::Conditional).filter(|op| token(*op).is_some());
    if !grants.clone().all(|op| matches!(token(op), Some(200..205 | 400..430 | 500..505))) {
        return None;
    }
    Change::Unknown.of(grants, |op| {
        let response = case.show(rows.all[op.place].output);
        format!("whether the response {response} is a token or a status")
    })
}
