//! A guarantee: a promise of the system, with the rules that test it.
//!
//! `gate.rs` moves the rules of each guarantee to `faults` when a workload is read.

use std::path::{Path, PathBuf};
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer};

use super::expect::Progress;
use super::rule::{FaultRule, RawRule};
use super::shape::Workload;
use super::step::Assertion;
use super::syntax::WorkloadSyntax;
use super::trigger::Trigger;
use super::units;
use crate::shipped;
use crate::yaml::{self, Diagnostics};

/// The directory of the built-in guarantees, below `workloads/`.
const DIRECTORY: &str = "guarantees/";
/// How long a step waits for writes or for a node if the gate states no limit.
pub const DEFAULT_WAIT: Duration = Duration::from_secs(45);
/// A step waits so much longer than `progress` allows, so that this check sees the outage.
const MARGIN: Duration = Duration::from_secs(5);
/// A guess at how long a rule waits for the system, to compare the lengths of guarantees.
const USUAL_WAIT: Duration = Duration::from_secs(3);

/// A promise of the system, with the rules that test it.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Guarantee {
    /// Its name in reports and for `--only`; defaults to that of its file. A name without a
    /// `promise` means a built-in guarantee (`faultline list guarantees`).
    #[serde(default)]
    pub name: String,
    /// In a gate: the file that has the other keys.
    #[serde(default)]
    pub file: Option<PathBuf>,
    /// What the system promises, in a sentence.
    #[serde(default)]
    pub promise: String,
    /// The fewest voting nodes with which a system can keep the promise; by default any number.
    #[serde(default)]
    pub min_nodes: usize,
    /// How long its storm lasts; by default as its rules say.
    #[serde(default, with = "units::SomeDurationText")]
    pub duration: Option<Duration>,
    /// The failover time that its rules are written for. Once a step has waited for writes
    /// `without` a node, a slower system gets slower rules. Without the key, their times are fixed.
    #[serde(default, with = "units::SomeDurationText")]
    pub failover: Option<Duration>,
    /// The rules that test it, each with `after: recovery`. A step with `on` and without `within`
    /// waits 5s longer than `expect.progress`, or for a node as long as `expect.recovers_within`.
    /// Without those, it waits 45s.
    #[serde(default)]
    #[schemars(with = "Vec<RawRule>")]
    pub faults: Vec<FaultRule>,
    /// In a gate: the fingerprint of a failure that you accept in this guarantee, or a list of
    /// them, as in the file of `--allow-known`. A failing guarantee prints the line to paste.
    #[serde(default, deserialize_with = "one_or_more")]
    #[schemars(with = "OneOrMore")]
    pub known: Vec<String>,
    /// Why its rules are not played, which makes it unknown. A run adds this if its machine lacks a
    /// fault.
    #[serde(default)]
    pub not_played: Option<String>,
    /// Why its rules test less than it promises, which makes it unknown too.
    #[serde(skip)]
    pub weakness: Option<String>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(untagged, expecting = "write a fingerprint in quotes, or a list of them")]
#[schemars(inline)]
enum OneOrMore {
    One(String),
    More(Vec<String>),
}

fn one_or_more<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<String>, D::Error> {
    Ok(match OneOrMore::deserialize(from)? {
        OneOrMore::One(one) => vec![one],
        OneOrMore::More(all) => all,
    })
}

impl Guarantee {
    /// Lists the names of the built-in guarantees.
    pub fn built_in_names() -> Vec<&'static str> {
        shipped::names().filter_map(|name| name.strip_prefix(DIRECTORY)).collect()
    }

    /// Returns the file of a built-in guarantee.
    pub fn built_in_text(name: &str) -> Option<&'static str> {
        shipped::original(&Path::new(DIRECTORY).join(name))
    }

    /// Returns a built-in guarantee.
    pub fn built_in(name: &str) -> Option<Self> {
        let guarantee = Self::parse(name.as_ref(), Self::built_in_text(name)?);
        Some(Self { name: name.into(), ..guarantee.expect("a test reads them all") })
    }

    /// Parses the file of a guarantee. `path` is used in messages.
    pub fn parse(path: &Path, text: &str) -> Result<Self, Diagnostics> {
        yaml::parse_as(&WorkloadSyntax::GUARANTEE, path, text).map(|(guarantee, _)| guarantee)
    }
}

impl Workload {
    /// Lists the guarantees that `only` has chosen. Each gets a run of its own.
    pub fn chosen_guarantees(&self) -> impl Iterator<Item = &Guarantee> {
        let only = self.only.as_ref();
        self.guarantees.iter().filter(move |it| only.is_none_or(|names| names.contains(&it.name)))
    }

    /// Whether the gate accepts some failure of a chosen guarantee.
    pub fn has_known_failure(&self) -> bool {
        self.chosen_guarantees().any(|guarantee| !guarantee.known.is_empty())
    }

    /// Estimates how long the rules of a guarantee take.
    pub fn length_of(&self, guarantee: &Guarantee) -> Duration {
        let mut storm = Duration::ZERO;
        let mut in_turn = Duration::ZERO;
        for rule in self.rules_of(guarantee) {
            match &rule.during {
                Some(during) => storm = storm.max(during.end),
                None => in_turn += (rule.length() + USUAL_WAIT) * rule.laps.unwrap_or(1) as u32,
            }
        }
        storm + in_turn
    }

    /// Iterates over the rules that test a guarantee.
    pub fn rules_of<'a>(&'a self, guarantee: &'a Guarantee) -> impl Iterator<Item = &'a FaultRule> {
        let is_own = |rule: &&FaultRule| rule.guarantee.as_ref() == Some(&guarantee.name);
        self.faults.iter().filter(is_own)
    }

    /// Returns the guarantee that a rule tests.
    pub fn guarantee_of(&self, rule: &FaultRule) -> Option<&Guarantee> {
        self.guarantees.iter().find(|it| rule.guarantee.as_ref() == Some(&it.name))
    }

    /// Stretches the parts of each storm, so that it has the `duration` of its guarantee.
    pub fn stretch_storms(&mut self) {
        for guarantee in self.guarantees.clone() {
            let written = self.rules_of(&guarantee).filter_map(|it| Some(it.during.as_ref()?.end));
            let (Some(wanted), Some(written)) = (guarantee.duration, written.max()) else {
                continue;
            };
            let factor = wanted.div_duration_f64(written);
            for rule in &mut self.faults {
                if let Some(during) = &mut rule.during
                    && rule.guarantee.as_ref() == Some(&guarantee.name)
                {
                    *during = during.start.mul_f64(factor)..during.end.mul_f64(factor);
                }
            }
        }
    }

    /// Returns how long a guarantee waits for writes.
    pub fn wait_for_writes(&self) -> Duration {
        match self.expect.progress {
            Progress::On { within: Some(limit), .. } => limit + MARGIN,
            Progress::On { within: None, .. } | Progress::Off => DEFAULT_WAIT,
        }
    }

    /// Marks the waits of guarantees that are assertions, and gives the limits of the gate to all
    /// that have none of their own.
    pub fn limit_waits(&mut self) {
        let for_writes = self.wait_for_writes();
        let for_nodes = self.expect.recovers_within.unwrap_or(DEFAULT_WAIT);
        let rules = self.faults.iter_mut().filter(|rule| rule.guarantee.is_some());
        for step in rules.flat_map(|rule| &mut rule.steps) {
            let Some(event) = &step.on else { continue };
            if matches!(event, Trigger::Served(_) | Trigger::Ready(_) | Trigger::Leader(_)) {
                step.assertion = match step.within {
                    Some(_) => Assertion::WithOwnLimit,
                    None => Assertion::WithLimitOfGate,
                };
            }
            let limit = if let Trigger::Ready(_) = event { for_nodes } else { for_writes };
            step.within.get_or_insert(limit);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn built_in_guarantee_has_a_sentence_and_rules_that_follow_each_other() {
        let names = Guarantee::built_in_names();
        assert!(names.contains(&"fails-over"));
        for name in names {
            let Guarantee { promise, faults, .. } = Guarantee::built_in(name).unwrap();
            assert!(promise.ends_with('.') && !faults.is_empty(), "{name}");
            assert!(faults.iter().all(|rule| rule.when.is_chained()), "{name}");
        }
    }
}
