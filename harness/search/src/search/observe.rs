//! Reduces a finished run to its record: which scenarios it played, and what went wrong in which.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::path::Path;

use checker::history::{Access, Event, History, Recorder, Stage};
use checker::judge::Unknown;
use checker::nemesis::{FaultLine, Note};
use checker::properties::{
    commands, convergence, durable_copies, evidence, nodes_alive, progress, recovery,
};
use checker::verdict::{CheckReport, Judgement, Verdict};
use faultline_base::bounded_file::{RECORDED_MIB_MAX, read_text};
use faultline_base::recorder::STALLED;
use serde_json::Value;

use super::job::Job;
use super::needs::Needs;
use super::record::{Outcome, Played, Purpose, Record, Sighting};
use super::scenario::{Family, Scenario};
use super::sightings::sightings;
use super::stalls::{Stall, is_patient};
use super::timing::Timing;
use super::{crash_points, log_lines, verdict};
use crate::runner::{Run, RunResult};
use crate::shrink::{as_rules, list};

/// The error of a client adapter that lacks an operation.
const NOT_SUPPORTED: &str = "error 10:";

/// A run that has a verdict.
struct Observed<'a> {
    job: &'a Job,
    directory: &'a Path,
    judgement: &'a Judgement,
    history: History,
    /// The time of each rule with `after` that began, until the next one does.
    spans: Vec<Range<u64>>,
}

/// Returns the record of a run that ended so many seconds into the search.
pub(super) fn observe(job: &Job, run: &Run, ended: f64) -> Record {
    let mut record = Record {
        number: job.number,
        purpose: job.purpose,
        setup: job.setup.clone(),
        outcome: Outcome::Failed(run.error.clone().unwrap_or_default()),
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
        unsupported: Vec::new(),
        copies: None,
        assertions: BTreeMap::new(),
        directory: None,
    };
    if let Some(RunResult { directory, judgement }) = &run.result {
        // Without the history, no scenario counts, but the violations still do.
        let history = History::read(&directory.join("history.jsonl"));
        let history = history.unwrap_or_else(|_| Recorder::new().history());
        Observed { job, directory, judgement, spans: spans(&history), history }.fill(&mut record);
    }
    if run.was_interrupted {
        (record.outcome, record.scenarios) = (Outcome::Interrupted, Vec::new());
        record.suspicions.clear();
        record.violations.retain(|it| Stall::of(&it.fingerprint).is_none());
    } else if record.scenarios.is_empty() {
        record.scenarios = job.scenarios.iter().map(never_began).collect();
    }
    if job.purpose == Purpose::Confirm || !record.violations.is_empty() {
        record.workload = job.workload.clone();
    }
    record
}

fn never_began(scenario: &Scenario) -> Played {
    let (name, needs) = (scenario.name.clone(), scenario.needs.clone());
    Played {
        name,
        needs,
        seconds: 0.0,
        missed: Some("its cluster never served".into()),
        stalled: false,
    }
}

fn spans(history: &History) -> Vec<Range<u64>> {
    let started = Note::RuleStarted.lines(history);
    let starts: Vec<_> = started.map(|event| event.time).collect();
    let last = history.phase("final-reads").or_else(|| history.phase("end"));
    let ends = starts.iter().skip(1).copied().chain([last.map_or(u64::MAX, |event| event.time)]);
    starts.iter().zip(ends).map(|(start, end)| *start..end).collect()
}

fn seconds(nanoseconds: u64) -> f64 {
    (nanoseconds / 1_000_000) as f64 / 1e3
}

impl Observed<'_> {
    fn fill(&self, record: &mut Record) {
        record.violations = sightings(self.job, self.judgement, &self.spans);
        let outcome = if record.violations.is_empty() { self.outcome() } else { Outcome::Checked };
        record.outcome = match self
            .judgement
            .checks
            .iter()
            .find_map(|it| verdict::withheld(it, self.is_users_limit(it)))
        {
            Some(why) if !matches!(outcome, Outcome::Failed(_)) => Outcome::Unknown(why),
            _ => outcome,
        };
        record.timing = self.timing();
        record.scenarios = self.played(record.took);
        // A crash often keeps the rest of its scenario from happening.
        for sighting in record.violations.iter().filter(|it| it.rules.len() == 1) {
            record.scenarios.get_mut(sighting.rules[0]).into_iter().for_each(|it| it.missed = None);
        }
        record.assertions = commands::reached(self.judgement);
        record.copies = self.copies();
        let refusals =
            self.judgement.failures.iter().filter(|it| it.reason.starts_with(NOT_SUPPORTED));
        record.unsupported = refusals.flat_map(|it| it.operations.keys().cloned()).collect();
        record.suspicions = log_lines::crash_messages(self.directory, &self.with_broken_disks());
        record
            .suspicions
            .retain(|it| !record.violations.iter().any(|found| found.summary.ends_with(&it.group)));
        match self.job.purpose {
            Purpose::Files => {
                let phases: Vec<_> = self.job.scenarios.iter().map(|it| it.name.as_str()).collect();
                record.points = crash_points::observed(self.history.nemesis(), &phases);
            }
            Purpose::Explore(_) | Purpose::Confirm => record.violations.extend(self.stall()),
            // A system need not fail over, but it has to recover.
            Purpose::Failover => {
                record.violations.extend(self.final_stall().and_then(|_| self.stall()))
            }
            Purpose::Baseline => {}
        }
        if self.is_swarm() && !record.violations.is_empty() {
            let text = read_text(&self.directory.join("schedule.jsonl"), RECORDED_MIB_MAX);
            let duration = self.job.workload["duration"].as_str().unwrap_or_default();
            let duration = humantime::parse_duration(duration).ok();
            record.schedule = text.ok().zip(duration).map(|(text, it)| as_rules(&text, it));
        }
    }

    /// A limit that the search has chosen counts only if the stall repeats (`stalls.rs`).
    fn is_users_limit(&self, check: &CheckReport) -> bool {
        match check.name.as_str() {
            recovery::NAME => self.job.requires_recovery,
            progress::NAME => self.job.requires_progress,
            convergence::NAME | nodes_alive::NAME => false,
            _ => true,
        }
    }

    fn is_swarm(&self) -> bool {
        self.job.workload["swarm"] == true
    }

    fn lines(&self, note: Note) -> impl Iterator<Item = &Event> {
        note.lines(&self.history)
    }

    fn check(&self, name: &str) -> Option<&CheckReport> {
        self.judgement.checks.iter().find(|check| check.name == name)
    }

    fn is_violated(&self, name: &str) -> bool {
        self.check(name).is_some_and(|check| check.verdict == Verdict::Invalid)
    }

    fn successes(&self) -> u64 {
        self.judgement.operations.values().map(|counts| counts.ok).sum()
    }

    /// Returns the outcome of a run without a violation.
    fn outcome(&self) -> Outcome {
        let is_open = |check: &&CheckReport| {
            check.verdict != Verdict::Valid && check.name != durable_copies::NAME
        };
        // Missing evidence decides the search. A cluster that did not recover explains the others.
        let cause = Unknown::of(self.judgement).map(|unknown| &unknown.check.name);
        let rank = |check: &&CheckReport| {
            (
                check.name != evidence::NAME,
                check.verdict != Verdict::Invalid,
                Some(&check.name) != cause,
            )
        };
        let Some(check) = self.judgement.checks.iter().filter(is_open).min_by_key(rank) else {
            return Outcome::Checked;
        };
        let mut operations = self.judgement.operations.iter();
        if operations.any(|(name, counts)| Access::of(name).may_write() && counts.ok > 0) {
            return Outcome::Unknown(match self.gave_up() {
                true => format!("{}: {STALLED}", recovery::NAME),
                false => format!("{}: {}", check.name, check.detail),
            });
        }
        let problem = self.lines(Note::Problem).find_map(|event| FaultLine::of(event).what());
        let error = self.judgement.failures.first().map(|failure| failure.reason.as_str());
        Outcome::Failed(format!(
            "no write succeeded: {}",
            error.or(problem).unwrap_or(&check.detail)
        ))
    }

    fn timing(&self) -> Timing {
        let [drive, heal] =
            ["drive", "heal"].map(|name| self.history.phase(name).map(|it| it.time));
        let mut timing = Timing { start: seconds(drive.unwrap_or_default()), ..Timing::default() };
        if self.lines(Note::Operator).next().is_none() {
            timing.longest_wait = self.longest_wait();
        }
        match (self.job.purpose, drive.zip(heal)) {
            (Purpose::Baseline, Some((drive, heal))) => {
                timing.rate = (self.successes() as f64 / seconds(heal - drive).max(0.1)).ceil();
            }
            (Purpose::Failover, _) => {
                for wait in self.lines(Note::Waited) {
                    let fault = self
                        .job
                        .scenarios
                        .get(rule_of(wait))
                        .and_then(|it| it.needs.kinds().next());
                    let waited = FaultLine::of(wait)
                        .waited_ns()
                        .filter(|_| FaultLine::of(wait).missed().is_none());
                    timing
                        .failover
                        .extend(fault.map(|fault| (fault.to_string(), waited.map(seconds))));
                }
            }
            _ => {}
        }
        timing
    }

    /// Returns the seconds of the longest wait for the cluster that ended well.
    fn longest_wait(&self) -> f64 {
        let waits =
            self.lines(Note::Waited).chain(self.lines(Note::RuleStarted)).map(FaultLine::of);
        let waits = waits.filter(|it| it.missed().is_none() && it.event()["file"].is_null());
        let [heal, end] = ["heal", "final-reads"].map(|name| self.history.phase(name));
        let last = heal.zip(end).filter(|_| self.judgement.verdict == Verdict::Valid);
        let last = last.map(|(heal, end)| end.time.saturating_sub(heal.time));
        seconds(waits.filter_map(|wait| wait.waited_ns()).chain(last).max().unwrap_or_default())
    }

    fn played(&self, took: f64) -> Vec<Played> {
        let scenarios = self.job.scenarios.iter();
        if self.job.purpose == Purpose::Explore(Family::Swarm) {
            let (needs, missed) = (Needs::default(), None);
            let name = scenarios.map(|scenario| scenario.name.clone()).collect();
            return vec![Played { name, needs, seconds: took, missed, stalled: false }];
        }
        let played = scenarios.zip(&self.spans).enumerate().map(|(rule, (scenario, span))| {
            let has_operator = self.lines(Note::Operator).any(|event| span.contains(&event.time));
            Played {
                name: scenario.name.clone(),
                needs: scenario.needs.clone(),
                seconds: seconds(span.end - span.start).min(took),
                missed: self.missed(rule, &scenario.needs),
                stalled: has_operator || rule + 1 == self.spans.len() && self.stall().is_some(),
            }
        });
        played.collect()
    }

    /// Returns why a fault of a rule had no effect, if one had none.
    fn missed(&self, rule: usize, needs: &Needs) -> Option<String> {
        let lines = self.history.nemesis().iter().filter(|event| rule_of(event) == rule);
        let ids: BTreeSet<_> = lines.filter_map(|event| event.fault.as_ref()).collect();
        let faults = || self.judgement.faults.iter().filter(|fault| ids.contains(&fault.id));
        // A crash within a hook makes the hook fail.
        let is_cut_short = |kind: &str| kind == "hook" && needs.crash_point().is_some();
        // A reset may come before the connections of the last one are back.
        let was_reset = |kind: &str| {
            kind == "connections" && faults().any(|it| it.kind == kind && it.effective)
        };
        let fault =
            faults().find(|it| !it.effective && !is_cut_short(&it.kind) && !was_reset(&it.kind))?;
        Some(format!("{}: {}", fault.kind, fault.effect))
    }

    /// Whether the run ended because the cluster had stopped serving.
    fn gave_up(&self) -> bool {
        self.lines(Note::Problem).any(|event| FaultLine::of(event).what() == Some(STALLED))
            && self.check(recovery::NAME).is_some_and(|it| it.verdict != Verdict::Valid)
    }

    /// Returns the stall that ended the run, unless a violation covers it.
    fn stall(&self) -> Option<Sighting> {
        let is_covered = self.job.requires_recovery && self.is_violated(recovery::NAME);
        if is_covered || self.is_violated(nodes_alive::NAME) || self.successes() == 0 {
            return None;
        }
        let (stall, what) =
            self.final_stall().or_else(|| Some((Stall::Other, self.missed_wait()?)))?;
        let (workload, last) = (&self.job.workload, self.spans.len().checked_sub(1));
        let all = list(&workload["faults"]);
        let rules = Vec::from_iter(last.map_or(0..all.len(), |last| last..last + 1));
        let stall = if self.may_stay_broken(stall) { Stall::Other } else { stall };
        Some(Sighting {
            fingerprint: stall.fingerprint().into(),
            summary: what,
            is_timeout: true,
            needs: Needs::of_rules(workload, rules.iter().filter_map(|rule| all.get(*rule))),
            rules,
        })
    }

    /// Returns what did not work again after the last heal.
    fn final_stall(&self) -> Option<(Stall, String)> {
        let limit = self.job.workload["expect"]["stall_limit"].as_str().unwrap_or_default();
        // In a confirming run, only a violation counts: the check may have an excuse.
        let is_first_look = self.job.purpose != Purpose::Confirm || !is_patient(&self.job.workload);
        if self.is_violated(recovery::NAME) || self.gave_up() && is_first_look {
            return Some((
                Stall::Outage,
                format!("the healed cluster did not serve within {limit}"),
            ));
        }
        let alive = self.check(nodes_alive::NAME).filter(|it| it.verdict == Verdict::Unknown)?;
        self.lines(Note::NotReady).next().map(|_| (Stall::Node, alive.detail.clone()))
    }

    /// Describes the wait of a rule for writes or for a node that was in vain, if any.
    fn missed_wait(&self) -> Option<String> {
        let waits = self.lines(Note::Waited).map(FaultLine::of);
        let missed = waits.filter(|it| it.event()["file"].is_null()).find_map(|it| it.missed());
        let between =
            self.lines(Note::NoRecovery).next().map(|_| "the healed cluster was slow to recover");
        missed.or(between).map(String::from)
    }

    /// Whether a correct system may need an operator after this run: a lock has lost its holder,
    /// or a node has corrupt files, or was not restarted after a disk error. Commands may just be
    /// slow.
    fn may_stay_broken(&self, stall: Stall) -> bool {
        let workload = &self.job.workload;
        let last = list(&workload["faults"]).get(self.spans.len().wrapping_sub(1));
        let needs = Needs::of_rules(workload, last);
        let is_restarted = needs.has("kill") || needs.has("terminate");
        stall == Stall::Outage
            && ["lock", "lease", "commands"]
                .iter()
                .any(|kind| workload["workload"]["kind"] == *kind)
            || needs.has("damage")
            || !is_restarted && !self.with_broken_disks().is_empty()
    }

    /// Returns the nodes that got errors from their disks, or corrupt data.
    fn with_broken_disks(&self) -> BTreeSet<&str> {
        let lines = || self.history.nemesis().iter();
        let breaks = |plan: &&Event| {
            plan.value["disk"]["error"].is_string() || plan.value["damage"].is_object()
        };
        let ids: BTreeSet<_> = lines().filter(breaks).map(|plan| &plan.fault).collect();
        let done =
            lines().filter(|event| event.stage == Some(Stage::Done) && ids.contains(&event.fault));
        done.flat_map(|event| FaultLine::of(event).nodes()).filter_map(|it| it.node()).collect()
    }

    fn copies(&self) -> Option<u64> {
        let counts = self.check(durable_copies::NAME)?.figures.get("writes_by_copies")?;
        counts.as_object()?.keys().filter_map(|copies| copies.parse().ok()).min()
    }
}

/// Returns the rule of a nemesis line, counted from 0.
fn rule_of(event: &Event) -> usize {
    (FaultLine::of(event).rule().unwrap_or_default() as usize).wrapping_sub(1)
}
