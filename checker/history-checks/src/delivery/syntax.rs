//! How the lines of a history are read as operations of a message broker.

use checker_base::history::{Completion, History, Outcome, Recorded, Shape, ValueId, Values};
use checker_base::options::Options;
use checker_base::text::describe_value;

use super::Guarantee;
use super::traffic::acks_return_only_zero;
use crate::syntax::Syntax;

/// What the model reads.
pub const SYNTAX: Syntax = Syntax {
    fields: &FLAGS,
    options: &["delivery", "redelivers_within", "slow_host"],
    validate,
    complete,
};

const FLAGS: [&str; 3] = ["multiple", "requeue", "batch"];

fn validate(history: &History, options: &Options) -> Result<(), String> {
    FLAGS.iter().try_for_each(|name| validate_flag(history, name))?;
    reject_envelopes(history)?;
    super::tuples::validate(history)?;
    reject_unclear_zeros(history, options)?;
    super::validate_layout(history, options.guarantee(), options.redelivers_within)
}

fn validate_flag(history: &History, name: &str) -> Result<(), String> {
    let field = history.field(name);
    let is_odd = |place: &usize| {
        let shape = history.values().shape(field.get(*place));
        !matches!(shape, Shape::Nil | Shape::Bool(_) | Shape::Integer(0 | 1))
    };
    let Some(place) = (0..history.operations().len()).find(is_odd) else { return Ok(()) };
    let value = describe_value(&history.values().json(field.get(place)));
    Err(format!("line {}: `{name}` is {value}; write true or false", history.view(place).line()))
}

/// Rejects a violation that rests on acks whose output may be a status or a count.
fn reject_unclear_zeros(history: &History, options: &Options) -> Result<(), String> {
    let after_ack = || {
        let report = super::check_so_far(history, options.guarantee());
        report.figures.get("after_ack").is_some_and(|count| *count != 0)
    };
    let is_unclear = options.guarantee() == Guarantee::ExactlyOnce
        && acks_return_only_zero(history)
        && after_ack();
    let Some(ack) = history.views().find(|view| is_unclear && view.f() == "ack") else {
        return Ok(());
    };
    Err(format!(
        "line {}: every ack returned 0, which may mean success or that nothing was acknowledged, \
         and the verdict depends on it; record true for success, and the others as failed",
        ack.line()
    ))
}

/// Rejects maps that are received where none is published: they wrap a message, and which of their
/// fields is the message is not known.
fn reject_envelopes(history: &History) -> Result<(), String> {
    let values = history.values();
    let recorded = history.recorded();
    let publish = history.function("publish");
    let receive = history.function("receive");
    let mut operations = history.operations().iter();
    let envelope = operations.clone().zip(recorded).position(|(it, recorded)| {
        Some(it.function) == receive
            && it.outcome == Outcome::Ok
            && has_map(values, recorded.response)
    });
    let Some(place) = envelope else { return Ok(()) };

    let publishes_maps =
        operations.any(|it| Some(it.function) == publish && has_map(values, it.value));
    if publishes_maps {
        return Ok(());
    }
    Err(format!(
        "line {}: this receive returned a map, and no message is one; record it as \
         [tag, message], or as a list of such pairs",
        history.view(place).line()
    ))
}

/// Whether a value is a map, or a list that ends with one. A tag, which comes first, may be a map.
fn has_map(values: &Values, value: ValueId) -> bool {
    match values.shape(value) {
        Shape::Map(fields) => !fields.is_empty(),
        Shape::List([.., last]) => has_map(values, *last),
        _ => false,
    }
}

/// Reads an output. Only a `receive` has a result. For any other operation, `false` leaves the
/// outcome unknown, unless it repeats the argument.
fn complete(_: &mut Values, f: &str, Recorded { argument, response }: Recorded) -> Completion {
    match (f, response) {
        ("receive", _) => Completion::Ok(response),
        (_, ValueId::FALSE) if argument != ValueId::FALSE => Completion::Info,
        _ => Completion::Ok(ValueId::NIL),
    }
}
