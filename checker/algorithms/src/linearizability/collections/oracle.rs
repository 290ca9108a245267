//! Tests the algorithms against an oracle that tries every order. The oracle *defines* what is
//! right, and is never optimised.

use std::collections::{BTreeSet, HashSet};

use checker_base::history::Objects;
use checker_base::history::{History, Outcome, ValueId};
use checker_base::models::Model;
use checker_base::proof::{ObjectProof, Proof};
use checker_verifier::verify_all;
use serde_json::{Value, json};

use super::{Contradiction, decide};
use crate::linearizability::budget::{Budget, Limits};
use crate::linearizability::decision::Decision;
use crate::linearizability::minimal::is_minimal;
use crate::linearizability::oracle_history::{
    self, Operation, assert_same_name_without_time, placed,
};

/// A kind of object, by the name of its model, and the mixes of operations to test.
struct Kind {
    name: &'static str,
    mixes: &'static [&'static [&'static str]],
}

const KINDS: [Kind; 6] = [
    Kind {
        name: "queue",
        mixes: &[
            &["enqueue", "dequeue"],
            &["enqueue", "dequeue", "dequeue"],
            &["enqueue", "enqueue", "dequeue", "dequeue", "peek"],
            &["enqueue", "dequeue", "peek", "peek"],
        ],
    },
    Kind {
        name: "stack",
        mixes: &[
            &["push", "pop"],
            &["push", "pop", "pop"],
            &["push", "push", "pop", "pop", "peek"],
            &["push", "pop", "peek", "peek"],
        ],
    },
    Kind {
        name: "set",
        mixes: &[
            &["add", "remove", "contains"],
            &["add?", "remove?", "contains"],
            &["add", "remove?", "contains"],
            &["add", "read"],
            &["add", "remove", "contains", "read"],
        ],
    },
    Kind { name: "mutex", mixes: &[&["acquire", "release"]] },
    Kind { name: "counter", mixes: &[&["increment", "read"], &["increment", "increment", "read"]] },
    Kind { name: "list", mixes: &[&["append", "read"], &["append", "append", "read"]] },
];

/// Whether any order explains all operations that happened and some of those that may have.
fn linearizable(operations: &[Operation]) -> bool {
    extend(operations, 0, &json!([]), &mut HashSet::new())
}

/// Whether the operations that are not in `done` can follow in this state.
fn extend(
    operations: &[Operation],
    done: u32,
    state: &Value,
    dead: &mut HashSet<(u32, String)>,
) -> bool {
    let missing = |place: &usize| done & (1 << place) == 0;
    let must = |place: &usize| operations[*place].outcome == Outcome::Ok;
    let all = 0..operations.len();
    if !all.clone().filter(missing).any(|place| must(&place)) {
        return true;
    }
    if !dead.insert((done, state.to_string())) {
        return false;
    }
    // An operation can only come next if it began before every other one completed.
    let ends = all.clone().filter(missing).filter(must);
    let first_end =
        ends.filter_map(|place| operations[place].completed).min().unwrap_or(usize::MAX);
    let candidates: Vec<_> =
        all.filter(missing).filter(|place| operations[*place].invoked < first_end).collect();
    candidates.into_iter().any(|place| {
        apply(&operations[place], state)
            .is_some_and(|next| extend(operations, done | 1 << place, &next, dead))
    })
}

/// Returns the state after an operation, if it can take effect in this state. The state is a list
/// of elements or of one number.
fn apply(operation: &Operation, state: &Value) -> Option<Value> {
    if operation.outcome == Outcome::Fail {
        return None;
    }
    let (result, next) = perform(operation.f, &operation.argument, state)?;
    match operation.outcome {
        Outcome::Ok if operation.result.is_null() && operation.f.starts_with(['a', 'r']) => {
            Some(next)
        }
        Outcome::Ok => (result == operation.result).then_some(next),
        _ => Some(next),
    }
}

/// Returns the result of an operation and the next state, or nothing if it cannot take effect.
fn perform(f: &str, argument: &Value, state: &Value) -> Option<(Value, Value)> {
    let mut elements = state.as_array().unwrap().clone();
    let result = match f {
        "enqueue" | "push" | "append" => {
            elements.push(argument.clone());
            Value::Null
        }
        "dequeue" if elements.is_empty() => Value::Null,
        "dequeue" => elements.remove(0),
        "pop" => elements.pop().unwrap_or_default(),
        "peek" if argument == "first" => elements.first().cloned().unwrap_or_default(),
        "peek" => elements.last().cloned().unwrap_or_default(),
        "add" => {
            let is_new = !elements.contains(argument);
            elements.extend(is_new.then(|| argument.clone()));
            elements.sort_by_key(Value::as_u64);
            json!([argument, is_new])
        }
        "remove" => {
            let is_in = elements.contains(argument);
            elements.retain(|element| element != argument);
            json!([argument, is_in])
        }
        "contains" => json!([argument, elements.contains(argument)]),
        "acquire" => {
            elements.push(json!(0));
            (elements.len() == 1).then_some(Value::Null)?
        }
        "release" => elements.pop().map(|_| Value::Null)?,
        "increment" => {
            elements = vec![json!(elements.first().map_or(0, |count| count.as_u64().unwrap()) + 1)];
            Value::Null
        }
        "count" => elements.first().cloned().unwrap_or_else(|| json!(0)),
        _ => state.clone(), // A read of everything.
    };
    Some((result, Value::Array(elements)))
}

/// A random number generator (SplitMix64, Steele, Lea and Flood 2014).
struct Random(u64);

impl Random {
    fn below(&mut self, bound: usize) -> usize {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        ((mixed ^ (mixed >> 31)) % bound as u64) as usize
    }
}

/// An operation before it runs, with its times.
struct Draft {
    f: &'static str,
    argument: Value,
    begin: usize,
    effect: usize,
    end: usize,
    outcome: Outcome,
    /// Whether it takes effect, whatever its outcome says.
    happens: bool,
    has_result: bool,
}

/// Builds a small history: of a real object, of one that loses effects or returns a wrong result,
/// or anything at all.
fn operations(kind: &Kind, class: usize, count: usize, random: &mut Random) -> Vec<Operation> {
    let mix = kind.mixes[random.below(kind.mixes.len())];
    let values = if random.below(20) == 0 { 3 } else { 1_000 };
    let mut drafts = drafts(mix, count, values, random);
    if class == 1 && random.below(2) == 0 {
        let lost = random.below(count);
        drafts[lost].happens = false;
    }
    drafts.sort_by_key(|draft| draft.effect);
    let mut state = json!([]);
    let mut finished: Vec<(Operation, usize, usize)> = Vec::new();
    for draft in drafts {
        let performed = perform(draft.f, &draft.argument, &state);
        let mut outcome = draft.outcome;
        let (result, next) = performed.unwrap_or_else(|| {
            outcome = if class == 2 { draft.outcome } else { Outcome::Fail };
            (Value::Null, state.clone())
        });
        if outcome != Outcome::Fail && draft.happens {
            state = next;
        }
        let is_observed = draft.has_result && outcome == Outcome::Ok;
        let result = if is_observed { result } else { Value::Null };
        let Draft { f, argument, begin, end, .. } = draft;
        let invoked = 0;
        let completed = None;
        finished.push((
            Operation { f, argument, result, outcome, error: None, invoked, completed },
            begin,
            end,
        ));
    }
    let with_results: Vec<usize> = (0..count)
        .filter(|n| finished[*n].0.outcome == Outcome::Ok && has_response(finished[*n].0.f))
        .collect();
    for place in &with_results {
        let conflict = match class {
            1 => random.below(with_results.len() + 1) == 0,
            2 => random.below(3) > 0,
            _ => false,
        };
        if conflict {
            let other = with_results[random.below(with_results.len())];
            let swapped = finished[other].0.result.clone();
            let own = finished[*place].0.clone();
            let new = response(&own, swapped, random);
            if own.f == finished[other].0.f && own.argument.is_null() && random.below(2) == 0 {
                finished[other].0.result = own.result; // Two responses change places.
            }
            finished[*place].0.result = new;
        }
    }
    placed(finished)
}

fn has_response(f: &str) -> bool {
    !matches!(f, "enqueue" | "push" | "append" | "acquire" | "release" | "increment")
}

/// Generates another result of the same type.
fn response(own: &Operation, other: Value, random: &mut Random) -> Value {
    match own.f {
        "dequeue" | "pop" | "peek" if random.below(6) == 0 => Value::Null,
        "dequeue" | "pop" | "peek" if other.is_number() => other,
        "count" => json!(random.below(4)),
        "read" if other.is_array() && random.below(3) > 0 => other,
        "read" => {
            let mut elements = own.result.as_array().unwrap().clone();
            if !elements.is_empty() && random.below(2) == 0 {
                elements.remove(random.below(elements.len()));
            }
            Value::Array(elements)
        }
        "contains" | "add" | "remove" => match own.result[1].as_bool() {
            Some(truth) => json!([own.argument, !truth]),
            None => own.result.clone(),
        },
        _ => own.result.clone(),
    }
}

fn drafts(mix: &[&'static str], count: usize, values: usize, random: &mut Random) -> Vec<Draft> {
    let spread = 1 + random.below(6);
    let info_tenths = [0, 0, 2, 5][random.below(4)];
    let is_queue = mix[0] == "enqueue";
    let elements = 1 + random.below(4).max(count / 4);
    let is_counter = mix[0] == "increment";
    let is_repeated = mix.contains(&"contains");
    let draft = |process: usize, random: &mut Random| {
        let f = mix[random.below(mix.len())];
        let argument = match f {
            "peek" if is_queue => json!("first"),
            "dequeue" | "pop" | "peek" | "read" | "acquire" | "release" | "increment" => {
                Value::Null
            }
            "add" | "add?" if !is_repeated => json!(process),
            "add" | "add?" | "remove" | "remove?" | "contains" => json!(random.below(elements)),
            _ => json!(process % values),
        };
        let begin = random.below(spread * count.max(8) / 2) * 1_000 + process;
        let length = (1 + random.below(spread * 2)) * 1_000;
        let outcome = match random.below(20) {
            0 => Outcome::Fail,
            _ if random.below(10) < info_tenths => Outcome::Info,
            _ => Outcome::Ok,
        };
        let late = if outcome == Outcome::Info { random.below(3) * 3_000 } else { 0 };
        Draft {
            f: if is_counter && f == "read" { "count" } else { f.trim_end_matches('?') },
            argument,
            begin,
            effect: begin + random.below(length) + late,
            end: begin + length,
            outcome,
            happens: outcome == Outcome::Ok || random.below(2) == 0,
            has_result: f.ends_with('?') || !matches!(f, "add" | "remove"),
        }
    };
    (0..count).map(|process| draft(process, random)).collect()
}

/// Converts the operations to a history with the names that history files use.
fn history(operations: &[Operation]) -> History {
    let written = |operation: &Operation| {
        let (f, argument, result) = match operation.f {
            "increment" => ("add", json!(1), json!(1)),
            "count" => ("read", Value::Null, operation.result.clone()),
            "peek" => ("peek", Value::Null, operation.result.clone()),
            f if has_response(f) && !operation.result.is_null() => {
                (f, operation.argument.clone(), operation.result.clone())
            }
            f => (f, operation.argument.clone(), operation.argument.clone()),
        };
        Operation { f, argument, result, ..operation.clone() }
    };
    oracle_history::history(&operations.iter().map(written).collect::<Vec<_>>())
}

/// Whether an order contains every operation that happened once and none that failed, respects real
/// time and explains all results.
fn is_witness(operations: &[Operation], order: &[u32]) -> bool {
    let mut state = json!([]);
    let mut begun = 0;
    let mut used = BTreeSet::new();
    for place in order {
        let operation = &operations[*place as usize];
        let is_late = operation.completed.is_some_and(|end| end < begun);
        let next = apply(operation, &state);
        if is_late || !used.insert(*place) || next.is_none() {
            return false;
        }
        begun = begun.max(operation.invoked);
        state = next.unwrap();
    }
    let mut all = operations.iter().zip(0..);
    all.all(|(operation, place)| operation.outcome != Outcome::Ok || used.contains(&place))
}

#[derive(Default, Debug)]
struct Tally {
    valid: usize,
    invalid: usize,
    valid_decided: usize,
    invalid_decided: usize,
}

/// Asserts that the independent verifier accepts a proof.
fn is_proved(kind: &Kind, history: &History, proof: Proof) {
    let proofs = [ObjectProof { key: ValueId::NIL, proof }];
    if let Err(refusal) = verify_all(history, kind.name.parse().unwrap(), "linearizable", &proofs) {
        panic!("{}: {refusal}: {proofs:?} of {:#?}", kind.name, history.operations());
    }
}

fn evaluate(kind: &Kind, operations: &[Operation], tally: &mut Tally) {
    let expected = linearizable(operations);
    let history = history(operations);
    let objects = Objects::of(&history);
    let model = kind.name.parse().unwrap();
    let budget = Budget::new(&Limits::default());
    let explained = decide(&history, model, &objects.get(0), &budget, true);
    let quick = decide(&history, model, &objects.get(0), &budget, false);
    let is_violated = matches!(explained, Some(Decision::Invalid(_)));
    assert_eq!(is_violated, super::is_violated(&history, model, &objects.get(0)) == Some(true));
    assert_same_name_without_time(&history, model);
    assert_same_beside_another_key(operations, model, explained.as_ref());
    *(if expected { &mut tally.valid } else { &mut tally.invalid }) += 1;
    match (explained, quick) {
        (None, None) => {}
        (Some(Decision::Valid { order: Some(order) }), Some(Decision::Valid { order: None })) => {
            assert!(expected, "{} is not valid: {operations:#?}", kind.name);
            assert!(is_witness(operations, &order), "{} {order:?}: {operations:#?}", kind.name);
            is_proved(kind, &history, Proof::Order(order));
            tally.valid_decided += 1;
        }
        (Some(Decision::Invalid(refutation)), Some(Decision::Invalid(_))) => {
            assert!(!expected, "{} is valid: {refutation:?} {operations:#?}", kind.name);
            let core: Vec<_> =
                refutation.core.iter().map(|place| operations[*place as usize].clone()).collect();
            let name = kind.name;
            assert!(!linearizable(&core), "{name}: {refutation:?} of {operations:#?}");
            assert!(!refutation.argument.steps.is_empty());
            let core = refutation.core;
            let object = objects.get(0);
            let is_minimal = is_minimal(&history, model, &object, &core);
            assert!(is_minimal, "{name}: {core:?} of {operations:#?}");
            is_proved(kind, &history, Proof::Core(core));
            tally.invalid_decided += 1;
        }
        other => panic!("{}: {other:?} of {operations:#?}", kind.name),
    }
}

/// Checks the operations once more, with an operation of another object after each of their events.
fn assert_same_beside_another_key(
    operations: &[Operation],
    model: Model,
    alone: Option<&Decision<Contradiction>>,
) {
    let mut all = Vec::new();
    for operation in operations {
        let invoked = 2 * operation.invoked;
        let completed = operation.completed.map(|event| 2 * event);
        all.push(Operation { invoked, completed, ..operation.clone() });
        let completed = completed.map(|event| event + 1);
        all.push(Operation { invoked: invoked + 1, completed, ..operation.clone() });
    }
    let history = history(&all);
    let places = Vec::from_iter((0..all.len() as u32).step_by(2));
    let objects = Objects::of(&history);
    let budget = Budget::new(&Limits::default());
    match (decide(&history, model, &objects.get(0).part(&places), &budget, true), alone) {
        (Some(Decision::Valid { order: Some(order) }), Some(Decision::Valid { .. })) => {
            let order = Vec::from_iter(order.iter().map(|it| it / 2));
            assert!(is_witness(operations, &order), "{order:?} of {operations:#?}");
        }
        (Some(Decision::Invalid(found)), Some(Decision::Invalid(alone))) => {
            assert_eq!(Vec::from_iter(found.core.iter().map(|it| it / 2)), alone.core);
            assert_eq!(found.argument.kind, alone.argument.kind);
        }
        (None, None) => {}
        other => panic!("{other:?} of {operations:#?}"),
    }
}

/// Returns the number of cases for each kind of object. `FAULTLINE_CASES` sets another total.
fn cases() -> usize {
    let asked = std::env::var("FAULTLINE_CASES").ok().and_then(|cases| cases.parse().ok());
    asked.map_or(2_000, |cases: usize| cases.div_ceil(KINDS.len()))
}

fn agrees(kind: &Kind) {
    let mut all = Vec::new();
    let mut random = Random(20_260);
    for class in 0..3 {
        let mut tally = Tally::default();
        for _ in 0..cases() / 3 {
            let count = 2 + random.below(8);
            evaluate(kind, &operations(kind, class, count, &mut random), &mut tally);
        }
        let Tally { valid, invalid, valid_decided, invalid_decided } = tally;
        let count = valid + invalid;
        println!("{} class {class}: {tally:?}", kind.name);
        assert!(class > 0 || invalid == 0, "what really happened is possible");
        assert!(class == 0 || 20 * invalid > count, "too few are invalid: {tally:?}");
        assert!(20 * valid > count, "too few are valid: {tally:?}");
        assert!(2 * (valid_decided + invalid_decided) > count, "too few are decided: {tally:?}");
        all.push(tally);
    }
    let sum = |of: fn(&Tally) -> usize| all.iter().map(of).sum::<usize>();
    let explained = sum(|tally| tally.valid_decided + tally.invalid_decided);
    assert!(
        20 * sum(|tally| tally.valid_decided) > explained
            && 20 * sum(|tally| tally.invalid_decided) > explained
    );
}

/// Checks histories that are too large for the oracle by their proofs: a linearization, or a small
/// core.
fn proves_itself(kind: &Kind) {
    let mut random = Random(7);
    let mut valid = 0;
    let mut invalid = 0;
    for element in 0..cases() / 50 {
        let class = element % 2;
        let count = 100 + random.below(300);
        let operations = operations(kind, class, count, &mut random);
        let history = history(&operations);
        let model = kind.name.parse().unwrap();
        let budget = Budget::new(&Limits::default());
        match decide(&history, model, &Objects::of(&history).get(0), &budget, true) {
            Some(Decision::Valid { order }) => {
                assert!(is_witness(&operations, &order.unwrap()), "{}: {operations:?}", kind.name);
                valid += 1;
            }
            Some(Decision::Invalid(refutation)) if refutation.core.len() <= 12 => {
                assert!(class > 0, "{} is valid: {refutation:?} {operations:?}", kind.name);
                let core = refutation.core.iter().map(|place| operations[*place as usize].clone());
                assert!(!linearizable(&core.collect::<Vec<_>>()), "{}: {refutation:?}", kind.name);
                let model = kind.name.parse().unwrap();
                let object = Objects::of(&history);
                assert!(is_minimal(&history, model, &object.get(0), &refutation.core));
                is_proved(kind, &history, Proof::Core(refutation.core));
                invalid += 1;
            }
            Some(Decision::Invalid(_)) => {
                assert!(class > 0, "{} is valid: {operations:?}", kind.name)
            }
            _ if class == 0 && kind.name == "stack" => {
                let mut pushes = operations.iter().filter(|operation| operation.f == "push");
                let mut seen = HashSet::new();
                assert!(
                    pushes.any(|push| !seen.insert(&push.argument)),
                    "undecided: {operations:?}"
                );
            }
            _ => {}
        }
    }
    println!("{}: {valid} valid and {invalid} invalid of {}", kind.name, cases() / 50);
    // A mutex has no results that could be changed.
    let can_be_wrong = kind.name != "mutex";
    assert!(valid > 0 && (invalid > 0 || !can_be_wrong), "{}: {valid} {invalid}", kind.name);
}

#[test]
fn large_histories_prove_themselves() {
    KINDS.iter().for_each(proves_itself);
}

#[test]
fn queues_agree_with_trying_every_order() {
    agrees(&KINDS[0]);
}

#[test]
fn stacks_agree_with_trying_every_order() {
    agrees(&KINDS[1]);
}

#[test]
fn sets_agree_with_trying_every_order() {
    agrees(&KINDS[2]);
}

#[test]
fn mutexes_agree_with_trying_every_order() {
    agrees(&KINDS[3]);
}

#[test]
fn counters_agree_with_trying_every_order() {
    agrees(&KINDS[4]);
}

#[test]
fn lists_agree_with_trying_every_order() {
    agrees(&KINDS[5]);
}
