//! Which processes met a disk fault, and when it healed. Many programs exit on purpose when data
//! cannot be made durable, or when they find it damaged.

use std::collections::{BTreeMap, BTreeSet};

use checker_base::history::{Event, History, Stage};
use checker_base::nemesis::Effect::{DisturbsCalls, ReplacesNodes};
use checker_base::nemesis::Note;
use checker_base::nemesis::{FaultLine, NodeLine};
use checker_timeline::faults::{by_fault, is_disk_stall};
use checker_timeline::symptoms::{Process, Processes, Symptom};
use serde::Deserialize;
use serde_json::Value;

/// What a fault does to the file operations of a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Trouble {
    Errors,
    Delays,
}

/// A time in which the file operations of a process failed or were slow.
pub(super) struct Disturbance<'a> {
    pub(super) fault: &'a str,
    pub(super) began: u64,
    pub(super) healed: u64,
    trouble: Trouble,
    /// Whether the operations did not return before the heal.
    pub(super) is_stall: bool,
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
    /// By node.
    disturbances: BTreeMap<&'a str, Vec<Disturbance<'a>>>,
    /// By the last process that ran before the damage. `None` marks a node that was replaced by a
    /// new member, which ends the effect of earlier damage.
    damage: BTreeMap<Process<'a>, Option<Damage<'a>>>,
}

impl<'a> Disks<'a> {
    pub(super) fn of(history: &'a History, processes: &Processes<'a>) -> Self {
        let faults = Faults::of(history);
        let mut disks = Self::default();
        for event in history.nemesis() {
            for line in FaultLine::of(event).nodes() {
                // A node that joins again has left its damaged files behind.
                if let Some(node) = line.node().filter(|_| Note::NodeWiped.is(event)) {
                    disks.damage.insert((node, processes.incarnation(line)), None);
                }
                let (Some(fault), Some(node)) = (event.fault.as_deref(), line.node()) else {
                    continue;
                };
                let process = (node, processes.incarnation(line));
                let is_disturbed = DisturbsCalls.starts_with(&event.f)
                    && !faults.without_effect.contains(&(fault, node));
                let is_replaced =
                    ReplacesNodes.starts_with(&event.f) || ReplacesNodes.stops_with(&event.f);
                let is_wiped = line.aside().is_some();
                if is_disturbed {
                    let disturbance = faults.disturbance(fault, event, process);
                    disks.disturbances.entry(node).or_default().push(disturbance);
                } else if is_replaced {
                    disks.damage.insert(process, None);
                } else if is_wiped || has_damaged_files(line) {
                    let damage = Damage { fault, healed: faults.healed(fault), is_wiped };
                    disks.damage.insert(process, Some(damage));
                }
            }
        }
        disks
    }

    /// Of the errors or the delays that a process met before its symptom, returns the last to heal.
    pub(super) fn last_disturbance(
        &'a self,
        symptom: &Symptom<'a>,
        trouble: Trouble,
    ) -> Option<&'a Disturbance<'a>> {
        let (node, incarnation) = symptom.process();
        let met = self.disturbances.get(node)?.iter().filter(|it| {
            it.trouble == trouble
                && it.began <= symptom.time
                && it.incarnations.contains(&incarnation)
        });
        met.max_by_key(|it| it.healed)
    }

    /// Returns the last damage to the files on which a process started.
    pub(super) fn damage(&'a self, process: Process<'a>) -> Option<&'a Damage<'a>> {
        let (node, _) = process;
        let (_, damage) = self.damage.range((node, 0)..process).next_back()?;
        damage.as_ref()
    }
}

/// What the first and the last lines of faults say.
struct Faults<'a> {
    plans: BTreeMap<Option<&'a str>, &'a Event>,
    ends: BTreeMap<Option<&'a str>, &'a Event>,
    /// The faults that only make file operations late.
    delays: BTreeSet<&'a str>,
    /// The faults that disturbed nothing, each with the node.
    without_effect: BTreeSet<(&'a str, &'a str)>,
}

impl<'a> Faults<'a> {
    fn of(history: &'a History) -> Self {
        let mut delays = BTreeSet::new();
        let mut without_effect = BTreeSet::new();
        for event in history.nemesis() {
            let Some(fault) = event.fault.as_deref() else { continue };
            if !event.value["disk"]["delay"].is_null() || is_disk_stall(event) {
                delays.insert(fault);
            }
            if event.stage != Some(Stage::End) {
                continue;
            }
            for line in FaultLine::of(event).nodes() {
                let is_idle = line.operations()["disturbed"] == 0 || line.complaints() == Some(0);
                if is_idle && let Some(node) = line.node() {
                    without_effect.insert((fault, node));
                }
            }
        }
        let plans = by_fault(history, Stage::Plan);
        let ends = by_fault(history, Stage::End);
        Self { plans, ends, delays, without_effect }
    }

    /// Describes what a fault did to the process that its `evidence` names.
    fn disturbance(&self, fault: &'a str, evidence: &Event, first: Process<'_>) -> Disturbance<'a> {
        let (node, incarnation) = first;
        Disturbance {
            fault,
            // The effect begins between the plan and the line with the evidence.
            began: self.plans.get(&Some(fault)).unwrap_or(&evidence).time,
            healed: self.healed(fault),
            trouble: if self.delays.contains(fault) { Trouble::Delays } else { Trouble::Errors },
            is_stall: self.plans.get(&Some(fault)).is_some_and(|plan| is_disk_stall(plan)),
            incarnations: self.incarnations(fault, node).unwrap_or_else(|| vec![incarnation]),
        }
    }

    /// Returns when a fault ended, or `u64::MAX` if it never did.
    fn healed(&self, fault: &str) -> u64 {
        self.ends.get(&Some(fault)).map_or(u64::MAX, |end| end.time)
    }

    /// Returns the processes of a node that met a fault, if its last line lists them.
    fn incarnations(&self, fault: &str, node: &str) -> Option<Vec<u64>> {
        let end = FaultLine::of(self.ends.get(&Some(fault))?);
        let line = end.nodes().find(|line| line.node() == Some(node))?;
        Vec::deserialize(&line.operations()["incarnations"]).ok()
    }
}

fn has_damaged_files(line: NodeLine<&Value>) -> bool {
    line.damaged().as_array().is_some_and(|files| !files.is_empty())
}
