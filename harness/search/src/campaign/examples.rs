//! Results of a campaign for the tests of all crates.

use std::collections::{BTreeMap, BTreeSet};

use super::record::{TrialOutcome, TrialRecord};
use super::results::{Line, Results};
use super::trial::{TrialPlan, Variant};

/// Two failures of one kind, one of another, and one trial of every other outcome.
pub fn mixed() -> Results {
    let mut failed = record(6, TrialOutcome::Failed, &[]);
    failed.reason = Some("exit status: 4: <b>no such program</b>".into());
    results([
        record(1, TrialOutcome::Valid, &[]),
        record(2, TrialOutcome::Violation, &["linearizable: stale read", "recovery"]),
        record(3, TrialOutcome::Violation, &["linearizable: stale read"]),
        record(4, TrialOutcome::Violation, &["vote-once: … voted twice"]),
        record(5, TrialOutcome::Undecided, &[]),
        failed,
    ])
}

pub(super) fn record(seed: u64, outcome: TrialOutcome, violations: &[&str]) -> TrialRecord {
    let reason = (outcome == TrialOutcome::Undecided).then(|| "host: too slow".to_string());
    TrialRecord {
        outcome,
        plan: TrialPlan { workload: "w.yaml".into(), seed, variant: Variant::default() },
        took_ms: 3_000,
        violations: violations.iter().map(ToString::to_string).collect(),
        skipped_violations: BTreeSet::new(),
        reason,
        figures: BTreeMap::new(),
        notices: BTreeMap::new(),
        faults: BTreeSet::new(),
        reached: BTreeSet::new(),
        recording: None,
    }
}

pub(super) fn results(records: impl IntoIterator<Item = TrialRecord>) -> Results {
    let mut results = Results::default();
    for record in records {
        results.add(Line::Trial(Box::new(record)));
    }
    results
}
