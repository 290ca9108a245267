//! The configurations after an event, without duplicates and dominated ones.

use std::collections::HashSet;

use rustc_hash::FxBuildHasher;

use super::super::super::configuration::{Configuration, Reached, undominated};
use super::super::super::counts::Counts;
use super::window::Window;

/// A shorter list is searched faster than a table.
const LIST_MAX: usize = 24;

/// A set of configurations.
pub(super) struct Frontier<const W: usize> {
    kept: Vec<Reached<W>>,
    /// An index of `kept`. It is built only once there are [`LIST_MAX`] configurations.
    known: HashSet<Configuration<W>, FxBuildHasher>,
}

impl<const W: usize> Frontier<W> {
    pub(super) fn new() -> Self {
        Self { kept: Vec::new(), known: HashSet::default() }
    }

    pub(super) fn len(&self) -> usize {
        self.kept.len()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.kept.is_empty()
    }

    pub(super) fn add(&mut self, reached: Reached<W>) {
        self.insert(&reached);
    }

    /// Returns all configurations in the order in which they were added.
    pub(super) fn all(&self) -> &[Reached<W>] {
        &self.kept
    }

    pub(super) fn clear(&mut self) {
        self.kept.clear();
        self.known.clear();
    }

    /// Adds a configuration. Returns whether it is new.
    pub(super) fn insert(&mut self, reached: &Reached<W>) -> bool {
        if self.kept.len() < LIST_MAX {
            if self.kept.iter().any(|known| known.at == reached.at) {
                return false;
            }
        } else {
            if self.known.is_empty() {
                self.known.extend(self.kept.iter().map(|known| known.at));
            }
            if !self.known.insert(reached.at) {
                return false;
            }
        }
        self.kept.push(*reached);
        true
    }

    /// Removes dominated configurations. Then keeps only the `width` most promising ones, and if
    /// `only_cheapest` is set, only the one with the fewest info operations of those that otherwise
    /// agree. Returns whether it dropped any that was not dominated.
    pub(super) fn prune(
        &mut self,
        window: &Window<'_, W>,
        counts: &Counts,
        width: usize,
        only_cheapest: bool,
        kept: &mut Vec<Reached<W>>,
    ) -> bool {
        kept.clear();
        let all = &mut self.kept;
        if all.len() <= 1 {
            kept.append(all);
            return false;
        }
        let mut dropped = false;
        if only_cheapest && window.has_info() {
            dropped = keep_cheapest(all, counts);
        }
        let dominates = |a: &Configuration<W>, b: &Configuration<W>| window.dominates(a, b, counts);
        undominated(all, |at| window.group(at), dominates, kept);
        if kept.len() > width {
            dropped = true;
            // Prefer those with the fewest open operations left, then the fewest info operations.
            kept.select_nth_unstable_by_key(width, |reached| {
                (std::cmp::Reverse(reached.done()), counts.total(reached.at.info_counts))
            });
            kept.truncate(width);
        }
        dropped
    }
}

/// Keeps only the configuration with the fewest info operations of those that otherwise agree.
/// Returns whether it dropped any.
fn keep_cheapest<const W: usize>(all: &mut Vec<Reached<W>>, counts: &Counts) -> bool {
    let before = all.len();
    let key = |reached: &Reached<W>| (reached.at.state, reached.at.used, reached.at.free);
    all.sort_unstable_by_key(|reached| (key(reached), counts.total(reached.at.info_counts)));
    all.dedup_by_key(|reached| key(reached));
    all.len() < before
}
