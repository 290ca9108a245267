//! Verifies a core: a few operations that are impossible by themselves.
//!
//! An exhaustive search shows that no order explains them (`search.rs`). It stops at some event,
//! the *end*, and operations that are still open then are optional. But removing operations from a
//! history can make it wrong. So the verifier also shows that the omitted operations do not matter
//! (`omitted.rs`), or that the core is impossible whatever they did (`relaxed.rs`).

use std::collections::{HashMap, HashSet};
use std::time::Instant;

use checker_base::history::{History, NEVER, Outcome, ValueId};
use checker_base::models::Model;

use super::custom::CustomCalls;
use super::omitted::OmittedChange;
use super::relaxed::{RelaxedCore, with_repeats};
use super::search::{CoreOperation, Window, stuck_at};
use super::sequential;
use super::specification::{Action, State};
use super::verifier::{Refusal, Verifier, too_large};

/// The reason for refusing a core that proves nothing.
const POSSIBLE: &str = "some order of the core explains every result";
/// Up to this many optional operations, tracking each is cheaper than letting them repeat.
const FEW_OPTIONAL: usize = 12;

/// Tests which operations of one object prove a violation.
pub struct Cores<'a> {
    verifier: Verifier<'a>,
    key: ValueId,
    places: Vec<u32>,
}

impl<'a> Cores<'a> {
    /// Prepares the object `key`, whose operations are at the indexes `places` of the history. Each
    /// test may take `steps_max` steps, and ends at the deadline.
    pub fn of(
        history: &'a History,
        model: Model,
        key: ValueId,
        places: Vec<u32>,
        steps_max: u64,
        deadline: Option<Instant>,
    ) -> Self {
        let verifier = Verifier::of_places(history, model, "", HashMap::default());
        let budget = verifier.budget.with_steps(steps_max, deadline);
        Self { verifier: Verifier { steps_max, budget, ..verifier }, key, places }
    }

    /// Returns the event at which no order of these operations is possible any more, if they prove
    /// a violation.
    pub fn end(&mut self, core: &[u32]) -> Option<u32> {
        let Self { verifier, key, places } = self;
        places.iter().for_each(|place| verifier.named[*place as usize] = false);
        verifier.core(*key, places, core).ok()
    }
}

impl Verifier<'_> {
    /// Verifies that a core proves a violation. Returns the event at which the search ended.
    pub(super) fn core(
        &mut self,
        key: ValueId,
        places: &[u32],
        core: &[u32],
    ) -> Result<u32, Refusal> {
        core.iter().try_for_each(|place| self.name(key, *place))?;
        if let Some(end) = self.end_despite_repeats(places, core)? {
            return Ok(end);
        }
        let items = self.items(core)?;
        match self.model {
            Model::Counter | Model::Lock | Model::Mutex => self.check_relaxed_core(places, &items),
            _ => self.check_closed_core(places, &items),
        }
    }

    /// Verifies that a core has no order that keeps the order of each client.
    pub(super) fn sequential_core(
        &mut self,
        key: ValueId,
        places: &[u32],
        core: &[u32],
    ) -> Result<(), Refusal> {
        let mut items = Vec::with_capacity(core.len());
        for place in core {
            self.name(key, *place)?;
            let process = self.history.operations()[*place as usize].process;
            items.extend(self.item(*place)?.map(|item| (process, item)));
        }
        if let Some(change) = self.omitted(places, NEVER)?.first() {
            return self.refuse_without(change.place);
        }
        if sequential::has_order(self.initial(), items, &self.budget).map_err(too_large)? {
            Err(Refusal::Unproved(POSSIBLE.into()))
        } else {
            Ok(())
        }
    }

    /// Returns the end of a core that is impossible even if its optional operations take effect any
    /// number of times. The core of a user-defined object has all its changes, and this search need
    /// not track which of them were used.
    fn end_despite_repeats(
        &mut self,
        places: &[u32],
        core: &[u32],
    ) -> Result<Option<u32>, Refusal> {
        if self.custom.is_none() {
            return Ok(None);
        }
        let items = self.items(core)?;
        let count = items.len();
        let (certain, windows) = with_repeats(items);
        if count - certain.len() <= FEW_OPTIONAL {
            return Ok(None);
        }

        // This is only a shortcut. If it reaches a limit or proves nothing, the exact search
        // follows.
        let end = stuck_at(vec![self.initial()], &certain, &windows, &self.budget.for_attempt());
        let had_trouble = self.custom.as_mut().is_some_and(CustomCalls::take_trouble);
        match end {
            Ok(Some(end)) if !had_trouble && self.omitted(places, end)?.is_empty() => Ok(Some(end)),
            _ => Ok(None),
        }
    }

    /// Verifies a core together with operations that stand in for the omitted ones.
    fn check_relaxed_core(
        &mut self,
        places: &[u32],
        items: &[CoreOperation],
    ) -> Result<u32, Refusal> {
        let end_without_omitted = self.stuck_at(vec![self.initial()], items, &[])?;
        let Some(end) = end_without_omitted else { return Err(Refusal::Unproved(POSSIBLE.into())) };
        if self.omitted(places, end)?.is_empty() {
            return Ok(end);
        }

        // Changes were omitted before the end, so the core must be impossible whatever they did.
        let omitted = self.omitted(places, NEVER)?;
        let Some(relaxed) = RelaxedCore::of(self.model, items, &omitted) else {
            return Err(Refusal::Unproved(
                "the omitted adds have both signs, so they may matter".into(),
            ));
        };
        match self.stuck_at(relaxed.initial, &relaxed.items, &relaxed.windows)? {
            Some(end) => Ok(end),
            None => Err(Refusal::Unproved(format!("with the omitted operations, {POSSIBLE}"))),
        }
    }

    /// Verifies a core whose omitted operations do not matter.
    fn check_closed_core(
        &mut self,
        places: &[u32],
        items: &[CoreOperation],
    ) -> Result<u32, Refusal> {
        // The end decides which changes count as omitted. Removing their elements from the reads
        // may move the end, so repeat until the core no longer changes.
        let mut searched = items.to_vec();
        let (end, omitted) = loop {
            let Some(end) = self.stuck_at(vec![self.initial()], &searched, &[])? else {
                return Err(Refusal::Unproved(POSSIBLE.into()));
            };
            let omitted = self.omitted(places, end)?;
            let projected = without_omitted_elements(items, &omitted);
            if projected == searched {
                break (end, omitted);
            }
            searched = projected;
        };
        match super::omitted::first_relevant(self.model, items, &omitted, end) {
            None => Ok(end),
            Some(place) => self.refuse_without(place),
        }
    }

    /// Refuses a core because it lacks the operation at `place`.
    fn refuse_without<T>(&self, place: u32) -> Result<T, Refusal> {
        Err(Refusal::Unproved(format!(
            "{} may matter and must be in the core",
            self.describe(place)
        )))
    }

    fn stuck_at(
        &self,
        initial: Vec<State>,
        items: &[CoreOperation],
        windows: &[Window],
    ) -> Result<Option<u32>, Refusal> {
        stuck_at(initial, items, windows, &self.budget).map_err(too_large)
    }

    fn items(&mut self, core: &[u32]) -> Result<Vec<CoreOperation>, Refusal> {
        core.iter().filter_map(|place| self.item(*place).transpose()).collect()
    }

    /// Reads an operation of the core. Returns nothing if it has no consequence.
    fn item(&mut self, place: u32) -> Result<Option<CoreOperation>, Refusal> {
        let operation = &self.history.operations()[place as usize];
        let certain = matches!(operation.outcome, Outcome::Ok | Outcome::Fail);
        let completed = if certain { operation.completed } else { NEVER };
        let action = self.action(place)?;
        Ok(action.map(|action| CoreOperation { action, invoked: operation.invoked, completed }))
    }

    /// Returns the changes outside of the core that began before its end.
    fn omitted(&mut self, places: &[u32], end: u32) -> Result<Vec<OmittedChange>, Refusal> {
        let mut omitted = Vec::new();
        for place in places.iter().copied() {
            let invoked = self.history.operations()[place as usize].invoked;
            if invoked < end && !self.named[place as usize] {
                let item = self.item(place)?.filter(|item| !item.action.can_be_omitted());
                omitted.extend(item.map(|item| OmittedChange { place, item }));
            }
        }
        Ok(omitted)
    }
}

/// Removes elements that only omitted operations change from the reads of a core.
fn without_omitted_elements(
    items: &[CoreOperation],
    omitted: &[OmittedChange],
) -> Vec<CoreOperation> {
    let mentioned: HashSet<_> = items.iter().filter_map(|item| item.action.element()).collect();
    let changed = omitted.iter().filter_map(|change| change.item.action.element());
    let unknown: HashSet<_> = changed.filter(|element| !mentioned.contains(element)).collect();
    let mut items = items.to_vec();
    for item in &mut items {
        if let Action::All(elements) = &mut item.action {
            elements.retain(|element| !unknown.contains(element));
        }
    }
    items
}
