//! The value that a history records for the response to an operation.

use std::collections::BTreeMap;

use checker::history::Cause;
use faultline_spec::plan::{Action, Lease, LeaseStep, Micro, Operation, SessionAction, StreamStep};
use serde_json::{Map, Value, json};

use crate::Outcome;

/// How much of an unexpected value an error quotes.
const QUOTED_MAX: usize = 200;

/// Creates the outcome of an operation that succeeded. If `returned` does not fit the operation, it
/// is unknown what the system did, and the outcome is *info*.
pub(super) fn succeeded(operation: &Operation, returned: Value) -> Outcome {
    match completion(operation, &returned) {
        Some(value) => Outcome::ok(value),
        None => {
            let returned = faultline_base::sanitize::shortened(&returned.to_string(), QUOTED_MAX);
            let error = format!("a value that does not fit `{}`: {returned}", operation.f());
            Outcome::not_understood(operation, error)
        }
    }
}

/// Creates the outcome of an operation that the state of the object forbids: a cas found another
/// value, a lock is held, an account has too little.
pub(super) fn forbidden(operation: &Operation, error: impl Into<String>) -> Outcome {
    match operation.action {
        Action::Cas { .. } | Action::Lease(_) | Action::Call { .. } => Outcome::mismatch(operation),
        Action::Acquire(_) | Action::Release(_) | Action::Transfer { .. } => {
            Outcome::refused(operation, error).because(Cause::State)
        }
        // No state blocks other operations for long, so refusing one does not show that the system
        // works.
        _ => Outcome::refused(operation, error),
    }
}

/// Returns the value of the completion, or None if what was returned does not fit.
fn completion(operation: &Operation, returned: &Value) -> Option<Value> {
    match &operation.action {
        Action::Read { missing } if returned.is_null() => Some(missing.clone()),
        Action::Read { missing: Value::Array(_) } => list(returned),
        Action::Read { .. } | Action::Acquire(_) => integer(returned),
        Action::Lease(Lease { step: LeaseStep::Acquire, .. }) if !returned.is_null() => {
            identifier(returned)
        }
        Action::Write(_)
        | Action::Cas { .. }
        | Action::Lease(_)
        | Action::Add(_)
        | Action::Insert { reports_change: false, .. }
        | Action::Enqueue(_)
        | Action::Publish(_)
        | Action::Ack(_)
        | Action::Commit(_)
        | Action::Release(_)
        | Action::Transfer { .. }
        | Action::FillAccounts { .. } => Some(operation.value()),
        // The system does not report whether the set changed, so only the element is recorded.
        Action::Insert { element, .. } | Action::Remove(element) if returned.is_null() => {
            Some(json!(element))
        }
        Action::Insert { element, .. } | Action::Remove(element) | Action::Contains(element) => {
            returned.as_bool().map(|flag| json!([element, flag]))
        }
        Action::Call { .. } | Action::Echo(_) => Some(returned.clone()),
        Action::Dequeue | Action::Receive(_) if returned.is_null() => Some(Value::Null),
        Action::Receive(_) => delivery(returned),
        Action::Dequeue => integer(returned),
        Action::Generate => identifier(returned),
        Action::Send(value) if is_offset(returned) => Some(json!([returned, value])),
        Action::Committed if returned.is_null() || is_offset(returned) => Some(returned.clone()),
        Action::Send(_) | Action::Committed => None,
        Action::Poll { .. } => entries(returned),
        Action::ReadAccounts(accounts) => balances(*accounts, returned),
        Action::Transaction(steps) => transaction(steps, returned),
        Action::Session(SessionAction::Poll) => Some(json!([polled(returned)?])),
        Action::Session(SessionAction::Transaction { steps, .. }) => stream_steps(steps, returned),
        Action::Session(action) => Some(action.value()),
    }
}

fn integer(value: &Value) -> Option<Value> {
    value.is_i64().then(|| value.clone())
}

fn identifier(value: &Value) -> Option<Value> {
    let is_identifier = value.is_i64() || value.is_string();
    is_identifier.then(|| value.clone())
}

fn list(value: &Value) -> Option<Value> {
    let has_only_integers = value.as_array()?.iter().all(Value::is_i64);
    has_only_integers.then(|| value.clone())
}

fn is_integer_or_null(value: &Value) -> bool {
    value.is_i64() || value.is_null()
}

/// Whether a value is an offset: a number, or an ID of Redis Streams such as `1526919030474-55`.
fn is_offset(value: &Value) -> bool {
    let is_id = |id: &str| {
        let parts = id.split_once('-');
        parts.is_some_and(|(time, sequence)| {
            time.parse::<u64>().is_ok() && sequence.parse::<u64>().is_ok()
        })
    };
    value.is_i64() || value.as_str().is_some_and(is_id)
}

/// Returns entries, each with its offset. A change feed has null for what was deleted.
fn entries(returned: &Value) -> Option<Value> {
    let is_entry = |entry: &Value| match entry.as_array().map(Vec::as_slice) {
        Some([offset, value]) => is_offset(offset) && is_integer_or_null(value),
        _ => false,
    };
    let has_only_entries = returned.as_array()?.iter().all(is_entry);
    has_only_entries.then(|| returned.clone())
}

/// Returns the step of a poll with its entries by key. Go writes null for what is empty.
fn polled(by_key: &Value) -> Option<Value> {
    let mut by_key = if by_key.is_null() { Map::new() } else { by_key.as_object()?.clone() };
    by_key.retain(|_, of_key| !of_key.is_null());
    let has_only_entries = by_key.values().all(|of_key| entries(of_key).is_some());
    has_only_entries.then(|| json!(["poll", by_key]))
}

/// Returns the steps of a transaction on streams with their results. They must be the same steps.
fn stream_steps(steps: &[StreamStep], returned: &Value) -> Option<Value> {
    let returned = returned.as_array().filter(|returned| returned.len() == steps.len())?;
    steps.iter().zip(returned).map(|(step, returned)| stream_step(step, returned)).collect()
}

/// Returns one step on streams with its result, or None if another step was returned.
fn stream_step(step: &StreamStep, returned: &Value) -> Option<Value> {
    match step {
        StreamStep::Send { key, value } => {
            // The step is `["send", key, [offset, value]]`.
            let offset = &returned[2][0];
            let sent = json!(["send", key, [offset, value]]);
            let is_same_step = is_offset(offset) && sent == *returned;
            is_same_step.then_some(sent)
        }
        StreamStep::Poll if returned[0] == "poll" => polled(returned.get(1)?),
        StreamStep::Poll => None,
    }
}

/// Returns a delivery: its id and the message.
fn delivery(returned: &Value) -> Option<Value> {
    let [id, message] = returned.as_array()?.as_slice() else { return None };
    let is_id = id.is_string() || id.is_i64() || id.is_u64();
    let is_delivery = is_id && message.is_i64();
    is_delivery.then(|| returned.clone())
}

/// Returns the balance of every account. One that is missing is null.
fn balances(accounts: u32, returned: &Value) -> Option<Value> {
    let returned = returned.as_object()?;
    let mut balances = BTreeMap::new();
    for account in 0..accounts {
        let account = account.to_string();
        let balance = returned.get(&account).unwrap_or(&Value::Null);
        if !is_integer_or_null(balance) {
            return None;
        }
        balances.insert(account, balance.clone());
    }
    let has_only_known_accounts = returned.keys().all(|account| balances.contains_key(account));
    has_only_known_accounts.then(|| json!(balances))
}

/// Returns the steps with the results of their reads. They must be the same steps.
fn transaction(steps: &[Micro], returned: &Value) -> Option<Value> {
    let returned = returned.as_array().filter(|returned| returned.len() == steps.len())?;
    steps.iter().zip(returned).map(|(step, returned)| transaction_step(step, returned)).collect()
}

/// Returns one step with the result of its read, or None if another step was returned.
fn transaction_step(step: &Micro, returned: &Value) -> Option<Value> {
    // A step is `[f, key, value]`. Only reads and scans take their value from the response.
    let mut value = step.value();
    let returned = returned.as_array()?;
    let [f, key, result] = returned.as_slice() else { return None };
    if *f != value[0] || *key != value[1] {
        return None;
    }
    if matches!(step, Micro::Read { .. }) && !result.is_null() {
        value[2] = integer(result).or_else(|| list(result))?;
    }
    if matches!(step, Micro::Scan(_)) {
        let row = |row: &Value| Some(json!([row[0].as_str()?, row[1].as_i64()?]));
        value[2] = result.as_array()?.iter().map(row).collect::<Option<_>>()?;
    }
    Some(value)
}

#[cfg(test)]
mod tests {
    use checker::history::EventType;
    use faultline_spec::plan::Consumer;

    use super::*;

    fn check(action: Action, returned: Value, expected: Option<Value>) {
        let operation = Operation::on("k", action);
        let outcome = succeeded(&operation, returned.clone());
        match expected {
            Some(value) => {
                assert_eq!((outcome.event_type, outcome.value), (EventType::Ok, value));
            }
            None => assert_eq!(outcome.event_type, EventType::Info, "{returned}"),
        }
    }

    #[test]
    fn what_was_returned_is_recorded_as_the_formats_say() {
        let read = |missing: Value| Action::Read { missing };
        check(read(Value::Null), json!(5), Some(json!(5)));
        check(read(json!([])), Value::Null, Some(json!([])));
        check(read(json!([])), json!([3, 1]), Some(json!([3, 1])));
        check(read(json!(0)), Value::Null, Some(json!(0)));
        check(Action::Write(7), json!("OK"), Some(json!(7)));
        check(Action::Cas { old: None, new: 2 }, Value::Null, Some(json!([null, 2])));
        check(Action::Insert { element: 3, reports_change: false }, json!(1), Some(json!(3)));
        check(
            Action::Insert { element: 3, reports_change: true },
            json!(false),
            Some(json!([3, false])),
        );
        check(Action::Remove(3), Value::Null, Some(json!(3)));
        check(Action::Contains(3), json!(true), Some(json!([3, true])));
        check(Action::Dequeue, Value::Null, Some(Value::Null));
        let receive = || Action::Receive(Consumer::Acknowledges);
        check(receive(), Value::Null, Some(Value::Null));
        check(receive(), json!(["d1", 5]), Some(json!(["d1", 5])));
        check(Action::Ack(json!("d1")), json!(true), Some(json!("d1")));
        check(Action::Acquire("c0".into()), json!(4), Some(json!(4)));
        check(Action::Generate, json!("a-1"), Some(json!("a-1")));
        check(Action::Committed, Value::Null, Some(Value::Null));
        check(Action::Committed, json!([1]), None);
        check(Action::Echo("a".into()), json!(5), Some(json!(5)));
        check(Action::Send(7), json!(3), Some(json!([3, 7])));
        check(Action::Send(7), json!("15-0"), Some(json!(["15-0", 7])));
        let entries = json!([[3, 7], ["15-0", null]]);
        check(Action::Poll { from: json!(0) }, entries.clone(), Some(entries));
        check(Action::ReadAccounts(2), json!({ "0": 5 }), Some(json!({ "0": 5, "1": null })));
        let steps = || {
            let write = Micro::Append { key: "x".into(), element: 1 };
            Action::Transaction(vec![Micro::Read { key: "x".into() }, write])
        };
        let returned = json!([["r", "x", [4]], ["append", "x", 1]]);
        check(steps(), returned.clone(), Some(returned));
        check(steps(), json!([["r", "y", [4]], ["append", "x", 1]]), None);
        check(steps(), json!([["r", "x", [4]]]), None);
    }

    #[test]
    fn value_that_does_not_fit_is_never_taken_for_a_success() {
        check(Action::Read { missing: Value::Null }, json!("5"), None);
        check(Action::Read { missing: Value::Null }, json!(5.5), None);
        check(Action::Read { missing: json!([]) }, json!(["1"]), None);
        check(Action::Contains(3), Value::Null, None);
        check(Action::Insert { element: 3, reports_change: true }, json!(1), None);
        check(Action::Acquire("c0".into()), Value::Null, None);
        check(Action::Generate, Value::Null, None);
        check(Action::Send(7), json!("OK"), None);
        check(Action::Poll { from: json!(0) }, Value::Null, None);
        check(Action::Poll { from: json!(0) }, json!([7]), None);
        check(Action::Receive(Consumer::Acknowledges), json!(5), None);
        check(Action::Receive(Consumer::Acknowledges), json!([null, 5]), None);
        check(Action::ReadAccounts(1), json!({ "0": 5, "9": 5 }), None);
        check(Action::ReadAccounts(1), json!({ "0": "5" }), None);
    }
}
