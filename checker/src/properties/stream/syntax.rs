//! How the lines of a history are read as operations of a stream.

use super::offset::Offset;
use super::steps::{Call, Role, Step, start};
use crate::history::{Completion, History, Recorded, Shape, ValueId, Values};
use crate::models::syntax::Syntax;
use crate::text::describe_value;

/// What the model reads.
pub(crate) const SYNTAX: Syntax = Syntax {
    aliases: &[
        ("send", &["write", "produce", "put", "delete", "del"]),
        ("poll", &["watch", "consume"]),
        // Jepsen's clients start again after these.
        ("assign", &["crash", "debug-topic-partitions"]),
    ],
    fields: &["seek_to_beginning", "rebalance_log", "final"],
    options: &["linearizable", "delivery", "compacted"],
    validate: |history, _| validate(history),
    complete,
};

const OFFSETS: &str = "an offset is a whole number, also as a string, or an ID such as \"1700-0\"";

fn validate(history: &History) -> Result<(), String> {
    let values = history.values();
    for call in Call::all(history) {
        let error = unreadable_transaction(values, call)
            .or_else(|| call.steps().find_map(|step| unreadable_offset(values, step)));
        if let Some(error) = error {
            return Err(format!("line {}: {error}", history.view(call.place as usize).line()));
        }
    }
    Ok(())
}

fn unreadable_transaction(values: &Values, call: Call<'_>) -> Option<String> {
    let value = call.operation.value;
    let is_empty = value == ValueId::NIL || values.list(value).is_some_and(<[_]>::is_empty);
    (call.role == Role::Transaction && !is_empty && !call.has_steps()).then(|| {
        let value = describe_value(&values.json(value));
        format!(
            "{value} is not a transaction on a stream; its steps are [\"send\", key, value] and \
             [\"poll\"]"
        )
    })
}

fn unreadable_offset(values: &Values, step: Step) -> Option<String> {
    let shown = |id| describe_value(&values.json(id));
    match step {
        Step::Send { offset: ValueId::NIL, .. } | Step::Poll { from: ValueId::NIL, .. } => None,
        Step::Send { offset, .. } if Offset::of(values, offset).is_none() => Some(format!(
            "this send got the offset {}; {OFFSETS}, or null if it is not known",
            shown(offset)
        )),
        Step::Poll { from, .. } if start(values, from).is_none() => Some(format!(
            "this poll begins at {}; {OFFSETS}, or null to continue behind the last poll",
            shown(from)
        )),
        _ => None,
    }
}

/// The output of a send has its offset, with or without the value. Any other output of a change
/// only says whether it succeeded.
fn complete(values: &mut Values, f: &str, Recorded { argument, response }: Recorded) -> Completion {
    if let Some(offset) = offset_in(values, response).filter(|_| f == "send") {
        return Completion::Ok(values.push_list(&[offset, argument]));
    }
    match response {
        _ if matches!(f, "poll" | "committed") || values.list(response).is_some() => {
            Completion::Ok(response)
        }
        ValueId::FALSE if argument != ValueId::FALSE => Completion::Info,
        _ if values.same(argument, response) => Completion::Ok(response),
        _ => Completion::Ok(ValueId::NIL),
    }
}

/// Finds the offset in `7`, in `{"offset": 7}`, or in etcd's `{"header": {"revision": "7"}}`.
fn offset_in(values: &Values, output: ValueId) -> Option<ValueId> {
    const NAMES: [&str; 5] = ["offset", "revision", "sequence", "seq", "header"];
    let Shape::Map(fields) = values.shape(output) else {
        return Offset::of(values, output).map(|_| output);
    };
    NAMES.iter().find_map(|name| {
        let is_named = |key| values.as_text(key).is_some_and(|key| key.eq_ignore_ascii_case(name));
        offset_in(values, fields.chunks_exact(2).find(|field| is_named(field[0]))?[1])
    })
}
