//! The results of checking transactions.

use checker_base::history::ValueId;
use checker_base::proof::{Edge, ObjectProof};
use checker_base::report::CheckReport;

use super::anomaly::Anomaly;
use super::consistency::RuledOut;

/// The result of checking a history of transactions.
#[derive(Clone, Debug)]
pub struct Findings {
    /// The verdict on the requested model.
    pub report: CheckReport,
    /// The proofs of the verdict.
    pub proofs: Vec<ObjectProof>,
    /// Every kind of anomaly that was found, with one example. Those that the requested model
    /// allows do not change the verdict.
    pub anomalies: Vec<FoundAnomaly>,
    /// The models that the anomalies rule out.
    pub ruled_out: RuledOut,
}

/// An anomaly with an example.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FoundAnomaly {
    /// The kind of anomaly.
    pub anomaly: Anomaly,
    /// The number of examples. Only one shortest cycle of each kind is searched for.
    pub count: usize,
    /// The key concerned; nil for a cycle.
    pub key: ValueId,
    /// The value concerned; nil for a cycle.
    pub value: ValueId,
    /// The indexes of the transactions that show it. Readers come before writers.
    pub transactions: Vec<u32>,
    /// The cycle, if it is one.
    pub cycle: Vec<Edge>,
}

/// Collects anomalies, one example of each.
#[derive(Debug, Default)]
pub(super) struct Anomalies {
    pub(super) found: Vec<FoundAnomaly>,
}

impl Anomalies {
    /// Records an example of an anomaly.
    pub(super) fn record(
        &mut self,
        anomaly: Anomaly,
        key: ValueId,
        value: ValueId,
        transactions: &[u32],
    ) {
        match self.found.iter_mut().find(|found| found.anomaly == anomaly) {
            Some(found) => found.count += 1,
            None => self.found.push(FoundAnomaly {
                anomaly,
                count: 1,
                key,
                value,
                transactions: transactions.to_vec(),
                cycle: vec![],
            }),
        }
    }

    /// Records a cycle.
    pub(super) fn record_cycle(&mut self, anomaly: Anomaly, cycle: Vec<Edge>) {
        let transactions = cycle.iter().map(|edge| edge.from).collect();
        let key = ValueId::NIL;
        let value = ValueId::NIL;
        self.found.push(FoundAnomaly { anomaly, count: 1, key, value, transactions, cycle });
    }
}

/// The known dependencies between transactions.
pub(super) struct Dependencies {
    pub(super) arcs: Vec<super::graph::Arc>,
    /// Whether each transaction took effect: it ended *ok*, or its outcome is unknown and its
    /// writes were read.
    pub(super) live: Vec<bool>,
    /// Whether every order that respects all dependencies is a serial order of the history.
    pub(super) exact: bool,
    /// Whether the memory limit was reached, so that arcs are missing.
    pub(super) is_cut: bool,
    pub(super) anomalies: Anomalies,
}
