//! Histories of the reference server never fail, and a mutant gets the verdict of the oracle or
//! *unknown*.

use checker::Verdict;

use crate::case::Case;
use crate::subject::{File, Sample, Subject, cases, describe, samples};

/// The largest fraction of invalid histories that may be unknown, in percent.
const UNKNOWN_PERCENT_MAX: u64 = 5;

pub(crate) fn check(subject: &dyn Subject) {
    let file = File::new();
    let mut totals = Totals::default();
    for Sample { seed, reference, mutant } in samples(subject, cases(400)) {
        let shown = |case: &Case| describe(subject, seed, case);
        assert_ne!(subject.is_valid(&reference), Some(false), "oracle: {}", shown(&reference));
        let report = file.check(subject, &reference);
        let report = report.unwrap_or_else(|error| panic!("{error}\n{}", shown(&reference)));
        totals.count(true, report.verdict, || format!("{report:?}\n{}", shown(&reference)));
        if let Some((mutant, is_valid)) = mutant {
            let report = file.check(subject, &mutant);
            let verdict = report.as_ref().map_or(Verdict::Unknown, |report| report.verdict);
            totals.count(is_valid, verdict, || format!("{report:?}\n{}", shown(&mutant)));
        }
    }
    totals.assert(&subject.name());
}

/// The results of one subject.
#[derive(Default)]
struct Totals {
    valid: Counts,
    invalid: Counts,
}

/// The verdicts on the histories that the oracle finds valid, or on the others.
#[derive(Default)]
struct Counts {
    all: u64,
    wrong: u64,
    unknown: u64,
    first_wrong: Option<String>,
    first_unknown: Option<String>,
}

impl Totals {
    fn count(&mut self, is_valid: bool, verdict: Verdict, describe: impl FnOnce() -> String) {
        let counts = if is_valid { &mut self.valid } else { &mut self.invalid };
        counts.all += 1;
        if verdict == Verdict::Unknown {
            counts.unknown += 1;
            counts.first_unknown.get_or_insert_with(describe);
        } else if is_valid != (verdict == Verdict::Valid) {
            counts.wrong += 1;
            counts.first_wrong.get_or_insert_with(describe);
        }
    }

    fn assert(self, name: &str) {
        let Self { valid, invalid } = self;
        println!("| {name} | valid {} | invalid {} |", valid.row(), invalid.row());
        if let Some(case) = valid.first_wrong {
            panic!("false positive: {case}");
        }
        if let Some(case) = invalid.first_wrong {
            panic!("false pass: {case}");
        }
        // A check or an oracle that always says the same must not pass.
        assert!(20 * invalid.all >= valid.all, "{name}: too few mutants are invalid");
        assert!(2 * valid.unknown < valid.all, "{}", valid.first_unknown.unwrap_or_default());
        let is_decided = 100 * invalid.unknown <= UNKNOWN_PERCENT_MAX * invalid.all;
        assert!(is_decided, "too often unknown: {}", invalid.first_unknown.unwrap_or_default());
    }
}

impl Counts {
    fn row(&self) -> String {
        format!("{}, wrong {}, unknown {}", self.all, self.wrong, self.unknown)
    }
}
