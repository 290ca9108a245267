//! The message bodies of operations and their responses, as Maelstrom defines them, with its error
//! codes. Adapters and Maelstrom's programs speak them.

use checker::history::{Cause, EventType};
use faultline_base::sanitize::shortened;
use faultline_spec::plan::{Action, Lease, Micro, Operation, SessionAction};
use serde_json::{Value, json};

use super::response::{forbidden, succeeded};
use crate::Outcome;

// Maelstrom's definite errors: the operation certainly had no effect.
const NODE_NOT_FOUND: i64 = 1;
const NOT_SUPPORTED: i64 = 10;
const TEMPORARILY_UNAVAILABLE: i64 = 11;
const MALFORMED_REQUEST: i64 = 12;
const ABORTED: i64 = 14;
const KEY_DOES_NOT_EXIST: i64 = 20;
const KEY_ALREADY_EXISTS: i64 = 21;
const PRECONDITION_FAILED: i64 = 22;
const TRANSACTION_CONFLICT: i64 = 30;

/// How much of a response an error quotes.
const QUOTED_CHARS_MAX: usize = 200;

/// Returns the body of the message for an operation.
pub(crate) fn request(operation: &Operation) -> Value {
    let f = message_type(operation);
    let key = &operation.key;
    match &operation.action {
        Action::Read { .. } | Action::Dequeue | Action::Receive(_) => {
            json!({ "type": f, "key": key })
        }
        Action::Write(value) | Action::Enqueue(value) | Action::Publish(value) => {
            json!({ "type": f, "key": key, "value": value })
        }
        Action::Ack(delivery) => json!({ "type": f, "key": key, "delivery": delivery }),
        Action::Cas { old, new } => json!({ "type": f, "key": key, "from": old, "to": new }),
        Action::Add(delta) => json!({ "type": f, "key": key, "delta": delta }),
        Action::Insert { element, .. } | Action::Remove(element) | Action::Contains(element) => {
            json!({ "type": f, "key": key, "element": element })
        }
        Action::Send(value) => json!({ "type": f, "key": key, "msg": value }),
        Action::Poll { from } => {
            json!({ "type": f, "offsets": { key.clone().unwrap_or_default(): from } })
        }
        Action::Acquire(owner) | Action::Release(owner) => {
            json!({ "type": f, "key": key, "owner": owner })
        }
        Action::Lease(Lease { owner, ttl, .. }) => {
            json!({ "type": f, "key": key, "owner": owner, "ttl": ttl.as_millis() as u64 })
        }
        Action::Transaction(steps) => {
            json!({ "type": f, "txn": steps.iter().map(Micro::value).collect::<Vec<_>>() })
        }
        Action::Transfer { from, to, amount } => {
            json!({ "type": f, "key": key, "from": from, "to": to, "amount": amount })
        }
        Action::ReadAccounts(accounts) => json!({ "type": f, "key": key, "accounts": accounts }),
        Action::FillAccounts { accounts, balance } => {
            json!({ "type": f, "key": key, "accounts": accounts, "balance": balance })
        }
        Action::Commit(offset) => {
            json!({ "type": f, "offsets": { key.clone().unwrap_or_default(): offset } })
        }
        Action::Committed => json!({ "type": f, "keys": [key] }),
        Action::Session(SessionAction::Assign(keys) | SessionAction::Subscribe(keys)) => {
            json!({ "type": f, "keys": keys })
        }
        Action::Session(SessionAction::Transaction { aborts, .. }) => {
            json!({ "type": f, "txn": operation.value(), "abort": aborts })
        }
        Action::Generate | Action::Session(SessionAction::Poll | SessionAction::Crash) => {
            json!({ "type": f })
        }
        Action::Echo(text) => json!({ "type": f, "echo": text }),
        Action::Call { argument, .. } => json!({ "type": f, "key": key, "value": argument }),
    }
}

/// Returns the type of the message for an operation: its name, unless Maelstrom has another.
fn message_type(operation: &Operation) -> &'static str {
    match operation.action {
        Action::Commit(_) => "commit_offsets",
        Action::Committed => "list_committed_offsets",
        _ => operation.f(),
    }
}

/// Classifies the body of a response.
pub(crate) fn classify(operation: &Operation, response: &Value) -> Outcome {
    if response["type"] == "error" {
        return refused(operation, response);
    }
    if response["type"] != format!("{}_ok", message_type(operation)) {
        let error =
            format!("the response was `{}`", shortened(&response.to_string(), QUOTED_CHARS_MAX));
        return Outcome::not_understood(operation, error);
    }

    let result_field = match operation.action {
        Action::Acquire(_) | Action::Lease(_) => "token",
        Action::Generate => "id",
        Action::Echo(_) => "echo",
        Action::Committed => {
            let key = operation.key.as_deref().unwrap_or_default();
            return succeeded(operation, response["offsets"][key].clone());
        }
        Action::Send(_) => "offset",
        Action::Poll { .. } => {
            // A log without entries may be left out. Go writes null for an empty list.
            let entries = response["msgs"].as_object().map(|logs| {
                let entries = logs.get(operation.key.as_deref().unwrap_or_default());
                entries.filter(|entries| !entries.is_null()).cloned().unwrap_or_else(|| json!([]))
            });
            return succeeded(operation, entries.unwrap_or_default());
        }
        Action::Session(SessionAction::Poll) => "msgs",
        Action::Session(SessionAction::Transaction { aborts: true, .. }) => {
            return aborted(operation, succeeded(operation, response["txn"].clone()));
        }
        Action::Transaction(_) | Action::Session(SessionAction::Transaction { .. }) => "txn",
        _ => "value",
    };
    succeeded(operation, response[result_field].clone())
}

/// A transaction that its client has aborted had no effect, but its polls still show entries.
fn aborted(operation: &Operation, executed: Outcome) -> Outcome {
    let refused =
        Outcome::refused(operation, "aborted by the client, as planned").because(Cause::Planned);
    match executed.event_type {
        EventType::Ok => Outcome { value: executed.value, ..refused },
        _ => executed,
    }
}

/// Classifies an error by Maelstrom's table. Codes that it does not have are indefinite.
fn refused(operation: &Operation, response: &Value) -> Outcome {
    let text = response["text"].as_str().unwrap_or_default();
    let error = format!("error {}: {}", response["code"], shortened(text, QUOTED_CHARS_MAX));
    let failed = |event_type| Outcome::error(event_type, operation, error.clone());
    match (response["code"].as_i64(), &operation.action) {
        // A missing key reads as empty.
        (Some(KEY_DOES_NOT_EXIST), Action::Read { .. } | Action::Dequeue | Action::Receive(_)) => {
            succeeded(operation, Value::Null)
        }
        (Some(KEY_DOES_NOT_EXIST), Action::Poll { .. }) => succeeded(operation, json!([])),
        // A precondition failed, which a missing or an existing key can be as well.
        (Some(PRECONDITION_FAILED), _)
        | (Some(KEY_DOES_NOT_EXIST), Action::Cas { old: Some(_), .. } | Action::Lease(_))
        | (Some(KEY_ALREADY_EXISTS), Action::Cas { old: None, .. }) => forbidden(operation, error),
        (
            Some(
                NODE_NOT_FOUND
                | NOT_SUPPORTED
                | TEMPORARILY_UNAVAILABLE
                | MALFORMED_REQUEST
                | ABORTED
                | KEY_DOES_NOT_EXIST
                | KEY_ALREADY_EXISTS
                | TRANSACTION_CONFLICT,
            ),
            _,
        ) => failed(EventType::Fail),
        // Timeout, crash, and codes that the adapter made up.
        _ => failed(EventType::Info),
    }
}
