//! Prepares a history for a model: gives operations the names that the model has for them, refuses
//! what it cannot read, and lets objects begin in their initial states.
//!
//! Every check and the verifier of certificates read a history through [`for_model`], so that they
//! agree on its meaning.

mod arguments;
mod custom;
mod outputs;
mod shapes;
mod unused;

use std::borrow::Cow;

use checker_algorithms::transactions::has_scans;
use checker_base::history::History;
use checker_base::models::names::own_name;
use checker_base::models::names::{canonical, others};
use checker_base::models::{InitialValues, Model};
use checker_base::options::Options;
use checker_base::text::name;
use checker_history_checks::syntax::Syntax;
use checker_history_checks::{delivery, lease, stream};

pub(crate) use self::custom::read_results;
pub(crate) use self::outputs::read_outputs;
pub(crate) use self::unused::{unused_fields, unused_options, uses_field};

/// Returns a history as a model checks it with these options, or the first thing that the model
/// cannot read.
pub(crate) fn for_model<'a>(
    history: &'a History,
    model: Model,
    options: &Options,
) -> Result<Cow<'a, History>, String> {
    let mut prepared = named(history, model)?;
    check_operations(&prepared, history, model)?;
    if let Some(syntax) = syntax(model) {
        (syntax.validate)(&prepared, options)?;
    }
    if !options.initial.is_empty() {
        if model == Model::RwRegister && has_scans(&prepared) {
            return Err("scans cannot be checked with initial values: record a first transaction \
                        that writes them"
                .into());
        }
        options.initial.begin(prepared.to_mut(), model)?;
    }
    Ok(prepared)
}

/// Like [`for_model`], with these initial values and otherwise the default options.
pub(crate) fn with_initial_values<'a>(
    history: &'a History,
    model: Model,
    initial: &InitialValues,
) -> Result<Cow<'a, History>, String> {
    let mut options = Options::default();
    options.initial = initial.clone();
    for_model(history, model, &options)
}

/// Returns a history in which operations have the names of the model. Fails if one ended with
/// another argument than it began with.
pub(crate) fn named(history: &History, model: Model) -> Result<Cow<'_, History>, String> {
    let mut history = Cow::Borrowed(history);
    if history.has_outputs() && !model.operations().is_empty() {
        read_outputs(history.to_mut(), model);
    }
    if !model.operations().is_empty() && history.has_whole_floats() {
        history.to_mut().round_whole_floats();
    }
    if syntax(model).is_none() {
        shapes::normalize(&mut history, model);
    }
    arguments::validate(&history, model)?;
    canonical(history, model)
}

/// Returns how a model reads a history, if it has a way of its own.
fn syntax(model: Model) -> Option<&'static Syntax> {
    match model {
        Model::Stream => Some(&stream::syntax::SYNTAX),
        Model::Delivery => Some(&delivery::syntax::SYNTAX),
        Model::Lease => Some(&lease::syntax::SYNTAX),
        _ => None,
    }
}

/// Checks that the model has every operation, and that each cas has two values. `original` has
/// the names of the file.
fn check_operations(history: &History, original: &History, model: Model) -> Result<(), String> {
    let known = history.by_function(true, |f| model.has(f) || own_name(model, f).is_some());
    let cas = history.function("cas");
    for operation in history.operations() {
        let line = || history.line(operation.invoked as usize);
        if !known[operation.function as usize] {
            let f = history.functions().nth(operation.function as usize - 1).unwrap_or_default();
            return Err(format!("line {}: {}", line(), no_such_operation(original, model, f)));
        }
        let is_built_in_cas = Some(operation.function) == cas && model != Model::Described;
        if is_built_in_cas && history.values().pair(operation.value).is_none() {
            return Err(format!("line {}: the value of a cas must be [old, new]", line()));
        }
    }
    Ok(())
}

/// Says what the model reads, and what to do with the operation.
fn no_such_operation(history: &History, model: Model, f: &str) -> String {
    let others: Vec<_> = others(model).collect();
    let also =
        if others.is_empty() { String::new() } else { format!(" (also {})", others.join(", ")) };
    let reads_all = |model: &Model| history.functions().all(|f| model.reads(f));
    let known: Vec<_> = Model::all().filter(reads_all).map(Model::name).collect();
    let hint = match known.as_slice() {
        [] => {
            "no model has all operations of the history: define a custom object and pass it with \
             --model FILE (docs/objects.md), rename the operation in the history, or remove its \
             lines if it neither changes nor reads the object"
                .to_string()
        }
        known => format!("try --model {}", known.join(" or ")),
    };
    let f = name(f);
    format!(
        "the model {model} has no operation `{f}`, only {}{also}; {hint}",
        model.operations().join(", ")
    )
}
