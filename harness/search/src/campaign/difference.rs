//! Compares the campaigns of two versions of a system, run by run.
//!
//! Runs of the same workload, seed and settings form a pair, whatever their program or version. For
//! each metric we look at the ratio of new to old in every pair, and at the interval that contains
//! the median ratio with 95 % confidence. The interval follows from the order of the ratios alone,
//! so it holds whatever their distribution is.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use anyhow::ensure;
use checker::verdict::ExitCode;
use serde::Serialize;

use super::record::{Record, RunOutcome};
use super::results::Results;
use crate::known::stands_for;

/// The chance that the interval misses the median.
const MISS_CHANCE: f64 = 0.05;
/// The metric of which more is better.
const OPERATIONS: &str = "succeeded_operations";
/// The keys of a workload that choose a version.
const VERSION_KEYS: [&str; 2] = ["system.version", "system.versions"];

/// What changed from one version to the next.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Difference {
    /// The number of runs that passed in both campaigns.
    pub pairs: usize,
    /// The number of runs that only the new version failed to carry out.
    pub failed_to_run: usize,
    /// Violations that only the new version has, with the number of runs.
    pub new: BTreeMap<String, usize>,
    /// Violations that only the old version has.
    pub gone: BTreeMap<String, usize>,
    /// The change of each metric.
    pub effects: Vec<Effect>,
}

/// The change of one metric.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Effect {
    #[serde(rename = "figure")]
    pub metric: String,
    /// The number of pairs that have the metric.
    pub pairs: usize,
    /// The median of new to old. More than 1 is worse.
    pub ratio: f64,
    /// Where the true median lies with 95 % confidence. None if the pairs are too few.
    pub interval: Option<[f64; 2]>,
    pub change: Change,
}

/// Whether a metric got worse.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Change {
    /// By more than the tolerance.
    Worse,
    /// By no more than the tolerance, if at all.
    Tolerated,
    /// The runs are too few to decide.
    Unclear,
}

impl Difference {
    /// Compares two campaigns. A metric may get worse by the fraction `tolerance`. Fails if they
    /// have no run in common, because more seeds would not help then.
    pub fn between(base: &Results, new: &Results, tolerance: f64) -> anyhow::Result<Self> {
        let mut pairs = pairs(base, new);
        ensure!(
            !pairs.is_empty(),
            "no runs pair: the old campaign has {}, and the new one {}. Run both with the same \
             workload paths, seeds and `--set`, and with one `--node-bin` or `system.version` each",
            example(base),
            example(new)
        );
        let new_failures = pairs.iter().filter(|(_, new)| new.outcome == RunOutcome::Failed);
        let failed_to_run =
            new_failures.filter(|(old, _)| old.outcome != RunOutcome::Failed).count();
        pairs.retain(|(old, new)| [old.outcome, new.outcome] == [RunOutcome::Valid; 2]);
        let before = violations(base);
        let after = violations(new);
        Ok(Self {
            pairs: pairs.len(),
            failed_to_run,
            new: missing_in(&after, &before),
            gone: missing_in(&before, &after),
            effects: effects(&pairs, tolerance),
        })
    }

    /// Returns the verdict of the gate.
    pub fn exit_code(&self) -> ExitCode {
        let has = |change| self.effects.iter().any(|effect| effect.change == change);
        if !self.new.is_empty() || has(Change::Worse) {
            ExitCode::Violation
        } else if self.pairs == 0 || self.failed_to_run > 0 || has(Change::Unclear) {
            ExitCode::Undecided
        } else {
            ExitCode::Valid
        }
    }
}

/// What two runs must have in common to be compared: workload, guarantee, seed and settings.
type Input<'a> = (&'a Path, Option<&'a str>, u64, BTreeSet<&'a str>);

/// A fingerprint with the guarantee that has it. In another guarantee, it is another failure.
type Violation<'a> = (&'a str, Option<&'a str>);

/// Returns each old run with the new one of the same input.
fn pairs<'a>(base: &'a Results, new: &'a Results) -> Vec<(&'a Record, &'a Record)> {
    let old_runs = by_input(base);
    let mut pairs = Vec::new();
    for (input, new_runs) in by_input(new) {
        let Some(old_runs) = old_runs.get(&input) else { continue };
        if let ([old], [new]) = (&old_runs[..], &new_runs[..]) {
            pairs.push((*old, *new));
            continue;
        }
        // A campaign tries several programs or versions, so only their names say which correspond.
        for new in new_runs {
            pairs.extend(old_runs.iter().rfind(|old| names_same(old, new)).map(|old| (*old, new)));
        }
    }
    pairs
}

fn by_input(results: &Results) -> BTreeMap<Input<'_>, Vec<&Record>> {
    let mut runs = BTreeMap::<_, Vec<_>>::new();
    for record in results.runs() {
        let plan = &record.plan;
        let settings = plan.variant.settings.iter().map(String::as_str);
        let settings = settings.filter(|setting| !chooses_version(setting)).collect();
        let input =
            (plan.workload.as_path(), plan.variant.guarantee.as_deref(), plan.seed, settings);
        runs.entry(input).or_default().push(record);
    }
    runs
}

fn chooses_version(setting: &str) -> bool {
    let mut rests = VERSION_KEYS.iter().filter_map(|key| setting.strip_prefix(key));
    rests.any(|rest| rest.starts_with(['=', '.']))
}

fn names_same(old: &Record, new: &Record) -> bool {
    let old = &old.plan.variant;
    let new = &new.plan.variant;
    (&old.program, &old.settings, &old.plant) == (&new.program, &new.settings, &new.plant)
}

/// Describes the first run of a campaign.
fn example(results: &Results) -> String {
    match results.runs().first() {
        Some(record) => format!("`{}`", record.plan.command()),
        None => "no run".into(),
    }
}

/// Counts the runs of each violation.
fn violations(results: &Results) -> BTreeMap<Violation<'_>, usize> {
    let mut counts = BTreeMap::new();
    for record in results.runs() {
        let guarantee = record.plan.variant.guarantee.as_deref();
        for fingerprint in &record.violations {
            *counts.entry((fingerprint.as_str(), guarantee)).or_default() += 1;
        }
    }
    counts
}

/// Names the violations that `others` lacks, even with more or less of their signature.
fn missing_in(
    all: &BTreeMap<Violation<'_>, usize>,
    others: &BTreeMap<Violation<'_>, usize>,
) -> BTreeMap<String, usize> {
    let mut missing = BTreeMap::new();
    for (&(one, guarantee), runs) in all {
        let mut alike = others.keys().filter(|(_, its_guarantee)| *its_guarantee == guarantee);
        if !alike.any(|(other, _)| stands_for(one, other) || stands_for(other, one)) {
            let name = guarantee.map_or_else(|| one.into(), |it| format!("{one}, in {it}"));
            missing.insert(name, *runs);
        }
    }
    missing
}

/// Computes the change of each metric over all pairs of an old and a new run.
fn effects(pairs: &[(&Record, &Record)], tolerance: f64) -> Vec<Effect> {
    let names: BTreeSet<_> = pairs.iter().flat_map(|(old, _)| old.metrics.keys()).collect();
    let effect = |name: &String| {
        let ratio = |(old, new): &(&Record, &Record)| {
            let old = *old.metrics.get(name)?;
            let new = *new.metrics.get(name)?;
            let ratio = new.max(1) as f64 / old.max(1) as f64;
            Some(if name == OPERATIONS { 1.0 / ratio } else { ratio })
        };
        let mut ratios: Vec<f64> = pairs.iter().filter_map(ratio).collect();
        ratios.sort_by(f64::total_cmp);

        let interval = median_interval(&ratios);
        let limit = 1.0 + tolerance;
        let change = match interval {
            Some([low, _]) if low > limit => Change::Worse,
            Some([_, high]) if high <= limit => Change::Tolerated,
            _ => Change::Unclear,
        };
        let median = ratios.get(ratios.len() / 2).copied()?;
        Some(Effect { metric: name.clone(), pairs: ratios.len(), ratio: median, interval, change })
    };
    names.into_iter().filter_map(effect).collect()
}

/// Returns the interval that contains the median with 95 % confidence, from sorted values.
///
/// Each value lies below the median with a chance of one half. So the k-th value from either end is
/// a limit that fails with the chance of fewer than k heads in as many throws of a coin.
fn median_interval(sorted: &[f64]) -> Option<[f64; 2]> {
    let count = sorted.len();
    // The binomial probabilities are kept as logarithms, because 2^-count can underflow.
    let mut log_probability = -(count as f64) * std::f64::consts::LN_2;
    let mut tail_probability = 0.0;
    let mut outside = 0;
    for heads in 0..count {
        tail_probability += f64::exp(log_probability);
        if tail_probability > MISS_CHANCE / 2.0 {
            break;
        }
        outside = heads + 1;
        log_probability += ((count - heads) as f64 / (heads + 1) as f64).ln();
    }
    if outside == 0 {
        return None;
    }
    Some([sorted[outside - 1], sorted[count - outside]])
}

#[cfg(test)]
mod tests {
    use super::super::examples::{record, results};
    use super::*;

    /// A campaign whose longest gaps are these.
    fn campaign(gaps: &[u64]) -> Results {
        results(gaps.iter().zip(1..).map(|(gap, seed)| Record {
            metrics: BTreeMap::from([("longest_gap_ns".to_string(), *gap)]),
            ..record(seed, RunOutcome::Valid, &[])
        }))
    }

    #[test]
    fn interval_of_the_median_is_that_of_the_tables() {
        let values = |count: u32| (1..=count).map(f64::from).collect::<Vec<_>>();
        assert_eq!(median_interval(&values(5)), None, "1/16 is more than 5 %");
        assert_eq!(median_interval(&values(6)), Some([1.0, 6.0]));
        assert_eq!(median_interval(&values(20)), Some([6.0, 15.0]));
        assert_eq!(median_interval(&values(100)), Some([40.0, 61.0]));
        assert!(median_interval(&values(5_000)).is_some());
    }

    #[test]
    fn loss_beyond_the_tolerance_is_distinguished_from_noise_and_from_too_few_runs() {
        let base = [100, 110, 90, 105, 95, 100, 102, 98, 101, 99];
        let change = |factor: u64, count: usize| {
            let new = base.map(|gap| gap * factor / 100);
            let difference =
                Difference::between(&campaign(&base[..count]), &campaign(&new[..count]), 0.25)
                    .unwrap();
            (difference.effects[0].change, difference.exit_code())
        };
        assert_eq!(change(100, 10), (Change::Tolerated, ExitCode::Valid));
        assert_eq!(change(120, 10), (Change::Tolerated, ExitCode::Valid));
        assert_eq!(change(150, 10), (Change::Worse, ExitCode::Violation));
        assert_eq!(change(150, 4), (Change::Unclear, ExitCode::Undecided));
    }

    #[test]
    fn version_that_fails_to_run_with_one_input_does_not_pass() {
        let with_last = |last| {
            let outcomes = [RunOutcome::Valid; 9].into_iter().chain([last]);
            results(outcomes.zip(1..).map(|(outcome, seed)| record(seed, outcome, &[])))
        };
        let old = with_last(RunOutcome::Valid);
        let found = Difference::between(&old, &with_last(RunOutcome::Failed), 0.25).unwrap();
        assert_eq!((found.failed_to_run, found.exit_code()), (1, ExitCode::Undecided));
        assert_eq!(Difference::between(&old, &old, 0.25).unwrap().exit_code(), ExitCode::Valid);
    }

    /// A campaign with a run for each of these lists of settings.
    fn with_settings(seed: u64, sets: &[&str]) -> Results {
        results(sets.iter().map(|set| {
            let mut run = record(seed, RunOutcome::Valid, &[]);
            run.plan.variant.settings = set.split_whitespace().map(String::from).collect();
            run
        }))
    }

    #[test]
    fn runs_pair_across_versions_but_not_across_other_settings_or_seeds() {
        let one = "system.version=1";
        let two = "system.version=2";
        let three = "system.version=3";
        for (old, new, expected) in [
            (&[one][..], &[two][..], Some(1)),
            (&[""], &[two], Some(1)),
            (&["system.version=1 duration=1s"], &["duration=1s system.versions.n1=2"], Some(1)),
            (&[one, two], &[one, two], Some(2)),
            (&[one, two], &[three], None),
            (&["duration=1s"], &["duration=2s"], None),
            (&[], &[one], None),
        ] {
            let found = Difference::between(&with_settings(1, old), &with_settings(1, new), 0.25);
            assert_eq!(found.ok().map(|it| it.pairs), expected, "{old:?} and {new:?}");
        }
        let error = Difference::between(&with_settings(1, &[one]), &with_settings(2, &[one]), 0.25);
        assert!(error.unwrap_err().to_string().contains("--seed=2"));
    }

    #[test]
    fn violation_is_new_in_a_guarantee_that_did_not_have_it() {
        let gate = |failing: &[&str]| {
            results(["crash", "power"].map(|name| {
                let mut run = record(1, RunOutcome::Valid, &[]);
                if failing.contains(&name) {
                    run = record(1, RunOutcome::Violation, &["stale read"]);
                }
                run.plan.variant.guarantee = Some(name.into());
                run
            }))
        };
        let found = Difference::between(&gate(&["power"]), &gate(&["power", "crash"]), 0.25);
        assert_eq!(found.unwrap().new, [("stale read, in crash".into(), 1)].into());
    }

    #[test]
    fn new_violation_fails_the_gate_and_an_old_one_does_not() {
        let with = |violation: &str| results([record(1, RunOutcome::Violation, &[violation])]);
        let gate = |new| Difference::between(&with("bank: total"), &with(new), 0.25).unwrap();
        assert_eq!(gate("bank: total").new.len(), 0);
        let changed = gate("linearizable: stale read");
        assert_eq!((changed.new.len(), changed.gone.len()), (1, 1));
        assert_eq!(changed.exit_code(), ExitCode::Violation);
        assert_eq!(gate("bank: total").exit_code(), ExitCode::Undecided, "no pair passed");
        let exit = "nodes-alive: … terminated unexpectedly";
        let [segv, abort] = ["SIGSEGV", "SIGABRT"].map(|signal| format!("{exit} with {signal}"));
        let new = |old: &str, new: &str| {
            Difference::between(&with(old), &with(new), 0.25).unwrap().new.len()
        };
        assert_eq!([new(exit, &segv), new(&abort, &segv)], [0, 1]);
        assert_eq!(new("node-logs: `BUG`", "node-logs: `BUG` and reports KeyError"), 1);
    }
}
