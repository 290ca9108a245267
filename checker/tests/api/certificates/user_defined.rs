//! Tests proofs about objects that a specification defines, and the limits of the verifier.

use std::sync::Arc;
use std::time::Duration;

use checker::Verdict;
use checker::certificate::{Claim, Refusal, VerifyLimits};
use checker::history::History;
use checker::models::Model;
use checker::specification::{Call, CustomObject, ObjectConsistency, Specification};
use checker_verifier::verify_within;
use serde_json::{Value, json};

use super::support::{core, history, refuse, sequential, whole};

/// A list that can be replaced, extended and read.
struct Log;

impl Specification for Log {
    type State = Value;

    fn initial(&self) -> Value {
        json!([])
    }

    fn step(&self, log: &Value, call: &Call<'_>) -> Vec<Value> {
        match call.f {
            "load" => vec![call.argument.clone()],
            "append" => {
                vec![log.as_array().unwrap().iter().chain([call.argument]).cloned().collect()]
            }
            _ => Vec::from_iter(call.may_return(log.clone()).then(|| log.clone())),
        }
    }

    fn is_reader(&self, f: &str) -> bool {
        f == "read"
    }
}

/// Verifies that all operations of a history are a core.
fn verify(history: &History, consistency: ObjectConsistency) -> Result<(), Refusal> {
    let object = Arc::new(CustomObject {
        text: String::new(),
        consistency,
        operations: vec![],
        is_deterministic: true,
        specification: Arc::new(Log),
    });
    let all: Vec<_> = (0..history.operations().len() as u32).collect();
    // On a busy machine, the usual time limit could come before the limit that a test is about.
    let mut limits = VerifyLimits::of(history);
    limits.time = Duration::from_secs(600);
    let (model, verdict) = (Model::Described, Verdict::Invalid);
    let claim = Claim { model, consistency: consistency.name(), verdict };
    verify_within(history, claim, Some(&object), &whole(core(&all)), limits).map(drop)
}

#[test]
fn read_that_overlaps_the_change_that_it_saw_is_no_violation() {
    let history = history("0 invoke append 5\n1 invoke read null\n0 ok append 5\n1 ok read [5]");
    assert!(matches!(verify(&history, ObjectConsistency::Linearizable), Err(Refusal::Unproved(_))));
}

#[test]
fn stale_read_of_another_client_is_no_violation_of_sequential_consistency() {
    let stale = sequential("append 5\nread []");
    assert_eq!(verify(&stale, ObjectConsistency::Linearizable), Ok(()));
    assert!(matches!(verify(&stale, ObjectConsistency::Sequential), Err(Refusal::Unproved(_))));
    assert_eq!(verify(&sequential("append 5\nread [6]"), ObjectConsistency::Sequential), Ok(()));
}

#[test]
fn proof_without_its_specification_is_rejected() {
    refuse(
        &sequential("cas [null,1] fail mismatch"),
        Model::Described,
        core(&[0]),
        "lacks the object file",
    );
}

#[test]
fn many_operations_of_unknown_outcome_with_few_states_are_verified() {
    let history = sequential(&("load [1] info\nload [2] info\n".repeat(200) + "read [3]"));
    assert_eq!(verify(&history, ObjectConsistency::Linearizable), Ok(()));
}

#[test]
fn few_operations_with_large_states_end_at_the_memory_limit() {
    let appends: String = (0..9).map(|number| format!("append {number} info\n")).collect();
    let load = format!("load {}\n", json!(["x".repeat(100_000)]));
    let history = sequential(&(load + &appends + "read [0]"));
    for consistency in [ObjectConsistency::Linearizable, ObjectConsistency::Sequential] {
        let verified = verify(&history, consistency);
        assert!(
            matches!(&verified, Err(Refusal::AtLimit(checker::Limit::Memory, _))),
            "{verified:?}"
        );
    }
}
