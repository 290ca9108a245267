//! The anomalies of transactions and the models that each rules out. Names and boundaries are
//! Elle's (`README.md` beside this file).

use std::fmt;

use super::consistency::Consistency::{self, *};
use super::consistency::RuledOut;

/// The shape of a cycle of dependencies (Adya 1999).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Shape {
    /// Writes only.
    G0,
    /// Writes, and at least one read of what another wrote.
    G1c,
    /// Exactly one anti-dependency.
    GSingle,
    /// Several anti-dependencies, no two of them in a row.
    GNonadjacent,
    /// Two anti-dependencies in a row.
    G2,
}

impl Shape {
    /// All shapes, beginning with the one that rules out most models.
    pub(super) const ALL: [Self; 5] =
        [Self::G0, Self::G1c, Self::GSingle, Self::GNonadjacent, Self::G2];
}

/// The order in time that a cycle uses besides dependencies.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Order {
    /// Nothing.
    Plain,
    /// The order of the transactions of one process.
    Process,
    /// Real time: one transaction completed before another was invoked.
    RealTime,
}

/// An anomaly: something that some isolation level forbids.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Anomaly {
    /// A value was read that no transaction wrote. Elle stops at it for lists and does not see it
    /// for registers.
    ThinAir,
    /// One element stands twice in a list.
    DuplicateElements,
    /// The order of the versions of a register is cyclic.
    CyclicVersions,
    /// A transaction read a write of a failed transaction (aborted read).
    G1a,
    /// A transaction read a version that its writer overwrote itself (intermediate read).
    G1b,
    /// A transaction read an element that it appended only later.
    FutureRead,
    /// A committed write follows a write of a failed transaction.
    DirtyUpdate,
    /// Two reads of a list, neither of which begins with the other.
    IncompatibleOrder,
    /// The elements that one transaction appended to a list stand in another order than it appended
    /// them in. Elle has no name for it.
    ReorderedAppends,
    /// A transaction contradicts its own reads and writes.
    Internal,
    /// A transaction read a key after it had written it, and did not see its own last write. To
    /// Elle this is [`Anomaly::Internal`].
    MissedOwnWrite,
    /// Several transactions read the same version and all overwrote it.
    LostUpdate,
    /// A transaction read one write of another and missed a second one. Elle has no name for it.
    FracturedRead,
    /// Each transaction must come before the next, and the last before the first.
    Cycle(Shape, Order),
    /// No order of the versions fits a model.
    Contradiction(Consistency),
}

impl Anomaly {
    /// Returns its name, which is Elle's where Elle has one.
    pub fn name(self) -> &'static str {
        match self {
            Self::ThinAir => "thin-air",
            Self::DuplicateElements => "duplicate-elements",
            Self::CyclicVersions => "cyclic-versions",
            Self::G1a => "G1a",
            Self::G1b => "G1b",
            Self::FutureRead => "future-read",
            Self::DirtyUpdate => "dirty-update",
            Self::IncompatibleOrder => "incompatible-order",
            Self::ReorderedAppends => "reordered-appends",
            Self::Internal => "internal",
            Self::MissedOwnWrite => "missed-own-write",
            Self::LostUpdate => "lost-update",
            Self::FracturedRead => "fractured-read",
            Self::Cycle(shape, order) => cycle_name(shape, order),
            Self::Contradiction(model) => contradiction_name(model),
        }
    }

    /// Returns every model that it rules out: those of Elle's table, and what was proved since.
    ///
    /// Parallel snapshot isolation forbids exactly the cycles with at most one anti-dependency
    /// (Cerone and Gotsman 2018).
    pub fn all_ruled_out(self) -> RuledOut {
        let is_g_single = self == Self::Cycle(Shape::GSingle, Order::Plain);
        let psi = is_g_single.then_some(ParallelSnapshotIsolation);
        RuledOut::from_weakest(self.rules_out().iter().copied().chain(psi))
    }

    /// Returns the weakest models that it rules out, by Elle's table.
    pub fn rules_out(self) -> &'static [Consistency] {
        match self {
            Self::ThinAir | Self::DuplicateElements | Self::CyclicVersions => &[ReadUncommitted],
            Self::G1a
            | Self::G1b
            | Self::FutureRead
            | Self::DirtyUpdate
            | Self::IncompatibleOrder
            | Self::ReorderedAppends
            | Self::MissedOwnWrite => &[ReadCommitted],
            Self::Internal | Self::FracturedRead => &[ReadAtomic],
            Self::LostUpdate => &[CursorStability, UpdateAtomic],
            Self::Cycle(shape, order) => cycle_rules_out(shape, order),
            Self::Contradiction(model) => model.alone(),
        }
    }

    /// Describes it in a few words.
    pub fn meaning(self) -> &'static str {
        match self {
            Self::ThinAir => "a read returned a value that nobody wrote",
            Self::DuplicateElements => "a list contains an element twice",
            Self::CyclicVersions => "no order of the versions of a key fits the reads",
            Self::G1a => "a transaction read a write of a failed transaction",
            Self::G1b => "a transaction read a version that its writer overwrote itself",
            Self::FutureRead => "a transaction read an element that it appended only later",
            Self::DirtyUpdate => "a committed append follows one of a failed transaction",
            Self::IncompatibleOrder => "two reads of a list do not fit one order of its elements",
            Self::ReorderedAppends => "the appends of a transaction are in another order",
            Self::Internal => "a transaction contradicts its own reads and writes",
            Self::MissedOwnWrite => "a transaction did not see its own last write",
            Self::LostUpdate => "several transactions overwrote the same version",
            Self::FracturedRead => "a transaction saw only a part of what another wrote",
            Self::Contradiction(model) => contradiction_meaning(model),
            Self::Cycle(Shape::G0, _) => "writes of transactions are interleaved",
            Self::Cycle(Shape::G1c, _) => "transactions read from each other in a circle",
            Self::Cycle(Shape::GSingle, _) => "a transaction missed a write that it must see",
            Self::Cycle(Shape::GNonadjacent, _) => "no order of snapshots explains the reads",
            Self::Cycle(Shape::G2, _) => "transactions missed each other's writes",
        }
    }
}

/// Returns the name of what a model forbids, after Adya 1999 and Bailis et al. 2013 where they have
/// one.
fn contradiction_name(model: Consistency) -> &'static str {
    match model {
        MonotonicView => "G-monotonic",
        MonotonicSnapshotRead => "G-MSR",
        CursorStability => "G-cursor",
        MonotonicAtomicView => "OTV",
        ReadAtomic | StrongSessionReadAtomic => "fractured-reads",
        UpdateAtomic => "missed-update",
        CausalCerone | StrongSessionCausal => "missed-cause",
        Prefix | StrongSessionPrefix => "missed-prefix",
        UpdateSerializable => "G-update",
        ConsistentView
        | ForwardConsistentView
        | ParallelSnapshotIsolation
        | StrongSessionParallelSnapshotIsolation => "G-single",
        ReadCommitted | StrongSessionReadCommitted => "G1c",
        _ => "G2",
    }
}

fn contradiction_meaning(model: Consistency) -> &'static str {
    match model {
        MonotonicView => "a transaction lost sight of another one",
        MonotonicSnapshotRead => "reads of a transaction went back in time",
        CursorStability => "an update was lost",
        MonotonicAtomicView => "an effect of a transaction was seen and then vanished",
        ReadAtomic | StrongSessionReadAtomic => {
            "a transaction saw only a part of what others wrote"
        }
        UpdateAtomic => "a transaction missed a write of one that it saw or overwrote",
        CausalCerone | StrongSessionCausal => {
            "a transaction missed a write on which something that it saw depends"
        }
        Prefix | StrongSessionPrefix => {
            "no order of the commits has a prefix that shows what each transaction read"
        }
        UpdateSerializable => "transactions that write do not behave as in a serial order",
        ConsistentView
        | ForwardConsistentView
        | ParallelSnapshotIsolation
        | StrongSessionParallelSnapshotIsolation => "a transaction missed a write that it must see",
        ReadCommitted | StrongSessionReadCommitted => {
            "transactions read from each other in a circle"
        }
        _ => "no serial order explains the reads",
    }
}

fn cycle_name(shape: Shape, order: Order) -> &'static str {
    let names = match shape {
        Shape::G0 => ["G0", "G0-process", "G0-realtime"],
        Shape::G1c => ["G1c", "G1c-process", "G1c-realtime"],
        Shape::GSingle => ["G-single-item", "G-single-item-process", "G-single-item-realtime"],
        Shape::GNonadjacent => {
            ["G-nonadjacent-item", "G-nonadjacent-item-process", "G-nonadjacent-item-realtime"]
        }
        Shape::G2 => ["G2-item", "G2-item-process", "G2-item-realtime"],
    };
    names[order as usize]
}

fn cycle_rules_out(shape: Shape, order: Order) -> &'static [Consistency] {
    let models: [&[Consistency]; 3] = match shape {
        Shape::G0 => {
            [&[ReadUncommitted], &[StrongSessionReadUncommitted], &[StrongReadUncommitted]]
        }
        Shape::G1c => [&[ReadCommitted], &[StrongSessionReadCommitted], &[StrongReadCommitted]],
        Shape::GSingle => [
            &[ConsistentView, RepeatableRead],
            &[StrongSessionSnapshotIsolation],
            &[StrongSnapshotIsolation],
        ],
        Shape::GNonadjacent => [
            &[RepeatableRead, SnapshotIsolation],
            &[StrongSessionSnapshotIsolation],
            &[StrongSnapshotIsolation],
        ],
        Shape::G2 => [&[RepeatableRead], &[StrongSessionSerializable], &[StrictSerializable]],
    };
    models[order as usize]
}

impl fmt::Display for Anomaly {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The table of `README.md` beside this file.
    #[test]
    fn every_anomaly_has_elles_name_and_rules_out_what_elle_says() {
        let others = [
            (Anomaly::ThinAir, "thin-air: read-uncommitted"),
            (Anomaly::DuplicateElements, "duplicate-elements: read-uncommitted"),
            (Anomaly::CyclicVersions, "cyclic-versions: read-uncommitted"),
            (Anomaly::G1a, "G1a: read-committed"),
            (Anomaly::G1b, "G1b: read-committed"),
            (Anomaly::FutureRead, "future-read: read-committed"),
            (Anomaly::DirtyUpdate, "dirty-update: read-committed"),
            (Anomaly::IncompatibleOrder, "incompatible-order: read-committed"),
            (Anomaly::ReorderedAppends, "reordered-appends: read-committed"),
            (Anomaly::Internal, "internal: read-atomic"),
            (Anomaly::MissedOwnWrite, "missed-own-write: read-committed"),
            (Anomaly::LostUpdate, "lost-update: cursor-stability, update-atomic"),
            (Anomaly::FracturedRead, "fractured-read: read-atomic"),
        ];
        let cycles = [
            "G0: read-uncommitted",
            "G0-process: strong-session-read-uncommitted",
            "G0-realtime: strong-read-uncommitted",
            "G1c: read-committed",
            "G1c-process: strong-session-read-committed",
            "G1c-realtime: strong-read-committed",
            "G-single-item: consistent-view, repeatable-read",
            "G-single-item-process: strong-session-snapshot-isolation",
            "G-single-item-realtime: strong-snapshot-isolation",
            "G-nonadjacent-item: repeatable-read, snapshot-isolation",
            "G-nonadjacent-item-process: strong-session-snapshot-isolation",
            "G-nonadjacent-item-realtime: strong-snapshot-isolation",
            "G2-item: repeatable-read",
            "G2-item-process: strong-session-serializable",
            "G2-item-realtime: strict-serializable",
        ];
        let orders = [Order::Plain, Order::Process, Order::RealTime];
        let shapes = Shape::ALL.iter();
        let all = shapes.flat_map(|shape| orders.map(|order| Anomaly::Cycle(*shape, order)));
        for (anomaly, expected) in others.into_iter().chain(all.zip(cycles)) {
            let models: Vec<_> = anomaly.rules_out().iter().map(|model| model.name()).collect();
            assert_eq!(format!("{anomaly}: {}", models.join(", ")), expected);
        }
    }
}
