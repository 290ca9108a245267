//! The result of an audit: how often known bugs are found, and what clean runs are worth.

use std::collections::BTreeMap;
use std::path::PathBuf;

use checker::verdict::ExitCode;
use faultline_base::console::counted;
use serde::{Deserialize, Serialize};
use statrs::distribution::{Beta, ContinuousCDF};

/// The confidence of every bound, one-sided.
const CONFIDENCE: f64 = 0.95;

/// The result of `faultline audit`, as in its file `audit.json`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Detection {
    pub conditions: Conditions,
    /// The bugs by name.
    pub bugs: BTreeMap<String, ByKind>,
    /// The correct program under the same workloads and seeds.
    #[serde(rename = "sound")]
    pub correct: ByKind,
    /// Runs of a harness that was broken on purpose, by what was broken.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub harness: BTreeMap<String, Tally>,
}

/// The conditions under which an audit ran.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Conditions {
    /// The version of Faultline.
    pub faultline: String,
    /// The command that printed the result.
    pub command: String,
    /// When it did so.
    pub date: String,
    /// The number of CPUs.
    pub cpus: usize,
    /// The general workloads.
    pub generic: Vec<String>,
}

impl Conditions {
    /// Returns the conditions of this process.
    pub fn now(generic: &[PathBuf]) -> Self {
        let arguments: Vec<_> = std::env::args().skip(1).collect();
        Self {
            faultline: env!("CARGO_PKG_VERSION").into(),
            command: format!("faultline {}", arguments.join(" ")),
            date: humantime::format_rfc3339_seconds(std::time::SystemTime::now()).to_string(),
            cpus: std::thread::available_parallelism().map_or(0, usize::from),
            generic: generic.iter().map(|file| file.display().to_string()).collect(),
        }
    }
}

/// The kind of workloads of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Kind {
    /// The workload that was made for a bug
    Recipe,
    /// Workloads that target no particular bug, such as swarms or a gate
    Generic,
    /// The same in a simulation, which can try many more seeds
    Simulated,
}

impl Kind {
    pub const ALL: [Self; 3] = [Self::Recipe, Self::Generic, Self::Simulated];
}

/// The runs of one program, by kind of workload.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ByKind {
    pub recipe: Tally,
    pub generic: Tally,
    /// Empty for programs that cannot be simulated.
    #[serde(default)]
    pub simulated: Tally,
}

/// The outcomes of some runs.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Tally {
    #[serde(rename = "trials")]
    pub runs: u64,
    /// Runs with an expected violation; of the correct program, with any violation.
    pub found: u64,
    /// Runs with a violation of a check that any server gets. None if the audit did not count them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub black_box: Option<u64>,
    /// Runs that ended unknown, or failed. They count as not found.
    #[serde(rename = "undecided")]
    pub unknown: u64,
    /// The effort until the first run that found something.
    pub first: Option<Effort>,
}

/// How much it takes to find a bug.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Effort {
    pub runs: u64,
    pub seconds: f64,
}

impl ByKind {
    /// Returns the runs of a kind.
    pub fn of(&self, kind: Kind) -> &Tally {
        match kind {
            Kind::Recipe => &self.recipe,
            Kind::Generic => &self.generic,
            Kind::Simulated => &self.simulated,
        }
    }

    pub(crate) fn of_mut(&mut self, kind: Kind) -> &mut Tally {
        match kind {
            Kind::Recipe => &mut self.recipe,
            Kind::Generic => &mut self.generic,
            Kind::Simulated => &mut self.simulated,
        }
    }
}

impl Detection {
    /// Returns the audit that is part of the program (`docs/detection.md`).
    pub fn shipped() -> Self {
        serde_json::from_str(include_str!("detection.json")).expect("an audit wrote it")
    }

    /// Returns all runs of bugs of a kind together.
    pub fn all(&self, kind: Kind) -> Tally {
        let mut sum = Tally::default();
        for bug in self.bugs.values() {
            let tally = bug.of(kind);
            sum.runs += tally.runs;
            sum.found += tally.found;
            sum.unknown += tally.unknown;
        }
        sum
    }

    /// Fails if a recipe or a harness mutant went undetected, or on a false positive.
    pub fn exit_code(&self) -> ExitCode {
        let missed = |tally: &Tally| tally.runs > 0 && tally.found == 0;
        let correct = Kind::ALL.map(|kind| self.correct.of(kind));
        let recipes = self.bugs.values().map(|sets| &sets.recipe);
        let has_missed_bug = recipes.chain(self.harness.values()).any(missed);
        let has_false_positive = correct.iter().any(|tally| tally.found > 0);
        if has_missed_bug || has_false_positive {
            return ExitCode::Violation;
        }
        if correct.iter().any(|tally| tally.unknown > 0) {
            ExitCode::Undecided
        } else {
            ExitCode::Valid
        }
    }

    /// Says what clean runs of general workloads are worth. An undetected bug survives `n` of
    /// them with probability (1 − p)ⁿ, if it is found with probability p in each.
    pub fn worth(&self, kind: Kind, clean_runs: u64) -> String {
        let generic = self.all(kind);
        let p = lower_bound(generic.found, generic.runs);
        // Rounded up, because it is a bound.
        let missed = ((1.0 - p).powf(clean_runs as f64) * 100.0).ceil() / 100.0;
        let clean = counted(clean_runs, "clean run");
        format!(
            "{clean}: a bug of a class that we detect with probability \
             {p:.2} per run would have been missed with probability ≤ {missed:.2} (runs assumed \
             independent; {} of {} runs found their planted bug, lower 95 % bound)",
            generic.found, generic.runs
        )
    }
}

/// Returns the lower bound of a probability after `hits` of `runs` (Clopper and Pearson, 1934).
pub(crate) fn lower_bound(hits: u64, runs: u64) -> f64 {
    match hits {
        0 => 0.0,
        _ => quantile(hits, runs - hits + 1, 1.0 - CONFIDENCE),
    }
}

/// Returns the upper bound of a probability. After 0 hits it is about 3 / `runs`.
pub(crate) fn upper_bound(hits: u64, runs: u64) -> f64 {
    match runs - hits {
        0 => 1.0,
        misses => quantile(hits + 1, misses, CONFIDENCE),
    }
}

/// Returns a quantile of the beta distribution.
fn quantile(a: u64, b: u64, probability: f64) -> f64 {
    Beta::new(a as f64, b as f64).expect("both are positive").inverse_cdf(probability)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bounds_are_those_of_clopper_and_pearson() {
        let check = |bound: f64, expected: f64| {
            assert!((bound - expected).abs() < 5e-4, "{bound} instead of {expected}");
        };
        check(lower_bound(0, 0), 0.0);
        check(lower_bound(0, 20), 0.0);
        check(lower_bound(20, 20), 0.05_f64.powf(1.0 / 20.0));
        check(lower_bound(10, 20), 0.3020);
        check(upper_bound(0, 0), 1.0);
        check(upper_bound(0, 300), 1.0 - 0.05_f64.powf(1.0 / 300.0));
        check(upper_bound(10, 20), 0.6980);
        check(upper_bound(20, 20), 1.0);
    }

    #[test]
    fn more_clean_runs_are_worth_more() {
        let tally = Tally { runs: 20, found: 20, ..Tally::default() };
        let sets = ByKind { generic: tally, ..ByKind::default() };
        let detection = Detection { bugs: [("one".into(), sets)].into(), ..Detection::default() };
        let one = detection.worth(Kind::Generic, 1);
        assert!(one.contains("probability 0.86 per run") && one.contains("≤ 0.14"), "{one}");
        let two = detection.worth(Kind::Generic, 2);
        assert!(two.contains("≤ 0.02"), "{two}");
    }

    #[test]
    fn a_recipe_that_misses_its_bug_fails_the_audit() {
        let tally = |found, unknown| Tally { runs: 5, found, unknown, ..Tally::default() };
        let check = |recipe, generic, correct, expected| {
            let sets = ByKind { recipe, generic, ..ByKind::default() };
            let bugs = [("a".to_string(), sets)].into();
            let correct = ByKind { recipe: correct, ..ByKind::default() };
            let detection = Detection { bugs, correct, ..Detection::default() };
            assert_eq!(detection.exit_code(), expected, "{detection:?}");
        };
        let found = tally(1, 0);
        let missed = tally(0, 0);
        let unknown = tally(0, 1);
        check(found.clone(), missed.clone(), missed.clone(), ExitCode::Valid);
        check(missed.clone(), found.clone(), missed.clone(), ExitCode::Violation);
        check(unknown.clone(), found.clone(), missed.clone(), ExitCode::Violation);
        check(found.clone(), missed.clone(), unknown, ExitCode::Undecided);
        check(found.clone(), missed, found, ExitCode::Violation);
    }

    #[test]
    fn shipped_audit_is_readable_and_found_something() {
        let generic = Detection::shipped().all(Kind::Generic);
        assert!(generic.found > 0 && generic.found <= generic.runs, "{generic:?}");
    }

    #[test]
    fn documentation_has_the_numbers_of_the_shipped_audit() {
        let audit = Detection::shipped();
        let page = include_str!("../../../docs/detection.md");
        for kind in Kind::ALL {
            let found = audit.bugs.values().filter(|bug| bug.of(kind).found > 0).count();
            let Tally { runs, found: wrong, unknown, .. } = audit.correct.of(kind);
            let bugs = format!("| **{found} of {}** |", audit.bugs.len());
            let correct = format!("| {wrong} of {} | {unknown} |", runs - unknown);
            let is_row = |line: &str| line.contains(&bugs) && line.contains(&correct);
            assert!(page.lines().any(is_row), "{bugs} … {correct}");
        }
    }
}
