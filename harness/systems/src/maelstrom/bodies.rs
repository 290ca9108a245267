//! How the messages of Maelstrom's workloads differ from those that adapters know
//! (`system_file/clients/bodies.rs`).
//!
//! The key `k3` is the number 3, or the text `"3"` for a log. A workload with a single object has
//! no key.

use checker::history::EventType;
use faultline_base::sanitize::shortened;
use faultline_spec::plan::{Action, Operation};
use faultline_spec::workload::{ObjectKind, SetWorkload};
use serde_json::{Map, Value, json};

use super::schema::{self, Type};
use crate::Outcome;
use crate::system_file::clients::bodies;

/// Maelstrom's error code for a key that does not exist.
const KEY_DOES_NOT_EXIST: i32 = 20;

/// The workload of Maelstrom whose messages a kind uses.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Api {
    LinKv,
    TxnListAppend,
    TxnRwRegister,
    Kafka,
    /// `broadcast` or `g-set`.
    Set,
    PnCounter,
    UniqueIds,
    Echo,
    /// Maelstrom has none, so programs get the messages of client adapters.
    Adapter,
}

impl Api {
    /// Whether its messages name no key.
    pub(crate) fn has_single_object(self) -> bool {
        matches!(self, Self::Set | Self::PnCounter)
    }

    pub(crate) fn of(kind: ObjectKind) -> Self {
        match kind {
            ObjectKind::Register => Self::LinKv,
            ObjectKind::ListAppend => Self::TxnListAppend,
            ObjectKind::RwRegister => Self::TxnRwRegister,
            ObjectKind::Stream => Self::Kafka,
            ObjectKind::SetFull => Self::Set,
            ObjectKind::PnCounter => Self::PnCounter,
            ObjectKind::UniqueIds => Self::UniqueIds,
            ObjectKind::Echo => Self::Echo,
            ObjectKind::Counter
            | ObjectKind::Set
            | ObjectKind::Queue
            | ObjectKind::Broker
            | ObjectKind::Lock
            | ObjectKind::Bank
            | ObjectKind::Lease
            | ObjectKind::Commands
            | ObjectKind::Custom(_) => Self::Adapter,
        }
    }
}

/// The messages of one workload.
#[derive(Clone, Copy, Debug)]
pub(super) struct Bodies {
    pub(super) kind: ObjectKind,
    pub(super) set_workload: SetWorkload,
}

impl Bodies {
    /// Returns the body of the request for an operation.
    pub(super) fn request(self, operation: &Operation) -> Value {
        let mut body = bodies::request(operation);
        match self.api() {
            Api::LinKv => body["key"] = numbered(&body["key"]),
            Api::TxnListAppend | Api::TxnRwRegister => {
                for step in steps(&mut body) {
                    step[1] = numbered(&step[1]);
                }
            }
            Api::Kafka => {
                let text = |key: &str| numbered(&key.into()).to_string();
                if let Some(key) = body["key"].as_str() {
                    body["key"] = text(key).into();
                }
                let keys = body.get_mut("keys").and_then(Value::as_array_mut);
                for key in keys.into_iter().flatten() {
                    *key = key.as_str().map(text).into();
                }
                rename(&mut body, "offsets", text);
            }
            Api::Set | Api::PnCounter => {
                let fields = body.as_object_mut().expect("a body is an object");
                fields.remove("key");
                if self.broadcasts()
                    && let Some(message) = fields.remove("element")
                {
                    return json!({ "type": "broadcast", "message": message });
                }
            }
            Api::UniqueIds | Api::Echo | Api::Adapter => {}
        }
        body
    }

    /// Returns the body of one request for the same action on several logs.
    pub(super) fn joint_request(self, operations: &[Operation]) -> Option<Value> {
        operations.iter().map(|operation| self.request(operation)).reduce(|mut joint, mut other| {
            for (field, value) in joint.as_object_mut().into_iter().flatten() {
                match (value, &mut other[field]) {
                    (Value::Object(offsets), Value::Object(more)) => offsets.append(more),
                    (Value::Array(keys), Value::Array(more)) => keys.append(more),
                    _ => {}
                }
            }
            joint
        })
    }

    /// Classifies the body of a response.
    pub(super) fn outcome(self, operation: &Operation, mut response: Value) -> Outcome {
        if response["type"] == "error" {
            return self.error(operation, &response);
        }
        if let Err(why) = self.check(operation, &response) {
            return malformed(operation, &why);
        }
        match self.api() {
            Api::TxnListAppend | Api::TxnRwRegister => {
                for step in steps(&mut response) {
                    if let Some(number) = step.get(1).and_then(Value::as_u64) {
                        step[1] = format!("k{number}").into();
                    }
                    // No transaction writes 0. Many languages have it for a number that is missing.
                    if self.api() == Api::TxnRwRegister && step.get(2) == Some(&json!(0)) {
                        step[2] = Value::Null;
                    }
                }
            }
            Api::Kafka => {
                // Go writes null for an empty map.
                if let Some(logs @ Value::Null) = response.get_mut("msgs") {
                    *logs = json!({});
                }
                for field in ["msgs", "offsets"] {
                    rename(&mut response, field, |key| format!("k{key}"));
                }
            }
            Api::LinKv | Api::Set => {
                return Outcome::ok(self.completion(operation, &response));
            }
            Api::UniqueIds => return Outcome::ok(scalar(&response["id"])),
            Api::PnCounter | Api::Echo | Api::Adapter => {}
        }
        bodies::classify(operation, &response)
    }

    /// Returns the value that completes an operation on a register or a set. A read keeps values of
    /// any type, so that the checker reports them.
    fn completion(self, operation: &Operation, response: &Value) -> Value {
        let Some((field, _)) = self.result(operation) else { return operation.value() };
        match (self.api(), &response[field]) {
            (Api::Set, elements) => elements.as_array().into_iter().flatten().map(scalar).collect(),
            (_, Value::Null) => Value::Null,
            (_, value) => scalar(value),
        }
    }

    /// Classifies an error. A missing key is a valid result only for registers and for the messages
    /// of adapters. Elsewhere the operation has failed.
    fn error(self, operation: &Operation, response: &Value) -> Outcome {
        if response["code"] == KEY_DOES_NOT_EXIST
            && !matches!(self.api(), Api::LinKv | Api::Adapter)
        {
            let text = shortened(response["text"].as_str().unwrap_or_default(), 200);
            return Outcome::error(EventType::Fail, operation, format!("error 20: {text}"));
        }
        bodies::classify(operation, response)
    }

    /// Checks the form of a response that is no error.
    fn check(self, operation: &Operation, response: &Value) -> Result<(), String> {
        let result = self.result(operation);
        if self.api() != Api::Adapter {
            let request = self.request(operation);
            return schema::check(request["type"].as_str().unwrap_or_default(), result, response);
        }
        match result {
            Some((field, _)) if response.get(field).is_none() => {
                Err(format!("it has no field `{field}`"))
            }
            _ => Ok(()),
        }
    }

    /// Returns the field of a response with what the operation returns.
    fn result(self, operation: &Operation) -> Option<(&'static str, Type)> {
        Some(match (&operation.action, self.api()) {
            (Action::Read { .. }, _) if self.broadcasts() => ("messages", Type::List),
            (Action::Read { .. }, Api::Set) => ("value", Type::List),
            (Action::Read { .. }, Api::PnCounter) => ("value", Type::Integer),
            (Action::Read { .. }, _) => ("value", Type::Any),
            (Action::Generate, _) => ("id", Type::Any),
            (Action::Echo(_), _) => ("echo", Type::Any),
            (Action::Send(_), _) => ("offset", Type::Integer),
            (Action::Poll { .. }, _) => ("msgs", Type::Map),
            (Action::Committed, _) => ("offsets", Type::Map),
            (Action::Transaction(_), _) => ("txn", Type::List),
            _ => return None,
        })
    }

    fn api(self) -> Api {
        Api::of(self.kind)
    }

    /// Whether nodes are sent their neighbours.
    pub(super) fn broadcasts(self) -> bool {
        self.api() == Api::Set && self.set_workload == SetWorkload::Broadcast
    }
}

/// Creates the outcome of a malformed response: the operation may have taken effect. An echo has no
/// effect but its response, so the checker gets the actual response instead.
fn malformed(operation: &Operation, why: &str) -> Outcome {
    match operation.action {
        Action::Echo(_) => Outcome::ok(json!({ "malformed": why })),
        _ => Outcome::not_understood(operation, format!("malformed response: {why}")),
    }
}

/// Returns any JSON value as histories have it: an integer or a string.
fn scalar(value: &Value) -> Value {
    if value.is_i64() || value.is_string() { value.clone() } else { value.to_string().into() }
}

/// Returns the steps of a transaction that are lists.
fn steps(body: &mut Value) -> impl Iterator<Item = &mut Value> {
    let steps = body.get_mut("txn").and_then(Value::as_array_mut);
    steps.into_iter().flatten().filter(|step| step.is_array())
}

/// Renames the keys of the object in `field`. Does nothing if that is no object.
fn rename(body: &mut Value, field: &str, name: impl Fn(&str) -> String) {
    if let Some(Value::Object(fields)) = body.get_mut(field) {
        let renamed = std::mem::take(fields).into_iter().map(|(key, value)| (name(&key), value));
        *fields = renamed.collect::<Map<_, _>>();
    }
}

/// Returns the number of a key: 3 for `k3`.
fn numbered(key: &Value) -> Value {
    let number = key.as_str().and_then(|key| key.strip_prefix('k')?.parse::<u64>().ok());
    number.map_or_else(|| key.clone(), Value::from)
}

#[cfg(test)]
mod tests {
    use faultline_spec::plan::Micro;

    use super::*;

    fn check(bodies: Bodies, action: Action, request: Value, response: Value, expected: Value) {
        let operation = Operation::on("k3", action);
        assert_eq!(bodies.request(&operation), request);
        let outcome = bodies.outcome(&operation, response);
        assert_eq!((outcome.event_type, outcome.value), (EventType::Ok, expected));
    }

    #[test]
    fn messages_are_those_of_maelstroms_workloads() {
        let of = |kind| Bodies { kind, set_workload: SetWorkload::Broadcast };
        check(
            of(ObjectKind::Register),
            Action::Cas { old: Some(1), new: 2 },
            json!({ "type": "cas", "key": 3, "from": 1, "to": 2 }),
            json!({ "type": "cas_ok" }),
            json!([1, 2]),
        );
        check(
            of(ObjectKind::RwRegister),
            Action::Transaction(vec![
                Micro::Read { key: "k0".into() },
                Micro::Write { key: "k1".into(), value: 5 },
            ]),
            json!({ "type": "txn", "txn": [["r", 0, null], ["w", 1, 5]] }),
            json!({ "type": "txn_ok", "txn": [["r", 0, 7], ["w", 1, 5]] }),
            json!([["r", "k0", 7], ["w", "k1", 5]]),
        );
        check(
            of(ObjectKind::RwRegister),
            Action::Transaction(vec![Micro::Read { key: "k0".into() }]),
            json!({ "type": "txn", "txn": [["r", 0, null]] }),
            json!({ "type": "txn_ok", "txn": [["r", 0, 0]] }),
            json!([["r", "k0", null]]),
        );
        check(
            of(ObjectKind::Stream),
            Action::Send(7),
            json!({ "type": "send", "key": "3", "msg": 7 }),
            json!({ "type": "send_ok", "offset": 4 }),
            json!([4, 7]),
        );
        check(
            of(ObjectKind::Stream),
            Action::Poll { from: json!(4) },
            json!({ "type": "poll", "offsets": { "3": 4 } }),
            json!({ "type": "poll_ok", "msgs": { "3": [[4, 7]] } }),
            json!([[4, 7]]),
        );
        check(
            of(ObjectKind::Stream),
            Action::Committed,
            json!({ "type": "list_committed_offsets", "keys": ["3"] }),
            json!({ "type": "list_committed_offsets_ok", "offsets": { "3": 4 } }),
            json!(4),
        );
        for logs in [json!({}), json!({ "3": null }), Value::Null] {
            let poll = Operation::on("k3", Action::Poll { from: json!(4) });
            let response = json!({ "type": "poll_ok", "msgs": logs });
            let outcome = of(ObjectKind::Stream).outcome(&poll, response);
            assert_eq!((outcome.event_type, outcome.value), (EventType::Ok, json!([])));
        }
        let insert = || Action::Insert { element: 9, reports_change: false };
        check(
            of(ObjectKind::SetFull),
            insert(),
            json!({ "type": "broadcast", "message": 9 }),
            json!({ "type": "broadcast_ok" }),
            json!(9),
        );
        check(
            of(ObjectKind::SetFull),
            Action::Read { missing: json!([]) },
            json!({ "type": "read" }),
            json!({ "type": "read_ok", "messages": [9] }),
            json!([9]),
        );
        check(
            Bodies { kind: ObjectKind::SetFull, set_workload: SetWorkload::GSet },
            insert(),
            json!({ "type": "add", "element": 9 }),
            json!({ "type": "add_ok" }),
            json!(9),
        );
        check(
            of(ObjectKind::PnCounter),
            Action::Add(-2),
            json!({ "type": "add", "delta": -2 }),
            json!({ "type": "add_ok" }),
            json!(-2),
        );
        let silent = of(ObjectKind::Register).outcome(
            &Operation::on("k3", Action::Read { missing: Value::Null }),
            json!({ "type": "read_ok" }),
        );
        assert!(silent.error.unwrap().ends_with("has no field `value`"));
        let generate = json!({ "type": "generate" });
        for (id, expected) in [
            (json!([1, "a"]), json!("[1,\"a\"]")),
            (json!(5), json!(5)),
            (Value::Null, json!("null")),
        ] {
            let response = json!({ "type": "generate_ok", "id": id });
            check(
                of(ObjectKind::UniqueIds),
                Action::Generate,
                generate.clone(),
                response,
                expected,
            );
        }
    }

    #[test]
    fn one_request_names_several_logs() {
        let bodies = Bodies { kind: ObjectKind::Stream, set_workload: SetWorkload::GSet };
        let joint = |actions: [Action; 2]| {
            let [first, second] = actions;
            bodies.joint_request(&[Operation::on("k1", first), Operation::on("k5", second)])
        };
        let polls = joint([3, 0].map(|from| Action::Poll { from: json!(from) }));
        assert_eq!(polls, Some(json!({ "type": "poll", "offsets": { "1": 3, "5": 0 } })));
        let lists = joint([Action::Committed, Action::Committed]);
        assert_eq!(lists, Some(json!({ "type": "list_committed_offsets", "keys": ["1", "5"] })));
    }

    #[test]
    fn only_a_register_is_empty_by_error_20() {
        let read = Operation::on("k0", Action::Read { missing: Value::Null });
        for (kind, expected) in [
            (ObjectKind::Register, EventType::Ok),
            (ObjectKind::PnCounter, EventType::Fail),
            (ObjectKind::SetFull, EventType::Fail),
        ] {
            let bodies = Bodies { kind, set_workload: SetWorkload::GSet };
            let outcome = bodies.outcome(&read, json!({ "type": "error", "code": 20 }));
            assert_eq!(outcome.event_type, expected, "{kind:?}");
        }
    }

    #[test]
    fn read_of_another_type_is_recorded() {
        for (kind, value, expected) in [
            (ObjectKind::Register, json!("5"), json!("5")),
            (ObjectKind::SetFull, json!([1, "2", 3.0]), json!([1, "2", "3.0"])),
        ] {
            let read = Operation::on("k0", Action::Read { missing: Value::Null });
            let bodies = Bodies { kind, set_workload: SetWorkload::GSet };
            let outcome = bodies.outcome(&read, json!({ "type": "read_ok", "value": value }));
            assert_eq!(outcome, Outcome::ok(expected));
        }
    }
}
