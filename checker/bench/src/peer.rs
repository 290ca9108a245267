//! Runs the peer on a file: porcupine-rs, Porcupine's algorithm in Rust.
//!
//! The peer has no reader. It gets the one that its user would write for these files: `serde_json`
//! reads each line into a struct, without an allocation.

use std::collections::{BTreeMap, HashMap};
use std::fs::File;
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::time::{Duration, Instant};

use porcupine_rs::{CheckResult, Model, Operation};
use serde::Deserialize;

use crate::Result;

/// The time limit of the peer.
const LIMIT: Duration = Duration::from_secs(20);

/// Stands for `null`, the initial value. No client writes it.
const NIL: u32 = u32::MAX;

#[derive(Clone, Copy, Deserialize)]
struct Line {
    index: i64,
    process: u32,
    r#type: Type,
    f: Function,
    #[serde(default)]
    key: u32,
    value: Option<Value>,
}

#[derive(Clone, Copy, PartialEq, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Type {
    Invoke,
    Ok,
    Fail,
    Info,
}

#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Function {
    Read,
    Write,
    Cas,
}

#[derive(Clone, Copy, Deserialize)]
#[serde(untagged)]
enum Value {
    One(u32),
    Pair(Option<u32>, u32),
}

#[derive(Clone)]
struct CasRegister;

#[derive(Clone, Copy, Debug)]
enum Step {
    Read(u32),
    Write(u32),
    Cas(u32, u32),
    /// A cas with unknown outcome.
    MaybeCas(u32, u32),
}

impl Model for CasRegister {
    type State = u32;
    type Op = (u32, Step);
    type Metadata = ();

    fn partition_operations(history: &[Operation<Self>]) -> Vec<Vec<Operation<Self>>> {
        let mut keys: BTreeMap<u32, Vec<Operation<Self>>> = BTreeMap::new();
        for operation in history {
            keys.entry(operation.op.0).or_default().push(operation.clone());
        }
        keys.into_values().collect()
    }

    fn init() -> u32 {
        NIL
    }

    fn step(state: &u32, (_, step): &(u32, Step)) -> (bool, u32) {
        match *step {
            Step::Read(value) => (value == *state, *state),
            Step::Write(value) => (true, value),
            Step::Cas(old, new) => (old == *state, new),
            Step::MaybeCas(old, new) => (true, if old == *state { new } else { *state }),
        }
    }
}

/// Returns the verdict on a file, and the time of the check in seconds.
pub fn run_checker(path: &Path) -> Result<(&'static str, f64)> {
    let operations = read(path)?;
    let began = Instant::now();
    let verdict = match porcupine_rs::check_operations_timeout::<CasRegister>(&operations, LIMIT) {
        CheckResult::Ok => "valid",
        CheckResult::Illegal => "invalid",
        CheckResult::Unknown => "over 20 s",
    };
    Ok((verdict, began.elapsed().as_secs_f64()))
}

fn read(path: &Path) -> Result<Vec<Operation<CasRegister>>> {
    let mut file = BufReader::with_capacity(1 << 16, File::open(path)?);
    let mut text = String::new();
    let mut invoked = HashMap::new();
    let mut operations = Vec::new();
    while file.read_line(&mut text)? > 0 {
        let line: Line = serde_json::from_str(&text)?;
        text.clear();
        if line.r#type == Type::Invoke {
            invoked.insert(line.process, line.index);
        } else {
            let call_time = invoked.remove(&line.process).ok_or("a completion lacks its call")?;
            operations.extend(operation_of(line, call_time));
        }
    }
    Ok(operations)
}

/// Converts a completion for the peer. Leaves out operations without consequence, which is the best
/// that a user of the peer can do.
fn operation_of(line: Line, call_time: i64) -> Option<Operation<CasRegister>> {
    let step = match (line.r#type, line.f, line.value) {
        (Type::Fail, ..) => return None,
        (Type::Ok, Function::Read, None) => Step::Read(NIL),
        (Type::Ok, Function::Read, Some(Value::One(value))) => Step::Read(value),
        (_, Function::Write, Some(Value::One(value))) => Step::Write(value),
        (Type::Ok, _, Some(Value::Pair(old, new))) => Step::Cas(old.unwrap_or(NIL), new),
        (Type::Info, _, Some(Value::Pair(old, new))) => Step::MaybeCas(old.unwrap_or(NIL), new),
        _ => return None,
    };
    Some(Operation {
        client_id: Some(line.process),
        call_time,
        return_time: if line.r#type == Type::Ok { line.index } else { i64::MAX },
        op: (line.key, step),
        metadata: None,
    })
}
