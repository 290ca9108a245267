//! Translates operations into requests of the reference node, and classifies the responses.
//!
//! An operation is recorded as *fail* only if it certainly had no effect: the node reported that,
//! or the request was never sent. Every other error is *info*, because the outcome is unknown.

use std::collections::BTreeMap;

use checker::history::{Cause, EventType};
use faultline_spec::plan::{Action, Micro, Operation};
use faultline_spec::workload::ObjectKind;
use node::client::{Request, Response};
use node::kv::{Answer, Command, Object, Proposal, Query, Refusal, Step};
use serde_json::{Value, json};

use crate::{Ending, Outcome};

/// A request to the store.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum StoreRequest {
    Query(Query),
    Command(Command),
}

impl StoreRequest {
    /// Wraps the request for a node. A command gets its sequence number if there is a session.
    pub(super) fn request(self, position: Option<SessionPosition>) -> Request {
        match (self, position) {
            (Self::Query(query), _) => Request::Query(query),
            (Self::Command(command), None) => Request::Propose(Proposal::Plain(command)),
            (Self::Command(command), Some(SessionPosition { session, sequence })) => {
                // A client has one operation in flight, so all earlier ones have their responses.
                let answered = sequence;
                Request::Propose(Proposal::Once { session, sequence, answered, command })
            }
        }
    }
}

/// Whether an operation changes the store, and so goes through the log.
pub(super) fn is_change(operation: &Operation) -> bool {
    matches!(request(operation), StoreRequest::Command(_))
}

/// The session and sequence number of a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct SessionPosition {
    pub(super) session: u64,
    pub(super) sequence: u64,
}

/// The most entries that a poll returns.
const POLL_MAX: u32 = 100;

/// Returns the request for an operation.
pub(super) fn request(operation: &Operation) -> StoreRequest {
    let key = operation.key.clone().unwrap_or_default();
    StoreRequest::Command(match operation.action.clone() {
        Action::Read { .. } => return StoreRequest::Query(Query::Read { key }),
        Action::Poll { from } => {
            let from = from.as_u64().unwrap_or(0);
            let limit = POLL_MAX;
            return StoreRequest::Query(Query::Poll { key, from, limit });
        }
        Action::Contains(element) => return StoreRequest::Query(Query::Contains { key, element }),
        Action::ReadAccounts(accounts) => {
            let keys = (0..accounts).map(|account| account_key(&key, account)).collect();
            return StoreRequest::Query(Query::Snapshot { keys });
        }
        Action::Transaction(steps) => return transaction(&steps),
        Action::Write(value) => Command::Write { key, value },
        Action::Cas { old, new } => Command::Cas { key, old, new },
        Action::Add(amount) => Command::Add { key, amount },
        Action::Insert { element, .. } => Command::Insert { key, element },
        Action::Remove(element) => Command::Remove { key, element },
        Action::Enqueue(element) => Command::Enqueue { key, element },
        Action::Dequeue => Command::Dequeue { key },
        Action::Send(element) => Command::Send { key, element },
        Action::Acquire(owner) => Command::Acquire { key, owner },
        Action::Release(owner) => Command::Release { key, owner },
        Action::Transfer { from, to, amount } => {
            let from = account_key(&key, from);
            let to = account_key(&key, to);
            Command::Transfer { from, to, amount }
        }
        Action::FillAccounts { accounts, balance } => {
            let fill =
                |account| Step::Write { key: account_key(&key, account), value: balance.into() };
            Command::Transaction { steps: (0..accounts).map(fill).collect() }
        }
        Action::Generate => Command::Add { key, amount: 1 },
        Action::Publish(_) | Action::Receive(_) | Action::Ack(_) => {
            unreachable!("our own node is no message broker")
        }
        Action::Commit(_) | Action::Committed | Action::Session(_) => {
            unreachable!("the reference node keeps no state of consumers")
        }
        Action::Echo(_) | Action::Lease(_) | Action::Call { .. } => {
            unreachable!("our own node has neither echoes nor leases nor custom objects")
        }
    })
}

/// Returns why the reference node cannot serve a built-in kind, if it cannot.
pub(crate) fn unsupported(kind: ObjectKind) -> Option<&'static str> {
    kind.examples().iter().find_map(|example| match example.action {
        Action::Publish(_) | Action::Receive(_) | Action::Ack(_) => {
            Some("the reference node is not a message broker; try the built-in `kind: nats`")
        }
        Action::Lease(_) => Some(
            "the reference node has no leases, only locks that do not expire: use `kind: lock`",
        ),
        Action::Echo(_) => {
            Some("the reference node has no echo; use `kind: register` to test whether it responds")
        }
        _ => None,
    })
}

/// Builds a transaction. One that only reads becomes a query, which does not go through the log.
fn transaction(steps: &[Micro]) -> StoreRequest {
    let read = |step: &Micro| match step {
        Micro::Read { key } => Some(key.clone()),
        _ => None,
    };
    // Collecting yields None as soon as one step is not a read.
    if let Some(keys) = steps.iter().map(read).collect() {
        return StoreRequest::Query(Query::Snapshot { keys });
    }

    let convert = |step: &Micro| match step.clone() {
        Micro::Read { key } => Step::Read { key },
        Micro::Scan(_) => unreachable!("validation refuses scans"),
        Micro::Write { key, value } => Step::Write { key, value },
        Micro::Append { key, element } => Step::Append { key, element },
    };
    StoreRequest::Command(Command::Transaction { steps: steps.iter().map(convert).collect() })
}

/// Returns the key of an account, which is a register of its own.
fn account_key(bank: &str, account: u32) -> String {
    format!("{bank}/{account}")
}

/// Classifies the response of a node.
pub(super) fn classify(operation: &Operation, response: Response) -> Outcome {
    let failed = |event_type, error| Outcome::error(event_type, operation, error);
    match response {
        Response::Outcome(Ok(reply)) => match completion_value(operation, &reply) {
            Some(value) => Outcome::ok(value),
            // The response does not fit the request, so it is unknown what the node did.
            None => failed(EventType::Info, format!("unexpected response {reply:?}")),
        },
        Response::Outcome(Err(refusal)) => refused(operation, refusal),
        Response::NotLeader { leader } => {
            let leader = leader.map(|(id, _)| id.to_string());
            let error = match &leader {
                Some(leader) => format!("not the leader; try {leader}"),
                None => "not the leader; no leader is known".into(),
            };
            Outcome { leader, ..failed(EventType::Fail, error) }
        }
        Response::Refused { reason } | Response::Declined { reason } => {
            failed(EventType::Fail, reason)
        }
        Response::Unknown { reason } => failed(EventType::Info, reason),
        other @ (Response::Status(_) | Response::Changed(_) | Response::Transferred { .. }) => {
            failed(EventType::Info, format!("unexpected response {other:?}"))
        }
    }
}

/// Classifies a refusal, which changes nothing. A refusal that does not fit the operation is
/// *info*.
fn refused(operation: &Operation, refusal: Refusal) -> Outcome {
    let outcome = Outcome::error(EventType::Fail, operation, refusal.to_string());
    if refusal.is_of_session() {
        // A full session may never accept a command again, whereas a lost one is replaced.
        let cause = if refusal == Refusal::Unacknowledged { Cause::Error } else { Cause::State };
        return Outcome { ending: Ending::NoSession, ..outcome }.because(cause);
    }

    let fits_operation = match refusal {
        Refusal::Mismatch => matches!(operation.action, Action::Cas { .. }),
        Refusal::Held => matches!(operation.action, Action::Acquire(_)),
        Refusal::NotHeld => matches!(operation.action, Action::Release(_)),
        Refusal::Insufficient => matches!(operation.action, Action::Transfer { .. }),
        _ => true,
    };
    if !fits_operation {
        Outcome { event_type: EventType::Info, ..outcome }
    } else if refusal == Refusal::Mismatch {
        Outcome::mismatch(operation)
    } else {
        Outcome { ending: Ending::Responded, ..outcome }.because(Cause::State)
    }
}

/// Returns the value of a successful completion, or None if the response does not fit the
/// operation.
fn completion_value(operation: &Operation, response: &Answer) -> Option<Value> {
    Some(match (&operation.action, response) {
        (Action::Read { missing }, Answer::Object(object)) => {
            object.as_ref().map_or_else(|| missing.clone(), json_of)
        }
        (Action::Write(_) | Action::Cas { .. } | Action::Enqueue(_), Answer::Done)
        | (Action::Transfer { .. } | Action::Release(_), Answer::Done)
        | (Action::Insert { reports_change: false, .. }, Answer::Flag(_))
        | (Action::Add(_), Answer::Integer(_)) => operation.value(),
        (Action::Insert { element, .. } | Action::Remove(element), Answer::Flag(changed)) => {
            json!([element, changed])
        }
        (Action::Contains(element), Answer::Flag(is_there)) => json!([element, is_there]),
        (Action::Dequeue, Answer::Element(element)) => json!(element),
        (Action::Acquire(_), Answer::Token(token)) => json!(token),
        (Action::Generate, Answer::Integer(sum)) => json!(sum),
        (Action::Send(element), Answer::Integer(offset)) => json!([offset, element]),
        (Action::Poll { .. }, Answer::Entries(entries)) => json!(entries),
        (Action::FillAccounts { .. }, Answer::Objects(_)) => Value::Null,
        (Action::ReadAccounts(accounts), Answer::Objects(balances)) => {
            balances_of(*accounts, balances)?
        }
        (Action::Transaction(steps), Answer::Objects(seen)) => steps_with(steps, seen)?,
        _ => return None,
    })
}

/// Formats an object as in histories.
pub fn json_of(object: &Object) -> Value {
    match object {
        Object::Register(value) | Object::Counter(value) => json!(value),
        Object::List(elements) => json!(elements),
        Object::Set(elements) => json!(elements),
        Object::Queue(elements) => json!(elements),
        Object::Lock(lock) => json!({ "holder": lock.holder, "token": lock.token }),
    }
}

/// Returns the balances by account number, or None unless there is one for each account.
fn balances_of(accounts: u32, balances: &[Option<Object>]) -> Option<Value> {
    if balances.len() != accounts as usize {
        return None;
    }
    let named = |(account, object): (usize, &Option<Object>)| {
        (account.to_string(), object.as_ref().map_or(Value::Null, json_of))
    };
    let balances: BTreeMap<_, _> = balances.iter().enumerate().map(named).collect();
    Some(json!(balances))
}

/// Returns the steps of a transaction with the results of its reads.
fn steps_with(steps: &[Micro], seen: &[Option<Object>]) -> Option<Value> {
    if steps.len() != seen.len() {
        return None;
    }
    let with_result = |(step, object): (&Micro, &Option<Object>)| {
        let mut value = step.value();
        if let (Micro::Read { .. }, Some(object)) = (step, object) {
            value[2] = json_of(object); // A read is `["r", key, result]`.
        }
        value
    };
    Some(steps.iter().zip(seen).map(with_result).collect())
}

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;

    use node::raft::NodeId;

    use super::*;

    fn on(action: Action) -> Operation {
        Operation::on("k1", action)
    }

    fn check(action: Action, response: Response, event_type: EventType, value: Value) -> Outcome {
        let operation = Operation { key: Some("k1".into()), action };
        let outcome = classify(&operation, response.clone());
        assert_eq!(
            (outcome.event_type, outcome.value.clone()),
            (event_type, value),
            "{response:?}"
        );
        outcome
    }

    fn ok(action: Action, response: Answer, value: Value) {
        let outcome = check(action, Response::Outcome(Ok(response)), EventType::Ok, value);
        assert_eq!(outcome.ending, Ending::Responded);
    }

    fn read() -> Action {
        Action::Read { missing: Value::Null }
    }

    #[test]
    fn responses_of_the_store_become_values_of_completions() {
        let insert = |reports_change| Action::Insert { element: 4, reports_change };
        ok(read(), Answer::Object(Some(Object::Register(3))), json!(3));
        ok(read(), Answer::Object(None), Value::Null);
        ok(Action::Read { missing: json!(0) }, Answer::Object(None), json!(0));
        ok(read(), Answer::Object(Some(Object::Set([2, 1].into()))), json!([1, 2]));
        ok(Action::Write(7), Answer::Done, json!(7));
        ok(Action::Cas { old: None, new: 8 }, Answer::Done, json!([null, 8]));
        ok(Action::Add(1), Answer::Integer(9), json!(1));
        ok(Action::Generate, Answer::Integer(9), json!(9));
        ok(Action::Send(4), Answer::Integer(9), json!([9, 4]));
        let poll = Action::Poll { from: json!(9) };
        ok(poll, Answer::Entries(vec![(9, 4), (10, 5)]), json!([[9, 4], [10, 5]]));
        ok(insert(true), Answer::Flag(false), json!([4, false]));
        ok(insert(false), Answer::Flag(false), json!(4));
        ok(Action::Remove(4), Answer::Flag(true), json!([4, true]));
        ok(Action::Contains(4), Answer::Flag(true), json!([4, true]));
        ok(Action::Enqueue(4), Answer::Done, json!(4));
        ok(Action::Dequeue, Answer::Element(Some(4)), json!(4));
        ok(Action::Dequeue, Answer::Element(None), Value::Null);
        ok(Action::Acquire("c1".into()), Answer::Token(12), json!(12));
        ok(Action::Release("c1".into()), Answer::Done, Value::Null);
        let transfer = Action::Transfer { from: 0, to: 1, amount: 5 };
        ok(transfer, Answer::Done, json!({ "from": 0, "to": 1, "amount": 5 }));
        let balances = Answer::Objects(vec![Some(Object::Register(3)), None]);
        ok(Action::ReadAccounts(2), balances, json!({ "0": 3, "1": null }));
    }

    #[test]
    fn transaction_completes_with_the_results_of_its_reads() {
        let read = |key: &str| Micro::Read { key: key.into() };
        let append = Micro::Append { key: "y".into(), element: 6 };
        let seen = vec![Some(Object::List(vec![1, 2])), None, None];
        let steps = vec![read("x"), append, read("z")];
        let value = json!([["r", "x", [1, 2]], ["append", "y", 6], ["r", "z", null]]);
        ok(Action::Transaction(steps.clone()), Answer::Objects(seen), value);
        let invoked = json!([["r", "x", null], ["append", "y", 6], ["r", "z", null]]);
        let short = Response::Outcome(Ok(Answer::Objects(vec![])));
        check(Action::Transaction(steps), short, EventType::Info, invoked);
    }

    #[test]
    fn read_only_transaction_is_a_query() {
        let read = |key: &str| Micro::Read { key: key.into() };
        let query = Query::Snapshot { keys: vec!["x".into(), "y".into()] };
        let steps = Action::Transaction(vec![read("x"), read("y")]);
        assert_eq!(request(&on(steps)), StoreRequest::Query(query));
        let write = Micro::Write { key: "x".into(), value: 1 };
        let steps = Action::Transaction(vec![read("x"), write]);
        assert!(matches!(request(&on(steps)), StoreRequest::Command(Command::Transaction { .. })));
    }

    #[test]
    fn operation_fails_only_if_it_certainly_had_no_effect() {
        let reason = || "why".to_string();
        let refused = |refusal| Response::Outcome(Err(refusal));
        let write = || Action::Write(7);
        let cas = || Action::Cas { old: None, new: 8 };
        let unled = Response::NotLeader { leader: None };
        check(write(), unled, EventType::Fail, json!(7));
        check(read(), Response::Refused { reason: reason() }, EventType::Fail, Value::Null);
        check(write(), Response::Unknown { reason: reason() }, EventType::Info, json!(7));
        let mismatch = check(cas(), refused(Refusal::Mismatch), EventType::Fail, json!([null, 8]));
        assert_eq!(mismatch.error.as_deref(), Some("mismatch"));
        assert_eq!(mismatch.ending, Ending::Responded);
        let kind = check(write(), refused(Refusal::WrongKind), EventType::Fail, json!(7));
        assert_eq!(kind.ending, Ending::Responded);
        let gone = check(write(), refused(Refusal::NoSession), EventType::Fail, json!(7));
        assert_eq!(gone.ending, Ending::NoSession);
        // Nonsense is never taken for success or failure.
        check(write(), refused(Refusal::Mismatch), EventType::Info, json!(7));
        check(read(), refused(Refusal::Held), EventType::Info, Value::Null);
        let done = || Response::Outcome(Ok(Answer::Done));
        check(read(), done(), EventType::Info, Value::Null);
        check(Action::Dequeue, done(), EventType::Info, Value::Null);
        let token = Response::Outcome(Ok(Answer::Token(7)));
        check(write(), token, EventType::Info, json!(7));
    }

    #[test]
    fn leader_hint_of_a_follower_is_kept() {
        let leader = Some((NodeId(2), SocketAddr::from(([127, 0, 0, 1], 1))));
        let outcome = classify(&on(Action::Write(1)), Response::NotLeader { leader });
        assert_eq!(outcome.leader.as_deref(), Some("n2"));
        assert_eq!(outcome.ending, Ending::NoResponse);
    }

    #[test]
    fn command_within_a_session_carries_its_sequence_number() {
        let command = || request(&on(Action::Write(1)));
        let position = Some(SessionPosition { session: 9, sequence: 4 });
        let Request::Propose(Proposal::Once { session: 9, sequence: 4, answered: 4, .. }) =
            command().request(position)
        else {
            panic!("no number");
        };
        let plain = command().request(None);
        assert!(matches!(plain, Request::Propose(Proposal::Plain(_))));
    }
}
