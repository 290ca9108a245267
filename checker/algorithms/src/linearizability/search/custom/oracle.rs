//! Tests the search with a specification from outside the crate against an oracle that tries every
//! order. The object is a bag, whose `take` removes any element: it may lead to several states.

use std::sync::Arc;

use checker_base::history::{FORBIDDEN, Outcome};
use checker_base::specification::{Call, CustomObject, ObjectConsistency, Specification};
use checker_base::verdict::Verdict;
use checker_verifier::verify_described;
use serde_json::{Value, json};

use super::super::super::oracle_history::{Operation, history, placed};
use crate::linearizability::{Limits, check_custom};

struct Bag;

fn elements(bag: &Value) -> Vec<Value> {
    bag.as_array().cloned().unwrap_or_default()
}

impl Specification for Bag {
    type State = Value;

    fn initial(&self) -> Value {
        json!([])
    }

    fn step(&self, bag: &Value, call: &Call<'_>) -> Vec<Value> {
        let held = elements(bag);
        match call.f {
            "add" => {
                let mut held = [held, vec![call.argument.clone()]].concat();
                held.sort_by_key(Value::to_string);
                vec![held.into()]
            }
            "take" => {
                let taken = (0..held.len()).filter(|place| call.may_return(held[*place].clone()));
                let without = |place: usize| [&held[..place], &held[place + 1..]].concat().into();
                taken.map(without).collect()
            }
            _ if call.may_return(held.len()) => vec![bag.clone()],
            _ => vec![],
        }
    }

    fn is_reader(&self, f: &str) -> bool {
        f == "size"
    }
}

/// Whether any order explains the operations that are left, each of which a bit of `done` marks.
/// The oracle has semantics of its own, and tries each element that an unknown `take` may have
/// removed.
fn explained(operations: &[Operation], done: u32, bag: &[u64], keeps_time: bool) -> bool {
    let left = || (0..operations.len()).filter(move |place| done & (1 << place) == 0);
    let must = |place: &usize| operations[*place].outcome != Outcome::Info;
    if !left().any(|place| must(&place)) {
        return true;
    }
    let may_be_next = |place: &usize| {
        let begun = operations[*place].invoked;
        !keeps_time || left().all(|other| operations[other].completed.is_none_or(|end| begun < end))
    };
    left().filter(may_be_next).any(|place| {
        let Operation { f, argument, result, outcome, .. } = &operations[place];
        let then = |bag: &[u64]| explained(operations, done | 1 << place, bag, keeps_time);
        let without = |element: u64| {
            let place = bag.iter().position(|held| *held == element)?;
            Some([&bag[..place], &bag[place + 1..]].concat())
        };
        match (*f, outcome) {
            ("take", Outcome::Fail) => bag.is_empty() && then(bag),
            ("take", Outcome::Info) => {
                bag.iter().any(|held| without(*held).is_some_and(|bag| then(&bag)))
            }
            ("take", _) => {
                let taken = result.as_u64().and_then(without);
                taken.is_some_and(|bag| then(&bag))
            }
            ("add", Outcome::Fail) => false,
            ("add", _) => then(&[bag, &[argument.as_u64().unwrap()]].concat()),
            (_, Outcome::Ok) => *result == bag.len() && then(bag),
            _ => *outcome == Outcome::Info && then(bag),
        }
    })
}

/// A random number generator that is the same on every machine (SplitMix64, Steele, Lea and Flood
/// 2014).
pub(super) struct Random(pub(super) u64);

impl Random {
    pub(super) fn below(&mut self, limit: u64) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut word = self.0;
        word = (word ^ (word >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        word = (word ^ (word >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        (word ^ (word >> 31)) % limit
    }
}

/// Generates a few operations that overlap. Most results are right where they are alone.
fn operations(random: &mut Random) -> Vec<Operation> {
    let count = 2 + random.below(5);
    let mut bag = Vec::new();
    let timed = (0..count).map(|place| {
        let begin = 100 * place + random.below(10);
        let end = begin + 1 + random.below(300);
        let f = ["add", "add", "take", "take", "size"][random.below(5) as usize];
        let element = random.below(3);
        let (argument, result, mut outcome) = match f {
            "add" => {
                bag.push(element);
                (json!(element), Value::Null, Outcome::Ok)
            }
            "size" => (Value::Null, json!(bag.len()), Outcome::Ok),
            _ if bag.is_empty() => (Value::Null, Value::Null, Outcome::Fail),
            _ => {
                let taken = bag.swap_remove(random.below(bag.len() as u64) as usize);
                (Value::Null, json!(taken), Outcome::Ok)
            }
        };
        let result =
            if random.below(8) == 0 && f != "add" { json!(random.below(3)) } else { result };
        if random.below(5) == 0 {
            outcome = Outcome::Info;
        }
        let error = (outcome == Outcome::Fail).then_some(FORBIDDEN);
        let operation =
            Operation { f, argument, result, outcome, error, invoked: 0, completed: None };
        (operation, (begin, place), (end, place))
    });
    placed(timed.collect())
}

/// Checks random histories; `FAULTLINE_CASES` sets their number.
fn check(consistency: ObjectConsistency) {
    let cases = std::env::var("FAULTLINE_CASES").ok().and_then(|count| count.parse().ok());
    let cases = cases.unwrap_or(2_000);
    let mut valid = 0;
    let object = Arc::new(CustomObject {
        text: String::new(),
        consistency,
        operations: vec![],
        is_deterministic: false,
        specification: Arc::new(Bag),
    });
    for seed in 0..cases {
        let operations = operations(&mut Random(seed));
        // Each operation has a process of its own, so that nothing orders those of one.
        let keeps_time = consistency == ObjectConsistency::Linearizable;
        let expected = explained(&operations, 0, &[], keeps_time);
        let history = history(&operations);
        let limits = Limits::default();
        let (report, proofs) = check_custom(&history, &Bag, consistency, &limits, true);
        if operations.iter().all(|operation| operation.outcome != Outcome::Ok) {
            continue; // Nothing succeeded, so that nothing is proved.
        }
        let case = || format!("seed {seed}: {report:?} of {operations:#?}");
        assert_eq!(report.verdict == Verdict::Valid, expected, "{}", case());
        valid += u64::from(expected);
        let verified = verify_described(&history, &object, report.verdict, &proofs);
        assert!(verified.is_ok(), "{verified:?}: {}", case());
    }
    assert!(valid * 20 > cases && (cases - valid) * 20 > cases, "{valid} of {cases}");
}

#[test]
fn object_that_leads_to_several_states_agrees_with_the_oracle() {
    check(ObjectConsistency::Linearizable);
}

#[test]
fn sequential_object_agrees_with_the_oracle() {
    check(ObjectConsistency::Sequential);
}
