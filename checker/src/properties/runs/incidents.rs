//! What faults did to the system, and when that was over.
//!
//! An *incident* lasts from the start of a fault until the fault has healed and the system serves
//! again. A fault that starts in that time joins the incident. The system serves again once it has
//! served a write that began after the heal, or any operation if no client writes any more.
//! A `test` is one operation that spans all its faults, so their incidents end with their heals.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::commands::Outline;
use super::demands::Demands;
use super::faults_effective::{by_fault, faults};
use super::gaps::{self, Gap};
use super::shard_leaders::ShardLeaders;
use super::symptoms::Processes;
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

    /// A gap that begins in it counts until the `next` incident: reads may return after writes.
    fn longest(&self, gaps: &[Gap], next: u64) -> Option<u64> {
        let length = |gap: &Gap| gap.to.min(next).saturating_sub(gap.from.max(self.began));
        gaps::overlapping(gaps, self.began, self.end()).map(length).max()
    }
}

/// Derives the incidents of a history, in order.
pub fn incidents(history: &History) -> Vec<Incident> {
    let mut incidents = spans(history);
    if incidents.is_empty() {
        return incidents;
    }
    let (demands, leaders) = (Demands::of(history), Leaders::of(history));
    let shards = ShardLeaders::of(history);
    let has_clients = !is_test(history);
    let [writes, reads] = [true, false].map(|writes| {
        gaps::among(
            history,
            |it| has_clients && demands.is_write(it) == writes,
            |it| it.outcome() == Outcome::Ok,
        )
    });
    // Clients that hang in reads attempt no write, and the other way round.
    let total = gaps::among(history, |_| true, is_served);
    let mut next = u64::MAX;
    for incident in incidents.iter_mut().rev() {
        let began = incident.began;
        incident.leader_before = leaders.at(began).cloned().or_else(|| shards.only_at(began, next));
        incident.leader_after = leaders.at(next).cloned().or_else(|| shards.only_at(next, began));
        [incident.write_gap_ns, incident.read_gap_ns] = [&writes, &reads].map(|own| {
            incident
                .longest(own, next)
                .max(incident.longest(&total, next).filter(|_| !own.is_empty()))
        });
        next = incident.began;
    }
    for exit in Processes::of(history).all_exits(history) {
        let place = incidents.partition_point(|incident| incident.end() < exit.time);
        if let Some(incident) = incidents.get_mut(place).filter(|it| it.began <= exit.time) {
            incident.exited.insert(exit.node.into());
        }
    }
    incidents
}

/// Returns the incidents with only their faults and times.
pub(super) fn spans(history: &History) -> Vec<Incident> {
    let plans = by_fault(history, Stage::Plan);
    if plans.is_empty() {
        return Vec::new();
    }
    let demands = Demands::of(history);
    let writes = FirstServed::among(history, |it| demands.tests_writing(it));
    let all = FirstServed::among(history, |_| true);
    let is_test = is_test(history);
    let recovery =
        |heal| if is_test { Some(heal) } else { writes.after(heal).or_else(|| all.after(heal))? };
    let mut incidents: Vec<Incident> = Vec::new();
    for fault in faults(history).into_iter().filter(|fault| fault.began.is_some()) {
        let began = plans.get(&Some(fault.id.as_str())).map_or(0, |plan| plan.time);
        let open = incidents.pop_if(|last| began <= last.end());
        let mut incident =
            open.unwrap_or_else(|| Incident { began, healed: Some(began), ..Incident::default() });
        incident.faults.push(fault.id);
        incident.healed = incident.healed.zip(fault.ended).map(|(others, own)| others.max(own));
        incident.recovered = incident.healed.and_then(recovery);
        incidents.push(incident);
    }
    incidents
}

fn is_test(history: &History) -> bool {
    Outline::of(history).is_some_and(|outline| outline.is_test)
}

/// For each operation: when it began, and when it or a later one was first served.
struct FirstServed(Vec<(u64, Option<u64>)>);

impl FirstServed {
    fn among(history: &History, is_included: impl Fn(&View<'_>) -> bool) -> Self {
        let (mut all, mut first) = (Vec::new(), None);
        for operation in history.views().rev().filter(is_included) {
            let served = operation.completed_time().filter(|_| is_served(&operation));
            first = served.into_iter().chain(first).min();
            all.push((operation.invoked_time(), first));
        }
        all.reverse();
        Self(all)
    }

    /// Returns None if no operation began after a time, and `Some(None)` if none was served.
    fn after(&self, time: u64) -> Option<Option<u64>> {
        self.0.get(self.0.partition_point(|(invoked, _)| *invoked < time)).map(|(_, first)| *first)
    }
}

/// When which node was first seen to lead.
pub(super) struct Leaders<'a>(Vec<(u64, &'a String)>);

impl<'a> Leaders<'a> {
    pub(super) fn of(history: &'a History) -> Self {
        let lines = history.nemesis().iter().filter(|line| line.f == "leader");
        // A deposed leader may claim its old term again after a pause.
        let (mut known, mut latest) = (BTreeSet::new(), None);
        let lines = lines.filter(|line| {
            let term = line.value["term"].as_u64();
            let is_deposed = !known.insert((&line.node, term)) && term.is_some() && term < latest;
            latest = if is_deposed { latest } else { term };
            !is_deposed
        });
        Self(lines.filter_map(|line| Some((line.time, line.node.as_ref()?))).collect())
    }

    /// Returns the last node that was seen to lead until a time.
    pub(super) fn at(&self, time: u64) -> Option<&'a String> {
        self.0[..self.0.partition_point(|(seen, _)| *seen <= time)].last().map(|(_, node)| *node)
    }

    /// Returns when the next leader after a time was seen.
    pub(super) fn next_change(&self, time: u64) -> Option<u64> {
        self.0.get(self.0.partition_point(|(seen, _)| *seen <= time)).map(|(seen, _)| *seen)
    }

    /// Lists the nodes that were seen to become the leader after a time.
    pub(super) fn after(&self, time: u64) -> impl Iterator<Item = &'a String> {
        self.0.iter().filter(move |(seen, _)| *seen > time).map(|(_, node)| *node)
    }
}
