//! The failures and passes of one campaign or search.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::path::{Path, PathBuf};

use anyhow::Context;
use checker::run_checks::warnings;
use faultline_base::bounded_file::{RECORDED_MIB_MAX, read_text};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Column, name_of};
use crate::campaign::{Case, Origin, Record, Results, RunOutcome};
use crate::known::{Known, stands_for};
use crate::runner::Build;
use crate::search::{self, is_search};

/// A workload as it was run. Only its seeds and the build may differ from night to night: the
/// passes of an edited workload may just lack the fault.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Workload {
    pub(super) path: PathBuf,
    hash: String,
    settings: Vec<String>,
    pub(super) guarantee: Option<String>,
    is_simulated: bool,
}

/// Runs, each as a hash. A seed counts once for each build, however many nights have it.
pub(super) type RunSet = BTreeSet<u64>;

/// The count of a finding is untrusted.
const SEEN_MAX: u64 = 100_000;

/// One result.
#[derive(Debug)]
pub struct Night {
    /// Its canonical path.
    pub(super) directory: PathBuf,
    pub(super) tested: Tested,
    pub(super) failures: BTreeMap<String, Occurrences>,
    /// A search has none. It may never play the scenario of a failure, so its runs prove no fix.
    pub(super) runs: BTreeMap<Workload, Runs>,
}

/// When a result began, and with which build, if that is known.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct Tested {
    /// The name of its directory.
    pub name: String,
    /// When it began, as in RFC 3339.
    pub started: Option<String>,
    /// The build that it has tested.
    pub build: Option<Build>,
}

/// The runs of one night that had a failure.
#[derive(Debug, Default)]
pub(super) struct Occurrences {
    pub(super) runs: RunSet,
    pub(super) by_workload: BTreeMap<Workload, RunSet>,
    pub(super) is_accepted: bool,
    /// The log lines of a crash, under which another night may list it.
    pub(super) aliases: BTreeSet<String>,
    /// The command that repeats one of them, and its directory within that of the night.
    pub(super) command: String,
    pub(super) run: Option<PathBuf>,
    /// For a warning: its message in that run.
    pub(super) warning: Option<String>,
}

/// The runs of one workload that had a verdict, and those of them that passed.
#[derive(Debug, Default)]
pub(super) struct Runs {
    pub(super) checked: RunSet,
    pub(super) passed: RunSet,
}

/// The parts of `search.json` that are compared.
#[derive(Deserialize)]
struct Search {
    #[serde(default)]
    origins: Vec<Origin>,
    findings: Vec<Finding>,
}

#[derive(Deserialize)]
struct Finding {
    fingerprint: String,
    also: Vec<String>,
    known: bool,
    seen: u64,
    run: Option<PathBuf>,
    command: Option<String>,
}

impl Night {
    /// Reduces the results of the campaign in `directory`.
    pub fn of_campaign(directory: &Path, results: &Results, known: &Known) -> Self {
        let mut night = Self::new(directory, &results.origins());
        for record in results.runs() {
            // A run that lacks evidence counts neither for a failure nor against it, and nor does a
            // warning that a slow host may explain.
            let lacks_evidence = record.outcome == RunOutcome::Undecided
                && record.unknown_check.as_deref() != Some(warnings::NAME);
            let counts = record.outcome != RunOutcome::Valid && !lacks_evidence;
            let warnings =
                Vec::from_iter(record.warnings.iter().filter(|it| counts && !it.slow_host));
            let id = id(record.plan.id());
            let runs = night.runs.entry(Workload::of(record)).or_default();
            if matches!(record.outcome, RunOutcome::Valid | RunOutcome::Violation)
                || !warnings.is_empty()
            {
                runs.checked.insert(id);
            }
            if record.outcome == RunOutcome::Valid {
                runs.passed.insert(id);
            }

            for fingerprint in record.distinct_violations() {
                let were_accepted = night.failures.get(fingerprint).is_none_or(|it| it.is_accepted);
                let seen = night.failures.entry(fingerprint.into()).or_default();
                seen.add_record(record, directory);
                let logged = record.logged_crashes.iter().filter(|it| it.exit == fingerprint);
                seen.aliases.extend(logged.map(|crash| crash.line.clone()));
                seen.is_accepted = were_accepted && known.accepts(record, fingerprint);
            }

            for warning in warnings {
                let seen = night.failures.entry(name_of(warning)).or_default();
                if seen.add_record(record, directory) {
                    seen.warning = Some(warning.to_string());
                }
            }
        }
        night
    }

    /// Reduces the summary of the search in `directory`.
    pub fn of_search(directory: &Path, summary: &search::Summary) -> Self {
        let search = serde_json::from_value(serde_json::json!(summary));
        Self::of_findings(directory, search.expect("it has these fields of a summary"))
    }

    pub(super) fn read(directory: &Path, known: &Known) -> anyhow::Result<Self> {
        if !is_search(directory) {
            return Ok(Self::of_campaign(directory, &Results::read(directory)?, known));
        }
        let file = directory.join("search.json");
        let read = || anyhow::Ok(serde_json::from_str(&read_text(&file, RECORDED_MIB_MAX)?)?);
        Ok(Self::of_findings(directory, read().with_context(|| file.display().to_string())?))
    }

    /// Returns the runs that had a failure. A name without a signature may fit several.
    pub(super) fn occurrences(&self, name: &str) -> Vec<&Occurrences> {
        self.failures_named(name).into_iter().map(|it| &self.failures[it]).collect()
    }

    /// Returns the fingerprints of the failures that a name stands for.
    pub(super) fn failures_named(&self, name: &str) -> Vec<&str> {
        if let Some((exact, _)) = self.failures.get_key_value(name) {
            return vec![exact];
        }
        let failures = self.failures.iter();
        let named =
            failures.filter(|(own, runs)| stands_for(name, own) || runs.aliases.contains(name));
        named.map(|(own, _)| own.as_str()).collect()
    }

    pub(super) fn column(&self) -> Column {
        let checked = self.runs.values().map(|runs| runs.checked.len() as u64).sum();
        let runs = if self.runs.is_empty() { None } else { Some(checked) };
        Column { tested: self.tested.clone(), runs }
    }

    /// Whether it began earlier. One without a date counts as earlier.
    pub(super) fn is_before(&self, other: &Self) -> bool {
        let dates = self.tested.started.as_ref().zip(other.tested.started.as_ref());
        dates.is_none_or(|(own, other)| own < other)
    }

    fn of_findings(directory: &Path, search: Search) -> Self {
        let mut night = Self::new(directory, &search.origins);
        for (number, finding) in search.findings.into_iter().enumerate() {
            let Finding { fingerprint, also, known, seen, run, command } = finding;
            let seen = (0..seen.clamp(1, SEEN_MAX)).map(|time| id((directory, number, time)));
            let run = run.filter(|run| run.is_relative() && directory.join(run).is_dir());
            for fingerprint in [fingerprint].into_iter().chain(also) {
                let found = night.failures.entry(fingerprint).or_default();
                // Each set of faults is a finding of its own, and may be accepted on its own.
                found.is_accepted = known && (found.is_accepted || found.runs.is_empty());
                found.add(seen.clone(), command.clone().unwrap_or_default(), run.clone());
            }
        }
        night
    }

    fn new(directory: &Path, origins: &[Origin]) -> Self {
        let directory = directory.canonicalize().unwrap_or_else(|_| directory.into());
        let latest = origins.iter().max();
        let tested = Tested {
            name: directory.file_name().unwrap_or_default().to_string_lossy().into(),
            started: latest.map(|origin| origin.started.clone()),
            build: latest.map(|origin| origin.build.clone()),
        };
        Self { directory, tested, failures: BTreeMap::new(), runs: BTreeMap::new() }
    }
}

impl Occurrences {
    /// Adds runs. The first one with a directory is the example. Returns whether it is this one.
    fn add(
        &mut self,
        runs: impl IntoIterator<Item = u64>,
        command: String,
        run: Option<PathBuf>,
    ) -> bool {
        let is_example = self.runs.is_empty() || self.run.is_none() && run.is_some();
        if is_example {
            self.command = command;
            self.run = run;
        }
        self.runs.extend(runs);
        is_example
    }

    /// The same for a run of the campaign in `directory`.
    fn add_record(&mut self, record: &Record, directory: &Path) -> bool {
        let id = id(record.plan.id());
        self.by_workload.entry(Workload::of(record)).or_default().insert(id);
        self.add([id], record.plan.command(), record.run_within(directory))
    }
}

impl Workload {
    fn of(record: &Record) -> Self {
        let case = Case::of(&record.plan);
        Self {
            path: case.workload.strip_prefix(".").unwrap_or(&case.workload).into(),
            hash: case.workload_hash(),
            is_simulated: case.variant.simulated,
            settings: case.variant.settings,
            guarantee: case.variant.guarantee,
        }
    }
}

fn id(run: impl std::hash::Hash) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one(run)
}

/// As in `v1.4 (3f2a1b9c), 2026-12-31`.
impl std::fmt::Display for Tested {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self.build.as_ref().zip(self.started.as_ref()) {
            Some((build, started)) => write!(f, "{build}, {started:.10}"),
            None => write!(f, "an unknown build in {}", self.name),
        }
    }
}
