//! Finds the stall of a run, and decides of which kind it is and how much it proves.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use checker::history::{Event, Stage};
use checker::nemesis::{FaultLine, Note};
use checker::report::message::masked;
use checker::report::{CheckReport, Outage, Violation, Warning, WarningKind};
use checker::run_checks::commands::{End, Execution};
use checker::run_checks::exemptions::outages::{ADAPTERS_WERE_STARTING, were_adapters_starting};
use checker::run_checks::{degradation, final_reads, nodes_alive, progress, recovery};
use checker::timeline::baseline::Throughput;
use checker::timeline::final_requests::FinalRequests;
use checker::verdict::Verdict;
use faultline_base::console::counted;
use serde::Deserialize;

use super::waits::Wait;
use super::{Observed, seconds};
use crate::search::state::record::{Purpose, Sighting};
use crate::search::state::stalls::{Certainty, Observation, Stall, has_full_recovery_time};

/// A stall in one run.
pub(super) struct Stalled {
    kind: Stall,
    certainty: Certainty,
    summary: String,
    explanation: Vec<String>,
    /// The scenario of the wait that showed it, unless that came after the last one.
    scenario: Option<usize>,
    /// The outage, if it is one.
    outage: Option<Outage>,
}

impl Stalled {
    pub(super) fn new(kind: Stall, certainty: Certainty, summary: impl Into<String>) -> Self {
        let summary = summary.into();
        Self { kind, certainty, summary, explanation: Vec::new(), scenario: None, outage: None }
    }

    fn of_violation(kind: Stall, violation: &Violation) -> Self {
        Self {
            explanation: violation.brief_explanation(),
            outage: violation.outage.clone(),
            ..Self::new(kind, Certainty::Violation, &violation.summary)
        }
    }
}

impl Observed<'_> {
    /// Whether the run ended because the cluster had stopped serving, if only one final request.
    pub(super) fn gave_up(&self) -> bool {
        let has_stalled =
            self.lines(Note::Problem).any(|event| FaultLine::of(event).stalled() == Some(true));
        let has_unserved =
            FinalRequests::of(&self.history).is_some_and(|it| !it.unserved.is_empty());
        (has_stalled || has_unserved)
            && self.check(recovery::NAME).is_some_and(|it| it.verdict != Verdict::Valid)
    }

    /// Returns the most certain stall of the run, unless a violation covers it.
    pub(super) fn stall(&self) -> Option<&Sighting> {
        self.stall.get_or_init(|| self.find_stall()).as_ref()
    }

    fn find_stall(&self) -> Option<Sighting> {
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
            self.unjoined_node(),
            self.degradation(),
            self.stuck_replica(),
            self.outage(),
            self.final_outage(),
        ];
        let stalled = all.into_iter().flatten().max_by_key(|it| it.certainty);
        let stalled = match stalled {
            Some(stalled) => stalled,
            None if self.was_interrupted => self.unfinished_stall()?,
            None => self.other_stall()?,
        };
        Some(self.sighting_of(stalled))
    }

    /// Attributes a stall to the scenario of its first failure, or else to the one that showed it.
    fn sighting_of(&self, stalled: Stalled) -> Sighting {
        let Stalled { mut kind, certainty, mut summary, explanation, scenario, outage } = stalled;
        let workload = &self.job.workload;
        let place_at = |time| self.spans.iter().position(|span| span.contains(&time));
        let of_first_failure = outage.as_ref().and_then(|outage| place_at(outage.began));
        let place = of_first_failure.or(scenario).or_else(|| self.spans.len().checked_sub(1));
        let all = 0..self.job.rules_by_scenario().len();
        let rules = Vec::from_iter(place.map_or(all, |place| place..place + 1));

        if self.may_stay_broken(kind, outage.as_ref()) {
            kind = Stall::Other;
        }
        let mut signature = outage.map(|outage| outage.signature).unwrap_or_default();
        if matches!(kind, Stall::Other | Stall::Degraded)
            && signature.is_empty()
            && let Some(((node, error), count)) = self.commonest_error_since_heal()
        {
            summary += &format!("; the commonest error was `{error}` from {node} ({count} times)");
            // The fingerprint of a finding never changes, so only a suspicion is told apart by it.
            signature.errors.extend((kind == Stall::Other).then_some(error));
        }
        if let Some(place) = place
            && let Some(scenario) = self.job.scenarios.get(place)
        {
            let earlier = counted(place, "earlier scenario");
            summary += &format!("; in `{}`, after {earlier}", scenario.name);
        }
        // A shortened wait is only a reason to repeat it.
        let was_short = certainty == Certainty::Unexplained && !has_full_recovery_time(workload);
        let certainty = if was_short { Certainty::Suspected } else { certainty };
        let observation = Observation { certainty, ..Observation::default() };
        Sighting {
            fingerprint: kind.fingerprint().into(),
            summary,
            explanation,
            signature,
            is_timeout: true,
            observation: if kind.is_decisive() { observation } else { Observation::default() },
            needs: self.job.needs_of(&rules),
            rules,
            ..Sighting::default()
        }
    }

    /// Returns which node gave which error most often after the last fault, and how often.
    fn commonest_error_since_heal(&self) -> Option<((&str, String), u64)> {
        let injected = self.run_verdict.faults.iter().filter(|fault| fault.began.is_some());
        let healed = injected.filter_map(|fault| fault.ended).max().unwrap_or_default();
        let mut counts = BTreeMap::<_, u64>::new();
        for operation in self.history.views().filter(|it| it.invoked_time() >= healed) {
            if let Some((node, error)) = operation.last_node().zip(operation.error()) {
                *counts.entry((node, masked(error))).or_default() += 1;
            }
        }
        counts.into_iter().max_by_key(|(_, count)| *count)
    }

    /// Explains an outage that violates no check, as a check would have.
    pub(super) fn with_outage(&self, stalled: Stalled, time: Range<u64>) -> Stalled {
        if let Some(summary) = self.starting_adapters(&time) {
            return Stalled { summary, ..stalled };
        }
        let (outage, explanation) = self.outages().explain(time);
        Stalled { explanation, outage: Some(outage), ..stalled }
    }

    /// Describes a time in which the clients could not test the system.
    fn starting_adapters(&self, time: &Range<u64>) -> Option<String> {
        were_adapters_starting(&self.history, time)
            .then(|| format!("no operation could be tested, since {ADAPTERS_WERE_STARTING}"))
    }

    /// Returns how much a check proves about a wait that was in vain. A wait that `was_cut_short`
    /// is a suspicion, which causes a repetition, unless this run is a repetition itself.
    fn certainty(&self, check: Option<&CheckReport>, was_cut_short: bool) -> Option<Certainty> {
        match check {
            Some(check) if check.verdict == Verdict::Invalid => Some(Certainty::Violation),
            Some(check) if check.is_exempt() => Some(Certainty::Unexplained),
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
        if let Some(violation) = check.and_then(|check| check.violations.first()) {
            return Some(Stalled::of_violation(Stall::Outage, violation));
        }

        let unfinished = self.unfinished_outage();
        let certainty = self.certainty(check, self.gave_up() || unfinished.is_some())?;
        let summary = match check {
            Some(check) if certainty > Certainty::Suspected => check.summary(),
            _ => "the healed cluster did not serve until its run ended",
        };
        let stalled = Stalled::new(Stall::Outage, certainty, summary);
        match unfinished.or_else(|| self.time_after_heal()) {
            Some(time) => Some(self.with_outage(stalled, time)),
            None => Some(stalled),
        }
    }

    fn time_after_heal(&self) -> Option<Range<u64>> {
        Some(self.history.phase("heal")?.time..self.history.views().next_back()?.invoked_time())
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
            let stalled = match self.violation_during(&wait) {
                Some(violation) => Stalled::of_violation(kind, violation),
                None => {
                    let (certainty, summary) = self.unproven_outage(&wait)?;
                    self.with_outage(Stalled::new(kind, certainty, summary), wait.second_half())
                }
            };
            let summary = format!("{}; {}", stalled.summary, self.return_after(&wait));
            Some(Stalled { summary, scenario: Some(wait.scenario), ..stalled })
        });
        outages.max_by_key(|it| it.certainty)
    }

    /// Returns the violation of `progress` that overlaps the second half of a wait.
    fn violation_during(&self, wait: &Wait<'_>) -> Option<&Violation> {
        if !self.job.expects_failover {
            return None;
        }
        self.check(progress::NAME)?.violations.iter().find(|it| {
            let first = it.operations.first().map(|operation| operation.invoked);
            first < Some(wait.time.end) && Some(wait.second_half().start) < it.time
        })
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

    pub(super) fn warning(&self, kind: WarningKind) -> Option<&Warning> {
        self.run_verdict.warnings.iter().find(|warning| warning.kind == kind)
    }

    /// Says whether the cluster returned when a wait had ended, and with it the faults.
    fn return_after(&self, wait: &Wait<'_>) -> String {
        if wait.line.missed().is_none() {
            return "it returned by itself".into();
        }
        let after = if wait.is_after_rule { "later" } else { "after the heal" };
        match self.next_write(wait.time.end) {
            Some(time) => format!("it returned {:.1} s {after}", seconds(time - wait.time.end)),
            None => format!("no write succeeded {after}"),
        }
    }

    /// Whether the check `recovery` is about the rate, and not about an outage.
    fn is_below_baseline(&self) -> bool {
        let has_ended_below =
            matches!(Throughput::of(&self.history), Some((_, Throughput::Below { .. })));
        has_ended_below || self.check(recovery::NAME).is_some_and(degradation::is_violated_in)
    }

    /// Returns the stall of a replica whose index does not move. It needs no repetition, because
    /// bad luck cannot explain it. A slow host may.
    fn stuck_replica(&self) -> Option<Stalled> {
        let warning = self.warning(WarningKind::StuckReplica)?;
        let certainty = if warning.slow_host { Certainty::Suspected } else { Certainty::Violation };
        Some(Stalled::new(Stall::Replica, certainty, &warning.message))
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

    /// Returns the stall of a node that never passed its probe `rejoined` between two scenarios.
    /// No final check sends that probe, so a repetition could not show it again.
    fn unjoined_node(&self) -> Option<Stalled> {
        let line = self.lines(Note::NoRecovery).find(|line| line.node.is_some())?;
        Some(Stalled::new(Stall::Node, Certainty::Unexplained, FaultLine::of(line).missed()?))
    }

    /// Returns a stall that breaks no guarantee, such as a wait that was missed or long.
    pub(super) fn other_stall(&self) -> Option<Stalled> {
        let of_wait = |wait: Wait<'_>| Some((self.describe_long_wait(&wait)?, wait.time));
        let (summary, time) = self.waits().find_map(of_wait).or_else(|| self.missed_recovery())?;
        let summary = self.starting_adapters(&time).unwrap_or(summary);
        Some(Stalled::new(Stall::Other, Certainty::Suspected, summary))
    }

    fn describe_long_wait(&self, wait: &Wait<'_>) -> Option<String> {
        match wait.line.missed() {
            Some(missed) if wait.is_for_node() => Some(missed.to_string()),
            Some(_) => self.missed_writes(wait).map(String::from),
            None => {
                let first = self.next_write(wait.time.start)?;
                let length = seconds(first - wait.time.start);
                let is_stall = self.is_long(&(wait.time.start..first));
                is_stall.then(|| format!("writes succeeded again only after {length:.0} s"))
            }
        }
    }

    /// Returns what a rule has waited for in vain, and when. A check that fails says more.
    fn missed_recovery(&self) -> Option<(String, Range<u64>)> {
        if self.run_verdict.verdict == Verdict::Invalid {
            return None;
        }
        self.lines(Note::NoRecovery).find_map(|event| {
            let line = FaultLine::of(event);
            let began = event.time.saturating_sub(line.waited_ns().unwrap_or_default());
            Some((line.what().or_else(|| line.missed())?.into(), began..event.time))
        })
    }

    /// Whether a correct system may stall like this until an operator helps.
    fn may_stay_broken(&self, stall: Stall, outage: Option<&Outage>) -> bool {
        let workload = &self.job.workload;
        let may_be_normal = match workload["workload"]["kind"].as_str() {
            // A lock may have lost its holder.
            Some("lock" | "lease") => true,
            // Commands that do not exit with an error may just be slow.
            Some("commands") => !outage.is_some_and(|it| self.has_failed_command(&it.time)),
            _ => false,
        };
        if stall.is_outage() && may_be_normal {
            return true;
        }
        // A node may refuse to serve from corrupt files.
        if self.job.needs_of(self.spans.len().checked_sub(1).as_slice()).has("damage") {
            return true;
        }
        // After a disk error, a node may stop serving until it is restarted.
        self.broken_disks().any(|(time, node)| !self.was_restarted(node, time))
    }

    /// Whether a test command that began in the second half of a time exited with an error. One
    /// that began right after the heal may have met a node that was still starting.
    fn has_failed_command(&self, time: &Range<u64>) -> bool {
        let time = time.start.midpoint(time.end)..time.end;
        let lines = self.history.nemesis().iter().filter(|line| line.f == Execution::F);
        let mut executions = lines.filter_map(|line| Execution::deserialize(&line.value).ok());
        executions
            .any(|it| time.contains(&it.began) && matches!(it.end, End::Failed | End::Tolerated))
    }

    /// Returns the nodes that got errors from their disks, or corrupt data.
    pub(super) fn with_broken_disks(&self) -> BTreeSet<&str> {
        self.broken_disks().map(|(_, node)| node).collect()
    }

    /// Returns when each fault ended that gave a node errors or corrupt data, with that node.
    fn broken_disks(&self) -> impl Iterator<Item = (u64, &str)> {
        let lines = self.history.nemesis();
        let ids = BTreeSet::from_iter(lines.iter().filter(breaks_disk).map(|plan| &plan.fault));
        let done =
            lines.iter().filter(move |it| it.stage == Some(Stage::Done) && ids.contains(&it.fault));
        done.flat_map(|event| {
            let mut faults = self.run_verdict.faults.iter();
            let ended =
                faults.find(|it| Some(&it.id) == event.fault.as_ref()).and_then(|it| it.ended);
            let nodes = FaultLine::of(event).nodes().filter_map(|line| line.node());
            nodes.map(move |node| (ended.unwrap_or(u64::MAX), node))
        })
    }

    /// Whether a node got a new process from a time on, whatever had ended the old one.
    fn was_restarted(&self, node: &str, since: u64) -> bool {
        let mut later = self.history.nemesis().iter().filter(|event| event.time >= since);
        later.any(|event| {
            let own = FaultLine::of(event).nodes().filter(|line| line.node() == Some(node));
            // The last line of a `restart` repeats its rounds, which may have come earlier.
            let has_new_rounds = event.stage != Some(Stage::End);
            own.flat_map(|line| line.rounds().filter(|_| has_new_rounds).chain([line]))
                .any(|line| line.new_pid().is_some())
        })
    }
}

fn breaks_disk(plan: &&Event) -> bool {
    plan.value["disk"]["error"].is_string()
        || ["damage", "limit"].iter().any(|kind| plan.value[kind].is_object())
}
