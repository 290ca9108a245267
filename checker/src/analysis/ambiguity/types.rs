//! Results whose type does not fit the guessed model, or the inferred fields.
//!
//! Jepsen's test "comments" calls an insert `write`, and its `read` returns all rows. By their
//! names, these are the operations of a register. By their types, they are not.

use checker_base::history::{Shape, ValueId, Values};
use checker_base::import::wrapper::is_empty;
use rustc_hash::FxHashSet;
use serde_json::Value;

use super::{Alternative, Case, Change, Kind};

/// Makes the reads unknown if no read has the type of any write, unless the user has stated the
/// model and the file its fields. Then nothing was guessed that could explain the types.
pub(super) fn misfit(case: &Case<'_>) -> Option<Alternative> {
    let is_inferred = case.history.origin.is_inferred && !case.history.origin.is_mapped;
    let is_stated = case.settings.model.is_some() && !is_inferred;
    if is_stated || !case.returns_written() {
        return None;
    }
    let first = first_foreign_result(case)?;
    let reads = case.successes(Kind::Read).filter(|op| op.value != ValueId::NIL);
    let with_map = if is_inferred { " with a map" } else { "" };
    let cause = format!(
        "line {}: the verdict depends on the model: nothing wrote the result {}, and no result has \
         the type of a written value (a set needs `add` instead of `write`; --model {}{with_map} \
         checks it as it is)",
        case.op(first).view.line(),
        case.show(case.op(first).value),
        case.model,
    );
    Some(Alternative { places: reads.map(|op| op.place).collect(), change: Change::Unknown, cause })
}

/// Returns the place of the first read of another type, if no read has the type of any write.
pub(super) fn first_foreign_result(case: &Case<'_>) -> Option<usize> {
    let values = case.values();
    let written = case.written_values();
    if written.is_empty() {
        return None;
    }
    let mut types: FxHashSet<_> = written.iter().map(|it| Type::of(values, *it)).collect();
    let initial = &case.settings.options.initial;
    types.extend(initial.all.iter().chain(initial.keys.values()).map(Type::of_json));

    let mut first = None;
    for op in case.successes(Kind::Read).filter(|op| op.value != ValueId::NIL) {
        // Before the first write, a read of any object may return 0, `""` or `[]`.
        let is_blank = is_empty(values, op.value) || values.list(op.value) == Some(&[]);
        if !types.contains(&Type::of(values, op.value)) {
            first = first.or(Some(op.place));
        } else if !is_blank || written.contains(&op.value) {
            return None;
        }
    }
    first
}

/// The type of a value, as far as it distinguishes one value from a collection of such values.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Type {
    Nil,
    Bool,
    Number,
    Text,
    Map,
    /// A row has the depth 1, and a list of rows 2.
    List {
        depth: u32,
    },
}

impl Type {
    fn of(values: &Values, value: ValueId) -> Self {
        match values.shape(value) {
            Shape::Nil => Self::Nil,
            Shape::Bool(_) => Self::Bool,
            Shape::Integer(_) | Shape::Number(_) => Self::Number,
            Shape::Text(_) => Self::Text,
            Shape::Map(_) => Self::Map,
            Shape::List(elements) => {
                let depths = elements.iter().map(|it| Self::of(values, *it).depth());
                Self::List { depth: 1 + depths.max().unwrap_or(0) }
            }
        }
    }

    fn of_json(value: &Value) -> Self {
        let mut values = Values::default();
        let value = values.of(value);
        Self::of(&values, value)
    }

    fn depth(self) -> u32 {
        if let Self::List { depth } = self { depth } else { 0 }
    }
}
