//! The results of a campaign, or of a part of it on one machine.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::plan::CampaignPlan;
use super::record::Record;
use super::shard::Shard;
use crate::runner::RunPlan;

/// A line of `trials.jsonl`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Line {
    Plan(CampaignPlan),
    Trial(Box<Record>),
}

/// What was planned, and the runs that have ended.
///
/// Results merge in any order and any number of times with the same result. If two machines ran the
/// same run, the worse outcome counts.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Results {
    pub(super) plans: BTreeSet<CampaignPlan>,
    pub(super) trials: BTreeMap<String, Record>,
    /// Those of them whose directory was kept.
    pub(super) kept: BTreeSet<String>,
}

impl Results {
    /// Adds a line. Returns false if it says nothing new.
    pub(super) fn add(&mut self, line: Line) -> bool {
        match line {
            Line::Plan(plan) => self.plans.insert(plan),
            Line::Trial(record) => {
                let id = record.plan.id();
                let is_new = self.trials.get(&id).is_none_or(|known| known < &*record);
                if is_new {
                    match record.recording {
                        Some(_) => self.kept.insert(id.clone()),
                        None => self.kept.remove(&id),
                    };
                    self.trials.insert(id, *record);
                }
                is_new
            }
        }
    }

    /// Returns all as the lines of a log.
    #[cfg(test)]
    pub(super) fn lines(&self) -> impl Iterator<Item = Line> + '_ {
        let plans = self.plans.iter().cloned().map(Line::Plan);
        plans.chain(self.trials.values().map(|record| Line::Trial(Box::new(record.clone()))))
    }

    /// Returns the runs that have ended, in the order of workload and seed.
    pub fn trials(&self) -> Vec<&Record> {
        let mut trials: Vec<_> = self.trials.values().collect();
        trials.sort_by_key(|record| &record.plan);
        trials
    }

    /// Whether the plans differ in more than their seeds.
    pub fn has_different_cases(&self) -> bool {
        BTreeSet::from_iter(self.plans.iter().map(|plan| &plan.cases)).len() > 1
    }

    /// Whether a run has ended.
    pub(super) fn has(&self, plan: &RunPlan) -> bool {
        self.trials.contains_key(&plan.id())
    }

    /// Returns the number of planned runs without a result, in one part of the campaign or in all
    /// of it. They are no passes.
    pub(super) fn missing(&self, part: Option<Shard>) -> u64 {
        let has_end = self.plans.iter().filter(|plan| plan.last_seed.is_some());
        let planned = has_end.flat_map(|plan| plan.trials_of(part));
        let missing = planned.map(|run| run.id()).filter(|id| !self.trials.contains_key(id));
        missing.collect::<BTreeSet<_>>().len() as u64
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::super::examples::{record, results};
    use super::super::plan::Case;
    use super::super::record::RunOutcome;
    use super::*;
    use crate::runner::Variant;

    pub(crate) fn plan(last_seed: Option<u64>) -> CampaignPlan {
        let case = Case { workload: "w.yaml".into(), variant: Variant::default() };
        CampaignPlan { cases: vec![case], first_seed: 1, last_seed }
    }

    #[test]
    fn part_misses_only_its_own_trials() {
        let mut results = results([1, 3].map(|seed| record(seed, RunOutcome::Valid, &[])));
        results.add(Line::Plan(plan(Some(4))));
        let missing = |part: &str| results.missing(Some(part.parse().unwrap()));
        assert_eq!((missing("1/2"), missing("2/2")), (0, 2));
    }

    #[test]
    fn trials_without_a_result_are_missing_and_never_passes() {
        let mut results = results([1, 2].map(|seed| record(seed, RunOutcome::Valid, &[])));
        results.add(Line::Plan(plan(Some(5))));
        assert_eq!(results.missing(None), 3);
        results.add(Line::Plan(plan(Some(6))));
        assert_eq!(results.missing(None), 4, "plans may overlap");
        results.add(Line::Plan(plan(None)));
        assert_eq!(results.missing(None), 4, "a plan without an end misses nothing");
    }

    mod merging {
        use proptest::prelude::*;

        use super::*;

        fn part() -> impl Strategy<Value = Results> {
            let outcomes =
                [RunOutcome::Valid, RunOutcome::Undecided, RunOutcome::Violation].to_vec();
            let drawn = (1..6_u64, proptest::sample::select(outcomes), 0..3_u64);
            let drawn = drawn.prop_map(|(seed, outcome, took_ms)| Record {
                took_ms,
                ..record(seed, outcome, &[])
            });
            (proptest::collection::vec(drawn, 0..8), 1..4_u64).prop_map(|(records, last)| {
                let mut results = results(records);
                results.add(Line::Plan(plan(Some(last))));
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
                let worst = [&a, &b, &c].iter().flat_map(|part| part.trials.values())
                    .map(|record| record.outcome).max();
                prop_assert_eq!(worst, all.trials.values().map(|record| record.outcome).max());
            }
        }
    }
}
