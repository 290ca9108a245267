//! How the lines of a history are read as operations of a stream.

use checker_base::history::{Completion, History, Recorded, ValueId, Values};
use checker_base::options::Options;
use checker_base::text::describe_value;

use super::offset::Offset;
use super::receipt::Receipt;
use super::steps::{Call, Hints, Role, Step, start};
use super::unclear::{self, Problem};
use crate::syntax::Syntax;

/// What the model reads.
pub const SYNTAX: Syntax = Syntax {
    fields: &[
        "seek_to_beginning",
        "rebalance_log",
        "final",
        "offset",
        "revision",
        "duplicate",
        "group",
        "pipeline",
    ],
    options: &["linearizable", "delivery", "compacted"],
    validate,
    complete,
};

const OFFSETS: &str =
    "an offset must be an integer (possibly in a string) or an ID such as \"1700-0\"";

fn validate(history: &History, options: &Options) -> Result<(), String> {
    let problem = unreadable(history)
        .or_else(|| unclear::several_logs(history))
        .or_else(|| unclear::values_in_parts(history))
        .or_else(|| decisive_hint(history, options));
    let Some((place, reason)) = problem else { return Ok(()) };
    Err(format!("line {}: {reason}", history.view(place as usize).line()))
}

/// Finds the first operation that cannot be read.
fn unreadable(history: &History) -> Option<Problem> {
    let values = history.values();
    Call::all(history, Hints::Ignored).find_map(|call| {
        let reason = unreadable_transaction(values, call)
            .or_else(|| call.steps().find_map(|step| unreadable_step(values, call, step)))?;
        Some((call.place, reason))
    })
}

/// Returns the first value that may be an offset, if the verdict depends on whether it is one.
fn decisive_hint(history: &History, options: &Options) -> Option<Problem> {
    let hint = first_hint(history)?;
    let is_decisive = super::depends_on_hints(history, options.stream());
    is_decisive.then_some(hint)
}

/// Finds the first value that may or may not be an offset.
fn first_hint(history: &History) -> Option<Problem> {
    // Read the history with and without hints, and find the first step that differs.
    let steps = |hints| {
        let calls = Call::all(history, hints).filter(|call| !call.has_steps());
        calls.flat_map(|call| call.steps().map(move |step| (call.place, step)))
    };
    let mut readings = steps(Hints::Ignored).zip(steps(Hints::Read));
    readings.find_map(|((place, plain), (_, hinted))| {
        let reason = match (plain, hinted) {
            (Step::Send { receipt: a, .. }, Step::Send { receipt: b, .. }) if a != b => {
                "the ID that this send returned may be its offset, and the verdict depends on it; \
                 name it `offset`, or leave it out"
            }
            (Step::Poll { from: a, .. }, Step::Poll { from: b, .. }) if a != b => {
                "a field of this poll may be the offset where it begins, and the verdict depends \
                 on it; record that offset as the input of the poll, or leave the field out"
            }
            _ => return None,
        };
        Some((place, reason.into()))
    })
}

fn unreadable_transaction(values: &Values, call: Call<'_>) -> Option<String> {
    if call.role != Role::Transaction || call.has_steps() {
        return None;
    }
    let value = call.operation.value;
    let is_empty = value == ValueId::NIL || values.list(value).is_some_and(<[_]>::is_empty);
    if is_empty {
        return None;
    }

    let value = describe_value(&values.json(value));
    Some(format!(
        "{value} is not a transaction on a stream; its steps are [\"send\", key, value] and \
         [\"poll\"]"
    ))
}

fn unreadable_step(values: &Values, call: Call<'_>, step: Step) -> Option<String> {
    let shown = |id| describe_value(&values.json(id));
    match step {
        Step::Send { receipt: Receipt { deleted: Some(count @ 2..), .. }, .. } => {
            Some(format!("this operation deleted {count} keys; record a delete for each of them"))
        }
        Step::Send { receipt: Receipt { deleted: Some(0), .. }, .. } if call.is_ok() => {
            Some("this delete found nothing; record it as failed".into())
        }
        Step::Send { receipt: Receipt { offset: ValueId::NIL, .. }, .. }
        | Step::Poll { from: ValueId::NIL, .. } => None,
        Step::Send { receipt: Receipt { offset, .. }, .. }
            if Offset::of(values, offset).is_none() =>
        {
            Some(format!(
                "this send got the offset {}; {OFFSETS}, or null if it is not known",
                shown(offset)
            ))
        }
        Step::Poll { from, .. } if start(values, from).is_none() => Some(format!(
            "this poll begins at {}; {OFFSETS}, or null to continue after the last poll",
            shown(from)
        )),
        _ => None,
    }
}

/// The output of a send has its offset, with or without the value. Any other output of a change
/// only says whether it succeeded.
fn complete(values: &mut Values, f: &str, recorded: Recorded) -> Completion {
    let Recorded { argument, response } = recorded;
    if f == "send"
        && let Some(completion) = of_send(values, argument, response)
    {
        return completion;
    }

    let is_result = matches!(f, "poll" | "committed") || values.list(response).is_some();
    if is_result {
        return Completion::Ok(response);
    }
    if response == ValueId::FALSE && argument != ValueId::FALSE {
        return Completion::Info;
    }
    if values.same(argument, response) {
        Completion::Ok(response)
    } else {
        Completion::Ok(ValueId::NIL)
    }
}

/// Converts the response of a send to `[offset, value]`. The response is an offset or a map about
/// the entry. A map that has more than the offset is kept whole, in the place of the offset.
fn of_send(values: &mut Values, argument: ValueId, response: ValueId) -> Option<Completion> {
    let receipt = Receipt::of(values, response);
    let says_more = receipt != Receipt { offset: receipt.offset, ..Receipt::default() };
    if !response.is_scalar() && values.same(argument, response) {
        return None;
    }
    if receipt.deleted == Some(0) {
        return Some(Completion::Fail);
    }
    let offset = if says_more {
        response
    } else if Offset::of(values, receipt.offset).is_some() {
        receipt.offset
    } else {
        return None;
    };
    Some(Completion::Ok(values.push_list(&[offset, argument])))
}
