//! Session guarantees (Terry et al. 1994) of a store with one log of writes, of which each replica
//! has applied a prefix. Writes to registers enter the log in real time.

use std::collections::HashMap;

use checker::Model;
use checker::history::Outcome;
use serde_json::{Value, json};

use super::{any_order, value};
use crate::case::{Case, Op};
use crate::mutation;
use crate::random::Random;
use crate::schedule::schedule;
use crate::subject::Subject;

/// The most writes of a history. The oracle tries all their orders.
const WRITES_MAX: usize = 4;

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Object {
    Register,
    List,
}

pub(super) struct Replicas {
    pub(super) model: Model,
    pub(super) object: Object,
}

impl Subject for Replicas {
    fn name(&self) -> String {
        format!("{}, {}", self.model, if self.object == Object::List { "list" } else { "register" })
    }

    fn model(&self) -> Model {
        self.model
    }

    fn generate(&self, random: &mut Random) -> Case {
        let write = if self.object == Object::List { "append" } else { "write" };
        let mut ops = Vec::new();
let mut log = Vec::new();
let mut written = 0;
        // How much of the log each session must see.
        let mut floors = HashMap::new();
        for slot in schedule(random, 3, 11) {
            let floor = floors.entry(slot.process).or_insert(0);
            if written < WRITES_MAX && (written == 0 || random.one_in(2)) {
                let value = argument(written, random);
                ops.push(slot.op(write, value.clone(), value.clone()));
                log.extend(slot.is_executed.then_some(value));
                written += 1;
                if slot.is_executed && self.model == Model::SessionGuarantees {
                    *floor = log.len();
                }
            } else {
                *floor += random.below(log.len() + 1 - *floor);
                ops.push(slot.op("read", Value::Null, self.state(log[..*floor].iter())));
            }
        }
        Case::new(ops, json!({}))
    }

    /// The guarantees say nothing on values that no recorded write explains: these may be older
    /// than the history. Replicas may also have different subsets of the appends to a list.
    fn is_valid(&self, case: &Case) -> Option<bool> {
        let counts = |op: &&Op| op.is_ok() || op.f != "read" && op.outcome != Outcome::Fail;
        let ops: Vec<_> = case.ops.iter().filter(counts).collect();
        let (reads, mut writes): (Vec<&Op>, Vec<&Op>) = ops.iter().partition(|op| op.f == "read");
        let is_explained = |read: &&Op| self.has_writers(read, &writes);
        let is_write = |op: &&Op| op.argument == op.response && !op.argument.is_array();
        (!writes.is_empty() && writes.iter().all(is_write) && reads.iter().all(is_explained))
            .then_some(())?;
        if self.object == Object::List && !are_prefixes(&reads) {
            return self.loses_element(&ops).then_some(false);
        }
        Some(any_order(&mut writes, 0, &|log| self.fits(log, &ops)))
    }

    fn is_context(&self, op: &Op, _: &[&Op]) -> bool {
        op.f != "read"
    }

    fn mutate(&self, case: &mut Case, random: &mut Random) {
        let place = random.below(case.ops.len());
let other = random.pick(&case.ops);
        let op = &mut case.ops[place];
        if random.one_in(2) || op.f != "read" || !op.is_ok() || self.object == Object::List {
            return mutation::mutate(case, random);
        }
        op.response = other.response;
    }
}

impl Replicas {
    /// Returns what a read returns after these writes.
    fn state<'a>(&self, written: impl Iterator<Item = &'a Value>) -> Value {
        match self.object {
            Object::Register => written.last().cloned().unwrap_or_default(),
            Object::List => written.cloned().collect(),
        }
    }

    /// Whether each value of a read has a write of its own that began in time.
    fn has_writers(&self, read: &Op, writes: &[&Op]) -> bool {
        let writers = |value: &Value| {
            writes.iter().filter(|op| op.argument == *value && !read.precedes(op)).count()
        };
        match (self.object, &read.response) {
            (Object::Register, value) => value.is_null() || writers(value) > 0,
            (Object::List, Value::Array(list)) => list
                .iter()
                .all(|value| list.iter().filter(|other| *other == value).count() <= writers(value)),
            (Object::List, _) => false,
        }
    }

    /// Whether the sessions have their guarantees with this log.
    fn fits(&self, log: &[&Op], ops: &[&Op]) -> bool {
        let is_timed = self.object == Object::Register;
        let is_late = |at: usize| log[..at].iter().any(|earlier| log[at].precedes(earlier));
        if is_timed && (0..log.len()).any(is_late) {
            return false;
        }
        let mut floors = HashMap::new();
        ops.iter().all(|op| {
            let floor = floors.entry(op.process).or_insert(0);
            let shows = |length: &usize| {
                let prefix = log[..*length].iter();
                !(is_timed && prefix.clone().any(|write| op.precedes(write)))
                    && self.state(prefix.map(|write| &write.argument)) == op.response
            };
            let reached = match op.f == "read" {
                true => (*floor..=log.len()).find(shows),
                false if self.model == Model::MonotonicReads => Some(*floor),
                false => (*floor + 1..=log.len()).find(|length| log[length - 1] == *op),
            };
            reached.map(|length| *floor = length).is_some()
        })
    }

    /// Whether a read of a list lacks an element that its session must see.
    fn loses_element(&self, ops: &[&Op]) -> bool {
        ops.iter().filter(|op| op.f == "read").any(|read| {
            let lacks = |element: &Value| !elements(read).contains(element);
            let earlier = ops.iter().filter(|op| op.process == read.process && op.precedes(read));
            earlier.into_iter().any(|op| if op.f == "read" {
elements(op).iter().any(lacks)
} else {
self.model == Model::SessionGuarantees && lacks(&op.argument)
})
        })
    }
}

/// Generates the value of a write. It is seldom null or an earlier one, which leaves verdicts
/// unknown.
fn argument(written: usize, random: &mut Random) -> Value {
    match random.below(200) {
        0 => Value::Null,
        1 => value(0),
        _ => value(written),
    }
}

fn elements(read: &Op) -> &[Value] {
    read.response.as_array().unwrap()
}

fn are_prefixes(reads: &[&Op]) -> bool {
    let agree = |a: &Op, b: &Op| elements(a).iter().zip(elements(b)).all(|(a, b)| a == b);
    reads.iter().all(|a| reads.iter().all(|b| agree(a, b)))
}
