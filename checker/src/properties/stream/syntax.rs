//! How the lines of a history are read as operations of a stream.

use crate::history::{Recorded, ValueId, Values};
use crate::models::{self, Completion, Model, Syntax};

/// What the model reads.
pub(crate) const SYNTAX: Syntax = Syntax {
    aliases: &[
        ("send", &["write", "produce"]),
        ("poll", &["watch", "consume"]),
        ("assign", &["crash", "debug-topic-partitions"]),
    ],
    fields: &["seek_to_beginning"],
    options: &["linearizable", "delivery", "compacted"],
    validate: |history, _| models::agree(history, Model::Stream),
    complete,
};

fn complete(values: &mut Values, f: &str, Recorded { argument, response }: Recorded) -> Completion {
    let is_offset = f == "send" && response != ValueId::NIL && response.is_scalar();
    Completion::Ok(if is_offset { values.push_list(&[response, argument]) } else { response })
}
