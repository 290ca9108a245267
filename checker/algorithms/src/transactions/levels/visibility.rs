//! Levels that say which transactions another one must see. It may not read a version that one of
//! them had overwritten.

use super::super::budget::LimitReached;
use super::super::versions::NONE;
use super::conflict::{Attempt, Conflict, Link};
use super::facts::Read;

/// Which transactions another one must see.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Visible {
    /// The transactions from which it read.
    ReadFrom,
    /// The transactions from which it had read up to this read.
    ReadFromBefore,
    /// The transactions from which it read, or whose versions it overwrote.
    ReadFromOrOverwritten,
    /// The transactions whose versions of the same key it overwrote.
    OverwrittenKey,
    /// The transactions from which it read, directly or through others.
    Causes,
    /// The transactions on which it depends by reads and writes, directly or through others.
    Dependencies,
    /// The transactions on which its reads and writes up to this read depend, directly or through
    /// others.
    DependenciesBefore,
}

/// Finds a conflict for every read that missed a write which it had to see.
pub(super) fn conflicts(
    visible: Visible,
    attempt: &mut Attempt<'_>,
) -> Result<Vec<Conflict>, LimitReached> {
    let mut walk = Walk { visible, met: vec![], round: 0, queue: vec![] };
    let mut conflicts = Vec::new();
    let facts = attempt.facts;
    for read in facts.reads.all() {
        let missed = attempt.order.missed(read);
        if missed.is_empty() {
            continue;
        }
        let path = match visible {
            Visible::Causes | Visible::Dependencies | Visible::DependenciesBefore => {
                walk.find(read, attempt.order.at(missed[0]), attempt)?
            }
            _ => direct(visible, read, missed, attempt)?.map(|link| vec![link]),
        };
        if let Some(mut conflict) = path {
            conflict.push(Link::miss(facts, read, conflict[0].from));
            conflicts.push(conflict);
        }
    }
    Ok(conflicts)
}

/// Finds a transaction that the reader must see without others between them.
fn direct(
    visible: Visible,
    read: &Read,
    missed: &[u32],
    attempt: &mut Attempt<'_>,
) -> Result<Option<Link>, LimitReached> {
    let facts = attempt.facts;
    let reader = read.reader;
    if visible == Visible::OverwrittenKey {
        let overwrote = facts.write(reader, read.key).is_some();
        return Ok(overwrote.then(|| Link::overwrite(facts, read.key, missed[0], reader)));
    }

    let is_missed = |node: u32| {
        let at = attempt.order.at(node);
        let is_later = read.source == NONE || at > attempt.order.at(read.source);
        is_later && at < attempt.order.at(reader) && facts.write(node, read.key).is_some()
    };

    // The reader may have read another key from a writer that it missed.
    let in_time = |other: &&Read| visible != Visible::ReadFromBefore || other.at <= read.at;
    let others = facts.reads.row(reader).iter().filter(|other| other.source != NONE);
    if let Some(seen) = others.filter(in_time).find(|other| is_missed(other.source)) {
        return Ok(Some(Link::read(seen)));
    }

    // Or it missed an earlier transaction of its own process.
    let oldest = attempt.order.at(missed[0]);
    let mut before = facts.previous[reader as usize];
    while before != NONE && attempt.order.at(before) >= oldest {
        if is_missed(before) {
            return Ok(Some(Link::process(before, reader)));
        }
        before = facts.previous[before as usize];
        attempt.step()?;
    }

    // Or it overwrote a key of a writer that it missed.
    if visible == Visible::ReadFromOrOverwritten {
        for writer in missed {
            attempt.step()?;
            let mut both = facts.writes.row(reader).iter();
            if let Some(write) = both.find(|write| facts.write(*writer, write.key).is_some()) {
                return Ok(Some(Link::overwrite(facts, write.key, *writer, reader)));
            }
        }
    }
    Ok(None)
}

/// A search from a reader back through all that it must have seen.
struct Walk {
    visible: Visible,
    /// The last round in which each node was met.
    met: Vec<u32>,
    round: u32,
    /// The links that were followed, each with the one after it.
    queue: Vec<(Link, u32)>,
}

impl Walk {
    /// Finds the shortest path to the reader from a transaction whose write it missed. The oldest
    /// of these bounds the search.
    fn find(
        &mut self,
        read: &Read,
        oldest: u32,
        attempt: &mut Attempt<'_>,
    ) -> Result<Option<Vec<Link>>, LimitReached> {
        let facts = attempt.facts;
        let order = attempt.order;
        self.met.resize(facts.len(), 0);
        self.round += 1;
        self.queue.clear();
        let at_most = if self.visible == Visible::DependenciesBefore { read.at } else { NONE };
        self.follow(read.reader, at_most, NONE, attempt)?;
        let mut at = 0;
        while let Some((link, _)) = self.queue.get(at).copied() {
            if order.at(link.from) >= oldest {
                if facts.write(link.from, read.key).is_some() {
                    return Ok(Some(self.path(at as u32)));
                }
                self.follow(link.from, NONE, at as u32, attempt)?;
            }
            at += 1;
        }
        Ok(None)
    }

    /// Adds the links that lead to a node, by what it did up to a step.
    fn follow(
        &mut self,
        node: u32,
        at_most: u32,
        next: u32,
        attempt: &mut Attempt<'_>,
    ) -> Result<(), LimitReached> {
        let facts = attempt.facts;
        let order = attempt.order;
        let reads = facts.reads.row(node).iter();
        let reads = reads.filter(|read| read.source != NONE && read.at <= at_most);
        let overwrites = self.visible != Visible::Causes;
        let writes =
            facts.writes.row(node).iter().filter(|write| overwrites && write.at <= at_most);
        let overwritten = writes.filter_map(|write| {
            let before = order.version_before(write.key, node)?;
            Some(Link::overwrite(facts, write.key, before, node))
        });
        let of_process = match facts.previous[node as usize] {
            NONE => None,
            before => Some(Link::process(before, node)),
        };
        for link in reads.map(Link::read).chain(overwritten).chain(of_process) {
            attempt.step()?;
            let last_round = std::mem::replace(&mut self.met[link.from as usize], self.round);
            if last_round != self.round {
                self.queue.push((link, next));
            }
        }
        Ok(())
    }

    fn path(&self, mut at: u32) -> Vec<Link> {
        let mut path = Vec::new();
        while at != NONE {
            let (link, next) = self.queue[at as usize];
            path.push(link);
            at = next;
        }
        path
    }
}
