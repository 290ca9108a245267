//! Fault rules: when faults happen, how long they last, and how they are chosen.
//!
//! A rule is a single step or a *sequence* of steps. It runs at a fixed time, periodically, on an
//! event, or when the cluster has recovered from the rule before it.

use std::ops::Range;
use std::time::Duration;

use schemars::{JsonSchema, json_schema};
use serde::Deserialize;

use super::fault::{Fault, RawFault};
use super::step::{Lasts, RawStep, RuleStep, Weighted};
use super::trigger::Trigger;
use super::units::{self, Time, Window};
use crate::yaml::schema;

/// A rule of `faults`: which faults happen, and when.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(try_from = "RawRule")]
pub struct FaultRule {
    /// The position of the rule in the workload, counted from 1.
    pub number: usize,
    /// `every`, `at`, `on` or `after`: when the rule runs.
    pub when: When,
    /// The steps in order; a single one without `sequence`.
    pub steps: Vec<RuleStep>,
    /// Whether the rule is written as a `sequence`.
    pub in_sequence: bool,
    /// The name of the guarantee that it tests, if any.
    pub guarantee: Option<String>,
    /// `during`: the part of the run, or of its storm, to which a periodic rule is limited.
    pub during: Option<Range<Duration>>,
    /// `needs`: the guarantees without which a gate leaves the rule out.
    pub needs: Vec<String>,
    /// `per_node`: how often the rule is played, together with its neighbours that have this key.
    pub laps: Option<usize>,
}

/// When a rule runs. Times count from the start of clients and faults.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum When {
    /// `every`: once in each period of this length, at a random time that lets the faults end
    /// within the period.
    Every(Duration),
    /// `at`: once, at this time.
    At(Duration),
    /// `on`: whenever the event happens, at most `times` times (default 1).
    On(Trigger, u32),
    /// `after: recovery`: once, when the previous such rule has ended and the cluster serves again.
    AfterRecovery,
    /// `after: start`: once, before the first operation of a client.
    AfterStart,
    /// `after: recovery` with `every`: such rules that follow each other are a *storm*. They begin
    /// together once the cluster has recovered, and their times count from then.
    Storm(Duration),
}

impl When {
    /// Whether it is one of the rules with `after`, which take turns.
    pub fn is_chained(&self) -> bool {
        matches!(self, Self::AfterRecovery | Self::AfterStart | Self::Storm(_))
    }

    /// Whether it is part of a storm.
    pub fn is_storm(&self) -> bool {
        matches!(self, Self::Storm(_))
    }
}

/// A rule as written in YAML.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "FaultRule")]
pub(crate) struct RawRule {
    /// Runs the rule once in each period of this length, at a random time. Its faults end within
    /// that period. If they are late, the next ones wait.
    every: Option<Time>,
    /// Runs the rule once, at this time after the start of the clients. If no write has been
    /// acknowledged when the first fault is due, all times after `0s` count from the first one.
    at: Option<Time>,
    /// Runs the rule when this event happens.
    on: Option<Trigger>,
    /// Runs the rule once the previous such rule has ended, every node is ready and writes succeed.
    after: Option<After>,
    /// How often the event triggers the rule: a number or `always`. Default 1. If events occur
    /// while its faults are active, it fires once more when they end, and the report counts the
    /// skipped events.
    times: Option<Times>,
    /// Limits a rule with `every` to a part of the run or of its storm, as in `10s..40s`.
    during: Option<Window>,
    /// How long the faults last: a duration, or `ever` for the rest of the run. With `ever`, the
    /// other nodes must make progress alone. Eventually consistent workloads reject it, because
    /// their check needs all nodes.
    r#for: Option<Lasts>,
    /// An event that ends the faults earlier.
    until: Option<Trigger>,
    /// Injects one of these faults, chosen at random. The report has a note for one that the run
    /// never chose.
    #[schemars(with = "Option<Vec<RawFault>>")]
    one_of: Option<Vec<Weighted>>,
    /// Injects all of these faults together.
    #[schemars(with = "Option<Vec<RawFault>>")]
    all_of: Option<Vec<Weighted>>,
    /// Runs several steps, one after the other.
    #[schemars(with = "Option<Vec<RawStep>>")]
    sequence: Option<Vec<RuleStep>>,
    /// The name of the guarantee that the rule tests. The workload that a run stores has this key.
    guarantee: Option<String>,
    /// Leaves the rule out unless the gate has these guarantees too.
    #[serde(default)]
    needs: Vec<String>,
    /// Plays a rule with `after: recovery` as often as the cluster has members. Such rules that
    /// follow each other are repeated together.
    #[serde(default)]
    per_node: bool,
}

impl TryFrom<RawRule> for FaultRule {
    type Error = &'static str;

    fn try_from(written: RawRule) -> Result<Self, Self::Error> {
        let RawRule {
            every,
            during,
            at,
            on,
            after,
            times,
            r#for,
            until,
            one_of,
            all_of,
            sequence,
            guarantee,
            needs,
            per_node,
        } = written;
        let times_max = times.map_or(1, |Times(times)| times);
        let when = match (every, at, on, after) {
            (Some(Time(period)), None, None, None) => When::Every(period),
            (None, Some(Time(at)), None, None) => When::At(at),
            (None, None, Some(trigger), None) => When::On(trigger, times_max),
            (None, None, None, Some(After::Recovery)) => When::AfterRecovery,
            (None, None, None, Some(After::Start)) => When::AfterStart,
            (Some(Time(period)), None, None, Some(After::Recovery)) => When::Storm(period),
            _ => {
                return Err("a fault rule has exactly one of `every`, `at`, `on` and `after`, \
                            except that a storm's has `every` and `after: recovery`");
            }
        };
        if during.is_some() && every.is_none() {
            return Err("`during` requires `every`");
        }
        if during.is_none() && when.is_storm() {
            return Err("a rule with `after` and `every` needs `during`, as in `during: 0s..1m`");
        }
        if per_node && when != When::AfterRecovery {
            return Err("`per_node` requires `after: recovery`, without `every`");
        }
        if times.is_some() && !matches!(when, When::On(..)) {
            return Err("`times` requires `on`");
        }

        let has_own_faults = one_of.is_some() || all_of.is_some();
        let (in_sequence, steps) = match (sequence, has_own_faults) {
            (None, true) => {
                let lasts = r#for.ok_or("missing key `for`")?;
                let step = RuleStep { lasts, until, ..RuleStep::default() };
                (false, vec![step.choosing(one_of, all_of)?])
            }
            (Some(steps), false) if r#for.is_none() && until.is_none() => (true, steps),
            (Some(_), false) => return Err("`for` and `until` belong to the steps of a sequence"),
            _ => return Err("a rule has a fault, or one of `one_of`, `all_of` and `sequence`"),
        };
        let during = during.map(|Window(during)| during);
        // The parser of the list of rules fills in the number, and the defaults count the laps.
        let laps = per_node.then_some(1);
        Ok(Self { number: 0, when, steps, in_sequence, guarantee, during, needs, laps })
    }
}

/// What a rule can follow.
#[derive(Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
enum After {
    /// The recovery of the cluster.
    Recovery,
    /// The first start of the cluster. Such a rule comes before the others. Clients wait up to 5s
    /// for its first fault, so it tests a cluster that has served nothing yet.
    Start,
}

/// `times`: how often an event triggers the rule, a number or `always`.
#[derive(Clone, Copy, Debug)]
struct Times(u32);

/// The key of the step in which clients send nothing.
pub const REST: &str = "rest";

/// The maximum of `times`, which is also the meaning of `always`.
pub const TIMES_MAX: u32 = 1_000;

impl<'de> Deserialize<'de> for Times {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        units::number_or(deserializer, "always").map(|times| Self(times.unwrap_or(TIMES_MAX)))
    }
}

schema!(Times, |_| json_schema!({
    "anyOf": [{ "type": "integer", "minimum": 1 }, { "const": "always" }]
}));

impl FaultRule {
    /// Returns the minimum length of the rule, from its start to the end of its last fault. The
    /// time spent waiting for events is not included.
    pub fn length(&self) -> Duration {
        let mut begin = Duration::ZERO;
        let mut end = Duration::ZERO;
        for step in &self.steps {
            end = end.max(begin + step.lasts.duration());
            begin += step.next.unwrap_or_else(|| step.lasts.duration());
        }
        end
    }

    /// Returns the time in which a periodic rule fires, in a run of this duration.
    pub fn window(&self, duration: Duration) -> Range<Duration> {
        match &self.during {
            Some(during) if self.when.is_storm() => during.clone(),
            // The command line may shorten the run.
            Some(during) => during.start.min(duration)..during.end.min(duration),
            None => Duration::ZERO..duration,
        }
    }

    /// Whether the rule fires as often as its event comes (`times: always`).
    pub fn is_unlimited(&self) -> bool {
        matches!(self.when, When::On(_, TIMES_MAX))
    }

    /// Whether the course of the rule depends on the cluster in ways that a list of its faults and
    /// their times cannot repeat.
    pub fn is_reactive(&self) -> bool {
        let reacts = |step: &RuleStep| {
            step.lasts == Lasts::UntilHealed || step.within.is_some() || !step.names.is_empty()
        };
        self.when.is_chained()
            || self.has_rest()
            || self.steps.iter().any(reacts)
            || self.triggers().any(Trigger::watches_process)
    }

    /// Whether a step lets the clients rest.
    pub fn has_rest(&self) -> bool {
        self.steps.iter().any(|step| step.is_rest)
    }

    /// Describes the rule in words: `every 5s: kill, pause`.
    pub fn describe(&self) -> String {
        let when = match &self.when {
            When::Every(period) => format!("every {}", units::duration_words(*period)),
            When::Storm(period) => format!("in a storm, every {}", units::duration_words(*period)),
            When::At(at) => format!("at {}", units::duration_words(*at)),
            When::On(trigger, _) => format!("on {}", trigger.describe()),
            When::AfterRecovery => "after recovery".into(),
            When::AfterStart => "after start".into(),
        };
        let mut kinds: Vec<_> = self.faults().map(Fault::kind).collect();
        kinds.dedup();
        if self.has_rest() {
            kinds.push(REST);
        }
        format!("{when}: {}", kinds.join(", "))
    }

    /// Iterates over the faults of all steps.
    pub fn faults(&self) -> impl Iterator<Item = &Fault> {
        self.steps.iter().flat_map(|step| &step.faults).map(|weighted| &weighted.fault)
    }

    /// Iterates over all events that the rule and its steps wait for.
    pub fn triggers(&self) -> impl Iterator<Item = &Trigger> {
        let when = match &self.when {
            When::On(trigger, _) => Some(trigger),
            _ => None,
        };
        let steps = self.steps.iter().flat_map(|step| step.on.iter().chain(&step.until));
        when.into_iter().chain(steps)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(yaml: &str) -> Result<FaultRule, serde_yaml::Error> {
        serde_yaml::from_str(yaml)
    }

    #[test]
    fn next_lets_steps_of_a_sequence_overlap() {
        let rule = read(
            "every: 10s\nsequence:\n  - { for: 4s, next: 1s, all_of: [kill: { node: n1 }] }\n  \
             - { wait: 500ms }\n  - { on: { operations: 5 }, for: 1s, one_of: [{ weight: 3, pause: { node: n2 } }] }\n",
        )
        .unwrap();
        assert!(rule.in_sequence);
        assert_eq!(rule.length(), Duration::from_secs(4));
        assert_eq!((rule.faults().count(), rule.triggers().count()), (2, 1));
        assert_eq!(rule.steps[2].faults[0].weight, 3);
    }

    #[test]
    fn always_means_the_maximum_number_of_times() {
        let rule =
            "on: { leader: elected }\ntimes: always\nfor: 1s\nall_of: [kill: { node: leader }]";
        assert!(matches!(read(rule).unwrap().when, When::On(_, TIMES_MAX)));
    }

    #[test]
    fn conflicting_or_missing_keys_of_a_rule_are_rejected() {
        for (yaml, words) in [
            ("at: 1s\nevery: 2s\nfor: 1s\nall_of: []", "one of `every`, `at`, `on` and `after`"),
            ("at: 1s\ntimes: 2\nfor: 1s\nall_of: []", "`times` requires `on`"),
            ("on: { operations: 5 }\ntimes: often\nfor: 1s\nall_of: []", "nor `always`"),
            ("at: 1s\nduring: 1s..2s\nfor: 1s\nall_of: []", "`during` requires `every`"),
            ("every: 1s\nduring: 2s..1s\nfor: 1s\nall_of: []", "must end after it begins"),
            ("every: 1s\nduring: 2s\nfor: 1s\nall_of: []", "write `0s..2s`"),
            ("after: recovery\nevery: 2s\nfor: 1s\nall_of: []", "needs `during`"),
            ("at: 1s\nall_of: []", "missing key `for`"),
            ("at: 1s\nfor: 1s", "a fault, or one of `one_of`, `all_of` and `sequence`"),
            ("at: 1s\nfor: 1s\nsequence: []", "belong to the steps"),
            ("at: 1s\nsequence: [{ all_of: [] }]", "needs `for`, or `inject`"),
            ("at: 1s\nsequence: [{ wait: 1s, all_of: [] }]", "has no faults"),
            ("at: 1s\nsequence: [{}]", "`for` or `wait`"),
            ("at: 1s\nsequence: [{ heal: all, wait: 1s }]", "only one of `for`, `wait`"),
            ("at: 1s\nsequence: [{ heal: all, within: 1s }]", "`within` requires"),
            ("at: 1s\nsequence: [{ heal: all, next: 1s }]", "`for` or `wait`"),
            ("at: 1s\nsequence: [{ inject: [] }]", "at least one fault"),
            ("at: 1s\nfor: never\nall_of: []", "`never` is not a duration"),
        ] {
            let error = read(yaml).unwrap_err().to_string();
            assert!(error.contains(words), "{yaml}: {error}");
        }
    }

    #[test]
    fn fault_can_last_until_the_end_of_the_run() {
        let rule = read("at: 1s\nfor: ever\nall_of: [kill: { node: n1 }]").unwrap();
        assert_eq!(rule.steps[0].lasts, Lasts::Ever);
    }
}
