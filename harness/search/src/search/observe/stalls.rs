//! Finds the stall that ended a run, and decides of which kind it is.

use std::collections::BTreeSet;

use checker::history::{Event, Stage};
use checker::nemesis::{FaultLine, Note};
use checker::properties::{nodes_alive, progress, recovery};
use checker::verdict::Verdict;

use super::Observed;
use crate::search::needs::Needs;
use crate::search::record::{Purpose, Sighting};
use crate::search::stalls::{Stall, has_full_recovery_time, has_progress_limit};
use crate::shrink::list;

impl Observed<'_> {
    /// Whether the run ended because the cluster had stopped serving.
    pub(super) fn gave_up(&self) -> bool {
        self.lines(Note::Problem).any(|event| FaultLine::of(event).stalled() == Some(true))
            && self.check(recovery::NAME).is_some_and(|it| it.verdict != Verdict::Valid)
    }

    /// Returns the stall that ended the run, unless a violation covers it.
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
        let (stall, what) =
            self.final_stall().or_else(|| self.majority_stall()).or_else(|| self.other_stall())?;
        let (workload, last) = (&self.job.workload, self.spans.len().checked_sub(1));
        let all = list(&workload["faults"]);
        let rules = Vec::from_iter(last.map_or(0..all.len(), |last| last..last + 1));
        let stall = if self.may_stay_broken(stall) { Stall::Other } else { stall };
        Some(Sighting {
            alias: None,
            fingerprint: stall.fingerprint().into(),
            summary: what,
            is_timeout: true,
            may_reroute: stall == Stall::Majority && !self.job.requires_routing,
            needs: Needs::of_rules(workload, rules.iter().filter_map(|rule| all.get(*rule))),
            rules,
        })
    }

    /// Returns what did not work again after the last heal.
    pub(super) fn final_stall(&self) -> Option<(Stall, String)> {
        let limit = self.job.workload["expect"]["stall_limit"].as_str().unwrap_or_default();
        // Any wait that ran out is worth a repetition. In the repetition, with the full time, only
        // a violation counts, because the check also considers a slow host.
        let is_repetition =
            self.job.purpose == Purpose::Confirm && has_full_recovery_time(&self.job.workload);
        let is_suspected = self.gave_up() && !is_repetition;
        if self.is_violated(recovery::NAME) || is_suspected {
            return Some((
                Stall::Outage,
                format!("the healed cluster did not serve within {limit}"),
            ));
        }
        let alive = self.check(nodes_alive::NAME).filter(|it| it.verdict == Verdict::Unknown)?;
        self.lines(Note::NotReady).next().map(|_| (Stall::Node, alive.detail.clone()))
    }

    /// A wait for writes that timed out is worth a repetition. The repetition has a limit for
    /// `progress`, and only that check counts there.
    fn majority_stall(&self) -> Option<(Stall, String)> {
        let what = match has_progress_limit(&self.job.workload) {
            true => self.check(progress::NAME)?.violations.first()?.summary.as_str(),
            false => self.missed_writes()?,
        };
        self.job.expects_failover.then(|| (Stall::Majority, what.into()))
    }

    fn other_stall(&self) -> Option<(Stall, String)> {
        let waits = self.lines(Note::Waited).map(FaultLine::of);
        let node = waits.filter(|it| !it.event()["ready"].is_null()).find_map(|it| it.missed());
        let between =
            self.lines(Note::NoRecovery).next().map(|_| "the healed cluster was slow to recover");
        Some((Stall::Other, self.missed_writes().or(node).or(between)?.into()))
    }

    /// Describes a wait for writes in whose second half none was acknowledged. With some, the
    /// cluster is only slow.
    fn missed_writes(&self) -> Option<&str> {
        self.lines(Note::Waited).find_map(|event| {
            let wait = Some(FaultLine::of(event)).filter(|it| it.event()["served"].is_object())?;
            let half = event.time.saturating_sub(wait.waited_ns()? / 2)..event.time;
            let mut writes = self.writes().filter_map(|write| write.completed_time());
            wait.missed().filter(|_| !writes.any(|time| half.contains(&time)))
        })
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
