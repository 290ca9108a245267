//! Tests the verification of serial orders, and of cycles with each kind of edge.

use checker::certificate::{Dependency, Edge, Proof, Refusal, verify_all};
use checker::history::{History, ValueId};
use checker::models::Model;

use super::support::{accept, core, history, order, refuse, sequential, whole};

const APPENDS: &str = r#"
    0 invoke txn [["append","x",1],["append","y",1]]
    0 ok txn [["append","x",1],["append","y",1]]
    1 invoke txn [["append","x",2],["r","y",null]]
    1 ok txn [["append","x",2],["r","y",[1]]]
    2 invoke txn [["r","x",null]]
    2 ok txn [["r","x",[1,2]]]
    3 invoke txn [["append","x",9]]
    3 info txn [["append","x",9]]
    4 invoke txn [["append","x",8]]
    4 fail txn [["append","x",8]]
"#;

#[test]
fn serial_order_must_keep_the_time_order_of_its_level() {
    let history = history(APPENDS);
    accept(&history, Model::ListAppend, order(&[0, 1, 2]));
    accept(&history, Model::ListAppend, order(&[0, 1, 2, 3]));
    refuse(&history, Model::ListAppend, order(&[1, 0, 2]), "operation 1 (line 3");
    refuse(&history, Model::ListAppend, order(&[0, 1]), "operation 2 (line 5");
    refuse(&history, Model::ListAppend, order(&[0, 1, 2, 4]), "definitely did not happen");
    // The reader comes first in the order, but completed later.
    let late = self::history(
        "0 invoke txn [[\"w\",1,5]]\n0 ok txn [[\"w\",1,5]]\n1 invoke txn [[\"r\",1,null]]\n1 ok txn [[\"r\",1,null]]\n",
    );
    refuse(&late, Model::RwRegister, order(&[1, 0]), "operation 0 (line 1");
    let serializable = |level| verify_all(&late, Model::RwRegister, level, &whole(order(&[1, 0])));
    assert!(serializable("serializable").is_ok());
    assert!(serializable("strong-session-serializable").is_ok());
    assert!(serializable("strong-serializable").is_err());
    assert!(serializable("whatever this is").is_err());
    let one_process = self::history(
        "0 invoke txn [[\"w\",1,5]]\n0 ok txn [[\"w\",1,5]]\n0 invoke txn [[\"r\",1,null]]\n0 ok txn [[\"r\",1,null]]\n",
    );
    let serializable =
        |level| verify_all(&one_process, Model::RwRegister, level, &whole(order(&[1, 0])));
    assert!(serializable("serializable").is_ok());
    assert!(serializable("strong-session-serializable").is_err());
}

/// Builds an edge. Keys and values are small numbers or texts of the history.
fn edge(
    history: &History,
    (from, to): (u32, u32),
    kind: Dependency,
    key: &str,
    value: u64,
) -> Edge {
    let mut values = history.values().clone();
    let key = if key.is_empty() { ValueId::NIL } else { values.text(key) };
    let value = if key == ValueId::NIL { ValueId::NIL } else { ValueId::integer(value).unwrap() };
    Edge { from, to, kind, key, value }
}

#[test]
fn every_edge_of_a_cycle_is_derived_again() {
    use Dependency::*;
    // Write skew over lists, with a read that shows the order of x.
    let skew = history(
        r#"0 invoke txn [["r","x",null],["append","y",1]]
           1 invoke txn [["r","y",null],["append","x",1]]
           0 ok txn [["r","x",[]],["append","y",1]]
           1 ok txn [["r","y",[]],["append","x",1]]
           2 invoke txn [["r","x",null],["r","y",null]]
           2 ok txn [["r","x",[1]],["r","y",[1]]]"#,
    );
    let e = |ends, kind, key, value| edge(&skew, ends, kind, key, value);
    let cycle = |edges: &[Edge]| Proof::Cycle(edges.to_vec());
    let right = [e((0, 1), ReadWrite, "x", 1), e((1, 0), ReadWrite, "y", 1)];
    accept(&skew, Model::ListAppend, cycle(&right));
    refuse(&skew, Model::ListAppend, cycle(&right[..1]), "do not form a cycle");
    refuse(&skew, Model::ListAppend, cycle(&[]), "do not form a cycle");
    let swapped = [e((0, 1), ReadWrite, "y", 1), e((1, 0), ReadWrite, "x", 1)];
    refuse(&skew, Model::ListAppend, cycle(&swapped), "nothing proves that operation 0");
    let unread = [e((0, 2), WriteRead, "y", 1), e((2, 0), WriteRead, "y", 1)];
    refuse(&skew, Model::ListAppend, cycle(&unread), "nothing proves that operation 2");
    let in_time = [e((0, 2), RealTime, "", 0), e((2, 0), RealTime, "", 0)];
    refuse(&skew, Model::ListAppend, cycle(&in_time), "nothing proves that operation 2");
    let level = |level| verify_all(&skew, Model::ListAppend, level, &whole(cycle(&right)));
    assert!(level("serializable").is_ok() && level("repeatable-read").is_ok());
    assert!(matches!(level("snapshot-isolation"), Err(Refusal::Unproved(_))));
    assert!(matches!(level("no such level"), Err(Refusal::Undecided(_))));
}

#[test]
fn real_time_process_and_register_edges_are_verified() {
    use Dependency::*;
    // The write completed before the read began, but the read did not observe it.
    let stale = history(
        r#"0 invoke txn [["w","x",1]]
           0 ok txn [["w","x",1]]
           1 invoke txn [["r","x",1],["w","x",2]]
           1 ok txn [["r","x",1],["w","x",2]]
           2 invoke txn [["r","x",null]]
           2 ok txn [["r","x",1]]"#,
    );
    let e = |ends, kind, key, value| edge(&stale, ends, kind, key, value);
    let cycle = Proof::Cycle(vec![e((1, 2), RealTime, "", 0), e((2, 1), ReadWrite, "x", 2)]);
    accept(&stale, Model::RwRegister, cycle.clone());
    let serializable = verify_all(&stale, Model::RwRegister, "serializable", &whole(cycle));
    assert!(matches!(serializable, Err(Refusal::Unproved(_))), "{serializable:?}");
    let process = Proof::Cycle(vec![e((1, 2), Process, "", 0), e((2, 1), ReadWrite, "x", 2)]);
    refuse(&stale, Model::RwRegister, process, "nothing proves that operation 1");
    let backwards =
        Proof::Cycle(vec![e((0, 1), WriteWrite, "x", 1), e((1, 0), WriteWrite, "x", 2)]);
    refuse(&stale, Model::RwRegister, backwards, "nothing proves that operation 1");
    let other = Proof::Cycle(vec![e((1, 2), WriteRead, "x", 1), e((2, 1), ReadWrite, "x", 2)]);
    refuse(&stale, Model::RwRegister, other, "nothing proves that operation 1");
    // Each transaction read what the other wrote.
    let circle = history(
        r#"0 invoke txn [["w","x",1],["r","y",null]]
           1 invoke txn [["w","y",1],["r","x",null]]
           0 ok txn [["w","x",1],["r","y",1]]
           1 ok txn [["w","y",1],["r","x",1]]"#,
    );
    let e = |ends, kind, key, value| edge(&circle, ends, kind, key, value);
    let cycle = Proof::Cycle(vec![e((0, 1), WriteRead, "x", 1), e((1, 0), WriteRead, "y", 1)]);
    accept(&circle, Model::RwRegister, cycle.clone());
    for (level, forbids) in [("read-committed", true), ("read-uncommitted", false)] {
        let verified = verify_all(&circle, Model::RwRegister, level, &whole(cycle.clone()));
        assert_eq!(verified.is_ok(), forbids, "{level}");
    }
}

#[test]
fn info_transaction_alone_proves_nothing() {
    use Dependency::*;
    let skew = history(
        r#"0 invoke txn [["r","x",null],["append","y",1]]
           1 invoke txn [["r","y",null],["append","x",1]]
           0 ok txn [["r","x",[]],["append","y",1]]
           1 info txn [["r","y",[]],["append","x",1]]"#,
    );
    let e = |ends, kind, key, value| edge(&skew, ends, kind, key, value);
    let cycle = Proof::Cycle(vec![e((0, 1), ReadWrite, "x", 1), e((1, 0), ReadWrite, "y", 1)]);
    refuse(&skew, Model::ListAppend, cycle, "may not have happened");
    // The read began after the write had completed, but its result is unknown.
    let open = history(
        r#"0 invoke txn [["w","x",5]]
           0 ok txn [["w","x",5]]
           1 invoke txn [["r","x",null]]
           1 info txn [["r","x",null]]"#,
    );
    let e = |ends, kind, key, value| edge(&open, ends, kind, key, value);
    let cycle = Proof::Cycle(vec![e((0, 1), RealTime, "", 0), e((1, 0), ReadWrite, "x", 5)]);
    refuse(&open, Model::RwRegister, cycle, "may not have happened");
    let internal = |outcome: &str| sequential(&format!(r#"txn [["w",1,5],["r",1,6]] {outcome}"#));
    let proof = Proof::Anomaly { name: "internal".into(), transactions: vec![0] };
    accept(&internal("ok"), Model::RwRegister, proof.clone());
    refuse(&internal("info"), Model::RwRegister, proof.clone(), "show no internal");
    // A level that allows the anomaly is not refuted either.
    let verified = verify_all(&internal("ok"), Model::RwRegister, "read-committed", &whole(proof));
    assert!(matches!(verified, Err(Refusal::Unproved(_))), "{verified:?}");
}

#[test]
fn transaction_that_commits_later_than_it_reads_proves_snapshot_isolation_only() {
    let skew = history(
        r#"0 invoke txn [["r","x",null],["w","y",1]]
           1 invoke txn [["r","y",null],["w","x",1]]
           0 ok txn [["r","x",null],["w","y",1]]
           1 ok txn [["r","y",null],["w","x",1]]
           2 invoke txn [["r","x",null]]
           2 ok txn [["r","x",1]]"#,
    );
    let verify = |places: &[u32], level| {
        verify_all(&skew, Model::RwRegister, level, &whole(order(places))).map(drop)
    };
    let refused = |places: &[u32], level, words: &str| match verify(places, level) {
        Err(Refusal::Unproved(reason)) => assert!(reason.contains(words), "{reason}"),
        other => panic!("{places:?}: {other:?}"),
    };
    let overlapping = [0, 1, 0, 1, 2];
    assert_eq!(verify(&overlapping, "strong-snapshot-isolation"), Ok(()));
    assert_eq!(verify(&overlapping, "read-committed"), Ok(()));
    refused(&overlapping, "serializable", "named twice");
    refused(&overlapping, "repeatable-read", "named twice");
    refused(&[0, 1, 0, 1, 0, 2], "snapshot-isolation", "named too often");
    refused(&[0, 1, 0, 2, 1], "snapshot-isolation", "cannot have its result");
    // The reader began after both writers had completed.
    let late = history(
        r#"0 invoke txn [["w","x",1]]
           0 ok txn [["w","x",1]]
           0 invoke txn [["r","x",null]]
           0 ok txn [["r","x",null]]"#,
    );
    for (level, is_right) in [
        ("snapshot-isolation", true),
        ("strong-session-snapshot-isolation", false),
        ("strong-snapshot-isolation", false),
    ] {
        let verified = verify_all(&late, Model::RwRegister, level, &whole(order(&[0, 1, 0])));
        assert_eq!(verified.is_ok(), is_right, "{level}");
    }
    // Two updates of one version: the first committer wins.
    let lost = history(
        r#"0 invoke txn [["r","x",null],["w","x",1]]
           1 invoke txn [["r","x",null],["w","x",2]]
           0 ok txn [["r","x",null],["w","x",1]]
           1 ok txn [["r","x",null],["w","x",2]]"#,
    );
    let verified =
        verify_all(&lost, Model::RwRegister, "snapshot-isolation", &whole(order(&[0, 1, 0, 1])));
    assert!(matches!(verified, Err(Refusal::Unproved(reason)) if reason.contains("overwrites")));
}

#[test]
fn core_of_transactions_must_be_impossible_by_itself() {
    let blind = history(
        r#"0 invoke txn [["w","x",1]]
           1 invoke txn [["w","x",2]]
           0 ok txn [["w","x",1]]
           1 ok txn [["w","x",2]]
           2 invoke txn [["r","x",null]]
           2 ok txn [["r","x",1]]
           2 invoke txn [["r","x",null]]
           2 ok txn [["r","x",2]]
           2 invoke txn [["r","x",null]]
           2 ok txn [["r","x",1]]"#,
    );
    let model = Model::RwRegister;
    accept(&blind, model, core(&[0, 1, 2, 3, 4]));
    accept(&blind, model, core(&[0, 1, 3, 4]));
    // Without the writer of what a transaction read, its read is not checked.
    for possible in [&[1, 2, 3, 4][..], &[0, 2, 3, 4], &[0, 1, 2, 4], &[]] {
        refuse(&blind, model, core(possible), "an order explains");
    }
    refuse(&blind, model, core(&[0, 0, 1, 3, 4]), "named twice");
    refuse(&blind, model, core(&[0, 1, 3, 9]), "no operation 9");
    let level = |level| verify_all(&blind, model, level, &whole(core(&[0, 1, 2, 3, 4])));
    assert!(level("strong-session-snapshot-isolation").is_ok());
    assert!(matches!(level("serializable"), Err(Refusal::Unproved(_))));
    assert!(matches!(level("no such level"), Err(Refusal::Undecided(_))));
}
