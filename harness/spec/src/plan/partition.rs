//! Resolves a partition to the links that it cuts, at the moment when it is applied.

use std::collections::{BTreeMap, BTreeSet};

use faultline_base::random::{Random, stream};

use super::Link;
use super::resolve::{CLIENTS, ClusterView, TargetError, targets};
use crate::workload::{Cut, Direction, Mode, Partition, Shape, Target, duration_words, votes};

/// The links to cut, and the parts of their description.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LinkCut {
    pub links: Vec<Link>,
    /// The groups of nodes that are separated.
    between: Between,
    /// Further properties in words, such as `, incoming only, clients too`.
    manner: String,
}

/// The groups of nodes that a partition separates.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Between {
    /// One node is isolated from all others.
    Isolated(String),
    /// The first two groups cannot reach each other. In a bridge, a third group reaches both.
    Groups(&'static str, Vec<Vec<String>>),
    /// A ring in which each node reaches only its nearest neighbours. Every node sees a different
    /// majority.
    Ring(Vec<String>),
    /// Each node and the nodes from which it is partitioned.
    Grudge(BTreeMap<String, Vec<String>>),
}

/// Returns the links that a partition cuts.
pub fn partition(partition: &Partition, view: &ClusterView<'_>) -> Result<LinkCut, TargetError> {
    let between = between(&partition.cut, view)?;
    let mut links = BTreeSet::new();
    let clients = [proxies(view), vec![CLIENTS.to_string()]].concat();
    for (node, others) in between.grudges(view) {
        let cut_clients = clients.iter().filter(|it| partition.clients && **it != node).cloned();
        for other in others.into_iter().chain(cut_clients) {
            if partition.direction() != Direction::Out {
                links.insert((other.clone(), node.clone()));
            }
            if partition.direction() != Direction::In {
                links.insert((node.clone(), other));
            }
        }
    }
    let links = links.into_iter().collect();
    Ok(LinkCut { links, between, manner: manner(partition) })
}

/// Returns the nodes that serve clients without a vote. A partition treats them as clients:
/// partitioned from an isolated voter, they would hide its stale reads.
fn proxies(view: &ClusterView<'_>) -> Vec<String> {
    let roles = view.roles.iter().filter(|role| role.serves && !role.votes);
    roles.flat_map(|role| role.nodes.clone()).collect()
}

/// Returns the nodes from which `isolate` separates a node.
fn peers(node: &String, view: &ClusterView<'_>) -> Vec<String> {
    let mut peers: Vec<_> = view.nodes.iter().filter(|other| *other != node).cloned().collect();
    let proxies = proxies(view);
    // A single voter may have no other links to lose.
    if votes(view.roles, node) && peers.len() > proxies.len() {
        peers.retain(|peer| !proxies.contains(peer));
    }
    peers
}

fn between(cut: &Cut, view: &ClusterView<'_>) -> Result<Between, TargetError> {
    match cut {
        Cut::Isolate(node) => Ok(Between::Isolated(targets(node, view)?.swap_remove(0))),
        Cut::Grudge(grudge) => grudges(grudge, view).map(Between::Grudge),
        Cut::Shape(Shape::LeaderWithFollower) => {
            let leader = view.one_leader()?;
            let mut group = targets(&Target::Follower, view)?;
            group.push(leader);
            let mut rest = view.voters(view.nodes);
            rest.retain(|node| !group.contains(node));
            Ok(Between::Groups(Shape::LeaderWithFollower.words(), vec![sorted(&group), rest]))
        }
        Cut::Shape(shape) => {
            let mut random = stream(view.seed, "partition");
            // Other nodes reach every group, as clients do.
            let mut nodes = view.voters(view.nodes);
            random.shuffle(&mut nodes);
            Ok(by_shape(*shape, nodes, &mut random))
        }
    }
}

/// Resolves both sides of each grudge. A role may resolve to the same node on both sides, but no
/// node is partitioned from itself.
fn grudges(
    grudge: &[(Target, Target)],
    view: &ClusterView<'_>,
) -> Result<BTreeMap<String, Vec<String>>, TargetError> {
    let mut resolved: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for (affected, others) in grudge {
        let others = targets(others, view)?;
        for node in targets(affected, view)? {
            let apart = others.iter().filter(|other| **other != node).cloned();
            resolved.entry(node.clone()).or_default().extend(apart);
        }
    }
    if resolved.values().all(Vec::is_empty) { Err(TargetError::NoNode) } else { Ok(resolved) }
}

/// Applies a shape to the nodes, in the given order.
fn by_shape(shape: Shape, mut nodes: Vec<String>, random: &mut Random) -> Between {
    let all = nodes.len();
    // The size of the largest minority. Validation ensures that the shape fits the number of nodes.
    let minority_max = (all - 1) / 2;
    let mut any_up_to = |most: usize| 1 + random.below(most.max(1) as u64) as usize;
    let size = match shape {
        Shape::MajoritiesRing => return Between::Ring(nodes),
        Shape::One | Shape::LeaderWithFollower => 1,
        Shape::Minority => any_up_to(minority_max),
        Shape::Majority => all - any_up_to(minority_max),
        Shape::Halves => all / 2,
        Shape::MinorityThird => (all - 1) / 3,
        Shape::Bridge => (all - 1) / 2,
    };
    let mut rest = nodes.split_off(size);
    let bridge = if shape == Shape::Bridge { rest.pop() } else { None };
    let mut groups = vec![sorted(&nodes), sorted(&rest)];
    // The bridge is the last group, and is partitioned from no node.
    if let Some(bridge) = bridge {
        groups.push(vec![bridge]);
    }
    Between::Groups(shape.words(), groups)
}

impl Between {
    /// Returns the affected nodes, each with the nodes from which it is partitioned.
    fn grudges(&self, view: &ClusterView<'_>) -> Vec<(String, Vec<String>)> {
        match self {
            Self::Isolated(node) => vec![(node.clone(), peers(node, view))],
            Self::Groups(_, groups) => {
                groups[0].iter().map(|node| (node.clone(), groups[1].clone())).collect()
            }
            Self::Ring(ring) => {
                (0..ring.len()).map(|place| (ring[place].clone(), ahead(ring, place))).collect()
            }
            Self::Grudge(grudge) => {
                grudge.iter().map(|(node, others)| (node.clone(), others.clone())).collect()
            }
        }
    }
}

/// Returns the nodes ahead in the ring, up to half of it, that a node cannot reach. The links to
/// nodes behind it are found from their side.
fn ahead(ring: &[String], place: usize) -> Vec<String> {
    let nodes = ring.len();
    // The number of neighbours on each side that a node must reach to see a majority, itself
    // included.
    let reach = (nodes / 2).div_ceil(2);
    (reach + 1..=nodes / 2).map(|step| ring[(place + step) % nodes].clone()).collect()
}

fn sorted(nodes: &[String]) -> Vec<String> {
    let mut nodes = nodes.to_vec();
    nodes.sort();
    nodes
}

fn manner(partition: &Partition) -> String {
    let way = match partition.direction() {
        Direction::In if matches!(partition.cut, Cut::Grudge(_)) => "",
        Direction::Both => "",
        Direction::In => ", incoming only",
        Direction::Out => ", outgoing only",
    };
    let mode = match partition.mode {
        Mode::Drop => "",
        Mode::Reject => ", rejected",
        Mode::Hold => ", held",
    };
    let clients = if partition.clients { ", clients too" } else { "" };
    let flapping = partition.flapping.map_or_else(String::new, |flapping| {
        let down = duration_words(flapping.down);
        let up = duration_words(flapping.up);
        format!(", {down} down and {up} up in turn")
    });
    format!("{way}{clients}{mode}{flapping}")
}

impl LinkCut {
    /// Describes the cut in words. `name` returns the display name of a node.
    pub fn describe(&self, name: impl Fn(&str) -> String) -> String {
        let between = match &self.between {
            Between::Isolated(node) => format!("isolate {}", name(node)),
            Between::Groups(shape, groups) => {
                let words = |group: &Vec<String>| {
                    group.iter().map(|node| name(node)).collect::<Vec<_>>().join(" ")
                };
                let groups: Vec<_> = groups.iter().map(words).collect();
                format!("{shape} {}", groups.join(" | "))
            }
            Between::Ring(nodes) => format!("majorities ring {}", nodes.join(" ")),
            Between::Grudge(grudge) => {
                let words = |(node, others): (&String, &Vec<String>)| {
                    format!("{node} against {}", others.join(" "))
                };
                let grudges: Vec<_> = grudge.iter().map(words).collect();
                format!("grudge {}", grudges.join(", "))
            }
        };
        format!("{between}{}", self.manner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn nodes(count: usize) -> Vec<String> {
        (1..=count).map(|number| format!("n{number}")).collect()
    }

    fn sever(cut: Cut, direction: Direction, clients: bool, count: usize, seed: u64) -> LinkCut {
        let nodes = nodes(count);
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
            seed,
        };
        partition(&Partition::new(cut, direction, clients), &view).unwrap()
    }

    fn shape(shape: Shape, count: usize, seed: u64) -> LinkCut {
        sever(Cut::Shape(shape), Direction::Both, false, count, seed)
    }

    fn link(from: &str, to: &str) -> Link {
        (from.to_string(), to.to_string())
    }

    #[test]
    fn isolation_cuts_links_only_in_the_requested_direction() {
        let cut =
            |direction, clients| sever(Cut::Isolate(Target::Leader), direction, clients, 3, 1);
        assert_eq!(cut(Direction::Both, false).links.len(), 4);
        assert_eq!(cut(Direction::Out, false).links, [link("n2", "n1"), link("n2", "n3")]);
        assert_eq!(cut(Direction::In, false).links, [link("n1", "n2"), link("n3", "n2")]);
        assert!(cut(Direction::In, true).links.contains(&link(CLIENTS, "n2")));
        // Only the replies are lost.
        let out = cut(Direction::Out, true);
        assert!(
            out.links.contains(&link("n2", CLIENTS)) && !out.links.contains(&link(CLIENTS, "n2"))
        );
        let words = out.describe(|node| format!("leader {node}"));
        assert_eq!(words, "isolate leader n2, outgoing only, clients too");
    }

    #[test]
    fn every_shape_separates_groups_of_the_expected_sizes() {
        for count in 5..=9 {
            let majority = count / 2 + 1;
            let third = (count - 1) / 3;
            for (named, sizes) in [
                (Shape::One, 1..=1),
                (Shape::Minority, 1..=(count - 1) / 2),
                (Shape::Majority, majority..=count - 1),
                (Shape::Halves, count / 2..=count / 2),
                (Shape::MinorityThird, third..=third),
                (Shape::LeaderWithFollower, 2..=2),
            ] {
                let mut seen = BTreeSet::new();
                for seed in 0..60 {
                    let cut = shape(named, count, seed);
                    let Between::Groups(_, groups) = &cut.between else { panic!("{cut:?}") };
                    let affected = groups[0].len();
                    let rest = groups[1].len();
                    assert!(sizes.contains(&affected) && affected + rest == count, "{cut:?}");
                    assert_eq!(cut.links.len(), 2 * affected * rest);
                    let across = |node| groups[0].contains(node);
                    assert!(cut.links.iter().all(|(from, to)| across(from) != across(to)));
                    seen.insert(affected);
                }
                assert_eq!(seen, sizes.collect(), "{named:?}: every size comes");
            }
            let with_leader = shape(Shape::LeaderWithFollower, count, 1);
            assert!(with_leader.describe(str::to_string).contains("n2"));
        }
    }

    #[test]
    fn one_way_shapes_leave_the_opposite_direction_open() {
        for named in
            [Shape::One, Shape::Minority, Shape::Majority, Shape::Bridge, Shape::MajoritiesRing]
        {
            let cut = |direction| sever(Cut::Shape(named), direction, false, 5, 3).links;
            let both = cut(Direction::Both);
            let inward = cut(Direction::In);
            let outward = cut(Direction::Out);
            let back: BTreeSet<_> = inward.iter().map(|(from, to)| link(to, from)).collect();
            assert_eq!(back, outward.iter().cloned().collect(), "{named:?}");
            assert_eq!(both.len(), inward.len() + outward.len(), "{named:?}");
            let with_clients = sever(Cut::Shape(named), Direction::Out, true, 5, 3).links;
            let lost = |(from, to): &&Link| to == CLIENTS && from != CLIENTS;
            assert!(with_clients.iter().filter(lost).count() > 0, "{named:?}");
        }
    }

    #[test]
    fn only_the_bridge_node_reaches_both_halves() {
        for count in 3..=9 {
            let cut = shape(Shape::Bridge, count, 4);
            let Between::Groups(_, groups) = &cut.between else { panic!("{cut:?}") };
            assert_eq!(groups[2].len(), 1);
            assert!(cut.links.iter().all(|(from, to)| ![from, to].contains(&&groups[2][0])));
            assert_eq!(cut.links.len(), 2 * groups[0].len() * groups[1].len());
            assert!(groups[0].len().abs_diff(groups[1].len()) <= 1);
        }
    }

    #[test]
    fn every_node_of_a_majorities_ring_sees_a_different_majority() {
        for count in 5..=9 {
            let all = nodes(count);
            for seed in 0..20 {
                let cut = shape(Shape::MajoritiesRing, count, seed);
                let sees = |node: &String| -> BTreeSet<String> {
                    let lost = |other: &&String| cut.links.contains(&link(node, other));
                    all.iter().filter(|other| !lost(other)).cloned().collect()
                };
                let views: BTreeSet<_> = all.iter().map(sees).collect();
                assert!(views.iter().all(|view| view.len() > count / 2), "{count}: {views:?}");
                assert_eq!(views.len(), count, "{views:?}");
                assert!(cut.links.iter().all(|(a, b)| cut.links.contains(&link(b, a))));
            }
        }
    }

    #[test]
    fn shapes_divide_the_voters_and_proxies_count_as_clients() {
        let crate::workload::Layout { nodes, roles, .. } =
            &crate::workload::Layout::behind_proxies();
        let leader = Some("db-2");
        let view =
            ClusterView { nodes, roles, running: nodes, leader, seed: 1, ..ClusterView::default() };
        let cut = |cut| partition(&Partition::new(cut, Direction::Both, false), &view).unwrap();
        for shape in [Shape::Halves, Shape::Majority, Shape::LeaderWithFollower] {
            let links = cut(Cut::Shape(shape)).links;
            assert_eq!(links.len(), 4, "{links:?}");
            assert!(links.iter().all(|(from, to)| from.starts_with("db") && to.starts_with("db")));
        }
        assert_eq!(cut(Cut::Isolate(Target::Leader)).links.len(), 2 * 2);
        assert_eq!(cut(Cut::Isolate(Target::Node("proxy-1".into()))).links.len(), 2 * 6);
        let with_clients = Partition::new(Cut::Isolate(Target::Leader), Direction::In, true);
        assert_eq!(partition(&with_clients, &view).unwrap().links.len(), 6 + 1);
    }

    #[test]
    fn grudge_cuts_incoming_links() {
        let written = r#"{"grudge":{"n1":["n2","n3"]}}"#;
        let grudge: Partition = serde_json::from_str(written).unwrap();
        let all = nodes(3);
        let view = ClusterView {
            nodes: &all,
            roles: &[],
            standings: &[],
            running: &all,
            leader: None,
            shard_leaders: &[],
            key_leaders: &[],
            candidates: &[],
            names: &[],
            seed: 1,
        };
        let cut = partition(&grudge, &view).unwrap();
        assert_eq!(cut.links, [link("n2", "n1"), link("n3", "n1")]);
        assert_eq!(cut.describe(str::to_string), "grudge n1 against n2 n3");
        let without = Partition::new(Cut::Shape(Shape::LeaderWithFollower), Direction::Both, false);
        assert_eq!(partition(&without, &view), Err(TargetError::NoLeader));
    }
}
