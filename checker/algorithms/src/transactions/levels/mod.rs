//! Decides the levels below serializability that restrict what a transaction may miss.
//!
//! Each is defined by a total order of all transactions, which also orders the versions of every
//! key (`../README.md`). `facts.rs` says what reads prove about it, `search.rs` looks for an
//! order that fits, and `visibility.rs` and `timeline.rs` check one order.

mod collect;
mod commit_order;
mod conflict;
mod facts;
mod search;
mod timeline;
mod visibility;

use checker_base::history::ValueId;
use checker_base::proof::{Dependency, Edge};

use self::conflict::{Attempt, Conflict};
use self::facts::Facts;
use self::timeline::Snapshots;
use self::visibility::Visible;
use super::anomaly::Anomaly;
use super::budget::{Budget, LimitReached};
use super::consistency::Consistency;
use super::findings::{Anomalies, FoundAnomaly};
use super::micro::Transactions;
use super::versions::{NONE, Versions};

/// The most transactions of a contradiction from which superfluous ones are removed.
const CORE_MAX: usize = 200;

/// What a level forbids.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Level {
    /// Reading what was not committed before.
    Committed,
    /// Missing a write of a transaction that is visible.
    Visibility(Visible),
    /// Moments that precede each other in a circle.
    Timeline(Snapshots),
}

impl Level {
    /// Returns what a consistency model forbids; nothing if it is not decided here.
    fn of(consistency: Consistency) -> Option<Self> {
        Some(match consistency {
            Consistency::ReadCommitted
            | Consistency::StrongSessionReadCommitted
            | Consistency::StrongReadCommitted => Self::Committed,
            Consistency::MonotonicAtomicView => Self::Visibility(Visible::ReadFromBefore),
            Consistency::ReadAtomic | Consistency::StrongSessionReadAtomic => {
                Self::Visibility(Visible::ReadFrom)
            }
            Consistency::UpdateAtomic => Self::Visibility(Visible::ReadFromOrOverwritten),
            Consistency::CursorStability => Self::Visibility(Visible::OverwrittenKey),
            Consistency::CausalCerone | Consistency::StrongSessionCausal => {
                Self::Visibility(Visible::Causes)
            }
            Consistency::MonotonicView => Self::Visibility(Visible::DependenciesBefore),
            Consistency::ConsistentView
            | Consistency::ForwardConsistentView
            | Consistency::ParallelSnapshotIsolation
            | Consistency::StrongSessionParallelSnapshotIsolation => {
                Self::Visibility(Visible::Dependencies)
            }
            Consistency::MonotonicSnapshotRead => Self::Timeline(Snapshots::EachRead),
            Consistency::Prefix | Consistency::StrongSessionPrefix => {
                Self::Timeline(Snapshots::Shared)
            }
            Consistency::UpdateSerializable => Self::Timeline(Snapshots::AtCommitOfUpdates),
            Consistency::RepeatableRead => Self::Timeline(Snapshots::AtCommit),
            _ => return None,
        })
    }

    fn conflicts(self, attempt: &mut Attempt<'_>) -> Result<Vec<Conflict>, LimitReached> {
        match self {
            Self::Committed => Ok(vec![]),
            Self::Visibility(visible) => visibility::conflicts(visible, attempt),
            Self::Timeline(snapshots) => timeline::conflicts(snapshots, attempt),
        }
    }
}

/// Whether this module decides a level. It leaves real time to the search for cycles.
pub(super) fn is_decided(consistency: Consistency) -> bool {
    Level::of(consistency).is_some()
}

/// The decision about one level.
pub(super) enum Decision {
    /// Some order of the versions fits.
    Holds,
    /// Reads that no level above read uncommitted allows.
    Forbidden(Vec<FoundAnomaly>),
    /// No order of the versions fits.
    Contradiction(Contradiction),
    /// The search took too many steps.
    Unknown,
}

/// Transactions that contradict each other in every order.
#[derive(Debug)]
pub(super) struct Contradiction {
    /// The places of the transactions.
    pub(super) transactions: Vec<u32>,
    /// Every order has one of these cycles.
    pub(super) cycles: Vec<Assumed>,
}

impl Contradiction {
    /// Returns the anomaly of a model. A single cycle that needs no assumption is shown as such.
    pub(super) fn anomaly(&self, consistency: Consistency) -> FoundAnomaly {
        let cycle = match &self.cycles[..] {
            [Assumed { order, cycle, .. }] if order.is_empty() => cycle.clone(),
            _ => vec![],
        };
        let kinds: Vec<_> = cycle.iter().map(|edge| edge.kind).collect();
        let is_fractured = kinds == [Dependency::WriteRead, Dependency::ReadWrite]
            && consistency.is_at_least(Consistency::ReadAtomic);
        let anomaly =
            if is_fractured { Anomaly::FracturedRead } else { Anomaly::Contradiction(consistency) };
        // The proof needs the writers of the versions that were read, too.
        let transactions = if is_fractured {
            cycle.iter().map(|edge| edge.from).collect()
        } else {
            self.transactions.clone()
        };
        let key = ValueId::NIL;
        let value = ValueId::NIL;
        FoundAnomaly { anomaly, count: 1, key, value, transactions, cycle }
    }

    /// Returns an anomaly that these transactions show together, in no single cycle.
    pub(super) fn as_anomaly(&self, anomaly: Anomaly) -> FoundAnomaly {
        let key = ValueId::NIL;
        let value = ValueId::NIL;
        let transactions = self.transactions.clone();
        FoundAnomaly { anomaly, count: 1, key, value, transactions, cycle: vec![] }
    }
}

/// A cycle of dependencies that exists if some transactions wrote in a certain order.
#[derive(Debug)]
pub(super) struct Assumed {
    /// What reads of null saw, where transactions delete.
    pub(super) sources: Vec<Source>,
    /// Pairs of writers of the same key.
    pub(super) order: Vec<(u32, u32)>,
    pub(super) cycle: Vec<Edge>,
}

/// What a read of null saw.
#[derive(Clone, Copy, Debug)]
pub(super) struct Source {
    pub(super) reader: u32,
    pub(super) key: ValueId,
    /// The transaction that deleted the key; nothing for the initial state.
    pub(super) delete: Option<u32>,
}

/// Decides whether a history has a level for which [`is_decided`] holds. The search for an order
/// takes at most `steps_max`, which does not limit the explanation.
pub(super) fn decide(
    transactions: &Transactions<'_>,
    versions: &Versions,
    consistency: Consistency,
    steps_max: u64,
    mut budget: Budget,
) -> Decision {
    let Some(level) = Level::of(consistency) else { return Decision::Unknown };
    let sessions = consistency.is_at_least(Consistency::StrongSessionReadUncommitted);
    let facts = match collect::collect(transactions, versions, sessions) {
        Ok(facts) => facts,
        Err(Anomalies { found }) => return Decision::Forbidden(found),
    };
    let priority = priorities(transactions, &facts);
    match search::refute(&facts, level, &priority, &mut budget.at_most(steps_max)) {
        Err(LimitReached) => Decision::Unknown,
        Ok(None) => Decision::Holds,
        Ok(Some(refutation)) => {
            let facts = facts.restricted(&refutation.nodes);
            Decision::Contradiction(contradiction(transactions, facts, level, &mut budget))
        }
    }
}

/// Returns the event by which each node seems to have committed: its own completion, or that of a
/// reader of its writes.
fn priorities(transactions: &Transactions<'_>, facts: &Facts) -> Vec<u32> {
    let completed = |place: &u32| transactions.operation(*place).completed;
    let mut priority: Vec<_> = facts.places.iter().map(completed).collect();
    for read in facts.readers.all() {
        let reader = completed(&facts.places[read.reader as usize]);
        let source = &mut priority[read.source as usize];
        *source = reader.min(*source);
    }
    priority
}

/// Removes all transactions without which the others still contradict each other.
fn contradiction(
    transactions: &Transactions<'_>,
    mut facts: Facts,
    level: Level,
    steps: &mut Budget,
) -> Contradiction {
    let mut refute = |facts: &Facts| {
        let priority = priorities(transactions, facts);
        search::refute(facts, level, &priority, steps).ok().flatten()
    };
    let mut refutation = refute(&facts);
    // Go from the last node to the first, so that a removal does not renumber those still to try.
    let mut candidate = if facts.len() <= CORE_MAX { facts.len() } else { 0 };
    while candidate > 0 {
        candidate -= 1;
        let others: Vec<_> =
            (0..facts.len() as u32).filter(|node| *node != candidate as u32).collect();
        let fewer = facts.restricted(&others);
        if let Some(smaller) = refute(&fewer) {
            facts = fewer;
            refutation = Some(smaller);
        }
    }
    let conflicts = refutation.map(|refutation| refutation.conflicts).unwrap_or_default();
    let cycles = conflicts.iter().map(|conflict| assumed(transactions, &facts, conflict)).collect();
    Contradiction { transactions: facts.places, cycles }
}

fn assumed(transactions: &Transactions<'_>, facts: &Facts, conflict: &Conflict) -> Assumed {
    let place = |node: u32| facts.places[node as usize];
    let order = search::assumptions(facts, conflict);
    let edge = |link: &conflict::Link| Edge {
        from: place(link.from),
        to: place(link.to),
        kind: link.kind,
        key: match link.key {
            NONE => ValueId::NIL,
            key => transactions.keys[facts.keys[key as usize] as usize],
        },
        value: link.value,
    };
    Assumed {
        sources: vec![],
        order: order.iter().map(|(before, after)| (place(*before), place(*after))).collect(),
        cycle: conflict.iter().map(edge).collect(),
    }
}
