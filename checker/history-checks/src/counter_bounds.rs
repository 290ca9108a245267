//! Bounds of counter reads: a read lies between the sum that was certainly added before it began
//! and the sum that may have been added before it ended.
//!
//! After Jepsen's `counter`, extended to negative amounts. An add counts for certain if it was
//! acknowledged before the read began. It may count if it began before the read ended and did not
//! end *fail*: a positive amount raises the upper bound, a negative one lowers the lower bound.
//!
//! The bounds are necessary, not sufficient. `--model counter` also searches for one order of the
//! adds that explains all reads.

use std::collections::{BTreeMap, HashMap};

use checker_base::history::{History, NEVER, Operation, Outcome, ValueId, View};
use checker_base::history::{Object, Objects};
use checker_base::report::findings::{Findings, at_key, violation};
use checker_base::report::{CheckReport, Violation, fingerprint};
use checker_base::text::{counted, describe_interval, describe_process, process_in_fingerprint};
use rustc_hash::FxBuildHasher;
use serde_json::json;

/// Name of the check.
pub const NAME: &str = "counter-bounds";

const TOO_LOW: &str = "below the lower bound";
const TOO_HIGH: &str = "above the upper bound";

/// A violation lists the adds one by one up to this number.
const LISTED_ADDS_MAX: usize = 8;

/// Checks every counter of a history.
pub fn check(history: &History) -> CheckReport {
    let objects = Objects::of(history);
    let mut findings = Findings::default();
    let mut doubts = Vec::new();
    let mut reads = 0;
    let mut adds = 0;
    let mut widest = 0;
    for number in 0..objects.len() {
        let object = objects.get(number);
        let counter = Counter::of(history, &object);
        reads += counter.reads;
        adds += counter.adds;
        doubts.extend(counter.doubt.map(|doubt| at_key(&counter.key) + &doubt));
        for bounds in counter.bounds {
            widest = widest.max(bounds.upper - bounds.lower);
            let read = history.view(bounds.place as usize);
            if bounds.read < bounds.lower {
                findings.add_at(TOO_LOW, read, || outside(history, &object, &bounds));
            } else if bounds.read > bounds.upper {
                findings.add_at(TOO_HIGH, read, || outside(history, &object, &bounds));
            }
        }
    }
    if objects.is_empty() {
        doubts.push("no counter was used".into());
    }

    let errors = findings.count(TOO_LOW) + findings.count(TOO_HIGH);
    let figures = BTreeMap::from([
        ("adds".to_string(), json!(adds)),
        ("reads".to_string(), json!(reads)),
        ("outside".to_string(), json!(errors)),
        ("widest_bounds".to_string(), json!(widest.to_string())),
    ]);
    let scope = format!("{} and {}", counted(adds, "add"), counted(reads, "read"));
    findings.report(NAME, scope, &doubts, figures)
}

/// The value of a read with its bounds.
struct Bounds {
    /// The position of the read among the operations.
    place: u32,
    read: i128,
    lower: i128,
    upper: i128,
}

/// One counter.
struct Counter {
    key: String,
    reads: usize,
    /// Adds that may have taken effect.
    adds: usize,
    bounds: Vec<Bounds>,
    doubt: Option<String>,
}

/// The sums of the positive and of the negative amounts.
#[derive(Clone, Copy, Default)]
struct Sums {
    raised: i128,
    lowered: i128,
}

impl Sums {
    fn add(&mut self, amount: i128) {
        if amount > 0 { self.raised += amount } else { self.lowered += amount }
    }
}

impl Counter {
    fn of(history: &History, object: &Object<'_>) -> Self {
        let key = object.iter().next().and_then(|(place, _)| history.view(place as usize).key());
        let key = key.map(|key| key.into_owned()).unwrap_or_default();
        let mut counter = Self { key, reads: 0, adds: 0, bounds: Vec::new(), doubt: None };
        counter.sweep(history, object);
        if counter.reads == 0 {
            counter.doubt.get_or_insert_with(|| "no read succeeded".into());
        } else if counter.adds == 0 {
            counter.doubt.get_or_insert_with(|| "nothing was added".into());
        }
        counter
    }

    /// Sweeps over the events. The adds that certainly count for a read are fixed when it begins,
    /// and those that may count when it ends.
    fn sweep(&mut self, history: &History, object: &Object<'_>) {
        let add = history.function("add");
        let mut certain = Sums::default();
        let mut possible = Sums::default();
        let mut is_sum_known = true;
        // For each open read, the certain sums at its invocation.
        let mut begun: HashMap<u32, Sums, FxBuildHasher> = HashMap::default();
        for (event, place) in steps(object, add) {
            let operation = &history.operations()[place as usize];
            let is_add = Some(operation.function) == add;
            let Some(amount) = amount(history, operation, is_add) else {
                let line = history.line(operation.invoked as usize);
                self.doubt
                    .get_or_insert_with(|| format!("the value in line {line} is not an integer"));
                is_sum_known &= !is_add;
                continue;
            };

            let is_invocation = event == operation.invoked;
            match (is_add, is_invocation) {
                (true, true) => {
                    self.adds += 1;
                    possible.add(amount);
                }
                (true, false) => certain.add(amount),
                (false, true) => {
                    begun.insert(place, certain);
                }
                (false, false) if !is_sum_known => self.reads += 1,
                (false, false) => {
                    let before = begun.remove(&place).unwrap_or_default();
                    self.reads += 1;
                    // The lowest sum has only the certain increments, and all possible decrements.
                    // The highest has it the other way round.
                    self.bounds.push(Bounds {
                        place,
                        read: amount,
                        lower: before.raised + possible.lowered,
                        upper: possible.raised + before.lowered,
                    });
                }
            }
        }
    }
}

/// What an operation added or read. A counter that is not there reads as zero.
fn amount(history: &History, operation: &Operation, is_add: bool) -> Option<i128> {
    match operation.value {
        ValueId::NIL if !is_add => Some(0),
        value => history.values().as_integer(value).map(i128::from),
    }
}

/// Events of the adds that may have taken effect and of the reads that succeeded, in order, each
/// with its operation.
fn steps(object: &Object<'_>, add: Option<u8>) -> Vec<(u32, u32)> {
    let counts = |operation: &Operation| match operation.outcome {
        Outcome::Ok => true,
        Outcome::Fail => false,
        Outcome::Info | Outcome::Open => Some(operation.function) == add,
    };
    let mut steps = Vec::with_capacity(2 * object.len());
    for (place, operation) in object.iter().filter(|(_, operation)| counts(operation)) {
        steps.push((operation.invoked, place));
        if operation.completed != NEVER {
            steps.push((operation.completed, place));
        }
    }
    steps.sort_unstable();
    steps
}

/// Explains a read that is outside its bounds.
fn outside(history: &History, object: &Object<'_>, bounds: &Bounds) -> Violation {
    let read = history.view(bounds.place as usize);
    let Bounds { read: value, lower, upper, .. } = bounds;
    let side = if value < lower { "less than was certainly" } else { "more than can have been" };
    let fingerprint = fingerprint!(
        "{} read {N}, {side} added: possible was {}",
        process_in_fingerprint(read),
        interval(*lower, *upper)
    );
    let summary = format!(
        "{} read {value}, {side} added: possible was {}",
        describe_process(read),
        interval(*lower, *upper)
    );

    let adds = adds_before(history, object, read);
    let (certain, open): (Vec<View<'_>>, Vec<_>) = adds.iter().partition(|add| {
        add.outcome() == Outcome::Ok && add.completed().is_some_and(|end| end < read.invoked())
    });
    let steps = vec![
        format!("{} read {value}, {}.", describe_process(read), describe_interval(read)),
        format!("Before it began, {} got ok.", counted(certain.len(), "add")),
        match open.len() {
            0 => "No other had begun before it ended.".into(),
            more => format!("Before it ended, {more} more had begun and may have taken effect."),
        },
        format!("So a read at that time must return {}.", interval(*lower, *upper)),
    ];
    let shown = if adds.len() <= LISTED_ADDS_MAX { adds } else { open_or_last(certain, open) };
    violation(read, fingerprint, &summary, steps, shown)
}

/// Chooses the adds to list if there are too many: first the open ones, then the last certain ones.
fn open_or_last<'a>(certain: Vec<View<'a>>, mut open: Vec<View<'a>>) -> Vec<View<'a>> {
    open.truncate(LISTED_ADDS_MAX);
    let room = LISTED_ADDS_MAX - open.len();
    open.extend(certain.iter().rev().take(room));
    open
}

fn adds_before<'a>(history: &'a History, object: &Object<'_>, read: View<'_>) -> Vec<View<'a>> {
    let end = read.completed().unwrap_or(usize::MAX);
    let views = object.iter().map(|(place, _)| history.view(place as usize));
    views
        .take_while(|operation| operation.invoked() < end)
        .filter(|operation| operation.f() == "add" && operation.outcome() != Outcome::Fail)
        .collect()
}

/// `exactly 7`, `3 to 7`.
fn interval(lower: i128, upper: i128) -> String {
    if lower == upper { format!("exactly {lower}") } else { format!("{lower} to {upper}") }
}
