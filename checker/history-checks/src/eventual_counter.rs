//! Eventually consistent counters: in the end, every node returns one sum that the additions allow.
//!
//! After Maelstrom's `pn-counter`. Every acknowledged addition counts, and those of unknown outcome
//! may count. Reads before the end may lack anything. Reads with the field `final` are checked as
//! Maelstrom checks them: each of them, and each by itself.

use std::collections::{BTreeMap, BTreeSet};

use checker_base::history::{History, Outcome, ValueId, View};
use checker_base::history::{Object, Objects};
use checker_base::options::Options;
use checker_base::report::findings::{Findings, at_key, violation};
use checker_base::report::{CheckReport, Violation, fingerprint};
use checker_base::text::{counted, describe_interval, describe_process};
use checker_timeline::last_reads::{
    LastRead, MAY_LEARN, QuietTime, reader_in_fingerprint, reader_name,
};
use serde_json::json;

/// Name of the check.
pub const NAME: &str = "eventual-counter";
/// With more ranges, everything between the lowest and the highest sum is allowed.
const RANGES_MAX: usize = 1024;
/// A violation lists at most this many additions of unknown outcome.
const LISTED_ADDS_MAX: usize = 8;

/// Checks every counter of a history.
pub fn check(history: &History, options: &Options) -> CheckReport {
    let objects = Objects::of(history);
    let quiet = QuietTime::of(history, options.slow_host);
    let mut findings = Findings::default();
    let mut doubts = Vec::new();
    let mut adds = 0;
    let mut uncertain = 0;
    let mut reads = 0;
    for number in 0..objects.len() {
        let counter = Counter::of(history, &objects.get(number), &quiet);
        adds += counter.adds;
        uncertain += counter.uncertain.len();
        reads += counter.reads.len();
        counter.evaluate(&mut findings);
        doubts.extend(counter.doubt.map(|doubt| at_key(&counter.key) + &doubt));
    }
    if objects.is_empty() {
        doubts.push("no counter was used".into());
    }
    let figures = BTreeMap::from([
        ("adds".to_string(), json!(adds)),
        ("uncertain".to_string(), json!(uncertain)),
        ("last_reads".to_string(), json!(reads)),
    ]);
    let scope = format!("{} and {}", counted(adds, "add"), counted(reads, "last read"));
    findings.report(NAME, scope, &doubts, figures)
}

/// One counter.
struct Counter<'a> {
    history: &'a History,
    key: String,
    /// The number of additions that may have taken effect.
    adds: usize,
    /// The additions of unknown outcome, with their amounts.
    uncertain: Vec<(View<'a>, i128)>,
    /// The sum of the acknowledged additions.
    certain: i128,
    /// Whether an addition is not a number, so that the sum is unknown.
    has_non_integer_add: bool,
    sums: PossibleSums,
    /// The last read of each node, with its value.
    reads: Vec<(View<'a>, i128)>,
    doubt: Option<String>,
    /// Whether the last reads must be equal.
    must_agree: bool,
    /// The sentence that says why the last reads had to return everything.
    why_late: &'static str,
}

impl<'a> Counter<'a> {
    fn of(history: &'a History, object: &Object<'_>, quiet: &QuietTime) -> Self {
        let last = quiet.last_reads(history, object);
        let key = object.iter().next().and_then(|(place, _)| history.view(place as usize).key());
        let mut counter = Self {
            history,
            key: key.map(|key| key.into_owned()).unwrap_or_default(),
            adds: 0,
            uncertain: Vec::new(),
            certain: 0,
            has_non_integer_add: false,
            sums: PossibleSums::default(),
            reads: Vec::new(),
            must_agree: last.marked.is_none(),
            why_late: last.why_late(),
            doubt: last.doubt,
        };

        let add = history.function("add");
        for (place, operation) in object.iter() {
            if Some(operation.function) == add && operation.outcome != Outcome::Fail {
                counter.add(history.view(place as usize));
            }
        }
        let amounts = counter.uncertain.iter().map(|(_, amount)| *amount);
        counter.sums = PossibleSums::new(counter.certain, amounts);

        match &last.marked {
            None => counter.take_reads(&last.reads),
            Some(marked) => counter.take_marked_reads(object, marked),
        }
        if counter.adds == 0 {
            counter.doubt.get_or_insert_with(|| "nothing was added".into());
        }
        counter
    }

    /// Takes the last reads. An early read can confirm the sum, but cannot prove a violation.
    fn take_reads(&mut self, last: &[LastRead]) {
        let mut late = Vec::new();
        for read in last {
            let view = self.history.view(read.place as usize);
            let Some(value) = self.number(view) else { continue };
            self.reads.push((view, value));
            if read.is_late {
                late.push((view, value));
            }
        }

        let has_early_reads = late.len() < self.reads.len();
        if has_early_reads && !self.reads_agree_on_possible_sum() {
            self.reads = late;
            self.doubt = Some(MAY_LEARN.into());
        }
    }

    /// Whether all reads returned the same value, and the additions allow it.
    fn reads_agree_on_possible_sum(&self) -> bool {
        let Some(&(_, first)) = self.reads.first() else { return true };
        self.sums.contain(first) && self.reads.iter().all(|(_, value)| *value == first)
    }

    /// Takes the reads with the field `final`. One is not final if an addition went on after it.
    fn take_marked_reads(&mut self, object: &Object<'_>, marked: &[u32]) {
        let add = self.history.function("add");
        let adds = object.iter().map(|(_, it)| it).filter(|it| Some(it.function) == add);
        let last_add = adds.fold(0, |last, add| match add.outcome {
            Outcome::Ok => last.max(add.completed),
            Outcome::Info | Outcome::Open => last.max(add.invoked),
            Outcome::Fail => last,
        });
        for read in marked.iter().map(|place| self.history.view(*place as usize)) {
            if read.invoked() < last_add as usize {
                let line = read.line();
                self.doubt =
                    Some(format!("the final read in line {line} began before the last add"));
            } else if let Some(value) = self.number(read) {
                self.reads.push((read, value));
            }
        }
    }

    fn add(&mut self, add: View<'a>) {
        self.adds += 1;
        let Some(amount) = self.number(add) else {
            self.has_non_integer_add = true;
            return;
        };
        match add.outcome() {
            Outcome::Ok => self.certain += amount,
            _ => self.uncertain.push((add, amount)),
        }
    }

    /// Returns the amount of an addition or the value of a read. A counter that is not there reads
    /// as zero. Records a doubt if the value is not an integer.
    fn number(&mut self, operation: View<'_>) -> Option<i128> {
        let number = match operation.id() {
            ValueId::NIL if operation.f() == "read" => Some(0),
            id => self.history.values().as_integer(id),
        };
        if number.is_none() {
            let line = operation.line();
            self.doubt = Some(format!("the value in line {line} is not an integer"));
        }
        number.map(i128::from)
    }

    /// Reports reads of an impossible sum, or else nodes that disagree.
    fn evaluate(&self, findings: &mut Findings) {
        if self.has_non_integer_add {
            return;
        }
        let (allowed, wrong): (Vec<_>, _) =
            self.reads.iter().partition(|(_, value)| self.sums.contain(*value));
        for (read, value) in &wrong {
            findings.add("wrong sum", || self.wrong(*read, *value));
        }
        let values: BTreeSet<_> = allowed.iter().map(|(_, value)| value).collect();
        if self.must_agree && wrong.is_empty() && values.len() > 1 {
            findings.add("nodes disagree", || self.disagreement(&allowed));
        }
    }

    fn wrong(&self, read: View<'a>, value: i128) -> Violation {
        let reader = reader_in_fingerprint(read);
        let fingerprint =
            fingerprint!("{reader} read {N} in the end, and the sum is {}", self.sums);
        let summary =
            format!("{} read {value} in the end, and the sum is {}", reader_name(read), self.sums);
        let mut steps = vec![
            format!("{} read {value}, {}.", describe_process(read), describe_interval(read)),
            format!(
                "That was its last read, after all changes. {} got ok, with the sum {}.",
                counted(self.adds - self.uncertain.len(), "add"),
                self.certain
            ),
        ];
        steps.push(self.why_late.into());
        if !self.uncertain.is_empty() {
            steps.push(format!("{} more may have taken effect.", self.uncertain.len()));
        }
        violation(read, fingerprint, &summary, steps, self.some_uncertain())
    }

    fn disagreement(&self, reads: &[(View<'a>, i128)]) -> Violation {
        let (first, value) = reads[0];
        let (last, other) =
            reads.iter().rfind(|(_, other)| *other != value).expect("two values are different");
        let fingerprint = fingerprint!(
            "nodes disagree in the end: {} read {N}, and {} read {N}",
            reader_in_fingerprint(first),
            reader_in_fingerprint(*last)
        );
        let summary = format!(
            "nodes disagree in the end: {} read {value}, and {} read {other}",
            reader_name(first),
            reader_name(*last)
        );
        let step = format!(
            "The outcome of {} is unknown. So the sum may be {}, but it must be the same everywhere.",
            counted(self.uncertain.len(), "add"),
            self.sums
        );
        let shown = self.some_uncertain().into_iter().chain([first]).collect();
        violation(*last, fingerprint, &summary, vec![step, self.why_late.into()], shown)
    }

    fn some_uncertain(&self) -> Vec<View<'a>> {
        self.uncertain.iter().take(LISTED_ADDS_MAX).map(|(add, _)| *add).collect()
    }
}

/// The sums that are possible, as disjoint ranges in ascending order.
#[derive(Debug, Default, PartialEq)]
pub struct PossibleSums(Vec<(i128, i128)>);

impl PossibleSums {
    /// Returns the sums of a certain one and any of these amounts.
    pub fn new(certain: i128, amounts: impl Iterator<Item = i128>) -> Self {
        let mut ranges = vec![(certain, certain)];
        // Small amounts close the gaps first, which keeps the ranges few.
        let mut amounts: Vec<_> = amounts.filter(|amount| *amount != 0).collect();
        amounts.sort_unstable_by_key(|amount| (amount.abs(), *amount));
        for amount in amounts {
            // Each sum so far is possible with this amount and without it.
            let with = ranges.iter().map(|(low, high)| (low + amount, high + amount));
            let mut all: Vec<_> = ranges.iter().copied().chain(with).collect();
            all.sort(); // Two ascending lists, which takes linear time.
            ranges = joined(&all);
            if ranges.len() > RANGES_MAX {
                let (lowest, _) = ranges[0];
                let (_, highest) = ranges[ranges.len() - 1];
                ranges = vec![(lowest, highest)];
            }
        }
        Self(ranges)
    }

    /// Whether a sum is possible.
    pub fn contain(&self, sum: i128) -> bool {
        self.0.iter().any(|(low, high)| (low..=high).contains(&&sum))
    }
}

/// Joins ranges that touch.
fn joined(ranges: &[(i128, i128)]) -> Vec<(i128, i128)> {
    let mut joined: Vec<(i128, i128)> = Vec::new();
    for (low, high) in ranges {
        match joined.last_mut() {
            Some((_, end)) if *low <= *end + 1 => *end = (*end).max(*high),
            _ => joined.push((*low, *high)),
        }
    }
    joined
}

/// `exactly 7`, `3 to 7`, `3 or 7`.
impl std::fmt::Display for PossibleSums {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let range = |(low, high): &(i128, i128)| {
            if low == high { low.to_string() } else { format!("{low} to {high}") }
        };
        match self.0.as_slice() {
            [(low, high)] if low == high => write!(f, "exactly {low}"),
            [a, b, c, .., last] if self.0.len() > 4 => {
                write!(f, "{}, {}, {}, … or {}", range(a), range(b), range(c), range(last))
            }
            ranges => f.write_str(&ranges.iter().map(range).collect::<Vec<_>>().join(" or ")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_of_the_uncertain_amounts_may_count() {
        let sums = |amounts: &[i128]| PossibleSums::new(10, amounts.iter().copied());
        assert_eq!(sums(&[]).to_string(), "exactly 10");
        assert_eq!(sums(&[3, -1]).to_string(), "9 to 10 or 12 to 13");
        assert!(sums(&[5, 5]).contain(20) && !sums(&[5, 5]).contain(17));
        // Too many to distinguish: nothing between the ends is excluded.
        let powers: Vec<_> = (1..20).map(|power| 3_i128.pow(power)).collect();
        assert!(sums(&powers).contain(11) && !sums(&powers).contain(9));
    }
}
