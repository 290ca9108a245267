//! Whether the results of a campaign are all there, and all of one build.

use std::collections::{BTreeMap, BTreeSet};

use faultline_base::console::counted;

use super::origin::{Origin, listed};
use super::plan::{CampaignPlan, Case};
use super::record::{Record, RunOutcome};
use super::results::Results;
use super::shard::Shard;
use crate::runner::RunPlan;
use crate::upgrade;

/// The most shards that are checked for results. The count in a log is untrusted.
const SHARDS_MAX: u64 = 1 << 20;

/// What the results lack.
#[derive(Debug, Default)]
pub(super) struct Completeness {
    /// The number of planned runs without a result.
    pub(super) missing: u64,
    /// Why they cannot pass, in sentences.
    pub(super) shortfalls: Vec<String>,
    /// What else a reader must know about them.
    pub(super) notes: Vec<String>,
}

impl Completeness {
    /// Examines the results of one shard, or with `None`, those of all shards.
    pub(super) fn of(results: &Results, part: Option<Shard>) -> Self {
        let plans = results.plans();
        let (missing, untested) = missing_runs(results, &plans, part);
        let mut shortfalls = Vec::from_iter(other_builds(results, &plans));
        match part {
            None => shortfalls.extend(missing_shards(results, &plans, missing > 0)),
            Some(_) => {
                let latest = plans.iter().max_by_key(|plan| &plan.origin);
                let is_open = latest.is_some_and(|plan| may_be_cut_short(results, plan));
                if is_open {
                    shortfalls.push("The campaign has not ended.".into());
                }
            }
        }

        let list = listed(untested.iter().map(|title| format!("no run of {title} finished")));
        if !list.is_empty() {
            shortfalls.push(format!("Within --time, {list}."));
        }
        Self { missing, shortfalls, notes: notes(results, &plans) }
    }
}

/// Counts the planned runs without a result. A campaign with a time limit requires only one run of
/// each workload, so this also returns the titles of its workloads that had none.
fn missing_runs(
    results: &Results,
    plans: &[&CampaignPlan],
    part: Option<Shard>,
) -> (u64, BTreeSet<String>) {
    // Only one build counts, so cases are compared without it. Shards of an unknown build can then
    // complete those of this one.
    let case_of = |run: &RunPlan| Case::of(run).without_build();
    let excluded = results.excluded();
    let counts = |run: &RunPlan| !excluded.contains(&Case::of(run));
    let mut seeds: BTreeMap<Case, BTreeSet<u64>> = BTreeMap::new();
    for record in results.runs() {
        seeds.entry(case_of(&record.plan)).or_default().insert(record.plan.seed);
    }

    let mut missing = BTreeSet::new();
    let mut untested = BTreeMap::new();
    for plan in plans {
        if plan.is_timed() {
            let first = plan.first_runs(part).filter(counts);
            let first = first.filter(|run| !seeds.contains_key(&case_of(run)));
            untested.extend(first.map(|run| (case_of(&run), run.title())));
        } else {
            let runs = plan.runs_of(part).filter(counts).map(|run| (case_of(&run), run.seed));
            let has_result =
                |(case, seed): &(Case, u64)| seeds.get(case).is_some_and(|it| it.contains(seed));
            missing.extend(runs.filter(|run| !has_result(run)));
        }
    }

    let counted_already = BTreeSet::from_iter(missing.iter().map(|(case, _)| case));
    let more = untested.keys().filter(|case| !counted_already.contains(case)).count();
    ((missing.len() + more) as u64, untested.into_values().collect())
}

/// Names the shards without results, and those that were killed. A campaign with a last seed
/// lacks a shard only if it lacks runs: a shard may have had none.
fn missing_shards(results: &Results, plans: &[&CampaignPlan], lacks_runs: bool) -> Vec<String> {
    // Collect the shards that each campaign has, and the latest plan of each shard.
    let mut campaigns = BTreeMap::<_, BTreeSet<u64>>::new();
    let mut latest = BTreeMap::new();
    let mut plans = Vec::from(plans);
    plans.sort_by_key(|plan| &plan.origin);
    for plan in plans {
        let Some(Origin { shard, .. }) = plan.origin else { continue };
        latest.insert((&plan.cases, shard), plan);
        if plan.is_timed() || lacks_runs {
            let campaign = (&plan.cases, plan.first_seed, plan.last_seed, shard.count);
            campaigns.entry(campaign).or_default().insert(shard.index);
        }
    }

    let mut shortfalls = BTreeSet::new();
    let is_only_campaign = campaigns.len() == 1;
    for ((cases, first_seed, _, count), present) in campaigns {
        // The count is untrusted.
        let absent = (0..count.min(SHARDS_MAX)).filter(|index| !present.contains(index));
        let which = if is_only_campaign {
            String::new()
        } else {
            format!(" of {} from seed {first_seed}", listed(cases.iter().map(Case::title)))
        };
        let absent = list_shards(absent.map(|index| Shard { index, count }));
        shortfalls.extend(absent.map(|shards| format!("No results of shard {shards}{which}.")));
    }

    let open = latest.into_iter().filter(|(_, plan)| may_be_cut_short(results, plan));
    let open = list_shards(open.map(|((_, shard), _)| shard));
    shortfalls.extend(open.map(|shards| format!("Stopped before its --time: shard {shards}.")));
    shortfalls.into_iter().collect()
}

/// Lists shards in words. None if there are none.
fn list_shards(shards: impl Iterator<Item = Shard>) -> Option<String> {
    let list = listed(shards.map(|it| it.to_string()));
    if list.is_empty() { None } else { Some(list) }
}

/// Whether a campaign with a time limit lacks its end line. Only that shows that it was killed or
/// interrupted, because it has no planned runs that could be missing.
fn may_be_cut_short(results: &Results, plan: &CampaignPlan) -> bool {
    plan.is_timed() && plan.origin.as_ref().is_some_and(|origin| !results.ended.contains(origin))
}

/// Describes the results of outdated builds, if there are any. A merge of several builds never
/// passes, because the user may have meant any of them.
fn other_builds(results: &Results, plans: &[&CampaignPlan]) -> Option<String> {
    let outdated = results.outdated();
    if outdated.is_empty() {
        return None;
    }

    let is_outdated = |plan: &&CampaignPlan| plan.cases.iter().any(|it| outdated.contains(it));
    let others = results.plans.iter().filter(is_outdated).filter_map(|plan| plan.origin.as_ref());
    let latest = plans.iter().filter_map(|plan| plan.origin.as_ref()).max();
    let build = others.clone().max().zip(latest).map(|(other, latest)| {
        let shards = listed(others.map(|it| format!("shard {} of {}", it.shard, it.date())));
        let difference = Some(other.difference(latest)).filter(|it| !it.is_empty());
        let difference = difference.as_deref().unwrap_or("a workload");
        format!("build {} ({shards}), which differs in {difference}", other.build)
    });
    Some(format!(
        "The shards tested different builds, and only the latest counts. Not counted: {} of {}.",
        describe_runs(&runs_of(results, &outdated)),
        build.as_deref().unwrap_or("an unknown build without a label"),
    ))
}

/// Returns remarks on the results of other or unknown builds.
fn notes(results: &Results, plans: &[&CampaignPlan]) -> Vec<String> {
    let mut notes = Vec::new();
    let open = results.violations_of_unknown_build();
    let mut replaced = runs_of(results, &results.replaced);
    let open_runs = BTreeSet::from_iter(open.iter().map(|record| &record.plan));
    replaced.retain(|record| !open_runs.contains(&record.plan));
    if !replaced.is_empty() {
        let runs = describe_runs(&replaced);
        notes.push(format!("Not counted: {runs} that this directory has of other builds."));
    }
    if !open.is_empty() {
        let runs =
            listed(open_runs.iter().map(|it| format!("{} with seed {}", it.title(), it.seed)));
        notes.push(format!(
            "A violation of an unknown build counts until --resume has repeated its seed, \
             with the same path and --set: {runs}."
        ));
    }
    let undated = Vec::from_iter(plans.iter().filter(|plan| plan.origin.is_none()));
    if !undated.is_empty() {
        notes.push(upgrade::NO_ORIGIN.into());
    }
    if undated.iter().any(|plan| plan.is_timed()) {
        notes.push(upgrade::NO_SHARDS.into());
    }
    notes
}

fn runs_of<'a>(results: &'a Results, cases: &BTreeSet<Case>) -> Vec<&'a Record> {
    results.runs.values().filter(|record| cases.contains(&Case::of(&record.plan))).collect()
}

/// Counts runs: `16 runs (2 with a violation)`.
fn describe_runs(runs: &[&Record]) -> String {
    let all = counted(runs.len(), "run");
    match runs.iter().filter(|record| record.outcome == RunOutcome::Violation).count() {
        0 => all,
        violated => format!("{all} ({violated} with a violation)"),
    }
}

#[cfg(test)]
mod tests {
    use checker::verdict::ExitCode;

    use super::super::Summary;
    use super::super::examples::shard;
    use super::super::results::Line;
    use super::*;
    use crate::known::Known;

    /// Returns the exit code and the explanation of merged shards.
    fn merged(shards: &[&[Line]]) -> (ExitCode, String) {
        let mut results = Results::default();
        shards.concat().into_iter().for_each(|line| _ = results.add(line));
        let summary = Summary::of(&results, &Known::default(), None);
        (summary.exit_code, format!("{}. {}", summary.runs, summary.meaning()))
    }

    #[track_caller]
    fn assert_merged(shards: &[&[Line]], code: ExitCode, words: &str) {
        let found = merged(shards);
        assert!(found.0 == code && found.1.contains(words), "{found:?}");
    }

    #[test]
    fn timed_campaign_passes_only_if_every_shard_has_ended() {
        let [one, two] = ["1/2", "2/2"].map(|it| shard(it, "a", 1, None, &[]));
        assert_merged(&[&one, &two], ExitCode::Valid, "2 passed");
        assert_merged(&[&one], ExitCode::Undecided, "No results of shard 2/2.");
        let killed = &two[..two.len() - 1];
        assert_merged(&[&one, killed], ExitCode::Undecided, "before its --time: shard 2/2.");
        let resumed = shard("2/2", "a", 2, None, &[]);
        assert_merged(&[&one, killed, &resumed], ExitCode::Valid, "2 passed");
    }

    #[test]
    fn earlier_build_of_a_system_does_not_count_for_another_workload_either() {
        let renamed = |line: Line| {
            serde_json::from_str(&serde_json::json!(line).to_string().replace("w.yaml", "v.yaml"))
        };
        let other = |build| {
            Vec::from_iter(shard("1/1", build, 1, Some(1), &[]).into_iter().flat_map(renamed))
        };
        let latest = shard("1/1", "new", 2, Some(1), &[]);
        assert_merged(&[&other("new"), &latest], ExitCode::Valid, "2 passed");
        assert_merged(&[&other("old"), &latest], ExitCode::Undecided, "different builds");
    }

    #[test]
    fn shard_of_an_earlier_build_neither_completes_nor_fails_a_later_one() {
        for last_seed in [None, Some(2)] {
            let stale = shard("2/2", "old", 1, last_seed, &["recovery"]);
            let [one, two] = ["1/2", "2/2"].map(|it| shard(it, "new", 2, last_seed, &[]));
            assert_merged(&[&stale, &one], ExitCode::Undecided, "No results of shard 2/2.");
            let words = "Not counted: 1 run (1 with a violation) of build old";
            assert_merged(&[&one, &two, &stale], ExitCode::Undecided, words);
            assert_eq!(merged(&[&one, &stale]), merged(&[&stale, &one]));
        }
    }
}
