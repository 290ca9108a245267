//! Jepsen's long-fork workload: each key is written once, and transactions read several keys. Under
//! snapshot isolation the writes have one order, of which every read sees a prefix.

use checker::Model;
use checker::history::Outcome;
use serde_json::{Value, json};

use super::{any_order, value};
use crate::case::{Case, Op};
use crate::mutation;
use crate::random::Random;
use crate::schedule::schedule;
use crate::subject::Subject;

const KEYS: usize = 3;

pub(super) struct Snapshots;

impl Subject for Snapshots {
    fn name(&self) -> String {
        "long-fork".into()
    }

    fn model(&self) -> Model {
        Model::LongFork
    }

    fn generate(&self, random: &mut Random) -> Case {
        let mut ops = Vec::new();
let mut log = Vec::new();
let mut written = 0;
        for slot in schedule(random, 3, 10) {
            if written < KEYS && (written == 0 || random.one_in(2)) {
                let steps = json!([["w", written, value(written)]]);
                ops.push(slot.op("txn", steps.clone(), steps));
                log.extend(slot.is_executed.then_some(written));
                written += 1;
                continue;
            }
            let snapshot = &log[..random.below(log.len() + 1)];
let skipped = random.below(KEYS + 1);
            let keys = (0..KEYS).filter(|key| *key != skipped);
            let request = keys.clone().map(|key| json!(["r", key, null])).collect();
            let seen = |key| json!(["r", key, snapshot.contains(&key).then(|| value(key))]);
            ops.push(slot.op("txn", request, keys.map(seen).collect()));
        }
        Case::new(ops, json!({}))
    }

    /// Reads of values that no client wrote are left to the checks of transactions, as in Jepsen.
    fn is_valid(&self, case: &Case) -> Option<bool> {
        let possible = case.ops.iter().filter(|op| op.outcome != Outcome::Fail);
        let (writes, reads): (Vec<_>, Vec<_>) = possible.partition(|op| op.argument[0][0] == "w");
        let is_write =
            |op: &&Op| (0..KEYS).any(|key| op.response == json!([["w", key, value(key)]]));
        writes.iter().all(is_write).then_some(())?;
        let mut order: Vec<_> = writes.iter().map(|op| &op.response[0]).collect();
        let reads = reads.iter().filter(|op| op.is_ok()).map(|op| steps(op, &order));
        let reads: Vec<_> = reads.collect::<Option<_>>()?;
        let shows = |prefix: &[&Value], step: &Value| {
            prefix.iter().any(|write| write[1] == step[1]) != step[2].is_null()
        };
        Some(any_order(&mut order, 0, &|order| {
            let fits =
                |read: &[Value], length| read.iter().all(|step| shows(&order[..length], step));
            reads.iter().all(|read| (0..=order.len()).any(|length| fits(read, length)))
        }))
    }

    fn is_context(&self, op: &Op, _: &[&Op]) -> bool {
        op.argument[0][0] == "w"
    }

    fn mutate(&self, case: &mut Case, random: &mut Random) {
        let place = random.below(case.ops.len());
        let op = &mut case.ops[place];
let at = random.below(2);
        if random.one_in(4) || !op.is_ok() || op.argument[0][0] == "w" {
            return mutation::mutate(case, random);
        }
        let step = &mut op.response[at];
        step[2] = json!(step[2].is_null().then(|| value(step[1].as_u64().unwrap() as usize)));
    }
}

/// Returns the steps of a read, if they return null or a written value of the keys it asked for.
fn steps<'a>(read: &'a Op, writes: &[&Value]) -> Option<&'a [Value]> {
    let steps = read.response.as_array()?;
    let is_read = |step: &Value| {
        let is_written = writes.iter().any(|write| *step == json!(["r", write[1], write[2]]));
        is_written || *step == json!(["r", step[1].as_u64(), null])
    };
    let request: Value = steps.iter().map(|step| json!(["r", step[1], null])).collect();
    (steps.iter().all(is_read) && request == read.argument).then_some(steps)
}
