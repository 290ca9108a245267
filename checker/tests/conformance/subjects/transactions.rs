//! Transactions over lists and registers. The oracle tries every order of the commits, and asks
//! from which committed states each transaction may have read (Crooks et al., *Seeing is
//! believing*, 2017). It knows nothing of dependencies and cycles.

use std::ops::Range;

use checker::Model;
use checker::history::Outcome;
use checker::analysis::Settings;
use serde_json::{Value, json};

use self::Isolation::{Committed, Repeatable, Serial, Snapshot};
use crate::case::{Case, Op};
use crate::mutation;
use crate::random::Random;
use crate::schedule::schedule;
use crate::subject::Subject;

const KEYS: usize = 3;

/// The consistency models, each with what it guarantees.
const LEVELS: [(&str, Isolation, Time); 7] = [
    ("strict-serializable", Serial, Op::precedes),
    ("strong-session-serializable", Serial, in_session),
    ("serializable", Serial, |_, _| false),
    ("strong-snapshot-isolation", Snapshot, Op::precedes),
    ("strong-session-snapshot-isolation", Snapshot, in_session),
    ("snapshot-isolation", Snapshot, |_, _| false),
    ("read-committed", Committed, |_, _| false),
];

pub(crate) fn subjects() -> Vec<Box<dyn Subject>> {
    let subject = |model, has_scans, (level, isolation, must_see): (_, _, Time)| {
        Box::new(Database { model, level, isolation, must_see, has_scans }) as Box<dyn Subject>
    };
    let of_model = |model| LEVELS.map(|level| subject(model, false, level));
    let repeatable: (_, _, Time) = ("repeatable-read", Repeatable, |_, _| false);
    let scanning = [LEVELS[0], LEVELS[2], LEVELS[4], LEVELS[6], repeatable];
    let scanning = scanning.map(|level| subject(Model::RwRegister, true, level));
    [Model::ListAppend, Model::RwRegister].into_iter().flat_map(of_model).chain(scanning).collect()
}

/// The states from which a transaction reads.
#[derive(Clone, Copy, PartialEq)]
enum Isolation {
    /// The one before its commit.
    Serial,
    /// The same, but a scan may miss keys that its transaction has neither written nor found.
    Repeatable,
    /// One for all reads, after which no other transaction wrote what it writes.
    Snapshot,
    /// Any for each read.
    Committed,
}

/// Whether the second transaction must see the first.
type Time = fn(&Op, &Op) -> bool;

fn in_session(first: &Op, second: &Op) -> bool {
    first.process == second.process && first.start < second.start
}

/// The values that were written to each key, in order.
type State = [Vec<Value>; KEYS];

/// A step: whether it reads, its key, and its value.
type Step<'a> = (bool, usize, &'a Value);

/// The transactions that have committed, and the state before each and after the last.
struct Log<'a> {
    commits: Vec<&'a Op>,
    states: Vec<State>,
}

impl<'a> Log<'a> {
    fn new() -> Self {
        Self { commits: vec![], states: vec![State::default()] }
    }

    fn push(&mut self, op: &'a Op) {
        let mut state = self.states[self.commits.len()].clone();
        writes(op).for_each(|(_, key, value)| state[key].push(value.clone()));
        self.states.push(state);
        self.commits.push(op);
    }

    fn pop(&mut self) {
        self.states.pop();
        self.commits.pop();
    }
}

struct Database {
    model: Model,
    level: &'static str,
    isolation: Isolation,
    must_see: Time,
    has_scans: bool,
}

impl Subject for Database {
    fn name(&self) -> String {
        format!("{}, {}{}", self.model, self.level, if self.has_scans { ", scans" } else { "" })
    }

    fn model(&self) -> Model {
        self.model
    }

    fn configure(&self, settings: &mut Settings) {
        settings.consistency = self.level.parse().unwrap();
    }

    fn generate(&self, random: &mut Random) -> Case {
        let count = random.within(3..=5);
        let slots = schedule(random, 3, count);
let mut written = [0; KEYS];
        let requests = slots.iter().map(|slot| {
            let steps = (0..random.within(1..=3)).map(|_| self.step(&mut written, random));
            slot.op("txn", steps.collect(), Value::Null)
        });
        let requests: Vec<_> = requests.collect();
let mut log = Log::new();
        let mut ops = requests.clone();
        for (place, request) in requests.iter().enumerate().filter(|(at, _)| slots[*at].is_executed)
        {
            let response = self.execute(&log, request, random);
            log.push(request);
            if request.is_ok() {
                ops[place].response = response;
            }
        }
        Case::new(ops, json!({}))
    }

    fn is_valid(&self, case: &Case) -> Option<bool> {
        case.ops.iter().all(|op| self.is_transaction(op)).then_some(())?;
        let possible: Vec<_> = case.ops.iter().filter(|op| op.outcome != Outcome::Fail).collect();
        Some(self.can_commit(&mut Log::new(), &possible))
    }

    /// The writers of what the listed transactions read. Any delete may explain a read of null.
    fn is_context(&self, op: &Op, listed: &[&Op]) -> bool {
        let mut reads = listed.iter().flat_map(|op| reads(&op.response));
        reads.any(|(_, key, seen)| {
            let values = seen.as_array().map_or_else(|| std::slice::from_ref(seen), Vec::as_slice);
            writes(op).any(|(_, of, value)| of == key && values.contains(value))
        })
    }

    fn mutate(&self, case: &mut Case, random: &mut Random) {
        let place = random.below(case.ops.len());
let other = random.pick(&case.ops);
        let op = &mut case.ops[place];
        if random.one_in(3) || !op.is_ok() {
            return mutation::mutate(case, random);
        }
        let at = random.below(steps(&op.response).count());
        let (_, _, donor) = random.pick(&steps(&other.response).collect::<Vec<_>>());
        if op.response[at][0] == "scan" {
            let rows = op.response[at][2].as_array_mut().unwrap();
            let key = random.below(KEYS);
let value = random.pick(&[json!(0), json!(false)]);
            match rows.binary_search_by_key(&Some(key as u64), |row| row[0].as_u64()) {
                Ok(found) if rows[found][1] == value => drop(rows.remove(found)),
                Ok(found) => rows[found][1] = value,
                Err(next) => rows.insert(next, json!([key, value])),
            }
            return;
        }
        match &mut op.response[at][2] {
            Value::Array(list) if !donor.is_array() && !donor.is_null() && random.one_in(3) => {
                list.push(donor.clone());
            }
            seen => mutation::change_value(seen, donor, random),
        }
    }
}

impl Database {
    /// Generates a step. A key gets a value again only seldom, because that leaves the verdict
    /// unknown.
    fn step(&self, written: &mut [usize; KEYS], random: &mut Random) -> Value {
        let key = random.below(if self.has_scans { KEYS } else { 2 });
        if self.has_scans && random.one_in(3) {
            let ranges = json!([[null, null], [0, 2], [1, null], [0, 3, 1], [null, 9, 2], [1, 1]]);
            return json!(["scan", random.pick(ranges.as_array().unwrap()), null]);
        }
        if random.one_in(2) {
            return json!(["r", key, null]);
        }
        written[key] += usize::from(!random.one_in(400));
        let value = match written[key] {
            0 | 1 => json!(0),
            2 => json!(false),
            3 => json!(""),
            number => json!(number),
        };
        match self.model {
            Model::ListAppend => json!(["append", key, value]),
            _ if random.one_in(4) => json!(["w", key, null]),
            _ => json!(["w", key, value]),
        }
    }

    /// Runs a transaction on any states that the level allows.
    fn execute(&self, log: &Log<'_>, op: &Op, random: &mut Random) -> Value {
        let states = self.visible_states(log, op);
        let mut snapshot = random.below(states.len());
let mut response = op.argument.clone();
        for (at, (is_read, key, _)) in steps(&op.argument).enumerate() {
            if self.isolation == Committed {
                snapshot = random.below(states.len());
            }
            if response[at][0] == "scan" {
                response[at][2] = self.scan(&states[snapshot], op, at);
            } else if is_read {
                response[at][2] = self.read(&states[snapshot], op, at, key);
            }
        }
        response
    }

    /// Returns the states from which a transaction may read if it commits next.
    fn visible_states<'a>(&self, log: &'a Log<'_>, op: &Op) -> &'a [State] {
        let conflicts = |other: &Op| writes(other).any(|a| writes(op).any(|b| a.1 == b.1));
        let is_included = |other: &&Op| match self.isolation {
            Serial | Repeatable => true,
            Snapshot => (self.must_see)(other, op) || conflicts(other),
            Committed => false,
        };
        &log.states[log.commits.iter().rposition(is_included).map_or(0, |last| last + 1)..]
    }

    /// Returns what a step of a transaction reads from a state, with its own earlier writes.
    fn read(&self, state: &State, op: &Op, at: usize, key: usize) -> Value {
        let own = steps(&op.argument).take(at).filter(|(is_read, of, _)| !is_read && *of == key);
        let values = state[key].iter().chain(own.map(|(_, _, value)| value));
        match self.model {
            Model::ListAppend => values.cloned().collect(),
            _ => values.last().cloned().unwrap_or_default(),
        }
    }

    fn scan(&self, state: &State, op: &Op, at: usize) -> Value {
        let (keys, limit) = range(&op.argument[at][1]);
        let rows = keys.map(|key| json!([key, self.read(state, op, at, key)]));
        rows.filter(|row| !row[1].is_null()).take(limit).collect()
    }

    /// Whether all successful transactions can follow in some order, with any of the others.
    fn can_commit<'a>(&self, log: &mut Log<'a>, left: &[&'a Op]) -> bool {
        left.iter().all(|op| !op.is_ok())
            || (0..left.len()).any(|next| {
                let op = left[next];
                let is_late = log.commits.iter().any(|other| (self.must_see)(op, other));
                if is_late || op.is_ok() && !self.has_reads(log, op) {
                    return false;
                }
                log.push(op);
                let is_possible =
                    self.can_commit(log, &[&left[..next], &left[next + 1..]].concat());
                log.pop();
                is_possible
            })
    }

    /// Whether a transaction can have read what it did if it commits next.
    fn has_reads(&self, log: &Log<'_>, op: &Op) -> bool {
        let mut reads = reads(&op.response).into_iter();
        let shows = |state: &State, (at, key, seen): (usize, usize, &Value)| {
            let value = self.read(state, op, at, key);
            value == *seen || value == json!([]) && seen.is_null()
        };
        let states = self.visible_states(log, op);
        match self.isolation {
            Committed => reads.all(|read| states.iter().any(|state| shows(state, read))),
            Repeatable => reads.all(|read| is_gap(&op.response, read) || shows(&states[0], read)),
            _ => states.iter().any(|state| {
                steps(&op.response).enumerate().all(|(at, (is_read, key, seen))| {
                    if op.response[at][0] == "scan" {
self.scan(state, op, at) == *seen
} else {
!is_read || shows(state, (at, key, seen))
}
                })
            }),
        }
    }

    /// Whether an operation has well-formed steps, and its response only adds what they read.
    fn is_transaction(&self, op: &Op) -> bool {
        let is_list = self.model == Model::ListAppend;
        let is_element = |value: &Value| !value.is_array() && !value.is_null();
        let is_step = |(asked, step): (&Value, &Value)| {
            let Some([f, key, value]) = step.as_array().map(Vec::as_slice) else { return false };
            if f == "scan" {
                return *asked == json!([f, key, null]) && is_scan(key, value, op.is_ok());
            }
            let is_value = match (f.as_str(), value) {
                (Some("r"), Value::Array(list)) => is_list && list.iter().all(is_element),
                (Some("r"), _) => !is_list || value.is_null(),
                (Some("append"), _) => is_list && is_element(value),
                (name, _) => name == Some("w") && !is_list && !value.is_array(),
            };
            let request = if f == "r" { &json!([f, key, null]) } else { step };
            is_value && asked == request && key.as_u64().is_some_and(|key| key < KEYS as u64)
        };
        op.argument.as_array().zip(op.response.as_array()).is_some_and(|(asked, steps)| {
            !steps.is_empty() && asked.len() == steps.len() && asked.iter().zip(steps).all(is_step)
        })
    }
}

fn steps(txn: &Value) -> impl Iterator<Item = Step<'_>> + Clone {
    let steps = txn.as_array().unwrap().iter();
    steps.map(|step| {
        (step[0] == "r" || step[0] == "scan", step[1].as_u64().unwrap_or(0) as usize, &step[2])
    })
}

fn writes(op: &Op) -> impl Iterator<Item = Step<'_>> {
    steps(&op.argument).filter(|(is_read, ..)| !is_read)
}

/// Returns the keys and the limit of a scan.
fn range(request: &Value) -> (Range<usize>, usize) {
    let number = |at: usize, default| request[at].as_u64().map_or(default, |it| it as usize);
    (number(0, 0)..number(1, KEYS).min(KEYS), number(2, usize::MAX))
}

/// Whether a scan is well-formed, and has rows that some state would give it.
fn is_scan(request: &Value, rows: &Value, is_ok: bool) -> bool {
    let (mut keys, limit) = range(request);
    let is_bound = |bound: &Value| bound.is_u64() || bound.is_null();
    let is_request = |all: &Vec<Value>| matches!(all.len(), 2 | 3) && all.iter().all(is_bound);
    let is_row = |row: &Value| {
        !row[1].is_null() && !row[1].is_array() && keys.any(|key| *row == json!([key, row[1]]))
    };
    request.as_array().is_some_and(is_request)
        && rows.as_array().map_or(!is_ok, |rows| rows.len() <= limit && rows.iter().all(is_row))
}

/// Lists what a transaction saw of single keys: the step, the key and the value.
fn reads(txn: &Value) -> Vec<(usize, usize, &Value)> {
    let mut reads = Vec::new();
    for (at, (_, key, seen)) in steps(txn).enumerate().filter(|(_, step)| step.0) {
        if txn[at][0] == "r" {
            reads.push((at, key, seen));
            continue;
        }
        let (keys, limit) = range(&txn[at][1]);
let mut found = 0;
        for key in keys {
            if seen[found][0] == key {
                reads.push((at, key, &seen[found][1]));
                found += 1;
            } else if found < limit {
                reads.push((at, key, &Value::Null));
            }
        }
    }
    reads
}

/// Whether a scan missed a key that its transaction had neither written nor found.
fn is_gap(txn: &Value, (at, key, seen): (usize, usize, &Value)) -> bool {
    let has_written = steps(txn).take(at).any(|step| !step.0 && step.1 == key);
    let has_found = reads(txn).iter().any(|it| it.0 < at && it.1 == key && !it.2.is_null());
    txn[at][0] == "scan" && seen.is_null() && !has_written && !has_found
}
