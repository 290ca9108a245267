//! Transfers between accounts: Jepsen's `bank`.

use serde_json::{Map, Value, json};

use super::{last_requests, requests, successes};
use crate::case::Case;
use crate::random::Random;

const TOTAL: i64 = 6;
const ACCOUNTS: [&str; 3] = ["a", "b", "c"];

/// Reads see any earlier state. All money begins in the first account, and the others exist from
/// the start or from their first transfer.
pub(super) fn generate(random: &mut Random) -> Case {
    let mut options = json!({"negative_balances": random.one_in(3)});
    if random.one_in(2) {
        options["total"] = json!(TOTAL);
    }
    let first =
        if random.one_in(3) { json!({"a": TOTAL}) } else { json!({"a": TOTAL, "b": 0, "c": 0}) };
    let slots = requests(random);
let mut states = vec![first];
let mut ops = Vec::new();
    for slot in &slots {
        if random.one_in(2) {
            ops.push(slot.op("read", Value::Null, random.pick(&states)));
            continue;
        }
        let mut state = states[states.len() - 1].clone();
let amount = random.below(4) as i64;
        let from = random.pick(&ACCOUNTS);
let to = random.pick(&ACCOUNTS);
        for (account, change) in [(from, -amount), (to, amount)] {
            state[account] = json!(state[account].as_i64().unwrap_or(0) + change);
        }
        if options["negative_balances"] == true || state[from].as_i64() >= Some(0) {
            let transfer = json!({"from": from, "to": to, "amount": amount});
            ops.push(slot.op("transfer", transfer.clone(), transfer));
            states.extend(slot.is_executed.then_some(state));
        }
    }
    ops.push(last_requests(&slots, 0)[0].op("read", Value::Null, states[states.len() - 1].clone()));
    Case::new(ops, options)
}

/// Some total is that of all reads, and some set of accounts has those of all reads: the ones that
/// the test began with, and the ones that it transferred between.
pub(super) fn is_valid(case: &Case) -> Option<bool> {
    let reads = successes(case, "read").map(|read| read.response.as_object());
    let reads: Vec<&Map<_, _>> = reads.collect::<Option<_>>()?;
    let is_named = |account: &String| {
        case.ops.iter().any(|op| op.argument["from"] == *account || op.argument["to"] == *account)
    };
    let accounts = reads.iter().flat_map(|read| read.keys());
    if accounts.clone().any(|account| !reads[0].contains_key(account) && !is_named(account)) {
        return None; // Jepsen takes the accounts from the test, which is not in the history.
    }
    let least = if case.options["negative_balances"] == true { i64::MIN } else { 0 };
    let sum = |read: &Map<_, Value>| {
        read.values().map(|it| it.as_i64().filter(|it| *it >= least)).sum::<Option<i64>>()
    };
    let mut totals =
        (-20..20).filter(|total| case.options["total"].as_i64().is_none_or(|it| it == *total));
    Some(totals.any(|total| reads.iter().all(|read| sum(read) == Some(total))))
}
