//! The writes of unknown outcome that need not have taken effect. Equal ones are used in order.

use checker_base::history::NEVER;
use rustc_hash::FxHashMap;

use super::accesses::{Access, Kind};
use super::outlook::{NONE, Outlook};

/// What equal writes share: the value that they expect and the one that they write. [`NONE`] stands
/// for a plain write, and for any value that no operation observes.
type Class = (u32, u32);

/// The unused writes, by index.
#[derive(Default)]
pub(super) struct Spares {
    /// The earliest of each class is the last.
    pools: FxHashMap<Class, Vec<u32>>,
    by_expected: FxHashMap<u32, Vec<Class>>,
}

impl Spares {
    /// Leaves out those that cannot explain anything.
    pub(super) fn new(accesses: &[Access], outlook: &Outlook) -> Self {
        let has_mismatch = accesses.iter().any(|access| matches!(access.kind, Kind::Mismatch(_)));
        let mut spares = Self::default();
        for (at, access) in accesses.iter().enumerate().rev() {
            let is_spare = access.completed == NEVER && outlook.writes[at].due == NEVER;
            if !is_spare {
                continue;
            }
            let class = class(access.kind, outlook);
            let (expected, value) = class;
            if value == NONE && !has_mismatch {
                continue;
            }
            let new_pool = || {
                spares.by_expected.entry(expected).or_default().push(class);
                Vec::new()
            };
            spares.pools.entry(class).or_insert_with(new_pool).push(at as u32);
        }
        spares
    }

    /// Lists the next write of each class that can follow the current value.
    pub(super) fn all(&self, current: u32) -> impl Iterator<Item = u32> {
        let classes = [NONE, current].into_iter().filter_map(|it| self.by_expected.get(&it));
        classes.flatten().filter_map(|class| self.next(*class))
    }

    /// Lists those of them that write a value.
    pub(super) fn writing(&self, current: u32, value: u32) -> impl Iterator<Item = u32> {
        [(NONE, value), (current, value)].into_iter().filter_map(|class| self.next(class))
    }

    /// Returns the pool of a write, whose last element is the next to be used.
    pub(super) fn pool(&mut self, kind: Kind, outlook: &Outlook) -> &mut Vec<u32> {
        self.pools.entry(class(kind, outlook)).or_default()
    }

    fn next(&self, class: Class) -> Option<u32> {
        self.pools.get(&class)?.last().copied()
    }
}

fn class(kind: Kind, outlook: &Outlook) -> Class {
    let written = kind.written().filter(|value| outlook.values[*value as usize].is_observed);
    (kind.expected().unwrap_or(NONE), written.unwrap_or(NONE))
}
