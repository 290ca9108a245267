//! Checks sequential consistency (Lamport 1979): searches for an order that respects the order of
//! each client, but not real time.
//!
//! The next operation can be the first remaining one of any client. The search is depth first, and
//! prefers the operation that began first, because most systems lag only a little. It never visits
//! a *configuration* twice: the progress of each client, and the state of the object.

use std::collections::HashSet;

use checker_base::history::History;
use checker_base::models::specification::SequentialSpecification as _;
use checker_base::specification::Specification;
use rustc_hash::{FxBuildHasher, FxHashMap};

use super::super::super::budget::{Budget, Exhausted};
use super::super::calls::Calls;
use super::super::passes::SearchResult;
use super::state_sets::{Possible, StateSets};

/// The search checks its budget once in so many configurations.
const STEPS_PER_CHECK: u64 = 256;

/// After so many configurations, the search looks for a result that no state explains. Unit
/// tests do so at once, so that the oracle covers it.
const LONG_SEARCH: usize = if cfg!(test) { 2 } else { 2_048 };

/// The most steps of the specification for listing all states.
const CLOSURE_STEPS_MAX: usize = if cfg!(test) { 40 } else { 100_000 };
/// The most bytes that all listed states may take.
const CLOSURE_BYTES_MAX: usize = 16 << 20;

/// How far each client is, and the state of the object.
#[derive(Clone, PartialEq, Eq, Hash)]
struct Configuration<T> {
    /// How many operations of each client have been ordered.
    done: Box<[u32]>,
    state: Possible<T>,
}

/// No step.
const NONE: usize = usize::MAX;

struct Search<'a, 'b, S: Specification + ?Sized> {
    whole: &'b Calls<StateSets<'a, S>>,
    /// The operations of each client in order.
    clients: Vec<Vec<u32>>,
    /// Each step that was taken: the operation, and the step before it.
    steps: Vec<(u32, usize)>,
    seen: HashSet<Configuration<S::State>, FxBuildHasher>,
}

/// Searches for an order of all operations on an object.
pub(super) fn search<'a, S: Specification + ?Sized>(
    history: &History,
    whole: &Calls<StateSets<'a, S>>,
    budget: &Budget,
) -> Result<SearchResult<StateSets<'a, S>>, Exhausted> {
    let mut clients: Vec<Vec<u32>> = Vec::new();
    let mut numbers: FxHashMap<u32, usize> = FxHashMap::default();
    for (place, call) in (0..).zip(&whole.calls) {
        let process = history.operations()[call.operation as usize].process;
        let client = *numbers.entry(process).or_insert_with(|| {
            clients.push(Vec::new());
            clients.len() - 1
        });
        // A process ends with an unknown outcome, unless a probe for the culprit made it so.
        let skipped = clients[client].pop_if(|last| !whole.calls[*last as usize].is_certain());
        clients[client].push(place);
        clients.extend(skipped.map(|call| vec![call]));
    }
    Search { whole, clients, steps: Vec::new(), seen: HashSet::default() }.run(budget)
}

impl<'a, S: Specification + ?Sized> Search<'a, '_, S> {
    fn run(mut self, budget: &Budget) -> Result<SearchResult<StateSets<'a, S>>, Exhausted> {
        let done = vec![0; self.clients.len()].into();
        let first = Configuration { done, state: self.whole.specification.initial() };
        let mut farthest = first.clone();
        let mut farthest_count = 0;
        let mut pending = vec![(first, NONE)];
        let mut bytes = 0;
        while let Some((mut at, mut last)) = pending.pop() {
            self.take_readers(&mut at, &mut last);
            // Operations with unknown outcome need not take effect.
            if self.next(&at).all(|call| !self.whole.calls[call as usize].is_certain()) {
                return Ok(SearchResult::Linearizable(self.order(last)));
            }

            if !self.seen.insert(at.clone()) {
                continue;
            }
            bytes += (4 * at.done.len() + StateSets::<S>::bytes(&at.state)) as u64;
            if (self.seen.len() as u64).is_multiple_of(STEPS_PER_CHECK) {
                budget.check(self.seen.len() as u64, 3 * bytes, 0)?;
            }
            if self.seen.len() == LONG_SEARCH
                && let Some(refuted) = self.impossible_result(budget)?
            {
                return Ok(refuted);
            }

            let count: u64 = at.done.iter().map(|done| u64::from(*done)).sum();
            if count > farthest_count {
                farthest = at.clone();
                farthest_count = count;
            }

            let mut next: Vec<_> = self.next(&at).collect();
            next.sort_unstable_by_key(|call| {
                std::cmp::Reverse(self.whole.calls[*call as usize].invoked)
            });
            for call in next {
                let state = self.whole.specification.step(&at.state, self.whole.step(call));
                if let Some(state) = state {
                    pending.push((self.after(&at, call, state), self.steps.len()));
                    self.steps.push((call, last));
                }
            }
        }

        // No order exists. Blame the next operation to complete where the search got farthest.
        let Configuration { done, state } = farthest;
        let left = self.clients.iter().zip(&done).filter_map(|(own, done)| own.get(*done as usize));
        let at = left.copied().min_by_key(|call| self.whole.calls[*call as usize].completed);
        Ok(SearchResult::NotLinearizable { at: at.unwrap_or_default(), possible: vec![state] })
    }

    /// Finds an operation that fits no state which the operations can reach, in any order and
    /// however often. The search would try every interleaving of the others first.
    fn impossible_result(
        &self,
        budget: &Budget,
    ) -> Result<Option<SearchResult<StateSets<'a, S>>>, Exhausted> {
        // The specification may fail in a state that no real order reaches.
        let trouble = &self.whole.step(0).context.trouble;
        let earlier = trouble.take();
        let found = self.refute_by_closure();
        let is_complete = trouble.replace(earlier).is_none();
        budget.check(0, 0, 0)?;
        Ok(if is_complete { found } else { None })
    }

    fn refute_by_closure(&self) -> Option<SearchResult<StateSets<'a, S>>> {
        let Calls { specification, calls, kinds } = self.whole;
        let mut possible = vec![specification.initial()];
        let mut seen: HashSet<_, FxBuildHasher> = possible.iter().cloned().collect();
        let mut fits = vec![false; kinds.len()];
        let mut visited = 0;
        let mut bytes = 0;
        while let Some(state) = possible.get(visited).cloned() {
            visited += 1;
            for (kind, fits) in kinds.iter().zip(&mut fits) {
                let next = specification.step(&state, kind);
                *fits |= next.is_some();
                let Some(new) = next else { continue };
                let is_new = seen.insert(new.clone());
                if !is_new {
                    continue;
                }
                bytes += StateSets::<S>::bytes(&new);
                possible.push(new);
                if possible.len() * kinds.len() > CLOSURE_STEPS_MAX || bytes > CLOSURE_BYTES_MAX {
                    return None;
                }
            }
        }
        let at = calls.iter().position(|call| call.is_certain() && !fits[call.kind as usize])?;
        Some(SearchResult::NotLinearizable { at: at as u32, possible })
    }

    /// Returns the next operation of each client.
    fn next(&self, at: &Configuration<S::State>) -> impl Iterator<Item = u32> {
        let next = self.clients.iter().zip(&at.done);
        next.filter_map(|(own, done)| own.get(*done as usize).copied())
    }

    fn after(
        &self,
        at: &Configuration<S::State>,
        call: u32,
        state: Possible<S::State>,
    ) -> Configuration<S::State> {
        let mut done = at.done.clone();
        let is_next = |(own, done): (&Vec<u32>, &u32)| own.get(*done as usize) == Some(&call);
        let client = self.clients.iter().zip(&at.done).position(is_next);
        done[client.expect("it is the next of some client")] += 1;
        Configuration { done, state }
    }

    /// Orders all readers that the state satisfies. They change nothing, and may not fit later.
    fn take_readers(&mut self, at: &mut Configuration<S::State>, last: &mut usize) {
        loop {
            let fits = |call: &u32| {
                let step = self.whole.step(*call);
                StateSets::<S>::is_observer(step)
                    && self.whole.specification.step(&at.state, step).is_some()
            };
            let Some(call) = self.next(at).find(fits) else { return };
            *at = self.after(at, call, at.state.clone());
            self.steps.push((call, *last));
            *last = self.steps.len() - 1;
        }
    }

    /// Returns the operations up to a step.
    fn order(&self, last: usize) -> Vec<u32> {
        let mut order = Vec::new();
        let mut step = last;
        while step != NONE {
            let (call, before) = self.steps[step];
            order.push(call);
            step = before;
        }
        order.reverse();
        order
    }
}
