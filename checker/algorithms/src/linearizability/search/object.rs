//! The object that is searched. The search knows only the numbers of its states and of the kinds of
//! its operations, so it is compiled once for all objects.

use std::collections::HashMap;
use std::hash::BuildHasher;

use checker_base::models::specification::SequentialSpecification;
use rustc_hash::FxBuildHasher;

use super::calls::{Calls, Kind};

/// The number of a state.
pub(super) type StateId = u32;

/// No state.
const NONE: StateId = StateId::MAX;

/// An object with numbered states. See [`SequentialSpecification`] for the methods that have the
/// same name there.
pub(super) trait Object {
    fn initial(&mut self) -> StateId;
    fn step(&mut self, from: StateId, kind: Kind) -> Option<StateId>;
    fn allows(&self, state: StateId, observer: Kind) -> bool;
    fn is_observer(&self, kind: Kind) -> bool;
    fn hides(&self, later: Kind, earlier: Kind) -> bool;
    fn is_useful(&self, to: StateId, waiting: Kind, completes: bool) -> bool;
    fn observable_until(&self, kind: Kind) -> u32;
    fn forget(&mut self, state: StateId, event: u32) -> StateId;
    /// Forgets all other states, and gives these new numbers.
    fn keep_only(&mut self, states: &mut dyn Iterator<Item = &mut StateId>);
    /// Estimates the memory of the states, in bytes.
    fn bytes(&self) -> u64;
}

/// The states of an object that were reached.
pub(super) struct States<'a, S: SequentialSpecification> {
    specification: &'a S,
    kinds: &'a [S::Operation],
    states: Vec<S::State>,
    /// The last state with each hash, and for each state the previous one with the same hash.
    by_hash: HashMap<u64, StateId, FxBuildHasher>,
    before: Vec<StateId>,
    /// The memory of the states alone, in bytes.
    held: usize,
}

impl<'a, S: SequentialSpecification> States<'a, S> {
    pub(super) fn of(whole: &'a Calls<S>) -> Self {
        Self {
            specification: &whole.specification,
            kinds: &whole.kinds,
            states: Vec::new(),
            by_hash: HashMap::default(),
            before: Vec::new(),
            held: 0,
        }
    }

    /// Returns a state by number.
    pub(super) fn get(&self, id: StateId) -> &S::State {
        &self.states[id as usize]
    }

    fn kind(&self, kind: Kind) -> &'a S::Operation {
        &self.kinds[kind as usize]
    }

    /// Returns the number of a state, and stores the state if it is new.
    fn intern(&mut self, state: S::State) -> StateId {
        let hash = FxBuildHasher.hash_one(&state);
        let last = self.by_hash.get(&hash).copied().unwrap_or(NONE);
        let mut known = last;
        while known != NONE {
            if self.states[known as usize] == state {
                return known;
            }
            known = self.before[known as usize];
        }
        let number = self.states.len() as StateId;
        self.held += S::bytes(&state);
        self.states.push(state);
        self.before.push(last);
        self.by_hash.insert(hash, number);
        number
    }
}

impl<S: SequentialSpecification> Object for States<'_, S> {
    fn initial(&mut self) -> StateId {
        self.intern(self.specification.initial())
    }

    fn step(&mut self, from: StateId, kind: Kind) -> Option<StateId> {
        let to = self.specification.step(self.get(from), self.kind(kind))?;
        Some(self.intern(to))
    }

    fn allows(&self, state: StateId, observer: Kind) -> bool {
        self.specification.allows(self.get(state), self.kind(observer))
    }

    fn is_observer(&self, kind: Kind) -> bool {
        S::is_observer(self.kind(kind))
    }

    fn hides(&self, later: Kind, earlier: Kind) -> bool {
        S::hides(self.kind(later), self.kind(earlier))
    }

    fn is_useful(&self, to: StateId, waiting: Kind, completes: bool) -> bool {
        self.specification.is_useful(self.get(to), self.kind(waiting), completes)
    }

    fn observable_until(&self, kind: Kind) -> u32 {
        self.specification.observable_until(self.kind(kind))
    }

    fn forget(&mut self, state: StateId, event: u32) -> StateId {
        self.intern(self.specification.forget(self.get(state), event))
    }

    fn keep_only(&mut self, states: &mut dyn Iterator<Item = &mut StateId>) {
        let old = std::mem::take(&mut self.states);
        self.by_hash.clear();
        self.before.clear();
        self.held = 0;
        for id in states {
            *id = self.intern(old[*id as usize].clone());
        }
    }

    fn bytes(&self) -> u64 {
        (self.held + 32 * self.states.len()) as u64
    }
}
