//! Results of a campaign for the tests of all crates.

use std::collections::{BTreeMap, BTreeSet};

use super::record::{Record, RunOutcome};
use super::results::{Line, Results};
use crate::runner::{RunPlan, Variant};

/// Two failures of one kind, one of another, and one trial of every other outcome.
pub fn mixed() -> Results {
    let mut failed = record(6, RunOutcome::Failed, &[]);
    failed.reason = Some("exit status: 4: <b>no such program</b>".into());
    results([
        record(1, RunOutcome::Valid, &[]),
        record(2, RunOutcome::Violation, &["linearizable: stale read", "recovery"]),
        record(3, RunOutcome::Violation, &["linearizable: stale read"]),
        record(4, RunOutcome::Violation, &["vote-once: … voted twice"]),
        record(5, RunOutcome::Undecided, &[]),
        failed,
    ])
}

pub(super) fn record(seed: u64, outcome: RunOutcome, violations: &[&str]) -> Record {
    let reason = (outcome == RunOutcome::Undecided).then(|| "host: too slow".to_string());
    Record {
        outcome,
        plan: RunPlan { workload: "w.yaml".into(), seed, variant: Variant::default() },
        took_ms: 3_000,
        violations: violations.iter().map(ToString::to_string).collect(),
        skipped_violations: BTreeSet::new(),
        reason,
        figures: BTreeMap::new(),
        notices: BTreeMap::new(),
        faults: BTreeSet::new(),
        assertions: BTreeMap::new(),
        reached: BTreeSet::new(),
        recording: None,
        warnings: Vec::new(),
        earlier: Vec::new(),
        unknown_check: None,
    }
}

pub(super) fn results(records: impl IntoIterator<Item = Record>) -> Results {
    let mut results = Results::default();
    for record in records {
        results.add(Line::Trial(Box::new(record)));
    }
    results
}
