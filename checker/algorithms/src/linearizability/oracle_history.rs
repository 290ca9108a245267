//! Builds small histories for the tests against oracles.

use std::time::Duration;

use checker_base::history::{Event, EventType, History, Outcome, Process};
use checker_base::models::Model;
use checker_base::verdict::Verdict;
use checker_verifier::{consistency_of, verify_all};
use serde_json::Value;

use super::{Limits, evaluate};

/// An operation as an oracle sees it.
#[derive(Clone, Debug)]
pub(super) struct Operation {
    pub(super) f: &'static str,
    pub(super) argument: Value,
    pub(super) result: Value,
    pub(super) outcome: Outcome,
    pub(super) error: Option<&'static str>,
    /// The index of its invocation among all events.
    pub(super) invoked: usize,
    /// The index of its completion, if it has one.
    pub(super) completed: Option<usize>,
}

/// Replaces the times of operations by indices of events, and sorts them by invocation.
pub(super) fn placed<T: Ord + Copy>(timed: Vec<(Operation, T, T)>) -> Vec<Operation> {
    let mut times: Vec<(T, usize, bool)> = Vec::new();
    for (place, (operation, begin, end)) in timed.iter().enumerate() {
        times.push((*begin, place, false));
        if operation.outcome != Outcome::Info {
            times.push((*end, place, true));
        }
    }
    times.sort_unstable();
    let mut operations: Vec<_> = timed.into_iter().map(|(operation, ..)| operation).collect();
    for (position, (_, place, ends)) in times.into_iter().enumerate() {
        if ends {
            operations[place].completed = Some(position)
        } else {
            operations[place].invoked = position
        }
    }
    operations.sort_by_key(|operation| operation.invoked);
    operations
}

/// Returns a history in which each operation has its own process. An *info* operation has no
/// completion.
pub(super) fn history(operations: &[Operation]) -> History {
    let mut events = Vec::new();
    for (process, operation) in operations.iter().enumerate() {
        let event = |event_type, value: &Value| Event {
            index: 0,
            time: 0,
            process: Process::Client(process as u64),
            event_type,
            f: operation.f.into(),
            key: None,
            value: value.clone(),
            node: None,
            error: operation.error.map(str::to_string),
            fault: None,
            stage: None,
        };
        events.push((operation.invoked, event(EventType::Invoke, &operation.argument)));
        if let Some(completed) = operation.completed {
            let (end, value) = match operation.outcome {
                Outcome::Ok => (EventType::Ok, &operation.result),
                _ => (EventType::Fail, &operation.argument),
            };
            events.push((completed, event(end, value)));
        }
    }
    events.sort_by_key(|(position, _)| *position);
    let numbered = events.into_iter().enumerate();
    let events = numbered.map(|(index, (_, event))| Event { index: index as u64, ..event });
    History::pair(events.collect()).unwrap()
}

/// Checks a history whose deadline has passed. If that needs no search and finds a violation, it
/// must have its usual fingerprint, and a proof that the verifier accepts.
pub(super) fn assert_same_name_without_time(history: &History, model: Model) {
    let no_time = Limits { time: Duration::ZERO, ..Limits::default() };
    let (late, proofs) = evaluate(history, model, &no_time, false);
    if late.verdict != Verdict::Invalid {
        return;
    }
    let (usual, _) = evaluate(history, model, &Limits::default(), false);
    let [late, usual] = [&late.violations[0], &usual.violations[0]];
    assert_eq!(late.fingerprint, usual.fingerprint, "{late:#?} {usual:#?}");
    verify_all(history, model, consistency_of(model), &proofs).unwrap();
}
