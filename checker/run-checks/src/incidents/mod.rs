//! What faults did to the system, and when that was over.
//!
//! An *incident* lasts from the start of a fault until the fault has healed and the system serves
//! as it did before (`end.rs`). A fault that starts in that time joins the incident. An outage or a
//! series of elections that begins at another time is an incident without faults (`unprovoked.rs`).
//!
//! No exemption of a crash or an outage depends on an incident, so a longer one exempts no more.

mod comparison;
mod end;
mod gaps;
mod unprovoked;

use std::collections::BTreeSet;

use checker_base::history::{History, Stage};
use checker_timeline::application::{Impact, Period as TrafficPeriod};
use checker_timeline::baseline::{Calm, RATE_PERIOD, calms};
use checker_timeline::conditions::{Period, periods};
use checker_timeline::demands::Demands;
use checker_timeline::faults::{by_fault, faults};
use checker_timeline::host::Host;
use checker_timeline::leaders::Leaders;
use checker_timeline::outages::Timeline;
use checker_timeline::shard_leaders::ShardLeaders;
use checker_timeline::symptoms::Processes;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use self::comparison::NotCompared;
use self::end::{End, Recovery};

/// An entry of `incidents` in `verdict.json`. Times are nanoseconds since the run began.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[non_exhaustive]
pub struct Incident {
    /// The ids of its faults, if it has any.
    pub faults: Vec<String>,
    /// When the injection of its first fault began.
    pub began: u64,
    /// When its last fault ended, unless the history ends before.
    pub healed: Option<u64>,
    /// When the system served as before, if it did.
    pub recovered: Option<u64>,
    /// For how long it served below its baseline before it recovered, if that was 2 s or more.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub slow_ns: Option<u64>,
    /// Whether the system served again, but never got back to its baseline.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub degraded: bool,
    /// With `slow_ns` or `degraded`: what had not returned, in words.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub shortfall: Option<String>,
    /// Why it is not known whether the system got back to its baseline.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub not_compared: Option<NotCompared>,
    /// Whether one of its faults lasted until the nodes were stopped.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub permanent: bool,
    /// The last node that was seen to lead before it.
    pub leader_before: Option<String>,
    /// Whether `leader_before` went on running, cut off from a majority that could replace it.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub leader_isolated: bool,
    /// The nodes that were elected between `leader_before` and `leader_after`, in order.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub leaders_between: Vec<String>,
    /// The last leader before the next incident, because polling may notice an election late.
    pub leader_after: Option<String>,
    /// The longest time without an acknowledged write, if the clients write.
    pub write_gap_ns: Option<u64>,
    /// The longest time without a successful read, if the clients read. It may last until after
    /// later incidents.
    pub read_gap_ns: Option<u64>,
    /// Whether no read succeeded after that time.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub reads_never_resumed: bool,
    /// What it did to the user's own application, if the requests of that could be read.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub application: Option<Impact>,
    /// The nodes that exited without being killed by a fault.
    pub exited: BTreeSet<String>,
}

impl Incident {
    /// Returns its end, which is later than every event if the system never recovered.
    pub fn end(&self) -> u64 {
        self.recovered.unwrap_or(u64::MAX)
    }
}

/// Derives the incidents of a history, in order.
pub fn incidents(history: &History, demands: &Demands) -> Vec<Incident> {
    of_run(history, demands, &calms(history, demands), &Host::default())
}

/// The same for a run, whose calm times and host are known.
pub fn of_run(history: &History, demands: &Demands, calms: &[Calm], host: &Host) -> Vec<Incident> {
    // Without faults, only the phase `drive` says when clients expect service.
    if faults(history).is_empty() && history.phase("drive").is_none() {
        return Vec::new();
    }

    let timeline = Timeline::of(history);
    let mut incidents = of_faults(history, &timeline, demands, calms);
    if !calms.is_empty() {
        comparison::add(&mut incidents, calms, host);
    }
    incidents.extend(unprovoked::between(&incidents, history, &timeline, demands));
    if incidents.is_empty() {
        return incidents;
    }

    incidents.sort_by_key(|incident| incident.began);
    add_leaders(&mut incidents, history);
    add_isolations(&mut incidents, history);
    gaps::add(&mut incidents, history, &timeline, demands);
    add_exits(&mut incidents, history);
    add_application(&mut incidents, history);
    incidents
}

/// Returns the incidents that faults began, with only their faults and times.
fn of_faults(
    history: &History,
    timeline: &Timeline<'_>,
    demands: &Demands,
    calms: &[Calm],
) -> Vec<Incident> {
    let plans = by_fault(history, Stage::Plan);
    let planned = |id: &str| plans.get(&Some(id)).map_or(0, |plan| plan.time);
    let injected = faults(history).into_iter().filter(|fault| fault.began.is_some());
    let mut faults = injected.map(|fault| (planned(&fault.id), fault)).peekable();
    if faults.peek().is_none() {
        return Vec::new();
    }

    let recovery = Recovery::of(history, timeline, demands, calms);
    let last_heal = history.phase("heal").map_or(u64::MAX, |phase| phase.time);

    let mut incidents: Vec<Incident> = Vec::new();
    while let Some((began, fault)) = faults.next() {
        // A fault that begins before the system has recovered joins the last incident.
        let mut incident = match incidents.pop_if(|last| began <= last.end()) {
            Some(open) => open,
            None => Incident { began, healed: Some(began), ..Incident::default() },
        };
        incident.faults.push(fault.id);
        incident.healed = match (incident.healed, fault.ended) {
            (Some(others), Some(own)) => Some(others.max(own)),
            // One of its faults lasts until the history ends.
            _ => None,
        };
        incident.permanent = incident.healed > Some(last_heal);

        // Each fault moves the end, which decides whether the next one joins too.
        let next = faults.peek().map_or(u64::MAX, |(began, _)| *began);
        let end = match incident.healed {
            Some(healed) => recovery.after(healed, next),
            None => End::default(),
        };
        incident.recovered = end.recovered;
        incident.slow_ns = Some(end.slow_time.saturating_add(incident.slow_ns.unwrap_or(0)));
        incident.degraded = end.served.is_some() && end.recovered.is_none();
        incidents.push(incident);
    }

    // The slow time is worth a mention if it was long, and the incident has ended.
    for incident in &mut incidents {
        if incident.degraded || incident.slow_ns < Some(RATE_PERIOD) {
            incident.slow_ns = None;
        }
    }
    incidents
}

fn add_leaders(incidents: &mut [Incident], history: &History) {
    let leaders = Leaders::of(history);
    let shards = ShardLeaders::of(history);
    let leader_at = |time, other_time| match leaders.at(time) {
        Some(leader) => Some(leader.clone()),
        None => shards.only_at(time, other_time),
    };

    let mut next = u64::MAX;
    for incident in incidents.iter_mut().rev() {
        let began = incident.began;
        incident.leader_before = leader_at(began, next);
        incident.leader_after = leader_at(next, began);
        if let [between @ .., _] = leaders.between(began, next) {
            incident.leaders_between = between.iter().map(|(_, node)| (*node).clone()).collect();
        }
        next = began;
    }
}

fn add_isolations(incidents: &mut [Incident], history: &History) {
    for Period { from, conditions } in periods(history) {
        let begun = incidents.partition_point(|incident| incident.began <= from);
        if let Some(incident) = incidents[..begun].last_mut()
            && let Some(leader) = &incident.leader_before
        {
            incident.leader_isolated |=
                conditions.is_up(leader) && conditions.call_for_failover(leader);
        }
    }
}

fn add_application(incidents: &mut [Incident], history: &History) {
    let periods = TrafficPeriod::all(history);
    if periods.is_empty() {
        return;
    }
    let leaders = Leaders::of(history);
    let mut next = u64::MAX;
    for incident in incidents.iter_mut().rev() {
        let mut elected = leaders.between(incident.began, next).iter();
        let successor = elected.find(|(_, node)| Some(*node) != incident.leader_before.as_ref());
        let failover = successor.map(|(seen, _)| *seen);
        incident.application = Some(Impact::of(&periods, &(incident.began..next), failover));
        next = incident.began;
    }
}

fn add_exits(incidents: &mut [Incident], history: &History) {
    for exit in Processes::of(history).all_exits(history) {
        let begun = incidents.partition_point(|incident| incident.began <= exit.time);
        if let Some(incident) = incidents[..begun].last_mut()
            && exit.time <= incident.end()
        {
            incident.exited.insert(exit.node.into());
        }
    }
}
