//! Verifies a linearization of one object by replaying it.
//!
//! It must contain every operation that certainly took effect exactly once. It may contain
//! operations with unknown outcome, but none that failed. It respects real time if no operation
//! completed before an earlier one in the order began, which takes one running maximum. Every
//! result must match the sequential specification. That is the definition of linearizability.

use checker_base::history::{Outcome, ValueId};
use rustc_hash::FxHashMap;

use super::verifier::{Refusal, Verifier, refuse};

impl Verifier<'_> {
    /// Verifies the linearization of an object.
    pub(super) fn order(
        &mut self,
        key: ValueId,
        places: &[u32],
        order: &[u32],
    ) -> Result<(), Refusal> {
        let operations = self.history.operations();
        let mut state = self.initial();
        // The latest invocation so far. Sequential consistency asks for that of each client alone.
        let is_sequential = self.is_sequential();
        let mut latest: FxHashMap<u32, u32> = FxHashMap::default();
        for place in order {
            self.name(key, *place)?;
            let operation = &operations[*place as usize];
            let client = if is_sequential { operation.process } else { 0 };
            let latest = latest.entry(client).or_default();
            if operation.completed < *latest {
                return refuse(format!(
                    "{} completed before an earlier one in the order began",
                    self.describe(*place)
                ));
            }
            *latest = operation.invoked.max(*latest);
            match self.action(*place)? {
                Some(action) if !state.apply(&action) => {
                    return refuse(format!(
                        "{} cannot have its result at this point",
                        self.describe(*place)
                    ));
                }
                None if operation.outcome == Outcome::Fail => {
                    return refuse(format!("{} definitely did not happen", self.describe(*place)));
                }
                Some(_) | None => {}
            }
        }
        self.check_complete(places)
    }

    /// Checks that the order contains every operation that certainly took effect or observed a
    /// mismatch.
    fn check_complete(&mut self, places: &[u32]) -> Result<(), Refusal> {
        for place in places {
            let must = match self.history.operations()[*place as usize].outcome {
                Outcome::Ok => true,
                Outcome::Fail => self.action(*place)?.is_some(),
                Outcome::Info | Outcome::Open => false,
            };
            if must && !self.named[*place as usize] {
                return refuse(format!("{} is missing from the order", self.describe(*place)));
            }
        }
        Ok(())
    }
}
