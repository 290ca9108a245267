//! Defines the lines of `schedule.jsonl`, which record the faults of a run, and replays them.
//!
//! A replay injects each fault when the run has made as much progress as the original had, or on
//! the same trigger event. If that moment does not come, it injects the fault by the clock. A
//! workload with `after`, named targets, or `file` or `log` events follows its rules again instead.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::schedule::{Condition, Occurrence, PlannedFault, RuleOccurrence, Schedule, Step};
use crate::workload::{Fault, Lasts, RunProgress, Trigger};

/// Longer than any run. A replayed fault ends when the run reaches the recorded moment.
const LONGEST: Duration = Duration::from_secs(24 * 3_600);

/// A line of `schedule.jsonl`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "stage", rename_all = "lowercase")]
pub enum ScheduleLine {
    /// A fault began.
    Began(Box<FaultBegan>),
    /// A fault ended.
    Ended {
        /// The fault's name.
        id: String,
        /// When it ended.
        moment: RunProgress,
    },
}

/// The record of how a fault began.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FaultBegan {
    /// The fault's name.
    pub id: String,
    /// When it began, in terms that are meaningful in another run, too.
    pub moment: RunProgress,
    /// The occurrence and its step to which the fault belongs. The faults of one step begin
    /// together.
    pub step: (usize, usize),
    /// The rule of the workload that caused the fault, and which occurrence of the rule it was.
    #[serde(default)]
    pub rule: RuleOccurrence,
    /// The event that triggered the fault, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub on: Option<Trigger>,
    /// The fault itself.
    pub fault: Fault,
    /// The seed for the fault's random choices.
    pub seed: u64,
    /// Whether the fault was planned to last until the end of the run.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub forever: bool,
    /// By how many nanoseconds the wait for the first write has moved the schedule and its end.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub postponed_ns: Option<u64>,
    /// The resolved fault in words.
    pub action: String,
}

/// An invalid line in `schedule.jsonl`.
#[derive(Debug, thiserror::Error)]
#[error("line {line}: {reason}")]
pub struct ScheduleError {
    line: usize,
    reason: serde_json::Error,
}

impl Schedule {
    /// Builds a schedule that replays the faults of a `schedule.jsonl`. Each fault begins when the
    /// run has progressed as far as the recorded one, or when the event occurs that triggered it.
    /// An incomplete last line is ignored; a killed run can leave one.
    pub fn again(text: &str) -> Result<Self, ScheduleError> {
        let mut steps: BTreeMap<(usize, usize), Vec<FaultBegan>> = BTreeMap::new();
        let mut ends: BTreeMap<String, RunProgress> = BTreeMap::new();
        for (number, line) in text.split_inclusive('\n').enumerate() {
            let is_torn = !line.ends_with('\n');
            match serde_json::from_str(line) {
                Ok(ScheduleLine::Began(began)) => steps.entry(began.step).or_default().push(*began),
                Ok(ScheduleLine::Ended { id, moment }) => {
                    ends.insert(id, moment);
                }
                Err(_) if is_torn => {}
                Err(reason) => return Err(ScheduleError { line: number + 1, reason }),
            }
        }

        let postponed = postponement(steps.values().flatten());
        let mut occurrences: BTreeMap<usize, Vec<Step>> = BTreeMap::new();
        let mut steps = steps.into_iter().peekable();
        while let Some(((occurrence, _), faults)) = steps.next() {
            let following = steps.peek().filter(|((next, _), _)| *next == occurrence);
            let following = following.and_then(|(_, faults)| faults.first());
            occurrences.entry(occurrence).or_default().push(step(faults, following, &ends));
        }
        let occurrence = |steps: Vec<Step>| {
            let rule = steps[0].faults[0].rule.rule;
            Occurrence { rule, rounds: vec![steps], ..Occurrence::default() }
        };
        Ok(Self { occurrences: occurrences.into_values().map(occurrence).collect(), postponed })
    }
}

/// Returns by how much the run of some faults was postponed.
pub fn postponement<'a>(faults: impl Iterator<Item = &'a FaultBegan>) -> Duration {
    Duration::from_nanos(faults.filter_map(|fault| fault.postponed_ns).max().unwrap_or(0))
}

/// Builds the step that replays faults that began together. `following` is the first fault of the
/// next step in the same occurrence.
fn step(
    faults: Vec<FaultBegan>,
    following: Option<&FaultBegan>,
    ends: &BTreeMap<String, RunProgress>,
) -> Step {
    let first = &faults[0];
    let waits_for = match &first.on {
        Some(trigger) => Condition::Event(trigger.clone()),
        None => Condition::Progress(first.moment.clone()),
    };
    let until = ends.get(&first.id).cloned();
    // The following step began either after this one had ended, or while it was active.
    let overlaps = match (following, &until) {
        (Some(following), Some(end)) => following.moment.at < end.at,
        (Some(_), None) => true,
        (None, _) => false,
    };
    let next = overlaps.then_some(Duration::ZERO);

    let lasts = if first.forever { Lasts::Ever } else { Lasts::For(LONGEST) };
    Step {
        waits_for: Some(waits_for),
        lasts,
        until: if first.forever { None } else { until.map(Condition::Progress) },
        next,
        faults: faults
            .into_iter()
            .map(|FaultBegan { id, fault, seed, rule, .. }| PlannedFault { id, fault, seed, rule })
            .collect(),
        ..Step::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn moment(at: u64) -> RunProgress {
        RunProgress { at, operations: at * 10, leaders: 1 }
    }

    fn began(id: &str, step: (usize, usize), at: u64, on: Option<Trigger>) -> ScheduleLine {
        let fault = serde_json::from_str(r#"{"kill":{"node":"leader"}}"#).unwrap();
        let forever = false;
        let action = "kill leader n1 (term 2)".into();
        let id = id.to_string();
        let moment = moment(at);
        ScheduleLine::Began(Box::new(FaultBegan {
            id,
            moment,
            step,
            rule: RuleOccurrence { rule: 1, occurrence: 1 },
            on,
            fault,
            seed: 7,
            forever,
            postponed_ns: None,
            action,
        }))
    }

    fn ended(id: &str, at: u64) -> ScheduleLine {
        ScheduleLine::Ended { id: id.into(), moment: moment(at) }
    }

    fn lines(lines: &[ScheduleLine]) -> String {
        lines.iter().map(|line| serde_json::to_string(line).unwrap() + "\n").collect()
    }

    #[test]
    fn replay_repeats_faults_at_the_same_moments_and_in_the_same_order() {
        let trigger = Trigger::Operations(5);
        let text = lines(&[
            began("f1", (0, 0), 10, None),
            began("f2", (1, 0), 12, Some(trigger.clone())),
            began("f3", (1, 0), 12, Some(trigger.clone())),
            ended("f1", 20),
            began("f4", (1, 1), 22, None),
            ended("f3", 30),
            ended("f2", 30),
            ended("f4", 31),
        ]);
        let schedule = Schedule::again(&text).unwrap();
        let [first, second] = schedule.occurrences.as_slice() else { panic!("{schedule:?}") };
        assert_eq!(first.rounds[0][0].waits_for, Some(Condition::Progress(moment(10))));
        assert_eq!(first.rounds[0][0].until, Some(Condition::Progress(moment(20))));
        let ids: Vec<_> =
            second.rounds[0][0].faults.iter().map(|fault| fault.id.as_str()).collect();
        assert_eq!(ids, ["f2", "f3"]);
        assert_eq!(second.rounds[0][0].waits_for, Some(Condition::Event(trigger)));
        assert_eq!(
            second.rounds[0][0].next,
            Some(Duration::ZERO),
            "f4 began while they were in force"
        );
        assert_eq!(second.rounds[0][1].next, None);
    }

    #[test]
    fn incomplete_last_line_is_ignored_and_invalid_line_is_reported() {
        let whole = lines(&[began("f1", (0, 0), 10, None)]);
        let torn = format!("{whole}{}", &lines(&[ended("f1", 20)])[..20]);
        assert_eq!(Schedule::again(&torn).unwrap().occurrences[0].rounds[0][0].until, None);
        let error = Schedule::again(&format!("{whole}{{}}\n")).unwrap_err().to_string();
        assert!(error.starts_with("line 2: "), "{error}");
    }
}
