//! Swarm testing: each run uses a random subset of the workload's faults, with random intensity.
//!
//! One fault can keep another from doing harm. So a run with all faults at once hides bugs that a
//! subset would reveal (Groce et al., *Swarm Testing*, 2012). Every rule, and every alternative
//! within a rule, is therefore kept or omitted at random. Periods, durations, probabilities and
//! delays are scaled up or down.

use std::fmt;
use std::time::Duration;

use faultline_base::random::{Random, stream};

use super::schedule::Schedule;
use crate::workload::{Choice, FaultRule, Lasts, When, Workload};

/// The probability that a run keeps a rule. A simulated trial of `swarm.yaml` found one of 36 bugs
/// in the reference node with probability 0.22. When half of the rules were kept, it was 0.19.
const RULE_KEPT: f64 = 0.75;

/// What a swarm run leaves out. Rules count from 1.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum LeftOut {
    Rule(usize),
    /// One of the kinds of faults among which a rule chooses.
    Alternative {
        kind: String,
        rule: usize,
    },
}

impl LeftOut {
    /// Returns the number of the rule, if all of it is left out.
    pub fn whole_rule(&self) -> Option<usize> {
        match self {
            Self::Rule(rule) => Some(*rule),
            Self::Alternative { .. } => None,
        }
    }
}

impl fmt::Display for LeftOut {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Rule(rule) => write!(f, "rule {rule}"),
            Self::Alternative { kind, rule } => write!(f, "{kind} of rule {rule}"),
        }
    }
}

/// Derives the fault schedule of a run from workload and seed. Also describes the faults that a
/// swarm run leaves out.
pub fn derive_schedule(workload: &Workload, seed: u64) -> (Schedule, Vec<LeftOut>) {
    if !workload.swarm {
        return (Schedule::new(workload, seed), Vec::new());
    }
    let (faults, left_out) = swarm(workload, seed);
    let selected = Workload { faults, ..workload.clone() };
    (Schedule::new(&selected, seed), left_out)
}

/// Returns the rules from which the schedule of a run is derived.
pub(super) fn selected_rules(workload: &Workload, seed: u64) -> Vec<FaultRule> {
    if !workload.swarm {
        return workload.faults.clone();
    }
    let (rules, _) = swarm(workload, seed);
    rules
}

/// A rule of the workload after the random choices of one run.
struct VariedRule {
    rule: FaultRule,
    is_kept: bool,
    /// The kinds of faults that were removed from its `one_of` steps.
    dropped: Vec<&'static str>,
}

/// Returns the faults that this seed selects from a workload, and a description of the omitted
/// ones.
fn swarm(workload: &Workload, seed: u64) -> (Vec<FaultRule>, Vec<LeftOut>) {
    let mut random = stream(seed, "swarm");
    let mut rules = Vec::new();
    for rule in &workload.faults {
        let is_kept = random.chance(RULE_KEPT);
        let (rule, dropped) = vary(rule, &mut random);
        rules.push(VariedRule { rule, is_kept, dropped });
    }

    // A swarm run needs at least one fault. Prefer a rule with a time, because an event may never
    // happen.
    let has_faults = |place: &usize| rules[*place].rule.faults().next().is_some();
    let is_timed = |place: &usize| !matches!(rules[*place].rule.when, When::On(..));
    let with_faults: Vec<_> = (0..rules.len()).filter(has_faults).collect();
    let timed: Vec<_> = with_faults.iter().copied().filter(is_timed).collect();
    let candidates = if timed.is_empty() { with_faults } else { timed };
    if let Some(place) = random.pick(&candidates)
        && candidates.iter().all(|&place| !rules[place].is_kept)
    {
        rules[*place].is_kept = true;
    }

    let mut left_out = Vec::new();
    let mut faults = Vec::new();
    for (place, VariedRule { rule, is_kept, dropped }) in rules.into_iter().enumerate() {
        let number = place + 1;
        if is_kept {
            for kind in dropped {
                left_out.push(LeftOut::Alternative { kind: kind.to_string(), rule: number });
            }
            faults.push(fitted(rule, workload.duration));
        } else {
            left_out.push(LeftOut::Rule(number));
        }
    }
    (faults, left_out)
}

/// Selects some alternatives of a rule and scales its faults. Also returns the kinds of the omitted
/// faults.
fn vary(rule: &FaultRule, random: &mut Random) -> (FaultRule, Vec<&'static str>) {
    let mut rule = rule.clone();
    let mut dropped = Vec::new();
    if let When::Every(period) = &mut rule.when {
        *period = random.scaled(*period);
    }
    for step in &mut rule.steps {
        if let Lasts::For(duration) = &mut step.lasts {
            *duration = random.scaled(*duration);
        }
        if step.choice == Choice::OneOf && step.faults.len() > 1 {
            // One alternative is always kept, so that the step still has a fault.
            let keeper = random.below(step.faults.len() as u64) as usize;
            let mut kept = Vec::new();
            for (place, fault) in step.faults.drain(..).enumerate() {
                if place == keeper || random.chance(0.5) {
                    kept.push(fault);
                } else {
                    dropped.push(fault.fault.kind());
                }
            }
            step.faults = kept;
        }
        for fault in &mut step.faults {
            fault.fault.vary(random);
        }
    }
    (rule, dropped)
}

/// Adjusts a scaled rule so that it still fits into its period and into the run.
fn fitted(mut rule: FaultRule, duration: Duration) -> FaultRule {
    let length = rule.length();
    let window = rule.window(duration);
    match &mut rule.when {
        When::Every(period) | When::Storm(period) => {
            *period =
                (*period).max(length + Duration::from_millis(1)).min(window.end - window.start);
        }
        When::At(at) => *at = (*at).min(duration.saturating_sub(length)),
        When::On(..) | When::AfterRecovery | When::AfterStart => {}
    }
    rule
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::Schedule;
    use crate::workload::Fault;
    use crate::workload::examples::with_faults;

    const RULES: &str = "\n  - every: 3s\n    for: 1s\n    one_of: [{ kill: { node: leader } }, { pause: { node: any } }]\n  \
                         - every: 2s\n    for: 1s\n    all_of: [partition: { isolate: leader }]\n  \
                         - at: 25s\n    for: 4s\n    all_of: [messages: { drop: 60%, delay: 10ms }]";

    #[test]
    fn every_seed_selects_a_reproducible_nonempty_subset_of_faults() {
        let workload = with_faults(RULES);
        let mut shapes = std::collections::BTreeSet::new();
        let mut all = 0;
        let mut none = 0;
        for seed in 0..200 {
            let mut chosen = with_faults(RULES);
            let left_out;
            (chosen.faults, left_out) = swarm(&workload, seed);
            assert_eq!(swarm(&workload, seed).0, chosen.faults);
            let schedule = Schedule::new(&chosen, seed);
            for occurrence in &schedule.occurrences {
                let steps = occurrence.rounds.iter().flatten();
                let length: Duration = steps.map(|step| step.lasts.duration()).sum();
                assert!(occurrence.at + length <= workload.duration, "seed {seed}");
            }
            none += usize::from(chosen.faults.is_empty());
            all += usize::from(left_out.is_empty());
            shapes.insert(left_out);
        }
        assert_eq!(none, 0, "a run without a fault");
        assert!((1..100).contains(&all), "all of it in {all} of 200 runs");
        assert!(shapes.len() >= 7, "{shapes:?}");
    }

    #[test]
    fn rest_alone_is_no_fault() {
        let workload = with_faults(
            "\n  - { at: 2s, sequence: [rest: 2s] }\n  \
             - { every: 3s, for: 1s, all_of: [kill: { node: leader }] }",
        );
        for seed in 0..50 {
            let (rules, _) = swarm(&workload, seed);
            assert!(rules.iter().any(|rule| rule.faults().next().is_some()), "seed {seed}");
        }
    }

    #[test]
    fn every_seed_has_a_fault_that_waits_for_no_event() {
        let workload = with_faults(
            "\n  - { on: { leader: elected }, for: 1s, all_of: [kill: { node: leader }] }\n  \
             - { every: 3s, for: 1s, all_of: [kill: { node: leader }] }",
        );
        for seed in 0..50 {
            let (faults, left_out) = swarm(&workload, seed);
            assert!(faults.iter().any(|rule| rule.number == 2), "seed {seed}: {left_out:?}");
        }
    }

    #[test]
    fn packet_faults_are_scaled_within_valid_limits() {
        let workload = with_faults(
            "\n  - at: 1s\n    for: 1s\n    all_of: [packets: { loss: 60%, reorder: 10%, reorder_by: 1ms, rate: 1MB/s }]\n  \
             - at: 5s\n    for: 1s\n    all_of: [packets: { loss_bursts: { begin: 2%, end: 70% }, delay: 10ms }]",
        );
        let mut losses = Vec::new();
        let mut rates = Vec::new();
        for seed in 0..200 {
            for rule in swarm(&workload, seed).0 {
                let Some(Fault::Packets(packets)) = rule.faults().next() else {
                    panic!("{rule:?}")
                };
                if let Some(bursts) = packets.loss_bursts {
                    assert!((0.01..=0.04).contains(&bursts.begin), "{packets:?}");
                    assert!((0.35..=1.0).contains(&bursts.end), "{packets:?}");
                    assert!((5..=20).contains(&packets.delay.as_millis()), "{packets:?}");
                } else {
                    assert!(!packets.reorder_by.is_zero() && packets.reorder > 0.0, "{packets:?}");
                    losses.push(packets.loss);
                    rates.extend(packets.rate);
                }
            }
        }
        assert!(losses.iter().all(|loss| (0.3..=1.0).contains(loss)), "{losses:?}");
        assert!(losses.iter().any(|loss| *loss < 0.5) && losses.contains(&1.0), "{losses:?}");
        assert!(rates.iter().any(|rate| *rate < 800_000), "{rates:?}");
        assert!(rates.iter().any(|rate| *rate > 1_250_000), "{rates:?}");
    }

    #[test]
    fn scaled_probabilities_never_exceed_one() {
        for seed in 0..200 {
            for rule in swarm(&with_faults(RULES), seed).0 {
                for fault in rule.faults() {
                    if let Fault::Messages(messages) = fault {
                        assert!((0.3..=1.0).contains(&messages.drop), "{messages:?}");
                    }
                }
            }
        }
    }
}
