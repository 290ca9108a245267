//! Reads the outputs of one-line operations as a user-defined model means them.
//!
//! An output is the result as it is written. But a file may wrap results (`{"value": 1}`), keep
//! them in the column of the arguments, or have outcomes in their place. The specification decides:
//! another reading counts only if it accepts none of a function's outputs as they are written.

mod function;
mod probe;

use std::borrow::Cow;

use checker_base::history::{History, Reading, Row, Rows, ValueId, field_name};
use checker_base::import::wrapper::Wrappers;
use checker_base::specification::Specification;

use self::function::Function;
use self::probe::{Probe, same_name};

/// Returns a history with the names and results that a specification means. `operations` has the
/// names of its operations, if they are known. Fails if an output may be a result or an outcome.
pub(crate) fn read_results<'a, S: Specification + ?Sized>(
    history: &'a History,
    specification: &S,
    operations: &[String],
) -> Result<Cow<'a, History>, String> {
    // `convert` writes names in small letters.
    let is_renamed = |f: &str| same_name(operations, f).is_some_and(|own| own != f);
    if !history.has_outputs() && !history.functions().any(is_renamed) {
        return Ok(Cow::Borrowed(history));
    }
    let mut history = history.clone();
    let rows = history.take_rows();
    let arguments = arguments(&mut history, &rows);
    let probe = Probe::new(specification, operations, history.values(), &rows, &arguments);
    let functions = Function::all(&probe);
    let names = probe.names;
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
    history.retain_fields(|name| !arguments_have(&rows, name));
    Ok(Cow::Owned(history))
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
