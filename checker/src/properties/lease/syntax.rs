//! How the lines of a history are read as operations of a lease.

use crate::history::{Recorded, ValueId, Values};
use crate::models::{self, Completion, Model, Syntax};

/// What the model reads.
pub(crate) const SYNTAX: Syntax = Syntax {
    aliases: &[("acquire", &["lock"]), ("release", &["unlock"])],
    fields: &["owner", "token", "ttl"],
    options: &["ttl", "drift"],
    validate: |history, _| models::agree(history, Model::Lease),
    complete,
};

fn complete(_: &mut Values, _: &str, Recorded { response, .. }: Recorded) -> Completion {
    match response {
        ValueId::FALSE => Completion::Fail,
        ValueId::TRUE => Completion::Ok(ValueId::NIL),
        _ => Completion::Ok(response),
    }
}
