//! Which processes met a disk fault, and when it healed. Many programs exit on purpose when data
//! cannot be made durable, or when they find it damaged.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;
use serde_json::Value;

use super::super::faults_effective::by_fault;
use super::super::symptoms::{Process, Processes, Symptom};
use crate::history::{Event, History, Stage};
use crate::nemesis::Effect::{DisturbsCalls, ReplacesNodes};
use crate::nemesis::{FaultLine, NodeLine};

/// A time in which the file operations of a process failed or were slow.
pub(super) struct Disturbance<'a> {
    pub(super) fault: &'a str,
    pub(super) began: u64,
    pub(super) healed: u64,
    is_delay: bool,
    /// The processes of the node that met it, because it outlasts a restart.
    incarnations: Vec<u64>,
}

/// A fault that changed the files of a node, or took them away.
pub(super) struct Damage<'a> {
    pub(super) fault: &'a str,
    pub(super) healed: u64,
    pub(super) is_wiped: bool,
}

/// The disk faults of a run.
#[derive(Default)]
pub(super) struct Disks<'a> {
    disturbances: BTreeMap<&'a str, Vec<Disturbance<'a>>>,
    /// By the last process before it. None if the node then became a new member.
    damage: BTreeMap<Process<'a>, Option<Damage<'a>>>,
}

impl<'a> Disks<'a> {
    pub(super) fn of(history: &'a History, processes: &Processes<'a>) -> Self {
        let (without_effect, delays) = (without_effect(history), delays(history));
        let [plans, ends] = [Stage::Plan, Stage::End].map(|stage| by_fault(history, stage));
        let mut disks = Self::default();
        for event in history.nemesis() {
            let Some(fault) = event.fault.as_deref() else { continue };
            // The effect begins between the plan and the line with the evidence.
            let began = plans.get(&Some(fault)).map_or(event.time, |plan| plan.time);
            let healed = ends.get(&Some(fault)).map_or(u64::MAX, |end| end.time);
            for line in nodes(event) {
                let Some(node) = line.node() else { continue };
                let (process, is_wiped) =
                    ((node, processes.incarnation(line)), line.aside().is_some());
                if DisturbsCalls.starts_with(&event.f) && !without_effect.contains(&(fault, node)) {
                    let end = ends
                        .get(&Some(fault))
                        .and_then(|end| nodes(end).find(|it| it.node() == Some(node)));
                    let met =
                        end.and_then(|it| Vec::deserialize(&it.operations()["incarnations"]).ok());
                    let (is_delay, incarnations) =
                        (delays.contains(fault), met.unwrap_or_else(|| vec![process.1]));
                    let disturbance = Disturbance { fault, began, healed, is_delay, incarnations };
                    disks.disturbances.entry(node).or_default().push(disturbance);
                } else if ReplacesNodes.starts_with(&event.f) || ReplacesNodes.stops_with(&event.f)
                {
                    disks.damage.insert(process, None);
                } else if is_filled(line.damaged()) || is_wiped {
                    disks.damage.insert(process, Some(Damage { fault, healed, is_wiped }));
                }
            }
        }
        disks
    }

    /// Of the delays or the errors that began before a symptom, returns the last to heal.
    pub(super) fn last_disturbance(
        &'a self,
        symptom: &Symptom<'a>,
        is_delay: bool,
    ) -> Option<&'a Disturbance<'a>> {
        let (node, incarnation) = symptom.process();
        let all =
            self.disturbances.get(node)?.iter().filter(|it| it.incarnations.contains(&incarnation));
        all.filter(|it| it.is_delay == is_delay && it.began <= symptom.time)
            .max_by_key(|it| it.healed)
    }

    /// Returns the last damage to the files on which a process started.
    pub(super) fn damage(&'a self, (node, incarnation): Process<'a>) -> Option<&'a Damage<'a>> {
        self.damage.range((node, 0)..(node, incarnation)).next_back()?.1.as_ref()
    }
}

/// The faults that only make file operations late.
fn delays(history: &History) -> BTreeSet<&str> {
    let is_late = |disk: &Value| !disk["delay"].is_null() || disk["stall"] == true;
    let plans = history.nemesis().iter().filter(|event| is_late(&event.value["disk"]));
    plans.filter_map(|plan| plan.fault.as_deref()).collect()
}

/// The faults that disturbed nothing, each with the node.
fn without_effect(history: &History) -> BTreeSet<(&str, &str)> {
    let ends = history.nemesis().iter().filter(|event| event.stage == Some(Stage::End));
    let lines = ends.filter_map(|end| Some((end.fault.as_deref()?, nodes(end))));
    let idle = |line: &NodeLine<&Value>| {
        line.operations()["disturbed"] == 0 || line.complaints() == Some(0)
    };
    lines
        .flat_map(|(fault, lines)| {
            lines.filter(idle).filter_map(move |line| Some((fault, line.node()?)))
        })
        .collect()
}

/// The evidence of a fault for each node.
fn nodes(event: &Event) -> impl Iterator<Item = NodeLine<&Value>> {
    FaultLine::of(event).nodes()
}

fn is_filled(list: &Value) -> bool {
    list.as_array().is_some_and(|list| !list.is_empty())
}
