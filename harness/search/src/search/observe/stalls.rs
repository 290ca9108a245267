//! Finds the stall of a run, and decides of which kind it is and how much it proves.

use std::collections::BTreeSet;

use checker::history::{Access, Event, Stage};
use checker::nemesis::{FaultLine, Note};
use checker::properties::baseline::Throughput;
use checker::properties::{degradation, final_reads, nodes_alive, progress, recovery};
use checker::report::{Report, Warning, WarningKind};
use checker::verdict::Verdict;
use faultline_base::console::counted;

use super::waits::Wait;
use super::{Observed, seconds};
use crate::search::needs::Needs;
use crate::search::record::{Purpose, Sighting};
use crate::search::stalls::{Certainty, Observation, Stall, has_full_recovery_time};
use crate::shrink::list;

/// A stall in one run.
pub(super) struct Stalled {
    kind: Stall,
    certainty: Certainty,
    summary: String,
    /// The rule and the time of the wait that showed it, unless that came after the last rule.
    wait: Option<(usize, u64)>,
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
        let all = [
            self.unready_node(),
            self.degradation(),
            self.stuck_replica(),
            self.outage(),
            self.final_outage(),
        ];
        let stalled = all.into_iter().flatten().max_by_key(|it| it.certainty);
        Some(self.sighting_of(stalled.or_else(|| self.other_stall())?))
    }

    /// Attributes a stall to the rule in which it showed, or else to the last one that began.
    fn sighting_of(&self, Stalled { kind, certainty, mut summary, wait }: Stalled) -> Sighting {
        let workload = &self.job.workload;
        let all = list(&self.job.workload["faults"]);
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
        // A shortened wait is only a reason to repeat it.
        let was_short = certainty == Certainty::Unexplained && !has_full_recovery_time(workload);
        let certainty = if was_short { Certainty::Suspected } else { certainty };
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

    /// Returns how much a check proves about a wait that was in vain. A wait that `was_cut_short`
    /// is a suspicion, which causes a repetition, unless this run is a repetition itself.
    fn certainty(&self, check: Option<&Report>, was_cut_short: bool) -> Option<Certainty> {
        match check {
            Some(check) if check.verdict == Verdict::Invalid => Some(Certainty::Violation),
            Some(check) if check.is_excused() => Some(Certainty::Unexplained),
            _ if was_cut_short && self.job.purpose != Purpose::Confirm => {
                Some(Certainty::Suspected)
            }
            _ => None,
        }
    }

    /// Returns the outage of a cluster that did not serve after the last heal.
    pub(super) fn final_outage(&self) -> Option<Stalled> {
        let check = if self.is_below_baseline() { None } else { self.check(recovery::NAME) };
        // A slow host explains a recovery that came late, and none that never came.
        let has_unread_key =
            self.check(final_reads::NAME).is_some_and(|it| it.verdict != Verdict::Valid);
        let never_came = self.gave_up() || has_unread_key;
        let check = check.filter(|it| it.verdict == Verdict::Invalid || never_came);
        let certainty = self.certainty(check, self.gave_up() || self.ended_in_outage())?;
        let summary = match check {
            Some(check) if certainty > Certainty::Suspected => check.summary(),
            _ => "the healed cluster did not serve until its run ended",
        };
        Some(Stalled::new(Stall::Outage, certainty, summary))
    }

    /// Whether the run was interrupted while clients had been writing in vain since long after the
    /// last fault.
    fn ended_in_outage(&self) -> bool {
        let last_try =
            self.history.views().rfind(|it| Access::in_run(it.f(), it.key().is_some()).may_write());
        let faults = self.run_verdict.faults.iter().filter_map(|fault| fault.ended);
        let silence = self.write_times().chain(faults).max().zip(last_try);
        self.history.is_interrupted()
            && silence.is_some_and(|(from, last)| self.is_long(&(from..last.invoked_time())))
    }

    /// Returns an outage during the rules. It counts only if the run waited for its end: a system
    /// need not fail over after every kind of fault.
    fn outage(&self) -> Option<Stalled> {
        let outages = self.waits().filter_map(|wait| {
            let kind = match wait.is_after_rule {
                false if self.job.expects_failover => Stall::Majority,
                true if wait.has_run_out() => Stall::Outage,
                // A healed cluster may use all of its time.
                _ => return None,
            };
            let (certainty, summary) =
                self.violation_during(&wait).or_else(|| self.unproven_outage(&wait))?;
            let summary = format!("{summary}; {}", self.return_after(&wait));
            Some(Stalled { kind, certainty, summary, wait: Some((wait.rule, wait.time.end)) })
        });
        outages.max_by_key(|it| it.certainty)
    }

    /// Returns the violation of `progress` that overlaps the second half of a wait.
    fn violation_during(&self, wait: &Wait<'_>) -> Option<(Certainty, &str)> {
        if !self.job.expects_failover {
            return None;
        }
        let check = self.check(progress::NAME)?;
        let violation = check.violations.iter().find(|it| {
            let first = it.operations.first().map(|operation| operation.invoked);
            first < Some(wait.time.end) && Some(wait.second_half().start) < it.time
        })?;
        Some((Certainty::Violation, violation.summary.as_str()))
    }

    /// Returns an outage during a wait that violated no check. None if no majority was healthy,
    /// which explains the outage.
    fn unproven_outage<'a>(&'a self, wait: &Wait<'a>) -> Option<(Certainty, &'a str)> {
        let missed = self.missed_writes(wait)?;
        if !wait.has_run_out() || self.had_operator() {
            return Some((self.certainty(None, true)?, missed));
        }
        if let Some(check) = self.check(progress::NAME)
            && check.verdict != Verdict::Valid
        {
            return Some((Certainty::Unexplained, check.detail.as_str()));
        }
        if let Some(warning) = self.warning(WarningKind::WriteOutage) {
            return Some((Certainty::Unexplained, warning.message.as_str()));
        }
        // A node that refuses its files is down, and may be needed.
        let is_whole = wait.is_after_rule && self.lines(Note::NodeDied).next().is_none();
        is_whole.then_some((Certainty::Unexplained, missed))
    }

    fn had_operator(&self) -> bool {
        self.lines(Note::Operator).next().is_some()
    }

    fn warning(&self, kind: WarningKind) -> Option<&Warning> {
        self.run_verdict.warnings.iter().find(|warning| warning.kind == kind)
    }

    /// Says whether the cluster returned when a wait had ended, and with it the faults.
    fn return_after(&self, wait: &Wait<'_>) -> String {
        if wait.line.missed().is_none() {
            return "it returned by itself".into();
        }
        let after = if wait.is_after_rule { "later" } else { "after the heal" };
        match self.write_times().filter(|time| *time > wait.time.end).min() {
            Some(time) => format!("it returned {:.1} s {after}", seconds(time - wait.time.end)),
            None => format!("no write succeeded {after}"),
        }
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

    /// Whether the check `recovery` is about the rate, and not about an outage.
    fn is_below_baseline(&self) -> bool {
        let has_ended_below =
            matches!(Throughput::of(&self.history), Some((_, Throughput::Below { .. })));
        has_ended_below || self.check(recovery::NAME).is_some_and(degradation::is_violated_in)
    }

    /// Returns the stall of a replica whose index does not move. It needs no repetition, because
    /// bad luck cannot explain it.
    fn stuck_replica(&self) -> Option<Stalled> {
        let warning = self.warning(WarningKind::StuckReplica)?;
        Some(Stalled::new(Stall::Replica, Certainty::Violation, &warning.message))
    }

    fn degradation(&self) -> Option<Stalled> {
        if self.is_below_baseline() && self.is_violated(recovery::NAME) {
            let summary = self.check(recovery::NAME)?.summary();
            return Some(Stalled::new(Stall::Degraded, Certainty::Violation, summary));
        }
        let warning = self.warning(WarningKind::Degraded)?;
        let has_lasted = has_full_recovery_time(&self.job.workload);
        let kind = if has_lasted { Stall::Degraded } else { Stall::Other };
        Some(Stalled::new(kind, Certainty::Suspected, &warning.message))
    }

    /// Returns the stall of a node that did not serve after the last heal. The others do, so it is
    /// no outage, and has to recur.
    pub(super) fn unready_node(&self) -> Option<Stalled> {
        let alive = self.check(nodes_alive::NAME).filter(|it| it.verdict == Verdict::Unknown)?;
        let stalled = || Stalled::new(Stall::Node, Certainty::Suspected, &alive.detail);
        self.lines(Note::NotReady).next().map(|_| stalled())
    }

    /// Returns a stall that breaks no guarantee, such as a wait that was missed or long.
    fn other_stall(&self) -> Option<Stalled> {
        let of_wait = |wait: Wait<'_>| match wait.line.missed() {
            Some(missed) if wait.is_for_node() => Some(missed.to_string()),
            Some(_) => self.missed_writes(&wait).map(String::from),
            None => {
                let first = self.write_times().filter(|time| *time > wait.time.start).min()?;
                let length = seconds(first - wait.time.start);
                let is_stall = self.is_long(&(wait.time.start..first));
                is_stall.then(|| format!("writes succeeded again only after {length:.0} s"))
            }
        };
        if let Some(summary) = self.waits().find_map(of_wait) {
            return Some(Stalled::new(Stall::Other, Certainty::Suspected, summary));
        }

        // A check that fails says more.
        if self.run_verdict.verdict == Verdict::Invalid {
            return None;
        }
        let mut between = self.lines(Note::NoRecovery).map(FaultLine::of);
        let summary = between.find_map(|line| line.what().or_else(|| line.missed()))?;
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
