//! Finds the times in which the clients were kept from sending, and that tell nothing about the
//! system.
//!
//! For example, a server hangs, and a rest begins while its clients wait. Their open requests go on
//! showing the outage, unless a fault can be why they are open. A rest during a fault is meant to
//! keep that fault from the clients.

use std::collections::BTreeMap;
use std::ops::Range;

use checker_base::history::{History, NEVER, Stage};

use crate::baseline::Throughput;
use crate::between::begun_between;
use crate::leaders::Leaders;
use crate::pauses::{rests, united};
use crate::responses::is_served;

/// Lists these times in order, without overlaps.
pub(super) fn of(history: &History, ends: &[u32]) -> Vec<Range<u64>> {
    let all = without_waiting_clients(history, ends).into_iter().chain(last_wait(history));
    united(all.filter(|time| !time.is_empty()))
}

/// Returns the time in which the harness had stopped the clients, and only waited for their last
/// requests. It stops them once each kind of operation has been served after the heal.
fn last_wait(history: &History) -> Option<Range<u64>> {
    let heal = history.phase("heal")?.time;
    let end = history.phase("final-reads")?.time;
    if let Some((stopped, _)) = Throughput::of(history) {
        // Otherwise the harness has given up, and the outage goes on during that wait.
        let has_served = begun_between(history, heal, stopped).any(|it| is_served(&it));
        return has_served.then_some(stopped..end);
    }

    // Without that line, they were stopped after their last request, and after those successes.
    let mut first_served = BTreeMap::new();
    let mut last_request = None;
    for operation in begun_between(history, heal, end).filter(|it| !it.failed_as_planned()) {
        let first = first_served.entry(operation.kind()).or_insert(u64::MAX);
        if is_served(&operation) {
            *first = operation.completed_time()?.min(*first);
        }
        last_request = Some(operation.invoked_time());
    }
    Some(first_served.into_values().fold(last_request?, u64::max)..end)
}

/// Lists the rests, each from when the leader, or else any node, has no such open request.
fn without_waiting_clients(history: &History, ends: &[u32]) -> Vec<Range<u64>> {
    let mut rests = rests(history);
    if rests.is_empty() {
        return rests;
    }

    let leaders = Leaders::of(history);
    let free_of_faults = free_of_faults(history);
    // For each node that clients use: the earlier request that ends last, of those that no
    // success has overtaken.
    let mut last_open = BTreeMap::from_iter(history.views().map(|it| (it.node(), 0..0)));
    let mut operations = history.views().zip(ends).peekable();
    for rest in &mut rests {
        while let Some((operation, end)) =
            operations.next_if(|(it, _)| it.invoked_time() < rest.start)
        {
            let end = if *end == NEVER { 0 } else { history.time(*end as usize) };
            let last = last_open.entry(operation.node()).or_default();
            if is_served(&operation) || end > last.end {
                *last = operation.invoked_time()..end;
            }
        }

        let later = free_of_faults.partition_point(|time| time.end <= rest.start);
        let Some(calm) = free_of_faults.get(later) else { continue };
        let waits = match leaders.at(rest.start) {
            Some(leader) => Vec::from_iter(last_open.get(&Some(leader.as_str()))),
            // A client that chooses its nodes itself may wait for any of them.
            None if last_open.contains_key(&None) => Vec::new(),
            None => Vec::from_iter(last_open.values()),
        };
        let until = |wait: &&Range<u64>| if wait.start >= calm.start { wait.end } else { 0 };
        let next_change = leaders.next_change(rest.start).unwrap_or(u64::MAX).min(calm.end);
        let waited_until = waits.iter().map(until).min().unwrap_or(0).min(next_change);
        rest.start = rest.start.max(waited_until).min(rest.end);
    }
    rests
}

/// Lists the times in which no fault was active, in order.
fn free_of_faults(history: &History) -> Vec<Range<u64>> {
    let mut times = Vec::new();
    let mut from = 0;
    let mut active = 0_usize;
    for line in history.nemesis() {
        match line.stage {
            Some(Stage::Plan) => {
                times.extend((active == 0).then_some(from..line.time));
                active += 1;
            }
            Some(Stage::End) => {
                from = line.time;
                active = active.saturating_sub(1);
            }
            _ => {}
        }
    }
    times.extend((active == 0).then_some(from..u64::MAX));
    times
}
