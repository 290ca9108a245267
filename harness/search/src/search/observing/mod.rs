//! Reduces a finished run to its record: which scenarios it played, and what went wrong in which.

mod baseline;
mod interrupted;
mod log_lines;
mod requests;
pub(super) mod sightings;
mod stalls;
mod waits;

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::path::Path;

use checker::analysis::{Judgement, Unknown};
use checker::history::{self, Access, Event, History, Recorder, View};
use checker::nemesis::{FaultLine, NodeLine, Note};
use checker::report::{CheckReport, WarningKind};
use checker::run_checks::{
    commands, convergence, durable_copies, evidence, node_logs, nodes_alive, progress, recovery,
    warnings,
};
use checker::verdict::{FaultReport, Verdict};
use checker_timeline::outages::Gaps;
use faultline_base::recorder::STALLED;
use serde_json::Value;

use self::log_lines::Explained;
use self::sightings::{believed_status, sightings, withheld};
use super::job::Job;
use super::scenarios::crash_points;
use super::scenarios::scenario::{ABSENCES, Family, Scenario};
use super::state::record::{Outcome, Played, Purpose, Record, Sighting, UnknownCause};
use super::state::stalls::Certainty;
use super::timing::{MissedFailover, Timing};
use crate::runner::{Run, RunResult};

/// The error of a client adapter that lacks an operation.
const NOT_SUPPORTED: &str = "error 10:";

/// A run that has a verdict.
struct Observed<'a> {
    job: &'a Job,
    directory: &'a Path,
    run_verdict: &'a Judgement,
    history: History,
    /// The time of each scenario that began, until the next one does.
    spans: Vec<Range<u64>>,
    /// Whether the end of the search cut it short.
    was_interrupted: bool,
    /// A cache, because finding it reads the logs.
    stall: OnceCell<Option<Sighting>>,
    /// A cache of the times without an acknowledged write.
    write_gaps: OnceCell<Gaps>,
}

/// Returns the record of a run that ended so many seconds into the search.
pub(super) fn observe(job: &Job, run: &Run, ended: f64) -> Record {
    let mut record = Record {
        number: job.number,
        purpose: job.purpose,
        setup: job.setup.clone(),
        outcome: Outcome::Failed(run.error.clone().unwrap_or_default()),
        unknown_cause: None,
        cannot_pass: None,
        has_stalled: false,
        ended,
        took: run.took.as_secs_f64(),
        discarded: run.earlier.iter().map(|attempt| attempt.took_ms).sum::<u64>() as f64 / 1e3,
        earlier: run.earlier.iter().map(|attempt| attempt.reason.clone()).collect(),
        timing: Timing::default(),
        scenarios: Vec::new(),
        violations: Vec::new(),
        suspicions: Vec::new(),
        workload: Value::Null,
        schedule: None,
        points: Vec::new(),
        requests: BTreeSet::new(),
        rare_requests: BTreeSet::new(),
        unsupported: Vec::new(),
        pointless: BTreeSet::new(),
        copies: None,
        assertions: BTreeMap::new(),
        directory: None,
    };

    let mut began = 0;
    if let Some(RunResult { directory, run_verdict }) = &run.result {
        // Without the history, no scenario counts, but the violations still do.
        let history = History::read(&directory.join("history.jsonl"));
        let history = history.unwrap_or_else(|_| Recorder::new().history());
        let observed = Observed {
            job,
            directory,
            run_verdict,
            spans: spans(job, &history),
            history,
            was_interrupted: run.was_interrupted,
            stall: OnceCell::new(),
            write_gaps: OnceCell::new(),
        };
        observed.fill(&mut record);
        began = observed.spans.len();
    } else if let (Purpose::Explore(_), Some(directory)) = (job.purpose, run.directory()) {
        // Other clusters have started, so this one may have met a bug.
        record.suspicions = log_lines::crash_messages(&directory, &Explained::default());
    }

    if run.was_interrupted {
        record.outcome = Outcome::Interrupted;
        record.scenarios = Vec::new();
        record.unknown_cause = None;
        record.suspicions.clear();
        record.cannot_pass = None;
    } else if record.scenarios.is_empty() {
        record.scenarios = job.scenarios.iter().map(never_began).collect();
    }

    if job.purpose == Purpose::Confirm {
        record.workload = job.workload.clone();
    } else if !record.violations.is_empty() {
        record.workload = job.history(began, run.plan.seed);
    }
    record
}

fn never_began(scenario: &Scenario) -> Played {
    let Scenario { name, needs, .. } = scenario.clone();
    Played { name, needs, missed: Some("its cluster never served".into()), ..Played::default() }
}

/// Returns the time from the start of each scenario to that of the next, or to the final reads.
fn spans(job: &Job, history: &History) -> Vec<Range<u64>> {
    let mut started = Vec::from_iter(Note::RuleStarted.lines(history));
    started.dedup_by_key(|event| scenario_of(job, event));
    let starts: Vec<_> = started.iter().map(|event| event.time).collect();
    let last = history.phase("final-reads").or_else(|| history.phase("end"));
    let ends = starts.iter().skip(1).copied().chain([last.map_or(u64::MAX, |event| event.time)]);
    starts.iter().zip(ends).map(|(start, end)| *start..end).collect()
}

/// Converts to seconds, rounded down to whole milliseconds.
fn seconds(nanoseconds: u64) -> f64 {
    (nanoseconds / 1_000_000) as f64 / 1e3
}

impl Observed<'_> {
    fn fill(&self, record: &mut Record) {
        record.violations = sightings(self.job, self.run_verdict, &self.history, &self.spans);
        (record.outcome, record.unknown_cause) = self.final_outcome(record);
        record.timing = self.timing();
        self.fill_scenarios(record);
        record.assertions = commands::reached(&self.run_verdict.checks);
        record.copies = self.copies();
        let requests = requests::seen(&self.history, &self.job.setup);
        record.requests = requests.worth_a_scenario;
        record.rare_requests = requests.rare;
        let refusals =
            self.run_verdict.failures.iter().filter(|it| it.reason.starts_with(NOT_SUPPORTED));
        record.unsupported = refusals.flat_map(|it| it.operations.keys().cloned()).collect();

        record.suspicions = log_lines::crash_messages(self.directory, &self.explained_crashes());
        record.suspicions.retain(|it| !self.is_reported_crash(&it.group));
        record.suspicions.extend(believed_status(self.run_verdict));
        self.fill_for_purpose(record);
        for sighting in &mut record.violations {
            sighting.never_began = self.never_began(&sighting.rules);
        }
    }

    /// Returns the outcome of the run, given the violations in `record`. A check that may have seen
    /// a violation makes it unknown.
    fn final_outcome(&self, record: &Record) -> (Outcome, Option<UnknownCause>) {
        let is_outage =
            self.stall().is_some_and(|it| it.observation.certainty == Certainty::Violation);
        let has_stopped_serving = is_outage && self.successes() > 0;
        let is_violated = !record.violations.is_empty()
            || self.is_violated(progress::NAME)
            || has_stopped_serving;
        let (outcome, cause) = if is_violated { (Outcome::Checked, None) } else { self.outcome() };

        let mut checks = self.run_verdict.checks.iter();
        match checks.find_map(|it| withheld(it, self.is_users_limit(it))) {
            Some(why) if !matches!(outcome, Outcome::Failed(_)) => {
                (Outcome::Unknown(why), Some(UnknownCause::PossibleViolation))
            }
            _ => (outcome, cause),
        }
    }

    fn fill_scenarios(&self, record: &mut Record) {
        record.scenarios = self.played(record.took);
        // A crash often keeps the rest of its scenario from happening.
        for sighting in record.violations.iter().filter(|it| it.rules.len() == 1) {
            if let Some(played) = record.scenarios.get_mut(sighting.rules[0]) {
                played.missed = None;
            }
        }
        self.note_snapshots(&mut record.scenarios);
    }

    /// Marks the scenarios during which a node installed a snapshot.
    fn note_snapshots(&self, scenarios: &mut [Played]) {
        let Some(snapshots) = &self.job.snapshots else { return };
        log_lines::for_each_with_time(self.directory, |time, line| {
            let rule = self.spans.iter().position(|span| span.contains(&time));
            if let Some(played) = rule.and_then(|rule| scenarios.get_mut(rule)) {
                played.has_snapshot |= snapshots.is_installed_by(line);
            }
        });
    }

    /// Adds the stall of the run, and what a learning run was meant to find out.
    fn fill_for_purpose(&self, record: &mut Record) {
        match self.job.purpose {
            Purpose::Baseline => return self.fill_baseline(record),
            // A system need not fail over, but it has to recover.
            Purpose::Failover if self.final_outage().or_else(|| self.unready_node()).is_none() => {}
            _ => record.violations.extend(self.stall().cloned()),
        }

        // A short fault, or one on another node, may just have met nothing.
        let hit_leader = self.job.scenarios.iter().all(Scenario::aims_at_leader);
        match self.job.purpose {
            Purpose::Files => {
                let phases: Vec<_> = self.job.scenarios.iter().map(|it| it.name.as_str()).collect();
                record.points = crash_points::observed(self.history.nemesis(), &phases);
            }
            Purpose::Failover if hit_leader && !record.timing.ever_fails_over() => {
                record.pointless = self.pointless();
            }
            _ => {}
        }
    }

    /// Whether the user has set the time limit of a check. A limit that the search has chosen gives
    /// a stall instead (`stalls.rs`).
    fn is_users_limit(&self, check: &CheckReport) -> bool {
        match check.name.as_str() {
            recovery::NAME => self.job.requires_recovery,
            progress::NAME => self.job.requires_progress,
            convergence::NAME | nodes_alive::NAME => false,
            _ => true,
        }
    }

    fn explained_crashes(&self) -> Explained<'_> {
        let crashed = log_lines::crashed_nodes(&self.history, self.run_verdict);
        Explained { crashed, with_broken_disks: self.with_broken_disks() }
    }

    /// Whether `node-logs` has a violation for the crash message with this signature.
    fn is_reported_crash(&self, signature: &str) -> bool {
        let Some(check) = self.check(node_logs::NAME) else { return false };
        self.lines(Note::CrashMessage).map(NodeLine::of).any(|crash| {
            let is_reported = check.violations.iter().any(|it| it.time == crash.matched_ns());
            is_reported && crash.what() == Some(signature)
        })
    }

    fn lines(&self, note: Note) -> impl Iterator<Item = &Event> {
        note.lines(&self.history)
    }

    fn check(&self, name: &str) -> Option<&CheckReport> {
        self.run_verdict.check(name)
    }

    fn is_violated(&self, name: &str) -> bool {
        self.check(name).is_some_and(|check| check.verdict == Verdict::Invalid)
    }

    fn successes(&self) -> u64 {
        self.run_verdict.operations.values().map(|counts| counts.ok).sum()
    }

    /// Returns the acknowledged writes.
    fn writes(&self) -> impl Iterator<Item = View<'_>> {
        let acknowledged = self.history.views().filter(|it| it.outcome() == history::Outcome::Ok);
        acknowledged.filter(|it| Access::in_run(it.f(), it.key().is_some()).may_write())
    }

    /// Returns the kinds of faults that were all injected, and all had no effect.
    fn pointless(&self) -> BTreeSet<String> {
        let faults = &self.run_verdict.faults;
        let is_pointless = |kind: &String| {
            faults
                .iter()
                .filter(|it| it.kind == *kind)
                .all(|it| it.began.is_some() && self.run_verdict.is_without_effect(it))
        };
        faults.iter().map(|fault| fault.kind.clone()).filter(is_pointless).collect()
    }

    /// Returns the outcome of a run without a violation, and the cause if that is unknown.
    fn outcome(&self) -> (Outcome, Option<UnknownCause>) {
        let is_open = |check: &&CheckReport| {
            let is_ignored = check.name == durable_copies::NAME
                || has_only_injected_status(check)
                || check.name == warnings::NAME && !self.has_blind_clients();
            check.verdict != Verdict::Valid && !is_ignored
        };
        // Missing evidence decides the search. A cluster that did not recover explains the others.
        let cause = Unknown::of(self.run_verdict).map(|unknown| &unknown.check.name);
        // `false` sorts first: the evidence check, then violated checks, then the unknown one.
        let rank = |check: &&CheckReport| {
            (
                check.name != evidence::NAME,
                check.verdict != Verdict::Invalid,
                Some(&check.name) != cause,
            )
        };
        let Some(check) = self.run_verdict.checks.iter().filter(is_open).min_by_key(rank) else {
            return (Outcome::Checked, None);
        };

        let mut operations = self.run_verdict.operations.iter();
        let has_written =
            operations.any(|(name, counts)| Access::of(name).may_write() && counts.ok > 0);
        if has_written {
            let (name, detail) = if self.gave_up() {
                (recovery::NAME, STALLED)
            } else {
                (check.name.as_str(), check.detail.as_str())
            };
            let why = format!("{name}: {detail}");
            return (Outcome::Unknown(why), Some(UnknownCause::Check(name.into())));
        }

        let problem = self.lines(Note::Problem).find_map(|event| FaultLine::of(event).what());
        let error = self.run_verdict.failures.first().map(|failure| failure.reason.as_str());
        let why = error.or(problem).unwrap_or(&check.detail);
        (Outcome::Failed(format!("no write succeeded: {why}")), None)
    }

    /// Whether a run has the only warning that keeps it from counting. The others are stalls, or
    /// are about the workload that the search has written. A search with such clients cannot pass,
    /// but may find a bug, so its baseline does not end it.
    fn has_blind_clients(&self) -> bool {
        self.job.purpose != Purpose::Baseline
            && self.warning(WarningKind::UnknownOutcomes).is_some()
    }

    fn timing(&self) -> Timing {
        let drive = self.history.phase("drive").map(|it| it.time);
        let heal = self.history.phase("heal").map(|it| it.time);
        let mut timing = Timing { start: seconds(drive.unwrap_or_default()), ..Timing::default() };

        // An outage must not raise the limit for the next one.
        if self.lines(Note::Operator).next().is_none() && !self.is_violated(progress::NAME) {
            timing.longest_wait = self.longest_wait();
        }

        match (self.job.purpose, drive.zip(heal)) {
            (Purpose::Baseline, Some((drive, heal))) => {
                let rate = |count: u64| (count as f64 / seconds(heal - drive).max(0.1)).ceil();
                timing.rate = rate(self.successes());
                timing.writes = Some(rate(self.writes().count() as u64));
                let asked = BTreeSet::from_iter(self.history.views().map(|it| it.node())).len();
                let accepting = BTreeSet::from_iter(self.writes().map(|it| it.node())).len();
                timing.accepting =
                    if accepting > 0 { Some(accepting as f64 / asked as f64) } else { None };
            }
            (Purpose::Failover, _) => self.measure_failover(&mut timing),
            _ => {}
        }
        timing
    }

    /// Adds the failover time of each fault to `timing`, or that no failover came.
    fn measure_failover(&self, timing: &mut Timing) {
        for event in self.lines(Note::Waited) {
            let wait = FaultLine::of(event);
            let scenario = scenario_of(self.job, event).and_then(|it| self.job.scenarios.get(it));
            let Some(fault) = scenario.and_then(|it| it.needs.kinds().next()) else { continue };
            let waited = wait.waited_ns().unwrap_or_default();
            if wait.missed().is_none() {
                timing.failover.insert(fault.into(), Some(seconds(waited)));
            } else {
                timing.failover.insert(fault.into(), None);
                let election = self.first_election(event.time.saturating_sub(waited)..event.time);
                let missed = MissedFailover { waited: seconds(waited), election };
                timing.missed.insert(fault.into(), missed);
            }
        }
    }

    /// Returns the seconds until another node than the victim was seen to lead.
    fn first_election(&self, time: Range<u64>) -> Option<f64> {
        let victim = &self.lines(Note::Named).next()?.node;
        let mut leaders = self.history.nemesis().iter().filter(|event| event.f == "leader");
        let elected = leaders.find(|event| time.contains(&event.time) && event.node != *victim)?;
        Some(seconds(elected.time - time.start))
    }

    /// Returns the seconds of the longest wait for the cluster that ended well.
    fn longest_wait(&self) -> f64 {
        let waits =
            self.lines(Note::Waited).chain(self.lines(Note::RuleStarted)).map(FaultLine::of);
        let waits = waits.filter(|it| it.missed().is_none() && it.event()["file"].is_null());
        let heal = self.history.phase("heal");
        let end = self.history.phase("final-reads");
        let mut checks = self.run_verdict.checks.iter().filter(|it| it.name != warnings::NAME);
        let has_passed = checks.all(|check| check.verdict == Verdict::Valid);
        let last = match (heal, end) {
            (Some(heal), Some(end)) if has_passed => Some(end.time.saturating_sub(heal.time)),
            _ => None,
        };
        seconds(waits.filter_map(|wait| wait.waited_ns()).chain(last).max().unwrap_or_default())
    }

    /// Returns the scenarios that began, in a run that took so many seconds.
    fn played(&self, took: f64) -> Vec<Played> {
        let scenarios = self.job.scenarios.iter();
        let played =
            scenarios.zip(&self.spans).enumerate().map(|(place, (scenario, span))| Played {
                seconds: seconds(span.end - span.start).min(took),
                missed: self.missed(place, scenario),
                ..never_began(scenario)
            });
        played.collect()
    }

    /// Returns why a fault of the scenario at this place had no effect, if one had none.
    fn missed(&self, place: usize, scenario: &Scenario) -> Option<String> {
        if scenario.family == Family::CrashStorm && !self.has_reached_crash_point() {
            return Some("no node executed any of its file operations".into());
        }
        let faults = self.faults_of(&[place]);
        let faults = || faults.iter();
        // A crash within a hook makes the hook fail.
        let is_cut_short = |kind: &str| kind == "hook" && scenario.needs.has_crash_point();
        // A reset may come before the connections of the last one are back, and clients may not
        // get as far as the nth request. In a storm, another fault may have taken the target.
        let had_other_hit = |kind: &str| {
            (scenario.family.is_storm() || ["connections", "responses"].contains(&kind))
                && faults().any(|it| it.kind == kind && it.effective)
        };
        // A storm takes nodes away in many ways, so it can do without one of them.
        let is_absence = |kind: &str| ABSENCES.contains(&kind) || kind == "restart";
        let had_absence = faults().any(|it| is_absence(&it.kind) && it.effective);
        let is_one_of_many =
            |kind: &str| scenario.family.is_storm() && is_absence(kind) && had_absence;
        let is_tolerated =
            |kind: &str| is_cut_short(kind) || had_other_hit(kind) || is_one_of_many(kind);

        let fault = faults().find(|it| !it.effective && !is_tolerated(&it.kind))?;
        Some(format!("{}: {}", fault.kind, fault.effect))
    }

    fn has_reached_crash_point(&self) -> bool {
        let mut waits = self.lines(Note::Waited).map(FaultLine::of);
        waits.any(|wait| wait.event()["file"].is_object() && wait.missed().is_none())
    }

    /// Returns the faults of the scenarios at some places.
    fn faults_of(&self, scenarios: &[usize]) -> Vec<&FaultReport> {
        let lines = self.history.nemesis().iter();
        let lines = lines
            .filter(|it| scenario_of(self.job, it).is_some_and(|own| scenarios.contains(&own)));
        let ids: BTreeSet<_> = lines.filter_map(|event| event.fault.as_ref()).collect();
        self.run_verdict.faults.iter().filter(|fault| ids.contains(&fault.id)).collect()
    }

    /// Returns the kinds of fault that some scenarios have planned, but not injected. A finding
    /// that a repetition shows has the faults of all its rules.
    fn never_began(&self, scenarios: &[usize]) -> BTreeSet<String> {
        let faults = match self.job.purpose {
            Purpose::Confirm => self.run_verdict.faults.iter().collect(),
            _ => self.faults_of(scenarios),
        };
        let has_begun =
            |kind: &String| faults.iter().any(|it| it.kind == *kind && it.began.is_some());
        faults.iter().map(|fault| fault.kind.clone()).filter(|kind| !has_begun(kind)).collect()
    }

    /// Returns the fewest durable copies that an acknowledged write had.
    fn copies(&self) -> Option<u64> {
        let counts = self.check(durable_copies::NAME)?.figures.get("writes_by_copies")?;
        counts.as_object()?.keys().filter_map(|copies| copies.parse().ok()).min()
    }
}

/// Whether a check is violated only because clients believed an injected status.
fn has_only_injected_status(check: &CheckReport) -> bool {
    let believed = &check.attachments.from_injected_status;
    !believed.is_empty() && check.fingerprints().iter().all(|it| believed.contains(it))
}

/// Returns the rule of a nemesis line, counted from 0.
fn rule_of(event: &Event) -> Option<usize> {
    (FaultLine::of(event).rule()? as usize).checked_sub(1)
}

/// Returns the place of the scenario to which a nemesis line belongs.
fn scenario_of(job: &Job, event: &Event) -> Option<usize> {
    job.scenario_of(rule_of(event)?)
}
