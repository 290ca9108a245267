//! Finds a small *core*: a few operations that are not linearizable by themselves.
//!
//! Not every part of a history that is not linearizable proves a violation. A part does if it is
//! *closed*: it contains every operation that one of its own could observe, and all operations on a
//! value that can only be left out as a whole. Proof: take a linearization of the whole and remove
//! all other operations. None of those that are left can observe the difference. Operations that
//! complete after the end count as *info*, because they may take effect later.

use std::collections::HashMap;

use checker_base::history::{NEVER, ValueId};
use checker_base::models::specification::SequentialSpecification;

use super::super::budget::Budget;
use super::super::delta_debugging::{Core, Reducer};
use super::calls::{Call, Calls, specification};
use super::passes::{SearchResult, search};

/// The most searches for one core.
const PROBES_MAX: usize = 200;
/// The most steps of each of them.
const STEPS_PER_PROBE: u64 = 100_000;

/// Finds a core by removing operations. `at` is the operation whose completion no order explains.
pub(super) fn shrink<S: SequentialSpecification>(
    whole: &Calls<S>,
    at: u32,
    budget: &Budget,
) -> Calls<S> {
    let end = whole.calls[at as usize].completed;
    let budget = budget.with_steps(STEPS_PER_PROBE);
    let shrinker = Shrinker::new(whole, budget);
    let mut witnesses: Vec<u32> = (0..whole.calls.len() as u32).collect();
    let completed = |place: &u32| whole.calls[*place as usize].completed;
    witnesses.retain(|place| completed(place) <= end);
    witnesses.sort_unstable_by_key(|place| std::cmp::Reverse(completed(place)));
    let mut reducer = Reducer::until(budget.deadline, |witnesses| shrinker.probe(witnesses))
        .with_attempts(PROBES_MAX);
    match reducer.try_recent(&witnesses).or_else(|| reducer.attempt(witnesses)) {
        Some(core) => reducer.minimize(core).part,
        None => whole.only(cut(whole.calls.iter(), end)),
    }
}

/// Returns the operations as they are at an event: those that are still open may take effect or
/// not.
fn cut<'a>(calls: impl Iterator<Item = &'a Call>, end: u32) -> Vec<Call> {
    let seen = calls.filter(|call| call.invoked <= end);
    let at_end = |call: &Call| {
        if call.completed <= end { *call } else { Call { completed: NEVER, ..*call } }
    };
    seen.map(at_end).collect()
}

struct Shrinker<'a, S: SequentialSpecification> {
    whole: &'a Calls<S>,
    /// For each value, the operations that can only be left out together.
    groups: HashMap<ValueId, Vec<u32>>,
    budget: Budget,
}

fn groups<S: SequentialSpecification>(whole: &Calls<S>) -> HashMap<ValueId, Vec<u32>> {
    let mut groups: HashMap<ValueId, Vec<u32>> = HashMap::new();
    for place in 0..whole.calls.len() as u32 {
        if let Some(value) = S::group(whole.step(place)) {
            groups.entry(value).or_default().push(place);
        }
    }
    groups
}

impl<'a, S: SequentialSpecification> Shrinker<'a, S> {
    fn new(whole: &'a Calls<S>, budget: Budget) -> Self {
        Self { whole, groups: groups(whole), budget }
    }

    /// Returns the part around these witnesses if it is not linearizable.
    fn probe(&self, witnesses: Vec<u32>) -> Option<Core<Calls<S>>> {
        let calls = self.whole.only(self.closed(&witnesses));
        let stuck =
            matches!(search(&calls, &self.budget, false), Ok(SearchResult::NotLinearizable { .. }));
        stuck.then_some(Core { witnesses, part: calls })
    }

    /// Returns the witnesses with all operations that they can observe, recursively.
    fn closed(&self, witnesses: &[u32]) -> Vec<Call> {
        let calls = &self.whole.calls;
        let ends = witnesses.iter().map(|place| calls[*place as usize].completed);
        let end = ends.max().unwrap_or(NEVER);
        let mut is_in = vec![false; calls.len()];
        let mut pending = witnesses.to_vec();
        loop {
            // Add the pending operations, each with its whole group.
            while let Some(place) = pending.pop() {
                let is_new = !std::mem::replace(&mut is_in[place as usize], true);
                if let Some(value) = S::group(self.whole.step(place))
                    && is_new
                {
                    pending.extend(&self.groups[&value]);
                }
            }

            // Find the changes that the part can observe but lacks. Without any, it is closed.
            let part = calls.iter().zip(&is_in).filter(|(_, is_in)| **is_in);
            let part: Vec<_> = part.map(|(call, _)| *call).collect();
            let of_part = specification::<S>(&self.whole.kinds, &part);
            let is_observable: Vec<_> =
                self.whole.kinds.iter().map(|kind| of_part.is_observable(kind)).collect();
            let missing = |place: &u32| {
                let call = &calls[*place as usize];
                let kind = call.kind as usize;
                !is_in[*place as usize]
                    && call.invoked < end
                    && is_observable[kind]
                    && !S::is_observer(&self.whole.kinds[kind])
            };
            pending = (0..calls.len() as u32).filter(missing).collect();
            if pending.is_empty() {
                return cut(part.iter(), end);
            }
        }
    }
}

/// Whether any closed part around one or two witnesses is not linearizable.
#[cfg(test)]
pub(super) fn some_part_is_impossible<S: SequentialSpecification>(
    whole: &Calls<S>,
    budget: &Budget,
) -> bool {
    let shrinker = Shrinker::new(whole, *budget);
    let certain = |place: &u32| whole.calls[*place as usize].is_certain();
    let witnesses: Vec<_> = (0..whole.calls.len() as u32).filter(certain).collect();
    let pairs = witnesses.iter().flat_map(|a| witnesses.iter().map(|b| vec![*a, *b]));
    pairs.into_iter().any(|pair| shrinker.probe(pair).is_some())
}
