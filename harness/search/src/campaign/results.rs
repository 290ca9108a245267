//! The results of a campaign, or of a part of it on one machine.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::origin::Origin;
use super::plan::{CampaignPlan, Case};
use super::record::Record;
use crate::runner::RunPlan;

/// A line of `trials.jsonl`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Line {
    Plan(Box<CampaignPlan>),
    #[serde(rename = "trial")]
    Run(Box<Record>),
    /// The plan with this origin has run until its end.
    Ended(Box<Origin>),
    /// The results of these cases no longer count, because the directory now has another build. It
    /// takes the place of earlier such lines, and is never merged.
    Replaced(BTreeSet<Case>),
    /// Why the last command could not start, or not read all shards. The results may then be those
    /// of an earlier night. It takes the place of earlier such lines too.
    Errors(Vec<String>),
}

/// What was planned, and the runs that have ended.
///
/// Results merge in any order and any number of times with the same result. If two machines ran the
/// same run, the worse outcome counts. Of several builds, only the latest does.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Results {
    pub(super) plans: BTreeSet<CampaignPlan>,
    /// The worst record of each run, by the id of its plan.
    pub(super) runs: BTreeMap<String, Record>,
    /// The ids of the runs whose directory was kept.
    pub(super) kept: BTreeSet<String>,
    /// The origins of the plans that have run until their end.
    pub(super) ended: BTreeSet<Origin>,
    /// The cases whose results no longer count ([`Line::Replaced`]).
    pub(super) replaced: BTreeSet<Case>,
    /// The errors of the last command ([`Line::Errors`]).
    pub(super) errors: Vec<String>,
}

impl Results {
    /// Adds a line. Returns false if it says nothing new.
    pub(super) fn add(&mut self, line: Line) -> bool {
        match line {
            Line::Plan(plan) => self.plans.insert(*plan),
            Line::Ended(origin) => self.ended.insert(*origin),
            Line::Replaced(cases) => {
                let is_new = cases != self.replaced;
                self.replaced = cases;
                is_new
            }
            Line::Errors(errors) => {
                let is_new = errors != self.errors;
                self.errors = errors;
                is_new
            }
            Line::Run(record) => {
                let id = record.plan.id();
                let is_new = self.runs.get(&id).is_none_or(|known| known < &*record);
                if is_new {
                    match record.run_directory {
                        Some(_) => self.kept.insert(id.clone()),
                        None => self.kept.remove(&id),
                    };
                    self.runs.insert(id, *record);
                }
                is_new
            }
        }
    }

    /// Returns the results that a merge takes over, as the lines of a log.
    pub(super) fn lines(&self) -> impl Iterator<Item = Line> + '_ {
        let plans = self.plans_without(&self.replaced).into_iter();
        let plans = plans.flat_map(|plan| {
            let end = plan.origin.clone().filter(|origin| self.ended.contains(origin));
            let mut plan = plan.clone();
            plan.cases.retain(|case| !self.replaced.contains(case));
            [Line::Plan(plan.into())].into_iter().chain(end.map(|it| Line::Ended(it.into())))
        });
        let runs = self.runs_without(&self.replaced).into_iter();
        plans.chain(runs.map(|record| Line::Run(record.clone().into())))
    }

    /// Returns the runs that count, in the order of workload and seed.
    pub fn runs(&self) -> Vec<&Record> {
        self.runs_without(&self.excluded())
    }

    /// Returns the runs that the shard of a gate has planned, each with its record if it has ended.
    pub fn of_gate(&self) -> Vec<(RunPlan, Option<&Record>)> {
        let mut runs = Vec::new();
        for plan in self.plans.iter().filter(|plan| plan.last_seed == Some(plan.first_seed)) {
            for run in plan.runs_of(plan.origin.as_ref().map(|origin| origin.shard)) {
                let record = self.runs.get(&run.id());
                runs.push((run, record));
            }
        }
        runs
    }

    /// Returns why the last command did not finish its work.
    pub fn errors(&self) -> &[String] {
        &self.errors
    }

    /// Returns the plans that count.
    pub(super) fn plans(&self) -> Vec<&CampaignPlan> {
        self.plans_without(&self.excluded())
    }

    /// Returns the origins of the plans that count, the earliest first.
    pub(crate) fn origins(&self) -> Vec<Origin> {
        let origins = self.plans().into_iter().filter_map(|plan| plan.origin.clone());
        BTreeSet::from_iter(origins).into_iter().collect()
    }

    /// Returns the cases that do not count.
    pub(super) fn excluded(&self) -> BTreeSet<Case> {
        &self.outdated() | &self.replaced
    }

    /// Returns the cases of which a later plan has another label, system or workload file. Without
    /// a recorded build, only a label shows that a case is of another one.
    pub(super) fn outdated(&self) -> BTreeSet<Case> {
        let mut plans = self.plans_without(&self.replaced);
        plans.sort_by_key(|plan| &plan.origin);
        let origins = plans.iter().filter_map(|plan| plan.origin.as_ref());
        let label = origins.clone().next_back().and_then(|it| it.build.label.as_deref());

        // The plans are in order of time, so these maps keep the latest value of each key.
        let by_identity = BTreeMap::from_iter(origins.flat_map(|origin| &origin.systems));
        let systems = BTreeSet::from_iter(by_identity.into_values());
        let cases = plans.iter().flat_map(|it| &it.cases).filter(|it| !self.replaced.contains(it));
        let latest = BTreeMap::from_iter(cases.clone().map(|case| (case.as_named(), case)));
        let is_latest = |case: &Case| {
            let Some(build) = &case.variant.build else { return true };
            systems.contains(&build.system) && latest[&case.as_named()] == case
        };
        cases.filter(|case| case.label() != label || !is_latest(case)).cloned().collect()
    }

    /// Whether the plans differ in more than their seeds and builds.
    pub fn has_different_cases(&self) -> bool {
        let named = |plan: &CampaignPlan| Vec::from_iter(plan.cases.iter().map(Case::as_named));
        BTreeSet::from_iter(self.plans().into_iter().map(named)).len() > 1
    }

    /// Whether a run has ended.
    pub(super) fn has(&self, plan: &RunPlan) -> bool {
        self.runs.contains_key(&plan.id())
    }

    /// Returns the plans that still count if these cases are excluded. A plan with an excluded case
    /// counts for its other cases, unless a plan without any excluded case has taken those over.
    fn plans_without(&self, cases: &BTreeSet<Case>) -> Vec<&CampaignPlan> {
        let is_whole = |plan: &&CampaignPlan| !plan.cases.iter().any(|it| cases.contains(it));
        let planned =
            BTreeSet::from_iter(self.plans.iter().filter(is_whole).flat_map(|it| &it.cases));
        let is_left = |case: &Case| !cases.contains(case) && !planned.contains(case);
        self.plans.iter().filter(|plan| is_whole(plan) || plan.cases.iter().any(is_left)).collect()
    }

    /// Returns the runs of all other cases, and the open violations of unknown builds.
    fn runs_without(&self, cases: &BTreeSet<Case>) -> Vec<&Record> {
        let counts =
            |record: &&Record| cases.is_empty() || !cases.contains(&Case::of(&record.plan));
        let mut runs = Vec::from_iter(self.runs.values().filter(counts));
        runs.extend(self.violations_of_unknown_build());
        runs.sort_by_key(|record| &record.plan);
        runs
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::super::completeness::Completeness;
    use super::super::examples::{record, results};
    use super::super::record::RunOutcome;
    use super::super::shard::Shard;
    use super::*;
    use crate::runner::Variant;

    pub(crate) fn plan(last_seed: Option<u64>) -> CampaignPlan {
        let case = Case { workload: "w.yaml".into(), variant: Variant::default() };
        CampaignPlan { cases: vec![case], first_seed: 1, last_seed, origin: None }
    }

    fn missing(results: &Results, part: Option<Shard>) -> u64 {
        Completeness::of(results, part).missing
    }

    #[test]
    fn part_misses_only_its_own_runs() {
        let mut results = results([1, 3].map(|seed| record(seed, RunOutcome::Valid, &[])));
        results.add(Line::Plan(plan(Some(4)).into()));
        let missing = |part: &str| missing(&results, Some(part.parse().unwrap()));
        assert_eq!((missing("1/2"), missing("2/2")), (0, 2));
    }

    #[test]
    fn runs_without_a_result_are_missing_and_never_passes() {
        let mut results = results([1, 2].map(|seed| record(seed, RunOutcome::Valid, &[])));
        results.add(Line::Plan(plan(Some(5)).into()));
        assert_eq!(missing(&results, None), 3);
        results.add(Line::Plan(plan(Some(6)).into()));
        assert_eq!(missing(&results, None), 4, "plans may overlap");
        results.add(Line::Plan(plan(None).into()));
        assert_eq!(missing(&results, None), 4, "a plan without an end misses nothing");
    }

    mod merging {
        use proptest::prelude::*;

        use super::*;

        fn part() -> impl Strategy<Value = Results> {
            let outcomes =
                [RunOutcome::Valid, RunOutcome::Undecided, RunOutcome::Violation].to_vec();
            let generated = (1..6_u64, proptest::sample::select(outcomes), 0..3_u64);
            let generated = generated.prop_map(|(seed, outcome, took_ms)| Record {
                took_ms,
                ..record(seed, outcome, &[])
            });
            (proptest::collection::vec(generated, 0..8), 1..4_u64).prop_map(|(records, last)| {
                let mut results = results(records);
                results.add(Line::Plan(plan(Some(last)).into()));
                results
            })
        }

        fn merged(parts: &[&Results]) -> Results {
            let mut all = Results::default();
            for line in parts.iter().flat_map(|part| part.lines()) {
                all.add(line);
            }
            all
        }

        proptest! {
            #[test]
            fn order_grouping_and_repetition_make_no_difference(a in part(), b in part(), c in part()) {
                let all = merged(&[&a, &b, &c]);
                prop_assert_eq!(&all, &merged(&[&c, &a, &b]));
                prop_assert_eq!(&all, &merged(&[&a, &merged(&[&b, &c])]));
                prop_assert_eq!(&all, &merged(&[&all, &b]));
                let worst = [&a, &b, &c].iter().flat_map(|part| part.runs.values())
                    .map(|record| record.outcome).max();
                prop_assert_eq!(worst, all.runs.values().map(|record| record.outcome).max());
            }
        }
    }
}
