//! The mutants of `notices` get the verdict of the oracle or *unknown*, so that its scores count
//! real violations, and all of them.

use std::collections::BTreeMap;

use checker::history::Outcome;
use checker::mutation::edits::{Edit, mutants};
use checker::{History, Verdict};

use crate::case::Case;
use crate::random::Random;
use crate::subject::{File, Subject, cases, describe, json_lines};

/// How many mutants of each kind are made of one history.
const MUTANTS: usize = 2;

pub(crate) fn check(subject: &dyn Subject) {
    let file = File::new();
    let mut totals: BTreeMap<&str, Counts> = BTreeMap::new();
    for seed in 0..cases(500).div_ceil(10) {
        let mut reference = subject.generate(&mut Random::new(seed));
        reference.ops.sort_by_key(|op| op.start);
        std::fs::write(file.path(), json_lines(&reference)).unwrap();
        let history = History::read(file.path()).unwrap();
        for (kind, edits) in mutants(&history, subject.model(), MUTANTS) {
            let mutant = edited(&reference, edits);
            let shown = || format!("{kind} of {}", describe(subject, seed, &mutant));
            assert!(mutant != reference, "nothing changed: {}", shown());
            let Some(is_valid) = subject.is_valid(&mutant) else { continue };
            let report = file.check(subject, &mutant);
            let verdict = report.as_ref().map_or(Verdict::Unknown, |report| report.verdict);
            let wrong = if is_valid { Verdict::Invalid } else { Verdict::Valid };
            assert!(verdict != wrong, "the oracle disagrees: {report:?}\n{}", shown());
            totals.entry(kind).or_default().add(is_valid, verdict);
        }
    }
    for (kind, Counts { all, invalid, detected }) in totals {
        println!(
            "| {} | {kind} | {all} mutants, {invalid} invalid, {detected} detected |",
            subject.name()
        );
        // A check that is always unknown must not pass.
        assert!(2 * detected + 5 >= invalid, "{}: {kind} is too often unknown", subject.name());
    }
}

/// The mutants of one kind.
#[derive(Default)]
struct Counts {
    all: u64,
    invalid: u64,
    detected: u64,
}

impl Counts {
    fn add(&mut self, is_valid: bool, verdict: Verdict) {
        self.all += 1;
        self.invalid += u64::from(!is_valid);
        self.detected += u64::from(verdict == Verdict::Invalid);
    }
}

/// Applies edits to a case whose operations are in the order of their invocations.
fn edited(reference: &Case, edits: Vec<Edit>) -> Case {
    let mut case = reference.clone();
    for Edit { operation, response, .. } in edits {
        let op = &mut case.ops[operation];
        (op.outcome, op.response, op.error) = match response {
            Some(response) => (Outcome::Ok, response, None),
            None => (Outcome::Fail, op.argument.clone(), Some("mismatch".into())),
        };
    }
    case
}
