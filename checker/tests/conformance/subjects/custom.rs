//! Objects that a user defines by a `Specification`, linearizable and sequential.
//!
//! Each object is a table of all outcomes of an operation. The reference server picks one, and the
//! oracle tries all of them in every order (Herlihy and Wing 1990, Lamport 1979).

use std::collections::HashSet;
use std::sync::Arc;

use checker::Model;
use checker::history::Outcome;
use checker::analysis::Settings;
use checker::specification::{Call, CustomObject, ObjectConsistency, Specification};
use serde_json::{Value, json};

use crate::case::{Case, Op};
use crate::random::Random;
use crate::schedule::schedule;
use crate::subject::Subject;

/// No token of a history or of its mutant is larger.
const TOKEN_MAX: i64 = 16;

pub(crate) fn subjects() -> Vec<Box<dyn Subject>> {
    let objects = [Object::Account, Object::Cell, Object::Bag, Object::Tokens];
    let levels = [ObjectConsistency::Linearizable, ObjectConsistency::Sequential];
    let subject = |object| levels.map(|consistency| Box::new(Custom { object, consistency }) as _);
    objects.into_iter().flat_map(subject).collect()
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Object {
    /// Refuses what its state forbids.
    Account,
    /// Returns values that look like no value, or like the argument. Its operations have names that
    /// mean something else to built-in models.
    Cell,
    /// Leads to several states.
    Bag,
    /// Keeps a result that the server chooses.
    Tokens,
}

impl Object {
    /// Returns the names of the operations. The last one only reads.
    fn operations(self) -> &'static [&'static str] {
        match self {
            Self::Account => &["deposit", "withdraw", "balance"],
            Self::Cell => &["write", "GetAndSet", "cas", "read"],
            Self::Bag => &["add", "take", "size"],
            Self::Tokens => &["next", "last"],
        }
    }

    fn argument(f: &str, random: &mut Random) -> Value {
        let values =
            [json!(0), json!(false), json!(null), json!(""), json!(1), json!({"value": 1})];
        match f {
            "deposit" | "withdraw" | "add" => json!(random.below(3)),
            "write" | "GetAndSet" => random.pick(&values),
            "cas" => json!([random.pick(&values), random.pick(&values)]),
            _ => Value::Null,
        }
    }

    /// Returns each result that an operation may have, with the next state. None if it must be
    /// refused.
    fn outcomes(state: &Value, f: &str, argument: &Value) -> Vec<(Value, Value)> {
        let [number, amount] = [state, argument].map(|value| value.as_i64().unwrap_or(0));
        let held = state.as_array().cloned().unwrap_or_default();
        let bag = |mut held: Vec<Value>| {
            held.sort_by_key(Value::to_string);
            Value::from(held)
        };
        match f {
            "deposit" => vec![(json!(number + amount), json!(number + amount))],
            "withdraw" if amount <= number => vec![(Value::Null, json!(number - amount))],
            "withdraw" => vec![],
            "write" => vec![(argument.clone(), argument.clone())],
            "GetAndSet" => vec![(state.clone(), argument.clone())],
            "cas" if *state == argument[0] => vec![(json!(true), argument[1].clone())],
            "cas" => vec![(json!(false), state.clone())],
            "add" => vec![(Value::Null, bag([held, vec![argument.clone()]].concat()))],
            "take" => {
                let rest = |place: usize| bag([&held[..place], &held[place + 1..]].concat());
                (0..held.len()).map(|place| (held[place].clone(), rest(place))).collect()
            }
            "size" => vec![(json!(held.len()), state.clone())],
            "next" => (number + 1..=TOKEN_MAX).map(|token| (json!(token), json!(token))).collect(),
            _ => vec![(state.clone(), state.clone())],
        }
    }
}

impl Specification for Object {
    type State = Value;

    fn initial(&self) -> Value {
        match self {
            Self::Account | Self::Tokens => json!(0),
            Self::Cell => Value::Null,
            Self::Bag => json!([]),
        }
    }

    fn step(&self, state: &Value, call: &Call<'_>) -> Vec<Value> {
        let outcomes = Self::outcomes(state, call.f, call.argument).into_iter();
        outcomes.filter(|(result, _)| call.may_return(result.clone())).map(|own| own.1).collect()
    }

    fn is_reader(&self, f: &str) -> bool {
        self.operations().last() == Some(&f)
    }

    fn is_open_ended(&self, f: &str) -> bool {
        f == "next"
    }

    /// `[n]` stands for any token from `n` on.
    fn widened_step(&self, state: &Value, call: &Call<'_>) -> Result<Vec<Value>, String> {
        let least = state.get(0).filter(|_| *self == Self::Tokens).unwrap_or(state);
        Ok(match (call.f, call.result) {
            ("next", None) => vec![json!([least.as_i64().unwrap() + 1])],
            ("last", Some(seen)) if state.is_array() && seen.as_i64() >= least.as_i64() => {
                vec![seen.clone()]
            }
            _ => self.step(least, call),
        })
    }
}

struct Custom {
    object: Object,
    consistency: ObjectConsistency,
}

impl Subject for Custom {
    fn name(&self) -> String {
        format!("user-defined {:?}, {}", self.object, self.consistency.name()).to_lowercase()
    }

    fn model(&self) -> Model {
        Model::Described
    }

    fn generate(&self, random: &mut Random) -> Case {
        let count = random.within(3..=7);
        let mut slots = schedule(random, 3, count);
        if self.consistency == ObjectConsistency::Sequential {
            // Each client is late by its own time, which keeps its order.
            let delays = [(); 3].map(|()| random.within(0..=40_000_000));
            slots.sort_by_key(|slot| slot.at + delays[slot.client as usize]);
        }
        let mut state = self.object.initial();
let mut ops = Vec::new();
        for slot in slots {
            let f = random.pick(self.object.operations());
            let argument = Object::argument(f, random);
            let outcomes = Object::outcomes(&state, f, &argument);
            let mut op = slot.op(f, argument.clone(), argument.clone());
            if outcomes.is_empty() && op.is_ok() {
                op.outcome = Outcome::Fail;
op.error = Some("mismatch".into());
            } else if !outcomes.is_empty() && slot.is_executed {
                let (result, next) = random.pick(&outcomes[..outcomes.len().min(2)]);
                op = slot.op(f, argument, result);
state = next;
            }
            ops.push(op);
        }
        Case::new(ops, json!({}))
    }

    fn is_valid(&self, case: &Case) -> Option<bool> {
        let counts = |op: &&Op| op.outcome != Outcome::Fail || op.error.is_some();
        let ops: Vec<_> = case.ops.iter().filter(counts).collect();
        Some(self.has_order(&ops, 0, self.object.initial(), &mut HashSet::new()))
    }

    fn configure(&self, settings: &mut Settings) {
        settings.object = Some(Arc::new(CustomObject {
            text: self.name(),
            consistency: self.consistency,
            operations: self.object.operations().iter().map(ToString::to_string).collect(),
            is_deterministic: self.object != Object::Bag,
            specification: Arc::new(self.object),
        }));
    }

    fn output(&self, op: &Op) -> Value {
        op.response.clone()
    }
}

impl Custom {
    /// Whether the operations without a bit in `done` can follow a state in some order.
    fn has_order(
        &self,
        ops: &[&Op],
        done: u32,
        state: Value,
        tried: &mut HashSet<(u32, Value)>,
    ) -> bool {
        let left = || (0..).zip(ops).filter(|(bit, _)| done & 1 << bit == 0);
        if left().all(|(_, op)| op.is_indeterminate()) {
            return true;
        }
        let mut next =
            left().filter(|(_, op)| !left().any(|(_, other)| self.must_precede(other, op)));
        tried.insert((done, state.clone()))
            && next.any(|(bit, op)| {
                let mut states = self.states_after(&state, op).into_iter();
                states.any(|state| self.has_order(ops, done | 1 << bit, state, tried))
            })
    }

    fn must_precede(&self, a: &Op, b: &Op) -> bool {
        let keeps_time = self.consistency == ObjectConsistency::Linearizable;
        a.precedes(b) && (keeps_time || a.process == b.process)
    }

    fn states_after(&self, state: &Value, op: &Op) -> Vec<Value> {
        let outcomes = Object::outcomes(state, &op.f, &op.argument);
        if op.outcome == Outcome::Fail {
            return Vec::from_iter(outcomes.is_empty().then(|| state.clone()));
        }
        let fits = |(result, _): &(Value, Value)| !op.is_ok() || *result == op.response;
        outcomes.into_iter().filter(fits).map(|(_, next)| next).collect()
    }
}
