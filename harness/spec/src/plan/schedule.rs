//! The fault schedule: which faults are injected, and when.
//!
//! All random choices are made here. Some decisions depend on the state of the system. For them,
//! the schedule has conditions to wait for, and targets that are resolved when the fault is
//! applied.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use faultline_base::random::{Random, stream};
use serde::{Deserialize, Serialize};

use super::storm::InStorm;
use crate::workload::{
    Assertion, Choice, Fault, FaultRule, Lasts, PowerLoss, RuleStep, RunProgress, Target, Trigger,
    Weighted, When, Workload,
};

/// All faults of a run.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Schedule {
    pub occurrences: Vec<Occurrence>,
    /// For a replay: how much longer than its workload's duration the recorded run was.
    pub postponed: Duration,
}

/// One or more rounds of steps that a rule plans from one moment on.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Occurrence {
    /// When it begins, relative to the start of the drive phase, or of its storm.
    pub at: Duration,
    /// The event that triggers each round. Without one, there is a single round.
    pub on: Option<Trigger>,
    /// Whether it waits for the previous such occurrence, and for the cluster to recover.
    pub after_recovery: bool,
    /// Whether it comes before those, and waits for nothing.
    pub after_start: bool,
    /// The storm of which it is a part.
    pub storm: Option<InStorm>,
    /// The failover that its times are written for. Without one, they are fixed.
    pub failover: Option<Duration>,
    /// For a rule with `per_node`: the first of the rules that are repeated together, and how often
    /// they were played before.
    pub lap: Option<(usize, usize)>,
    /// The number of its rule, counted from 1.
    pub rule: usize,
    /// Whether that rule is periodic. The occurrences of such a rule never overlap.
    pub is_periodic: bool,
    /// The rounds, each a sequence of steps. A triggered rule has one round for each time that it
    /// is triggered.
    pub rounds: Vec<Vec<Step>>,
}

/// A group of faults that begin and end together.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Step {
    /// The condition that must be met before the step begins.
    pub waits_for: Option<Condition>,
    /// How long to wait for that, and for the nodes to name. Then the round ends.
    pub within: Option<Duration>,
    pub assertion: Assertion,
    /// The nodes that get a name for the rest of the round.
    pub names: BTreeMap<String, Target>,
    /// The target whose faults end.
    pub heal: Option<Target>,
    /// The faults that begin with this step. A step without faults only waits.
    pub faults: Vec<PlannedFault>,
    /// How long the faults are active.
    pub lasts: Lasts,
    /// Whether clients begin no operation for that time.
    pub is_rest: bool,
    /// The condition that ends them earlier.
    pub until: Option<Condition>,
    /// The time from the start of this step to the start of the next one. If `None`, the next step
    /// starts when this one ends.
    pub next: Option<Duration>,
}

/// A condition that is met at a time unknown in advance.
#[derive(Clone, Debug, PartialEq)]
pub enum Condition {
    /// An event occurs.
    Event(Trigger),
    /// The run has progressed as far as a recorded run had.
    Progress(RunProgress),
}

/// A planned fault.
#[derive(Clone, Debug, PartialEq)]
pub struct PlannedFault {
    /// `f1`, `f2`, … in the order of time. Triggered faults come last.
    pub id: String,
    pub fault: Fault,
    /// The seed for the fault's random choices (`any`, `halves`).
    pub seed: u64,
    /// The rule of the workload that planned it.
    pub rule: RuleOccurrence,
}

/// One occurrence of a rule of the workload. Both numbers count from 1.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RuleOccurrence {
    pub rule: usize,
    pub occurrence: usize,
}

impl Schedule {
    /// Derives the schedule from a workload and a seed. Each rule has its own random stream,
    /// so rules do not influence each other.
    pub fn new(workload: &Workload, seed: u64) -> Self {
        let mut occurrences = Vec::new();
        for (place, rule) in workload.faults.iter().enumerate() {
            let mut random = stream(seed, &format!("faults {place}"));
            let storm = InStorm::of(workload, place);
            let failover = workload.guarantee_of(rule).and_then(|guarantee| guarantee.failover);
            let first = first_of_lap(&workload.faults[..=place]);
            for (count, occurrence) in
                (0..).zip(occurrences_of(rule, workload.duration, &mut random))
            {
                let lap = first.map(|first| (first, count));
                occurrences.push(Occurrence { storm: storm.clone(), failover, lap, ..occurrence });
            }
        }

        // Occurrences with a time come first, then those with `after`, then the triggered ones.
        // Faults are numbered in this order.
        occurrences.sort_by_key(|it| {
            let place = it.lap.or_else(|| Some((it.turn()?, 0)));
            (it.on.is_some(), it.after_recovery, it.after_start, place, it.at)
        });
        let rounds = occurrences.iter_mut().flat_map(|occurrence| &mut occurrence.rounds);
        let faults = rounds.flatten().flat_map(|step| &mut step.faults);
        for (number, fault) in faults.enumerate() {
            fault.id = format!("f{}", number + 1);
        }
        Self { occurrences, postponed: Duration::ZERO }
    }

    /// Returns all faults, in the order of their names.
    pub fn faults(&self) -> impl Iterator<Item = &PlannedFault> {
        self.occurrences.iter().flat_map(Occurrence::faults)
    }

    /// Whether the faults end with the last rule, and not only after the duration of the workload.
    pub fn ends_with_last_rule(&self) -> bool {
        let mut steps = self.occurrences.iter().flat_map(|it| it.rounds.iter().flatten());
        let has_open_start = self.occurrences.iter().any(|it| it.after_recovery || it.after_start);
        has_open_start && steps.all(|step| step.lasts != Lasts::Ever)
    }

    /// Returns the nodes that may lose their power. If a fault does not name them, all may.
    pub fn fragile(&self, nodes: &[String]) -> BTreeSet<String> {
        let affected = self.faults().filter_map(|planned| match &planned.fault {
            Fault::PowerLoss(PowerLoss { node, .. }) => Some(node.named()),
            _ => None,
        });
        affected.flat_map(|named| if named.is_empty() { nodes } else { named }).cloned().collect()
    }
}

impl Occurrence {
    /// Returns the place of a rule with `after` among the others. Those of a storm share theirs.
    pub fn turn(&self) -> Option<usize> {
        let first_rule = self.storm.as_ref().map_or(self.rule, |storm| storm.first_rule);
        (self.after_recovery || self.after_start).then_some(first_rule)
    }

    /// Returns the faults of all rounds.
    pub fn faults(&self) -> impl Iterator<Item = &PlannedFault> {
        self.rounds.iter().flatten().flat_map(|step| &step.faults)
    }
}

impl FaultRule {
    /// Returns how often the rule can occur in a run: `every 5s` in 30 s gives six occurrences.
    pub fn occurrences(&self, duration: Duration) -> usize {
        match &self.when {
            When::At(_) | When::AfterStart => 1,
            When::AfterRecovery => self.laps.unwrap_or(1),
            When::On(_, times) => *times as usize,
            When::Every(period) | When::Storm(period) => {
                let window = self.window(duration);
                ((window.end - window.start).as_nanos() / period.as_nanos()) as usize
            }
        }
    }
}

/// Returns the first of the rules with `per_node` that are repeated together with the last one.
fn first_of_lap(rules: &[FaultRule]) -> Option<usize> {
    let guarantee = &rules.last()?.guarantee;
    let lap = rules.iter().rev().take_while(|it| it.laps.is_some() && it.guarantee == *guarantee);
    lap.last().map(|rule| rule.number)
}

/// Plans all occurrences of a rule. A triggered rule has one, with a round for each time that it is
/// triggered. A periodic rule occurs once in each period, at a random time such that it ends within
/// the period.
fn occurrences_of(rule: &FaultRule, duration: Duration, random: &mut Random) -> Vec<Occurrence> {
    let count = rule.occurrences(duration);
    let of_rule = || Occurrence { rule: rule.number, ..Occurrence::default() };
    match &rule.when {
        When::At(at) => {
            let rounds = vec![round(rule, 1, random)];
            vec![Occurrence { at: *at, rounds, ..of_rule() }]
        }
        When::AfterRecovery | When::AfterStart => {
            let after_start = rule.when == When::AfterStart;
            let empty = Occurrence { after_recovery: !after_start, after_start, ..of_rule() };
            let rounds = (1..=count).map(|lap| vec![round(rule, lap, random)]);
            rounds.map(|rounds| Occurrence { rounds, ..empty.clone() }).collect()
        }
        When::On(trigger, _) => {
            let rounds = (1..=count).map(|number| round(rule, number, random)).collect();
            vec![Occurrence { on: Some(trigger.clone()), rounds, ..of_rule() }]
        }
        When::Every(period) | When::Storm(period) => {
            // All times are chosen before any round. Another order would change every schedule.
            let room = period.saturating_sub(rule.length()).as_nanos().max(1) as u64;
            let start = rule.window(duration).start;
            let mut begin =
                |slot| start + *period * slot as u32 + Duration::from_nanos(random.below(room));
            let begins: Vec<_> = (0..count).map(&mut begin).collect();
            let occurrence = |(slot, at): (usize, Duration)| Occurrence {
                at,
                is_periodic: true,
                after_recovery: rule.when.is_storm(),
                rounds: vec![round(rule, slot + 1, random)],
                ..of_rule()
            };
            begins.into_iter().enumerate().map(occurrence).collect()
        }
    }
}

/// Plans the steps of one occurrence of a rule.
fn round(rule: &FaultRule, occurrence: usize, random: &mut Random) -> Vec<Step> {
    let of = RuleOccurrence { rule: rule.number, occurrence };
    rule.steps.iter().map(|step| planned(step, of, random)).collect()
}

/// Plans a step. Its faults get their ids later, once all occurrences are sorted.
fn planned(step: &RuleStep, rule: RuleOccurrence, random: &mut Random) -> Step {
    let faults = chosen(step, random).into_iter();
    let planned = |fault| PlannedFault { id: String::new(), fault, seed: random.next_u64(), rule };
    Step {
        faults: faults.map(planned).collect(),
        waits_for: step.on.clone().map(Condition::Event),
        within: step.within,
        assertion: step.assertion,
        names: step.names.clone(),
        heal: step.heal.clone(),
        lasts: step.lasts,
        is_rest: step.is_rest,
        until: step.until.clone().map(Condition::Event),
        next: step.next,
    }
}

fn chosen(step: &RuleStep, random: &mut Random) -> Vec<Fault> {
    match step.choice {
        Choice::OneOf => pick_weighted(&step.faults, random).cloned().into_iter().collect(),
        Choice::AllOf => step.faults.iter().map(|weighted| weighted.fault.clone()).collect(),
    }
}

/// Chooses one of several faults, in proportion to their weights.
fn pick_weighted<'a>(faults: &'a [Weighted], random: &mut Random) -> Option<&'a Fault> {
    let sum: u64 = faults.iter().map(|fault| u64::from(fault.weight)).sum();
    if sum == 0 {
        return None;
    }

    let mut chosen = random.below(sum);
    for Weighted { weight, fault } in faults {
        match chosen.checked_sub(u64::from(*weight)) {
            None => return Some(fault),
            Some(rest) => chosen = rest,
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::workload::examples::with_faults;

    #[test]
    fn occurrences_of_a_rule_never_overlap_and_end_within_the_run() {
        let workload = with_faults(
            "\n  - every: 3s\n    for: 2s\n    one_of: [{ kill: { node: leader } }, { pause: { node: any } }]",
        );
        for seed in 0..200 {
            let occurrences = Schedule::new(&workload, seed).occurrences;
            assert_eq!(occurrences.len(), 10); // 30 s
            let lasts = Duration::from_secs(2);
            for pair in occurrences.windows(2) {
                assert!(pair[0].at + lasts <= pair[1].at, "seed {seed}: {pair:?}");
            }
            assert!(occurrences.iter().all(|each| each.at + lasts <= workload.duration));
        }
    }

    #[test]
    fn periodic_rule_keeps_to_its_part_of_the_run() {
        let workload =
            with_faults("\n  - { every: 3s, during: 10s..20s, for: 2s, kill: { node: any } }");
        for seed in 0..200 {
            let occurrences = Schedule::new(&workload, seed).occurrences;
            let times = Vec::from_iter(occurrences.iter().map(|it| it.at.as_secs_f64()));
            assert_eq!(times.len(), 3);
            assert!(times.iter().all(|at| (10.0..=18.0).contains(at)), "{times:?}");
        }
    }

    #[test]
    fn same_seed_gives_the_same_schedule_and_weights_are_respected() {
        let workload = with_faults(
            "\n  - every: 100ms\n    for: 50ms\n    one_of: [{ weight: 3, kill: { node: leader } }, { pause: { node: any } }]",
        );
        assert_eq!(Schedule::new(&workload, 7), Schedule::new(&workload, 7));
        assert_ne!(Schedule::new(&workload, 7), Schedule::new(&workload, 8));
        let schedule = Schedule::new(&workload, 7);
        let kills = schedule.faults().filter(|each| matches!(each.fault, Fault::Kill(_))).count();
        assert!((195..255).contains(&kills), "{kills} of 300");
    }

    #[test]
    fn all_of_starts_its_faults_together() {
        let workload = with_faults(
            "\n  - at: 4s\n    for: 1s\n    all_of: [{ kill: { node: n1 } }, { pause: { node: n2 } }]",
        );
        let occurrences = Schedule::new(&workload, 7).occurrences;
        assert_eq!((occurrences.len(), occurrences[0].at), (1, Duration::from_secs(4)));
        let ids: Vec<_> = occurrences[0].rounds[0][0].faults.iter().map(|each| &each.id).collect();
        assert_eq!(ids, ["f1", "f2"]);
    }

    #[test]
    fn triggered_rule_is_planned_for_each_occurrence() {
        let workload = with_faults(
            "\n  - on: { leader: elected }\n    times: 2\n    sequence:\n      - { for: 1s, all_of: [pause: { node: leader }] }\n      - { wait: 1s }\n  \
             - { at: 1s, for: 1s, all_of: [kill: { node: n1 }] }",
        );
        let occurrences = Schedule::new(&workload, 7).occurrences;
        let kill = &occurrences[0].rounds[0][0].faults[0];
        assert_eq!(kill.id, "f1", "the kill, which has a time");
        assert_eq!(kill.rule, RuleOccurrence { rule: 2, occurrence: 1 });
        let Occurrence { on, rounds, .. } = &occurrences[1];
        assert!(on.is_some());
        let faults = |round: &Vec<Step>| round.iter().map(|step| step.faults.len()).collect();
        let shape: Vec<Vec<_>> = rounds.iter().map(faults).collect();
        assert_eq!(shape, [[1, 0], [1, 0]]);
        assert_eq!(rounds[1][0].faults[0].rule, RuleOccurrence { rule: 1, occurrence: 2 });
    }
}
