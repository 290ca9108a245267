//! Settles a model whose own search is long by proving one that implies it. A stronger model leaves
//! fewer orders to try.

use super::budget::Budget;
use super::levels::{self, Decision};
use super::polygraph::{self, Isolation};
use super::versions::Versions;
use super::{Case, Consistency, LevelResult, Search};

/// The steps of a quick search for a level.
const QUICK_STEPS: u64 = 100_000;
/// The additional steps of a quick search for each transaction and micro-operation.
const QUICK_STEPS_PER_ITEM: u64 = 32;

impl Case<'_> {
    pub(super) fn quick_steps(&self) -> u64 {
        let items = self.transactions.len() + self.transactions.steps();
        QUICK_STEPS + QUICK_STEPS_PER_ITEM * items as u64
    }

    /// Whether a limit has left the verdict open.
    pub(super) fn is_open(&self, search: &Search) -> bool {
        self.limit_reached(search).is_some() && self.violated(search).next().is_none()
    }

    /// Lists the requested model and the stronger ones that no anomaly rules out, strongest first.
    pub(super) fn sufficient_models(&self, search: &Search) -> Vec<Consistency> {
        let ruled_out = search.ruled_out();
        let left = Consistency::all().rev().filter(|model| !ruled_out.has(*model));
        left.filter(|model| model.is_at_least(self.consistency)).collect()
    }

    /// Finds the order for a certificate, which `levels` does not give. Without gaps, repeatable
    /// read is serializability.
    pub(super) fn certify_repeatable_read(
        &self,
        versions: &Versions,
        search: &mut Search,
        budget: Budget,
    ) {
        let lacks_order =
            search.order.is_none() && matches!(search.level, Some(LevelResult::Holds));
        if lacks_order && self.consistency == Consistency::RepeatableRead {
            let serial = Isolation::of(Consistency::Serializable);
            let found = polygraph::find_order(
                &self.transactions,
                versions,
                |_| false,
                serial.as_slice(),
                budget,
            );
            search.commits = found.map(|(order, _)| order);
        }
    }

    /// Tries to prove a stronger model. Returns whether the requested one therefore holds.
    pub(super) fn prove_stronger(
        &self,
        versions: &Versions,
        search: &mut Search,
        budget: Budget,
    ) -> bool {
        let mut models = self.sufficient_models(search);
        // `levels` leaves real time to the search for cycles.
        models.retain(|it| ![self.consistency, Consistency::StrongReadCommitted].contains(it));
        let isolations: Vec<_> = models.iter().copied().filter_map(Isolation::of).collect();
        let Self { transactions, .. } = self;
        let order = polygraph::find_order(transactions, versions, |_| false, &isolations, budget);
        let has_level = |model| {
            let decision =
                levels::decide(transactions, versions, model, self.quick_steps(), budget);
            matches!(decision, Decision::Holds)
        };
        let holds =
            order.is_some() || models.into_iter().take_while(|_| !budget.is_late()).any(has_level);
        if holds {
            search.order = order.map(|(order, _)| order);
            search.level = Some(LevelResult::Holds);
        }
        holds
    }
}
