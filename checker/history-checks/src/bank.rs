//! Bank transfers: every read of all accounts has the same total, and no balance is negative unless
//! the options allow it.
//!
//! After Jepsen's `bank` (`jepsen.tests.bank`). Reads from a consistent snapshot satisfy it; a
//! wrong total means that a read saw half of a transfer. The accounts are those of the first read
//! and those that transfers name. The total is that of the first read unless the options give one.

use std::collections::BTreeMap;

use checker_base::history::{History, Outcome, Shape, ValueId, Values, View};
use checker_base::history::{Object, Objects};
use checker_base::report::findings::{Findings, violation};
use checker_base::report::{CheckReport, Violation, fingerprint};
use checker_base::text;
use checker_base::text::{counted, describe_interval, describe_process, process_in_fingerprint};
use rustc_hash::FxHashSet;
use serde_json::{Value, json};

use super::elements::Elements;

/// Name of the check.
pub const NAME: &str = "bank";

const WRONG_TOTAL: &str = "wrong total";
const NEGATIVE: &str = "negative balance";
const NO_BALANCE: &str = "account without a balance";
const UNEXPECTED: &str = "unexpected account";

/// Checks every bank of a history. `total` is the expected sum of all balances.
pub fn check(history: &History, total: Option<i64>, negative_balances: bool) -> CheckReport {
    let objects = Objects::of(history);
    let mut banks = Banks::new(history, negative_balances);
    for number in 0..objects.len() {
        banks.evaluate(&objects.get(number), total.map(i128::from));
    }
    if banks.reads == 0 {
        banks.doubts.push("no read of the accounts succeeded".into());
    }
    banks.report()
}

/// The results of the banks checked so far. A history has one bank for each key.
struct Banks<'a> {
    history: &'a History,
    /// Whether balances may be negative.
    negative_balances: bool,
    findings: Findings,
    doubts: Vec<String>,
    reads: usize,
    accounts: usize,
    /// The expected total of each bank.
    totals: Vec<String>,
    /// For each kind of error: the count, the lowest and the highest value.
    extremes: BTreeMap<&'static str, (usize, i128, i128)>,
}

/// The expected total.
struct Reference<'a> {
    total: i128,
    /// The read that it comes from; none if the options give the total.
    read: Option<View<'a>>,
}

impl<'a> Reference<'a> {
    /// Chooses the total of the options, or else that of the first read. If the first read alone
    /// differs from several others, the second has the total.
    fn of(sums: &[(View<'a>, i128)], total: Option<i128>) -> Option<Self> {
        let first_is_outlier = match sums {
            [(_, first), (_, second), rest @ ..] if !rest.is_empty() => {
                first != second && rest.iter().all(|(_, sum)| sum == second)
            }
            _ => false,
        };
        let (read, sum) = if first_is_outlier { sums[1] } else { *sums.first()? };
        match total {
            Some(total) => Some(Self { total, read: None }),
            None => Some(Self { total: sum, read: Some(read) }),
        }
    }
}

impl<'a> Banks<'a> {
    fn new(history: &'a History, negative_balances: bool) -> Self {
        Self {
            history,
            negative_balances,
            findings: Findings::default(),
            doubts: Vec::new(),
            reads: 0,
            accounts: 0,
            totals: Vec::new(),
            extremes: BTreeMap::new(),
        }
    }

    /// Checks all reads of one bank.
    fn evaluate(&mut self, object: &Object<'_>, total: Option<i128>) {
        let history = self.history;
        let read = history.function("read");
        let reads = object.iter().filter(|(_, operation)| {
            Some(operation.function) == read && operation.outcome == Outcome::Ok
        });
        let mut accounts = Accounts::of(history, object);
        let mut sums = Vec::new();
        for (place, operation) in reads {
            let view = history.view(place as usize);
            let Some(balances) = balances(history, operation.value) else {
                let line = view.line();
                self.doubts
                    .push(format!("the read in line {line} did not return a map of balances"));
                continue;
            };
            self.reads += 1;
            let Some(sum) = self.check_read(view, balances, &mut accounts) else { continue };
            // The first complete read defines the accounts.
            if sums.is_empty() {
                accounts.known = accounts.read.len();
            }
            sums.push((view, sum));
        }
        self.accounts += accounts.known;
        self.compare_sums(&sums, total);
    }

    fn compare_sums(&mut self, sums: &[(View<'a>, i128)], total: Option<i128>) {
        let Some(reference) = Reference::of(sums, total) else { return };
        for &(read, sum) in sums.iter().filter(|(_, sum)| *sum != reference.total) {
            self.note(WRONG_TOTAL, sum);
            self.findings.add_at(WRONG_TOTAL, read, || wrong_total(read, sum, &reference));
        }
        self.totals.push(reference.total.to_string());
    }

    /// Checks the balances of a read and returns their sum, unless one is missing.
    fn check_read(
        &mut self,
        view: View<'a>,
        balances: Balances<'a>,
        accounts: &mut Accounts<'a>,
    ) -> Option<i128> {
        let mut sum = 0;
        let mut is_complete = true;
        for (name, balance) in balances {
            if name.is_some_and(|name| accounts.is_unexpected(name)) {
                let name = self.account(name);
                self.note(UNEXPECTED, 0);
                let what = || wrong(view, &format!("{name}, which the first read does not have"));
                self.findings.add(UNEXPECTED, what);
            }
            match self.history.values().as_integer(balance).map(i128::from) {
                Some(amount) => {
                    sum += amount;
                    self.check_balance(view, name, amount);
                }
                None if is_other_number(self.history.values().shape(balance)) => {
                    is_complete = false;
                    let line = view.line();
                    self.doubts.push(format!("a balance in line {line} is not an integer"));
                }
                None => {
                    is_complete = false;
                    let name = self.account(name);
                    let shown = text::describe_value(&self.history.values().json(balance));
                    self.note(NO_BALANCE, 0);
                    let what = || wrong(view, &format!("{name} with the balance {shown}"));
                    self.findings.add(NO_BALANCE, what);
                }
            }
        }
        is_complete.then_some(sum)
    }

    fn check_balance(&mut self, view: View<'a>, name: Option<ValueId>, amount: i128) {
        if amount >= 0 || self.negative_balances {
            return;
        }
        let name = self.account(name);
        self.note(NEGATIVE, amount);
        self.findings.add(NEGATIVE, || wrong(view, &format!("a balance of {amount} in {name}")));
    }

    fn account(&self, name: Option<ValueId>) -> String {
        let words = |name| format!("account {}", text::name(&self.history.values().words(name)));
        name.map_or_else(|| "an account".to_string(), words)
    }

    /// Counts an error, and updates the extremes of its kind.
    fn note(&mut self, kind: &'static str, value: i128) {
        let (count, lowest, highest) = self.extremes.entry(kind).or_insert((0, value, value));
        *count += 1;
        *lowest = (*lowest).min(value);
        *highest = (*highest).max(value);
    }

    fn report(self) -> CheckReport {
        let totals = match self.totals.as_slice() {
            [total] if self.reads == 1 => format!("the total {total} is that of the only read"),
            [total] => format!("total {total}"),
            totals => counted(totals.len(), "bank"),
        };
        let scope = format!(
            "{} of {}, {totals}",
            counted(self.reads, "read"),
            counted(self.accounts, "account")
        );

        let mut errors = serde_json::Map::new();
        for (kind, (count, lowest, highest)) in &self.extremes {
            let lowest = lowest.to_string();
            let highest = highest.to_string();
            let error = json!({"count": count, "lowest": lowest, "highest": highest});
            errors.insert(kind.to_string(), error);
        }
        let figures = BTreeMap::from([
            ("reads".to_string(), json!(self.reads)),
            ("accounts".to_string(), json!(self.accounts)),
            ("totals".to_string(), json!(self.totals)),
            ("errors".to_string(), Value::Object(errors)),
        ]);
        self.findings.report(NAME, scope, &self.doubts, figures)
    }
}

/// The accounts that reads may have.
struct Accounts<'a> {
    values: &'a Values,
    /// The accounts of all reads so far, numbered in order of appearance.
    read: Elements<'a>,
    /// The number of accounts up to the first complete read; 0 before it.
    known: usize,
    /// The accounts that transfers name. A system may create them with the first transfer. The keys
    /// of a JSON object are strings, so accounts are compared as text.
    transferred: FxHashSet<String>,
}

impl<'a> Accounts<'a> {
    fn of(history: &'a History, object: &Object<'_>) -> Self {
        let values = history.values();
        let transfer = history.function("transfer");
        let transfers = object.iter().filter(|(_, it)| Some(it.function) == transfer);
        let fields = transfers.filter_map(|(_, it)| balances(history, it.value)).flatten();
        let is_account = |name: ValueId| matches!(values.as_text(name), Some("from" | "to"));
        let named: FxHashSet<_> =
            fields.filter_map(|(name, value)| is_account(name?).then_some(value)).collect();
        let transferred = named.into_iter().map(|account| values.words(account)).collect();
        Self { values, read: Elements::new(values, 64), known: 0, transferred }
    }

    /// Records an account of a read. Returns whether neither the first read nor a transfer has it.
    fn is_unexpected(&mut self, name: ValueId) -> bool {
        let is_new = self.read.number(name) >= self.known && self.known > 0;
        is_new && !self.transferred.contains(&self.values.words(name))
    }
}

/// Whether a balance is a number that the check cannot add up exactly, such as 2.5 or "5".
fn is_other_number(balance: Shape<'_>) -> bool {
    match balance {
        Shape::Number(_) => true,
        Shape::Text(text) => text.parse::<f64>().is_ok_and(f64::is_finite),
        _ => false,
    }
}

/// Accounts with their balances; a list of balances has no names.
type Balances<'a> = Box<dyn Iterator<Item = (Option<ValueId>, ValueId)> + 'a>;

fn balances(history: &History, value: ValueId) -> Option<Balances<'_>> {
    match history.values().shape(value) {
        Shape::Map(entries) => {
            Some(Box::new(entries.iter().map(|entry| (Some(entry[0]), entry[1]))))
        }
        Shape::List(balances) => Some(Box::new(balances.iter().map(|balance| (None, *balance)))),
        _ => None,
    }
}

/// Builds the violation of a read that returned `what`.
fn wrong(read: View<'_>, what: &str) -> Violation {
    let fingerprint = fingerprint!("{} read {what}", process_in_fingerprint(read));
    let summary = format!("{} read {what}", describe_process(read));
    violation(
        read,
        fingerprint,
        &summary,
        vec![format!("{} read all accounts, {}.", describe_process(read), describe_interval(read))],
        vec![],
    )
}

fn wrong_total(read: View<'_>, sum: i128, reference: &Reference<'_>) -> Violation {
    let Reference { total, read: first } = reference;
    let fingerprint = fingerprint!("{} read a total of {N}, not {N}", process_in_fingerprint(read));
    let summary = format!("{} read a total of {sum}, not {total}", describe_process(read));
    let expected = match first {
        Some(first) => {
            let source = if first.invoked() < read.invoked() {
                "the first read,"
            } else {
                "every later read, as in that"
            };
            let process = describe_process(*first);
            let interval = describe_interval(*first);
            format!("The total was {total} in {source} by {process}, {interval}.")
        }
        None => format!("The total is {total}."),
    };
    let steps = vec![
        expected,
        format!(
            "{} read balances that make {sum}, {}.",
            describe_process(read),
            describe_interval(read)
        ),
        "A transfer takes from one account what it gives to another, so that no snapshot has \
         another total."
            .into(),
    ];
    violation(read, fingerprint, &summary, steps, first.iter().copied().collect())
}
