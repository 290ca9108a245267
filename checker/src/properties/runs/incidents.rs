//! What faults did to the system, and when that was over.
//!
//! An *incident* lasts from the start of a fault until the fault has healed and the system serves
//! again. A fault that starts in that time joins the incident. The system serves again once it has
//! served a write that began after the heal, or any operation if no client writes any more.
//! A `test` is one operation that spans all its faults, so their incidents end with their heals.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::timeline::demands::Demands;
use super::timeline::faults::{by_fault, faults};
use super::timeline::gaps::{self, Gap};
use super::timeline::leaders::Leaders;
use super::timeline::service::{Requests, Service};
use super::timeline::shard_leaders::ShardLeaders;
use super::timeline::suite::is_single_test;
use super::timeline::symptoms::Processes;
use crate::history::{History, Outcome, Stage, View};
use crate::properties::answers::is_served;

/// An entry of `incidents` in `verdict.json`. Times are nanoseconds since the run began.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Incident {
    /// The ids of its faults.
    pub faults: Vec<String>,
    /// When the injection of its first fault began.
    pub began: u64,
    /// When its last fault ended, unless the history ends before.
    pub healed: Option<u64>,
    /// When the system served again, if it did.
    pub recovered: Option<u64>,
    /// The last node that was seen to lead before it.
    pub leader_before: Option<String>,
    /// The last one before the next incident, because polling may notice an election late.
    pub leader_after: Option<String>,
    /// The longest time without an acknowledged write, if the clients write.
    pub write_gap_ns: Option<u64>,
    /// The same for reads.
    pub read_gap_ns: Option<u64>,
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
    let mut incidents = spans(history, demands);
    if incidents.is_empty() {
        return incidents;
    }
    add_leaders(&mut incidents, history);
    add_gaps(&mut incidents, history, demands);
    add_exits(&mut incidents, history);
    incidents
}

/// Returns the incidents with only their faults and times.
fn spans(history: &History, demands: &Demands) -> Vec<Incident> {
    let plans = by_fault(history, Stage::Plan);
    if plans.is_empty() {
        return Vec::new();
    }
    let recovery = Recovery::of(history, demands);
    let mut incidents: Vec<Incident> = Vec::new();
    for fault in faults(history) {
        if fault.began.is_none() {
            continue; // It was never injected.
        }
        let began = plans.get(&Some(fault.id.as_str())).map_or(0, |plan| plan.time);
        let mut incident = match incidents.pop_if(|last| began <= last.end()) {
            Some(open) => open,
            None => Incident { began, healed: Some(began), ..Incident::default() },
        };
        incident.faults.push(fault.id);
        (incident.healed, incident.recovered) = match (incident.healed, fault.ended) {
            (Some(others), Some(own)) => (Some(others.max(own)), recovery.after(others.max(own))),
            // One of its faults lasts until the history ends.
            _ => (None, None),
        };
        incidents.push(incident);
    }
    incidents
}

/// Decides when the system serves again.
enum Recovery {
    /// By the requests of its clients.
    ByRequests { writes: Requests, all: Requests },
    /// With the heal, because a `test` is one operation that spans all its faults.
    WithHeal,
}

impl Recovery {
    fn of(history: &History, demands: &Demands) -> Self {
        if is_single_test(history) {
            return Self::WithHeal;
        }
        let writes = Requests::among(history, |operation| demands.tests_writing(operation));
        Self::ByRequests { writes, all: Requests::among(history, |_| true) }
    }

    /// Returns when the system served again after a heal, if it did.
    fn after(&self, heal: u64) -> Option<u64> {
        let Self::ByRequests { writes, all } = self else { return Some(heal) };
        match (writes.since(heal), all.since(heal)) {
            (Service::Served(time), _) => Some(time),
            // Reads do not make up for writes: a replica without a leader serves them too.
            (Service::NeverServed, _) => None,
            // No client writes any more, so any operation counts.
            (Service::NotRequested, Service::Served(time)) => Some(time),
            (Service::NotRequested, _) => None,
        }
    }
}

fn add_leaders(incidents: &mut [Incident], history: &History) {
    let (leaders, shards) = (Leaders::of(history), ShardLeaders::of(history));
    let mut next = u64::MAX;
    for incident in incidents.iter_mut().rev() {
        let began = incident.began;
        incident.leader_before = leaders.at(began).cloned().or_else(|| shards.only_at(began, next));
        incident.leader_after = leaders.at(next).cloned().or_else(|| shards.only_at(next, began));
        next = began;
    }
}

fn add_gaps(incidents: &mut [Incident], history: &History, demands: &Demands) {
    if is_single_test(history) {
        return; // It has no clients.
    }
    let is_ok = |operation: &View<'_>| operation.outcome() == Outcome::Ok;
    let of_writes = gaps::among(history, |operation| demands.is_write(operation), is_ok);
    let of_reads = gaps::among(history, |operation| !demands.is_write(operation), is_ok);
    let of_all = gaps::among(history, |_| true, is_served);
    let mut next = u64::MAX;
    for incident in incidents.iter_mut().rev() {
        // Clients that hang in reads attempt no write, and the other way round.
        let total = longest_gap(incident, &of_all, next);
        if !of_writes.is_empty() {
            incident.write_gap_ns = longest_gap(incident, &of_writes, next).max(total);
        }
        if !of_reads.is_empty() {
            incident.read_gap_ns = longest_gap(incident, &of_reads, next).max(total);
        }
        next = incident.began;
    }
}

/// A gap that begins in an incident counts until the `next` one: reads may return after writes.
fn longest_gap(incident: &Incident, gaps: &[Gap], next: u64) -> Option<u64> {
    let length = |gap: &Gap| gap.to.min(next).saturating_sub(gap.from.max(incident.began));
    gaps::overlapping(gaps, incident.began, incident.end()).map(length).max()
}

fn add_exits(incidents: &mut [Incident], history: &History) {
    for exit in Processes::of(history).all_exits(history) {
        let ended_before = incidents.partition_point(|incident| incident.end() < exit.time);
        if let Some(incident) = incidents.get_mut(ended_before)
            && incident.began <= exit.time
        {
            incident.exited.insert(exit.node.into());
        }
    }
}
