//! A total order of the transactions, and with it of the versions of each key.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use super::super::rows::Rows;
use super::super::versions::NONE;
use super::facts::{Facts, Read};

/// An order in which all transactions committed.
pub(super) struct CommitOrder {
    /// The position of each node.
    pub(super) position: Vec<u32>,
    /// The writers of each key in order.
    pub(super) versions: Rows<u32>,
}

impl CommitOrder {
    /// Finds an order that respects the facts and further pairs. Among the nodes that may come
    /// next, it takes the one with the least priority. Fails with nodes that form a cycle.
    pub(super) fn find(
        facts: &Facts,
        pairs: &[(u32, u32)],
        priority: &[u32],
    ) -> Result<Self, Vec<u32>> {
        let count = facts.len();
        let more = Rows::of(count, pairs.iter().copied());
        let after = |node: u32| facts.after.row(node).iter().chain(more.row(node)).copied();
        let mut waits_for = vec![0_u32; count];
        (0..count as u32).flat_map(after).for_each(|node| waits_for[node as usize] += 1);

        // Kahn's algorithm: a node is free once all its predecessors have a position.
        let entry = |node: u32| Reverse((priority[node as usize], node));
        let free = (0..count as u32).filter(|node| waits_for[*node as usize] == 0);
        let mut free: BinaryHeap<_> = free.map(entry).collect();
        let mut position = vec![NONE; count];
        let mut placed = 0;
        while let Some(Reverse((_, node))) = free.pop() {
            position[node as usize] = placed;
            placed += 1;
            for next in after(node) {
                waits_for[next as usize] -= 1;
                if waits_for[next as usize] == 0 {
                    free.push(entry(next));
                }
            }
        }
        if placed as usize != count {
            let pairs = (0..count as u32).flat_map(|node| after(node).map(move |to| (node, to)));
            return Err(cycle(&position, pairs));
        }

        let mut versions = facts.writers.clone();
        for key in 0..versions.len() as u32 {
            versions.row_mut(key).sort_unstable_by_key(|node| position[*node as usize]);
        }
        Ok(Self { position, versions })
    }

    pub(super) fn at(&self, node: u32) -> u32 {
        self.position[node as usize]
    }

    /// Returns the writers that overwrote a version which was read.
    pub(super) fn overwriters(&self, read: &Read) -> &[u32] {
        let writers = self.versions.row(read.key);
        if read.source == NONE {
            return writers; // Every writer overwrote the initial version.
        }
        let up_to_source =
            writers.partition_point(|writer| self.at(*writer) <= self.at(read.source));
        &writers[up_to_source..]
    }

    /// Returns the writers that overwrote a version before its reader committed.
    pub(super) fn missed(&self, read: &Read) -> &[u32] {
        let later = self.overwriters(read);
        &later[..later.partition_point(|writer| self.at(*writer) < self.at(read.reader))]
    }

    /// Returns the writer before a node among those of a key.
    pub(super) fn version_before(&self, key: u32, node: u32) -> Option<u32> {
        let writers = self.versions.row(key);
        let before = writers.partition_point(|writer| self.at(*writer) < self.at(node));
        before.checked_sub(1).map(|at| writers[at])
    }
}

/// Finds nodes that precede each other in a cycle among those without a position.
fn cycle(position: &[u32], pairs: impl Iterator<Item = (u32, u32)>) -> Vec<u32> {
    let is_left = |node: u32| position[node as usize] == NONE;
    let mut before = vec![NONE; position.len()];
    for (from, to) in pairs.filter(|(from, to)| is_left(*from) && is_left(*to)) {
        before[to as usize] = from;
    }
    let mut met = vec![false; position.len()];
    // Every remaining node waits for another remaining one, so going back ends in a cycle.
    let mut node = (0..position.len() as u32).find(|node| is_left(*node)).unwrap_or(0);
    while !std::mem::replace(&mut met[node as usize], true) {
        node = before[node as usize];
    }
    let mut cycle = vec![node];
    let mut next = before[node as usize];
    while next != node {
        cycle.push(next);
        next = before[next as usize];
    }
    cycle
}
