//! Maximum flow by augmenting paths, one unit at a time, with a limit on the work.

/// The end of a list of edges.
const NONE: u32 = u32::MAX;
/// The node at which all paths end.
pub(super) const SINK: u32 = 0;
/// The capacity of an edge without a limit.
pub(super) const UNLIMITED: u32 = u32::MAX / 2;
/// How many edges all searches together may visit for each edge of the network.
const WORK_PER_EDGE: usize = 32;
/// How many they may visit in addition, however small the network is.
const WORK_MIN: usize = 1 << 20;
/// Marks a node from which no path leads to the sink. More flow never changes that.
const DEAD: u32 = u32::MAX;

/// A directed graph with capacities.
pub(super) struct Network {
    nodes: Vec<Node>,
    /// Each edge is followed by its reverse, so `edge ^ 1` is the other one of a pair.
    edges: Vec<Edge>,
    /// The number of the current search.
    searches: u32,
    /// How many edges all searches have visited.
    work: usize,
}

#[derive(Clone, Copy)]
struct Node {
    first_edge: u32,
    /// The last search that reached it, or [`DEAD`].
    search: u32,
    /// The edge by which that search reached it.
    reached_by: u32,
}

struct Edge {
    to: u32,
    /// The next edge from the same node.
    next: u32,
    capacity: u32,
}

impl Network {
    /// Returns a network that has only the sink.
    pub(super) fn new() -> Self {
        let mut network = Self { nodes: Vec::new(), edges: Vec::new(), searches: 0, work: 0 };
        network.node();
        network
    }

    /// Adds a node.
    pub(super) fn node(&mut self) -> u32 {
        self.nodes.push(Node { first_edge: NONE, search: 0, reached_by: NONE });
        self.nodes.len() as u32 - 1
    }

    /// Adds an edge.
    pub(super) fn connect(&mut self, from: u32, to: u32, capacity: u32) {
        for (from, to, capacity) in [(from, to, capacity), (to, from, 0)] {
            let first = &mut self.nodes[from as usize].first_edge;
            self.edges.push(Edge { to, next: *first, capacity });
            *first = self.edges.len() as u32 - 1;
        }
    }

    /// Sends one unit from a node to the sink, if it can. Returns nothing if the work is used up.
    pub(super) fn send(&mut self, source: u32) -> Option<bool> {
        if self.work > WORK_MIN + WORK_PER_EDGE * self.edges.len() {
            return None;
        }
        let reached = self.search(source);
        if self.nodes[SINK as usize].search != self.searches {
            reached.iter().for_each(|node| self.nodes[*node as usize].search = DEAD);
            return Some(false);
        }

        // Walk the path backwards. The reverse edges let a later unit reroute this one.
        let mut node = SINK;
        while node != source {
            let edge = self.nodes[node as usize].reached_by as usize;
            self.edges[edge].capacity -= 1;
            self.edges[edge ^ 1].capacity += 1;
            node = self.edges[edge ^ 1].to;
        }
        Some(true)
    }

    /// Searches breadth first until it reaches the sink, and returns the nodes that it reached.
    fn search(&mut self, source: u32) -> Vec<u32> {
        self.searches += 1;
        let mut reached = Vec::new();
        let mut done = 0;
        self.reach(source, NONE, &mut reached);
        while done < reached.len() && self.nodes[SINK as usize].search != self.searches {
            let mut edge = self.nodes[reached[done] as usize].first_edge;
            while let Some(&Edge { to, next, capacity }) = self.edges.get(edge as usize) {
                if capacity > 0 {
                    self.reach(to, edge, &mut reached);
                }
                self.work += 1;
                edge = next;
            }
            done += 1;
        }
        reached
    }

    /// Adds a node to `reached`, unless it is dead or this search has reached it before.
    fn reach(&mut self, number: u32, edge: u32, reached: &mut Vec<u32>) {
        let node = &mut self.nodes[number as usize];
        if node.search < self.searches {
            node.search = self.searches;
            node.reached_by = edge;
            reached.push(number);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn earlier_flow_makes_room_for_later_flow() {
        let mut network = Network::new();
        let [either, only, left, right] = [(); 4].map(|()| network.node());
        for (from, to) in
            [(either, right), (either, left), (only, left), (left, SINK), (right, SINK)]
        {
            network.connect(from, to, 1);
        }
        assert_eq!(
            [either, only, either].map(|node| network.send(node)),
            [true, true, false].map(Some)
        );
    }
}
