//! The check `guarantees`: where a guarantee waits for writes, for a node or for a leader, those
//! come within the limit of that step, or else of the gate.
//!
//! For example, a user's guarantee cuts off two of three nodes and waits for writes. `progress`
//! demands none then, because no majority is healthy. But this system has promised them.

use std::collections::BTreeSet;

use checker_base::history::{Event, History};
use checker_base::nemesis::{FaultLine, Note};
use checker_base::quantiles::duration;
use checker_base::report::{CheckReport, Outage, Violation, fingerprint};
use checker_base::text::{counted, printable, seconds};
use checker_base::verdict::Verdict;
use checker_timeline::host::Host;
use checker_timeline::leaders::Leaders;
use checker_timeline::operator;
use checker_timeline::plan::{GuaranteePlan, RunPlan};
use checker_timeline::responses::is_served;

/// Name of the check.
pub const NAME: &str = "guarantees";

/// With fewer writes than an orderly guarantee waits for, a storm had next to nothing to lose.
const STORM_WRITES_MIN: usize = 20;

/// Checks that the guarantee of a run was played to its end, and with `checks_waits` that the
/// system served where it waited. Returns nothing if the run has none.
pub fn check(
    history: &History,
    plan: &RunPlan,
    host: &Host,
    checks_waits: bool,
) -> Option<CheckReport> {
    let waits = Waits { history, plan, host };
    let chosen = Vec::from_iter(plan.chosen_guarantees());
    let mut violations = Vec::new();
    for guarantee in chosen.iter().filter(|_| checks_waits) {
        violations.extend(refused_rollback(history, guarantee));
        violations.extend(waits.first_violation(guarantee));
    }
    if let Some(first) = violations.first() {
        return Some(CheckReport::invalid(NAME, first.summary.clone(), violations));
    }

    for guarantee in &chosen {
        if let Some(doubt) = doubt(history, plan, guarantee) {
            return Some(CheckReport::new(NAME, Verdict::Unknown, doubt));
        }
    }
    let played = format!("{} played", counted(chosen.len(), "guarantee"));
    (!chosen.is_empty()).then(|| CheckReport::new(NAME, Verdict::Valid, played))
}

/// Whether a line says that a step or a rule has waited in vain.
pub fn is_expired_wait(line: &Event) -> bool {
    let wait = FaultLine::of(line);
    Note::NoRecovery.is(line)
        || Note::Waited.is(line) && wait.missed().is_some() && wait.cut_short().is_none()
}

/// Lists the lines of a guarantee's rules. Before the first has begun, it has tested nothing.
fn lines_of<'a>(
    history: &'a History,
    guarantee: &'a GuaranteePlan,
) -> impl Iterator<Item = &'a Event> {
    let own = history.nemesis().iter().filter(|line| {
        FaultLine::of(line).rule().is_some_and(|rule| guarantee.rules.contains(&rule))
    });
    own.skip_while(|line| !Note::RuleStarted.is(line))
}

/// Finds a node that did not start with its original version again. A new version that refuses may
/// lack a setting in the system file, but the original one has run with its settings.
fn refused_rollback(history: &History, guarantee: &GuaranteePlan) -> Option<Violation> {
    let own = BTreeSet::from_iter(lines_of(history, guarantee).map(|line| &line.fault));
    let plans = history.nemesis().iter().filter(|line| line.value["upgrade"]["to"] == "original");
    let rollbacks = Vec::from_iter(plans.map(|plan| &plan.fault).filter(|it| own.contains(it)));
    for line in history.nemesis().iter().filter(|line| rollbacks.contains(&&line.fault)) {
        let mut nodes = FaultLine::of(line).nodes();
        // One that was awaited in vain may only be slow.
        let Some(refusal) =
            nodes.find(|it| it.did_not_start().is_some_and(|it| it.waited_ns().is_none()))
        else {
            continue;
        };
        let GuaranteePlan { name, promise, .. } = guarantee;
        let node = printable(refusal.node()?);
        let summary = format!("in {name}, {node} did not start with its original version again");
        let why = printable(FaultLine::of(line).effect().unwrap_or_default());
        let steps = vec![format!("The gate promises: {promise}"), format!("But: {why}.")];
        let fingerprint = fingerprint!("{name}: the original version did not start again");
        return Some(Violation::new(fingerprint, summary, steps).at(line.time));
    }
    None
}

/// Says why a guarantee cannot pass, whatever the other checks find.
fn doubt(history: &History, plan: &RunPlan, guarantee: &GuaranteePlan) -> Option<String> {
    let name = &guarantee.name;
    if let Some(obstacle) = &guarantee.obstacle {
        return Some(format!("{name} cannot pass: {obstacle}"));
    }
    // Any other event only aims a fault. Without it, the guarantee has not been tested.
    let mut waits = lines_of(history, guarantee).filter(|line| is_expired_wait(line));
    if let Some(wait) =
        waits.find(|line| matches!(Awaited::of(line), Awaited::Leader | Awaited::Other))
    {
        return Some(format!("{name} {}", printable(FaultLine::of(wait).missed()?)));
    }
    let ended = Note::RuleEnded.lines(history).filter_map(|line| FaultLine::of(line).rule());
    let ended = BTreeSet::from_iter(ended);
    if !guarantee.rules.iter().all(|rule| ended.contains(rule)) {
        return Some(format!("the run ended before {name} did"));
    }
    let writes = writes_in_storm(history, plan, guarantee).filter(|it| *it < STORM_WRITES_MIN)?;
    Some(format!(
        "{name} cannot pass: only {} succeeded in its storm: give it a longer `duration`, or raise \
         `clients.rate`",
        counted(writes, "write")
    ))
}

/// Counts the writes that succeeded between the first and the last fault of a guarantee's storm.
fn writes_in_storm(history: &History, plan: &RunPlan, guarantee: &GuaranteePlan) -> Option<usize> {
    let of_storms = plan.expect.faults.iter().filter(|it| it.in_storm).map(|it| it.rule as u64);
    let rules = BTreeSet::from_iter(of_storms.filter(|rule| guarantee.rules.contains(rule)));
    let mut faults = history.nemesis().iter().filter(|line| {
        line.fault.is_some() && FaultLine::of(line).rule().is_some_and(|it| rules.contains(&it))
    });
    let storm = faults.next()?.time..faults.next_back()?.time;
    let served = history.views().filter(|it| is_served(it) && plan.demands.tests_writing(it));
    Some(served.filter(|it| it.completed_time().is_some_and(|at| storm.contains(&at))).count())
}

/// What a step or a rule has waited for.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Awaited {
    Writes,
    Ready,
    Leader,
    /// The first writes after a heal.
    Service,
    /// The probe `rejoined` of a node.
    Rejoin,
    Other,
}

impl Awaited {
    fn of(line: &Event) -> Self {
        let event = FaultLine::of(line).event();
        if Note::NoRecovery.is(line) {
            if line.node.is_some() { Self::Rejoin } else { Self::Service }
        } else if !event["served"].is_null() {
            Self::Writes
        } else if !event["ready"].is_null() {
            Self::Ready
        } else if !event["leader"].is_null() {
            Self::Leader
        } else {
            Self::Other
        }
    }
}

struct Waits<'a> {
    history: &'a History,
    plan: &'a RunPlan,
    host: &'a Host,
}

impl Waits<'_> {
    fn first_violation(&self, guarantee: &GuaranteePlan) -> Option<Violation> {
        let mut expired = lines_of(self.history, guarantee).filter(|line| is_expired_wait(line));
        expired.find_map(|line| self.violation(guarantee, line))
    }

    fn violation(&self, guarantee: &GuaranteePlan, line: &Event) -> Option<Violation> {
        let wait = FaultLine::of(line);
        let waited = wait.waited_ns()?;
        let missed = printable(wait.missed()?);
        let time = line.time.saturating_sub(waited)..line.time;
        let limit = self.limit_of(line).filter(|limit| waited >= *limit)?;
        let is_excused = self.host.mostly_slow(time.start, time.end).is_some()
            || operator::was_needed(self.history, time.start, time.end);
        if is_excused {
            return None;
        }

        let GuaranteePlan { name, promise, .. } = guarantee;
        let not_served = fingerprint!("{name} did not serve in time");
        // Probes are the evidence about nodes and leaders, and clients about writes.
        let (fingerprint, what) = match Awaited::of(line) {
            Awaited::Writes if wait.own_limit_ns().is_some() && self.is_unserved(line, limit) => {
                (not_served, format!("a step {missed}"))
            }
            Awaited::Writes | Awaited::Service if self.is_unserved(line, limit) => {
                let (length, from) = (duration(waited), seconds(time.start));
                (not_served, format!("the system did not serve for {length} from {from}"))
            }
            Awaited::Rejoin => (not_served, missed.clone()),
            Awaited::Ready => {
                (fingerprint!("{name}: a node was not ready in time"), format!("a step {missed}"))
            }
            Awaited::Leader => {
                (fingerprint!("{name}: no leader was elected in time"), format!("a step {missed}"))
            }
            Awaited::Writes | Awaited::Service | Awaited::Other => return None,
        };
        let summary = format!("in {name}, {what}; the limit is {}", duration(limit));
        let steps = vec![format!("The gate promises: {promise}"), format!("But: {missed}.")];
        let violation = Violation::new(fingerprint, summary, steps);
        Some(violation.at(time.end).with_outage(Outage::during(time)))
    }

    /// Returns the stated limit of a wait. Without one, no system is called broken.
    fn limit_of(&self, line: &Event) -> Option<u64> {
        let expect = &self.plan.expect;
        let of_gate = match Awaited::of(line) {
            Awaited::Writes | Awaited::Leader => expect.progress.map(|limit| limit.within_ns),
            Awaited::Ready | Awaited::Service | Awaited::Rejoin => expect.recovers_within,
            Awaited::Other => None,
        };
        FaultLine::of(line).own_limit_ns().or(of_gate)
    }

    /// Returns the node whose writes do not count for a wait.
    fn excluded<'a>(&'a self, line: &'a Event) -> Option<&'a str> {
        let target = FaultLine::of(line).event()["served"]["without"].as_str()?;
        let Some(name) = target.strip_prefix('$') else { return Some(target) };
        let mut earlier = Note::Named.lines(self.history).filter(|named| named.time <= line.time);
        earlier.rfind(|named| FaultLine::of(named).name() == Some(name))?.node.as_deref()
    }

    /// Whether the system is to blame for an expired wait for writes, and not the pace of the
    /// clients: they tried the leader in vain, or else every node, or no other node ever led.
    ///
    /// A gate limits the time without any write. The limit of a step is for all that it awaits, if
    /// the clients have sent so many.
    fn is_unserved(&self, line: &Event, limit: u64) -> bool {
        let time = line.time - limit.min(line.time)..line.time;
        let excluded = self.excluded(line);
        // A write without a node has a client that chooses the nodes itself.
        let counts = |node: Option<&str>| node.is_none() || node != excluded;
        let mut tried = BTreeSet::new();
        let (mut sent, mut served) = (0, 0);
        for write in self.history.views().filter(|it| time.contains(&it.invoked_time())) {
            if !self.plan.demands.tests_writing(&write) || !counts(write.node()) {
                continue;
            }
            sent += 1;
            if is_served(&write) && write.completed_time() <= Some(time.end) {
                served += 1;
            } else {
                tried.insert(write.node());
            }
        }
        let wait = FaultLine::of(line);
        let awaited = wait.event()["served"]["writes"].as_u64().unwrap_or(1);
        let could_meet_own_limit = wait.own_limit_ns().is_some() && sent >= awaited;
        if served > 0 && !could_meet_own_limit {
            return false;
        }
        let leaders = Leaders::of(self.history);
        let leader = leaders.at(time.end).map(String::as_str);
        let mut nodes = self.plan.nodes.iter().map(|node| Some(node.as_str()));
        !counts(leader)
            || tried.contains(&None)
            || tried.contains(&leader)
            || !tried.is_empty() && nodes.all(|node| !counts(node) || tried.contains(&node))
    }
}
