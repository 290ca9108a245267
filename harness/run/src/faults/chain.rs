//! Plays the rules with `after` in turns. A turn is a single rule, or all rules of a storm.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use checker::nemesis::{FaultLine, Note};
use faultline_base::recorder::WriteCount;
use faultline_spec::plan::Occurrence;
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::command::RecoveryWait;
use super::occurrence::OccurrenceTask;

/// Occurrences with their tasks, in order.
type Occurrences = Vec<(OccurrenceTask, Occurrence)>;

/// Plays each turn once the cluster has recovered from the last.
pub(super) async fn follow(mut chain: Occurrences, wait: RecoveryWait) {
    let mut failovers = Vec::new();
    while let Some((_, first)) = chain.first() {
        let of_turn = chain.iter().take_while(|(_, it)| it.turn() == first.turn());
        let length = if first.storm.is_some() { of_turn.count() } else { 1 };
        let mut turn = Vec::from_iter(chain.drain(..length));
        let is_last = chain.is_empty();
        let goes_on = if turn[0].1.storm.is_some() {
            storm(turn, &wait, is_last, &failovers).await
        } else {
            let (task, occurrence) = turn.remove(0);
            single_rule(task, occurrence, &wait, is_last, &mut failovers).await
        };
        if !goes_on {
            return;
        }
    }
}

/// Adds the failovers that the rule has seen. Returns whether the next turn may come.
async fn single_rule(
    mut task: OccurrenceTask,
    occurrence: Occurrence,
    wait: &RecoveryWait,
    is_last: bool,
    failovers: &mut Vec<Duration>,
) -> bool {
    let Some(waited) = task.await_turn(&occurrence, wait).await else { return false };
    task.record(Note::RuleStarted, FaultLine::default().waited_ns(waited));
    task.rounds(occurrence).await;
    task.end_turn(wait, is_last).await;
    task.record(Note::RuleEnded, FaultLine::default());
    failovers.append(&mut task.failovers);
    !(wait.is_strict && task.has_stalled)
}

/// Plays the rules of a storm side by side. Returns whether the next turn may come.
async fn storm(
    turn: Occurrences,
    wait: &RecoveryWait,
    is_last: bool,
    failovers: &[Duration],
) -> bool {
    let (task, first) = &turn[0];
    let Some(waited) = task.await_turn(first, wait).await else { return false };
    let slowdown = first.storm.as_ref().map_or(1, |storm| storm.slowdown(failovers));
    let mut rules = BTreeMap::<usize, Occurrences>::new();
    for (task, mut occurrence) in turn {
        occurrence.slow_down(slowdown);
        rules.entry(occurrence.rule).or_default().push((task, occurrence));
    }

    let start = Instant::now();
    let mut running = JoinSet::new();
    for occurrences in rules.into_values() {
        let line = FaultLine::default().waited_ns(waited).slowdown(slowdown);
        occurrences[0].0.record(Note::RuleStarted, line);
        running.spawn(rule_of_storm(occurrences, start));
    }
    let tasks = Vec::from_iter(running.join_all().await.into_iter().flatten());
    tasks[0].end_turn(wait, is_last).await;
    for task in tasks {
        task.record(Note::RuleEnded, FaultLine::default());
    }
    true
}

/// Plays the occurrences that can begin within their rule's part of a storm. Returns the last task.
///
/// One is left out if no write has succeeded since the previous one began. A system that is slow to
/// start would otherwise never serve, and so have nothing to lose.
async fn rule_of_storm(occurrences: Occurrences, start: Instant) -> Option<OccurrenceTask> {
    let mut last = None;
    let mut writes: Option<Arc<WriteCount>> = None;
    for (mut task, occurrence) in occurrences {
        // The occurrence before it may have been late.
        let at = occurrence.at.max(start.elapsed());
        if occurrence.storm.as_ref().is_some_and(|storm| at < storm.window.end) {
            tokio::time::sleep_until(start + at).await;
            if writes.as_ref().is_none_or(|writes| writes.get() > 0) {
                writes = Some(task.count_writes());
                task.rounds(occurrence).await;
                task.await_heals().await;
            }
        }
        last = Some(task);
    }
    last
}
