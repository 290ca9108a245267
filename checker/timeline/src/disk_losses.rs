//! When nodes lost their disks. Such a node may forget what it reported before.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use checker_base::history::{Event, History};
use checker_base::nemesis::{Effect, FaultLine, Note};

/// Returns the nodes that lost their disks, each with the time of the fault.
pub fn disk_losses(history: &History) -> Vec<(&str, RangeInclusive<u64>)> {
    let mut faults: BTreeMap<&str, Vec<&Event>> = BTreeMap::new();
    for event in history.nemesis() {
        if let Some(fault) = &event.fault {
            faults.entry(fault).or_default().push(event);
        }
    }
    let mut losses = Vec::new();
    for lines in faults.values().filter(|lines| Effect::LosesDurableData.starts_with(&lines[0].f)) {
        let during = lines[0].time..=lines[lines.len() - 1].time;
        let nodes = lines.iter().flat_map(|line| FaultLine::of(line).nodes());
        let names = nodes.filter_map(|line| line.node());
        losses.extend(names.map(|name| (name, during.clone())));
    }
    // A node that joins the cluster again begins with an empty disk.
    for line in Note::NodeWiped.lines(history) {
        let names = FaultLine::of(line).nodes().filter_map(|line| line.node());
        losses.extend(names.map(|name| (name, line.time..=line.time)));
    }
    losses
}
