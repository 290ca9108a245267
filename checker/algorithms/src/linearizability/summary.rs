//! Merges the decisions on the objects of a history into one report.

use checker_base::history::{History, Outcome, ValueId};
use checker_base::proof::{ObjectProof, Proof};
use checker_base::report::{CheckReport, Violation};
use checker_base::text::counted;
use checker_base::verdict::Verdict;

use super::{Decision, NAME, Refutation};

/// What is known about the objects of a history.
#[derive(Default)]
pub(super) struct Summary {
    objects: usize,
    violations: Vec<Violation>,
    /// The reason of each object that is unknown.
    unknown: Vec<String>,
    proofs: Vec<ObjectProof>,
}

impl Summary {
    /// Begins with so many objects, which are valid unless a decision says otherwise.
    pub(super) fn new(objects: usize) -> Self {
        Self { objects, ..Self::default() }
    }

    pub(super) fn add(&mut self, key: ValueId, decision: Decision) {
        match decision {
            Decision::Valid { order: None } => {}
            Decision::Valid { order: Some(order) } => {
                self.proofs.push(ObjectProof { key, proof: Proof::Order(order) });
            }
            Decision::Invalid(refutation) => {
                let Refutation { core, violation } = *refutation;
                self.proofs.push(ObjectProof { key, proof: Proof::Core(core) });
                self.violations.push(violation);
            }
            Decision::Unknown(reason) => self.unknown.push(reason),
        }
    }

    /// Returns the report of the history, and the proofs of its objects.
    pub(super) fn conclude(mut self, history: &History) -> (CheckReport, Vec<ObjectProof>) {
        let operations = history.operations();
        let scope = format!("{} operations on {}", operations.len(), counted(self.objects, "key"));

        // One violation decides the verdict, however many other objects are unknown.
        if !self.violations.is_empty() {
            let violated = counted(self.violations.len(), "key");
            let mut detail = format!("{scope}; {violated} not linearizable");
            if !self.unknown.is_empty() {
                detail += &format!(", {} unknown", counted(self.unknown.len(), "key"));
            }
            self.violations.sort_by_key(|violation| violation.time);
            return (CheckReport::invalid(NAME, detail, self.violations), self.proofs);
        }

        if let Some(first) = self.unknown.first() {
            let unknown = counted(self.unknown.len(), "key");
            let detail = format!("{scope}; {unknown} unknown, first {first}");
            return (CheckReport::new(NAME, Verdict::Unknown, detail), self.proofs);
        }

        // A system that rejects every request is linearizable, but that proves nothing.
        let has_success = operations.iter().any(|operation| operation.outcome == Outcome::Ok);
        if !has_success {
            let detail = "no operation succeeded, so the result is unknown";
            return (CheckReport::new(NAME, Verdict::Unknown, detail), Vec::new());
        }

        (CheckReport::new(NAME, Verdict::Valid, scope), self.proofs)
    }
}
