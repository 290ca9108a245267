//! Looks for an order of operations that explains a history, depth first.
//!
//! A [`Machine`] offers its most promising step first, so a correct history rarely needs a second
//! try and takes linear time. Only dead ends are remembered, and only they count against the limit.

mod budget;
mod links;

use checker_algorithms::linearizability::{Core, Reducer};
use rustc_hash::FxHashSet;

pub(super) use self::budget::Budget;
pub(super) use self::links::Links;

/// A server that executes the operations of a history one by one.
pub(super) trait Machine {
    /// A step, which sorts before less promising ones.
    type Step: Copy;
    /// What takes a step back.
    type Undo;

    /// Returns the first completion that the steps so far do not explain.
    fn deadline(&self) -> Option<u32>;
    /// Returns the best step that is possible before the deadline and worse than `after`. Adds the
    /// number of operations that it looked at to `work`.
    fn next_step(&self, after: Option<Self::Step>, work: &mut u64) -> Option<Self::Step>;
    /// Takes a step.
    fn apply(&mut self, step: Self::Step) -> Self::Undo;
    /// Takes the last step back.
    fn undo(&mut self, step: Self::Step, undo: Self::Undo);
    /// Combines [`hash`]es to a number that only states with the same future share.
    fn fingerprint(&self, work: &mut u64) -> u128;
}

/// The result of a search. An event is the furthest deadline that it reached.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Search {
    /// An order explains all operations.
    Explained,
    /// No order does.
    Impossible(u32),
    /// The search reached its limit.
    GaveUp(u32),
}

/// What is known about the operations of one object.
#[derive(Debug)]
pub(super) enum Conclusion<T> {
    /// An order explains all operations.
    Explained,
    /// No order explains these operations.
    Contradiction(Vec<T>),
    /// No order was found for the operations up to this event, and no contradiction.
    Unknown(u32),
}

/// Operations that can be searched in parts.
pub(super) trait Problem {
    /// An operation.
    type Item: Clone;

    /// Searches an order of operations, which are sorted by invocation.
    fn search(&self, items: &[Self::Item], work_max: u64, budget: &Budget) -> Search;
    /// Returns the completion of an operation that can be part of a contradiction.
    fn witness(&self, item: &Self::Item) -> Option<u32>;
    /// Returns the witnesses, given by index, with everything that could explain them. So the
    /// result has an order if `items` have one.
    fn closure(&self, items: &[Self::Item], witnesses: &[u32]) -> Option<Vec<Self::Item>>;

    /// Decides in another way, if there is one, after the search gave up.
    fn fall_back(&self, _items: &[Self::Item], _: &Budget) -> Option<Conclusion<Self::Item>> {
        None
    }
}

/// The work that the search of one object may spend in dead ends.
const WORK_MAX: u64 = 3_000_000;
/// What each operation of the object adds to that.
const WORK_PER_OPERATION: u64 = 50;
/// The work that the search of a part may spend in dead ends.
const PART_WORK_MAX: u64 = 100_000;
/// What each operation of the part adds to that.
const PART_WORK_PER_OPERATION: u64 = 2;
/// The work that remembering a dead end counts as. It limits the memory.
const WORK_PER_DEAD_END: u64 = 32;
/// How often a search looks at its budget, in steps.
const STEPS_PER_LOOK: u64 = 256;
/// The most witnesses among which a contradiction is looked for.
const NEAREST_MAX: usize = 32_768;
/// The most witnesses of a contradiction that is made minimal.
const WITNESSES_MAX: usize = 1024;

/// Searches an order of all operations, or else a few that contradict each other.
pub(super) fn conclude<P: Problem>(
    problem: &P,
    items: &[P::Item],
    budget: &Budget,
) -> Conclusion<P::Item> {
    budget.free_memory();
    let work_max = WORK_MAX + WORK_PER_OPERATION * items.len() as u64;
    let found = problem.search(items, work_max, budget);
    let (Search::Impossible(event) | Search::GaveUp(event)) = found else {
        return Conclusion::Explained;
    };

    let has_given_up = found == Search::GaveUp(event);
    if has_given_up
        && !budget.is_late()
        && let Some(conclusion) = problem.fall_back(items, budget)
    {
        return conclusion;
    }
    match contradiction_near(problem, items, event, budget) {
        Some(part) => Conclusion::Contradiction(smallest(problem, part, budget)),
        None if has_given_up => Conclusion::Unknown(event),
        None => Conclusion::Contradiction(items.to_vec()),
    }
}

/// Runs a machine until it has explained everything, tried everything, or done too much work.
pub(super) fn search<M: Machine>(mut machine: M, work_max: u64, budget: &Budget) -> Search {
    let mut path: Vec<(M::Step, M::Undo)> = Vec::new();
    let mut dead_ends = DeadEnds::default();
    let mut furthest = 0;
    // The step that was just taken back. The next one from this state must be worse.
    let mut tried = None;
    let mut work = 0;
    let mut steps = 0;
    while let Some(deadline) = machine.deadline() {
        if steps % STEPS_PER_LOOK == 0 && !budget.allows(size_of_val(&*path) + dead_ends.bytes()) {
            return Search::GaveUp(furthest.max(deadline));
        }
        steps += 1;

        // Step forward. That is free beyond the latest dead end.
        let mut free = 0;
        let cost = if deadline > dead_ends.latest { &mut free } else { &mut work };
        furthest = furthest.max(deadline);
        let is_dead = tried.is_none() && dead_ends.contains(&machine, deadline, cost);
        if !is_dead && let Some(step) = machine.next_step(tried.take(), cost) {
            path.push((step, machine.apply(step)));
            continue;
        }

        // No step is left here, so take the last one back.
        dead_ends.add(&machine, deadline, &mut work);
        let Some((step, undo)) = path.pop() else { return Search::Impossible(furthest) };
        if work > work_max.min(dead_ends.update_work_limit(furthest, work)) {
            return Search::GaveUp(furthest);
        }
        machine.undo(step, undo);
        tried = Some(step);
    }
    Search::Explained
}

/// Finds the first event from `start` on that is not before a time. It is usually near.
pub(super) fn first_event_from(times: &[u64], start: usize, time: u64) -> u32 {
    // An exponential search: double the range until it holds the event, then bisect it.
    let later = &times[start..];
    let mut length = 1;
    while later.get(length).is_some_and(|at| *at < time) {
        length *= 2;
    }
    (start + later[..length.min(later.len())].partition_point(|at| *at < time)) as u32
}

/// Hashes a fact about a state. `kind` separates the facts of a machine.
pub(super) fn hash(kind: u8, first: u32, second: u32) -> u128 {
    // The finalizer of SplitMix64.
    let mix = |mut bits: u64| {
        bits = (bits ^ (bits >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        bits = (bits ^ (bits >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        bits ^ (bits >> 31)
    };
    let fact = u64::from(first) << 32 | u64::from(second);
    let half = |half: u64| u128::from(mix(mix(2 * u64::from(kind) + half + 1).wrapping_add(fact)));
    half(0) << 64 | half(1)
}

/// The states from which no order goes on.
#[derive(Default)]
struct DeadEnds {
    fingerprints: FxHashSet<u128>,
    /// The latest deadline among them.
    latest: u32,
    /// The furthest deadline of the search.
    furthest: u32,
    /// The work until the first dead end after that deadline was reached.
    work_at_furthest: u64,
}

impl DeadEnds {
    fn bytes(&self) -> usize {
        self.fingerprints.capacity() * size_of::<u128>()
    }

    fn contains(&self, machine: &impl Machine, deadline: u32, work: &mut u64) -> bool {
        deadline <= self.latest && self.fingerprints.contains(&machine.fingerprint(work))
    }

    fn add(&mut self, machine: &impl Machine, deadline: u32, work: &mut u64) {
        *work += WORK_PER_DEAD_END;
        self.latest = self.latest.max(deadline);
        self.fingerprints.insert(machine.fingerprint(work));
    }

    /// Records the progress of the search, and returns the work at which it gives up. That is
    /// [`WORK_MAX`] after its last progress, so a long history gets no more work at one place than
    /// a short one.
    fn update_work_limit(&mut self, furthest: u32, work: u64) -> u64 {
        if furthest > self.furthest {
            self.furthest = furthest;
            self.work_at_furthest = work;
        }
        self.work_at_furthest + WORK_MAX
    }
}

/// Tries more and more of the witnesses that complete nearest to an event.
fn contradiction_near<P: Problem>(
    problem: &P,
    items: &[P::Item],
    event: u32,
    budget: &Budget,
) -> Option<Vec<P::Item>> {
    let mut all = witnesses(problem, items);
    all.sort_by_cached_key(|at| problem.witness(&items[*at as usize]).map(|e| e.abs_diff(event)));
    all.truncate(NEAREST_MAX);

    // Try 2, 8, 32, … witnesses, up to the first count that covers all.
    let counts = std::iter::successors(Some(2), |count| Some(4 * count));
    let mut counts = counts.take_while(|count| count / 4 < all.len());
    counts.find_map(|count| contradiction(problem, items, &all[..count.min(all.len())], budget))
}

/// Shrinks a contradiction to the witnesses that it needs, unless it has too many.
fn smallest<P: Problem>(problem: &P, part: Vec<P::Item>, budget: &Budget) -> Vec<P::Item> {
    let witnesses = witnesses(problem, &part);
    if witnesses.len() > WITNESSES_MAX {
        return part;
    }
    // The latest are removed first, so that the earliest contradiction remains.
    let witnesses = witnesses.into_iter().rev().collect();
    let impossible = |witnesses: Vec<u32>| {
        Some(Core { part: contradiction(problem, &part, &witnesses, budget)?, witnesses })
    };
    let core = Core { witnesses, part: part.clone() };
    Reducer::until(budget.deadline(), impossible).minimize(core).part
}

/// Returns the indices of the operations that can be part of a contradiction.
fn witnesses<P: Problem>(problem: &P, items: &[P::Item]) -> Vec<u32> {
    (0..).zip(items).filter(|(_, item)| problem.witness(item).is_some()).map(|(at, _)| at).collect()
}

/// Returns the closure of these witnesses, if a search proves that it has no order.
fn contradiction<P: Problem>(
    problem: &P,
    items: &[P::Item],
    witnesses: &[u32],
    budget: &Budget,
) -> Option<Vec<P::Item>> {
    if budget.is_late() {
        return None;
    }
    let part = problem.closure(items, witnesses)?;
    let work_max = PART_WORK_MAX + PART_WORK_PER_OPERATION * part.len() as u64;
    match problem.search(&part, work_max, budget) {
        Search::Impossible(_) => Some(part),
        Search::Explained | Search::GaveUp(_) => None,
    }
}
