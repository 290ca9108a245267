//! How the lines of a history are read as operations of a message broker.

use crate::history::{Recorded, ValueId, Values};
use crate::models::{self, Completion, Model, Syntax};

/// What the model reads.
pub(crate) const SYNTAX: Syntax = Syntax {
    aliases: &[
        ("publish", &["enqueue", "enq", "send", "produce"]),
        ("receive", &["dequeue", "deq", "consume"]),
        ("ack", &["acknowledge"]),
    ],
    fields: &["multiple"],
    options: &["delivery", "redelivers_within"],
    validate: |history, _| models::agree(history, Model::Delivery),
    complete,
};

fn complete(_: &mut Values, f: &str, Recorded { response, .. }: Recorded) -> Completion {
    match (f, response) {
        ("receive", _) => Completion::Ok(response),
        (_, ValueId::FALSE) => Completion::Info,
        _ => Completion::Ok(ValueId::NIL),
    }
}
