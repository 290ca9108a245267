//! Reads the outputs of one-line operations as a user-defined model means them.
//!
//! An output is the result as it is written. But a file may wrap results (`{"value": 1}`), keep
//! them in the column of the arguments, or have outcomes in their place. The specification decides:
//! another reading counts only if it accepts none of a function's outputs as they are written.

mod function;
mod probe;

use std::borrow::Cow;

use self::function::Function;
use self::probe::{Probe, same_name};
use crate::history::wrapper::{Wrappers, outcome};
use crate::history::{
    EventType, History, Layout, OUTPUT, Outcome, Reading, Row, Rows, ValueId, field_name,
};
use crate::specification::Specification;

/// Returns a history with the names and results that a specification means. `operations` has the
/// names of its operations, if they are known. Fails if an output may be a result or an outcome.
pub(crate) fn read_results<'a, S: Specification + ?Sized>(
    history: &'a History,
    specification: &S,
    operations: &[String],
) -> Result<Cow<'a, History>, String> {
    let Some(rows) = history.rows().or_else(|| converted_rows(history, operations).map(Into::into))
    else {
        return Ok(Cow::Borrowed(history));
    };
    let mut history = history.clone();
    let arguments = arguments(&mut history, &rows);
    let probe = Probe::new(specification, operations, history.values(), &rows, &arguments);
    let (functions, names) = (Function::all(&probe), probe.names);
    let is_unclear =
        |row: &&Row| functions[row.function()].is_unclear(history.values(), &rows.layout, row);
    if let Some(row) = rows.all.iter().find(is_unclear) {
        let line = history.line(row.operation.invoked as usize);
        return Err(format!(
            "line {line}: {}",
            rows.layout.ambiguity(&history.values().json(row.output))
        ));
    }
    let mut wrappers = Wrappers::default();
    history.read_rows(&rows, &names, |values, place, row| {
        let completion =
            functions[row.function()].complete(values, &mut wrappers, &rows.layout, row);
        Reading { argument: arguments[place], completion, unused: ValueId::NIL }
    });
    history.retain_fields(|name| name != OUTPUT && !arguments_have(&rows, name));
    Ok(Cow::Owned(history))
}

/// Returns the rows of a history that `convert` made of one-line operations. It has names in small
/// letters, and some outputs in a field, among them those that it took for outcomes.
fn converted_rows(history: &History, operations: &[String]) -> Option<Rows> {
    let outputs = history.field(OUTPUT);
    let is_renamed = |f: &str| same_name(operations, f).is_some_and(|own| own != f);
    if outputs.is_absent() && !history.functions().any(is_renamed) {
        return None;
    }
    let output = |place: usize| match outputs.get(place) {
        ValueId::NIL => (history.recorded()[place].response, true),
        output => (output, true),
    };
    let layout = Layout { output: Some(OUTPUT.into()), ..Layout::default() };
    let mut rows = history.to_rows(layout, output);
    rows.forget_outcomes(|place| {
        let said = outcome(history.values(), outputs.get(place));
        said.is_some_and(|said| {
            (said == EventType::Ok) == (history.operations()[place].outcome == Outcome::Ok)
        })
    });
    Some(rows)
}

/// Returns the argument of each row: its value, or else the other parts of a nested input.
fn arguments(history: &mut History, rows: &Rows) -> Vec<ValueId> {
    let names = rows.layout.input_fields.iter();
    let fields: Vec<_> = names
        .map(|name| (history.values_mut().text(name), history.field(&field_name(name))))
        .collect();
    let argument = |(place, row): (usize, &Row)| {
        let parts = fields.iter().map(|(name, field)| [*name, field.get(place)]);
        let parts: Vec<_> = parts.filter(|[_, value]| *value != ValueId::NIL).flatten().collect();
        if row.input != ValueId::NIL || parts.is_empty() {
            row.input
        } else {
            history.values_mut().push_map(&parts)
        }
    };
    rows.all.iter().enumerate().map(argument).collect()
}

/// Whether a field is a part of arguments.
fn arguments_have(rows: &Rows, name: &str) -> bool {
    rows.layout.input_fields.contains(name) && rows.all.iter().any(|row| row.input == ValueId::NIL)
}
