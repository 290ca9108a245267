//! Adds to the explanation of a lost write which faults were active when it was written.

use checker_base::history::Access;
use checker_base::report::OperationReport;
use checker_base::text::seconds;
use checker_base::verdict::FaultReport;

use super::judgement::Judgement;

/// Fingerprints with one of these words are about a write that a later operation did not see.
const LOSSES: [&str; 3] = ["lost", "stale", "missing"];
/// The most faults that are named for one write.
const FAULTS_MAX: usize = 3;

/// Extends the explanations of a run with faults.
pub(super) fn explain(verdict: &mut Judgement) {
    let violations = verdict.checks.iter_mut().flat_map(|check| &mut check.violations);
    for violation in violations {
        if !LOSSES.iter().any(|word| violation.fingerprint.as_str().contains(word)) {
            continue;
        }
        // A stale read also shows the older write whose value it returned.
        let write = violation.operations.iter().rfind(|operation| is_acknowledged_write(operation));
        violation.explanation.extend(write.and_then(|write| describe(write, &verdict.faults)));
    }
}

fn is_acknowledged_write(operation: &OperationReport) -> bool {
    let name = operation.operation.split(' ').next().unwrap_or_default();
    operation.outcome == "ok" && Access::of(name).is_write()
}

/// Names the faults that overlap a write, or else the first one after it.
fn describe(write: &OperationReport, faults: &[FaultReport]) -> Option<String> {
    let completed = write.completed?;
    let name = &write.operation;
    let mut active = Vec::new();
    let mut later = Vec::new();
    for fault in faults {
        let Some(began) = fault.began else { continue };
        if began > completed {
            later.push((began, fault));
        } else if fault.ended.is_none_or(|ended| ended >= write.invoked) {
            active.push(label(fault, began));
        }
    }

    if active.is_empty() {
        let (began, fault) = later.into_iter().min_by_key(|(began, _)| *began)?;
        let next = label(fault, began);
        return Some(format!("No fault was active during {name}. The next one was {next}."));
    }

    let named = &active[..active.len().min(FAULTS_MAX)];
    let more = match active.len() - named.len() {
        0 => String::new(),
        more => format!(" and {more} more"),
    };
    let faults = if active.len() == 1 { "fault" } else { "faults" };
    Some(format!("Active during {name}: {faults} {}{more}.", named.join(", ")))
}

fn label(fault: &FaultReport, began: u64) -> String {
    format!("{} ({}, from {})", fault.id, fault.action, seconds(began))
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn faults_during_a_write_are_named_or_else_the_next_one() {
        let second = 1_000_000_000_u64;
        let fault = |id: &str, began: u64, ended: u64| {
            json!({ "id": id, "kind": "partition", "action": "isolate n1", "effective": true,
                    "effect": "", "began": began * second, "ended": ended * second })
        };
        let faults: Vec<_> = from_value(json!([fault("f1", 1, 4), fault("f2", 7, 8)])).unwrap();
        let at = |invoked: u64| {
            let write = json!({ "process": 0, "operation": "add 5", "outcome": "ok",
                                "invoked": invoked * second, "completed": invoked * second + 1 });
            let write: OperationReport = from_value(write).unwrap();
            describe(&write, &faults)
        };
        assert_eq!(at(2).unwrap(), "Active during add 5: fault f1 (isolate n1, from 1.000 s).");
        assert!(at(5).unwrap().ends_with("The next one was f2 (isolate n1, from 7.000 s)."));
        assert_eq!(at(9), None);
    }
}
