//! The levels below serializability against an oracle that tries every order of the commits.

use std::collections::BTreeMap;

use checker::history::History;
use checker::models::Model;
use checker::transactions::Consistency::{self, *};
use checker::verdict::Verdict;
use serde_json::{Value, json};

use super::definitions::{KEYS, LEVELS, Step, Transaction, evaluate};
use super::support::{Random, findings, of_events};

/// How many random histories are tried for each model, unless `FAULTLINE_CASES` says otherwise.
const CASES: u64 = 3_000;

/// The versions of all keys.
type State = [Vec<u64>; KEYS];

/// Generates transactions whose reads show versions that others left behind, most of them recent.
/// They follow each other, or some or all overlap. If so, each has a process of its own.
pub(super) fn random_transactions(model: Model, random: &mut Random) -> Vec<Transaction> {
    let overlap = [0, 2, 10][random.below(3) as usize];
    let count = 2 + random.below(4);
    let keys = 1 + random.below(KEYS as u64);
    let staleness = 1 + random.below(4);
    let mut states: Vec<State> = vec![Default::default()];
    let mut next_value = 0;
    let mut all = Vec::new();
    let mut processes = [0, 1];
    for place in 0..count {
        let client = random.below(2) as usize;
        let outcome =
            ["ok", "ok", "ok", "ok", "ok", "ok", "ok", "info", "fail"][random.below(9) as usize];
        let mut snapshot = recent(&states, staleness, random);
        let mut state = states.last().unwrap().clone();
        let mut steps = Vec::new();
        for _ in 0..1 + random.below(4) {
            let key = random.below(keys) as usize;
            if random.one_in(8) {
                snapshot = recent(&states, staleness, random);
                if model == Model::ListAppend {
                    let own = steps.iter().filter_map(|step| match step {
                        Step::Write { key, value } => Some((*key, *value)),
                        Step::Read { .. } => None,
                    });
                    own.for_each(|(key, value)| snapshot[key].push(value));
                }
            }
            if random.one_in(2) {
                next_value += 1;
                for version in [&mut snapshot[key], &mut state[key]] {
                    if model == Model::RwRegister {
                        version.clear();
                    }
                    version.push(next_value);
                }
                steps.push(Step::Write { key, value: next_value });
            } else {
                let mut seen = snapshot[key].clone();
                if random.one_in(60) {
                    seen = vec![1 + random.below(next_value + 1)];
                }
                steps.push(Step::Read { key, seen });
            }
        }
        let process = if overlap > 0 { place } else { processes[client] };
        processes[client] += if outcome == "info" { 2 } else { 0 };
        let invoked = 2 * place;
        let completed = invoked + 1 + 2 * random.below(overlap + 1);
        all.push(Transaction { steps, outcome, process, invoked, completed });
        if outcome != "fail" || random.one_in(20) {
            states.push(state);
        }
    }
    all
}

fn recent(states: &[State], staleness: u64, random: &mut Random) -> State {
    let back = |random: &mut Random| random.below(staleness).min(states.len() as u64 - 1) as usize;
    let of_all = back(random);
    let apart = random.one_in(2);
    std::array::from_fn(|key| {
        let back = if apart { back(random) } else { of_all };
        states[states.len() - 1 - back][key].clone()
    })
}

/// Records transactions. `recorded` gives each value of a register as the history has it.
pub(super) fn history(
    model: Model,
    transactions: &[Transaction],
    recorded: impl Fn(u64) -> Value,
) -> History {
    let steps = |transaction: &Transaction, is_end: bool| -> Value {
        let step = |step: &Step| match step {
            Step::Write { key, value } if model == Model::ListAppend => {
                json!(["append", key, value])
            }
            Step::Write { key, value } => json!(["w", key, recorded(*value)]),
            Step::Read { key, .. } if !is_end || transaction.outcome != "ok" => {
                json!(["r", key, null])
            }
            Step::Read { key, seen } if model == Model::ListAppend => json!(["r", key, seen]),
            Step::Read { key, seen } => json!(["r", key, seen.last().copied().map(&recorded)]),
        };
        transaction.steps.iter().map(step).collect()
    };
    let event = |transaction: &Transaction, is_end: bool| {
        let kind = if is_end { transaction.outcome } else { "invoke" };
        (transaction.process, kind.to_string(), steps(transaction, is_end))
    };
    let both = |of: &Transaction| [(of.invoked, event(of, false)), (of.completed, event(of, true))];
    let mut events: Vec<_> = transactions.iter().flat_map(both).collect();
    events.sort_by_key(|(moment, _)| *moment);
    of_events(events.into_iter().map(|(_, event)| event).collect())
}

/// Whether a level of registers is checked by the other search.
fn is_left_out(model: Model, level: Consistency) -> bool {
    let snapshots = [SnapshotIsolation, StrongSessionSnapshotIsolation, StrongSnapshotIsolation];
    model == Model::RwRegister && snapshots.contains(&level)
}

/// Compares the verdict on one level. Only a history without dependencies may stay unknown.
fn check_level(model: Model, history: &History, level: Consistency, holds: bool) -> Verdict {
    let report = findings(history, model, level).report;
    let agrees = match report.verdict {
        Verdict::Valid => holds,
        Verdict::Invalid => !holds,
        Verdict::Unknown => report.detail.contains("the result is unknown"),
    };
    let lines = || -> Vec<_> {
        let views = history.views();
        views.map(|v| format!("{} {:?} {}", v.process(), v.outcome(), v.value())).collect()
    };
    assert!(agrees, "{level}: {report:?}, but {holds}\n{:#?}", lines());
    report.verdict
}

fn compare(model: Model, first_seed: u64) {
    let cases = std::env::var("FAULTLINE_CASES").map_or(CASES, |text| text.parse().unwrap());
    let mut counts: BTreeMap<Consistency, [u64; 3]> = BTreeMap::new();
    for seed in first_seed..first_seed + cases {
        let mut random = Random(seed);
        let transactions = random_transactions(model, &mut random);
        let expected = evaluate(model, &transactions);
        let history = history(model, &transactions, Value::from);
        let levels = LEVELS.into_iter().zip(expected);
        for (level, holds) in levels.filter(|(level, _)| !is_left_out(model, *level)) {
            let verdict = check_level(model, &history, level, holds);
            counts.entry(level).or_default()[verdict as usize] += 1;
        }
    }
    for (level, counts) in &counts {
        let [valid, unknown, invalid] = *counts;
        println!(
            "{model} {level}: {valid} valid, {invalid} invalid, {unknown} without dependencies"
        );
        assert!(valid * 10 > cases && invalid * 50 > cases, "{level}: {counts:?}");
        assert!(valid + unknown + invalid > cases * 9 / 10);
    }
}

#[test]
fn levels_of_lists_agree_with_every_order() {
    compare(Model::ListAppend, 0);
}

#[test]
fn levels_of_registers_agree_with_every_order() {
    compare(Model::RwRegister, 5_000_000_000);
}
