//! Reduces transactions that no order explains to few, and derives a contradiction from each order
//! of their writes.

use checker_base::history::ValueId;
use checker_base::proof::{self, Dependency};

use super::accesses::Accesses;
use super::schedule::Schedule;
use super::solver::{Solution, Solver};
use super::topology::{Cause, Edge};
use super::{Budget, Isolation, LimitReached};
use crate::linearizability::{Core, Reducer};
use crate::transactions::anomaly::Order;
use crate::transactions::levels::{Assumed, Contradiction};
use crate::transactions::micro::{Action, Transactions};
use crate::transactions::versions::NONE;

/// The most cases that are derived.
const CASES_MAX: usize = 64;

/// How many steps a reduction may take for each step that the search took.
const STEPS_FACTOR: u64 = 20;

/// How many steps a reduction may take in any case.
const STEPS_MIN: u64 = 1_000_000;

/// Reduces transactions that are impossible together, and returns the weakest guarantee that they
/// break. `steps` is the length of the search that found them.
pub(super) fn reduce(
    transactions: &Transactions<'_>,
    involved: Accesses,
    isolation: Isolation,
    steps: u64,
    limits: Budget,
) -> (Isolation, Contradiction) {
    let steps = limits.steps.min(STEPS_MIN + STEPS_FACTOR * steps);
    let limits = Budget { steps, ..limits };
    let core = reduced(involved, isolation, limits);
    let all: Vec<_> = (0..core.len() as u32).collect();
    let is_broken = |weaker: &Isolation| impossible(&core, &all, *weaker, limits, &mut 0).is_some();
    let mut weaker = Isolation::ALL.into_iter().filter(|weaker| isolation.is_at_least(*weaker));
    let isolation = weaker.find(is_broken).unwrap_or(isolation);
    let schedule = Schedule::new(&core, isolation, limits);
    let mut cases = Cases { transactions, schedule, found: vec![] };
    if cases.find() != Ok(true) {
        // One example is better than an arbitrary part.
        cases.found.truncate(1);
    }
    let cycles = cases.found;
    (isolation, Contradiction { transactions: core.places, cycles })
}

/// Returns the members among `rest` from which a contradiction follows, if one does.
fn impossible(
    accesses: &Accesses,
    rest: &[u32],
    isolation: Isolation,
    limits: Budget,
    steps: &mut u64,
) -> Option<Vec<u32>> {
    let part = accesses.only(rest);
    let limits = Budget { steps: limits.steps.saturating_sub(*steps), ..limits };
    match Solver::new(&part, isolation, limits).solve(steps) {
        Ok(Solution::Impossible(needed)) => {
            Some(needed.into_iter().map(|at| rest[at as usize]).collect())
        }
        Ok(Solution::Order(_)) | Err(LimitReached) => None,
    }
}

/// Removes every transaction without which the others are still impossible.
fn reduced(accesses: Accesses, isolation: Isolation, limits: Budget) -> Accesses {
    let mut steps = 0;
    let smaller = |rest: Vec<u32>| {
        let witnesses = impossible(&accesses, &rest, isolation, limits, &mut steps);
        Some(Core { witnesses: witnesses?, part: () })
    };
    let all = Core { witnesses: (0..accesses.len() as u32).collect(), part: () };
    accesses.only(&Reducer::until(limits.deadline, smaller).minimize(all).witnesses)
}

/// Splits the orders of writes into cases until each has a cycle.
struct Cases<'a> {
    transactions: &'a Transactions<'a>,
    schedule: Schedule<'a>,
    found: Vec<Assumed>,
}

impl Cases<'_> {
    /// Finds all cases. Returns whether there are few enough.
    fn find(&mut self) -> Result<bool, LimitReached> {
        if let Some(cycle) = self.schedule.insert_known()? {
            return Ok(self.record_case(&cycle));
        }
        let mut pairs = Vec::new();
        for (key, writers) in self.writers() {
            for (at, b) in writers.iter().enumerate() {
                for a in [NONE].iter().chain(&writers[..at]) {
                    let known = self.schedule.accesses.known_order(key, *a, *b);
                    let (before, after) = known.unwrap_or((*a, *b));
                    let (literal, _) = self.schedule.literal(key, before, after);
                    if known.is_none() {
                        pairs.push(literal);
                    } else if let Some(cycle) = self.schedule.insert_order(literal)? {
                        return Ok(self.record_case(&cycle));
                    }
                }
            }
        }
        self.split(&pairs)
    }

    /// Lists the writers of each key.
    fn writers(&self) -> Vec<(u32, Vec<u32>)> {
        let accesses = self.schedule.accesses;
        let mut writers = vec![vec![]; accesses.keys.len()];
        for write in (0..accesses.len() as u32).flat_map(|at| accesses.writes(at)) {
            writers[write.key as usize].push(write.writer);
        }
        (0..).zip(writers).collect()
    }

    /// Splits at the pair of writers that has the most cycles at once.
    fn split(&mut self, pairs: &[u32]) -> Result<bool, LimitReached> {
        // `pair ^ 1` is the opposite order. Both are inserted only to see whether they close a
        // cycle.
        let mut best: Option<(usize, u32)> = None;
        for pair in pairs {
            let mut cycles = 0;
            for literal in [*pair, pair ^ 1] {
                let len = self.schedule.topology.len();
                cycles += usize::from(self.schedule.insert_order(literal)?.is_some());
                self.schedule.topology.truncate(len);
            }
            if best.is_none_or(|(most, _)| cycles > most) {
                best = Some((cycles, *pair));
            }
        }

        let Some((_, pair)) = best else { return Ok(false) };
        let rest: Vec<_> = pairs.iter().copied().filter(|other| *other != pair).collect();
        for literal in [pair, pair ^ 1] {
            let len = self.schedule.topology.len();
            let is_shown = match self.schedule.insert_order(literal)? {
                Some(cycle) => self.record_case(&cycle),
                None => self.split(&rest)?,
            };
            self.schedule.topology.truncate(len);
            if !is_shown {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Records a cycle with the orders of writers that it assumes. Returns whether the cases are
    /// still few enough.
    fn record_case(&mut self, cycle: &[Edge]) -> bool {
        let mut literals: Vec<_> = cycle
            .iter()
            .filter_map(|edge| match edge.cause {
                Cause::Ordered(literal) => Some(literal),
                Cause::Time | Cause::Read(_) => None,
            })
            .collect();
        literals.sort_unstable();
        literals.dedup();
        let writers = literals.into_iter().map(|literal| self.schedule.ordered(literal));
        let place = |writer: u32| self.schedule.accesses.places[writer as usize];
        let accesses = self.schedule.accesses;
        let assumed = writers.filter(|(key, a, b)| accesses.known_order(*key, *a, *b).is_none());
        let mut order: Vec<_> = assumed.map(|(_, a, b)| (place(a), place(b))).collect();
        order.dedup();
        let cycle = self.dependencies(cycle);
        self.found.push(Assumed { sources: vec![], order, cycle });
        self.found.len() <= CASES_MAX
    }

    fn key(&self, key: u32) -> ValueId {
        self.transactions.keys[self.schedule.accesses.keys[key as usize] as usize]
    }

    /// Returns the last value that a transaction wrote to a key.
    fn value(&self, key: u32, writer: u32) -> ValueId {
        let accesses = self.schedule.accesses;
        let key = accesses.keys[key as usize];
        let place = accesses.places[writer as usize];
        let mut micros = self.transactions.micros(place).iter().rev();
        let write = micros.find(|micro| micro.action == Action::Write && micro.key == key);
        write.map_or(ValueId::NIL, |micro| micro.value)
    }

    /// Converts a cycle of nodes to dependencies between transactions.
    fn dependencies(&self, cycle: &[Edge]) -> Vec<proof::Edge> {
        let Schedule { isolation, accesses, .. } = &self.schedule;
        let transaction = |node| isolation.transaction(node);
        let is_time = |node: u32| transaction(node) as usize >= accesses.len();
        let first = cycle.iter().position(|edge| !is_time(edge.from)).unwrap_or(0);
        let mut dependencies = Vec::new();
        // A path through nodes of time becomes one dependency, from the transaction before it.
        let mut last_transaction = NONE;
        for edge in cycle[first..].iter().chain(&cycle[..first]) {
            let from = if is_time(edge.from) { last_transaction } else { transaction(edge.from) };
            last_transaction = from;
            let to = transaction(edge.to);
            if is_time(edge.to) || from == to {
                continue;
            }
            let (kind, key, value) = self.reason(edge, from, to);
            let place = |transaction: u32| accesses.places[transaction as usize];
            dependencies.push(proof::Edge { from: place(from), to: place(to), kind, key, value });
        }
        dependencies
    }

    fn reason(&self, edge: &Edge, from: u32, to: u32) -> (Dependency, ValueId, ValueId) {
        match edge.cause {
            Cause::Time if self.schedule.isolation.time == Order::Process => {
                (Dependency::Process, ValueId::NIL, ValueId::NIL)
            }
            Cause::Time => (Dependency::RealTime, ValueId::NIL, ValueId::NIL),
            Cause::Read(key) => (Dependency::WriteRead, self.key(key), self.value(key, from)),
            Cause::Ordered(literal) => match self.schedule.ordered(literal) {
                (key, before, _) if before == from => {
                    (Dependency::WriteWrite, self.key(key), self.value(key, from))
                }
                (key, ..) => (Dependency::ReadWrite, self.key(key), self.value(key, to)),
            },
        }
    }
}
