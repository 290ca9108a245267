//! What an operator did for a cluster that did not recover by itself. The harness records an
//! `operator` line for each intervention (`checker/base/src/nemesis/README.md`).

use std::time::Duration;

use checker_base::history::{Event, History};
use checker_base::nemesis::{FaultLine, Note};
use checker_base::quantiles::duration;

/// Describes every intervention, so that it is not mistaken for self-healing.
pub fn remarks(history: &History) -> impl Iterator<Item = String> {
    Note::Operator.lines(history).map(|line| {
        let action = FaultLine::of(line).action().unwrap_or("intervened");
        format!("at {} an operator {action}", duration(line.time))
    })
}

/// Returns how long after the heal the operator had bootstrapped the cluster, if that was needed.
pub fn delay(history: &History, heal: u64) -> Option<Duration> {
    let last = Note::Operator.lines(history).rfind(|line| has_outcome(line, "bootstrapped"))?;
    last.time.checked_sub(heal).map(Duration::from_nanos)
}

/// Whether the cluster needed an operator, and did not get the help.
pub fn gave_up(history: &History) -> bool {
    Note::Operator.lines(history).any(|line| has_outcome(line, "gave-up"))
}

/// Whether the cluster needed a bootstrap at some moment between two times.
pub fn was_needed(history: &History, from: u64, to: u64) -> bool {
    Note::Operator.lines(history).filter(|line| !has_outcome(line, "restarted")).any(|line| {
        let took = FaultLine::of(line).took_ns().unwrap_or_default();
        from <= line.time && line.time.saturating_sub(took) <= to
    })
}

fn has_outcome(line: &Event, outcome: &str) -> bool {
    FaultLine::of(line).outcome() == Some(outcome)
}
