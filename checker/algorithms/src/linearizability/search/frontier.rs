//! Sets of configurations, without duplicates and dominated ones.

use std::collections::{HashMap, HashSet};

use rustc_hash::FxBuildHasher;

use super::super::configuration::{Configuration, Reached, undominated};
use super::super::counts::Counts;
use super::super::slots::Slots;
use super::moves::Moves;
use super::object::StateId;

/// A shorter list is searched faster than a table.
const LIST_MAX: usize = 24;

/// A configuration without its counts of info operations.
type Key<const W: usize> = (StateId, Slots<W>, Slots<W>);

fn key<const W: usize>(at: &Configuration<W>) -> Key<W> {
    (at.state, at.used, at.free)
}

/// No index.
const NONE: u32 = u32::MAX;

/// A set of configurations. None differs from another only by having linearized more info
/// operations.
pub(super) struct Frontier<const W: usize> {
    kept: Vec<Reached<W>>,
    /// The last configuration with each key, and for each configuration the previous one with the
    /// same key.
    known: HashMap<Key<W>, u32, FxBuildHasher>,
    before: Vec<u32>,
    /// Whether to keep only the configuration with the fewest info operations of those that
    /// otherwise agree. That may lose a linearization.
    only_cheapest: bool,
    /// The configurations that are one step from another.
    later: HashSet<Configuration<W>, FxBuildHasher>,
}

impl<const W: usize> Frontier<W> {
    pub(super) fn new(only_cheapest: bool) -> Self {
        Self {
            kept: Vec::new(),
            known: HashMap::default(),
            before: Vec::new(),
            only_cheapest,
            later: HashSet::default(),
        }
    }

    pub(super) fn len(&self) -> usize {
        self.kept.len()
    }

    /// Returns all configurations in the order in which they were added.
    pub(super) fn all(&self) -> &[Reached<W>] {
        &self.kept
    }

    pub(super) fn clear(&mut self) {
        self.kept.clear();
        if !self.before.is_empty() {
            self.known.clear();
            self.before.clear();
        }
    }

    /// Adds a configuration unless there is one as good. Returns whether it was added.
    pub(super) fn insert(&mut self, reached: &Reached<W>, counts: &Counts) -> bool {
        let key = key(&reached.at);
        if self.kept.len() < LIST_MAX {
            for place in 0..self.kept.len() {
                if self::key(&self.kept[place].at) == key && self.is_as_good(place, reached, counts)
                {
                    return false;
                }
            }
        } else {
            // The index is built lazily, so add the configurations that it lacks.
            for place in self.before.len()..self.kept.len() {
                self.index(place);
            }
            let mut place = self.known.get(&key).copied().unwrap_or(NONE);
            while place != NONE {
                if self.is_as_good(place as usize, reached, counts) {
                    return false;
                }
                place = self.before[place as usize];
            }
        }
        self.kept.push(*reached);
        true
    }

    fn index(&mut self, place: usize) {
        let last = self.known.insert(key(&self.kept[place].at), place as u32);
        self.before.push(last.unwrap_or(NONE));
    }

    /// Whether a kept configuration is as good as another with the same key.
    fn is_as_good(&self, place: usize, other: &Reached<W>, counts: &Counts) -> bool {
        let spent = self.kept[place].at.info_counts;
        let others = other.at.info_counts;
        if self.only_cheapest {
            counts.total(spent) <= counts.total(others)
        } else {
            counts.at_most(spent, others)
        }
    }

    /// Moves all configurations to `kept`, without the superfluous ones.
    pub(super) fn prune_into(&mut self, moves: &mut Moves<'_, W>, kept: &mut Vec<Reached<W>>) {
        kept.clear();
        let all = &mut self.kept;
        if all.len() < 2 {
            kept.append(all);
            return;
        }
        let changes = moves.window.changes();
        let counts = &moves.counts;
        let dominates =
            |a: &Configuration<W>, b: &Configuration<W>| dominates(a, b, changes, counts);
        undominated(all, |at| at.state, dominates, kept);
        self.drop_later(moves, kept);
    }

    /// Removes each configuration that is one step from another, because the other can still take
    /// that step.
    fn drop_later(&mut self, moves: &mut Moves<'_, W>, kept: &mut Vec<Reached<W>>) {
        let changes = moves.window.changes();
        let taken = |reached: &Reached<W>| reached.at.used & changes;
        let all = kept.iter().fold(Slots::EMPTY, |all, reached| all | taken(reached));
        let most = kept.iter().map(|reached| taken(reached).count()).max().unwrap_or(0);
        self.later.clear();

        // Collect the successors by open changes. None that is kept has more changes than `most`.
        let steps = moves.linearizations.len();
        for reached in kept.iter().filter(|reached| taken(reached).count() < most) {
            moves.successors(reached, all, |to| {
                self.later.insert(to.at);
            });
        }

        // Collect the successors by info operations, with the corresponding bound.
        let spent = |reached: &Reached<W>, counts: &Counts| counts.total(reached.at.info_counts);
        let most = kept.iter().map(|reached| spent(reached, &moves.counts)).max().unwrap_or(0);
        for reached in &*kept {
            if spent(reached, &moves.counts) < most {
                moves.info_successors(reached, |to| {
                    self.later.insert(to.at);
                });
            }
        }

        moves.linearizations.truncate(steps); // Nobody takes the steps that were only looked at.
        if !self.later.is_empty() {
            kept.retain(|reached| !self.later.contains(&reached.at));
        }
    }
}

/// Whether `a` can do everything that `b` can. Both must be in the same state.
fn dominates<const W: usize>(
    a: &Configuration<W>,
    b: &Configuration<W>,
    changes: Slots<W>,
    counts: &Counts,
) -> bool {
    // `a` must have satisfied every observer that `b` has, still have every change that `b` has,
    // and be obliged to no change that `b` is not.
    let obliged = |c: &Configuration<W>| changes & !c.used & !c.free;
    (b.used & !changes).is_subset(a.used)
        && (a.used & changes).is_subset(b.used)
        && obliged(a).is_subset(obliged(b))
        && counts.at_most(a.info_counts, b.info_counts)
}
