//! A graph that keeps a topological order while edges are added (Pearce and Kelly 2006). Edges are
//! removed in the reverse order, which leaves the order valid.

use std::collections::VecDeque;

use super::{Budget, LimitReached};
use crate::transactions::versions::NONE;

/// Why one node comes before another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Cause {
    /// A transaction reads before it commits, or time passes.
    Time,
    /// The second transaction read this key as the first one wrote it.
    Read(u32),
    /// An order of two writers, as a literal.
    Ordered(u32),
}

/// An edge of the graph.
#[derive(Clone, Copy, Debug)]
pub(super) struct Edge {
    pub(super) from: u32,
    pub(super) to: u32,
    pub(super) cause: Cause,
    /// The previous edges with the same start, and with the same end.
    previous: [u32; 2],
}

/// The memory of an edge, in bytes.
pub(super) const EDGE_BYTES: u64 = size_of::<Edge>() as u64;

/// The directions in which edges are followed.
const FORWARD: usize = 0;
const BACKWARD: usize = 1;

/// A cycle with more edges is replaced by the one with the fewest assumptions.
const LONG_PATH: usize = 16;

pub(super) struct Topology {
    edges: Vec<Edge>,
    /// The last edge that starts at each node, and the last that ends there.
    last: [Vec<u32>; 2],
    /// The position of each node in the order.
    position: Vec<u32>,
    /// The edge by which the current search reached each node, or [`NONE`].
    reached_by: Vec<u32>,
    steps: u64,
    budget: Budget,
}

impl Topology {
    /// Creates a graph without edges. `order` lists all nodes.
    pub(super) fn new(order: &[u32], budget: Budget) -> Self {
        let mut position = vec![0; order.len()];
        order.iter().enumerate().for_each(|(at, node)| position[*node as usize] = at as u32);
        let none = vec![NONE; order.len()];
        let last = [none.clone(), none.clone()];
        Self { edges: vec![], last, position, reached_by: none, steps: 0, budget }
    }

    /// Returns the position of a node in the current order.
    pub(super) fn position(&self, node: u32) -> u32 {
        self.position[node as usize]
    }

    /// Returns all nodes in the current order.
    pub(super) fn order(&self) -> Vec<u32> {
        let mut order = vec![0; self.position.len()];
        let nodes = self.position.iter().enumerate();
        nodes.for_each(|(node, position)| order[*position as usize] = node as u32);
        order
    }

    /// Returns the number of edges.
    pub(super) fn len(&self) -> usize {
        self.edges.len()
    }

    /// Counts steps.
    pub(super) fn take_steps(&mut self, count: usize) -> Result<(), LimitReached> {
        self.steps += count as u64;
        self.budget.spend(count as u64)
    }

    /// Returns the number of steps so far.
    pub(super) fn steps(&self) -> u64 {
        self.steps
    }

    /// Adds an edge. If it would close a cycle, it is not added, and the cycle is returned.
    pub(super) fn insert(
        &mut self,
        from: u32,
        to: u32,
        cause: Cause,
    ) -> Result<Option<Vec<Edge>>, LimitReached> {
        self.take_steps(1)?;
        let previous = [self.last[FORWARD][from as usize], self.last[BACKWARD][to as usize]];
        let edge = Edge { from, to, cause, previous };
        if self.position(from) >= self.position(to)
            && let Some(mut cycle) = self.make_room(from, to)?
        {
            cycle.push(edge);
            return Ok(Some(cycle));
        }
        self.last[FORWARD][from as usize] = self.edges.len() as u32;
        self.last[BACKWARD][to as usize] = self.edges.len() as u32;
        self.edges.push(edge);
        Ok(None)
    }

    /// Removes the newest edges.
    pub(super) fn truncate(&mut self, len: usize) {
        for edge in self.edges.drain(len..).rev() {
            self.last[FORWARD][edge.from as usize] = edge.previous[FORWARD];
            self.last[BACKWARD][edge.to as usize] = edge.previous[BACKWARD];
        }
    }

    /// Moves `from` before `to`, with all nodes between them that must move too. Returns the path
    /// from `to` to `from` if there is one.
    fn make_room(&mut self, from: u32, to: u32) -> Result<Option<Vec<Edge>>, LimitReached> {
        let low = self.position(to);
        let high = self.position(from);
        let mut after = self.reachable(to, FORWARD, |position| position <= high)?;
        if from == to || self.reached_by[from as usize] != NONE {
            let path = self.path(to, from);
            self.clear_marks(&after);
            return Ok(Some(if path.len() > LONG_PATH {
                self.surest_path(to, from)?
            } else {
                path
            }));
        }
        self.clear_marks(&after);
        let mut before = self.reachable(from, BACKWARD, |position| position >= low)?;
        self.clear_marks(&before);

        // Both sets share out the positions that they had: first the ancestors of `from`, then the
        // descendants of `to`, each in their old order.
        let position = &self.position;
        before.sort_unstable_by_key(|node| position[*node as usize]);
        after.sort_unstable_by_key(|node| position[*node as usize]);
        before.append(&mut after);
        let mut positions: Vec<_> = before.iter().map(|node| self.position(*node)).collect();
        positions.sort_unstable();
        for (node, position) in before.into_iter().zip(positions) {
            self.position[node as usize] = position;
        }
        Ok(None)
    }

    /// Lists the nodes that lead from or to a node by edges within some positions, nearest first.
    /// Marks them in `reached_by`, which the caller must clear.
    fn reachable(
        &mut self,
        start: u32,
        direction: usize,
        is_within: impl Fn(u32) -> bool,
    ) -> Result<Vec<u32>, LimitReached> {
        let mut found = vec![start];
        let mut pending = VecDeque::from([start]);
        while let Some(node) = pending.pop_front() {
            let mut at = self.last[direction][node as usize];
            while let Some(edge) = self.edges.get(at as usize).copied() {
                self.take_steps(1)?;
                let next = if direction == FORWARD { edge.to } else { edge.from };
                let is_new = next != start && self.reached_by[next as usize] == NONE;
                if is_new && is_within(self.position(next)) {
                    self.reached_by[next as usize] = at;
                    found.push(next);
                    pending.push_back(next);
                }
                at = edge.previous[direction];
            }
        }
        Ok(found)
    }

    /// Finds the path with the fewest assumed edges. The shortest one takes them as shortcuts
    /// through time, and a search would then try each of their combinations in vain.
    fn surest_path(&mut self, from: u32, to: u32) -> Result<Vec<Edge>, LimitReached> {
        let mut found = Vec::new();
        let mut pending = VecDeque::from([(from, NONE)]);
        let mut assumed = VecDeque::new();
        while let Some((node, by)) = pending.pop_front().or_else(|| assumed.pop_front()) {
            if self.reached_by[node as usize] != NONE || self.position(node) > self.position(to) {
                continue;
            }
            self.reached_by[node as usize] = by;
            found.push(node);
            let mut at = self.last[FORWARD][node as usize];
            while let Some(edge) = self.edges.get(at as usize).copied() {
                self.take_steps(1)?;
                match edge.cause {
                    Cause::Ordered(_) => assumed.push_back((edge.to, at)),
                    Cause::Time | Cause::Read(_) => pending.push_back((edge.to, at)),
                }
                at = edge.previous[FORWARD];
            }
        }
        let path = self.path(from, to);
        self.clear_marks(&found);
        Ok(path)
    }

    fn path(&self, from: u32, to: u32) -> Vec<Edge> {
        let mut path = Vec::new();
        let mut node = to;
        while node != from {
            let edge = self.edges[self.reached_by[node as usize] as usize];
            path.push(edge);
            node = edge.from;
        }
        path.reverse();
        path
    }

    fn clear_marks(&mut self, nodes: &[u32]) {
        nodes.iter().for_each(|node| self.reached_by[*node as usize] = NONE);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn order_stays_topological_and_cycles_are_found() {
        let mut seed = 11_u64;
        let mut random = |below: u64| {
            seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            ((seed >> 33) % below) as u32
        };
        for _ in 0..2_000 {
            let nodes = 1 + random(8);
            let order: Vec<_> = (0..nodes).collect();
            let mut topology = Topology::new(&order, Budget::of_steps(u64::MAX));
            for _ in 0..random(24) {
                let from = random(nodes.into());
                let to = random(nodes.into());
                let cycle = topology.insert(from, to, Cause::Time).unwrap();
                assert_eq!(cycle.is_some(), reaches(&topology, to, from));
                for (at, edge) in cycle.iter().flatten().enumerate() {
                    let cycle = cycle.as_ref().unwrap();
                    assert_eq!(edge.to, cycle[(at + 1) % cycle.len()].from);
                }
                if random(4) == 0 {
                    let len = random(topology.len() as u64 + 1) as usize;
                    topology.truncate(len);
                }
                for edge in &topology.edges {
                    assert!(topology.position(edge.from) < topology.position(edge.to));
                }
            }
        }
    }

    fn reaches(topology: &Topology, from: u32, to: u32) -> bool {
        let mut reached = vec![from];
        for at in 0.. {
            let Some(node) = reached.get(at).copied() else { break };
            let next = topology.edges.iter().filter(|edge| edge.from == node).map(|edge| edge.to);
            let new: Vec<_> = next.filter(|next| !reached.contains(next)).collect();
            reached.extend(new);
        }
        reached.contains(&to)
    }
}
