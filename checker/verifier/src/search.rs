//! The verifier's own exhaustive search for a linearization of a few operations.
//!
//! It goes through the events and keeps every possible *configuration*: the state of the object,
//! and which open operations have been linearized. Operations are linearized only when one of them
//! completes (just-in-time linearization, Lowe 2017). Then every sequence of open operations that
//! ends with it is tried. Four rules keep the number of configurations small without losing an
//! order. An observer is linearized as soon as the state fits, because it changes nothing. Of equal
//! optional operations the one that began first goes first, because all of them stay open. An
//! optional operation that would change nothing is skipped. And a configuration is dropped if
//! another differs only in having used a subset of its optional operations.

use std::collections::{HashSet, VecDeque};
use std::rc::Rc;

use checker_base::history::NEVER;
use rustc_hash::FxHashMap;

use super::limits::{Budget, GaveUp};
use super::specification::{Action, State};

/// The most operations that may be open at once, including those that never completed.
const OPEN_MAX: u32 = u128::BITS;
/// The memory of a configuration in the tables of the search, without its state.
const CONFIGURATION_BYTES: usize = 256;

/// An operation of a core.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct CoreOperation {
    /// The effect of the operation, or its observation.
    pub(super) action: Action,
    /// The event of the invocation.
    pub(super) invoked: u32,
    /// The event of the completion. [`NEVER`] means that the operation is optional.
    pub(super) completed: u32,
}

/// A period in which omitted operations may take effect any number of times.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Window {
    /// The effect of these operations. No two windows with the same effect overlap.
    pub(super) action: Action,
    /// The event at which the window opens.
    pub(super) from: u32,
    /// The event at which the window closes. [`NEVER`] means that it stays open.
    pub(super) until: u32,
}

/// A set of slots, with one bit for each. Every open operation occupies a slot.
type SlotSet = u128;

/// A state, with the set of slots whose operations have been linearized.
type Configuration = (Rc<State>, SlotSet);

/// Returns the first completion that no order explains, or nothing if there is a linearization.
/// `initial` are the possible initial states.
pub(super) fn stuck_at(
    initial: Vec<State>,
    items: &[CoreOperation],
    windows: &[Window],
    budget: &Budget,
) -> Result<Option<u32>, GaveUp> {
    let mut events: Vec<(u32, Event)> = Vec::new();
    for (number, item) in items.iter().enumerate() {
        events.push((item.invoked, Event::Invoke(number)));
        events.push((item.completed, Event::Complete(number)));
    }
    for (number, window) in windows.iter().enumerate() {
        events.push((window.from, Event::Open(number)));
        events.push((window.until, Event::Close(number)));
    }
    events.retain(|(event, _)| *event != NEVER);
    events.sort_unstable();

    let configurations = initial.into_iter().map(|state| (Rc::new(state), 0)).collect();
    let slots = Vec::new();
    let open = Vec::new();
    let mut search = Search { items, windows, slots, open, configurations, steps: 0, budget };
    for (event, what) in events {
        match what {
            Event::Invoke(number) => search.invoke(number)?,
            Event::Complete(number) => search.complete(number)?,
            Event::Open(number) => search.open.push(number),
            Event::Close(number) => search.close(number)?,
        }
        if search.configurations.is_empty() {
            return Ok(Some(event));
        }
    }
    Ok(None)
}

/// An event of the search, with the index of its operation or window.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Event {
    Invoke(usize),
    Complete(usize),
    Open(usize),
    Close(usize),
}

struct Search<'a> {
    items: &'a [CoreOperation],
    windows: &'a [Window],
    /// The open operation in each slot.
    slots: Vec<Option<usize>>,
    /// The open windows.
    open: Vec<usize>,
    configurations: Vec<Configuration>,
    steps: u64,
    budget: &'a Budget,
}

/// The configurations that were reached at one event.
struct Reached {
    /// The slots of the optional operations.
    optional: SlotSet,
    /// For each configuration without its optional operations, the least sets of them that lead to
    /// it.
    spent: FxHashMap<Configuration, Vec<SlotSet>>,
    bytes: usize,
}

impl Reached {
    /// Adds a configuration. Returns false if a known one makes it redundant.
    fn insert(&mut self, configuration: &Configuration) -> bool {
        let (state, used) = configuration;
        let spent = used & self.optional;
        let known = self.spent.entry((state.clone(), used & !self.optional)).or_default();
        // Optional operations stay open, so a configuration that spent fewer of them can still do
        // everything that this one can.
        if known.iter().any(|other| is_subset(*other, spent)) {
            return false;
        }
        known.retain(|other| !is_subset(spent, *other));
        known.push(spent);
        self.bytes += CONFIGURATION_BYTES + state.bytes();
        true
    }

    fn into_configurations(self) -> impl Iterator<Item = Configuration> {
        self.spent.into_iter().flat_map(|((state, used), spent)| {
            spent.into_iter().map(move |spent| (state.clone(), used | spent))
        })
    }
}

fn is_subset(part: SlotSet, whole: SlotSet) -> bool {
    part & !whole == 0
}

impl Search<'_> {
    /// Gives an operation a slot. An observer is linearized at once where the state fits.
    fn invoke(&mut self, number: usize) -> Result<(), GaveUp> {
        let free = self.slots.iter().position(Option::is_none);
        let slot = free.unwrap_or(self.slots.len());
        if slot >= OPEN_MAX as usize {
            return Err(GaveUp::because(format!(
                "more than {OPEN_MAX} operations are open at once"
            )));
        }
        self.slots.resize(self.slots.len().max(slot + 1), None);
        self.slots[slot] = Some(number);
        if self.items[number].action.is_observer() {
            for (state, used) in std::mem::take(&mut self.configurations) {
                self.budget.check_time()?;
                let settled = self.settle(Rc::unwrap_or_clone(state), used);
                self.configurations.push(settled);
            }
        }
        Ok(())
    }

    /// Keeps the configurations in which an operation has been linearized.
    fn complete(&mut self, number: usize) -> Result<(), GaveUp> {
        let slot = self.slots.iter().position(|open| *open == Some(number));
        let slot = slot.expect("it was invoked before");
        let bit = 1_u128 << slot;
        let kept = self.reachable(bit)?.into_configurations().filter(|(_, used)| used & bit != 0);

        // Free the slot for a later operation.
        self.configurations = kept.map(|(state, used)| (state, used & !bit)).collect();
        self.slots[slot] = None;
        Ok(())
    }

    /// Lets the operations of a window take effect before it closes.
    fn close(&mut self, number: usize) -> Result<(), GaveUp> {
        self.configurations = self.reachable(0)?.into_configurations().collect();
        self.open.retain(|open| *open != number);
        Ok(())
    }

    /// Returns all configurations that open operations and windows lead to. Does not continue from
    /// those that linearize a `goal`.
    fn reachable(&mut self, goal: SlotSet) -> Result<Reached, GaveUp> {
        let optional = self.unused(0).filter(|(_, number)| self.items[*number].completed == NEVER);
        let optional = optional.map(|(slot, _)| 1 << slot).sum();
        let mut reached = Reached { optional, spent: FxHashMap::default(), bytes: 0 };
        // Breadth first, so that configurations with few optional operations come first.
        self.configurations.sort_by_key(|(_, used)| (used & optional).count_ones());
        let mut pending = VecDeque::from(std::mem::take(&mut self.configurations));
        pending.retain(|configuration| reached.insert(configuration));

        while let Some((state, used)) = pending.pop_front() {
            if used & goal != 0 {
                continue;
            }
            self.steps += (self.slots.len() + self.open.len()) as u64;
            for (action, bit, is_optional) in self.moves(used) {
                self.budget.check(self.steps, reached.bytes)?;
                let mut after = State::clone(&state);
                let is_possible = after.apply(action);
                if !is_possible {
                    continue;
                }
                let is_needless = is_optional && after == *state;
                if is_needless {
                    continue;
                }
                let next = self.settle(after, used | bit);
                let is_new = reached.insert(&next);
                if is_new {
                    pending.push_back(next);
                }
            }
        }
        Ok(reached)
    }

    /// Returns what can take effect next, each with its slot as a bit, and whether it is optional.
    /// A window has no slot.
    fn moves(&self, used: SlotSet) -> Vec<(&Action, SlotSet, bool)> {
        let windows = self.open.iter().map(|number| (&self.windows[*number].action, 0, true));
        let mut open: Vec<_> =
            self.unused(used).map(|(slot, number)| (&self.items[number], slot)).collect();
        open.sort_unstable_by_key(|(item, _)| item.invoked);
        #[expect(clippy::mutable_key_type, reason = "their hash leaves out what can change")]
        let mut tried: HashSet<&Action> = HashSet::new();
        // Of equal optional operations, only the one that began first is tried.
        let open = open.into_iter().filter_map(|(item, slot)| {
            let is_optional = item.completed == NEVER;
            let is_new = !is_optional || tried.insert(&item.action);
            is_new.then_some((&item.action, 1 << slot, is_optional))
        });
        windows.chain(open).collect()
    }

    /// Returns the open operations that have not been linearized, with their slots.
    fn unused(&self, used: SlotSet) -> impl Iterator<Item = (usize, usize)> {
        let slots = self.slots.iter().enumerate();
        let unused = slots.filter(move |(slot, _)| used & (1_u128 << *slot) == 0);
        unused.filter_map(|(slot, open)| open.map(|number| (slot, number)))
    }

    /// Linearizes every open observer that the state satisfies.
    fn settle(&self, mut state: State, mut used: SlotSet) -> Configuration {
        for (slot, number) in self.unused(used) {
            let action = &self.items[number].action;
            if action.is_observer() && state.apply(action) {
                used |= 1 << slot;
            }
        }
        (Rc::new(state), used)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use checker_base::history::ValueId;
    use checker_base::models::Model;

    use super::super::limits::VerifyLimits;
    use super::*;

    fn value(number: u64) -> ValueId {
        ValueId::integer(number).unwrap()
    }

    fn item(action: Action, invoked: u32, completed: u32) -> CoreOperation {
        CoreOperation { action, invoked, completed }
    }

    fn budget() -> Budget {
        Budget::new(VerifyLimits { time: Duration::MAX, memory_bytes: 1 << 20 })
    }

    fn stuck(model: Model, items: &[CoreOperation]) -> Result<Option<u32>, GaveUp> {
        stuck_at(vec![State::initial(model)], items, &[], &budget())
    }

    fn check(items: &[CoreOperation], expected: Result<Option<u32>, GaveUp>) {
        assert_eq!(stuck(Model::Register, items), expected);
    }

    #[test]
    fn concurrent_operations_are_reordered_and_sequential_ones_are_not() {
        let write = |completed| item(Action::Write(value(1)), 0, completed);
        check(&[write(3), item(Action::See(ValueId::NIL), 1, 2)], Ok(None));
        check(&[write(1), item(Action::See(ValueId::NIL), 2, 3)], Ok(Some(3)));
        check(
            &[
                write(NEVER),
                item(Action::See(ValueId::NIL), 2, 3),
                item(Action::See(value(1)), 4, 5),
            ],
            Ok(None),
        );
        check(
            &[
                write(NEVER),
                item(Action::See(value(1)), 2, 3),
                item(Action::See(ValueId::NIL), 4, 5),
            ],
            Ok(Some(5)),
        );
    }

    #[test]
    fn optional_operation_takes_effect_at_most_once() {
        let maybe = |event| item(Action::Cas(ValueId::NIL, value(1)), event, NEVER);
        let see = |number, event| item(Action::See(value(number)), event, event + 1);
        let undo = |event| item(Action::Write(ValueId::NIL), event, event + 1);
        let twice = [maybe(0), maybe(1), see(1, 10), undo(20), see(1, 30)];
        check(&twice, Ok(None));
        check(&twice[1..], Ok(Some(31)));
    }

    #[test]
    fn omitted_operations_take_effect_within_their_window() {
        let acquire = |from, until| item(Action::Acquire(None), from, until);
        let first = acquire(0, 1);
        let second = acquire(6, 9);
        let stuck = |from, until| {
            let windows = [Window { action: Action::Release, from, until }];
            let initial = vec![State::initial(Model::Mutex)];
            stuck_at(initial, &[first.clone(), second.clone()], &windows, &budget())
        };
        assert_eq!(stuck(2, 3), Ok(None));
        assert_eq!(stuck(7, 8), Ok(None));
        assert_eq!(stuck(8, NEVER), Ok(None));
        assert_eq!(stuck(10, 11), Ok(Some(9)));
    }

    #[test]
    fn optional_operations_that_lead_to_few_states_are_cheap() {
        let open = |number| item(Action::Write(value(number)), number as u32, NEVER);
        let mut items: Vec<_> = (0..40).map(open).collect();
        items.push(item(Action::See(value(99)), 100, 101));
        check(&items, Ok(Some(101)));
    }

    #[test]
    fn search_over_its_limits_is_unknown() {
        let open = |number| item(Action::Write(value(number)), number as u32, NEVER);
        let many: Vec<_> = (0..129).map(open).collect();
        assert!(matches!(stuck(Model::Register, &many), Err(GaveUp { .. })));
        // Each of these increments may have happened, which makes 2^40 sums.
        let mut adds: Vec<_> =
            (0..40).map(|n| item(Action::Count(1 << n), n as u32, NEVER)).collect();
        adds.push(item(Action::Sum(-1), 100, 101));
        assert!(matches!(stuck(Model::Counter, &adds), Err(GaveUp { .. })));
    }
}
