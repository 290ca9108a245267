//! Finds unsupported calls that can explain a failure. Such a failure is unknown, never a pass.
//!
//! For example, a node makes a system call that Faultline does not support, gets an error, and
//! stops serving. On a real machine the call would have worked. The history has a line for each
//! such *refusal*. It is *open*, and can explain a failure, until service shows that it was
//! harmless: a write on any node for an outage, and an operation on that node for its crash or lag.
//! Some refusals stay open (see `is_lasting`): a kind of packet that Faultline cannot forward, and
//! an exit because a system call returned `EINTR`.

use std::collections::BTreeSet;

use checker_base::history::{Event, History, View};
use checker_base::nemesis::{FaultLine, Note};
use checker_base::text::escaped;
use checker_timeline::between::completed_between;
use checker_timeline::demands::Demands;
use checker_timeline::responses::is_served;

/// A process needs a moment to exit, in which its other threads still serve. In nanoseconds.
const TIME_TO_EXIT: u64 = 100_000_000;

/// Names the refusals that can explain an outage before a time. Only writes may need a refused
/// call, so later reads do not show that it was harmless.
pub(super) fn cause_of_outage(history: &History, demands: &Demands, until: u64) -> Option<String> {
    let mut open = Vec::new();
    for refusal in Note::Unsupported.lines(history).filter(|refusal| refusal.time <= until) {
        let mut later = completed_between(history, refusal.time, u64::MAX);
        if is_lasting(refusal) || !later.any(|it| demands.is_write(&it) && is_served(&it)) {
            open.push(refusal);
        }
    }
    describe(&open)
}

/// Names the refusals that are still open at a time, among those that `counts` selects.
pub(crate) fn open_at(
    history: &History,
    time: u64,
    counts: impl Fn(&Event) -> bool,
) -> Option<String> {
    let mut open = Vec::new();
    for refusal in Note::Unsupported.lines(history) {
        if refusal.time > time || !counts(refusal) {
            continue;
        }
        if is_lasting(refusal) || !has_served_since(history, refusal, time) {
            open.push(refusal);
        }
    }
    describe(&open)
}

fn has_served_since(history: &History, refusal: &Event, until: u64) -> bool {
    let is_own = |operation: &View<'_>| operation.node() == refusal.node.as_deref();
    let since = refusal.time.saturating_add(TIME_TO_EXIT);
    let mut served = completed_between(history, since, until).filter(is_served);
    let serves_clients = history.views().any(|it| is_own(&it) && is_served(&it));
    if !serves_clients {
        // Such a node, for example one behind a proxy, serves with its cluster.
        return served.next().is_some();
    }
    served.any(|operation| is_own(&operation))
}

/// Whether a refusal is a fault that never heals.
fn is_lasting(refusal: &Event) -> bool {
    FaultLine::of(refusal).lasting() == Some(true)
}

fn describe(refusals: &[&Event]) -> Option<String> {
    let refused: BTreeSet<_> = refusals.iter().filter_map(|it| FaultLine::of(it).what()).collect();
    if refused.is_empty() {
        return None;
    }
    let refused = Vec::from_iter(refused.into_iter().map(escaped));
    Some(format!("Faultline does not support {}", refused.join("; ")))
}
