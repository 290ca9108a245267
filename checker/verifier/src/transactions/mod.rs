//! Verifies proofs about transactions. An order is replayed (`order.rs`), every edge of a cycle is
//! derived again (`cycle.rs`), and the definition of an anomaly is checked again (`anomaly.rs`).
//! `level.rs` knows which isolation levels forbid them. A few transactions that contradict each
//! other are tried in every order (`core.rs`, and `contradiction.rs` for levels below snapshot
//! isolation).

mod anomaly;
mod commit_orders;
mod contradiction;
mod core;
mod cycle;
mod facts;
mod level;
mod order;
mod scans;
mod updates;

use checker_base::proof::Proof;

use self::core::is_executed;
use self::facts::Facts;
use super::verifier::{Refusal, Verifier, refuse};

impl Verifier<'_> {
    /// Verifies a proof about all transactions of a history.
    pub(super) fn transactions(&mut self, places: &[u32], proof: &Proof) -> Result<(), Refusal> {
        if let Proof::Order(order) = proof {
            return self.execution(places, order);
        }
        if let Proof::Anomaly { name, transactions } = proof
            && transactions.iter().any(|place| scans::has_stray_row(self.history, *place, name))
        {
            return Ok(());
        }
        let facts = Facts::read(self)?;
        match self.violation(facts, proof) {
            // These name the first read of a key, which a gap of a scan may precede.
            Err(refusal) if !matches!(proof, Proof::Core(_)) => {
                let items = Facts::with_gaps(self, false)?;
                self.violation(items, proof).or(Err(refusal))
            }
            result => result,
        }
    }

    fn violation(&mut self, facts: Facts, proof: &Proof) -> Result<(), Refusal> {
        match proof {
            Proof::Cycle(edges) => self.cycle(&facts.without_ambiguous_reads(), edges),
            // It compares values, whatever their sources are.
            Proof::Anomaly { name, transactions } if name == "internal" => {
                self.anomaly(&facts, name, transactions)
            }
            Proof::Anomaly { name, transactions } => {
                self.anomaly(&facts.without_ambiguous_reads(), name, transactions)
            }
            Proof::Core(core) if is_executed(self.consistency) => self.impossible(&facts, core),
            Proof::Core(places) => self.contradiction(&facts, places),
            Proof::Order(_) => refuse("an order is not a violation".into()),
        }
    }
}
