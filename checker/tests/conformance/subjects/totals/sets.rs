//! Sets that are read as a whole: Jepsen's `set-full`, and the final reads of Maelstrom.

use serde_json::{Value, json};

use super::{
    QUIET, attempts, element, final_reads, last_requests, repeats_arguments, requests, successes,
};
use crate::case::{Case, Op};
use crate::random::Random;

pub(super) fn plain(random: &mut Random) -> Case {
    generate(random, json!({}))
}

pub(super) fn linearizable(random: &mut Random) -> Case {
    generate(random, json!({"linearizable": true}))
}

pub(super) fn eventual(random: &mut Random) -> Case {
    generate(random, json!({"eventual": true}))
}

/// Unless reads are linearizable, all but the last ones may lack any element.
fn generate(random: &mut Random, options: Value) -> Case {
    let slots = requests(random);
let mut set = Vec::new();
let mut ops = Vec::new();
    for slot in &slots {
        if random.one_in(3) {
            let mut seen: Vec<Value> = set.clone();
            seen.retain(|_| options["linearizable"] == true || !random.one_in(3));
            ops.push(slot.op("read", Value::Null, json!(seen)));
            continue;
        }
        let value = element(random.below(8));
        if slot.is_executed && !set.contains(&value) {
            set.insert(random.below(set.len() + 1), value.clone());
        }
        ops.push(slot.op("add", value.clone(), value));
    }
    let is_marked = random.one_in(2);
    for slot in last_requests(&slots, if is_marked { 0 } else { QUIET }) {
        let mut read = slot.op("read", Value::Null, json!(set));
        read.fields.extend(is_marked.then(|| ("final".into(), json!(true))));
        ops.push(read);
    }
    Case::new(ops, options)
}

pub(super) fn is_valid(case: &Case) -> Option<bool> {
    let reads = successes(case, "read").map(|read| Some((read, read.response.as_array()?)));
    let reads: Vec<_> = reads.collect::<Option<_>>()?;
    let is_sound = |(read, elements): &(&Op, &Vec<Value>)| {
        elements.iter().enumerate().all(|(place, element)| {
            let is_added = |add: &Op| add.argument == *element && add.start <= read.end;
            !elements[..place].contains(element) && attempts(case, "add").any(is_added)
        })
    };
    let is_kept = |add: &Op| is_kept(case, &add.argument);
    repeats_arguments(case, "add")
        .then(|| reads.iter().all(is_sound) && attempts(case, "add").all(is_kept))
}

/// Whether each read has an element that must have it, because it began when it was known.
fn is_kept(case: &Case, element: &Value) -> bool {
    let has = |read: &Op| read.response.as_array().is_some_and(|all| all.contains(element));
    let adds = successes(case, "add").filter(|add| add.argument == *element);
    let witnesses = adds.chain(successes(case, "read").filter(|read| has(read)));
    let last = final_reads(case);
let is_eventual = case.options["eventual"] == true;
    successes(case, "read").all(|read| {
        let is_known = witnesses.clone().any(|witness| witness.precedes(read));
        let mut later = successes(case, "read").filter(|other| !other.precedes(read) && has(other));
        let is_final = last.contains(&read) && (is_eventual || read.fields.contains_key("final"));
        let is_caught_up = later.clone().any(|other| other.process == read.process);
        let may_lack = case.options["linearizable"] != true
            && (!is_final || is_caught_up)
            && (is_eventual || later.next().is_some());
        has(read) || !is_known || may_lack
    })
}
