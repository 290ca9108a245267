//! Responses that may say whether a delete found a value. No built-in model checks that, so two
//! deletes could both find the value of one put, and the history would pass.

use checker_algorithms::linearizability;
use checker_base::history::{History, Outcome, Shape, ValueId};
use checker_base::import::Part;
use checker_base::import::status::Hint;
use checker_base::import::wrapper::{is_acknowledgement, is_empty};
use checker_base::models::Model;
use checker_base::models::names::implies_value;
use checker_base::verdict::Verdict;
use rustc_hash::FxHashMap;

use super::{Case, Change, Kind, ignored};
use crate::prepare;

/// Finds a part that contradicts the history if it says whether a delete found a value.
pub(super) fn contradictory(case: &Case<'_>) -> Option<String> {
    let origin = &case.history.origin;
    let has_deletes = matches!(case.model, Model::Register | Model::CasRegister | Model::Kv);
    let is_native = !origin.is_inferred && !origin.is_mapped;
    if !has_deletes || is_native {
        return None;
    }
    // The reader takes an update that returns `false` for *info*. If only deletes do, they may have
    // succeeded and found nothing.
    let unstated = case.ops_with_rows().filter(|(_, row)| !row.has_outcome);
    let with_false = unstated.filter(|(_, row)| row.output == ValueId::FALSE).map(|(op, _)| op);
    let unknown = with_false.filter(|op| op.kind == Kind::Update && !op.is_ok);
    let are_deletes = unknown.clone().all(|op| case.implies_value(op));
    if are_deletes && let Some(successes) = Change::Succeeded.of(unknown, |_| "") {
        let other = case.changed(&[successes]);
        let other = Case::new(&other, case.rows, case.model, case.verdict, case.settings);
        return examine(&Case { started: case.started, ..other });
    }
    examine(case)
}

/// Names the first part with which the history is invalid, or the search reaches a limit.
fn examine(case: &Case<'_>) -> Option<String> {
    let is_delete = case.history.by_function(false, |f| implies_value(case.model, f));
    let deletes = case.successes(Kind::Update).filter(|op| is_delete[op.function as usize]);
    let deletes: Vec<_> = deletes.map(|op| op.place).collect();
    let line = case.history.view(*deletes.first()?).line();
    let part = responses(case, &deletes).into_iter().find(|part| {
        let Some(found) = results(case, &deletes, part) else { return false };
        let limits = case.settings.limits.with_time(case.time_left());
        let Some(history) = reduced_to_presence(case, &found) else { return false };
        linearizability::check(&history, Model::CasRegister, &limits).verdict != Verdict::Valid
    })?;
    Some(format!(
        "line {line}: the history may be invalid if `{}` says whether a delete found a value, \
         which {} does not check: a custom object can (docs/objects.md); to ignore it, give \
         deletes `result: none` in a map",
        part.name, case.model
    ))
}

/// Lists the parts of the responses, and the ignored flags that no write sets.
fn responses(case: &Case<'_>, deletes: &[usize]) -> Vec<Part> {
    let is_flag = |(place, value): &(usize, ValueId)| match case.values().shape(*value) {
        Shape::Bool(true) | Shape::Integer(1) => deletes.binary_search(place).is_ok(),
        _ => is_empty(case.values(), *value),
    };
    let mut parts = ignored::of_updates(case);
    // Unless a map names the result of deletes, any field that it leaves out may be that result.
    if case.history.origin.is_mapped && !case.history.origin.maps_result_of_deletes {
        parts.extend(ignored::parts(case));
        for part in &mut parts {
            part.entries.retain(|(place, _)| case.op(*place).kind == Kind::Update);
        }
    }
    parts.retain(|part| part.is_output() || part.entries.iter().all(is_flag));
    parts
}

/// Returns whether each delete found a value, if a part may say so. One plain response, such as 0
/// or `OK`, means the opposite of all others: of `a`, null and `b`, only null found nothing.
fn results(case: &Case<'_>, deletes: &[usize], part: &Part) -> Option<FxHashMap<usize, bool>> {
    let values = case.values();
    let entries = part.by_place();
    let all = deletes.iter().map(|place| entries.get(place).copied().unwrap_or_default());
    let is_nothing = |it: ValueId| is_empty(values, it) || values.as_text(it) == Some("0");

    // Choose the plain response: a constant, else null, else a status.
    let first = all.clone().next()?;
    let plain = if all.clone().all(|it| it == first) {
        if !is_specific(case, deletes, part, first) {
            return None;
        }
        first
    } else if all.clone().any(|it| it == ValueId::NIL) {
        ValueId::NIL
    } else {
        let is_error = |it| values.as_text(it).and_then(Hint::of).is_some();
        all.clone()
            .find(|it| is_nothing(*it) || is_acknowledgement(values, *it) || is_error(*it))?
    };

    // Decide whether the plain response means that a value was found.
    let is_absence = |text: &str| Hint::of(text) == Some(Hint::Absent);
    let is_miss = |it| is_absence(&values.words(it)) || matches!(values.as_integer(it), Some(..0));
    let mut unwritten = all.clone().filter(|it| *it != ValueId::NIL && !case.written.contains(it));
    let plain_has_found = match unwritten.find(|it| is_miss(*it)) {
        // A response such as `NOT_FOUND` or -1 says which side found nothing.
        Some(miss) => miss != plain,
        // Otherwise the name does: both `found: true` and `missing: false` found a value.
        None => is_nothing(plain) == is_absence(&part.name),
    };
    let found = all.map(|it| if it == plain { plain_has_found } else { !plain_has_found });
    Some(deletes.iter().copied().zip(found).collect())
}

/// Whether a flag or count that all deletes have is more than the acknowledgement of any update.
fn is_specific(case: &Case<'_>, deletes: &[usize], part: &Part, value: ValueId) -> bool {
    let mut of_writes = part.entries.iter().filter(|(at, _)| deletes.binary_search(at).is_err());
    match case.values().shape(value) {
        Shape::Bool(_) | Shape::Integer(1) | Shape::Text("1") => {
            of_writes.all(|(_, other)| *other != value)
        }
        // If writes have the part at all, 0 may be a field that deletes leave unset.
        Shape::Integer(0) => part.is_response && of_writes.next().is_none(),
        _ => false,
    }
}

/// Reduces each value to `true` or null. A delete that found a value is then a cas from `true` to
/// null, and one that found nothing is a cas from null to null.
fn reduced_to_presence(case: &Case<'_>, found: &FxHashMap<usize, bool>) -> Option<History> {
    let history = prepare::for_model(case.history, case.model, &case.settings.options).ok()?;
    let flag = |is_present| if is_present { ValueId::TRUE } else { ValueId::NIL };
    let reduced = |value| match history.values().as_text(value) {
        Some("") if case.model == Model::Kv => ValueId::NIL,
        _ => flag(value != ValueId::NIL),
    };
    // Preparing a history adds the writes of initial values at its beginning, which shifts places.
    let initial_writes = history.operations().len() - case.history.operations().len();
    let mut other = history.as_ref().clone();
    let mut views = history.views().enumerate();
    let changed = other.change_operations(|values, operation| {
        let (place, view) = views.next()?;
        // A refused cas says nothing about presence, and neither does a failed read.
        if operation.outcome == Outcome::Fail {
            return Some(("read", ValueId::NIL));
        }
        let has_found = place.checked_sub(initial_writes).and_then(|at| found.get(&at));
        Some(match (view.f(), has_found) {
            (_, Some(has_found)) => ("cas", values.push_list(&[flag(*has_found), ValueId::NIL])),
            ("cas", _) => {
                let (old, new) = values.pair(operation.value)?;
                ("cas", values.push_list(&[reduced(old), reduced(new)]))
            }
            ("read" | "get", _) => ("read", reduced(operation.value)),
            _ => ("write", reduced(operation.value)),
        })
    });
    changed.ok().map(|()| other)
}
