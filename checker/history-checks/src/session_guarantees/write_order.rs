//! Finds sessions that need writes in contradictory orders. Real time does not order writes that
//! overlap, but all sessions must agree on one order of them.

use rustc_hash::FxHashMap;

use super::Guarantee;
use crate::versions::Version;

/// A guarantee that holds only if one version of a register comes before another.
#[derive(Clone, Copy, Debug)]
pub(super) struct Constraint {
    pub(super) guarantee: Guarantee,
    pub(super) key: u32,
    /// The earlier and the later access of the session, by number.
    pub(super) accesses: [u32; 2],
    /// The identities and the versions of their values.
    pub(super) values: [(u32, Version); 2],
}

/// Why one version comes before the next in a cycle.
#[derive(Clone, Copy, Debug)]
pub(super) enum Link {
    Session(Constraint),
    /// The version of the first access had taken effect before that of the second was written.
    RealTime([u32; 2]),
}

/// A version that some constraint names.
struct Node {
    version: Version,
    /// An access that saw or made it.
    access: u32,
    successors: Vec<usize>,
    /// The versions before it, each with its constraint.
    predecessors: Vec<(usize, Constraint)>,
    /// How many of these have no place yet, plus one while real time forbids it one.
    waits_for: usize,
}

/// Returns a cycle of the constraints on one key and of real time, if there is one.
pub(super) fn cycle(constraints: &[Constraint]) -> Option<Vec<Link>> {
    let mut nodes = nodes(constraints);
    let oldest = place_all(&mut nodes)?;

    // Every version without a place has another one before it. So a walk backwards from `oldest`
    // comes to some version twice, and the links between the two visits are a cycle.
    let mut links = Vec::new();
    let mut met = FxHashMap::default();
    let mut node = oldest;
    while !met.contains_key(&node) {
        met.insert(node, links.len());
        let mut predecessors = nodes[node].predecessors.iter();
        let (before, link) = match predecessors.find(|(before, _)| nodes[*before].waits_for > 0) {
            Some((before, constraint)) => (*before, Link::Session(*constraint)),
            None => (oldest, Link::RealTime([nodes[oldest].access, nodes[node].access])),
        };
        links.push(link);
        node = before;
    }
    Some(links.drain(met[&node]..).rev().collect())
}

/// Builds the graph: a node for each version, and an edge for each constraint.
fn nodes(constraints: &[Constraint]) -> Vec<Node> {
    let mut nodes = Vec::new();
    let mut numbers = FxHashMap::default();
    for constraint in constraints {
        let [before, after] = [0, 1].map(|side| {
            let (value, version) = constraint.values[side];
            let access = constraint.accesses[side];
            *numbers.entry(value).or_insert_with(|| {
                let successors = vec![];
                let predecessors = vec![];
                nodes.push(Node { version, access, successors, predecessors, waits_for: 1 });
                nodes.len() - 1
            })
        });
        nodes[before].successors.push(after);
        nodes[after].predecessors.push((before, *constraint));
        nodes[after].waits_for += 1;
    }
    nodes
}

/// Puts the versions in an order (Kahn 1962). If some get no place, returns the one among them that
/// had taken effect first.
fn place_all(nodes: &mut [Node]) -> Option<usize> {
    let mut by_begin: Vec<_> = (0..nodes.len()).collect();
    let mut by_end = by_begin.clone();
    by_begin.sort_by_key(|node| nodes[*node].version.from);
    by_end.sort_by_key(|node| nodes[*node].version.by);
    let mut waiting = by_begin.into_iter().peekable();

    // Take the versions in the order in which they had taken effect. Each must get its place
    // before any version that was written after it.
    by_end.into_iter().find(|oldest| {
        let end = nodes[*oldest].version;
        let mut released = Vec::new();
        while let Some(node) = waiting.next_if(|node| !end.is_older_than(nodes[*node].version)) {
            released.push(node);
        }
        while let Some(node) = released.pop() {
            nodes[node].waits_for -= 1;
            if nodes[node].waits_for == 0 {
                released.extend(&nodes[node].successors);
            }
        }
        nodes[*oldest].waits_for > 0
    })
}
