//! Rates scenarios by what they would add to those that were played.
//!
//! Most bugs need two things to coincide, so a scenario is new if its pairs of choices are. It is
//! worth less if it may only trigger a known failure again.

use std::collections::BTreeMap;

use super::needs::Needs;
use super::scenario::Scenario;
use super::state::State;

/// A scenario that stalls or is not reached counts as so many, so similar ones come later.
const FUTILE: u64 = 3;

pub(super) struct Novelty<'a> {
    /// How often two choices were played together. A choice also forms a pair with itself.
    pairs: BTreeMap<[&'a str; 2], u64>,
    /// The faults of each finding and stall.
    triggers: Vec<Needs>,
}

impl<'a> Novelty<'a> {
    pub(super) fn of(state: &State, family: impl Iterator<Item = &'a Scenario>) -> Self {
        let triggers = state.findings.groups().iter().map(|group| group.needs.clone()).collect();
        let mut novelty = Self { pairs: BTreeMap::new(), triggers };
        for scenario in family {
            if let Some(plays) = state.scenarios.get(&scenario.name).filter(|it| it.tries > 0) {
                novelty.add(scenario, plays.tries + (FUTILE - 1) * plays.futile);
            }
        }
        novelty
    }

    pub(super) fn add(&mut self, scenario: &'a Scenario, plays: u64) {
        pairs(scenario).for_each(|pair| *self.pairs.entry(pair).or_default() += plays);
    }

    pub(super) fn rate(&self, scenario: &'a Scenario) -> f64 {
        let plays = pairs(scenario).map(|pair| self.pairs.get(&pair).copied().unwrap_or_default());
        let new: Vec<_> = plays.map(|plays| (1.0 + plays as f64).powi(-2)).collect();
        let known = self.triggers.iter().filter(|needs| needs.is_subset(&scenario.needs)).count();
        scenario.weight * new.iter().sum::<f64>() / (new.len().max(1) * (1 + 3 * known)) as f64
    }
}

fn pairs(scenario: &Scenario) -> impl Iterator<Item = [&str; 2]> {
    let all = || scenario.choices.iter().map(String::as_str);
    all().enumerate().flat_map(move |(place, one)| all().skip(place).map(move |other| [one, other]))
}
