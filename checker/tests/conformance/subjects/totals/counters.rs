//! Counters: Jepsen's `counter`, and Maelstrom's `pn-counter`.

use serde_json::{Value, json};

use super::{QUIET, attempts, final_reads, last_requests, repeats_arguments, requests, successes};
use crate::case::{Case, Op};
use crate::random::Random;

pub(super) fn atomic(random: &mut Random) -> Case {
    generate(random, false)
}

pub(super) fn eventual(random: &mut Random) -> Case {
    generate(random, true)
}

/// Reads that `lag` lack any of the additions, except for the last ones.
fn generate(random: &mut Random, lag: bool) -> Case {
    let slots = requests(random);
let mut amounts = Vec::new();
let mut ops = Vec::new();
    for slot in &slots {
        if random.one_in(3) {
            let seen: i64 = amounts.iter().filter(|_| !lag || random.one_in(2)).sum();
            ops.push(slot.op("read", Value::Null, json!(seen)));
        } else {
            let amount = random.pick(&[-3, -1, 0, 1, 1, 2, 5]);
            amounts.extend(slot.is_executed.then_some(amount));
            ops.push(slot.op("add", json!(amount), json!(amount)));
        }
    }
    let is_marked = lag && random.one_in(2);
    for slot in last_requests(&slots, if is_marked { 0 } else { QUIET }) {
        let mut read = slot.op("read", Value::Null, json!(amounts.iter().sum::<i64>()));
        read.fields.extend(is_marked.then(|| ("final".into(), json!(true))));
        ops.push(read);
    }
    Case::new(ops, json!({}))
}

/// Jepsen asks only that a read lies between the least and the greatest possible sum.
pub(super) fn is_within_bounds(case: &Case) -> Option<bool> {
    let is_within = |read: &Op| {
        let sums = sums(case, read);
let value = read.response.as_i64();
        sums.iter().any(|sum| Some(*sum) <= value) && sums.iter().any(|sum| Some(*sum) >= value)
    };
    is_numeric(case).then(|| successes(case, "read").all(is_within))
}

/// Each final read is a possible sum. Maelstrom does not ask that those it marks are equal.
pub(super) fn converges(case: &Case) -> Option<bool> {
    let last = final_reads(case);
    let is_right = |read: &&Op| {
        let agrees = read.fields.contains_key("final") || read.response == last[0].response;
        agrees && sums(case, read).iter().any(|sum| read.response == *sum)
    };
    let is_last = |read: &&Op| {
        attempts(case, "add")
            .all(|add| add.start < read.start && (add.precedes(read) || !add.is_ok()))
    };
    // Without `final`, nothing says that a node which was seen to learn has had its time.
    let still_learns = |read: &&Op| {
        let is_earlier =
            |other: &Op| other.process == read.process && other.response != read.response;
        !read.fields.contains_key("final")
            && successes(case, "read").filter(is_last).any(is_earlier)
    };
    let is_valid =
        (is_numeric(case) && last.iter().all(is_last)).then(|| last.iter().all(is_right));
    is_valid.filter(|is_valid| *is_valid || !last.iter().any(still_learns))
}

fn is_numeric(case: &Case) -> bool {
    repeats_arguments(case, "add") && case.ops.iter().all(|op| !op.is_ok() || op.response.is_i64())
}

/// Lists the sum of each set of additions that a read may have seen.
fn sums(case: &Case, read: &Op) -> Vec<i64> {
    let mut sums = vec![0];
    for add in attempts(case, "add").filter(|add| add.start <= read.end) {
        let with = sums.iter().map(|sum| sum + add.argument.as_i64().unwrap_or(0));
        let without = sums.iter().copied().filter(|_| !add.precedes(read));
        sums = with.chain(without).collect();
    }
    sums
}
