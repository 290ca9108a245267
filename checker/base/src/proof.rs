//! Proofs of the verdict on one object.

use serde::{Deserialize, Serialize};

use crate::history::ValueId;

/// The proof of the verdict on one object. Operations are given by their places in the history.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Proof {
    /// Valid: the operations that took effect, in an order that explains every result and respects
    /// real time.
    Order(Vec<u32>),
    /// Invalid: these operations are impossible by themselves, and stay so if the others are added.
    Core(Vec<u32>),
    /// Invalid: each of these transactions must come before the next, and the last before the
    /// first.
    Cycle(Vec<Edge>),
    /// Invalid: these transactions show an anomaly (`G1a`, `internal`, …).
    Anomaly {
        /// The name of the anomaly in Elle.
        name: String,
        /// The transactions that show the anomaly.
        transactions: Vec<u32>,
    },
}

/// Why one transaction must come before another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Edge {
    /// The place of the earlier transaction.
    pub from: u32,
    /// The place of the later one.
    pub to: u32,
    /// The reason.
    pub kind: Dependency,
    /// The key; [`ValueId::NIL`] for real-time and process order.
    pub key: ValueId,
    /// The value that `from` wrote and `to` overwrote (ww) or read (wr). For rw, the first value
    /// written by `to` that `from` did not observe. [`ValueId::NIL`] where there is no key.
    pub value: ValueId,
}

/// The kinds of dependency between transactions (Adya 1999). Real-time and process order are as in
/// Elle.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Dependency {
    /// `to` overwrote what `from` wrote.
    #[serde(rename = "ww")]
    WriteWrite,
    /// `to` read what `from` wrote.
    #[serde(rename = "wr")]
    WriteRead,
    /// `to` overwrote what `from` read.
    #[serde(rename = "rw")]
    ReadWrite,
    /// One process ran `from` before `to`.
    #[serde(rename = "process")]
    Process,
    /// `from` completed before `to` began.
    #[serde(rename = "realtime")]
    RealTime,
}

/// The proof for one object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ObjectProof {
    /// The key; [`ValueId::NIL`] in a history without keys.
    pub key: ValueId,
    /// The proof.
    pub proof: Proof,
}
