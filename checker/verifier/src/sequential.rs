//! Verifies the core of an object that is only sequentially consistent.
//!
//! Real time orders nothing there, so any change can precede any operation of another client. The
//! core must therefore contain every change. Operations that change nothing can be left out. The
//! search tries every way to interleave the operations of the clients.

use std::collections::BTreeMap;

use checker_base::history::NEVER;
use rustc_hash::FxHashSet;

use super::limits::{Budget, GaveUp};
use super::search::CoreOperation;
use super::specification::State;

/// The state of the object, and how many operations of each client have taken effect.
type Configuration = (State, Vec<usize>);

/// After so many configurations, the search looks for a result that no state explains.
const LONG_SEARCH: usize = 16_384;

/// The most steps for listing all states.
const CLOSURE_STEPS_MAX: usize = 200_000;

/// Whether some order explains every result and keeps the order of each process. Each operation
/// comes with its process.
pub(super) fn has_order(
    initial: State,
    mut items: Vec<(u32, CoreOperation)>,
    budget: &Budget,
) -> Result<bool, GaveUp> {
    items.sort_unstable_by_key(|(_, item)| item.invoked);
    let mut clients: BTreeMap<u32, Vec<CoreOperation>> = BTreeMap::new();
    for (process, item) in items {
        clients.entry(process).or_default().push(item);
    }
    Clients(clients.into_values().collect()).search(initial, budget)
}

/// The operations of each client in order. Only the last one of a client can be optional, because a
/// process is not used again after an unknown outcome.
struct Clients(Vec<Vec<CoreOperation>>);

impl Clients {
    /// Searches depth first for an interleaving that explains every result.
    fn search(&self, initial: State, budget: &Budget) -> Result<bool, GaveUp> {
        let mut pending = vec![self.settle(initial.clone(), vec![0; self.0.len()])];
        let mut seen = FxHashSet::default();
        let mut bytes = 0;
        while let Some((state, done)) = pending.pop() {
            // The order is complete once only optional operations remain.
            if self.next_operations(&done).all(|(_, item)| item.completed == NEVER) {
                return Ok(true);
            }
            for (client, item) in self.next_operations(&done) {
                budget.check(seen.len() as u64, bytes)?;
                let mut state = state.clone();
                let mut done = done.clone();
                if !state.apply(&item.action) {
                    continue;
                }
                done[client] += 1;
                let next = self.settle(state, done);
                if seen.insert(next.clone()) {
                    // The configuration is stored twice: in `seen` and in `pending`.
                    let (state, done) = &next;
                    bytes += 2 * (state.bytes() + size_of_val(&done[..]));
                    pending.push(next);
                    if seen.len() == LONG_SEARCH && self.has_impossible_result(&initial, budget) {
                        return Ok(false);
                    }
                }
            }
        }
        Ok(false)
    }

    /// Whether an operation that took effect fits no state which the operations can reach, in any
    /// order and however often. False if there are too many states.
    #[expect(clippy::mutable_key_type, reason = "the context of an action is not hashed")]
    fn has_impossible_result(&self, initial: &State, budget: &Budget) -> bool {
        let all = || self.0.iter().flatten();
        let actions: FxHashSet<_> = all().map(|item| &item.action).collect();
        let mut seen = FxHashSet::default();
        let mut fitting = FxHashSet::default();
        let mut pending = vec![initial.clone()];
        let mut bytes = 0;
        while let Some(state) = pending.pop() {
            if seen.len() * actions.len() > CLOSURE_STEPS_MAX || budget.check(0, bytes).is_err() {
                return false;
            }
            for action in &actions {
                let mut next = state.clone();
                if next.apply(action) {
                    fitting.insert(*action);
                    if seen.insert(next.clone()) {
                        bytes += 2 * next.bytes();
                        pending.push(next);
                    }
                }
            }
        }
        all().any(|item| item.completed != NEVER && !fitting.contains(&item.action))
    }

    /// Returns the next operation of each client that has one.
    fn next_operations(&self, done: &[usize]) -> impl Iterator<Item = (usize, &CoreOperation)> {
        let clients = self.0.iter().zip(done).enumerate();
        clients.filter_map(|(client, (own, done))| Some((client, own.get(*done)?)))
    }

    /// Takes every next observer that the state satisfies. That loses no order.
    fn settle(&self, mut state: State, mut done: Vec<usize>) -> Configuration {
        for (own, done) in self.0.iter().zip(&mut done) {
            let fits =
                |item: &&CoreOperation| item.action.is_observer() && state.apply(&item.action);
            *done += own[*done..].iter().take_while(fits).count();
        }
        (state, done)
    }
}
