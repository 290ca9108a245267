//! The operations that a violation lists are invalid by themselves, and the one that it accuses is
//! at fault.

use std::collections::BTreeMap;

use checker::Model;
use checker::history::Outcome;
use checker::report::{OperationReport, Violation};

use crate::case::{Case, Op};
use crate::subject::{File, Sample, Subject, cases, describe, samples};

/// The process of the operations that stand for initial values.
const INITIAL_PROCESS: u64 = u32::MAX as u64;

pub(crate) fn check(subject: &dyn Subject) {
    let file = File::new();
    let mut explained = 0;
    // For each kind of error, its number and the shortest example.
    let mut mistakes: BTreeMap<&str, (u64, String)> = BTreeMap::new();
    for Sample { seed, reference, mutant } in samples(subject, cases(120)) {
        let Some((case, false)) = &mutant else { continue };
        let Ok(report) = file.check(subject, case) else { continue };
        let violations = report.violations.iter().filter(|found| !found.operations.is_empty());
        let explanations = Explanations { subject, case, violations: violations.collect() };
        explained += u64::from(!explanations.violations.is_empty());
        let changed = changed_response(&reference, case);
        if let Err(mistake) = explanations.verify(changed) {
            let found = report.violations.iter().map(brief);
            let shown = describe(subject, seed, case);
            let changed =
                changed.map(|op| format!("changed: process {} at {}\n", op.process, op.start));
            let example = found.chain(changed).chain([shown]).collect::<String>();
            let (count, shortest) = mistakes.entry(mistake).or_insert_with(|| (0, example.clone()));
            *count += 1;
            *shortest = std::cmp::min_by_key(shortest.clone(), example, String::len);
        }
    }
    let wrong: u64 = mistakes.values().map(|(count, _)| count).sum();
    println!("| {} | explanations {explained}, wrong {wrong} |", subject.name());
    let shown = |(mistake, (count, example))| format!("{count} times {mistake}:\n{example}");
    assert!(wrong == 0, "{}", mistakes.into_iter().map(shown).collect::<String>());
}

/// The violations of an invalid history that list operations.
struct Explanations<'a> {
    subject: &'a dyn Subject,
    case: &'a Case,
    violations: Vec<&'a Violation>,
}

impl<'a> Explanations<'a> {
    /// `changed` is the one operation whose response differs from a valid history.
    fn verify(&self, changed: Option<&Op>) -> Result<(), &'static str> {
        for violation in &self.violations {
            let is_known = |report: &OperationReport| {
                report.process == INITIAL_PROCESS || self.case.ops.iter().any(|op| is(op, report))
            };
            require(violation.operations.iter().all(is_known), "an unknown operation is listed")?;
            let is_valid = self.subject.is_valid(&self.excerpt(violation));
            require(is_valid != Some(true), "the listed operations are valid by themselves")?;
        }
        // Without an order of messages, nothing shows which response should have had a lost one.
        let is_unordered = matches!(self.subject.model(), Model::Delivery | Model::TotalQueue);
        let takes = |op: &Op| ["receive", "dequeue", "drain"].contains(&op.f.as_str());
        let changed = changed.filter(|op| !(is_unordered && takes(op)));
        let Some(changed) = changed.filter(|_| !self.violations.is_empty()) else { return Ok(()) };
        let lists_it = |violation: &&Violation| self.listed(violation).contains(&changed);
        require(self.violations.iter().any(lists_it), "the changed operation is not listed")?;
        let is_right = |violation: &&Violation| self.accuses_rightly(violation, changed);
        require(self.violations.iter().any(is_right), "a correct operation is accused")
    }

    fn listed(&self, violation: &Violation) -> Vec<&'a Op> {
        let is_listed = |op: &&Op| violation.operations.iter().any(|report| is(op, report));
        self.case.ops.iter().filter(is_listed).collect()
    }

    fn excerpt(&self, violation: &Violation) -> Case {
        let listed = self.listed(violation);
        let mut excerpt = self.case.clone();
        excerpt.ops.retain(|op| listed.contains(&op) || self.subject.is_context(op, &listed));
        excerpt
    }

    /// Returns the listed operations of the processes that the summary names: those that end at the
    /// time of the violation, if any do.
    fn accused(&self, violation: &Violation) -> Vec<&'a Op> {
        let numbers = violation.summary.split("process ").skip(1);
        let number = |rest: &str| rest.split(|c: char| !c.is_ascii_digit()).next()?.parse().ok();
        let processes: Vec<u64> = numbers.filter_map(number).collect();
        let mut named = self.listed(violation);
        named.retain(|op| processes.contains(&op.process));
        if named.iter().any(|op| Some(op.end) == violation.time) {
            named.retain(|op| Some(op.end) == violation.time);
        }
        named
    }

    /// A summary that names no process accuses none.
    fn accuses_rightly(&self, violation: &Violation, changed: &Op) -> bool {
        // If the changed read saw an open write early, it cannot be distinguished from a correct
        // read that several stale ones follow. That is far more common, so the first of those is
        // accused.
        let is_open = |op: &Op| {
            op != changed
                && op.start < changed.end
                && (op.is_indeterminate() || changed.end < op.end)
        };
        let may_be_stale = ["read", "get"].contains(&changed.f.as_str())
            && !violation.summary.contains("impossible result")
            && (self.case.ops.iter().any(is_open) || violation.summary.contains("monotonic reads"));
        let is_at_fault = |op: &&Op| {
            *op == changed || self.can_be_corrected(op) || may_be_stale && changed.precedes(op)
        };
        let accused = self.accused(violation);
        accused.is_empty() || accused.iter().any(is_at_fault)
    }

    /// Whether the history is valid without an operation, or with another outcome of it.
    fn can_be_corrected(&self, op: &Op) -> bool {
        let unused = self.case.ops.iter().map(|op| op.process + 1).max().unwrap_or(0);
        let ending =
            |outcome, process| Op { outcome, process, response: op.argument.clone(), ..op.clone() };
        let corrections =
            [None, Some(ending(Outcome::Info, unused)), Some(ending(Outcome::Fail, op.process))];
        corrections.into_iter().any(|correction| {
            let correct = |old: &Op| if old == op { correction.clone() } else { Some(old.clone()) };
            let ops = self.case.ops.iter().filter_map(correct).collect();
            self.subject.is_valid(&Case { ops, ..self.case.clone() }) == Some(true)
        })
    }
}

/// Returns the operation of a mutant that got another response, if nothing else changed.
fn changed_response<'a>(reference: &Case, mutant: &'a Case) -> Option<&'a Op> {
    let (old, new) = reference.ops.iter().zip(&mutant.ops).find(|(old, new)| old != new)?;
    let mut restored = mutant.clone();
    restored.ops.iter_mut().find(|op| *op == new)?.response = old.response.clone();
    (new.is_ok() && restored == *reference).then_some(new)
}

fn is(op: &Op, report: &OperationReport) -> bool {
    (op.process, op.start) == (report.process, report.invoked)
}

fn require(condition: bool, mistake: &'static str) -> Result<(), &'static str> {
    if condition { Ok(()) } else { Err(mistake) }
}

fn brief(violation: &Violation) -> String {
    let line = |op: &OperationReport| {
        format!("  process {} at {}: {}\n", op.process, op.invoked, op.operation)
    };
    format!("{}\n{}", violation.summary, violation.operations.iter().map(line).collect::<String>())
}
