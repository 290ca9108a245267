//! Plays the rules with `after` in turns. A turn is a single rule, or all rules of a storm.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use checker::nemesis::{FaultLine, Note};
use faultline_base::recorder::WriteCount;
use faultline_spec::plan::Occurrence;
use tokio::task::JoinSet;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::occurrence::OccurrenceTask;
use super::opening::Opening;
use super::proof::Proof;

/// Occurrences with their tasks, in order.
type Occurrences = Vec<(OccurrenceTask, Occurrence)>;

/// What happens around the turns.
pub(crate) struct Chain {
    pub(crate) proof: Proof,
    /// None unless the run plays a guarantee.
    pub(crate) opening: Option<Opening>,
    /// Is cancelled when the cluster has recovered from the last turn of a guarantee.
    pub(crate) has_recovered: CancellationToken,
}

/// Plays each turn once the cluster has recovered from the last.
pub(super) async fn follow(mut occurrences: Occurrences, chain: Chain) {
    let Chain { proof, mut opening, has_recovered } = chain;
    let is_guarantee = opening.is_some();
    let mut failovers = Vec::new();
    while let Some((task, first)) = occurrences.first() {
        if let Some(opening) = opening.take_if(|_| !first.after_start)
            && !opening.play(&proof, task).await
        {
            return;
        }

        let of_turn = occurrences.iter().take_while(|(_, it)| it.turn() == first.turn());
        let is_storm = first.storm.is_some();
        let length = if is_storm { of_turn.count() } else { 1 };
        let mut turn = Vec::from_iter(occurrences.drain(..length));
        let tasks = if is_storm {
            storm(turn, &proof, &failovers).await
        } else {
            let (task, occurrence) = turn.remove(0);
            Vec::from_iter(single_rule(task, occurrence, &proof, &mut failovers).await)
        };
        let Some(task) = tasks.first() else { return };

        // After the last turn, no further rule would notice a node that does not return.
        if is_guarantee
            && occurrences.is_empty()
            && proof.has_recovered(&task.events, task.rule).await
        {
            has_recovered.cancel();
        }
        for task in &tasks {
            task.record(Note::RuleEnded, FaultLine::default());
        }
        if proof.is_strict && !is_storm && task.has_stalled {
            return;
        }
    }
}

/// Adds the failovers that the rule has seen. Returns its task, unless its turn did not come.
async fn single_rule(
    mut task: OccurrenceTask,
    mut occurrence: Occurrence,
    proof: &Proof,
    failovers: &mut Vec<Duration>,
) -> Option<OccurrenceTask> {
    let waited = task.await_turn(&occurrence, proof).await?;
    task.record(Note::RuleStarted, FaultLine::default().waited_ns(waited));
    occurrence.slow_down(occurrence.slowdown(failovers));
    task.rounds(occurrence).await;
    failovers.append(&mut task.failovers);
    Some(task)
}

/// Plays the rules of a storm side by side. Returns a task of each, unless its turn did not come.
async fn storm(turn: Occurrences, proof: &Proof, failovers: &[Duration]) -> Vec<OccurrenceTask> {
    let (task, first) = &turn[0];
    let Some(waited) = task.await_turn(first, proof).await else { return Vec::new() };
    let slowdown = first.slowdown(failovers);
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
    running.join_all().await.into_iter().flatten().collect()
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
