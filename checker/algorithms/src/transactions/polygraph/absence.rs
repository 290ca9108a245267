//! Explanations of a read that found a key absent although another transaction wrote it: the read
//! came first, or a delete came between them.

use checker_base::history::NEVER;

use super::Isolation;
use super::accesses::{Accesses, Read};
use crate::transactions::versions::NONE;

/// How many deletes are considered on each side of the write.
const NEIGHBOURS_MAX: usize = 512;

/// How many of them are tried. So a search with deletes can find an order, but refutes none.
const DELETES_MAX: usize = 128;

/// One explanation.
#[derive(Clone, Copy)]
pub(super) struct Absence {
    /// The read, with the writer whose value it did not see.
    pub(super) missed: Read,
    /// The transaction that deleted the key in between; [`NONE`] if the read came first.
    pub(super) deleter: u32,
}

impl Absence {
    /// Lists the explanations that real time allows, the likeliest first.
    pub(super) fn candidates(accesses: &Accesses, missed: Read) -> impl Iterator<Item = Self> {
        let Read { reader, key, writer } = missed;
        let all = accesses.deleters(key);
        let first = all.partition_point(|it| *it < writer).saturating_sub(NEIGHBOURS_MAX);
        let is_over = |it: u32| {
            let versions = accesses.writes(it).iter().map(|write| accesses.version(write.key, it));
            let readers = versions.filter_map(|version| accesses.readers(version).first());
            [&it].into_iter().chain(readers).any(|witness| accesses.is_before(*witness, writer))
        };
        let fits = |it: &u32| *it != reader && !accesses.is_before(reader, *it) && !is_over(*it);
        let near = all[first..].iter().copied().take(2 * NEIGHBOURS_MAX);
        let mut deleters: Vec<_> = near.filter(fits).collect();
        deleters.sort_by_key(|it| (accesses.interval(*it).completed == NEVER, it.abs_diff(writer)));
        deleters.truncate(DELETES_MAX);
        [NONE].into_iter().chain(deleters).map(move |deleter| Self { missed, deleter })
    }

    /// Lists the pairs of nodes that it orders.
    pub(super) fn edges(self, isolation: Isolation) -> impl Iterator<Item = (u32, u32)> {
        let read = isolation.begin(self.missed.reader);
        let write = isolation.commit(self.missed.writer);
        let edges = match self.deleter {
            NONE => [Some((read, write)), None],
            it => [Some((write, isolation.begin(it))), Some((isolation.commit(it), read))],
        };
        edges.into_iter().flatten()
    }
}
