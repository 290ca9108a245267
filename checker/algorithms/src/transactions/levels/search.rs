//! Searches for an order of the versions in which a level forbids nothing.
//!
//! It tries one order, and learns from each conflict. A conflict that rests on one pair of writers
//! fixes the order of that pair. One that rests on several pairs is a choice between them, so the
//! search tries each. It is complete, and polynomial for levels whose conflicts rest on one pair:
//! those up to causal consistency (Biswas and Enea 2019).

use super::super::budget::{Budget, LimitReached};
use super::Level;
use super::commit_order::CommitOrder;
use super::conflict::{Attempt, Conflict};
use super::facts::Facts;

/// The most choices that may be open at once.
const DEPTH_MAX: usize = 200;

/// A search on the facts of one history.
pub(super) struct Search<'a> {
    facts: &'a Facts,
    level: Level,
    /// The moment at which each node seems to have committed.
    priority: &'a [u32],
    steps: &'a mut Budget,
    /// The pairs of writers whose order was learned or chosen.
    pairs: Vec<(u32, u32)>,
    /// For each pair, the index of the conflict that fixed it; nothing if it was chosen.
    reasons: Vec<Option<usize>>,
    /// All conflicts so far.
    conflicts: Vec<Conflict>,
    /// The conflicts that refute all orders tried so far.
    used: Vec<usize>,
    /// The nodes that precede each other in a circle where an order was refuted.
    circles: Vec<u32>,
    depth: usize,
}

/// What refutes every order.
#[derive(Debug)]
pub(super) struct Refutation {
    /// Every order has one of these.
    pub(super) conflicts: Vec<Conflict>,
    /// All nodes that take part.
    pub(super) nodes: Vec<u32>,
}

/// Returns what refutes every order of the versions; nothing if one fits.
pub(super) fn refute(
    facts: &Facts,
    level: Level,
    priority: &[u32],
    steps: &mut Budget,
) -> Result<Option<Refutation>, LimitReached> {
    let mut search = Search {
        facts,
        level,
        priority,
        steps,
        pairs: vec![],
        reasons: vec![],
        conflicts: vec![],
        used: vec![],
        circles: vec![],
        depth: 0,
    };
    Ok(if search.find_order()? { None } else { Some(search.refutation()) })
}

impl Search<'_> {
    /// Searches for an order that extends `pairs`. Returns whether there is one.
    fn find_order(&mut self) -> Result<bool, LimitReached> {
        loop {
            let work = self.facts.len() + self.facts.reads.all().len() + self.pairs.len();
            let work = work as u64;
            self.steps.spend(work)?;
            let order = match CommitOrder::find(self.facts, &self.pairs, self.priority) {
                Ok(order) => order,
                Err(circle) => {
                    self.use_circle(&circle);
                    return Ok(false);
                }
            };
            let mut attempt = Attempt { facts: self.facts, order: &order, steps: self.steps };
            let conflicts = self.level.conflicts(&mut attempt)?;
            if conflicts.is_empty() {
                return Ok(true);
            }
            if let Some((conflict, open)) = self.learn(conflicts) {
                return self.choose(conflict, &open);
            }
        }
    }

    /// Fixes the pairs on which single conflicts rest. If there are none, returns the conflict that
    /// rests on the fewest pairs, with these.
    fn learn(&mut self, conflicts: Vec<Conflict>) -> Option<(usize, Vec<(u32, u32)>)> {
        let mut fewest: Option<(usize, Vec<(u32, u32)>)> = None;
        let mut has_learned = false;
        for conflict in conflicts {
            let open = assumptions(self.facts, &conflict);
            let number = self.conflicts.len();
            self.conflicts.push(conflict);
            if let [(before, after)] = open[..] {
                self.fix((after, before), Some(number));
                has_learned = true;
            } else if fewest.as_ref().is_none_or(|(_, fewest)| open.len() < fewest.len()) {
                fewest = Some((number, open));
            }
        }
        // After learning, try a new order first, unless a conflict holds in every order.
        fewest.filter(|(_, open)| open.is_empty() || !has_learned)
    }

    /// Tries to reverse each of the pairs on which a conflict rests.
    fn choose(&mut self, conflict: usize, open: &[(u32, u32)]) -> Result<bool, LimitReached> {
        self.used.push(conflict);
        if self.depth == DEPTH_MAX {
            return Err(LimitReached);
        }
        let first = self.pairs.len();
        self.depth += 1;
        for (before, after) in open {
            let mark = self.pairs.len();
            self.fix((*after, *before), None);
            if self.find_order()? {
                return Ok(true);
            }
            self.forget(mark);
            // The reverse is refuted, so the remaining attempts keep this pair as it was.
            self.fix((*before, *after), None);
        }
        self.forget(first);
        self.depth -= 1;
        Ok(false)
    }

    fn fix(&mut self, pair: (u32, u32), reason: Option<usize>) {
        self.pairs.push(pair);
        self.reasons.push(reason);
    }

    fn forget(&mut self, mark: usize) {
        self.pairs.truncate(mark);
        self.reasons.truncate(mark);
    }

    /// Remembers why the nodes of a circle precede each other.
    fn use_circle(&mut self, circle: &[u32]) {
        let pairs = self.pairs.iter().zip(&self.reasons);
        let is_in = |pair: &(u32, u32)| circle.contains(&pair.0) && circle.contains(&pair.1);
        self.used.extend(pairs.filter(|(pair, _)| is_in(pair)).filter_map(|(_, reason)| *reason));
        self.circles.extend(circle);
    }

    fn refutation(mut self) -> Refutation {
        self.used.sort_unstable();
        self.used.dedup();
        let conflicts: Vec<_> =
            self.used.iter().map(|number| std::mem::take(&mut self.conflicts[*number])).collect();
        let ends = conflicts.iter().flatten().flat_map(|link| [link.from, link.to, link.older]);
        let mut nodes: Vec<_> = ends.chain(self.circles).collect();
        nodes.sort_unstable();
        nodes.dedup();
        nodes.retain(|node| (*node as usize) < self.facts.len());
        Refutation { conflicts, nodes }
    }
}

/// Returns the pairs of writers on whose order a conflict rests.
pub(super) fn assumptions(facts: &Facts, conflict: &Conflict) -> Vec<(u32, u32)> {
    let mut open: Vec<_> = conflict.iter().filter_map(|link| link.assumption(facts)).collect();
    open.sort_unstable();
    open.dedup();
    open
}
