//! Feeds a tracker from a history, as the harness did during the run.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use checker_base::history::{Cause, History, NEVER, Outcome, View};

use super::{Calm, Ending, Request, Scope, Tracker};
use crate::demands::Demands;
use crate::suite::is_single_test;

/// Returns the calm times of a run, in order, each compared with the time before its incident.
pub fn calms(history: &History, demands: &Demands) -> Vec<Calm> {
    calms_in(Scope::Incident, history, demands)
}

/// Returns the calm times of a run, in order. One without faults has nothing to compare.
pub fn calms_in(scope: Scope, history: &History, demands: &Demands) -> Vec<Calm> {
    let has_faults = history.nemesis().iter().any(|line| line.stage.is_some());
    // A `test` is one operation that spans all its faults.
    if !has_faults || history.phase("drive").is_none() || is_single_test(history) {
        return Vec::new();
    }

    let mut tracker = Tracker::new(scope, demands);
    let mut lines = history.nemesis().iter().peekable();
    let mut operations = history.views().zip(history.ends()).enumerate().peekable();
    // The open operations, by the event that ends them.
    let mut open = BinaryHeap::new();
    let mut time = 0;
    // Each event is an invocation, a completion, or else a line of the fault injector.
    for event in 0..history.events() {
        time = history.time(event);
        if let Some((place, (operation, end))) =
            operations.next_if(|(_, (operation, _))| operation.invoked() <= event)
        {
            let key = operation.key();
            let kind = operation.kind();
            let node = operation.node();
            tracker.begin(time, Request { id: place as u64, kind, key: key.as_deref(), node });
            if end != NEVER {
                open.push(Reverse((end as usize, place)));
            }
        } else if let Some(&Reverse((end, place))) = open.peek()
            && end <= event
        {
            open.pop();
            tracker.end(time, place as u64, ending(&history.view(place)));
        } else if let Some(line) = lines.next_if(|line| line.time <= time) {
            tracker.note(line);
        }
    }
    tracker.finish(time)
}

fn ending(operation: &View<'_>) -> Ending {
    let cause = operation.cause().unwrap_or(Cause::Timeout);
    match operation.outcome() {
        Outcome::Ok => Ending::Ok,
        Outcome::Fail => Ending::Fail(cause),
        Outcome::Info | Outcome::Open => Ending::Info(cause),
    }
}
