//! The failures and passes of one campaign or search.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::Context;
use faultline_base::bounded_file::{RECORDED_MIB_MAX, read_text};
use serde::{Deserialize, Serialize};

use crate::campaign::{Known, Origin, Results, RunOutcome};
use crate::runner::Build;
use crate::search::{self, is_search};

/// A workload with its settings. Its seeds and the build may differ from night to night.
pub(super) type Workload = (PathBuf, Vec<String>);

/// One result.
#[derive(Debug)]
pub struct Night {
    /// Its canonical path.
    pub(super) folder: PathBuf,
    pub(super) tested: Tested,
    pub(super) failures: BTreeMap<String, Occurrences>,
    /// A search has none. It may never play the scenario of a failure, so its runs prove no fix.
    pub(super) runs: BTreeMap<Workload, Runs>,
}

/// When a result began, and with which build. An older Faultline recorded neither.
#[derive(Clone, Debug, Serialize)]
pub struct Tested {
    /// The name of its directory.
    pub name: String,
    pub started: Option<String>,
    pub build: Option<Build>,
}

/// The runs of one night that had a failure.
#[derive(Debug, Default)]
pub(super) struct Occurrences {
    pub(super) count: u64,
    pub(super) by_workload: BTreeMap<Workload, u64>,
    pub(super) is_accepted: bool,
    /// The command that repeats one of them, and its directory within that of the night.
    pub(super) command: String,
    pub(super) run: Option<PathBuf>,
}

/// The runs of one workload that had a verdict, and those of them that passed.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Runs {
    pub(super) checked: u64,
    pub(super) passed: u64,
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
    /// Reduces the results of the campaign in `folder`.
    pub fn of_campaign(folder: &Path, results: &Results, known: &Known) -> Self {
        let mut night = Self::new(folder, &results.origins());
        for record in results.trials() {
            let workload = (record.plan.workload.clone(), record.plan.variant.settings.clone());
            let runs = night.runs.entry(workload.clone()).or_default();
            let has_passed = record.outcome == RunOutcome::Valid;
            runs.passed += u64::from(has_passed);
            runs.checked += u64::from(has_passed || record.outcome == RunOutcome::Violation);
            for fingerprint in record.distinct_violations() {
                let seen = night.failures.entry(fingerprint.into()).or_default();
                seen.add(1, record.plan.command(), record.run_within(folder));
                *seen.by_workload.entry(workload.clone()).or_default() += 1;
                seen.is_accepted = known.accepts(record, fingerprint);
            }
        }
        night
    }

    /// Reduces the summary of the search in `folder`.
    pub fn of_search(folder: &Path, summary: &search::Summary) -> anyhow::Result<Self> {
        Ok(Self::of_findings(folder, serde_json::from_value(serde_json::to_value(summary)?)?))
    }

    pub(super) fn read(folder: &Path, known: &Known) -> anyhow::Result<Self> {
        if !is_search(folder) {
            return Ok(Self::of_campaign(folder, &Results::read(folder)?, known));
        }
        let file = folder.join("search.json");
        let read = || anyhow::Ok(serde_json::from_str(&read_text(&file, RECORDED_MIB_MAX)?)?);
        Ok(Self::of_findings(folder, read().with_context(|| file.display().to_string())?))
    }

    /// Whether it began earlier. One without a date is from an older Faultline, so it did.
    pub(super) fn is_before(&self, other: &Self) -> bool {
        let dates = self.tested.started.as_ref().zip(other.tested.started.as_ref());
        dates.is_none_or(|(own, other)| own < other)
    }

    fn of_findings(folder: &Path, search: Search) -> Self {
        let mut night = Self::new(folder, &search.origins);
        for Finding { fingerprint, also, known, seen, run, command } in search.findings {
            let run = run.filter(|run| run.is_relative() && folder.join(run).is_dir());
            for fingerprint in [fingerprint].into_iter().chain(also) {
                let found = night.failures.entry(fingerprint).or_default();
                // Each set of faults is a finding of its own, and may be accepted on its own.
                found.is_accepted = known && (found.is_accepted || found.count == 0);
                found.add(seen.max(1), command.clone().unwrap_or_default(), run.clone());
            }
        }
        night
    }

    fn new(folder: &Path, origins: &[Origin]) -> Self {
        let folder = folder.canonicalize().unwrap_or_else(|_| folder.into());
        let latest = origins.iter().max();
        let tested = Tested {
            name: folder.file_name().unwrap_or_default().to_string_lossy().into(),
            started: latest.map(|origin| origin.started.clone()),
            build: latest.map(|origin| origin.build.clone()),
        };
        Self { folder, tested, failures: BTreeMap::new(), runs: BTreeMap::new() }
    }
}

impl Occurrences {
    /// Counts runs. The first one with a directory is the example.
    fn add(&mut self, count: u64, command: String, run: Option<PathBuf>) {
        if self.count == 0 || self.run.is_none() && run.is_some() {
            (self.command, self.run) = (command, run);
        }
        self.count += count;
    }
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
