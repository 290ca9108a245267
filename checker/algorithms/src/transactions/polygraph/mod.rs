//! Decides whether any order of the versions explains a history. Where writers of a register
//! neither read it nor wrote one after the other, the order of their versions is unknown. So is the
//! order of appends to a list that no transaction read. Then the dependencies form a *polygraph*:
//! of two possible edges one must hold (Papadimitriou 1979; Tan et al., *Cobra*, 2020; Huang et
//! al., *PolySI*, 2023).
//!
//! Each transaction reads at one node of a graph and writes at another one. For serializability
//! both are the same node. An order of all nodes then is an execution.

mod absence;
mod accesses;
mod contradiction;
mod guess;
mod known;
#[cfg(test)]
mod oracle;
mod schedule;
mod solver;
mod topology;

use checker_base::history::{Outcome, ValueId};

use self::accesses::Accesses;
use self::solver::{Solution, Solver};
use super::anomaly::{Anomaly, Order, Shape};
use super::budget::{Budget, LimitReached};
use super::consistency::Consistency;
use super::findings::FoundAnomaly;
use super::levels::Contradiction;
use super::micro::Transactions;
use super::order::explains_registers;
use super::versions::Versions;

/// What a consistency model guarantees about the order of transactions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Isolation {
    /// Whether a transaction reads from a snapshot and commits later, if no other transaction wrote
    /// the same keys since. Otherwise it takes effect at one moment.
    snapshots: bool,
    /// The order in time that transactions keep.
    time: Order,
    /// Whether writes take effect in real time, even if reads may be stale.
    timely_writes: bool,
}

impl Isolation {
    /// All guarantees, weaker ones before those that imply them.
    const ALL: [Self; 6] = [
        Self::snapshot(Order::Plain),
        Self::snapshot(Order::Process),
        Self::serial(Order::Plain),
        Self::snapshot(Order::RealTime),
        Self::serial(Order::Process),
        Self::serial(Order::RealTime),
    ];

    /// Snapshot isolation that keeps an order in time.
    const fn snapshot(time: Order) -> Self {
        Self::new(true, time)
    }

    /// Serializability that keeps an order in time.
    const fn serial(time: Order) -> Self {
        Self::new(false, time)
    }

    const fn new(snapshots: bool, time: Order) -> Self {
        Self { snapshots, time, timely_writes: matches!(time, Order::RealTime) }
    }

    /// Lists stronger guarantees to try first. Real time leaves few orders, and most systems keep
    /// to it even if they need not, at least with their writes.
    fn shortcuts(self) -> impl Iterator<Item = Self> {
        let both =
            [Self::new(self.snapshots, Order::RealTime), Self { timely_writes: true, ..self }];
        both.into_iter().filter(move |stronger| *stronger != self)
    }

    /// Returns the guarantee of a model; nothing if it is weaker than snapshot isolation.
    pub(super) fn of(model: Consistency) -> Option<Self> {
        match model {
            Consistency::Serializable => Some(Self::serial(Order::Plain)),
            Consistency::StrongSessionSerializable => Some(Self::serial(Order::Process)),
            Consistency::StrictSerializable => Some(Self::serial(Order::RealTime)),
            Consistency::SnapshotIsolation => Some(Self::snapshot(Order::Plain)),
            Consistency::StrongSessionSnapshotIsolation => Some(Self::snapshot(Order::Process)),
            Consistency::StrongSnapshotIsolation => Some(Self::snapshot(Order::RealTime)),
            _ => None,
        }
    }

    /// Returns the anomaly: the kind of cycle that every order of versions has. None of them is its
    /// own, because each order has another one.
    pub(super) fn anomaly(self) -> Anomaly {
        let shape = if self.snapshots { Shape::GNonadjacent } else { Shape::G2 };
        Anomaly::Cycle(shape, self.time)
    }

    /// Whether a transaction reads from a snapshot and commits later.
    pub(super) fn has_snapshots(self) -> bool {
        self.snapshots
    }

    fn is_at_least(self, weaker: Self) -> bool {
        self.snapshots <= weaker.snapshots && self.time >= weaker.time
    }

    /// Returns the node at which a transaction reads.
    fn begin(self, transaction: u32) -> u32 {
        if self.snapshots { 2 * transaction } else { transaction }
    }

    /// Returns the node at which a transaction writes.
    fn commit(self, transaction: u32) -> u32 {
        self.begin(transaction) + u32::from(self.snapshots)
    }

    /// Returns the transaction of a node. Later nodes than those of transactions stand for time.
    fn transaction(self, node: u32) -> u32 {
        if self.snapshots { node / 2 } else { node }
    }
}

/// The result of the search for an order.
pub(super) enum OrderResult {
    /// An order that explains all transactions that took effect. One that occurs twice read at the
    /// first place and wrote at the second.
    Order(Vec<u32>),
    /// No order explains them. The anomaly is the mildest cycle that each order of versions has.
    Impossible(FoundAnomaly, Contradiction),
    /// The search reached its limit.
    Unknown,
}

/// The part of the steps that a search may take. If it finds no order soon, it seldom finds one.
const SEARCHED_PART: u64 = 15;

/// How many steps a search may take for each access besides, so that it can read a long history.
const STEPS_PER_ACCESS: u64 = 32;

impl Budget {
    /// Limits one search for an order of these accesses.
    fn within(self, accesses: &Accesses) -> Self {
        let reading = STEPS_PER_ACCESS * accesses.count() as u64;
        Self { steps: self.steps / SEARCHED_PART + reading.min(self.steps), ..self }
    }
}

/// How many steps for each access the first search takes before anything else is known.
const FIRST_STEPS_PER_ACCESS: u64 = 12;

/// Looks for a serial order in real time that explains a history over registers, and says whether
/// any transaction depends on another. It gives up soon.
pub(super) fn in_real_time(
    transactions: &Transactions<'_>,
    versions: &Versions,
    limits: Budget,
) -> Option<(Vec<u32>, bool)> {
    let accesses = Accesses::of(transactions, versions, &observed(transactions, versions));
    let steps = FIRST_STEPS_PER_ACCESS * accesses.count() as u64;
    let strict = Isolation::serial(Order::RealTime);
    let order = order_of(&accesses, strict, limits.at_most(steps))?;
    if !explains_registers(transactions, &order) {
        return None;
    }
    Some((order, accesses.any_dependency()))
}

/// Looks for an order that satisfies any of these guarantees, and says whether any transaction
/// depends on another. Anomalies other than cycles must have been excluded. A read of null may
/// follow any write whose value `is_delete`. Finding none proves nothing.
pub(super) fn find_order(
    transactions: &Transactions<'_>,
    versions: &Versions,
    is_delete: impl Fn(ValueId) -> bool,
    isolations: &[Isolation],
    limits: Budget,
) -> Option<(Vec<u32>, bool)> {
    let limits = limits.for_shortcut();
    let mut live = observed(transactions, versions);
    // A delete with unknown outcome counts as live. If no read needs it, it can take effect last.
    for (place, _) in transactions.writes().filter(|(_, write)| is_delete(write.value)) {
        live[place as usize] = transactions.outcome(place) != Outcome::Fail;
    }
    let accesses =
        Accesses::of(transactions, versions, &live).with_deletes(transactions, is_delete);
    let timely = isolations.iter().map(|it| Isolation { timely_writes: true, ..*it });
    let others = isolations.iter().copied().filter(|it| !it.timely_writes);
    let mut attempts = timely.chain(others).take_while(|_| !limits.is_late());
    let order = attempts.find_map(|it| order_of(&accesses, it, limits.within(&accesses)))?;
    Some((order, accesses.any_dependency()))
}

/// Returns the places of the transactions in an order that satisfies a guarantee, if one is found.
fn order_of(accesses: &Accesses, isolation: Isolation, limits: Budget) -> Option<Vec<u32>> {
    let solution = Solver::new(accesses, isolation, limits).solve(&mut 0);
    let Ok(Solution::Order(order)) = solution else { return None };
    Some(order.iter().map(|at| accesses.places[*at as usize]).collect())
}

/// Returns which transactions took effect: they succeeded, or others read their writes.
fn observed(transactions: &Transactions<'_>, versions: &Versions) -> Vec<bool> {
    let all = || 0..transactions.len() as u32;
    let is_ok = |place: u32| transactions.outcome(place) == Outcome::Ok;
    let mut live: Vec<_> = all().map(is_ok).collect();
    if live.contains(&false) {
        let reads = all().filter(|place| is_ok(*place)).flat_map(|at| transactions.micros(at));
        let writers = reads.flat_map(|read| {
            let values = transactions.elements(read).iter().chain([&read.value]);
            values.filter_map(|value| versions.writer_of(read.key, *value))
        });
        writers
            .filter(|writer| transactions.outcome(*writer) != Outcome::Fail)
            .for_each(|writer| live[writer as usize] = true);
    }
    live
}

/// Searches for an order of all transactions that took effect. Anomalies other than cycles must
/// have been excluded.
pub(super) fn decide(
    transactions: &Transactions<'_>,
    versions: &Versions,
    live: &[bool],
    isolation: Isolation,
    limits: Budget,
) -> OrderResult {
    let accesses = Accesses::of(transactions, versions, live);
    let limits = limits.within(&accesses);
    let place = |transaction: &u32| accesses.places[*transaction as usize];
    let mut steps = 0;
    let half = limits.for_shortcut();
    if let Some(order) = isolation.shortcuts().find_map(|it| order_of(&accesses, it, half)) {
        return OrderResult::Order(order);
    }
    let solver = Solver::new(&accesses, isolation, limits);
    match solver.solve(&mut steps) {
        Ok(Solution::Order(order)) => OrderResult::Order(order.iter().map(place).collect()),
        Ok(Solution::Impossible(involved)) => {
            let involved = accesses.only(&involved);
            let (isolation, contradiction) =
                contradiction::reduce(transactions, involved, isolation, steps, limits);
            OrderResult::Impossible(contradiction.as_anomaly(isolation.anomaly()), contradiction)
        }
        Err(LimitReached) => OrderResult::Unknown,
    }
}
