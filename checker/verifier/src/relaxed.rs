//! Relaxes the core of a counter or a lock, so that it allows everything that the omitted
//! operations may have done. If the relaxed core is still impossible, so is the whole.
//!
//! * **Counters.** If no omitted add is negative, the omitted adds can only increase the sum. So in
//!   a linearization of the whole, the difference between the result of a read and the sum of the
//!   core never decreases. The state is the smallest possible sum, and a read raises it to its
//!   result. If no omitted add is positive, all signs are reversed. If there are both, reads prove
//!   nothing.
//! * **Locks.** Each omitted operation acquired or released the lock within its interval. The
//!   relaxed core allows that at any moment of these intervals, any number of times and with any
//!   token. Operations that completed before the core began left the lock held or free. If there
//!   are as many acquires as releases, it was free.

use std::collections::HashSet;

use checker_base::history::NEVER;
use checker_base::models::Model;

use super::omitted::OmittedChange;
use super::search::{CoreOperation, Window};
use super::specification::{Action, State};

/// A core with everything that the omitted operations may have done.
pub(super) struct RelaxedCore {
    /// The possible states before the core.
    pub(super) initial: Vec<State>,
    /// The operations of the core.
    pub(super) items: Vec<CoreOperation>,
    /// The periods in which omitted operations may take effect.
    pub(super) windows: Vec<Window>,
}

impl RelaxedCore {
    /// Relaxes a core. Returns nothing if the omitted operations may have done anything.
    pub(super) fn of(
        model: Model,
        core: &[CoreOperation],
        omitted: &[OmittedChange],
    ) -> Option<Self> {
        let omitted: Vec<_> = omitted.iter().map(|change| &change.item).collect();
        match model {
            Model::Counter => counter(core, &omitted),
            Model::Lock | Model::Mutex => Some(lock(core, &omitted)),
            _ => None,
        }
    }
}

/// Returns the certain operations of a core, and windows in which the optional ones may take effect
/// any number of times.
pub(super) fn with_repeats(core: Vec<CoreOperation>) -> (Vec<CoreOperation>, Vec<Window>) {
    let (mut optional, certain): (Vec<_>, _) =
        core.into_iter().partition(|item| item.completed == NEVER);
    // Of equal operations only the earliest is kept, because its window covers the others.
    optional.sort_unstable_by_key(|item| item.invoked);
    #[expect(clippy::mutable_key_type, reason = "their hash leaves out what can change")]
    let mut seen = HashSet::new();
    optional.retain(|item| seen.insert(item.action.clone()));
    let window =
        |item: CoreOperation| Window { action: item.action, from: item.invoked, until: NEVER };
    (certain, optional.into_iter().map(window).collect())
}

/// Relaxes the core of a counter. Returns `None` if the omitted adds have both signs.
fn counter(core: &[CoreOperation], omitted: &[&CoreOperation]) -> Option<RelaxedCore> {
    let is_negative =
        |item: &&CoreOperation| matches!(item.action, Action::Count(more) if more < 0);
    let negative = omitted.iter().copied().filter(is_negative).count();
    let sign = match negative {
        0 => 1,
        all if all == omitted.len() => -1,
        _ => return None,
    };
    let action = |action: &Action| match *action {
        Action::Count(more) => Action::Count(sign * more),
        Action::Sum(seen) => Action::Reach(sign * seen),
        ref other => other.clone(),
    };
    let items =
        core.iter().map(|item| CoreOperation { action: action(&item.action), ..*item }).collect();
    Some(RelaxedCore { initial: vec![State::Sum(0)], items, windows: Vec::new() })
}

/// Relaxes the core of a lock.
fn lock(core: &[CoreOperation], omitted: &[&CoreOperation]) -> RelaxedCore {
    let begins = core.iter().map(|item| item.invoked).min().unwrap_or(NEVER);
    let (before, during): (Vec<&CoreOperation>, Vec<&CoreOperation>) =
        omitted.iter().partition(|item| item.completed < begins);

    let releases = before.iter().filter(|item| item.action == Action::Release).count();
    let acquires = before.len() - releases;
    let free = State::Lock(false, None);
    let held = State::Lock(true, None);
    let initial = if acquires == releases { vec![free] } else { vec![free, held] };

    let mut windows = Vec::new();
    for action in [Action::Acquire(None), Action::Release] {
        let is_same_kind = |item: &&&CoreOperation| {
            (item.action == Action::Release) == (action == Action::Release)
        };
        let intervals =
            during.iter().filter(is_same_kind).map(|item| (item.invoked, item.completed));
        for (from, until) in merged(intervals.collect()) {
            windows.push(Window { action: action.clone(), from, until });
        }
    }
    RelaxedCore { initial, items: core.to_vec(), windows }
}

/// Merges overlapping intervals.
fn merged(mut intervals: Vec<(u32, u32)>) -> Vec<(u32, u32)> {
    intervals.sort_unstable();
    let mut merged: Vec<(u32, u32)> = Vec::new();
    for (from, until) in intervals {
        match merged.last_mut() {
            Some(last) if from <= last.1 => last.1 = last.1.max(until),
            _ => merged.push((from, until)),
        }
    }
    merged
}
