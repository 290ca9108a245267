//! What a search has found and covered: the content of `search.json`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use checker::report::with_outage_signature;
use checker::verdict::ExitCode;
use faultline_base::console::counted;
use schemars::JsonSchema;
use serde::Serialize;
use serde_json::json;

use super::causes;
use super::verdict;
use crate::campaign::{Assertions, Origin};
use crate::known::Known;
use crate::runner::exit_code_number;
use crate::search::scenarios::scenario::Family;
use crate::search::state::archive::Archive;
use crate::search::state::findings::{Group, with_needs};
use crate::search::state::record::{FORMAT, Purpose};
use crate::search::state::stalls::Certainty;
use crate::search::state::{State, Tally};
use crate::search::subject::setup::{FAULTS, file_text, merge};
use crate::shrink::{Rate, is_storm};
use crate::upgrade;

/// The most scenarios that are listed as not reached.
const MISSED_MAX: usize = 10;
const NOT_MINIMIZED: &str = "A known line with `needs:` accepts no finding that has only \
    `seen with:`, because its cause may be another. --resume with more --time may minimize it.";

/// The content of `search.json`.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct Summary {
    /// The version of the format.
    pub format: u32,
    /// The name of the system under test.
    pub system: String,
    /// The seed of the search.
    pub seed: u64,
    /// The exit code of the command that wrote the file.
    #[serde(serialize_with = "exit_code_number")]
    #[schemars(with = "u8")]
    pub exit_code: ExitCode,
    /// What the exit code rests on.
    pub conclusion: String,
    /// For how long it has searched.
    pub seconds: f64,
    /// The number of runs.
    pub runs: u64,
    /// How often a scenario was played completely, in a run with a verdict.
    pub scenarios: u64,
    /// The fraction of the runs' time before their first operation.
    pub starting: f64,
    /// What the search has measured about the system, in words.
    pub learned: String,
    /// An entry for each variant of each finding.
    pub findings: Vec<Finding>,
    /// Signs of bugs that break no stated guarantee.
    pub suspicions: Vec<Note>,
    /// What was played, for each family of scenarios.
    pub coverage: Vec<Coverage>,
    /// The values that clusters had, by their key in a workload.
    pub setups: BTreeMap<String, Vec<String>>,
    /// Scenarios and setups that were tried in vain.
    pub not_reached: Vec<Note>,
    /// Why runs had no verdict.
    pub unknown: Vec<Note>,
    /// What the search cannot do, each with what would enable it.
    pub gaps: Vec<String>,
    /// What it has left out, each with the reason.
    pub skipped: BTreeSet<String>,
    /// In how many runs each SDK assertion was reached, by its message.
    #[serde(skip_serializing_if = "Assertions::is_empty")]
    pub assertions: Assertions,
    /// The seconds of all runs, by what they were spent on.
    pub time: BTreeMap<&'static str, f64>,
    /// What each shard has tested.
    pub origins: Vec<Origin>,
    /// What is not known about the results.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<String>,
}

/// A violation, with the faults that it needs.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct Finding {
    /// What was violated. Reports show those with the same title as variants of one finding.
    pub title: String,
    /// What identifies it across runs, as `--allow-known` matches it.
    pub fingerprint: String,
    /// Its own title. Unlike the fingerprint, that tells a loss of data from other stale reads.
    #[serde(skip)]
    pub symptom: String,
    /// The fingerprints that come with it.
    pub also: BTreeSet<String>,
    /// What is wrong, in one sentence.
    pub summary: String,
    /// The steps of its explanation, as the report of its run has them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub explanation: Vec<String>,
    /// Whether the search has named it, after a wait that was in vain.
    #[serde(skip)]
    pub is_outage: bool,
    /// Whether `--allow-known` lists it.
    pub known: bool,
    /// The faults that cause it, in words.
    pub needs: String,
    /// When it was first seen, in seconds since the search began.
    pub first_seconds: f64,
    /// How often exploring runs showed it.
    pub seen: u64,
    /// How often the workload showed it on a new cluster.
    pub reproduced: Rate,
    /// How often it appeared in all runs that tried to repeat and shrink it.
    pub confirming: Rate,
    /// Whether every smaller workload has been tried.
    pub shrunk: bool,
    /// The text of the smallest workload.
    pub workload: String,
    /// A run with it. All paths are within the directory of the search.
    pub run: Option<PathBuf>,
    /// The file with that workload.
    pub workload_file: Option<PathBuf>,
    /// The bundle with which others can reproduce it.
    pub bundle: Option<PathBuf>,
    /// The command that runs the workload.
    pub command: Option<String>,
}

/// Events of one kind.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct Note {
    /// What happened.
    pub text: String,
    /// The steps that explain an outage.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub explanation: Vec<String>,
    /// How often it happened.
    pub count: u64,
    /// A run with the first of them.
    pub run: Option<PathBuf>,
    /// Of a suspicion: the command that repeats that run.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub command: Option<String>,
}

/// The scenarios of one family.
#[derive(Clone, Debug, Default, Serialize, JsonSchema)]
pub struct Coverage {
    /// The name of the family.
    pub family: &'static str,
    /// The number of its scenarios.
    pub scenarios: u64,
    /// The number of scenarios that were played completely at least once.
    pub played: u64,
    /// The number of scenarios that began, but were never played completely.
    pub not_reached: u64,
    /// How often any of them was played completely.
    pub plays: u64,
    /// In how many of those plays a node installed a snapshot, as far as the system file can tell.
    #[serde(skip_serializing_if = "is_zero")]
    pub with_snapshot: u64,
    /// The result of each scenario that began, by name.
    pub results: BTreeMap<String, ScenarioResult>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ScenarioResult {
    /// A violation happened during it, or in a part of its run that includes it.
    Failed,
    Passed,
    /// A fault had no effect, the run had no verdict, or its cluster stalled or lost a node.
    NotReached,
}

impl Summary {
    pub fn of(archive: &Archive, known: &Known) -> Self {
        let state = &archive.state;
        let header = archive.state.headers.first();
        let groups = causes::grouped(&state.findings, known);
        let (exit_code, conclusion) = verdict::conclude(state, &groups, known);
        let (unconfirmed, groups): (Vec<_>, Vec<_>) =
            groups.into_iter().partition(Group::is_suspicion);
        let unconfirmed = unconfirmed.into_iter().map(suspicion);

        let lacks_origin = state.headers.iter().any(|header| header.origin.is_none());
        let mut notes = if lacks_origin { vec![upgrade::NO_ORIGIN.into()] } else { Vec::new() };
        notes.extend(verdict::no_failover(state));
        if groups.iter().any(|group| group.may_become_known(known)) {
            notes.push(NOT_MINIMIZED.into());
        }
        let findings = groups.into_iter().zip(1..).map(|(it, number)| finding(it, number, known));
        let busy: f64 = state.spent.values().map(|spent| spent.seconds).sum();

        Self {
            origins: state.headers.iter().filter_map(|header| header.origin.clone()).collect(),
            notes,
            format: FORMAT,
            system: header.map(|header| header.system.clone()).unwrap_or_default(),
            seed: header.map_or(0, |header| header.seed),
            exit_code,
            conclusion,
            seconds: state.clock.round(),
            runs: state.spent.values().map(|spent| spent.runs).sum::<u64>() + state.repeated,
            scenarios: state.scenarios.values().map(|plays| plays.complete).sum(),
            starting: state.starting / busy.max(1.0),
            learned: state.timing.to_string(),
            findings: findings.collect(),
            suspicions: state.suspicions.values().map(note).chain(unconfirmed).collect(),
            coverage: coverage(state),
            setups: setups(state),
            not_reached: not_reached(state),
            unknown: state.reasons.values().map(note).collect(),
            gaps: header.map(|header| header.gaps.clone()).unwrap_or_default(),
            skipped: skipped(state),
            time: time(state),
            assertions: state.assertions.clone(),
        }
    }

    /// Records an error of the command itself, so that the reports agree with its exit code.
    pub fn add_error(&mut self, code: ExitCode, error: &str) {
        self.exit_code = self.exit_code.merge(code);
        self.conclusion = format!("{error}; {}", self.conclusion);
    }

    /// Returns the variants of each finding. New ones come first, then the symptom in the title,
    /// and then those that were shrunk.
    pub fn variants(&self) -> Vec<Vec<&Finding>> {
        let mut titles = BTreeSet::new();
        let mut groups = Vec::new();
        for first in &self.findings {
            let is_new_title = titles.insert(&first.title);
            if !is_new_title {
                continue;
            }
            let has_title = |finding: &&Finding| finding.title == first.title;
            let mut variants = Vec::from_iter(self.findings.iter().filter(has_title));
            variants.sort_by_key(|it| {
                let is_named = it.title == it.symptom;
                (it.known, !is_named, !it.shrunk, it.reproduced.hits == 0, it.needs.len())
            });
            groups.push(variants);
        }
        groups
    }

    /// Returns all fingerprints of the findings, each with the faults that it needs.
    pub fn known_lines(&self) -> BTreeSet<String> {
        let mut lines = BTreeSet::new();
        for finding in &self.findings {
            for it in [&finding.fingerprint, &finding.symptom].into_iter().chain(&finding.also) {
                lines.extend([it.clone(), with_needs(it, &finding.needs)]);
            }
        }
        lines
    }
}

fn is_zero(count: &u64) -> bool {
    *count == 0
}

fn finding(mut group: Group, number: u64, known: &Known) -> Finding {
    // A run that verifies a fix must not pass because a fault was skipped. In a storm, some are.
    let first_rule = &group.workload["faults"][0];
    if group.is_shrunk && first_rule["after"].is_string() && !is_storm(first_rule) {
        merge(&mut group.workload, &json!({ "expect": { "faults": null } }));
    }
    let needs = if group.is_shrunk {
        group.needs.clone()
    } else {
        group.needs.without(&group.example.never_began)
    };
    Finding {
        known: group.is_known(known),
        fingerprint: group.printed_fingerprint(),
        symptom: with_outage_signature(&group.fingerprint, &group.signature),
        is_outage: group.stall().is_some(),
        summary: group.example.summary,
        explanation: group.example.explanation,
        needs: needs.to_string(),
        first_seconds: group.first.round(),
        seen: group.count,
        reproduced: group.rate,
        confirming: group.confirming,
        shrunk: group.is_shrunk,
        workload: file_text(&format!("finding-{number}"), &group.workload),
        run: group.example.directory,
        title: group.title,
        also: group.also,
        workload_file: None,
        bundle: None,
        command: None,
    }
}

/// Blames faults only if they have caused it again on a new cluster.
fn suspicion(group: Group) -> Note {
    let summary = group.example.summary;
    let text = if group.observation.certainty == Certainty::Unexplained {
        format!("unexplained: {summary}")
    } else {
        match group.confirming {
            Rate { runs: 0, .. } => format!("not repeated yet: {summary}"),
            Rate { hits: 0, .. } if group.next.is_some() => {
                format!("not reproduced yet: {summary}")
            }
            Rate { hits: 0, .. } => format!("not reproduced: {summary}"),
            _ => format!("reproduced by {}: {summary}", group.needs),
        }
    };
    let explanation = group.example.explanation;
    Note { explanation, run: group.example.directory, ..line(text, group.count) }
}

/// Returns what all shards have left out: the intersection of their lists, and the rare requests
/// that any of them has seen.
fn skipped(state: &State) -> BTreeSet<String> {
    let each = state.endings.current().map(|ending| BTreeSet::from_iter(ending.skipped.clone()));
    let mut skipped = each.reduce(|all, next| &all & &next).unwrap_or_default();
    skipped.extend(super::gaps::rare_requests(state));
    for text in state.routine_messages.values() {
        skipped.insert(format!("a crash message that the run without faults has too: {text}"));
    }
    skipped
}

fn time(state: &State) -> BTreeMap<&'static str, f64> {
    let mut time = BTreeMap::new();
    let mut add = |name, seconds: f64| *time.entry(name).or_default() += seconds.max(0.0).round();
    for (purpose, spent) in &state.spent {
        match purpose {
            Purpose::Baseline | Purpose::Failover | Purpose::Files | Purpose::Effects => {
                add("learning", spent.seconds)
            }
            Purpose::Confirm => add("confirming", spent.seconds),
            Purpose::Explore(_) => {
                add("new scenarios", spent.new_seconds);
                add("repeated scenarios", spent.scenario_seconds - spent.new_seconds);
                add("starts and final checks", spent.seconds - spent.scenario_seconds);
            }
        }
    }
    if state.discarded > 0.0 {
        add("repeats on a slow host", state.discarded);
    }
    time
}

fn note(tally: &Tally) -> Note {
    Note { run: tally.directory.clone(), ..line(tally.text.clone(), tally.count) }
}

fn line(text: String, count: u64) -> Note {
    Note { text, explanation: Vec::new(), count, run: None, command: None }
}

fn coverage(state: &State) -> Vec<Coverage> {
    let mut families: BTreeMap<Family, Coverage> = BTreeMap::new();
    for (name, plays) in &state.scenarios {
        let row = families.entry(plays.family).or_default();
        row.family = plays.family.label();
        row.scenarios += 1;
        row.played += u64::from(plays.complete > 0);
        row.not_reached += u64::from(plays.complete == 0 && plays.tries > 0);
        row.plays += plays.complete;
        row.with_snapshot += plays.with_snapshot;
        let result = match (plays.has_failed, plays.has_passed) {
            (true, _) => ScenarioResult::Failed,
            (false, false) => ScenarioResult::NotReached,
            (false, true) => ScenarioResult::Passed,
        };
        if plays.tries > 0 {
            row.results.insert(name.clone(), result);
        }
    }
    families.into_values().collect()
}

fn setups(state: &State) -> BTreeMap<String, Vec<String>> {
    let mut setups: BTreeMap<String, Vec<String>> = BTreeMap::new();
    let checked = state.choices.iter().filter(|(_, uses)| uses.checked > 0);
    for (key, value) in checked.filter_map(|(choice, _)| choice.split_once('=')) {
        setups.entry(key.into()).or_default().push(value.into());
    }
    let is_own = |key: &str| {
        ["expect.copies", "system.observe_files"].contains(&key) || key.starts_with(FAULTS)
    };
    setups.retain(|key, values| !is_own(key) && values != &["default"]);
    setups
}

fn not_reached(state: &State) -> Vec<Note> {
    let mut notes = Vec::new();
    if state.lacks_crash_points() {
        let text = "crash points: the nodes do not serve while their file operations are observed";
        notes.push(line(text.into(), state.spent(Purpose::Files).runs));
    }
    for (choice, uses) in state.choices.iter() {
        notes.extend(uses.failure().map(|why| line(format!("{choice}: {why}"), 1)));
    }
    for (name, client) in state.unsupported.iter() {
        notes.push(line(format!("`{name}`: the adapter for `{client}` lacks it"), 1));
    }

    // No user misses a particular random combination.
    let missed = state
        .scenarios
        .iter()
        .filter(|(_, plays)| plays.complete == 0 && plays.family != Family::Random);
    let mut missed = missed.filter_map(|(name, plays)| {
        Some(line(format!("{name}: {}", plays.missed.as_ref()?), plays.tries))
    });
    notes.extend(missed.by_ref().take(MISSED_MAX));
    let others = missed.count() as u64;
    if others > 0 {
        notes.push(line(counted(others, "more scenario"), 1));
    }
    notes
}
