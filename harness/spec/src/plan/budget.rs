//! Computes the combined damage of faults, and decides whether the system must tolerate it.
//!
//! A replicated system must stay available while a majority of its nodes run and can reach each
//! other in both directions. Damage beyond that suspends only availability. All other guarantees
//! must still hold.

use std::collections::BTreeSet;

use super::{ClusterView, Link, links_between, links_of_responses, partition, targets};
use crate::workload::fault::Harm;
use crate::workload::{Fault, Layout};

/// The nodes and links that faults affect at one moment.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Damage {
    /// Nodes that do not run: killed, stopped, or starved.
    pub down: BTreeSet<String>,
    /// Cut links between nodes.
    pub cut: BTreeSet<Link>,
    /// Links that a fault affects in any way, including those to and from clients.
    pub impaired: BTreeSet<Link>,
}

impl Damage {
    /// Returns the damage that a fault does while it is active.
    pub fn of(fault: &Fault, view: &ClusterView<'_>) -> Self {
        match fault.harm() {
            Harm::Nothing | Harm::Unknown => Self::default(),
            Harm::NodesDown => {
                let affected = fault.targets().into_iter();
                let down =
                    affected.flat_map(|(_, target)| targets(target, view).unwrap_or_default());
                Self { down: down.collect(), ..Self::default() }
            }
            Harm::LinksImpaired { from, to } => {
                let links = links_between(from, to, view).unwrap_or_default();
                Self { impaired: links.into_iter().collect(), ..Self::default() }
            }
            Harm::ResponsesLost(fault) => {
                let links = links_of_responses(fault, view).unwrap_or_default();
                Self { impaired: links.into_iter().collect(), ..Self::default() }
            }
            Harm::LinksCut(cut) => {
                let links = partition(cut, view).map(|cut| cut.links).unwrap_or_default();
                let is_node = |end: &String| view.nodes.contains(end);
                let between = |(from, to): &&Link| is_node(from) && is_node(to);
                let cut = links.iter().filter(between).cloned().collect();
                Self { cut, impaired: links.into_iter().collect(), ..Self::default() }
            }
        }
    }

    /// Whether a node is down or a link is cut. A slow or lossy link can still serve.
    pub fn breaks(&self) -> bool {
        !self.down.is_empty() || !self.cut.is_empty()
    }

    /// Returns the union of two damages.
    pub fn with(&self, more: &Self) -> Self {
        Self {
            down: self.down.union(&more.down).cloned().collect(),
            cut: self.cut.union(&more.cut).cloned().collect(),
            impaired: self.impaired.union(&more.impaired).cloned().collect(),
        }
    }

    /// Like [`Self::connected`], over the links that no fault touches.
    pub fn untouched(&self, layout: &Layout) -> Vec<String> {
        let cut = self.cut.union(&self.impaired).cloned().collect();
        Self { down: self.down.clone(), cut, ..Self::default() }.connected(layout)
    }

    /// Returns the largest set of running voters that can all reach each other, and the other
    /// running nodes that reach each of them.
    pub fn connected(&self, layout: &Layout) -> Vec<String> {
        let voters = self.whole(&layout.voters());
        let joins = |node: &String| {
            !self.down.contains(node) && !voters.iter().any(|voter| self.separates(node, voter))
        };
        let others: Vec<_> = layout.non_voters().into_iter().filter(joins).collect();
        [voters, others].concat()
    }

    /// Returns the largest set of running nodes that can all reach each other. If there are
    /// several, it is the first in the order of names.
    pub fn whole(&self, nodes: &[String]) -> Vec<String> {
        let running: Vec<_> = nodes.iter().filter(|node| !self.down.contains(*node)).collect();

        // Sets of nodes are bit masks, in which bit `place` stands for `running[place]`.
        let mut all: u128 = 0;
        let mut apart: Vec<u128> = vec![0; running.len()];
        for (place, node) in running.iter().enumerate() {
            all |= 1 << place;
            for (other_place, other) in running.iter().enumerate() {
                if self.separates(node, other) {
                    apart[place] |= 1 << other_place;
                }
            }
        }

        let mut largest = 0;
        find_largest(&apart, 0, all, &mut largest);
        places(largest).map(|place| running[place].clone()).collect()
    }

    /// Whether the system must stay available: a majority of the nodes run and reach each other.
    pub fn is_tolerable(&self, nodes: &[String]) -> bool {
        self.whole(nodes).len() * 2 > nodes.len()
    }

    fn separates(&self, a: &str, b: &str) -> bool {
        self.cut.contains(&(a.into(), b.into())) || self.cut.contains(&(b.into(), a.into()))
    }
}

/// Finds a maximum clique by branch and bound: all nodes of `chosen`, and as many of `open` as can
/// reach each other. `apart[place]` holds the nodes that are separated from the node at `place`.
///
/// Updates `largest` if the clique is larger. Of two with the same size, the smaller mask wins.
fn find_largest(apart: &[u128], chosen: u128, open: u128, largest: &mut u128) {
    let set = chosen | open;
    if set.count_ones() < largest.count_ones() {
        return;
    }
    let conflicts = |place: &usize| (apart[*place] & open).count_ones();
    match places(open).max_by_key(conflicts).filter(|place| conflicts(place) > 0) {
        None if set.count_ones() > largest.count_ones() || set < *largest => *largest = set,
        None => {}
        Some(place) => {
            // Branch on the node with the most conflicts: first with it, then without it.
            let others = open & !(1 << place);
            find_largest(apart, chosen | 1 << place, others & !apart[place], largest);
            find_largest(apart, chosen, others, largest);
        }
    }
}

/// Returns the places in a set.
fn places(set: u128) -> impl Iterator<Item = usize> {
    (0..u128::BITS as usize).filter(move |place| set & (1 << place) != 0)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(count: usize) -> Vec<String> {
        (1..=count).map(|number| format!("n{number}")).collect()
    }

    fn damage(down: &[&str], cut: &[(&str, &str)]) -> Damage {
        Damage {
            down: down.iter().map(ToString::to_string).collect(),
            cut: cut.iter().map(|(from, to)| (from.to_string(), to.to_string())).collect(),
            ..Damage::default()
        }
    }

    #[test]
    fn damage_is_tolerable_while_a_majority_is_connected() {
        for (nodes, broken, whole) in [
            (3, damage(&[], &[]), 3),
            (3, damage(&["n1"], &[]), 2),
            (3, damage(&["n1", "n2"], &[]), 1),
            (5, damage(&["n1"], &[("n2", "n3"), ("n2", "n4"), ("n2", "n5")]), 3),
            // A one-way cut is enough: a node that cannot respond does not count.
            (3, damage(&[], &[("n1", "n2")]), 2),
            (3, damage(&["n3"], &[("n1", "n2")]), 1),
            (1, damage(&["n1"], &[]), 0),
        ] {
            let names = names(nodes);
            assert_eq!(broken.whole(&names).len(), whole, "{broken:?}");
            assert_eq!(broken.is_tolerable(&names), 2 * whole > nodes, "{broken:?}");
        }
    }

    #[test]
    fn node_behind_lossy_links_is_touched() {
        let lossy = [("n1", "n3"), ("n2", "n3")].map(|(from, to)| (from.into(), to.into()));
        let lossy = Damage { impaired: lossy.into(), ..Damage::default() };
        assert_eq!(lossy.untouched(&Layout { nodes: names(3), ..Layout::default() }), ["n1", "n2"]);
        assert_eq!(lossy.whole(&names(3)).len(), 3);
    }

    #[test]
    fn voters_are_connected_even_if_more_other_nodes_are() {
        let layout = Layout::behind_proxies();
        let cut = [("proxy-1", "db-1"), ("proxy-2", "db-1"), ("db-1", "proxy-3")];
        assert_eq!(damage(&[], &cut).connected(&layout), ["db-1", "db-2", "db-3", "proxy-4"]);
    }

    #[test]
    fn majorities_ring_has_no_fully_connected_majority() {
        // Each of the five nodes reaches its two neighbours. So every node sees three, but no three
        // nodes all see each other.
        let ring = [("n1", "n3"), ("n1", "n4"), ("n2", "n4"), ("n2", "n5"), ("n3", "n5")];
        assert!(!damage(&[], &ring).is_tolerable(&names(5)));
    }

    #[test]
    fn large_clusters_are_searched_quickly() {
        let names = names(100);
        assert_eq!(damage(&[], &[]).whole(&names), names);
        let (half, rest) = names.split_at(40);
        let cut = half.iter().flat_map(|a| rest.iter().map(move |b| (a.clone(), b.clone())));
        let halves = Damage { cut: cut.collect(), ..Damage::default() };
        assert_eq!(halves.whole(&names), rest);
    }

    #[test]
    fn process_faults_count_their_targets_as_down() {
        let nodes = names(5);
        let view = ClusterView {
            nodes: &nodes,
            roles: &[],
            standings: &[],
            running: &nodes,
            leader: Some("n2"),
            shard_leaders: &[],
            key_leaders: &[],
            candidates: &[],
            names: &[],
            seed: 1,
        };
        for (fault, down) in [
            (r#"{"kill":{"node":"leader"}}"#, 1),
            (r#"{"terminate":{"node":["n1","n3"]}}"#, 2),
            (r#"{"restart":{"node":"majority","every":"1s"}}"#, 3),
            (r#"{"pause":{"node":"minority"}}"#, 2),
            (r#"{"starve":{"node":"n4","cpu":"5%"}}"#, 1),
            (r#"{"limit":{"node":"follower","open_files":8}}"#, 1),
            (r#"{"upgrade":{"node":"any","to":"next"}}"#, 1),
            (r#"{"wipe":{"node":"all"}}"#, 5),
        ] {
            let fault: Fault = serde_json::from_str(fault).unwrap();
            assert_eq!(Damage::of(&fault, &view).down.len(), down, "{fault:?}");
        }
    }

    #[test]
    fn damage_of_several_faults_is_their_union() {
        let both = damage(&["n1"], &[]).with(&damage(&["n2"], &[("n1", "n2")]));
        assert_eq!(both, damage(&["n1", "n2"], &[("n1", "n2")]));
    }
}
