//! Fits a storm, and the other rules of its guarantee, to the system under test.
//!
//! For example, a storm deposes the leader every 2 s, and is written for a failover of 1 s. A
//! system that needs 3 s would never have a leader. So its faults last three times as long, and
//! come a third as often. The storm keeps its length while each rule still fires twice in it.

use std::ops::Range;
use std::time::Duration;

use super::schedule::Occurrence;
use crate::workload::{FaultRule, Lasts, When, Workload};

/// Even in the slowest storm, each rule fires so often.
const OCCURRENCES_MIN: usize = 2;
/// How many times longer a storm or a rule may get, so that the run ends within its limit.
const GROWTH_MAX: u32 = 10;

/// The place of an occurrence in a storm.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InStorm {
    /// The number of the storm's first rule.
    pub first_rule: usize,
    /// The part of the storm in which the rule of the occurrence fires.
    pub window: Range<Duration>,
    /// The largest slowdown that fits into its length.
    slowdown_max: u32,
    /// How many times longer it may get. A `duration` of its guarantee is kept.
    growth_max: u32,
}

impl InStorm {
    /// Returns None unless the rule at this place is part of a storm.
    pub(super) fn of(workload: &Workload, place: usize) -> Option<Self> {
        let rules = workload.storms().find(|it| it.contains(&workload.faults[place]))?;
        let guarantee = workload.guarantee_of(&rules[0]);
        let rarest = rules.iter().map(|rule| rule.occurrences(workload.duration)).min()?;
        Some(Self {
            first_rule: rules[0].number,
            window: workload.faults[place].window(workload.duration),
            slowdown_max: (rarest / OCCURRENCES_MIN).max(1) as u32,
            growth_max: if guarantee.is_some_and(|it| it.duration.is_none()) {
                GROWTH_MAX
            } else {
                1
            },
        })
    }
}

impl Occurrence {
    /// Returns how many times slower it is played for a system that has shown these failovers. It
    /// takes their median, because one may have been unlucky.
    pub fn slowdown(&self, failovers: &[Duration]) -> u32 {
        let mut failovers = failovers.to_vec();
        failovers.sort();
        let (Some(median), Some(written)) = (failovers.get(failovers.len() / 2), self.failover)
        else {
            return 1;
        };
        let most = match &self.storm {
            Some(storm) => storm.slowdown_max * storm.growth_max,
            None => GROWTH_MAX,
        };
        (median.div_duration_f64(written).round() as u32).clamp(1, most)
    }

    /// Stretches its times. In a storm, it may then lie beyond its window.
    pub fn slow_down(&mut self, factor: u32) {
        if let Some(InStorm { window, slowdown_max, .. }) = &mut self.storm {
            let growth = factor.div_ceil(*slowdown_max);
            self.at = window.start * growth + (self.at - window.start) * factor;
            *window = window.start * growth..window.end * growth;
        }
        for step in self.rounds.iter_mut().flatten() {
            if let Lasts::For(duration) = &mut step.lasts {
                *duration *= factor;
            }
            step.next = step.next.map(|next| next * factor);
        }
    }
}

impl Workload {
    /// Lists the rules of each storm.
    pub fn storms(&self) -> impl Iterator<Item = &[FaultRule]> {
        let groups = self.faults.chunk_by(are_in_one_storm);
        groups.filter(|rules| rules[0].when.is_storm())
    }
}

fn are_in_one_storm(one: &FaultRule, next: &FaultRule) -> bool {
    matches!((&one.when, &next.when), (When::Storm(_), When::Storm(_)))
        && one.guarantee == next.guarantee
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::Schedule;
    use crate::workload::examples::with_faults;

    const RULES: &str = "
  - { after: recovery, for: 1s, kill: { node: n1 } }
  - { after: recovery, every: 2s, during: 0s..20s, for: 1s, kill: { node: any } }
  - { after: recovery, every: 1s, during: 10s..16s, for: 500ms, pause: { node: any } }
  - { after: recovery, for: 1s, kill: { node: n2 } }";

    #[test]
    fn rules_of_a_storm_share_a_turn_and_are_in_the_order_of_time() {
        let occurrences = Schedule::new(&with_faults(RULES), 1).occurrences;
        let turns = Vec::from_iter(occurrences.iter().filter_map(Occurrence::turn));
        assert_eq!(turns, [&[1][..], &[2; 16], &[4]].concat());
        assert!(occurrences[1..17].is_sorted_by_key(|it| it.at));
    }

    #[test]
    fn each_rule_still_fires_twice_however_slow_the_system_is() {
        let second = Duration::from_secs(1);
        for seed in 0..50 {
            let mut occurrences = Schedule::new(&with_faults(RULES), seed).occurrences;
            let storm = Occurrence { failover: Some(second), ..occurrences[1].clone() };
            assert_eq!(storm.slowdown(&[second / 10]), 1);
            assert_eq!(storm.slowdown(&[second, second * 60, second * 2]), 2);

            let slowest = storm.slowdown(&[second * 60]);
            occurrences.iter_mut().for_each(|it| it.slow_down(slowest));
            occurrences
                .retain(|it| it.storm.as_ref().is_some_and(|own| own.window.contains(&it.at)));
            let count = |rule| occurrences.iter().filter(|it| it.rule == rule).count();
            assert!(count(2) >= 2 && count(3) == 2, "seed {seed}");
        }
    }
}
