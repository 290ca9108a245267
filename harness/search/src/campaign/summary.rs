//! What a campaign found: failures in groups, so that a hundred of them read as three bugs.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::Path;

use checker::mutation::{self, Mutation, Noticed};
use checker::verdict::ExitCode;
use faultline_base::sanitize;
use faultline_spec::shipped;
use schemars::JsonSchema;
use serde::Serialize;

use super::assertions::Assertions;
use super::completeness::Completeness;
use super::gap::Gap;
use super::origin::Origin;
use super::plan::{Case, unchanged};
use super::record::{Record, RunOutcome};
use super::results::Results;
use super::shard::Shard;
use crate::detection::{Detection, Kind};
use crate::known::Known;
use crate::runner::exit_code_number;

/// Version of `campaign.json`.
const FORMAT: u32 = 1;
/// The chance with which a frequent failure would have been seen.
const CONFIDENCE: f64 = 0.95;

/// The content of `campaign.json`.
#[derive(Clone, Debug, PartialEq, Serialize, JsonSchema)]
pub struct Summary {
    /// The version of the format.
    format: u32,
    /// The exit code of the command that wrote the file.
    #[serde(serialize_with = "exit_code_number")]
    #[schemars(with = "u8")]
    pub exit_code: ExitCode,
    /// The number of runs by result.
    #[serde(rename = "trials")]
    pub runs: Counts,
    /// The violations, by the fingerprint of the first one of each run.
    pub failures: Vec<Group>,
    /// Violations that the user knows already.
    pub known: Vec<Group>,
    /// The violations that never come first in a run, and so have no group above.
    #[serde(skip)]
    pub further: Vec<Group>,
    /// The same for those that the user knows already.
    #[serde(skip)]
    pub further_known: Vec<Group>,
    /// Unknown runs, by the check that was unknown.
    #[serde(rename = "undecided")]
    pub unknown: Vec<Group>,
    /// Runs that failed themselves, by the reason.
    pub errors: Vec<Group>,
    /// Runs that passed at a later attempt, by the check that was unknown in the first.
    pub flaky: Vec<Group>,
    /// Runs with warnings, by their kind. The cause is the warning of the example.
    pub warnings: Vec<Group>,
    /// What each shard has tested.
    pub origins: Vec<Origin>,
    /// Why the results are not those of the whole campaign, so that it cannot pass.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub incomplete: Vec<String>,
    /// What is not known about the results, and which do not count.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<String>,
    /// The situations that no run reached.
    pub never: Vec<Gap>,
    /// In how many runs each SDK assertion was reached, by its message.
    #[serde(skip_serializing_if = "Assertions::is_empty")]
    pub assertions: Assertions,
    /// The combined mutation score of the runs without a violation, by the kind of mutant.
    #[serde(rename = "notices")]
    pub mutation_scores: BTreeMap<String, Noticed>,
    /// In how many runs each check was violated that their workload leaves out.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    skipped_violations: BTreeMap<String, u64>,
    /// How probably the clean runs would have missed a bug, where an audit has measured that.
    #[serde(skip)]
    miss_probability: Option<String>,
    /// How many violations are not known, with those that never come first in a run.
    #[serde(skip)]
    distinct_violations: usize,
}

/// Numbers of runs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Counts {
    /// The runs that passed.
    pub valid: u64,
    /// The runs with a violation that is not known.
    pub violation: u64,
    /// The runs with only known violations.
    pub known: u64,
    /// The runs whose verdict is unknown.
    #[serde(rename = "undecided")]
    pub unknown: u64,
    /// The runs that failed themselves, and have no verdict.
    pub failed: u64,
    /// Planned runs without a result.
    pub missing: u64,
    /// The attempts that were unknown and repeated. The other numbers count last attempts.
    #[serde(skip_serializing_if = "is_zero")]
    pub repeated: u64,
    /// The unknown runs that only a slow host made unknown.
    #[serde(skip_serializing_if = "is_zero")]
    pub slow_host: u64,
    /// Whether these are within the limit of `--allow-slow-host`.
    #[serde(skip)]
    pub tolerates_slow_host: bool,
    /// Whether any run passed, apart from its known violations.
    #[serde(skip)]
    pub has_pass: bool,
}

/// The groups that a report shows under one title.
#[derive(Debug)]
pub struct Section<'a> {
    pub title: &'static str,
    pub groups: Vec<&'a Group>,
    /// Whether they are violations that never come first in a run.
    pub is_further: bool,
}

impl<'a> Section<'a> {
    fn new(title: &'static str, groups: &'a [Group]) -> Self {
        Self { title, groups: groups.iter().collect(), is_further: false }
    }

    fn further(title: &'static str, groups: &'a [Group]) -> Self {
        Self { is_further: true, ..Self::new(title, groups) }
    }
}

/// Runs with the same cause.
#[derive(Clone, Debug, PartialEq, Serialize, JsonSchema)]
pub struct Group {
    /// The fingerprint, the reason or the warning that they share.
    pub cause: String,
    /// How many runs had it.
    #[serde(rename = "trials")]
    pub runs: u64,
    /// The fingerprints of what was violated beside it.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub also: BTreeSet<String>,
    /// The guarantees whose runs had it.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub guarantees: BTreeSet<String>,
    /// The command that repeats the example.
    pub command: String,
    /// One of the runs, with a run directory if there is one.
    pub example: Record,
}

impl Summary {
    /// Sums up all shards of a campaign, or the part that one command runs.
    pub fn of(results: &Results, known: &Known, part: Option<Shard>) -> Self {
        let runs = results.runs();
        let with = |outcome| runs.iter().filter(move |record| record.outcome == outcome);
        let (accepted, new): (Vec<&Record>, Vec<_>) =
            with(RunOutcome::Violation).partition(|record| known.covers(record));
        let new = Vec::from_iter(new.into_iter().map(|record| known.new_first(record)));
        let distinct = new.iter().flat_map(|record| {
            record.distinct_violations().filter(|violation| !known.accepts(record, violation))
        });
        let Completeness { missing, mut shortfalls, notes } = Completeness::of(results, part);
        // A merge runs nothing, and its directory may hold the results of earlier nights.
        if part.is_some() {
            shortfalls.extend(results.missing_repetitions(known));
        }

        let counts = Counts {
            valid: with(RunOutcome::Valid).count() as u64,
            violation: new.len() as u64,
            known: accepted.len() as u64,
            unknown: with(RunOutcome::Undecided).count() as u64,
            failed: with(RunOutcome::Failed).count() as u64,
            missing,
            repeated: runs.iter().map(|record| record.earlier.len() as u64).sum(),
            slow_host: with(RunOutcome::Undecided).filter(|record| record.slow_host).count() as u64,
            tolerates_slow_host: false,
            has_pass: with(RunOutcome::Valid).next().is_some()
                || accepted.iter().any(|record| !record.otherwise_unknown),
        };

        let failures = groups(&new);
        let known_failures = groups(accepted);
        let (further_known, further) = further_violations(&runs, &failures, &known_failures)
            .into_iter()
            .partition(|group| known.accepts(&group.example, &group.cause));

        let mut summary = Self {
            format: FORMAT,
            exit_code: counts.exit_code(shortfalls.is_empty()),
            origins: results.origins(),
            incomplete: shortfalls,
            notes,
            distinct_violations: BTreeSet::from_iter(distinct).len(),
            runs: counts,
            failures,
            known: known_failures,
            further,
            further_known,
            unknown: groups(with(RunOutcome::Undecided).copied()),
            errors: groups(with(RunOutcome::Failed).copied()),
            assertions: Assertions::sum(runs.iter().map(|run| run.assertions.clone())),
            flaky: groups(runs.iter().copied().filter(|record| record.is_flaky())),
            warnings: warnings(&runs),
            never: Gap::all(&runs),
            mutation_scores: mutation_scores(
                with(RunOutcome::Valid).chain(with(RunOutcome::Undecided)).copied(),
            ),
            skipped_violations: skipped_violations(&runs),
            miss_probability: miss_probability(&runs),
        };
        for error in &results.errors {
            summary.add_error(ExitCode::Usage, error);
        }
        summary
    }

    /// Tolerates the runs that a slow host made unknown, if they are at most this percentage of
    /// all.
    pub fn allow_slow_host(&mut self, percent: f64) {
        let Counts { valid, violation, known, unknown, failed, slow_host, .. } = self.runs;
        let runs = valid + violation + known + unknown + failed;
        self.runs.tolerates_slow_host = 100.0 * slow_host as f64 / runs as f64 <= percent;
        if self.exit_code == ExitCode::Undecided {
            self.exit_code = self.runs.exit_code(self.incomplete.is_empty());
        }
    }

    /// Records an error of the command itself, so that the reports agree with its exit code.
    pub fn add_error(&mut self, code: ExitCode, error: &str) {
        self.exit_code = self.exit_code.merge(code);
        self.incomplete.push(format!("{error}."));
    }

    /// Whether it has every shard and every planned run.
    pub fn is_complete(&self) -> bool {
        self.incomplete.is_empty() && self.runs.missing == 0
    }

    /// Returns how frequent a failure may be and still have been missed, as a fraction of runs.
    /// None unless runs passed.
    fn missed_fraction_max(&self) -> Option<f64> {
        let runs = self.runs.valid;
        (runs > 0).then(|| 1.0 - (1.0 - CONFIDENCE).powf(1.0 / runs as f64))
    }

    /// Returns what the campaign means: what it found, and what its clean runs are worth.
    pub fn meaning(&self) -> String {
        self.conclusion_in_words() + &self.worth()
    }

    /// Says what the campaign found.
    pub fn conclusion_in_words(&self) -> String {
        let violations = self.distinct_violations.max(self.failures.len());
        let found = match (violations, self.missed_fraction_max()) {
            (0, Some(_)) if !self.is_complete() => {
                "No new violation in the runs that ended.".into()
            }
            // Any of the unknown runs may have been one, so the passes bound nothing.
            (0, Some(_)) if self.runs.unknown > 0 => {
                "No new violation, but an unknown run may hide one.".into()
            }
            (0, Some(fraction)) => format!(
                "No new violation. One that occurs in more than {:.2} % of such runs would have \
                 been seen with {} % confidence.",
                (10_000.0 * fraction).ceil() / 100.0, // Rounded up, because it is a bound.
                100.0 * CONFIDENCE
            ),
            (0, None) if self.runs.has_pass => {
                "No new violation, but a known one may hide it.".into()
            }
            (0, None) if self.runs.known > 0 => {
                "No run passed, even apart from its known violations.".into()
            }
            (0, None) => "No run passed.".into(),
            (1, _) => "Found 1 distinct violation.".into(),
            (count, _) => format!("Found {count} distinct violations."),
        };
        let skipped = self.skipped_violations.iter().map(|(name, runs)| {
            format!("Left out by `checks`, and VIOLATED in {runs} of the runs: {name}. ")
        });
        let incomplete = self.incomplete.iter().map(|why| sanitize::line(why) + " ");
        let incomplete = String::from_iter(incomplete);
        let skipped = sanitize::line(&skipped.collect::<String>());
        format!("{incomplete}{skipped}{found}")
    }

    /// Says what its clean runs would have detected. Each sentence begins with a space.
    pub fn worth(&self) -> String {
        let missed = self.miss_probability.as_ref().map(|missed| format!(" {missed}."));
        let score = if self.runs.valid > 0 { self.mutation_score() } else { String::new() };
        missed.unwrap_or_default() + &score
    }

    /// Describes the combined mutation score of the runs that passed.
    fn mutation_score(&self) -> String {
        let known = self.mutation_scores.iter();
        let known = known.filter_map(|(name, score)| Some((name.parse().ok()?, *score)));
        let found: BTreeMap<Mutation, _> = known.collect();
        if found.is_empty() {
            String::new()
        } else {
            format!(" Combined {}.", mutation::describe(&found))
        }
    }

    /// Returns the groups of runs that have any, with their titles.
    pub fn sections(&self) -> impl Iterator<Item = (&'static str, &[Group])> {
        let violations: [(_, &[Group]); 2] =
            [("Violations", &self.failures), ("Known violations", &self.known)];
        let others = self.other_sections();
        violations.into_iter().chain(others).filter(|(_, groups)| !groups.is_empty())
    }

    /// The same with a group for every distinct violation, for reports that have room for them.
    pub fn all_sections(&self) -> impl Iterator<Item = Section<'_>> {
        let violations = [
            Section::new("Violations", &self.failures),
            Section::further("Further violations in these runs", &self.further),
            Section::new("Known violations", &self.known),
            Section::further("Further known violations", &self.further_known),
        ];
        let others = self.other_sections().map(|(title, groups)| Section::new(title, groups));
        violations.into_iter().chain(others).filter(|section| !section.groups.is_empty())
    }

    fn other_sections(&self) -> [(&'static str, &[Group]); 4] {
        [
            ("Unknown", &self.unknown),
            ("Failed runs", &self.errors),
            ("Flaky", &self.flaky),
            ("Warnings", &self.warnings),
        ]
    }
}

impl Group {
    /// Returns the summary and the explanation of the violation in its example, if it has one.
    pub fn explanation(&self) -> &[String] {
        self.example.explanations.get(&self.cause).map_or(&[], Vec::as_slice)
    }

    /// Names its guarantees, as in `in fails-over, survives-crash`.
    pub fn place(&self) -> Option<String> {
        let names = Vec::from_iter(self.guarantees.iter().map(String::as_str));
        (!names.is_empty()).then(|| format!("in {}", names.join(", ")))
    }

    fn new(cause: String, example: &Record) -> Self {
        let command = example.plan.command();
        let example = example.clone();
        let guarantees = BTreeSet::from_iter(example.plan.variant.guarantee.clone());
        Self { cause, runs: 0, also: BTreeSet::new(), guarantees, command, example }
    }

    /// Counts a run. The first one whose directory was kept becomes the example.
    fn add(&mut self, record: &Record) {
        self.runs += 1;
        self.guarantees.extend(record.plan.variant.guarantee.clone());
        if self.example.run_directory.is_none() && record.run_directory.is_some() {
            self.command = record.plan.command();
            self.example = record.clone();
        }
    }
}

impl Counts {
    /// Returns the exit code of the worst run. A run without a result is unknown, and so is a
    /// campaign without a pass, or without all of its shards.
    fn exit_code(self, is_complete: bool) -> ExitCode {
        let Self { violation, unknown, failed, missing, has_pass, .. } = self;
        let tolerated = if self.tolerates_slow_host { self.slow_host } else { 0 };
        let codes = [
            (violation > 0, ExitCode::Violation),
            (failed > 0, ExitCode::RunFailed),
            (unknown > tolerated || missing > 0 || !has_pass || !is_complete, ExitCode::Undecided),
        ];
        let codes = codes.into_iter().filter(|(applies, _)| *applies).map(|(_, code)| code);
        codes.fold(ExitCode::Valid, ExitCode::merge)
    }
}

impl fmt::Display for Counts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let slow_host = if self.tolerates_slow_host {
            "unknown on a slow host and tolerated"
        } else {
            "unknown on a slow host"
        };
        let named = [
            (self.valid, "passed"),
            (self.violation, "with a violation"),
            (self.known, "with a known violation"),
            (self.unknown - self.slow_host, "unknown"),
            (self.slow_host, slow_host),
            (self.failed, "failed to run"),
            (self.missing, "missing"),
            (self.repeated, "unknown and repeated"),
        ];
        let named = named.iter().filter(|(count, _)| *count > 0);
        let named: Vec<_> = named.map(|(count, what)| format!("{count} {what}")).collect();
        f.write_str(&if named.is_empty() { "no runs".into() } else { named.join(", ") })
    }
}

fn is_zero(count: &u64) -> bool {
    *count == 0
}

/// Groups runs by their kinds of warning. The example has a run directory, if any run has one.
fn warnings(runs: &[&Record]) -> Vec<Group> {
    let mut groups = BTreeMap::new();
    for record in runs {
        for warning in &record.warnings {
            let new = || Group::new(warning.to_string(), record);
            let group = groups.entry(warning.kind.name()).or_insert_with(new);
            if group.example.run_directory.is_none() && record.run_directory.is_some() {
                *group = Group { runs: group.runs, guarantees: group.guarantees.clone(), ..new() };
            }
            group.add(record);
        }
    }
    groups.into_values().collect()
}

fn skipped_violations(runs: &[&Record]) -> BTreeMap<String, u64> {
    let mut counts = BTreeMap::new();
    for name in runs.iter().flat_map(|record| &record.skipped_violations) {
        *counts.entry(name.clone()).or_default() += 1;
    }
    counts
}

/// Says how probably the clean runs would have missed a bug. The audit measured that for the
/// reference node under its swarm workloads in turn, so only whole rounds of these count.
fn miss_probability(runs: &[&Record]) -> Option<String> {
    let detection = Detection::shipped();
    let workloads = &detection.conditions.generic;
    [Kind::Generic, Kind::Simulated].into_iter().find_map(|kind| {
        let clean = |path: &String| {
            let variant = unchanged(shipped::original(Path::new(path))?, kind == Kind::Simulated);
            let is_own = |plan| Case::of(plan).without_build().variant == variant;
            let own = runs.iter().filter(|record| is_own(&record.plan));
            Some(own.filter(|record| record.outcome == RunOutcome::Valid).count())
        };
        let rounds = workloads.iter().map(clean).min()?.filter(|rounds| *rounds > 0)?;
        let worth = detection.worth(kind, (rounds * workloads.len()) as u64);
        Some(format!("For the reference node under its swarm workloads, {worth}"))
    })
}

/// Adds up the mutation scores of runs.
fn mutation_scores<'a>(records: impl Iterator<Item = &'a Record>) -> BTreeMap<String, Noticed> {
    let mut sums: BTreeMap<String, Noticed> = BTreeMap::new();
    for (name, score) in records.flat_map(|record| &record.mutation_scores) {
        let sum = sums.entry(name.clone()).or_default();
        *sum = *sum + *score;
    }
    sums
}

/// Groups runs by their cause, the most frequent one first.
fn groups<'a>(records: impl IntoIterator<Item = &'a Record>) -> Vec<Group> {
    let mut groups: BTreeMap<&str, Group> = BTreeMap::new();
    for record in records {
        let group = groups
            .entry(record.cause())
            .or_insert_with(|| Group::new(record.cause().into(), record));
        group.add(record);
        group.also.extend(record.violations.iter().skip(1).cloned());
    }
    most_frequent_first(groups)
}

/// Groups runs by each of their violations that is not the cause of one of the given groups.
fn further_violations(runs: &[&Record], new: &[Group], known: &[Group]) -> Vec<Group> {
    let causes = BTreeSet::from_iter(new.iter().chain(known).map(|group| group.cause.as_str()));
    let mut groups: BTreeMap<&str, Group> = BTreeMap::new();
    for record in runs.iter().filter(|record| record.outcome == RunOutcome::Violation) {
        for violation in record.distinct_violations().filter(|it| !causes.contains(it)) {
            let group = groups.entry(violation);
            group.or_insert_with(|| Group::new(violation.into(), record)).add(record);
        }
    }
    most_frequent_first(groups)
}

fn most_frequent_first(groups: BTreeMap<&str, Group>) -> Vec<Group> {
    let mut groups: Vec<_> = groups.into_values().collect();
    groups.sort_by_key(|group| std::cmp::Reverse(group.runs));
    groups
}

#[cfg(test)]
mod tests {

    use super::super::examples::{mixed, record, results};
    use super::*;
    use crate::runner::{RunPlan, Variant};

    #[test]
    fn failures_are_grouped_by_their_first_violation() {
        let summary = Summary::of(&mixed(), &Known::default(), None);
        let groups: Vec<_> =
            summary.failures.iter().map(|group| (group.cause.as_str(), group.runs)).collect();
        assert_eq!(groups, [("linearizable: stale read", 2), ("vote-once: … voted twice", 1)]);
        assert_eq!(summary.failures[0].also, BTreeSet::from(["recovery".to_string()]));
        assert_eq!(summary.unknown[0].cause, "host");
        assert_eq!(summary.exit_code, ExitCode::Violation);
    }

    #[test]
    fn violation_that_never_comes_first_has_an_example_that_shows_it() {
        let runs = [
            record(1, RunOutcome::Violation, &["stale read"]),
            record(2, RunOutcome::Violation, &["stale read", "lost write", "crash"]),
        ];
        let known = Known::parse(Path::new("known.txt"), "crash");
        let summary = Summary::of(&results(runs), &known, None);
        let examples = summary.all_sections().map(|section| section.groups[0]);
        let examples = Vec::from_iter(examples.map(|it| (it.cause.as_str(), it.example.plan.seed)));
        assert_eq!(examples, [("stale read", 1), ("lost write", 2), ("crash", 2)]);
        assert_eq!(summary.further_known[0].cause, "crash");
    }

    #[test]
    fn failure_is_named_after_the_violation_that_is_not_known() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, "linearizable: stale read").unwrap();
        let summary = Summary::of(&mixed(), &Known::read(file.path()).unwrap(), None);
        assert_eq!(summary.failures[0].cause, "recovery");
    }

    #[test]
    fn exit_code_is_that_of_the_worst_run() {
        let code = |outcomes: &[RunOutcome]| {
            let records =
                outcomes.iter().zip(1..).map(|(outcome, seed)| record(seed, *outcome, &[]));
            Summary::of(&results(records), &Known::default(), None).exit_code
        };
        use RunOutcome::{Failed, Undecided, Valid, Violation};
        assert_eq!(code(&[Valid, Valid]), ExitCode::Valid);
        assert_eq!(code(&[]), ExitCode::Undecided);
        assert_eq!(code(&[Valid, Undecided]), ExitCode::Undecided);
        assert_eq!(code(&[Undecided, Failed, Valid]), ExitCode::RunFailed);
        assert_eq!(code(&[Failed, Violation, Valid]), ExitCode::Violation);
    }

    #[test]
    fn clean_runs_bound_the_frequency_of_missed_failures() {
        let records = (1..=100).map(|seed| record(seed, RunOutcome::Valid, &[]));
        let fraction =
            Summary::of(&results(records), &Known::default(), None).missed_fraction_max().unwrap();
        assert!((0.029..0.030).contains(&fraction), "{fraction}");
    }

    #[test]
    fn miss_probability_is_given_only_for_what_the_audit_measured() {
        let meaning = |workloads: &[&str], variant: Variant| {
            let run = |name: &&str| {
                let case = Case::new(Path::new(name), variant.clone()).unwrap();
                let plan = RunPlan { workload: case.workload, seed: 1, variant: case.variant };
                Record { plan, ..record(1, RunOutcome::Valid, &[]) }
            };
            Summary::of(&results(workloads.iter().map(run)), &Known::default(), None).meaning()
        };
        let generic = ["swarm", "swarm-members", "swarm-disks"];
        let same = Variant::default;
        let real = meaning(&generic, same());
        let simulated = meaning(&generic, Variant { simulated: true, ..same() });
        assert!(real.contains("3 clean runs") && simulated.contains("3 clean runs"), "{real}");
        assert_ne!(real, simulated);
        for other in [
            meaning(&["quickstart"], same()),
            meaning(&["swarm-disks"], same()),
            meaning(&generic, Variant { settings: vec!["faults=none".into()], ..same() }),
            meaning(&generic, Variant { program: Some("/bin/sh".into()), ..same() }),
        ] {
            assert!(other.starts_with("No new violation") && !other.contains("missed"), "{other}");
        }
    }

    #[test]
    fn violations_of_skipped_checks_are_named() {
        let skipped_violations = ["linearizable".to_string()].into();
        let run = Record { skipped_violations, ..record(1, RunOutcome::Valid, &[]) };
        let summary = Summary::of(&results([run]), &Known::default(), None);
        assert!(
            summary.meaning().contains("VIOLATED in 1 of the runs: linearizable"),
            "{summary:?}"
        );
        assert_eq!(summary.exit_code, ExitCode::Valid);
    }

    #[test]
    fn known_violation_passes_only_if_some_run_would_pass_without_it() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, "crash").unwrap();
        let known = Known::read(file.path()).unwrap();
        let code = |runs: Vec<Record>| Summary::of(&results(runs), &known, None).exit_code;
        let crash = |seed| record(seed, RunOutcome::Violation, &["crash"]);
        let untested = Record { otherwise_unknown: true, ..crash(1) };

        assert_eq!(code(vec![untested.clone()]), ExitCode::Undecided);
        assert_eq!(code(vec![untested, crash(2)]), ExitCode::Valid);
    }

    #[test]
    fn only_unknown_runs_of_a_slow_host_are_tolerated_and_only_up_to_the_limit() {
        let code = |passes, slow_host, percent| {
            let unknown = Record { slow_host, ..record(0, RunOutcome::Undecided, &[]) };
            let runs = (1..=passes).map(|seed| record(seed, RunOutcome::Valid, &[]));
            let mut summary = Summary::of(&results(runs.chain([unknown])), &Known::default(), None);
            summary.allow_slow_host(percent);
            summary.exit_code
        };
        assert_eq!(code(99, true, 1.0), ExitCode::Valid);
        assert_eq!(code(98, true, 1.0), ExitCode::Undecided);
        assert_eq!(code(99, false, 100.0), ExitCode::Undecided);
        assert_eq!(code(0, true, 100.0), ExitCode::Undecided);
    }
}
