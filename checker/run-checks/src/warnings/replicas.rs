//! The warning about a replica that stands still while the others advance.
//!
//! For example, n3 never applies another entry after its restart. No client notices, and n3 has no
//! index in common with the others, so no digest differs. But the cluster has lost a copy.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use checker_base::history::History;
use checker_base::nemesis::{FaultLine, Note};
use checker_base::text::{name, printable};
use checker_timeline::host::Host;

use super::Run;
use crate::state_digests::{APPLIED_INDEX, SAMPLE, whole_number};

/// The index up to which a node had applied its log.
#[derive(Clone, Copy)]
struct Position<'a> {
    node: &'a String,
    index: u64,
    time: u64,
}

/// Names each healthy replica that was behind another one, and did not move, for the whole limit.
pub(super) fn stuck(run: &Run<'_>, host: &Host) -> Vec<String> {
    let mut by_node = BTreeMap::<&String, Vec<Position<'_>>>::new();
    for position in positions(run.history) {
        by_node.entry(position.node).or_default().push(position);
    }

    let first_standstill = |positions: &Vec<Position<'_>>| {
        let mut standstills = positions.chunk_by(|a, b| a.index == b.index);
        standstills
            .find_map(|same| by_node.values().find_map(|other| describe(run, host, same, other)))
    };
    by_node.values().filter_map(first_standstill).collect()
}

/// Says which followers did not help when the end of a guarantee needed them.
pub(super) fn needed_in_vain(run: &Run<'_>, host: &Host) -> Vec<String> {
    let mut messages = Vec::new();
    for line in Note::FollowerNeeded.lines(run.history) {
        let need = FaultLine::of(line);
        let began = need.began_ns().unwrap_or_default();
        let ended = began.saturating_add(need.waited_ns().unwrap_or_default());
        if host.mostly_slow(began, ended).is_none() {
            messages.extend(need.what().map(printable));
        }
    }
    messages
}

fn positions(history: &History) -> impl Iterator<Item = Position<'_>> {
    let lines = history.nemesis().iter();
    let lines = lines.filter(|line| [SAMPLE, APPLIED_INDEX, "state-digest"].contains(&&*line.f));
    lines.filter_map(|line| {
        let index = whole_number(&line.value["applied"])?;
        Some(Position { node: line.node.as_ref()?, index, time: line.time })
    })
}

/// Describes reports of one index by one node, if those of an `other` node show that it is stuck.
fn describe(
    run: &Run<'_>,
    host: &Host,
    same: &[Position<'_>],
    other: &[Position<'_>],
) -> Option<String> {
    let first = same.first()?;
    let last = same.last()?;
    let is_too_long = |time: &Range<u64>| {
        Duration::from_nanos(time.end.saturating_sub(time.start)) >= run.degradation.limit
            && host.mostly_slow(time.start, time.end).is_none()
    };
    if !is_too_long(&(first.time..last.time)) {
        return None;
    }

    // The other node must have stayed ahead, because a failover may take entries back.
    let earlier = &other[..other.partition_point(|position| position.time <= last.time)];
    let furthest = earlier.last()?;
    let ahead = earlier.iter().rev().take_while(|position| position.index > first.index).last()?;

    let behind = first.time.max(ahead.time)..last.time;
    let healthy =
        healthy_times(run, first.node, ahead.node, behind).into_iter().find(is_too_long)?;
    Some(format!(
        "{} applied no entry for {:.1} s from {:.1} s, although it was healthy; it stayed at index \
         {}, and {} reached {}",
        name(first.node),
        (healthy.end - healthy.start) as f64 / 1e9,
        healthy.start as f64 / 1e9,
        first.index,
        name(furthest.node),
        furthest.index,
    ))
}

/// Lists the parts of a time in which a node could have caught up with another.
fn healthy_times(
    run: &Run<'_>,
    node: &String,
    ahead: &String,
    time: Range<u64>,
) -> Vec<Range<u64>> {
    let mut times: Vec<Range<u64>> = Vec::new();
    for (place, period) in run.periods.iter().enumerate() {
        let from = period.from.max(time.start);
        let to = run.periods.get(place + 1).map_or(time.end, |next| next.from.min(time.end));
        if from >= to || !period.conditions.lets_catch_up(node, ahead) {
            continue;
        }
        match times.last_mut() {
            Some(last) if last.end == from => last.end = to,
            _ => times.push(from..to),
        }
    }
    times
}
