//! Mutation testing of a valid history: how many anomalies of a faulty system would its checks have
//! detected?
//!
//! A mutant is the history with one anomaly, such as a lost write. It is checked like any history.
//! The fraction of the mutants that are detected is the mutation score. A run with few reads, or
//! with reads long after the writes, shows little, and a pass of it is worth little.
//!
//! Mutants of objects and transactions are replays with one anomaly (`replay.rs`). Those of other
//! models have one response changed (`edits/`), and those of Raft one trace (`traces.rs`).

mod anomaly;
mod beginning;
mod budget;
#[doc(hidden)]
pub mod edits;
mod inject;
mod kind;
mod object;
mod replay;
mod sample;
mod score;
mod serial;
mod spread;
#[cfg(test)]
mod tests;
mod traces;
mod witness;

use checker_algorithms::transactions::Consistency;
use checker_base::history::History;
use checker_base::models::Model;
use checker_base::trace::Trace;

pub use self::anomaly::Anomaly;
pub(crate) use self::budget::{Budget, Spent};
pub use self::kind::Mutation;
use self::sample::{MUTANTS, Series};
pub(crate) use self::score::Scores;
pub use self::score::{Noticed, describe, scores};
use self::serial::first;
use self::witness::Witness;

/// The name of the check.
pub const NAME: &str = "notices";

/// The budget of a replay, in checks of the history. Finding a linearization takes up to three
/// times as long as a check, and may use half of the time.
const CHECKS_FOR_REPLAY: u32 = 6;
/// The whole history is edited if the budget allows this many checks of it. That is preferred,
/// because its end shows most.
const CHECKS_OF_WHOLE: u32 = 12;
/// Otherwise a prefix is edited, which is short enough to be checked this many times.
const CHECKS_OF_PART: u32 = 50;
/// The most operations that all edited mutants of a kind have together.
const EDITED_OPERATIONS_MAX: usize = 2_000_000;

/// What is mutated, and how a mutant is checked.
#[derive(Clone, Copy)]
pub(crate) struct Subject<'a> {
    /// The history as its model reads it, unless only the traces are measured.
    pub(crate) history: Option<&'a History>,
    pub(crate) model: Model,
    /// The consistency that transactions must have.
    pub(crate) consistency: Consistency,
    pub(crate) traces: &'a [Trace],
    /// Whether the checks find a violation in a history.
    pub(crate) detects: &'a (dyn Fn(&History) -> bool + Sync),
    /// Whether the checks find a violation in traces.
    pub(crate) detects_in_traces: &'a (dyn Fn(&[Trace]) -> bool + Sync),
}

/// Tries mutants of every kind that fits, and counts those that are detected.
pub(crate) fn measure(subject: &Subject<'_>, budget: &Budget) -> Scores {
    match subject.history {
        Some(history) if edits::of_model(subject.model).next().is_some() => {
            measure_edits(history, subject, budget)
        }
        Some(history) => measure_replays(history, subject, budget),
        None => with_traces(Vec::new(), subject, budget),
    }
}

fn measure_replays(history: &History, subject: &Subject<'_>, budget: &Budget) -> Scores {
    let anomalies = Anomaly::of_operations(subject.model, &history.functions().collect::<Vec<_>>());
    let measure = |witnesses: &[Witness<'_>]| {
        let series = anomalies.iter().map(|anomaly| replay::series(witnesses, subject, *anomaly));
        with_traces(series.collect(), subject, budget)
    };
    if anomalies.is_empty() || budget.is_over() {
        return measure(&[]);
    }
    let part = first(history, budget.operations(CHECKS_FOR_REPLAY));
    let history = part.as_ref().unwrap_or(history);
    replay::with_witnesses(history, subject.model, subject.consistency, &budget.search, measure)
        .of_part(part.as_ref())
}

fn measure_edits(history: &History, subject: &Subject<'_>, budget: &Budget) -> Scores {
    let is_long = history.operations().len() > budget.operations(CHECKS_OF_WHOLE);
    let part = if is_long { first(history, budget.operations(CHECKS_OF_PART)) } else { None };
    // A prefix may look invalid without the rest. Every mutant of it would then count as detected.
    if part.as_ref().is_some_and(subject.detects) {
        return with_traces(Vec::new(), subject, budget);
    }
    let history = part.as_ref().unwrap_or(history);
    let count = MUTANTS.min(EDITED_OPERATIONS_MAX / history.operations().len().max(1));
    let kinds = edits::of_model(subject.model).filter(|kind| part.is_none() || !kind.needs_end);
    let series = kinds.map(|kind| {
        Series::new(Mutation::of_edit(kind), move || {
            let mutants = (kind.mutants)(history, count);
            mutants.map(|edits| Some((subject.detects)(&edits::apply(history, kind.model, &edits))))
        })
    });
    with_traces(series.collect(), subject, budget).of_part(part.as_ref())
}

/// Tries these mutants and those of the traces.
fn with_traces<'a>(mut all: Vec<Series<'a>>, subject: &'a Subject<'a>, budget: &Budget) -> Scores {
    if !subject.traces.is_empty() {
        all.extend(Anomaly::IN_TRACES.map(|anomaly| traces::series(subject, anomaly)));
    }
    sample::score(all, budget)
}
