//! The logs of a run on its own clock, merged with what the harness did and saw.
//!
//! `files.rs` and `events.rs` read the lines, and `excerpt.rs` chooses and folds some of them.

mod events;
mod excerpt;
mod files;
#[cfg(test)]
mod tests;
mod timestamps;

use std::collections::{HashMap, HashSet};
use std::path::Path;
use std::rc::Rc;

use checker::analysis::Judgement;
use checker::history::History;
use checker::input::InputLimits;
use checker::run_checks::incidents;
use checker::timeline::demands::Demands;
use checker::trace::{self, Trace};
use checker::verdict::Verdict;
use faultline_base::bounded_file::read_text;
use faultline_base::run_directory::RunInfo;
use faultline_base::run_directory::logs::kinds;
use serde::Serialize;

pub use self::excerpt::{Excerpt, Row, Selection};
use crate::stored::read_verdict;
use crate::story::Story;

/// The length of the excerpt in a report, in rows.
pub(crate) const ROWS_IN_REPORTS: usize = 40;
/// A report reads no further log once it has this many lines, so that it ends a run quickly.
pub(crate) const LINES_IN_REPORTS: usize = 1_000_000;

/// All lines of a run, in order of time.
#[derive(Debug, Default)]
pub struct MergedLog {
    lines: Vec<Line>,
    /// When each incident began.
    incidents: Vec<u64>,
    /// What led to the first violation, if there is one.
    pub around_violation: Option<Selection>,
    /// What led to the first violation of each fingerprint.
    around_kinds: Vec<(String, Selection)>,
    /// The start of the incident with the longest outage.
    worst_incident: u64,
    /// What is missing or inexact.
    pub caveats: Vec<String>,
}

#[derive(Debug)]
pub(crate) struct Line {
    /// Nanoseconds since the run began.
    pub(crate) time: u64,
    pub(crate) source: Rc<Source>,
    /// Its number in the file of its source, from 1.
    number: usize,
    text: String,
    /// A hash that similar messages share ([`kinds::kind`]).
    kind: u64,
    /// What the lines of one fold share: a hash of the file, the kind and the nodes that they name.
    series: u64,
    /// Whether nothing wrote its kind before the current incident.
    is_new: bool,
    /// Whether the passing runs of the campaign or search lack its kind.
    is_unusual: bool,
}

/// What wrote a line.
#[derive(Debug)]
pub(crate) struct Source {
    pub(crate) origin: Origin,
    /// Such as `n1`, `n1 (sidecar)` or `fault`.
    pub(crate) name: String,
    node: Option<String>,
    /// Its path within the run directory.
    pub(crate) file: Option<String>,
    has_estimated_times: bool,
    /// The command and its result, so that a failure is never folded into successes.
    execution: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Origin {
    Log,
    Status,
    Trace,
    /// The history: a fault, a new leader or an exit.
    Event,
    /// A violation, or one of its operations.
    Violation,
}

impl MergedLog {
    /// Reads a run directory. A run that failed or still goes on has no verdict.
    pub fn read(run: &Path, info: &RunInfo, verdict: Option<Judgement>) -> anyhow::Result<Self> {
        Self::read_within(run, info, verdict, usize::MAX)
    }

    fn read_within(
        run: &Path,
        info: &RunInfo,
        verdict: Option<Judgement>,
        lines_max: usize,
    ) -> anyhow::Result<Self> {
        let history = History::read(&run.join("history.jsonl"))?;
        let verdict = verdict.unwrap_or_else(|| without_checks(&history));
        let mut caveats = Vec::new();
        let traces = read_traces(&run.join("trace"), &mut caveats);
        let mut log = Self::of(run, info, &verdict, &history, &traces, lines_max);
        log.caveats.extend(caveats);
        Ok(log)
    }

    /// Reads a run for a report, with the verdict that it has stored.
    pub(crate) fn stored(run: &Path) -> anyhow::Result<Self> {
        Self::read_within(run, &RunInfo::read(run)?, read_verdict(run)?, LINES_IN_REPORTS)
    }

    /// Lets the violation with this fingerprint count as the first, if the run has one.
    pub(crate) fn focus_on(&mut self, fingerprint: &str) {
        if let Some((_, around)) = self.around_kinds.iter().find(|(own, _)| own == fingerprint) {
            self.around_violation = Some(around.clone());
        }
    }

    pub(crate) fn of(
        run: &Path,
        info: &RunInfo,
        verdict: &Judgement,
        history: &History,
        traces: &[Trace],
        lines_max: usize,
    ) -> Self {
        let story = Story::of(verdict, &info.plan.nodes);
        let mut caveats = Vec::new();
        let shutdown = events::shutdown(history).unwrap_or(u64::MAX);
        let mut around_kinds = Vec::new();
        for entry in &story.entries {
            let around = Selection::leading_to(entry);
            // What nodes log while they are stopped explains no earlier violation.
            let to = around.to.min(shutdown.max(entry.proof.time.unwrap_or(0)));
            let fingerprint = verdict.check(entry.check).map(|it| it.fingerprint(entry.proof));
            around_kinds.push((fingerprint.unwrap_or_default(), Selection { to, ..around }));
        }
        let around_violation = around_kinds.first().map(|(_, around)| around.clone());

        // Only lines from files are folded, so they get their series before events are added.
        let moment = around_violation.as_ref().map_or(0, |it| it.moment);
        let mut lines = files::lines(run, info, history, moment, lines_max, &mut caveats);
        lines.extend(events::of_traces(traces, "trace"));
        lines.extend(events::of_traces(&read_traces(&run.join("wire"), &mut caveats), "wire"));
        assign_series(&mut lines, run, &info.plan.nodes);
        lines.extend(events::of_run(history, verdict));
        // Proofs may share operations.
        let proofs = story.entries.iter().flat_map(events::of_violation);
        let mut seen = HashSet::new();
        lines.extend(proofs.filter(|line| seen.insert(line.text.clone())));
        lines.sort_by_key(|line| line.time);

        let worst = verdict.incidents.iter().max_by_key(|incident| incident.write_gap_ns);
        let mut log = Self {
            lines,
            incidents: verdict.incidents.iter().map(|incident| incident.began).collect(),
            around_violation,
            around_kinds,
            worst_incident: worst.map_or(0, |incident| incident.began),
            caveats,
        };
        log.mark(run, shutdown);
        log
    }

    /// Selects an incident, counted from 1, with the time until the next one.
    pub fn incident(&self, number: usize) -> Option<Selection> {
        let from = *self.incidents.get(number.checked_sub(1)?)?;
        let to = self.incidents.get(number).map_or(u64::MAX, |next| next.saturating_sub(1));
        Some(Selection::between(from, to))
    }

    pub fn incidents(&self) -> usize {
        self.incidents.len()
    }

    /// Returns the excerpt that stands for the run: around its violation, or its longest outage.
    pub(crate) fn highlights(&self) -> Excerpt<'_> {
        let outage =
            || Selection { moment: self.worst_incident, ..Selection::between(0, u64::MAX) };
        self.excerpt(&self.around_violation.clone().unwrap_or_else(outage)).within(ROWS_IN_REPORTS)
    }

    pub(crate) fn end(&self) -> u64 {
        self.lines.last().map_or(0, |line| line.time)
    }

    /// Marks the lines whose kind is new in their incident, or absent from the passing runs.
    fn mark(&mut self, run: &Path, shutdown: u64) {
        let passing = kinds::of_passing_runs(run);
        let mut first_seen = HashMap::new();
        for line in self.lines.iter_mut().filter(|line| !line.is_event()) {
            let incident = self.incidents.partition_point(|began| *began <= line.time);
            let first_incident = *first_seen.entry(line.kind).or_insert(incident);
            // Number 0 is the time before the first incident.
            line.is_new = first_incident == incident && incident > 0 && line.time < shutdown;
            line.is_unusual = line.source.origin != Origin::Trace
                && passing.as_ref().is_some_and(|kinds| !kinds.contains(&line.kind));
        }
    }
}

impl Line {
    fn new(time: u64, source: &Rc<Source>, number: usize, text: &str) -> Self {
        let source = source.clone();
        let kind = kinds::kind(text);
        Self {
            time,
            source,
            number,
            text: text.into(),
            kind,
            series: 0,
            is_new: false,
            is_unusual: false,
        }
    }

    fn is_event(&self) -> bool {
        matches!(self.source.origin, Origin::Event | Origin::Violation)
    }

    fn is_of(&self, nodes: &[String]) -> bool {
        self.source.node.as_ref().is_some_and(|node| nodes.contains(node))
    }
}

impl Source {
    fn new(origin: Origin, name: &str, node: Option<&str>) -> Self {
        let name = name.into();
        let node = node.map(String::from);
        Self { origin, name, node, file: None, has_estimated_times: false, execution: None }
    }
}

/// Stands in for the verdict of a run that failed or still goes on.
fn without_checks(history: &History) -> Judgement {
    let mut verdict = Judgement::of_checks(Vec::new());
    verdict.verdict = Verdict::Unknown;
    verdict.faults = checker::timeline::faults::faults(history);
    verdict.incidents = incidents::incidents(history, &Demands::of(history));
    verdict
}

/// Sets the series of each line, which decides with which other lines it may be folded.
fn assign_series(lines: &mut [Line], run: &Path, nodes: &[String]) {
    let hosts = read_text(&run.join("hosts"), 1).unwrap_or_default();
    let names = nodes.iter().map(String::as_str).chain(hosts.split_whitespace());
    let names = Vec::from_iter(names);
    for line in lines {
        let file =
            line.source.execution.as_deref().or(line.source.file.as_deref()).unwrap_or_default();
        line.series = line.kind ^ kinds::subject(file, &line.text, &names);
    }
}

fn read_traces(directory: &Path, caveats: &mut Vec<String>) -> Vec<Trace> {
    if !directory.is_dir() {
        return Vec::new();
    }
    trace::read_dir(directory, &InputLimits::default()).unwrap_or_else(|error| {
        caveats.push(format!("traces are left out: {error}"));
        Vec::new()
    })
}
