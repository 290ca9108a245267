//! Results of a campaign for the tests of all crates.

use std::collections::{BTreeMap, BTreeSet};

use super::record::{Record, RunOutcome};
use super::results::{Line, Results};
use crate::runner::{RunPlan, Variant};

/// Two failures of one kind, one of another, and one run of every other outcome.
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
    let reason =
        if outcome == RunOutcome::Undecided { Some("host: too slow".to_string()) } else { None };
    Record {
        outcome,
        plan: RunPlan { workload: "w.yaml".into(), seed, variant: Variant::default() },
        took_ms: 3_000,
        violations: violations.iter().map(ToString::to_string).collect(),
        explanations: Default::default(),
        logged_crashes: BTreeSet::new(),
        skipped_violations: BTreeSet::new(),
        unknown_check: reason.as_ref().map(|_| "host".into()),
        reason,
        metrics: BTreeMap::new(),
        mutation_scores: BTreeMap::new(),
        faults: BTreeSet::new(),
        assertions: BTreeMap::new(),
        reached: BTreeSet::new(),
        run_directory: None,
        warnings: Vec::new(),
        earlier: Vec::new(),
        slow_host: false,
        otherwise_unknown: false,
    }
}

pub(super) fn results(records: impl IntoIterator<Item = Record>) -> Results {
    let mut results = Results::default();
    for record in records {
        results.add(Line::Run(Box::new(record)));
    }
    results
}

/// Returns the log of a shard with one run of a build, on a day of January.
#[cfg(test)]
pub(super) fn shard(
    shard: &str,
    system: &str,
    day: u8,
    last_seed: Option<u64>,
    violations: &[&str],
) -> Vec<Line> {
    use super::{CampaignPlan, Case, Inventory, Origin, Shard};

    let shard: Shard = shard.parse().unwrap();
    let build = crate::runner::Build { system: system.into(), label: None };
    let outcome = if violations.is_empty() { RunOutcome::Valid } else { RunOutcome::Violation };
    let mut run = record(shard.index + 1, outcome, violations);
    run.plan.variant.build = Some(build.clone());
    let mut origin = Origin::new(&Inventory::default(), shard, 1, last_seed, None);
    origin.started = format!("2027-01-{day:02}T02:00:00.000Z");
    origin.build = build;
    origin.systems.insert("store".into(), system.into());
    let cases = vec![Case::of(&run.plan)];
    let plan = CampaignPlan { cases, first_seed: 1, last_seed, origin: Some(origin.clone()) };
    vec![Line::Plan(plan.into()), Line::Run(run.into()), Line::Ended(origin.into())]
}
