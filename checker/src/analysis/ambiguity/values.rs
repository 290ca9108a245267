//! Values that the reader may not have found, or not have unwrapped.

use std::mem::{Discriminant, discriminant};

use checker_base::history::{Access, Outcome, Shape, ValueId, field_name};
use checker_base::import::Part;
use checker_base::import::status::Hint;
use checker_base::import::wrapper::is_empty;
use checker_base::models::Model;
use checker_base::text::name;
use rustc_hash::FxHashSet;

use super::{Alternative, Case, Change, Kind, Op, types};

/// A server rarely returns so many different values that nothing wrote, and no other.
const ENCODED_MIN: usize = 3;
/// The end of a message about a value that no update wrote.
const UNWRITTEN: &str = "which nothing wrote (--initial gives a first value)";

/// Returns a cause if no write has a value, or if an ignored field seems to hold the read results.
pub(super) fn missing(case: &Case<'_>, parts: &[Part]) -> Option<String> {
    let is_native = !case.history.origin.is_inferred && !case.history.origin.is_mapped;
    let is_fully_read = is_native && case.history.field_entries().next().is_none();
    if is_fully_read || case.model.operations().is_empty() {
        return None;
    }
    missing_arguments(case).or_else(|| missing_results(case, parts))
}

fn missing_arguments(case: &Case<'_>) -> Option<String> {
    let writes =
        case.ops().filter(|op| matches!(Access::of(op.name), Access::Store | Access::Extend));
    let first = first_if_all_null(writes.filter(|op| !case.implies_value(*op)))?;
    // Without one of these indications, the writes may well write `null`.
    let may_be_elsewhere = case.history.origin.is_mapped
        || case.history.field_entries().any(|(place, ..)| place == first.place)
        || case.ops().all(|op| op.value == ValueId::NIL);
    if !may_be_elsewhere || case.model == Model::Lease {
        return None;
    }
    let line = first.view.line();
    let f = name(first.view.f());
    Some(format!("line {line}: no {f} has a value (`argument`), so nothing can be compared"))
}

fn missing_results(case: &Case<'_>, parts: &[Part]) -> Option<String> {
    let line = first_if_all_null(case.successes(Kind::Read))?.view.line();
    let Part { name, .. } = parts.iter().find(|part| may_hold_results(case, part))?;
    Some(format!("line {line}: no read has a `result`, but the ignored `{name}` may hold it"))
}

fn first_if_all_null<'a>(mut ops: impl Iterator<Item = Op<'a>> + Clone) -> Option<Op<'a>> {
    let first = ops.clone().next()?;
    let are_all_null = ops.all(|op| op.value == ValueId::NIL);
    are_all_null.then_some(first)
}

/// Whether no plain update fills a part, and it can be what reads returned.
fn may_hold_results(case: &Case<'_>, part: &Part) -> bool {
    let mut filled = case.entries(part).filter(|(_, value)| !is_empty(case.values(), *value));
    let has_result = filled.clone().any(|(_, value)| match case.values().shape(value) {
        Shape::Text(_) if has_appends(case) => true,
        Shape::Bool(_) | Shape::Text(_) => case.written.contains(&value),
        _ => true,
    });
    has_result && filled.all(|(op, _)| op.kind != Kind::Update)
}

/// Whether there are appends, after which a read returns a value that no single update wrote.
fn has_appends(case: &Case<'_>) -> bool {
    case.functions.iter().any(|(name, _)| name == "append")
}

/// Finds an ignored number, such as `by: 5`, that only increments without an amount fill.
pub(super) fn ignored_amount(case: &Case<'_>, parts: &[Part]) -> Option<String> {
    let values = case.values();
    let lacks_amount = |op: Op<'_>| op.name == "add" && is_empty(values, op.value);
    let is_label = |part: &Part| part.is_metadata() || part.is_identifier();
    let part = parts.iter().filter(|part| !part.is_response && !is_label(part)).find(|part| {
        let mut filled = case.entries(part).filter(|(_, it)| !is_empty(values, *it)).peekable();
        let fits = filled.peek().is_some()
            && filled.all(|(op, value)| lacks_amount(op) && values.as_integer(value).is_some());
        // An increment adds 1 anyway, so only another amount matters.
        let mut amounts = case.entries(part).filter(|(op, _)| lacks_amount(*op));
        fits && amounts.any(|(_, amount)| values.as_integer(amount) != Some(1))
    })?;
    Some(format!("the ignored `{}` may be the amount (`argument`) of an increment", part.name))
}

/// Lists the other readings of results that nothing wrote. A sentinel for "no value" makes its read
/// find nothing, and an error or a wrapped value makes it unknown.
pub(super) fn unwritten_results(case: &Case<'_>) -> Vec<Alternative> {
    if !case.returns_written() || case.written.is_empty() || case.history.origin.is_mapped {
        return Vec::new();
    }
    let reads = case.successes(Kind::Read).filter(|op| op.value != ValueId::NIL);
    let recorder = Recorder::new(case);
    let mut alternatives = Vec::new();
    for change in [Change::Negative, Change::Unknown] {
        let ops = reads.clone().filter(|op| recorder.change_of_result(op.value) == Some(change));
        alternatives.extend(
            change.of(ops, |op| {
                format!("what the result {} means, {UNWRITTEN}", case.show(op.value))
            }),
        );
    }
    alternatives
}

/// What the whole history suggests about how its recorder writes results.
struct Recorder<'a> {
    case: &'a Case<'a>,
    written_types: FxHashSet<Discriminant<Shape<'a>>>,
    /// Whether no result has the type of a written value. Then [`types::misfit`] asks about all.
    has_foreign_types: bool,
    /// Whether it may encode every result, as with Base64.
    may_encode: bool,
    /// Only a recorder with one type of value and no null needs another value for "absent".
    needs_sentinel: bool,
}

impl<'a> Recorder<'a> {
    fn new(case: &'a Case<'a>) -> Self {
        let type_of = |value| discriminant(&case.values().shape(value));
        let written_types: FxHashSet<_> = case.written.iter().copied().map(type_of).collect();
        let has_nulls = case.successes(Kind::Read).any(|op| op.value == ValueId::NIL);
        let has_foreign_types = types::first_foreign_result(case).is_some();
        Self {
            case,
            has_foreign_types,
            may_encode: !has_foreign_types && may_be_encoded(case),
            needs_sentinel: written_types.len() == 1 && !has_nulls,
            written_types,
        }
    }

    /// Decides how else a read with this result may have ended.
    fn change_of_result(&self, result: ValueId) -> Option<Change> {
        if self.case.written.contains(&result) {
            return None;
        }
        if self.may_encode {
            return Some(Change::Unknown);
        }

        // An error such as `NOT_FOUND` or `timeout` stands in place of the result.
        let values = self.case.values();
        let shape = values.shape(result);
        if let Shape::Text(text) = shape
            && let Some(hint) = Hint::of(text)
        {
            return Some(if hint == Hint::Absent { Change::Negative } else { Change::Unknown });
        }
        if self.needs_sentinel && self.may_be_sentinel(result) {
            return Some(Change::Negative);
        }
        // A map such as `{"data":1}` may wrap the result.
        let may_wrap = matches!(shape, Shape::Map(_)) && !self.has_written_type(result);
        (may_wrap && !self.has_foreign_types).then_some(Change::Unknown)
    }

    /// Whether an unwritten result may stand for no value.
    fn may_be_sentinel(&self, result: ValueId) -> bool {
        match self.case.values().shape(result) {
            Shape::Text("") | Shape::Integer(-1) => true,
            Shape::Integer(0) => may_begin_at_zero(self.case),
            _ if self.has_foreign_types => false,
            // `(nil)` may be a sentinel, while `v10` is a wrong value.
            Shape::Text(text) => !text.contains(char::is_numeric),
            Shape::List(_) => !self.has_written_type(result),
            _ => false,
        }
    }

    fn has_written_type(&self, value: ValueId) -> bool {
        self.written_types.contains(&discriminant(&self.case.values().shape(value)))
    }
}

/// Whether the recorder may give 0 for a register that was never written, as Go does.
fn may_begin_at_zero(case: &Case<'_>) -> bool {
    let is_register = matches!(case.model, Model::Register | Model::CasRegister);
    is_register && case.rows.is_some() && case.settings.options.initial.is_empty()
}

/// Whether no read returns a written value, and that may be due to the recorder.
fn may_be_encoded(case: &Case<'_>) -> bool {
    let Some(rows) = case.rows else { return false };
    let results: FxHashSet<_> = case.successes(Kind::Read).map(|op| op.value).collect();
    if has_appends(case) || !results.is_disjoint(&case.written) {
        return false;
    }
    // An encoding such as Base64 changes every result.
    let are_many =
        results.iter().filter(|it| !is_empty(case.values(), **it)).count() >= ENCODED_MIN;
    // A result such as `get_ok:v1` has more words than any written value, and shares one of them.
    let words = |value: &ValueId| {
        Vec::from_iter(field_name(&case.values().words(*value)).split('_').map(str::to_string))
    };
    let words_max = case.written.iter().map(|it| words(it).len()).max();
    let written: FxHashSet<_> = case.written.iter().flat_map(words).collect();
    let longer = results.iter().map(words).filter(|result| Some(result.len()) > words_max);
    let is_decorated = longer.flatten().any(|word| written.contains(&word));
    // The real result may be in the field that was taken for the argument of the read.
    let mut arguments = case.successes(Kind::Read).map(|op| rows.all[op.place].input);
    are_many || is_decorated || arguments.any(|argument| case.written.contains(&argument))
}

/// Reads a cas that expects an unwritten zero value, such as `""`, as one that expects no value. Go
/// does not distinguish the two.
pub(super) fn expected_zeros(case: &Case<'_>) -> Option<Alternative> {
    if !case.settings.options.initial.is_empty() {
        return None;
    }
    let swaps = case.ops().filter(|op| op.name == "cas" && op.view.outcome() != Outcome::Fail);
    let is_unwritten_zero = |(old, _)| is_zero(case, old) && !case.written.contains(&old);
    let ops = swaps.filter(|op| case.values().pair(op.value).is_some_and(is_unwritten_zero));
    Change::FromAbsent.of(ops, |_| format!("what this cas expects, {UNWRITTEN}"))
}

/// Makes a read without a result unknown if its key was given a zero value, which Go may omit.
pub(super) fn omitted_zeros(case: &Case<'_>) -> Option<Alternative> {
    let reads = case.successes(Kind::Read);
    // A single zero among the results shows that the recorder keeps them.
    if !case.history.origin.omits_results || reads.clone().any(|op| is_zero(case, op.value)) {
        return None;
    }
    let new_value = |value| case.values().pair(value).map_or(value, |(_, new)| new);
    let zeroing = case.ops().filter(|op| is_zero(case, new_value(op.value)));
    let keys: FxHashSet<_> = zeroing.map(|op| op.key).collect();
    let ops = reads.filter(|op| op.value == ValueId::NIL && keys.contains(&op.key));
    let question = "whether the absent result means no value, or a zero value that was omitted";
    Change::Unknown.of(ops, |_| question)
}

/// Whether a value is `false`, 0 or `""`.
fn is_zero(case: &Case<'_>, value: ValueId) -> bool {
    value != ValueId::NIL && is_empty(case.values(), value)
}
