//! What each object does when operations come one at a time. States are JSON values.

use checker::Model;
use serde_json::{Value, json};

use crate::case::Op;
use crate::random::Random;

pub(super) fn all() -> Vec<(Model, Box<dyn Specification>)> {
    vec![
        (Model::Register, Box::new(Register { has_cas: false })),
        (Model::CasRegister, Box::new(Register { has_cas: true })),
        (Model::MultiRegister, Box::new(Map)),
        (Model::Kv, Box::new(Text)),
        (Model::Counter, Box::new(Counter)),
        (Model::Set, Box::new(Set)),
        (Model::Queue, Box::new(Sequence { insert: "enqueue", take: "dequeue" })),
        (Model::Stack, Box::new(Sequence { insert: "push", take: "pop" })),
        (Model::Lock, Box::new(Lock)),
        (Model::Mutex, Box::new(Mutex)),
        (Model::List, Box::new(List)),
    ]
}

/// The name and the argument of an operation.
type Request = (&'static str, Value);

pub(super) trait Specification {
    fn initial(&self) -> Value;

    /// Chooses a request that makes sense for an object in this state.
    fn request(&self, state: &Value, values: &mut Values, random: &mut Random) -> Request;

    /// Applies an operation and returns its response. Returns nothing, and changes nothing, if the
    /// object rejects it.
    fn apply(&self, state: &mut Value, op: &Op) -> Option<Value>;

    /// Whether the argument and the response have the types of this operation.
    fn has_shape(&self, op: &Op) -> bool;

    /// Whether the response of an operation means the same as the expected one.
    fn agrees(&self, op: &Op, expected: &Value) -> bool {
        op.response == *expected
    }

    /// Applies an operation as a server does, which may choose among responses.
    fn respond(&self, state: &mut Value, op: &Op, _: &mut Random) -> Option<Value> {
        self.apply(state, op)
    }
}

/// The values that clients write. Other algorithms check a history if they are all different.
pub(super) struct Values {
    are_unique: bool,
    /// The number of the first value.
    first: usize,
    count: usize,
}

impl Values {
    pub(super) fn new(random: &mut Random) -> Self {
        Self { are_unique: random.one_in(2), first: random.below(5), count: 0 }
    }

    fn number(&mut self, random: &mut Random) -> usize {
        self.count += 1;
        self.first + if self.are_unique { self.count - 1 } else { random.below(3) }
    }

    /// Any value but null.
    fn element(&mut self, random: &mut Random) -> Value {
        let number = self.number(random);
        [json!("0"), json!(0), json!(false), json!("")]
            .get(number)
            .cloned()
            .unwrap_or_else(|| json!(number))
    }

    fn value(&mut self, random: &mut Random) -> Value {
        if !self.are_unique && random.one_in(5) { Value::Null } else { self.element(random) }
    }

    fn text(&mut self, random: &mut Random) -> Value {
        let number = self.number(random);
        ["", "a", "b", "ab"]
            .get(number)
            .map_or_else(|| json!(format!("{number};")), |text| json!(text))
    }
}

struct Register {
    has_cas: bool,
}

impl Specification for Register {
    fn initial(&self) -> Value {
        Value::Null
    }

    fn request(&self, state: &Value, values: &mut Values, random: &mut Random) -> Request {
        match random.below(if self.has_cas { 6 } else { 4 }) {
            0 | 1 => ("read", Value::Null),
            2 | 3 => ("write", values.value(random)),
            4 => ("cas", json!([state, values.value(random)])),
            _ => ("cas", json!([values.value(random), values.value(random)])),
        }
    }

    fn apply(&self, state: &mut Value, op: &Op) -> Option<Value> {
        *state = match op.f.as_str() {
            "read" => return Some(state.clone()),
            "write" => op.argument.clone(),
            _ => (*state == op.argument[0]).then(|| op.argument[1].clone())?,
        };
        Some(op.argument.clone())
    }

    fn has_shape(&self, op: &Op) -> bool {
        match op.f.as_str() {
            "read" => true,
            "write" => repeats(op),
            _ => repeats(op) && length(&op.argument) == Some(2),
        }
    }
}

/// Registers that transactions read and write together.
struct Map;

impl Specification for Map {
    fn initial(&self) -> Value {
        json!({})
    }

    fn request(&self, _: &Value, values: &mut Values, random: &mut Random) -> Request {
        let step = |_| match random.pick(&[json!("x"), json!("y"), json!(0)]) {
            key if random.one_in(2) => json!(["r", key, null]),
            key => json!(["w", key, values.value(random)]),
        };
        let steps: Vec<_> = (0..3).map(step).collect();
        ("txn", steps[random.below(3)..].into())
    }

    fn apply(&self, state: &mut Value, op: &Op) -> Option<Value> {
        let step = |step: &Value| {
            let register = &mut state[step[1].to_string()];
            if step[0] == "w" {
                *register = step[2].clone();
            }
            json!([step[0], step[1], register])
        };
        Some(op.argument.as_array()?.iter().map(step).collect())
    }

    fn has_shape(&self, op: &Op) -> bool {
        let fits = |(asked, done): (&Value, &Value)| {
            let is_read = asked[0] == "r" && asked[2].is_null() && done[0] == "r";
            let is_same = is_read && asked[1] == done[1] || asked[0] == "w" && asked == done;
            is_same
                && [asked, done].iter().all(|step| length(step) == Some(3) && !step[1].is_null())
        };
        let (Some(asked), Some(done)) = (op.argument.as_array(), op.response.as_array()) else {
            return false;
        };
        !asked.is_empty() && asked.len() == done.len() && asked.iter().zip(done).all(fits)
    }
}

/// A string to which clients append. A missing one is empty.
struct Text;

impl Specification for Text {
    fn initial(&self) -> Value {
        Value::Null
    }

    fn request(&self, _: &Value, values: &mut Values, random: &mut Random) -> Request {
        match random.pick(&["get", "get", "put", "append", "append"]) {
            "get" => ("get", Value::Null),
            f => (f, values.text(random)),
        }
    }

    fn apply(&self, state: &mut Value, op: &Op) -> Option<Value> {
        *state = match op.f.as_str() {
            "get" => return Some(state.clone()),
            "put" => op.argument.clone(),
            _ => format!("{}{}", text(state), text(&op.argument)).into(),
        };
        Some(op.argument.clone())
    }

    fn has_shape(&self, op: &Op) -> bool {
        op.f == "get" || repeats(op) && op.argument.is_string()
    }

    fn agrees(&self, op: &Op, expected: &Value) -> bool {
        text(&op.response) == text(expected)
    }
}

struct Counter;

impl Specification for Counter {
    fn initial(&self) -> Value {
        json!(0)
    }

    fn request(&self, _: &Value, values: &mut Values, random: &mut Random) -> Request {
        match random.one_in(2) {
            true => ("read", Value::Null),
            // The faster algorithm of counters is for equal steps.
            false if values.are_unique => ("add", json!(1)),
            false => ("add", json!(random.pick(&[-1, 0, 1, 2, 5]))),
        }
    }

    fn apply(&self, state: &mut Value, op: &Op) -> Option<Value> {
        if op.f == "read" {
            return Some(state.clone());
        }
        *state = json!(state.as_i64()? + op.argument.as_i64()?);
        Some(op.argument.clone())
    }

    fn has_shape(&self, op: &Op) -> bool {
        op.f == "read" || repeats(op)
    }
}

struct Set;

impl Specification for Set {
    fn initial(&self) -> Value {
        json!([])
    }

    fn request(&self, state: &Value, values: &mut Values, random: &mut Random) -> Request {
        let members = state.as_array().unwrap();
        match random.pick(&["add", "add", "remove", "contains", "read"]) {
            "read" => ("read", Value::Null),
            f if f == "add" || members.is_empty() || random.one_in(4) => {
                (f, values.element(random))
            }
            f => (f, random.pick(members)),
        }
    }

    fn apply(&self, state: &mut Value, op: &Op) -> Option<Value> {
        let members = state.as_array_mut()?;
let element = &op.argument;
        let was_member = members.contains(element);
        match op.f.as_str() {
            "read" => return Some(state.clone()),
            "add" if !was_member => members.push(element.clone()),
            "remove" => members.retain(|member| member != element),
            _ => {}
        }
        Some(json!([element, was_member != (op.f == "add")]))
    }

    fn has_shape(&self, op: &Op) -> bool {
        let with_result = |result| op.response == json!([op.argument, result]);
        match op.f.as_str() {
            _ if !op.is_ok() => true,
            "read" => op.response.is_array(),
            f if op.argument.is_array() || f != "contains" && repeats(op) => {
                !op.argument.is_array()
            }
            _ => with_result(true) || with_result(false),
        }
    }

    fn agrees(&self, op: &Op, expected: &Value) -> bool {
        match op.f.as_str() {
            "read" => sorted(&op.response) == sorted(expected),
            _ => repeats(op) || op.response == *expected,
        }
    }

    /// A server need not say whether an `add` or a `remove` changed the set.
    fn respond(&self, state: &mut Value, op: &Op, random: &mut Random) -> Option<Value> {
        let response = self.apply(state, op)?;
        let is_silent = ["add", "remove"].contains(&op.f.as_str()) && random.one_in(2);
        Some(if is_silent { op.argument.clone() } else { response })
    }
}

/// A queue or a stack.
struct Sequence {
    insert: &'static str,
    take: &'static str,
}

impl Specification for Sequence {
    fn initial(&self) -> Value {
        json!([])
    }

    fn request(&self, _: &Value, values: &mut Values, random: &mut Random) -> Request {
        match random.below(8) {
            0 => ("peek", Value::Null),
            1..4 => (self.take, Value::Null),
            _ => (self.insert, values.element(random)),
        }
    }

    fn apply(&self, state: &mut Value, op: &Op) -> Option<Value> {
        // The element to take next stands last.
        let elements = state.as_array_mut()?;
        match op.f.as_str() {
            "enqueue" => elements.insert(0, op.argument.clone()),
            "push" => elements.push(op.argument.clone()),
            "peek" => return Some(json!(elements.last())),
            _ => return Some(json!(elements.pop())),
        }
        Some(op.argument.clone())
    }

    fn has_shape(&self, op: &Op) -> bool {
        op.f != self.insert || repeats(op)
    }
}

struct List;

impl Specification for List {
    fn initial(&self) -> Value {
        json!([])
    }

    fn request(&self, _: &Value, values: &mut Values, random: &mut Random) -> Request {
        if random.one_in(2) { ("read", Value::Null) } else { ("append", values.element(random)) }
    }

    fn apply(&self, state: &mut Value, op: &Op) -> Option<Value> {
        if op.f == "read" {
            return Some(state.clone());
        }
        state.as_array_mut()?.push(op.argument.clone());
        Some(op.argument.clone())
    }

    fn has_shape(&self, op: &Op) -> bool {
        if op.f == "read" { !op.is_ok() || op.response.is_array() } else { repeats(op) }
    }
}

/// A lock that anybody may release. Its state says whether it is held.
struct Mutex;

impl Specification for Mutex {
    fn initial(&self) -> Value {
        json!(false)
    }

    fn request(&self, is_held: &Value, _: &mut Values, random: &mut Random) -> Request {
        (if *is_held == random.one_in(5) { "acquire" } else { "release" }, Value::Null)
    }

    fn apply(&self, is_held: &mut Value, op: &Op) -> Option<Value> {
        let next = json!(op.f == "acquire");
        (std::mem::replace(is_held, next.clone()) != next).then_some(Value::Null)
    }

    fn has_shape(&self, op: &Op) -> bool {
        op.response.is_null()
    }
}

/// A mutex whose clients get growing fencing tokens. Its state also has the last token.
struct Lock;

impl Specification for Lock {
    fn initial(&self) -> Value {
        json!([false, null])
    }

    fn request(&self, state: &Value, values: &mut Values, random: &mut Random) -> Request {
        Mutex.request(&state[0], values, random)
    }

    fn apply(&self, state: &mut Value, op: &Op) -> Option<Value> {
        let token = op.response.as_i64();
        if token.is_some() && token <= state[1].as_i64() {
            return None;
        }
        Mutex.apply(&mut state[0], op)?;
        state[1] = json!(token.max(state[1].as_i64()));
        Some(op.response.clone())
    }

    fn has_shape(&self, op: &Op) -> bool {
        if op.f == "acquire" && op.is_ok() { op.response.is_i64() } else { op.response.is_null() }
    }

    fn respond(&self, state: &mut Value, op: &Op, random: &mut Random) -> Option<Value> {
        let token = state[1].as_i64().map_or(0, |last| last + random.pick(&[1, 1, 3]));
        let response = json!((op.f == "acquire").then_some(token));
        self.apply(state, &Op { response, ..op.clone() })
    }
}

fn repeats(op: &Op) -> bool {
    op.response == op.argument
}

fn length(list: &Value) -> Option<usize> {
    list.as_array().map(Vec::len)
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn sorted(list: &Value) -> Vec<String> {
    let mut elements: Vec<_> =
        list.as_array().into_iter().flatten().map(Value::to_string).collect();
    elements.sort();
    elements
}
