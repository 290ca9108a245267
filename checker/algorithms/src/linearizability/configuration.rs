//! Configurations, which both searches keep: the states and sets of linearized operations that are
//! consistent with all events so far.

use super::counts::CountsId;
use super::linearizations::LinearizationId;
use super::slots::Slots;

/// A possible state of the object, with the open operations that have been linearized.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Configuration<const W: usize> {
    /// The number of the object's state. For a register, its value.
    pub(super) state: u32,
    /// How many info operations of each class have been linearized.
    pub(super) info_counts: CountsId,
    /// Open operations that have been linearized.
    pub(super) used: Slots<W>,
    /// Open writes that may have taken effect just before another one overwrote them.
    pub(super) free: Slots<W>,
}

/// A configuration and the linearization that leads to it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Reached<const W: usize> {
    pub(super) at: Configuration<W>,
    pub(super) linearization: LinearizationId,
}

impl<const W: usize> Reached<W> {
    /// Returns the configuration before the first event.
    pub(super) fn start(state: u32) -> Self {
        let at = Configuration { state, info_counts: 0, used: Slots::EMPTY, free: Slots::EMPTY };
        Self { at, linearization: LinearizationId::START }
    }

    /// Removes an operation that has completed.
    pub(super) fn without(mut self, slot: Slots<W>) -> Self {
        self.at.used &= !slot;
        self.at.free &= !slot;
        self
    }

    /// Returns how many open operations need not take effect any more.
    pub(super) fn done(&self) -> u32 {
        (self.at.used | self.at.free).count()
    }
}

/// Larger groups of configurations are not compared pair by pair.
const COMPARED_MAX: usize = 2_000;

/// Moves the configurations of each group to `kept`, without those that another one dominates.
pub(super) fn undominated<G: Ord, const W: usize>(
    all: &mut [Reached<W>],
    group: impl Fn(&Configuration<W>) -> G,
    dominates: impl Fn(&Configuration<W>, &Configuration<W>) -> bool,
    kept: &mut Vec<Reached<W>>,
) {
    // Configurations with more linearized operations come first, so that few are replaced later.
    all.sort_unstable_by_key(|reached| (group(&reached.at), std::cmp::Reverse(reached.done())));
    for chunk in all.chunk_by(|a, b| group(&a.at) == group(&b.at)) {
        let first = kept.len();
        if chunk.len() > COMPARED_MAX {
            kept.extend_from_slice(chunk);
            continue;
        }
        for candidate in chunk {
            if kept[first..].iter().any(|other| dominates(&other.at, &candidate.at)) {
                continue;
            }

            // The candidate stays, and replaces the configurations of its group that it dominates.
            let mut place = first;
            while place < kept.len() {
                if dominates(&candidate.at, &kept[place].at) {
                    kept.swap_remove(place);
                } else {
                    place += 1
                }
            }
            kept.push(*candidate);
        }
    }
}
