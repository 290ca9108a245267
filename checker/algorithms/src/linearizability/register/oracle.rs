//! Tests the algorithms against an oracle that tries every order. The oracle *defines* what is
//! right, and is never optimised.

use std::collections::HashSet;

use checker_base::history::Objects;
use checker_base::history::{NEVER, Outcome};
use checker_base::models::Model;
use proptest::prelude::*;
use proptest::test_runner::{Config, TestRunner};
use serde_json::{Value, json};

use super::super::budget::{Budget, Limits};
use super::super::minimal::is_minimal;
use super::super::oracle_history::{Operation, assert_same_name_without_time, history, placed};
use super::calls::{self, Dense, INITIAL, Register, Step};
use super::search::{SearchResult, search};
use super::unique::{Solution, Zones, blocks, zones};

/// Whether any order explains all operations that happened and some of those that may have.
fn linearizable(operations: &[Operation]) -> bool {
    let mut dead = HashSet::new();
    extend(operations, 0, &Value::Null, &mut dead)
}

/// Whether the operations that are not in `done` can follow when the register has this value.
fn extend(
    operations: &[Operation],
    done: u32,
    value: &Value,
    dead: &mut HashSet<(u32, String)>,
) -> bool {
    let missing = |place: &usize| done & (1 << place) == 0;
    let must =
        |place: &usize| calls(&operations[*place]) && operations[*place].outcome != Outcome::Info;
    if (0..operations.len()).filter(missing).all(|place| !must(&place)) {
        return true;
    }
    if !dead.insert((done, value.to_string())) {
        return false;
    }
    // An operation can only come next if it began before every other one completed.
    let first_end = (0..operations.len()).filter(missing).filter(must);
    let first_end =
        first_end.filter_map(|place| operations[place].completed).min().unwrap_or(usize::MAX);
    let candidates = (0..operations.len())
        .filter(missing)
        .filter(|place| operations[*place].invoked < first_end);
    candidates.into_iter().any(|place| {
        apply(&operations[place], value)
            .is_some_and(|next| extend(operations, done | 1 << place, &next, dead))
    })
}

/// Whether an operation has any consequence.
fn calls(operation: &Operation) -> bool {
    match operation.outcome {
        Outcome::Ok | Outcome::Info => true,
        Outcome::Fail => operation.error.is_some(),
        Outcome::Open => false,
    }
}

/// Returns the value after an operation, if it can take effect at this value.
fn apply(operation: &Operation, value: &Value) -> Option<Value> {
    let ok = operation.outcome == Outcome::Ok;
    match (operation.f, operation.outcome) {
        ("read", Outcome::Ok) => (operation.result == *value).then(|| value.clone()),
        ("write", Outcome::Ok | Outcome::Info) => Some(operation.argument.clone()),
        ("cas", Outcome::Ok | Outcome::Info) if operation.argument[0] == *value => {
            Some(operation.argument[1].clone())
        }
        ("cas", Outcome::Info) => Some(value.clone()),
        ("cas", Outcome::Fail) => (operation.argument[0] != *value).then(|| value.clone()),
        _ => (!ok).then(|| value.clone()),
    }
}

/// Builds a small history from random bytes. It is a run of a real register, perhaps with one wrong
/// result, or anything at all.
fn operations(bytes: &[u8], unique: bool) -> Vec<Operation> {
    let mut bytes = bytes.iter().copied();
    let mut choose = move |below: u8| bytes.next().unwrap_or(0) % below;
    let count = 2 + choose(6);
    let values = 2 + choose(3);
    let simulated = choose(4) > 0;
    let values = if unique { count + 1 } else { values };
    let spread = 1 + choose(6);
    let info_tenths = [0, 2, 5][choose(3) as usize];
    let draft = |process| Draft::new(process, unique, (values, spread, info_tenths), &mut choose);
    let mut drafts: Vec<_> = (0..count).map(draft).collect();
    drafts.sort_by_key(|draft| draft.effect);
    let mut value = Value::Null;
    let mut finished: Vec<(Operation, u32, u32)> = Vec::new();
    for draft in drafts {
        let operation = draft.happen(simulated.then_some(&mut value));
        finished.push((operation, draft.begin, draft.end));
    }
    if simulated && choose(3) == 0 {
        let wrong = json!(choose(values));
        let is_seen =
            |operation: &Operation| operation.f == "read" && operation.outcome == Outcome::Ok;
        if let Some((read, ..)) = finished.iter_mut().find(|(operation, ..)| is_seen(operation)) {
            read.result = wrong;
        }
    }
    placed(finished)
}

/// An operation before it runs, with its times.
struct Draft {
    /// 0 and 1: a read; 2: a write; 3: a cas.
    kind: u8,
    a: Value,
    b: Value,
    begin: u32,
    end: u32,
    /// When it takes effect.
    effect: u32,
    /// Whether its outcome is unknown.
    lost: bool,
    luck: u8,
}

impl Draft {
    fn new(
        process: u8,
        unique: bool,
        (values, spread, info_tenths): (u8, u8, u8),
        choose: &mut impl FnMut(u8) -> u8,
    ) -> Self {
        let kind = choose(4);
        let mut a = choose(values);
        let mut b = choose(values);
        if unique {
            b = process; // What is written is written once.
        }
        if unique && kind == 2 {
            a = process;
        }
        let begin = u32::from(choose(spread * 4)) * 100 + u32::from(process);
        let length = u32::from(1 + choose(spread * 2)) * 100;
        let effect = begin + u32::from(choose(spread * 2) % 16) * (length / 16).max(1);
        let end = begin + length;
        let lost = choose(10) < info_tenths;
        let effect = effect.min(end - 1);
        Self { kind, a: json!(a), b: json!(b), begin, end, effect, lost, luck: choose(3) }
    }

    /// Runs the operation on a register. Without a register it ends in any way.
    fn happen(&self, register: Option<&mut Value>) -> Operation {
        let a = &self.a;
        let b = &self.b;
        let outcome = if self.lost { Outcome::Info } else { Outcome::Ok };
        let happens = !(self.lost && self.luck == 0);
        let (f, argument) = match self.kind {
            0 | 1 => ("read", Value::Null),
            2 => ("write", a.clone()),
            _ => ("cas", json!([a, b])),
        };
        let invoked = 0;
        let completed = None;
        let error = None;
        let mut operation =
            Operation { f, argument, result: Value::Null, outcome, error, invoked, completed };
        let matches = register.as_ref().map_or(self.luck > 0, |value| **value == *a);
        if f == "read" {
            operation.result = register.map_or_else(|| a.clone(), |value| value.clone());
        } else if f == "cas" && !matches {
            if !self.lost {
                operation.outcome = Outcome::Fail;
                operation.error = Some("mismatch");
            }
        } else if let Some(value) = register.filter(|_| happens) {
            *value = if f == "write" { a.clone() } else { b.clone() };
        }
        operation
    }
}

/// Whether an order contains every certain operation once, respects real time and explains all
/// results.
fn is_witness(register: &Register, order: &[u32]) -> bool {
    let mut value: Dense = INITIAL;
    let mut begun = 0;
    let mut used = vec![false; register.calls.len()];
    for place in order {
        let call = &register.calls[*place as usize];
        let right = match call.step {
            Step::Is(wanted) | Step::Cas(wanted, _) => wanted == value,
            Step::IsNot(refuted) => refuted != value,
            Step::Write(_) => true,
        };
        let twice = std::mem::replace(&mut used[*place as usize], true);
        if !right || twice || call.completed < begun {
            return false;
        }
        begun = begun.max(call.invoked);
        if let Step::Write(new) | Step::Cas(_, new) = call.step {
            value = new;
        }
    }
    let all = register.calls.iter().zip(used);
    all.into_iter().all(|(call, used)| used || call.completed == NEVER)
}

/// Compares every algorithm for registers with the expected verdict.
fn check_all(
    operations: &[Operation],
    expected: bool,
    asked: &mut Tally,
) -> Result<(), TestCaseError> {
    let history = history(operations);
    assert_same_name_without_time(&history, Model::CasRegister);
    let functions = calls::functions(&history);
    let objects = Objects::of(&history);
    let object = objects.get(0);
    let register = Register::prepare(&history, &functions, &object);
    let budget = Budget::new(&Limits::default());
    match search(&register, &budget, true).unwrap() {
        SearchResult::Linearizable(order) => {
            prop_assert!(expected, "the search found an order");
            prop_assert!(is_witness(&register, &order), "{:?} is no order", order);
        }
        SearchResult::NotLinearizable { .. } => {
            prop_assert!(!expected, "the search found no order")
        }
    }
    match blocks(&register) {
        Solution::Valid(order) => {
            asked.blocks += 1;
            prop_assert!(expected, "blocks found an order");
            prop_assert!(is_witness(&register, &order), "{:?} is no order", order);
        }
        Solution::Invalid(core) => {
            asked.blocks += 1;
            prop_assert!(!expected, "blocks found no order");
            let core = register.only(|place, _| core.contains(&(place as u32)));
            let found = search(&core, &budget, false).unwrap();
            prop_assert!(
                matches!(found, SearchResult::NotLinearizable { .. }),
                "{:?} is no core",
                core.calls
            );
        }
        Solution::NotApplicable => {}
    }
    prop_assert!(expected || super::unique::zones_of_all(&functions, &history).is_none());
    match zones(&functions, &object, history.events()) {
        Zones::Valid => {
            asked.zones += 1;
            prop_assert!(expected, "zones found an order");
        }
        Zones::Conflict(places) => {
            let part = Register::prepare(&history, &functions, &object.part(&places));
            let found = blocks(&part);
            let of_whole = blocks(&register);
            let core = |register: &Register, solution| match solution {
                Solution::Invalid(core) => {
                    core.iter().map(|call| register.calls[*call as usize].operation).collect()
                }
                _ => Vec::new(),
            };
            prop_assert!(!expected, "zones found a conflict");
            prop_assert_eq!(core(&part, found), core(&register, of_whole));
        }
        Zones::Unknown => {}
    }
    let decided = super::decide(&register, &budget, true).unwrap();
    prop_assert_eq!(decided.is_ok(), expected);
    if let Err(culprit) = decided {
        prop_assert!(super::shrink::is_closed(&register, &culprit.core), "{:?}", culprit.core);
        let culprit = culprit.minimal(&history, &object, &budget);
        let core: Vec<_> = culprit.core.calls.iter().map(|call| call.operation).collect();
        let is_minimal = is_minimal(&history, Model::CasRegister, &object, &core);
        prop_assert!(is_minimal, "{:?} is too large", core);
        let parts: Vec<_> = culprit
            .core
            .calls
            .iter()
            .map(|call| {
                let mut operation = operations[call.operation as usize].clone();
                if call.completed == NEVER {
                    operation.completed = None;
                    operation.outcome = Outcome::Info;
                }
                operation
            })
            .collect();
        prop_assert!(!linearizable(&parts), "{:#?} is no core", parts);
    }
    Ok(())
}

/// How many histories there were of each kind.
#[derive(Debug, Default)]
struct Tally {
    valid: u32,
    invalid: u32,
    blocks: u32,
    zones: u32,
}

/// Returns the number of histories. For more, run `FAULTLINE_FUZZ=1000000 cargo test -p
/// faultline-checker-algorithms --release oracle`.
fn cases() -> u32 {
    std::env::var("FAULTLINE_FUZZ").ok().and_then(|count| count.parse().ok()).unwrap_or(20_000)
}

fn check_against_the_oracle(unique: bool) -> Tally {
    let config = Config { cases: cases() / 2, failure_persistence: None, ..Config::default() };
    let tally = std::cell::RefCell::new(Tally::default());
    TestRunner::new(config)
        .run(&prop::collection::vec(any::<u8>(), 80), |bytes| {
            let operations = operations(&bytes, unique);
            let expected = linearizable(&operations);
            let mut tally = tally.borrow_mut();
            *if expected { &mut tally.valid } else { &mut tally.invalid } += 1;
            check_all(&operations, expected, &mut tally)
                .map_err(|error| TestCaseError::fail(format!("{error}\n{operations:#?}")))
        })
        .unwrap();
    let tally = tally.into_inner();
    println!("{tally:?}");
    // If either kind is rare, agreement proves little.
    assert!(tally.valid * 10 > cases() && tally.invalid * 20 > cases(), "{tally:?}");
    tally
}

#[test]
fn repeated_values_agree_with_the_oracle() {
    check_against_the_oracle(false);
}

#[test]
fn unique_values_agree_with_the_oracle() {
    let tally = check_against_the_oracle(true);
    assert!(tally.blocks * 4 > cases() && tally.zones * 50 > cases(), "{tally:?}");
}

#[test]
fn a_mismatch_may_need_another_order_of_the_writes() {
    // Two writes run at the same time. Afterwards a cas finds that the value is not this one.
    for refuted in [1, 2] {
        let operation = |f, argument, (outcome, error), (invoked, completed)| Operation {
            f,
            argument,
            result: Value::Null,
            outcome,
            error,
            invoked,
            completed: Some(completed),
        };
        let history = history(&[
            operation("write", json!(1), (Outcome::Ok, None), (0, 2)),
            operation("write", json!(2), (Outcome::Ok, None), (1, 3)),
            operation("cas", json!([refuted, 3]), (Outcome::Fail, Some("mismatch")), (4, 5)),
        ]);
        let objects = Objects::of(&history);
        let register = Register::prepare(&history, &calls::functions(&history), &objects.get(0));
        let Solution::Valid(order) = blocks(&register) else {
            panic!("no order without {refuted}")
        };
        assert!(is_witness(&register, &order), "{order:?}");
    }
}
