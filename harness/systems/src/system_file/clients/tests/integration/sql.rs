//! What every SQL database must do.

use faultline_spec::plan::{Micro, Scan};

use super::*;

/// Performs every operation on an empty database.
pub(in crate::system_file::clients) async fn expect_every_operation(
    client: impl Fn(ObjectKind) -> Bed,
) {
    let insert = || Action::Insert { element: 7, reports_change: true };
    let elements = || Action::Read { missing: json!([]) };
    let steps = |own: fn(i64) -> Micro| {
        let read = || Micro::Read { key: "x".into() };
        Action::Transaction(vec![read(), own(1), own(2), read()])
    };
    let append = |element| Micro::Append { key: "x".into(), element };
    let write = |value| Micro::Write { key: "x".into(), value };
    let transfer = |amount| Action::Transfer { from: 0, to: 1, amount };
    let put = |value| Micro::Write { key: format!("s{value}"), value };
    let scan = |limit| Micro::Scan(Scan { key: "s2".into(), reach: 1, limit });
    for (kind, action, expected) in [
        (ObjectKind::Register, read(), json!(null)),
        (ObjectKind::Register, Action::Cas { old: None, new: 4 }, json!([null, 4])),
        (ObjectKind::Register, Action::Write(0), json!(0)),
        (ObjectKind::Register, read(), json!(0)),
        (ObjectKind::Register, Action::Cas { old: Some(0), new: 6 }, json!([0, 6])),
        (ObjectKind::Register, read(), json!(6)),
        (ObjectKind::Counter, Action::Add(2), json!(2)),
        (ObjectKind::Counter, Action::Read { missing: json!(0) }, json!(8)),
        (ObjectKind::Set, elements(), json!([])),
        (ObjectKind::Set, insert(), json!([7, true])),
        (ObjectKind::Set, insert(), json!([7, false])),
        (ObjectKind::Set, Action::Contains(7), json!([7, true])),
        (ObjectKind::SetFull, elements(), json!([7])),
        (ObjectKind::Set, Action::Remove(7), json!([7, true])),
        (ObjectKind::Set, Action::Remove(7), json!([7, false])),
        (ObjectKind::Set, Action::Contains(7), json!([7, false])),
        (
            ObjectKind::ListAppend,
            steps(append),
            json!([["r", "x", null], ["append", "x", 1], ["append", "x", 2], ["r", "x", [1, 2]]]),
        ),
        (
            ObjectKind::RwRegister,
            steps(write),
            json!([["r", "x", null], ["w", "x", 1], ["w", "x", 2], ["r", "x", 2]]),
        ),
        (
            ObjectKind::RwRegister,
            Action::Transaction(vec![put(4), put(3), put(1), scan(None), scan(Some(1))]),
            json!([
                ["w", "s4", 4],
                ["w", "s3", 3],
                ["w", "s1", 1],
                ["scan", ["s1", "s4"], [["s1", 1], ["s3", 3]]],
                ["scan", ["s1", "s4", 1], [["s1", 1]]]
            ]),
        ),
        (ObjectKind::Queue, Action::Enqueue(1), json!(1)),
        (ObjectKind::Queue, Action::Enqueue(2), json!(2)),
        (ObjectKind::Queue, Action::Dequeue, json!(1)),
        (ObjectKind::Queue, Action::Dequeue, json!(2)),
        (ObjectKind::Queue, Action::Dequeue, json!(null)),
        (ObjectKind::Stream, Action::Send(8), json!([3, 8])),
        (ObjectKind::Stream, Action::Send(9), json!([4, 9])),
        (ObjectKind::Stream, Action::Poll { from: json!(0) }, json!([[3, 8], [4, 9]])),
        (ObjectKind::Stream, Action::Poll { from: json!(5) }, json!([])),
        (ObjectKind::Lock, Action::Acquire("c0".into()), json!(1)),
        (ObjectKind::Lock, Action::Release("c0".into()), json!(null)),
        (ObjectKind::Lock, Action::Acquire("c1".into()), json!(2)),
        (ObjectKind::UniqueIds, Action::Generate, json!(1)),
        (ObjectKind::UniqueIds, Action::Generate, json!(2)),
        (ObjectKind::Bank, Action::FillAccounts { accounts: 2, balance: 10 }, json!(null)),
        (ObjectKind::Bank, transfer(3), json!({ "from": 0, "to": 1, "amount": 3 })),
        (ObjectKind::Bank, Action::ReadAccounts(2), json!({ "0": 7, "1": 13 })),
    ] {
        let outcome = client(kind).perform(action.clone(), LONG).await;
        assert_eq!(
            (outcome.event_type, &outcome.value),
            (Success, &expected),
            "{action:?} {outcome:?}"
        );
    }
    let mut client = client(ObjectKind::Bank);
    check(&client.perform(transfer(99), LONG).await, Fail, "too little in the account");
    check(&client.perform(Action::Acquire("c0".into()), LONG).await, Fail, "held");
    check(&client.perform(Action::Release("c0".into()), LONG).await, Fail, "not held by this");
    let mismatch = client.perform(Action::Cas { old: Some(1), new: 2 }, LONG).await;
    check(&mismatch, Fail, "mismatch");
}
