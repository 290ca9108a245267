//! Warnings about faults that tested less than they seem to.

use std::collections::BTreeSet;
use std::ops::Range;

use checker_base::history::{History, NEVER};
use checker_base::nemesis::FaultLine;
use checker_base::text::{counted, escaped, name, seconds};
use checker_timeline::leaders::Leaders;
use checker_timeline::pauses::{idle_clients, rests};
use checker_timeline::shard_leaders::ShardLeaders;
use checker_timeline::suite::{Outline, is_single_test};

use super::Run;
use crate::incidents::Incident;

/// A request this long before a fault still meets it: a short fault may fall between two requests
/// of clients that are at work. In nanoseconds.
const JUST_BEFORE: u64 = 1_000_000_000;

/// Says if a fault hit the leader and no other node took over, so that no failover was tested.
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

/// Returns the warnings that faults have given about themselves, each text once.
pub(super) fn weak_faults(run: &Run<'_>) -> Vec<String> {
    let mut warnings =
        distinct(run.history.nemesis().iter().flat_map(|line| FaultLine::of(line).warnings()));
    // A stored line may have the same text as both.
    let notes = notes_of_faults(run);
    warnings.retain(|warning| !notes.contains(warning));
    warnings
}

/// The same for their notes.
pub(super) fn notes_of_faults(run: &Run<'_>) -> Vec<String> {
    distinct(run.history.nemesis().iter().flat_map(|line| FaultLine::of(line).notes()))
}

fn distinct<'a>(texts: impl Iterator<Item = &'a str>) -> Vec<String> {
    BTreeSet::from_iter(texts).into_iter().map(escaped).collect()
}

/// Names the first incident during which no client sent anything.
pub(super) fn without_requests(run: &Run<'_>) -> Vec<String> {
    let silences = silences(run.history);
    let rests = rests(run.history);
    // A fault in a rest is meant to meet no request.
    let is_in_rest = |incident: &Incident| rests.iter().any(|rest| rest.contains(&incident.began));
    let is_unmet =
        |incident: &Incident| is_within_silence(incident, &silences) && !is_in_rest(incident);
    let mut unmet = (1..).zip(run.incidents).filter(|(_, it)| is_unmet(it));
    let Some((number, first)) = unmet.next() else { return Vec::new() };
    let more = match unmet.count() {
        0 => String::new(),
        count => format!(", or during {}", counted(count, "later incident")),
    };
    vec![format!(
        "no client sent anything during incident {number} at {}{more}",
        seconds(first.began)
    )]
}

/// Whether one silence lasts from just before an incident until its heal.
fn is_within_silence(incident: &Incident, silences: &[Range<u64>]) -> bool {
    let Some(healed) = incident.healed else { return false };
    let from = incident.began.saturating_sub(JUST_BEFORE);
    let begun = silences.partition_point(|silence| silence.start <= from);
    silences[..begun].last().is_some_and(|silence| healed <= silence.end)
}

/// Lists the times that ended with a request, and in which none was sent or open.
fn silences(history: &History) -> Vec<Range<u64>> {
    if Outline::of(history).is_some() {
        return idle_clients(history).collect();
    }
    let mut silences = Vec::new();
    let mut busy_until = 0;
    for (operation, end) in history.views().zip(history.ends()) {
        if busy_until < operation.invoked_time() {
            silences.push(busy_until..operation.invoked_time());
        }
        let completed = if end == NEVER { u64::MAX } else { history.time(end as usize) };
        busy_until = busy_until.max(completed);
    }
    silences
}

/// Returns the first leader that a fault hit, unless another node took over later.
fn unreplaced_leader(run: &Run<'_>) -> Option<String> {
    let leaders = Leaders::of(run.history);
    for period in &run.periods {
        if let Some(leader) = leaders.at(period.from)
            && period.conditions.call_for_failover(leader)
        {
            if leaders.was_replaced(leader, period.from) {
                return None;
            }
            return Some(leader.clone());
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
