//! Finds the stall of a run, and decides of which kind it is and how much it proves.

use std::collections::BTreeSet;
use std::ops::Range;

use checker::history::{Event, Stage};
use checker::nemesis::{FaultLine, NodeLine, Note};
use checker::properties::baseline::Throughput;
use checker::properties::{nodes_alive, progress, recovery};
use checker::report::{Report, WarningKind};
use checker::verdict::Verdict;
use faultline_base::console::counted;

use super::{Observed, rule_of, seconds};
use crate::search::needs::Needs;
use crate::search::record::{Purpose, Sighting};
use crate::search::stalls::{Certainty, Observation, Stall};
use crate::shrink::list;

/// A stall in one run.
pub(super) struct Stalled {
    kind: Stall,
    certainty: Certainty,
    summary: String,
    /// The rule and the time of the wait that showed it, unless that came after the last rule.
    wait: Option<(usize, u64)>,
}

/// The wait of a step for writes, or for a node.
struct Wait<'a> {
    event: &'a Event,
    time: Range<u64>,
}

impl Stalled {
    fn new(kind: Stall, certainty: Certainty, summary: impl Into<String>) -> Self {
        Self { kind, certainty, summary: summary.into(), wait: None }
    }
}

impl Observed<'_> {
    /// Whether the run ended because the cluster had stopped serving.
    pub(super) fn gave_up(&self) -> bool {
        self.lines(Note::Problem).any(|event| FaultLine::of(event).stalled() == Some(true))
            && self.check(recovery::NAME).is_some_and(|it| it.verdict != Verdict::Valid)
    }

    /// Returns the most certain stall of the run, unless a violation covers it.
    pub(super) fn stall(&self) -> Option<Sighting> {
        // The user has set a limit for recovery, so the outage is reported as its violation.
        if self.job.requires_recovery && self.is_violated(recovery::NAME) {
            return None;
        }
        // A crash is reported too, and explains the stall.
        if self.is_violated(nodes_alive::NAME) {
            return None;
        }
        // A cluster that served nothing, even before any fault, was set up wrongly.
        if self.successes() == 0 && self.spans.is_empty() {
            return None;
        }
        // Of equally certain ones, the last is the worst.
        let all = [self.unready_node(), self.degradation(), self.outage(), self.final_outage()];
        let stalled = all.into_iter().flatten().max_by_key(|it| it.certainty);
        Some(self.sighting_of(stalled.or_else(|| self.other_stall())?))
    }

    fn sighting_of(&self, Stalled { kind, certainty, mut summary, wait }: Stalled) -> Sighting {
        let (workload, all) = (&self.job.workload, list(&self.job.workload["faults"]));
        let rule = wait.map(|(rule, _)| rule).or_else(|| self.spans.len().checked_sub(1));
        let rules = Vec::from_iter(rule.map_or(0..all.len(), |rule| rule..rule + 1));
        let kind = if self.may_stay_broken(kind) { Stall::Other } else { kind };
        let is_leaderless = wait.is_some_and(|(_, end)| self.is_leaderless(end));
        if is_leaderless {
            summary += "; the leader was down, and no other was elected";
        }
        if let Some((rule, scenario)) = rule.and_then(|it| Some((it, self.job.scenarios.get(it)?)))
        {
            let earlier = counted(rule as u64, "earlier scenario");
            summary += &format!("; in `{}`, after {earlier}", scenario.name);
        }
        let observation = Observation { certainty, is_leaderless };
        Sighting {
            alias: None,
            fingerprint: kind.fingerprint().into(),
            summary,
            is_timeout: true,
            may_reroute: false,
            observation: if kind.is_decisive() { observation } else { Observation::default() },
            needs: Needs::of_rules(workload, rules.iter().filter_map(|rule| all.get(*rule))),
            rules,
        }
    }

    /// Returns how much a check says about a wait that was in vain. If it `was_cut_short`, it is
    /// worth a repetition, but none of a repetition.
    fn certainty(&self, check: Option<&Report>, was_cut_short: bool) -> Option<Certainty> {
        match check {
            Some(check) if check.verdict == Verdict::Invalid => Some(Certainty::Violation),
            Some(check) if check.is_excused() => Some(Certainty::Unexplained),
            _ => (was_cut_short && self.job.purpose != Purpose::Confirm)
                .then_some(Certainty::Suspected),
        }
    }

    /// Returns the outage of a cluster that did not serve after the last heal.
    pub(super) fn final_outage(&self) -> Option<Stalled> {
        let check = self.check(recovery::NAME).filter(|_| !self.is_below_baseline());
        // A slow host explains a recovery that came late, and none that never came.
        let check = check.filter(|it| it.verdict == Verdict::Invalid || self.gave_up());
        let certainty = self.certainty(check, self.gave_up() || self.ended_in_outage())?;
        let summary = match check.filter(|_| certainty > Certainty::Suspected) {
            Some(check) => check.summary(),
            None => "the healed cluster did not serve until its run ended",
        };
        Some(Stalled::new(Stall::Outage, certainty, summary))
    }

    /// Whether the run was interrupted long after its last write and its last fault.
    fn ended_in_outage(&self) -> bool {
        let Some(end) = self.history.phase("end") else { return false };
        let writes = self.writes().filter_map(|write| write.completed_time());
        let faults = self.judgement.faults.iter().filter_map(|fault| fault.ended);
        self.history.is_interrupted()
            && self.history.phase("final-reads").is_none()
            && writes.chain(faults).max().is_some_and(|last| self.is_long(&(last..end.time)))
    }

    /// Returns the outage of a healthy majority. It counts only if a step waited for its end: a
    /// system need not fail over after every kind of fault.
    fn outage(&self) -> Option<Stalled> {
        let check = self.check(progress::NAME);
        let mut waits = self.waits().filter(|_| self.job.expects_failover);
        waits.find_map(|wait| {
            let (certainty, summary) = self.violation_during(&wait).or_else(|| {
                let missed = self.missed_writes(&wait)?;
                let excused = check.filter(|it| it.is_excused());
                let was_cut_short = FaultLine::of(wait.event).cut_short() == Some(true);
                let certainty = self.certainty(excused, was_cut_short)?;
                Some((certainty, excused.map_or(missed, |it| &it.detail)))
            })?;
            let stalled = Stalled::new(Stall::Majority, certainty, summary);
            let summary = stalled.summary + &self.return_after(&wait);
            Some(Stalled { summary, wait: Some((rule_of(wait.event), wait.time.end)), ..stalled })
        })
    }

    fn violation_during(&self, wait: &Wait<'_>) -> Option<(Certainty, &str)> {
        let middle = wait.time.start.midpoint(wait.time.end);
        let violation = self.check(progress::NAME)?.violations.iter().find(|it| {
            let first = it.operations.first().map(|operation| operation.invoked);
            first < Some(wait.time.end) && Some(middle) < it.time
        })?;
        Some((Certainty::Violation, violation.summary.as_str()))
    }

    /// Says whether the cluster returned when a wait had ended, and with it the faults.
    fn return_after(&self, wait: &Wait<'_>) -> String {
        if FaultLine::of(wait.event).missed().is_none() {
            return "; it returned by itself".into();
        }
        let writes = self.writes().filter_map(|write| write.completed_time());
        match writes.filter(|time| *time > wait.time.end).min() {
            Some(time) => {
                format!("; it returned {:.1} s after the heal", seconds(time - wait.time.end))
            }
            None => "; no write succeeded after the heal".into(),
        }
    }

    /// Returns the waits for the cluster that ran out, or took much longer than usual.
    fn waits(&self) -> impl Iterator<Item = Wait<'_>> {
        self.lines(Note::Waited).filter_map(|event| {
            let line = FaultLine::of(event);
            let time = event.time.saturating_sub(line.waited_ns()?)..event.time;
            let is_for_cluster = ["served", "ready"].iter().any(|it| !line.event()[it].is_null());
            let has_run_out = line.missed().is_some() && line.cut_short().is_none();
            (is_for_cluster && (has_run_out || self.is_long(&time))).then_some(Wait { event, time })
        })
    }

    fn is_long(&self, time: &Range<u64>) -> bool {
        u128::from(time.end.saturating_sub(time.start)) >= self.job.usual_wait.as_nanos()
    }

    /// Describes a wait in whose second half no write was acknowledged. With some, the cluster is
    /// only slow.
    fn missed_writes<'a>(&self, wait: &Wait<'a>) -> Option<&'a str> {
        let half = wait.time.start.midpoint(wait.time.end)..wait.time.end;
        let mut writes = self.writes().filter_map(|write| write.completed_time());
        FaultLine::of(wait.event).missed().filter(|_| !writes.any(|time| half.contains(&time)))
    }

    /// Whether the node that was last seen to lead has been down since.
    fn is_leaderless(&self, time: u64) -> bool {
        let before = self.history.nemesis().iter().rev().filter(|event| event.time <= time);
        let Some(leader) = before.clone().find(|event| event.f == "leader") else { return false };
        let mut since = before.take_while(|event| event.time >= leader.time);
        since.any(|event| {
            let mut down = list(&event.value["down"]).iter();
            event.f == "conditions" && down.any(|node| node.as_str() == leader.node.as_deref())
        })
    }

    fn is_below_baseline(&self) -> bool {
        let mut lines = self.history.nemesis().iter().filter(|event| event.f == Throughput::F);
        lines.any(|event| {
            matches!(serde_json::from_value(event.value.clone()), Ok(Throughput::Below { .. }))
        })
    }

    fn degradation(&self) -> Option<Stalled> {
        if self.is_below_baseline() && self.is_violated(recovery::NAME) {
            let summary = self.check(recovery::NAME)?.summary();
            return Some(Stalled::new(Stall::Degraded, Certainty::Violation, summary));
        }
        let warning = self.judgement.warnings.iter().find(|it| it.kind == WarningKind::Degraded)?;
        Some(Stalled::new(Stall::Degraded, Certainty::Suspected, &warning.message))
    }

    /// Returns the stall of a node that did not serve after the last heal. One that is down may
    /// have refused its files, and so has to do that again.
    pub(super) fn unready_node(&self) -> Option<Stalled> {
        let alive = self.check(nodes_alive::NAME).filter(|it| it.verdict == Verdict::Unknown)?;
        let is_running = self.lines(Note::NotReady).map(|it| NodeLine::of(it).running()).max()?;
        let is_unexplained = is_running == Some(true) && !alive.is_excused();
        let certainty = if is_unexplained { Certainty::Unexplained } else { Certainty::Suspected };
        Some(Stalled::new(Stall::Node, certainty, &alive.detail))
    }

    fn other_stall(&self) -> Option<Stalled> {
        let of_wait = |wait: Wait<'_>| {
            let line = FaultLine::of(wait.event);
            let is_for_writes = line.event()["ready"].is_null();
            if line.missed().is_some() {
                let missed = if is_for_writes { self.missed_writes(&wait) } else { line.missed() };
                return missed.map(String::from);
            }
            let writes = self.writes().filter_map(|write| write.completed_time());
            let silence = wait.time.start..writes.filter(|time| *time > wait.time.start).min()?;
            let length = seconds(silence.end - silence.start);
            let is_stall = is_for_writes && self.is_long(&silence);
            is_stall.then(|| format!("writes succeeded again only after {length:.0} s"))
        };
        // A check that fails says more.
        let between = self.lines(Note::NoRecovery).find_map(|it| FaultLine::of(it).what());
        let between = between.filter(|_| self.judgement.verdict != Verdict::Invalid);
        let summary = self.waits().find_map(of_wait).or_else(|| between.map(String::from))?;
        Some(Stalled::new(Stall::Other, Certainty::Suspected, summary))
    }

    /// Whether a correct system may stall like this until an operator helps.
    fn may_stay_broken(&self, stall: Stall) -> bool {
        let workload = &self.job.workload;
        // A lock may have lost its holder, and commands may just be slow.
        let kind = workload["workload"]["kind"].as_str();
        if stall.is_outage() && matches!(kind, Some("lock" | "lease" | "commands")) {
            return true;
        }
        // A node may refuse to serve from corrupt files.
        let last_rule = list(&workload["faults"]).get(self.spans.len().wrapping_sub(1));
        if Needs::of_rules(workload, last_rule).has("damage") {
            return true;
        }
        // After a disk error, a node may stop serving until it is restarted.
        self.broken_disks().any(|(time, node)| !self.was_restarted(node, time))
    }

    /// Returns the nodes that got errors from their disks, or corrupt data.
    pub(super) fn with_broken_disks(&self) -> BTreeSet<&str> {
        self.broken_disks().map(|(_, node)| node).collect()
    }

    fn broken_disks(&self) -> impl Iterator<Item = (u64, &str)> {
        self.affected(|plan| {
            plan.value["disk"]["error"].is_string()
                || ["damage", "limit"].iter().any(|kind| plan.value[kind].is_object())
        })
    }

    fn was_restarted(&self, node: &str, since: u64) -> bool {
        let mut stopped = self
            .affected(|plan| ["kill", "terminate"].iter().any(|kind| plan.value[kind].is_object()));
        stopped.any(|(time, other)| other == node && time > since)
    }

    /// Returns when the faults with such a plan were injected into which node.
    fn affected(&self, is_meant: fn(&Event) -> bool) -> impl Iterator<Item = (u64, &str)> {
        let lines = self.history.nemesis();
        let ids = BTreeSet::from_iter(lines.iter().filter(|it| is_meant(it)).map(|it| &it.fault));
        let done =
            lines.iter().filter(move |it| it.stage == Some(Stage::Done) && ids.contains(&it.fault));
        done.flat_map(|event| {
            FaultLine::of(event).nodes().filter_map(|it| Some((event.time, it.node()?)))
        })
    }
}
