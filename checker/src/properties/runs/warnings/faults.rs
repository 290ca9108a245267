//! Warnings about faults that tested less than they seem to.

use std::collections::BTreeSet;

use super::super::timeline::leaders::Leaders;
use super::super::timeline::shard_leaders::ShardLeaders;
use super::super::timeline::suite::is_single_test;
use super::Run;
use crate::nemesis::FaultLine;
use crate::text::{escaped, name};

pub(super) fn no_failover(run: &Run<'_>) -> Vec<String> {
    // A test that has seen its failover may end before the next probe of the leader.
    if is_single_test(run.history) {
        return Vec::new();
    }
    let Some(leader) = unreplaced_leader(run).or_else(|| unreplaced_shard_leader(run)) else {
        return Vec::new();
    };
    let leader = name(&leader);
    vec![format!("the leader {leader} was down or isolated, but no other node ever took over")]
}

/// Returns what faults have said of themselves, each text once.
pub(super) fn weak_faults(run: &Run<'_>) -> Vec<String> {
    let mut texts = BTreeSet::new();
    for line in run.history.nemesis() {
        texts.extend(FaultLine::of(line).warnings());
    }
    texts.into_iter().map(escaped).collect()
}

/// Returns the first leader that a fault hit, unless another node took over later.
fn unreplaced_leader(run: &Run<'_>) -> Option<String> {
    let leaders = Leaders::of(run.history);
    for period in &run.periods {
        if let Some(leader) = leaders.at(period.from)
            && period.conditions.call_for_failover(leader)
        {
            return (!leaders.was_replaced(leader, period.from)).then(|| leader.clone());
        }
    }
    None
}

/// Returns a leader of a shard that a fault hit, unless any shard got a new leader.
fn unreplaced_shard_leader(run: &Run<'_>) -> Option<String> {
    let first_fault = run.history.nemesis().iter().find(|line| line.fault.is_some())?.time;
    let leaders = ShardLeaders::of(run.history);
    let before = leaders.at(first_fault);
    for (time, nodes) in &leaders.0 {
        let has_new_leader = *time >= first_fault && !nodes.is_subset(&before);
        if has_new_leader {
            return None;
        }
    }
    let was_hit =
        |node: &String| run.periods.iter().any(|it| it.conditions.call_for_failover(node));
    before.into_iter().map(String::from).find(was_hit)
}
