//! Linearizable objects: one reference server and one oracle for all sequential specifications.

mod specifications;

use std::collections::{BTreeMap, HashSet};

use checker::Model;
use checker::history::Outcome;
use serde_json::{Value, json};

use self::specifications::{Specification, Values};
use crate::case::{Case, Op};
use crate::mutation;
use crate::random::Random;
use crate::schedule::schedule;
use crate::subject::Subject;

/// The error of a cas that found another value.
const MISMATCH: &str = "mismatch";

pub(crate) fn subjects() -> Vec<Box<dyn Subject>> {
    let subject = |(model, specification)| Box::new(Object { model, specification }) as _;
    specifications::all().into_iter().map(subject).collect()
}

struct Object {
    model: Model,
    specification: Box<dyn Specification>,
}

impl Subject for Object {
    fn name(&self) -> String {
        self.model.to_string()
    }

    fn model(&self) -> Model {
        self.model
    }

    fn generate(&self, random: &mut Random) -> Case {
        let keys = match random.below(4) {
            0 if self.model != Model::MultiRegister => [json!("a"), json!(0)],
            _ => [Value::Null, Value::Null],
        };
        let clients = random.within(2..=4);
let count = random.within(4..=10);
        let mut values = Values::new(random);
let mut states = BTreeMap::new();
        let mut ops = Vec::new();
        for slot in schedule(random, clients, count) {
            let key = random.pick(&keys);
            let state =
                states.entry(key.to_string()).or_insert_with(|| self.specification.initial());
            let (f, argument) = self.specification.request(state, &mut values, random);
            let mut op = Op { key, ..slot.op(f, argument.clone(), argument) };
            if slot.is_executed {
                self.execute(state, &mut op, random);
            }
            ops.push(op);
        }
        Case::new(ops, json!({}))
    }

    fn is_valid(&self, case: &Case) -> Option<bool> {
        let has_shape = |op: &Op| self.specification.has_shape(op);
        let is_linearizable = |op: &Op| {
            let ops = case.ops.iter().filter(|other| other.key == op.key && matters(other));
            let mut search = Search::new(&*self.specification, ops.collect());
            search.can_finish(0, &self.specification.initial())
        };
        let by_key: BTreeMap<_, _> = case.ops.iter().map(|op| (op.key.to_string(), op)).collect();
        case.ops.iter().all(has_shape).then(|| by_key.into_values().all(is_linearizable))
    }

    /// Also gives an operation the response that it would have had after some other operations.
    fn mutate(&self, case: &mut Case, random: &mut Random) {
        let place = random.below(case.ops.len());
        if random.one_in(2) || case.ops[place].is_indeterminate() {
            return mutation::mutate(case, random);
        }
        let mut state = self.specification.initial();
        for _ in 0..random.below(4) {
            self.execute(&mut state, &mut random.pick(&case.ops), random);
        }
        let op = &mut case.ops[place];
        op.outcome = Outcome::Ok;
op.error = None;
        self.execute(&mut state, op, random);
    }

    /// The writes of the values that were read. Without them any read would be invalid.
    fn is_context(&self, op: &Op, listed: &[&Op]) -> bool {
        let is_write = ["write", "put", "append", "enqueue", "push"].contains(&op.f.as_str());
        let reads_it = |read: &&Op| read.key == op.key && contains(&read.response, &op.argument);
        is_write && listed.iter().any(reads_it)
    }
}

impl Object {
    /// Applies a request as a server does. Only a client that waits learns the response.
    fn execute(&self, state: &mut Value, op: &mut Op, random: &mut Random) {
        let response = self.specification.respond(state, op, random);
        match response {
            _ if !op.is_ok() => {}
            Some(response) => op.response = response,
            None => {
                (op.outcome, op.response) = (Outcome::Fail, op.argument.clone());
                op.error = (op.f == "cas").then(|| MISMATCH.into());
            }
        }
    }
}

/// Whether an operation may have changed its object, or says something about it.
fn matters(op: &Op) -> bool {
    op.outcome != Outcome::Fail || op.error.as_deref() == Some(MISMATCH)
}

fn contains(whole: &Value, part: &Value) -> bool {
    match (whole, part) {
        (Value::Array(elements), _) => elements.iter().any(|element| contains(element, part)),
        (Value::String(whole), Value::String(part)) => whole.contains(part),
        _ => whole == part,
    }
}

/// Tries every order of the operations on one object that respects real time.
struct Search<'a> {
    specification: &'a dyn Specification,
    ops: Vec<&'a Op>,
    tried: HashSet<(u32, Value)>,
}

impl<'a> Search<'a> {
    fn new(specification: &'a dyn Specification, ops: Vec<&'a Op>) -> Self {
        Self { specification, ops, tried: HashSet::new() }
    }

    /// Whether the operations whose bits are not in `done` can follow in this state.
    fn can_finish(&mut self, done: u32, state: &Value) -> bool {
        let all = self.ops.iter().copied().enumerate();
        let left: Vec<_> = all.filter(|(bit, _)| done & (1 << bit) == 0).collect();
        if left.iter().all(|(_, op)| op.is_indeterminate()) {
            return true;
        }
        let mut next = left.iter().filter(|(_, op)| !left.iter().any(|(_, it)| it.precedes(op)));
        self.tried.insert((done, state.clone()))
            && next.any(|(bit, op)| {
                self.step(state, op).is_some_and(|next| self.can_finish(done | (1 << bit), &next))
            })
    }

    /// Returns the state after an operation, if it can have its outcome in this one.
    fn step(&self, state: &Value, op: &Op) -> Option<Value> {
        let mut next = state.clone();
        let is_possible = match self.specification.apply(&mut next, op) {
            None => op.outcome == Outcome::Fail,
            Some(_) if op.is_indeterminate() => true,
            Some(expected) => op.is_ok() && self.specification.agrees(op, &expected),
        };
        is_possible.then_some(next)
    }
}
