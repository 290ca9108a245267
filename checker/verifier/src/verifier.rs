//! The state that all verifications of proofs share, and the refusal of a proof.

use std::collections::HashMap;

use checker_base::history::{History, ValueId};
use checker_base::models::{Family, Model};
use checker_base::specification::ObjectConsistency;
use checker_base::text::{describe_value, name};
use rustc_hash::FxBuildHasher;

use super::custom::CustomCalls;
use super::limits::{Budget, GaveUp, Limit, VerifyLimits};
use super::specification::{Action, ActionReader, State};

/// The most steps of a search for an order of transactions, which take a few seconds.
const STEPS_MAX: u64 = 10_000_000;

/// Why a certificate was refused.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Refusal {
    /// The proof does not prove the claim.
    #[error("{0}")]
    Unproved(String),
    /// The verifier could not decide, because the proof is too large or of an unknown kind, or the
    /// history lacks its end.
    #[error("{0}")]
    Undecided(String),
    /// The verifier could not decide within one of its limits, which the caller can raise.
    #[error("{1}")]
    AtLimit(Limit, String),
}

impl Refusal {
    pub(super) fn undecided(limit: Option<Limit>, reason: String) -> Self {
        match limit {
            Some(limit) => Self::AtLimit(limit, reason),
            None => Self::Undecided(reason),
        }
    }

    /// Names the object whose proof was refused.
    pub(super) fn of_object(mut self, name: &str) -> Self {
        let (Self::Unproved(reason) | Self::Undecided(reason) | Self::AtLimit(_, reason)) =
            &mut self;
        *reason = format!("{name}: {reason}");
        self
    }
}

/// Gives up a proof that reached a limit.
pub(super) fn too_large(gave_up: GaveUp) -> Refusal {
    let reason = format!("the proof is too large to verify: {}", gave_up.reason);
    Refusal::undecided(gave_up.limit, reason)
}

/// Refuses a proof that does not prove its claim.
pub(super) fn refuse<T>(reason: String) -> Result<T, Refusal> {
    Err(Refusal::Unproved(reason))
}

/// Returns the keys of the objects of a history in order of appearance.
pub fn keys(history: &History, model: Model) -> Vec<ValueId> {
    let mut met: HashMap<ValueId, (), FxBuildHasher> = HashMap::default();
    let keys = history.operations().iter().map(|operation| key(model, operation.key));
    keys.filter(|key| met.insert(*key, ()).is_none()).collect()
}

/// Returns the object of an operation: its key, or nil for transactions, which are one object.
pub(super) fn key(model: Model, key: ValueId) -> ValueId {
    if model.family() == Family::Object { key } else { ValueId::NIL }
}

/// Verifies the proofs of one history.
pub(super) struct Verifier<'a> {
    pub(super) history: &'a History,
    pub(super) model: Model,
    pub(super) consistency: &'a str,
    pub(super) actions: ActionReader<'a>,
    /// The operations, if a file describes the object.
    pub(super) custom: Option<CustomCalls<'a>>,
    /// The operations of each object, in order of invocation. The *place* of an operation is its
    /// index in the history.
    pub(super) places: HashMap<ValueId, Vec<u32>, FxBuildHasher>,
    /// Whether the current proof has named each operation.
    pub(super) named: Vec<bool>,
    /// The most steps of the search for an order of transactions.
    pub(super) steps_max: u64,
    pub(super) budget: Budget,
}

impl<'a> Verifier<'a> {
    pub(super) fn new(history: &'a History, model: Model, consistency: &'a str) -> Self {
        let mut places: HashMap<ValueId, Vec<u32>, FxBuildHasher> = HashMap::default();
        for (place, operation) in history.operations().iter().enumerate() {
            places.entry(key(model, operation.key)).or_default().push(place as u32);
        }
        Self::of_places(history, model, consistency, places)
    }

    /// Creates a verifier with the default limits, for operations that are already grouped by
    /// object.
    pub(super) fn of_places(
        history: &'a History,
        model: Model,
        consistency: &'a str,
        places: HashMap<ValueId, Vec<u32>, FxBuildHasher>,
    ) -> Self {
        let named = vec![false; history.operations().len()];
        let actions = ActionReader::new(history, model);
        let custom = None;
        let steps_max = STEPS_MAX;
        let budget = Budget::new(VerifyLimits::of(history));
        Self { history, model, consistency, actions, custom, places, named, steps_max, budget }
    }

    /// Whether only the order of each client counts, and not real time.
    pub(super) fn is_sequential(&self) -> bool {
        self.consistency == ObjectConsistency::Sequential.name()
    }

    /// Returns the state in which every object begins.
    pub(super) fn initial(&self) -> State {
        match &self.custom {
            Some(custom) => State::Custom(custom.initial()),
            None => State::initial(self.model),
        }
    }

    /// Marks an operation as named by the proof. Fails if it is on another object or was named
    /// before.
    pub(super) fn name(&mut self, key: ValueId, place: u32) -> Result<(), Refusal> {
        let Some(operation) = self.history.operations().get(place as usize) else {
            return refuse(format!("the history has no operation {place}"));
        };
        if self::key(self.model, operation.key) != key {
            return refuse(format!("{} is on another key", self.describe(place)));
        }
        if std::mem::replace(&mut self.named[place as usize], true) {
            return refuse(format!("{} is named twice", self.describe(place)));
        }
        Ok(())
    }

    /// Returns the effect of an operation.
    pub(super) fn action(&mut self, place: u32) -> Result<Option<Action>, Refusal> {
        let operation = &self.history.operations()[place as usize];
        if let Some(custom) = &self.custom {
            let f = self.history.view(place as usize).f();
            return Ok(custom.of(f, place, operation).map(Action::Custom));
        }
        let action = self.actions.of(operation);
        action.or_else(|reason| refuse(format!("the value of {} {reason}", self.describe(place))))
    }

    /// Describes an operation in a refusal.
    pub(super) fn describe(&self, place: u32) -> String {
        let view = self.history.view(place as usize);
        let value = describe_value(&view.value());
        format!(
            "operation {place} (line {}, {} {value}, {})",
            view.line(),
            name(view.f()),
            view.outcome().name()
        )
    }
}
