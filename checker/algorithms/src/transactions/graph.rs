//! The dependency graph, stored as arrays, and its strongly connected components (Tarjan 1972,
//! without recursion).

use std::collections::HashMap;

use checker_base::history::{NEVER, ValueId};
use checker_base::proof::Dependency;
use rustc_hash::FxBuildHasher;

use super::anomaly::Order;
use super::micro::Transactions;
use super::versions::NONE;

/// A dependency: `from` must come before `to`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Arc {
    pub(super) from: u32,
    pub(super) to: u32,
    /// The key; nil for an order in time.
    pub(super) key: ValueId,
    /// As in [`checker_base::proof::Edge`].
    pub(super) value: ValueId,
    pub(super) kind: Dependency,
    /// The order in time from which the order of the versions is known.
    pub(super) rests_on: Order,
}

/// A graph with its arcs sorted by their first node.
#[derive(Debug, Default)]
pub(super) struct Graph {
    /// The index in `arcs` of the first arc of each node, and the number of all arcs.
    offsets: Vec<u32>,
    arcs: Vec<Arc>,
}

impl Graph {
    /// Builds the graph from its arcs.
    pub(super) fn of(nodes: usize, arcs: &[Arc]) -> Self {
        let mut offsets = vec![0_u32; nodes + 1];
        for arc in arcs {
            offsets[arc.from as usize + 1] += 1;
        }
        for node in 0..nodes {
            offsets[node + 1] += offsets[node];
        }
        let Some(first) = arcs.first() else { return Self { offsets, arcs: vec![] } };
        let mut sorted = vec![*first; arcs.len()];
        let mut next = offsets.clone();
        for arc in arcs {
            let slot = &mut next[arc.from as usize];
            sorted[*slot as usize] = *arc;
            *slot += 1;
        }
        Self { offsets, arcs: sorted }
    }

    pub(super) fn len(&self) -> usize {
        self.offsets.len() - 1
    }

    pub(super) fn arcs(&self) -> &[Arc] {
        &self.arcs
    }

    /// Returns the indexes of the arcs that begin at a node.
    pub(super) fn range(&self, node: u32) -> std::ops::Range<usize> {
        self.offsets[node as usize] as usize..self.offsets[node as usize + 1] as usize
    }

    pub(super) fn from(&self, node: u32) -> &[Arc] {
        &self.arcs[self.range(node)]
    }
}

/// An element of the list of a node's successors.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Next {
    Node(u32),
    /// This element does not count, and others may follow.
    Skip,
    /// The end of the list.
    End,
}

/// Computes the strongly connected component of each node. A component has a smaller number than
/// all components from which it can be reached. `next(node, n)` returns the `n`th successor.
pub(super) fn components(count: usize, next: impl Fn(u32, usize) -> Next) -> Vec<u32> {
    let mut tarjan = Tarjan {
        component: vec![NONE; count],
        low: vec![NONE; count],
        stack: vec![],
        walk: vec![],
        seen: 0,
        components: 0,
    };
    for root in 0..count as u32 {
        if tarjan.low[root as usize] == NONE {
            tarjan.enter(root);
            tarjan.run(&next);
        }
    }
    tarjan.component
}

struct Tarjan {
    component: Vec<u32>,
    /// The lowest visit number among the nodes on the stack that are known to be reachable.
    low: Vec<u32>,
    stack: Vec<u32>,
    /// The path from the root: each node, its visit number, and its next successor.
    walk: Vec<(u32, u32, usize)>,
    seen: u32,
    components: u32,
}

impl Tarjan {
    fn enter(&mut self, node: u32) {
        self.low[node as usize] = self.seen;
        self.walk.push((node, self.seen, 0));
        self.stack.push(node);
        self.seen += 1;
    }

    fn run(&mut self, next: &impl Fn(u32, usize) -> Next) {
        while let Some((node, _, place)) = self.walk.last_mut() {
            let from = *node;
            let at = *place;
            *place += 1;
            match next(from, at) {
                Next::Node(to) if self.low[to as usize] == NONE => self.enter(to),
                Next::Node(to) if self.component[to as usize] == NONE => self.lower(from, to),
                Next::Node(_) | Next::Skip => {}
                Next::End => self.leave(),
            }
        }
    }

    fn lower(&mut self, node: u32, reached: u32) {
        self.low[node as usize] = self.low[node as usize].min(self.low[reached as usize]);
    }

    fn leave(&mut self) {
        let Some((node, arrival, _)) = self.walk.pop() else { return };
        if self.low[node as usize] == arrival {
            while let Some(member) = self.stack.pop() {
                self.component[member as usize] = self.components;
                if member == node {
                    break;
                }
            }
            self.components += 1;
        }
        if let Some((parent, ..)) = self.walk.last() {
            self.lower(*parent, node);
        }
    }
}

/// Finds an item on a cycle, where each pair orders its first item before its second.
pub(super) fn on_cycle(pairs: impl Iterator<Item = (u32, u32)>) -> Option<u32> {
    let mut numbers: HashMap<u32, u32, FxBuildHasher> = HashMap::default();
    let mut after: Vec<Vec<u32>> = Vec::new();
    let mut items = Vec::new();
    for (first, second) in pairs {
        let mut number = |item: u32| {
            *numbers.entry(item).or_insert_with(|| {
                after.push(vec![]);
                items.push(item);
                after.len() as u32 - 1
            })
        };
        let a = number(first);
        let b = number(second);
        after[a as usize].push(b);
    }
    let next =
        |node: u32, at: usize| after[node as usize].get(at).map_or(Next::End, |to| Next::Node(*to));
    let component = components(after.len(), next);

    // A component with a second member contains a cycle.
    let mut first = vec![NONE; after.len()];
    for (node, component) in component.iter().enumerate() {
        let first = &mut first[*component as usize];
        if *first != NONE {
            return Some(items[node]);
        }
        *first = node as u32;
    }
    None
}

/// Computes the component of every transaction in the graph with an order in time.
pub(super) fn components_in(
    order: Order,
    transactions: &Transactions<'_>,
    graph: &Graph,
    live: &[bool],
) -> Vec<u32> {
    let next_arc = |node: u32, at: usize| match graph.from(node).get(at) {
        Some(arc) if arc.rests_on <= order => Next::Node(arc.to),
        Some(_) => Next::Skip,
        None => Next::End,
    };
    match order {
        Order::Plain => components(graph.len(), next_arc),
        Order::Process => {
            let follower = followers(transactions, live);
            components(graph.len(), |node, at| match (at, follower[node as usize]) {
                (0, NONE) => Next::Skip,
                (0, next) => Next::Node(next),
                _ => next_arc(node, at - 1),
            })
        }
        Order::RealTime => components_in_time(transactions, graph, live),
    }
}

/// Returns the next transaction of the same process that took effect, for each transaction.
pub(super) fn followers(transactions: &Transactions<'_>, live: &[bool]) -> Vec<u32> {
    let mut followers = vec![NONE; live.len()];
    let mut last = HashMap::<u32, usize, FxBuildHasher>::default();
    for place in (0..live.len()).filter(|place| live[*place]) {
        let process = transactions.operation(place as u32).process;
        if let Some(before) = last.insert(process, place) {
            followers[before] = place as u32;
        }
    }
    followers
}

/// Computes the component of every transaction in the graph with real time.
///
/// Real time needs no arc for each pair. The completions form a chain of nodes. A transaction leads
/// to its completion, and the last completion before an invocation leads to that transaction.
fn components_in_time(transactions: &Transactions<'_>, graph: &Graph, live: &[bool]) -> Vec<u32> {
    let operations = transactions.operations();
    let mut completions: Vec<_> = (0..graph.len() as u32)
        .filter(|place| live[*place as usize] && operations[*place as usize].completed != NEVER)
        .collect();
    completions.sort_unstable_by_key(|place| operations[*place as usize].completed);

    // The links of the chain are numbered after the transactions.
    let first_link = graph.len() as u32;
    let links = completions.len() as u32;
    let mut own_link = vec![NONE; graph.len()];
    for (link, place) in completions.iter().enumerate() {
        own_link[*place as usize] = first_link + link as u32;
    }

    // For each link, the transactions that were invoked between it and the next one.
    let mut invoked_after: Vec<Vec<u32>> = vec![vec![]; completions.len()];
    let mut completed = 0;
    for (place, operation) in operations.iter().enumerate() {
        let is_earlier = |place: &u32| operations[*place as usize].completed < operation.invoked;
        while completions.get(completed).is_some_and(is_earlier) {
            completed += 1;
        }
        if completed > 0 && live[place] {
            invoked_after[completed - 1].push(place as u32);
        }
    }

    // The first successor of every node is a link, if it has one.
    let after_transaction = |node: u32, at: usize| match (at, own_link[node as usize]) {
        (0, NONE) => Next::Skip,
        (0, link) => Next::Node(link),
        _ => graph.from(node).get(at - 1).map_or(Next::End, |arc| Next::Node(arc.to)),
    };
    let after_link = |link: u32, at: usize| match at {
        0 if link + 1 < links => Next::Node(first_link + link + 1),
        0 => Next::Skip,
        _ => invoked_after[link as usize].get(at - 1).map_or(Next::End, |to| Next::Node(*to)),
    };
    let next = |node: u32, at: usize| match node.checked_sub(first_link) {
        None => after_transaction(node, at),
        Some(link) => after_link(link, at),
    };
    let mut component = components(graph.len() + completions.len(), next);
    component.truncate(graph.len());
    component
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn components_match_a_naive_search() {
        let mut seed = 7_u64;
        let mut random = |below: u64| {
            seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            (seed >> 33) % below
        };
        for _ in 0..500 {
            let count = 1 + random(9) as usize;
            let arcs: Vec<_> = (0..random(20))
                .map(|_| (random(count as u64) as usize, random(count as u64) as u32))
                .collect();
            let from =
                |node: u32| arcs.iter().filter(move |arc| arc.0 == node as usize).map(|arc| arc.1);
            let found =
                components(count, |node, at| from(node).nth(at).map_or(Next::End, Next::Node));
            let mut reach = vec![vec![false; count]; count];
            (0..count).for_each(|node| reach[node][node] = true);
            for _ in 0..count {
                for (a, b) in &arcs {
                    for row in &mut reach {
                        row[*b as usize] |= row[*a];
                    }
                }
            }
            for a in 0..count {
                for b in 0..count {
                    assert_eq!(found[a] == found[b], reach[a][b] && reach[b][a]);
                    assert!(!reach[a][b] || found[b] <= found[a]);
                }
            }
        }
    }
}
