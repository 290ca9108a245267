//! Reads the outputs of one-line operations as a built-in model means them.

use checker_base::history::{Completion, History, Recorded, ValueId, Values};
use checker_base::import::outputs::{Convention, of_object, of_set};
use checker_base::models::Model;
use checker_base::models::names::meaning;

use super::syntax;

/// Converts outputs to completions. A history with two lines for each operation stays as it is.
pub(crate) fn read_outputs(history: &mut History, model: Model) {
    if model.operations().is_empty() || !history.has_outputs() {
        return;
    }
    let rows = history.take_rows();
    let names: Vec<_> = rows.functions().map(str::to_lowercase).collect();
    let own_name = |f: &String| -> String {
        match meaning(model, f) {
            Some((own, _)) if !model.names(f) => own.into(),
            _ => f.clone(),
        }
    };
    let meanings: Vec<_> = names.iter().map(own_name).collect();
    let complete = match model {
        Model::Set | Model::SetFull => of_set,
        Model::Counter | Model::CounterBounds | Model::EventualCounter => of_counter,
        _ => syntax(model).map_or(of_object as _, |syntax| syntax.complete),
    };
    let is_literal = syntax(model).is_some() || model == Model::Echo;
    history.read_outputs(&rows, &names, &meanings, Convention { complete, is_literal });
}

/// An increment without an argument may return the new sum, which is not its amount.
fn of_counter(values: &mut Values, f: &str, recorded: Recorded) -> Completion {
    match of_object(values, f, recorded) {
        Completion::Ok(_) if f == "add" => Completion::Ok(ValueId::NIL),
        other => other,
    }
}
