//! Histories whose clients got no response to some operations.

use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;

use checker_base::history::{History, Recorder};
use checker_base::specification::{Call, ObjectConsistency, Specification};
use checker_base::verdict::Verdict;
use serde_json::{Value, json};

use super::oracle::Random;
use crate::linearizability::{Limits, check_custom};

/// Money may not be spent twice.
#[derive(Default)]
struct Account {
    /// How often it was asked for a step.
    steps: AtomicU64,
}

impl Specification for Account {
    type State = i64;

    fn initial(&self) -> i64 {
        0
    }

    fn step(&self, balance: &i64, call: &Call<'_>) -> Vec<i64> {
        self.steps.fetch_add(1, Relaxed);
        let amount = call.argument.as_i64().unwrap_or_default();
        match call.f {
            "deposit" => vec![balance + amount],
            "withdraw" if amount <= *balance => vec![balance - amount],
            "balance" if call.may_return(*balance) => vec![*balance],
            _ => vec![],
        }
    }

    fn is_reader(&self, f: &str) -> bool {
        f == "balance"
    }
}

/// Records clients of a correct account. Some get no response, and what they asked for happens
/// after a `delay`.
fn recorded_account(
    random: &mut Random,
    operations: u64,
    delay: fn(&mut Random) -> u64,
) -> History {
    let mut recorder = Recorder::new();
    let mut balance = 0;
    let mut process = 3;
    let mut clients = [0, 1, 2].map(|process| (process, None));
    let mut late: Vec<(u64, &str, i64)> = Vec::new();
    for time in 0..3 * operations {
        let mut execute = |f: &str, amount: i64| {
            let is_allowed = f != "withdraw" || amount <= balance;
            balance += if f == "deposit" { amount } else { 0 };
            balance -= if f == "withdraw" && is_allowed { amount } else { 0 };
            is_allowed.then_some(if f == "balance" { json!(balance) } else { Value::Null })
        };
        late.extract_if(.., |(at, ..)| *at == time).for_each(|(_, f, amount)| {
            execute(f, amount);
        });
        let (client, open) = &mut clients[random.below(3) as usize];
        let Some((begun, f, amount, response)) = open.take() else {
            let f = ["deposit", "withdraw", "balance"][random.below(3) as usize];
            let amount = if f == "balance" { 0 } else { 1 + random.below(100) as i64 };
            let argument = if f == "balance" { Value::Null } else { json!(amount) };
            let begun = recorder.invoke(*client, f, argument);
            *open = Some((begun, f, amount, None));
            continue;
        };
        match response {
            None if random.below(100) == 0 => {
                recorder.info(begun);
                late.push((time + 1 + delay(random), f, amount));
                *client = process;
                process += 1;
            }
            None => *open = Some((begun, f, amount, Some(execute(f, amount)))),
            Some(None) => recorder.refuse(begun),
            Some(Some(result)) => recorder.ok(begun, result),
        }
    }
    recorder.history()
}

#[test]
fn operations_without_a_response_may_happen_much_later() {
    for seed in [4, 6] {
        let history = recorded_account(&mut Random(seed), 5_000, |random| random.below(15_000));
        let report = check_custom(
            &history,
            &Account::default(),
            ObjectConsistency::default(),
            &Limits::default(),
            false,
        )
        .0;
        assert_eq!(report.verdict, Verdict::Valid, "seed {seed}: {}", report.detail);
    }
}

#[test]
fn operations_that_never_happened_do_not_slow_down_later_ones() {
    let soon_or_never = |random: &mut Random| [0, u64::from(u32::MAX)][random.below(2) as usize];
    let steps = |operations| {
        let history = recorded_account(&mut Random(1), operations, soon_or_never);
        let account = Account::default();
        let consistency = ObjectConsistency::default();
        let (report, _) = check_custom(&history, &account, consistency, &Limits::default(), false);
        assert_eq!(report.verdict, Verdict::Valid, "{}", report.detail);
        account.steps.into_inner()
    };
    let (short, long) = (steps(10_000), steps(100_000));
    assert!(long < 15 * short, "{short} and {long} steps");
}

struct Register;

impl Specification for Register {
    type State = i64;

    fn initial(&self) -> i64 {
        0
    }

    fn step(&self, value: &i64, call: &Call<'_>) -> Vec<i64> {
        Vec::from_iter(call.argument.as_i64().or_else(|| call.may_return(*value).then_some(*value)))
    }
}

#[test]
fn sequential_read_of_an_unwritten_value_needs_no_search() {
    let mut recorder = Recorder::new();
    for process in 0..60 {
        let begun = recorder.invoke(process, "store", json!(process % 5));
        recorder.ok(begun, Value::Null);
    }
    let begun = recorder.invoke(0, "load", Value::Null);
    recorder.ok(begun, json!(77));
    let history = recorder.history();
    let sequential = ObjectConsistency::Sequential;
    let (report, _) = check_custom(&history, &Register, sequential, &Limits::default(), false);
    assert!(report.violations[0].summary.contains("load -> 77"), "{report:?}");
}
