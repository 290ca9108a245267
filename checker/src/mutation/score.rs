//! The mutation scores of a history, and their report.

use std::collections::BTreeMap;
use std::ops::Add;

use checker_base::history::History;
use checker_base::report::CheckReport;
use checker_base::text::counted;
use checker_base::verdict::Verdict;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::NAME;
use super::kind::Mutation;

/// The fewest mutants that meet an expectation.
const MUTANTS_MIN: u32 = 10;

/// How many mutants of one kind were tried, and how many of them were detected.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
pub struct Noticed {
    /// The mutants that were detected.
    pub noticed: u32,
    /// All mutants.
    pub told: u32,
}

impl Noticed {
    /// Returns the fraction of the mutants that were detected, in percent.
    pub fn percent(self) -> f64 {
        100.0 * f64::from(self.noticed) / f64::from(self.told.max(1))
    }

    /// Returns the fraction in whole percent, rounded down: what is shown was reached.
    pub fn whole_percent(self) -> u32 {
        self.percent() as u32
    }
}

impl Add for Noticed {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self { noticed: self.noticed + other.noticed, told: self.told + other.told }
    }
}

/// Returns what was measured in a run.
pub fn scores(checks: &[CheckReport]) -> BTreeMap<Mutation, Noticed> {
    let figures = checks.iter().filter(|check| check.name == NAME).flat_map(|check| &check.figures);
    // The report has other figures too.
    let scores = figures.filter_map(|(name, figure)| {
        Some((name.parse().ok()?, serde_json::from_value(figure.clone()).ok()?))
    });
    scores.collect()
}

/// Says what was measured: `mutation score: lost write 60 %`.
pub fn describe(scores: &BTreeMap<Mutation, Noticed>) -> String {
    let known = Mutation::all().filter_map(|kind| Some((kind, scores.get(&kind)?)));
    let each = known.map(|(kind, score)| format!("{kind} {} %", score.whole_percent()));
    match each.collect::<Vec<_>>().as_slice() {
        [] => "nothing was measured".to_string(),
        each => format!("mutation score: {}", each.join(", ")),
    }
}

/// The result of mutation testing.
#[derive(Debug, Default)]
pub(crate) struct Scores {
    /// The kinds of which a mutant was tried.
    pub(super) by_kind: BTreeMap<Mutation, Noticed>,
    /// The kinds for which the time did not suffice.
    pub(super) incomplete: Vec<Mutation>,
    /// How many operations were measured, if the history has more.
    pub(super) operations: Option<usize>,
}

impl Scores {
    /// Notes that only this part of the history was measured, if there is one.
    pub(super) fn of_part(self, part: Option<&History>) -> Self {
        Self { operations: part.map(|part| part.operations().len()), ..self }
    }

    /// Reports the scores, and compares them with those that the run must reach, in percent.
    /// Returns nothing if there are neither.
    pub(crate) fn report(&self, expected: &BTreeMap<String, f64>) -> Option<CheckReport> {
        if self.by_kind.is_empty() && expected.is_empty() {
            return None;
        }
        let shortfalls = expected.iter().filter_map(|(name, least)| self.shortfall(name, *least));
        let mut remarks: Vec<_> = shortfalls.collect();
        let verdict = if remarks.is_empty() { Verdict::Valid } else { Verdict::Unknown };
        remarks.push(describe(&self.by_kind) + &self.extent());
        let detail = remarks.join("; ");
        let figures = self.by_kind.iter().map(|(kind, score)| (kind.name().into(), json!(score)));
        Some(CheckReport::new(NAME, verdict, detail).with_figures(figures))
    }

    /// Says why a kind does not meet its expectation. A part of its mutants never does: which part
    /// depends on the host.
    fn shortfall(&self, name: &str, least: f64) -> Option<String> {
        let kind = name.parse().ok();
        let score = kind.and_then(|kind| self.by_kind.get(&kind));
        if kind.is_some_and(|kind| self.incomplete.contains(&kind)) {
            let tried = counted(score.map_or(0, |score| score.told as usize), "mutant");
            return Some(format!(
                "{name} reached the time limit after {tried}: raise --time-limit"
            ));
        }
        match score {
            Some(score) if score.told < MUTANTS_MIN => {
                Some(format!("{name} has only {} mutants", score.told))
            }
            // The tolerance absorbs floating-point error in the expected percentage.
            Some(score) if score.percent() >= least - 1e-6 => None,
            Some(_) => Some(format!(
                "{name} is below the expected {} % (see `faultline explain {name}`)",
                (least * 10.0).round() / 10.0
            )),
            None => Some(format!("{name} cannot be measured here")),
        }
    }

    /// Says how much was tried: ` (240 mutants in the first 5000 operations, until time ran out)`.
    fn extent(&self) -> String {
        let tried: u32 = self.by_kind.values().map(|score| score.told).sum();
        if tried == 0 {
            return String::new();
        }
        let part = self.operations.map(|count| format!(" in the first {count} operations"));
        let end = if self.incomplete.is_empty() { "" } else { ", until time ran out" };
        format!(" ({}{}{end})", counted(tried, "mutant"), part.unwrap_or_default())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::mutation::Anomaly;

    fn lost_writes(noticed: u32, told: u32) -> Scores {
        let by_kind = BTreeMap::from([(Anomaly::LostWrite.into(), Noticed { noticed, told })]);
        Scores { by_kind, ..Scores::default() }
    }

    fn expecting(scores: &Scores, name: &str, percent: f64) -> CheckReport {
        scores.report(&BTreeMap::from([(name.into(), percent)])).unwrap()
    }

    #[test]
    fn score_below_the_expectation_is_unknown() {
        let report = |name, percent| expecting(&lost_writes(24, 40), name, percent);
        let met = report("lost_write", 100.0 * 0.6);
        assert_eq!(met.verdict, Verdict::Valid);
        assert_eq!(met.detail, "mutation score: lost write 60 % (40 mutants)");
        let weak = report("lost_write", 95.0);
        assert_eq!(weak.verdict, Verdict::Unknown);
        assert!(
            weak.detail.starts_with("lost_write is below the expected 95 % (see `"),
            "{}",
            weak.detail
        );
        assert_eq!(report("torn_snapshot", 1.0).verdict, Verdict::Unknown);
        assert_eq!(expecting(&lost_writes(9, 9), "lost_write", 1.0).verdict, Verdict::Unknown);
    }

    #[test]
    fn part_of_the_mutants_informs_but_meets_no_expectation() {
        let incomplete = vec![Anomaly::LostWrite.into()];
        let scores = Scores { incomplete, operations: Some(500), ..lost_writes(40, 40) };
        let report = scores.report(&BTreeMap::new()).unwrap();
        assert_eq!(report.verdict, Verdict::Valid);
        let extent = "(40 mutants in the first 500 operations, until time ran out)";
        assert!(report.detail.ends_with(extent), "{}", report.detail);
        assert_eq!(expecting(&scores, "lost_write", 50.0).verdict, Verdict::Unknown);
    }
}
