//! The steps of a fault rule.
//!
//! A step first waits for its event, if it has one, and names its nodes. Then it injects faults,
//! heals earlier ones, waits, or lets the clients rest.

use std::collections::BTreeMap;
use std::time::Duration;

use schemars::{JsonSchema, json_schema};
use serde::Deserialize;

use super::fault::{Fault, RawFault};
use super::target::Target;
use super::trigger::Trigger;
use super::units::{self, Time};
use crate::yaml::schema;

/// A step of a rule.
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(try_from = "RawStep")]
pub struct RuleStep {
    /// `on`: the event that the step waits for before it begins.
    pub on: Option<Trigger>,
    /// `within`: how long to wait for the event, and for the nodes to name.
    pub within: Option<Duration>,
    /// Whether a guarantee promises the event, and within which limit.
    pub assertion: Assertion,
    /// `name`: the nodes that this and later steps refer to as `$NAME`.
    pub names: BTreeMap<String, Target>,
    /// `heal`: the target whose faults from `inject` end.
    pub heal: Option<Target>,
    /// `for`: how long the faults last. `wait` and `rest`: how long a step without faults takes.
    pub lasts: Lasts,
    /// Whether it has `rest`, so that clients begin no operation while it lasts.
    pub is_rest: bool,
    /// `until`: an event that ends the faults before their time is over.
    pub until: Option<Trigger>,
    /// `next`: the time from the start of this step to the start of the next one. If left out, the
    /// next step begins when this one ends.
    pub next: Option<Duration>,
    /// `one_of` or `all_of`: whether to inject one of the faults or all of them.
    pub choice: Choice,
    /// The faults to choose from; empty if the step injects none.
    pub faults: Vec<Weighted>,
}

/// What it means for a guarantee if the event of a step does not come.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Assertion {
    /// No promise is broken.
    #[default]
    None,
    /// The system has missed the step's own `within`.
    WithOwnLimit,
    /// It has missed the limit of the gate, if that states one.
    WithLimitOfGate,
}

/// How long a fault lasts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Lasts {
    /// For this duration.
    For(Duration),
    /// `ever`: until the end of the run, without a heal.
    Ever,
    /// Until `heal` or the end of the sequence. The step itself takes no time.
    #[default]
    UntilHealed,
}

impl Lasts {
    /// Returns the duration, or zero if it is not known in advance.
    pub fn duration(self) -> Duration {
        match self {
            Self::For(duration) => duration,
            Self::Ever | Self::UntilHealed => Duration::ZERO,
        }
    }
}

impl<'de> Deserialize<'de> for Lasts {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Ok(match units::duration_or(deserializer, "ever")? {
            Some(duration) => Self::For(duration),
            None => Self::Ever,
        })
    }
}

schema!(Lasts, |_| json_schema!({
    "title": "duration or `ever`",
    "type": "string",
    "pattern": format!("^({}|ever)$", units::duration_pattern())
}));

/// How many of its faults a step injects.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Choice {
    /// One fault, chosen at random each time.
    OneOf,
    /// All faults at once.
    #[default]
    AllOf,
}

/// A fault with its weight in `one_of`.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(try_from = "RawFault")]
pub struct Weighted {
    /// `weight`: the relative probability of the fault; default 1. A fault of weight 2 is chosen
    /// twice as often as one of weight 1.
    pub weight: u32,
    /// The fault.
    pub fault: Fault,
}

impl TryFrom<RawFault> for Weighted {
    type Error = String;

    fn try_from(written: RawFault) -> Result<Self, Self::Error> {
        Ok(Self { weight: written.weight.unwrap_or(1), fault: written.try_into()? })
    }
}

/// A step of a sequence as written in YAML.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "Step")]
pub(super) struct RawStep {
    /// An event that the step waits for before it begins.
    on: Option<Trigger>,
    /// How long to wait for `on` and for the nodes of `name`. After that, the rest of the sequence
    /// is skipped. If it waited for `served` or `ready`, the run is then unknown. A guarantee fails
    /// then, and also if it waited for `leader`. A slow host stretches those waits.
    within: Option<Time>,
    /// Names single nodes, as in `{ victim: leader }`. This and later steps refer to `$victim`. A
    /// node gets only one name, so the step waits until its target is a node without one, by
    /// default for 5s.
    #[serde(default)]
    name: BTreeMap<String, Target>,
    /// How long a step without faults takes.
    wait: Option<Time>,
    /// Like `wait`, but the clients send nothing meanwhile. Probes go on. An incident still lasts
    /// until the first write after the rest. Test commands cannot rest.
    rest: Option<Time>,
    /// How long the faults last: a duration, or `ever` for the rest of the run.
    r#for: Option<Lasts>,
    /// An event that ends the faults earlier.
    until: Option<Trigger>,
    /// The time from the start of this step to the start of the next one. With it, steps can
    /// overlap.
    next: Option<Time>,
    /// Injects one of these faults, chosen at random.
    #[schemars(with = "Option<Vec<RawFault>>")]
    one_of: Option<Vec<Weighted>>,
    /// Injects all of these faults together.
    #[schemars(with = "Option<Vec<RawFault>>")]
    all_of: Option<Vec<Weighted>>,
    /// Injects these faults until `heal` or the end of the sequence.
    #[schemars(with = "Option<Vec<RawFault>>")]
    inject: Option<Vec<Weighted>>,
    /// Ends the faults from `inject` on a named node such as `$victim`, on the `first minority` or
    /// the `last minority`, or `all` of them.
    heal: Option<Target>,
}

impl TryFrom<RawStep> for RuleStep {
    type Error = &'static str;

    fn try_from(written: RawStep) -> Result<Self, Self::Error> {
        let RawStep {
            on,
            within,
            name,
            wait,
            rest,
            r#for,
            until,
            next,
            one_of,
            all_of,
            inject,
            heal,
        } = written;
        if within.is_some() && on.is_none() && name.is_empty() {
            return Err("`within` requires `on` or `name`");
        }
        let within = within.map(|Time(it)| it);
        let next = next.map(|Time(it)| it);
        let step = Self { on, within, names: name, heal, until, next, ..Self::default() };
        let has_choice = one_of.is_some() || all_of.is_some();
        if let Some(Time(rest)) = rest {
            let has_action = wait.is_some() || r#for.is_some() || inject.is_some();
            if has_action || has_choice || step.heal.is_some() {
                return Err("a step with `rest` does nothing else: to overlap it with the next \
                            step, add `next: 0s`");
            }
            return Ok(Self { lasts: Lasts::For(rest), is_rest: true, ..step });
        }

        let has_time = step.until.is_some() || next.is_some();
        let actions = [wait.is_some() || r#for.is_some(), inject.is_some(), step.heal.is_some()];
        let has_several_actions = actions.into_iter().filter(|is_given| *is_given).count() > 1;

        match (wait, r#for) {
            (Some(_), Some(_)) => Err("a step cannot have both `wait` and `for`"),
            _ if has_several_actions => {
                Err("a step has only one of `for`, `wait`, `inject` and `heal`")
            }
            (Some(_), None) if has_choice => {
                Err("a step with `wait` has no faults: use `for` instead")
            }
            (Some(Time(wait)), None) => Ok(Self { lasts: Lasts::For(wait), ..step }),
            (None, Some(lasts)) => Self { lasts, ..step }.choosing(one_of, all_of),
            (None, None) if has_choice => Err("a step with faults needs `for`, or `inject` for \
                                               faults that last until `heal`"),
            (None, None) if has_time => Err("a step needs `for` or `wait`"),
            (None, None) => match inject {
                Some(faults) if faults.is_empty() => Err("`inject` needs at least one fault"),
                Some(faults) => Ok(Self { faults, ..step }),
                None if step == Self::default() => Err("a step needs `for` or `wait`"),
                None => Ok(step),
            },
        }
    }
}

impl RuleStep {
    /// Whether it has the fault `hook` with the name `*`.
    pub fn runs_each_hook(&self) -> bool {
        self.faults.iter().any(|it| matches!(&it.fault, Fault::Hook(hook) if hook.is_each()))
    }

    /// Returns the key under which the workload lists the faults.
    pub fn faults_key(&self) -> &'static str {
        match (self.lasts, self.choice) {
            (Lasts::UntilHealed, _) => "inject",
            (_, Choice::OneOf) => "one_of",
            (_, Choice::AllOf) => "all_of",
        }
    }

    /// Returns the step with the faults of `one_of` or `all_of`.
    pub(super) fn choosing(
        self,
        one_of: Option<Vec<Weighted>>,
        all_of: Option<Vec<Weighted>>,
    ) -> Result<Self, &'static str> {
        match (one_of, all_of) {
            (Some(faults), None) => Ok(Self { choice: Choice::OneOf, faults, ..self }),
            (None, Some(faults)) => Ok(Self { choice: Choice::AllOf, faults, ..self }),
            _ => Err("expected a fault, or one of `one_of` and `all_of`"),
        }
    }
}
