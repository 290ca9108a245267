//! Resolves the targets of a fault to nodes and links, at the moment when it is applied.

use faultline_base::random::{Random, stream};

use super::Link;
use crate::workload::{
    Packets, Part, Responses, Role, Standing, Target, is_member, standing, votes,
};

/// The state of the cluster at the moment when a fault is applied.
#[derive(Clone, Copy, Debug, Default)]
pub struct ClusterView<'a> {
    /// All nodes.
    pub nodes: &'a [String],
    /// Their roles, if the system file has any.
    pub roles: &'a [Role],
    /// The nodes that lack the vote of their role.
    pub standings: &'a [(String, Standing)],
    /// The running nodes: neither down nor paused.
    pub running: &'a [String],
    /// The leader, if one was found.
    pub leader: Option<&'a str>,
    /// The leaders that were found in a sharded cluster, which has no `leader`.
    pub shard_leaders: &'a [String],
    /// The keys whose leader is known, each with that node.
    pub key_leaders: &'a [(String, String)],
    /// The candidates for leadership that were found.
    pub candidates: &'a [String],
    /// The names that a sequence has given, each with its node.
    pub names: &'a [(String, String)],
    /// The seed for random choices.
    pub seed: u64,
}

impl ClusterView<'_> {
    /// Returns the voters among some nodes.
    pub(super) fn voters(&self, nodes: &[String]) -> Vec<String> {
        let voters = nodes.iter().filter(|node| votes(self.roles, node));
        voters.filter(|node| standing(self.standings, node).is_none()).cloned().collect()
    }

    /// Returns the first node that is no member and can join, or else the first learner.
    fn spare(&self) -> Result<String, TargetError> {
        for wanted in [Standing::Spare, Standing::Learner] {
            if let Some((node, _)) = self.standings.iter().find(|(_, it)| *it == wanted) {
                return Ok(node.clone());
            }
        }
        Err(TargetError::NoSpare)
    }

    /// Returns the leader, or that of a random shard. The choice does not depend on the number of
    /// leaders, which changes during a failover.
    pub(super) fn one_leader(&self) -> Result<String, TargetError> {
        let of_shard = || {
            let mut nodes = self.nodes.to_vec();
            stream(self.seed, "shard").shuffle(&mut nodes);
            nodes
                .into_iter()
                .find(|it| self.shard_leaders.contains(it) && self.running.contains(it))
        };
        self.leader.map(String::from).or_else(of_shard).ok_or(TargetError::NoLeader)
    }

    /// Returns the running voters that lead nothing, at least one.
    fn followers(&self) -> Result<Vec<String>, TargetError> {
        if self.leader.is_none() && self.shard_leaders.is_empty() {
            return Err(TargetError::NoLeader);
        }
        let mut nodes = self.voters(self.running);
        nodes.retain(|it| Some(it.as_str()) != self.leader && !self.shard_leaders.contains(it));
        if nodes.is_empty() { Err(TargetError::NoNode) } else { Ok(nodes) }
    }

    /// Returns all nodes of a role.
    fn nodes_of(&self, role: &str) -> &[String] {
        self.roles.iter().find(|known| known.name == role).map_or(&[], |role| &role.nodes)
    }
}

/// The reason why a fault cannot be applied now.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TargetError {
    #[error("no leader was found")]
    NoLeader,
    #[error("no node that this fault could be applied to is running")]
    NoNode,
    #[error("there is no candidate")]
    NoCandidate,
    #[error("no majority of the nodes is running")]
    TooFew,
    #[error("fewer than 3 members vote, so there is no minority")]
    NoMinority,
    #[error("no spare node is left")]
    NoSpare,
}

/// The name of the clients' end of a link.
pub const CLIENTS: &str = "clients";

/// Returns the nodes that a target denotes.
pub fn targets(target: &Target, view: &ClusterView<'_>) -> Result<Vec<String>, TargetError> {
    let mut random = stream(view.seed, "target");
    let members = view.running.iter().filter(|node| is_member(view.standings, node));
    let running = &Vec::from_iter(members.cloned());
    let all_voters = view.voters(view.nodes);
    let voters = all_voters.len();
    let minority = voters.saturating_sub(1) / 2;
    let running_voters = view.voters(running);
    let any_of = |nodes: &[String], random: &mut Random| {
        random.pick(nodes).map(|node| vec![node.clone()]).ok_or(TargetError::NoNode)
    };
    match target {
        Target::Leader => Ok(vec![view.one_leader()?]),
        Target::LeaderOf(key) => {
            let led = view.key_leaders.iter().find(|(known, _)| known == key);
            led.map(|(_, node)| vec![node.clone()]).ok_or(TargetError::NoLeader)
        }
        Target::Follower => any_of(&view.followers()?, &mut random),
        Target::Followers => view.followers(),
        Target::Candidate => random
            .pick(view.candidates)
            .map(|node| vec![node.clone()])
            .ok_or(TargetError::NoCandidate),
        Target::Any => any_of(running, &mut random),
        Target::Spare => Ok(vec![view.spare()?]),
        Target::Minority => {
            let some = some_of(&running_voters, minority, &mut random);
            if some.is_empty() { Err(TargetError::NoNode) } else { Ok(some) }
        }
        Target::FirstMinority | Target::LastMinority if minority == 0 => {
            Err(TargetError::NoMinority)
        }
        Target::FirstMinority => Ok(all_voters[..minority].to_vec()),
        Target::LastMinority => Ok(all_voters[voters - minority..].to_vec()),
        Target::Majority => {
            let least = voters / 2 + 1;
            let some = some_of(&running_voters, least, &mut random);
            if some.len() < least { Err(TargetError::TooFew) } else { Ok(some) }
        }
        Target::All if running.is_empty() => Err(TargetError::NoNode),
        Target::All => Ok(running.to_vec()),
        Target::Node(node) => Ok(vec![node.clone()]),
        Target::Nodes(nodes) => Ok(nodes.clone()),
        Target::Variable(name) => {
            let named = view.names.iter().rfind(|(given, _)| given == name);
            named.map(|(_, node)| vec![node.clone()]).ok_or(TargetError::NoNode)
        }
        Target::Clients => Ok(vec![CLIENTS.to_string()]),
        Target::OfRole(part, role) => {
            let nodes = view.nodes_of(role);
            let running: Vec<_> = running.iter().filter(|it| nodes.contains(it)).cloned().collect();
            targets(part.target(), &ClusterView { nodes, roles: &[], running: &running, ..*view })
        }
    }
}

/// Chooses `count` nodes, or all if there are fewer, sorted by name.
fn some_of(nodes: &[String], count: usize, random: &mut Random) -> Vec<String> {
    let mut some = nodes.to_vec();
    random.shuffle(&mut some);
    some.truncate(count);
    some.sort();
    some
}

/// Returns all directed links between ends for which `apart` holds.
fn pairs(nodes: &[String], apart: impl Fn(&String, &String) -> bool) -> Vec<Link> {
    let mut links = Vec::new();
    for from in nodes {
        for to in nodes {
            if from != to && apart(from, to) {
                links.push((from.clone(), to.clone()));
            }
        }
    }
    links
}

/// Returns the links that a packet fault affects.
pub fn packet_links(packets: &Packets, view: &ClusterView<'_>) -> Result<Vec<Link>, TargetError> {
    links_between(&packets.from, &packets.to, view)
}

/// Returns the links from one target to another, at least one. Either may be the clients. No link
/// leads from a node to itself. If one end is a fixed node and the other is random, the random one
/// is a different node.
pub fn links_between(
    from: &Target,
    to: &Target,
    view: &ClusterView<'_>,
) -> Result<Vec<Link>, TargetError> {
    // Resolve the fixed end first, so that the random end can avoid its node.
    let by_chance =
        |target: &Target| matches!(target.without_role(), Target::Any | Target::Follower);
    let (from, to) = if by_chance(from) && !by_chance(to) {
        let to = nodes_at_end(to, &[], view)?;
        (nodes_at_end(from, &to, view)?, to)
    } else {
        let from = nodes_at_end(from, &[], view)?;
        let to = nodes_at_end(to, &from, view)?;
        (from, to)
    };
    let mut ends = view.nodes.to_vec();
    ends.push(CLIENTS.to_string());
    let links = pairs(&ends, |a, b| from.contains(a) && to.contains(b));
    if links.is_empty() { Err(TargetError::NoNode) } else { Ok(links) }
}

/// Returns the links from the servers of a fault to their clients, by default to all other ends.
pub fn links_of_responses(
    fault: &Responses,
    view: &ClusterView<'_>,
) -> Result<Vec<Link>, TargetError> {
    let mut links =
        links_between(&fault.from, fault.to.as_ref().unwrap_or(&Target::Clients), view)?;
    if fault.to.is_none() {
        links.extend(pairs(view.nodes, |from, _| links.iter().any(|link| link.0 == *from)));
    }
    Ok(links)
}

/// Returns the nodes at one end of the links, given those at the other end.
fn nodes_at_end(
    target: &Target,
    other: &[String],
    view: &ClusterView<'_>,
) -> Result<Vec<String>, TargetError> {
    match target {
        Target::All => return Ok(view.nodes.to_vec()),
        Target::OfRole(Part::All, role) => return Ok(view.nodes_of(role).to_vec()),
        _ => {}
    }
    // A minority and a majority at the two ends have no node in common.
    let is_part = matches!(target.without_role(), Target::Minority | Target::Majority);
    let excludes_other = other.len() == 1 || is_part;
    let mut running = view.running.to_vec();
    if excludes_other {
        running.retain(|node| !other.contains(node));
    }
    targets(target, &ClusterView { running: &running, ..*view })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::workload::Layout;

    fn nodes(count: usize) -> Vec<String> {
        (1..=count).map(|number| format!("n{number}")).collect()
    }

    fn moment<'a>(nodes: &'a [String], leader: Option<&'a str>, seed: u64) -> ClusterView<'a> {
        let candidates = &nodes[2..];
        ClusterView { nodes, running: nodes, leader, candidates, seed, ..ClusterView::default() }
    }

    #[test]
    fn sharded_cluster_has_a_random_running_leader_and_followers_that_lead_nothing() {
        let all = nodes(6);
        let view = |seed| ClusterView {
            shard_leaders: &all[..3],
            running: &all[1..],
            ..moment(&all, None, seed)
        };
        let leaders = (0..30).flat_map(|seed| targets(&Target::Leader, &view(seed)).unwrap());
        assert_eq!(Vec::from_iter(BTreeSet::from_iter(leaders)), all[1..3]);
        assert_eq!(targets(&Target::Followers, &view(1)).unwrap(), all[3..]);
    }

    #[test]
    fn targets_resolve_to_the_nodes_that_they_name() {
        let all = nodes(5);
        for seed in 0..50 {
            let moment = moment(&all, Some("n2"), seed);
            assert_eq!(targets(&Target::Leader, &moment), Ok(vec!["n2".to_string()]));
            assert_eq!(targets(&Target::Node("n4".into()), &moment), Ok(vec!["n4".to_string()]));
            assert_eq!(targets(&Target::All, &moment), Ok(all.clone()));
            assert_ne!(targets(&Target::Follower, &moment).unwrap(), ["n2"]);
            assert!(moment.candidates.contains(&targets(&Target::Candidate, &moment).unwrap()[0]));
            let list = Target::Nodes(all[1..3].to_vec());
            assert_eq!(targets(&list, &moment).unwrap(), ["n2", "n3"]);
        }
        let any: BTreeSet<_> = (0..100)
            .map(|seed| targets(&Target::Any, &moment(&all, None, seed)).unwrap())
            .collect();
        assert_eq!(any.len(), 5);
    }

    #[test]
    fn minorities_and_majorities_are_chosen_from_running_nodes() {
        let mut chosen = BTreeSet::new();
        for (count, minority, majority) in [(3, 1, 2), (4, 1, 3), (5, 2, 3), (6, 2, 4)] {
            let all = nodes(count);
            for seed in 0..50 {
                let moment = moment(&all, None, seed);
                let few = targets(&Target::Minority, &moment).unwrap();
                assert_eq!(few.len(), minority);
                assert_eq!(targets(&Target::Majority, &moment).unwrap().len(), majority);
                chosen.insert(few);
            }
            let moment = ClusterView { running: &all[1..majority], ..moment(&all, None, 1) };
            assert_eq!(targets(&Target::Majority, &moment), Err(TargetError::TooFew));
            let few = targets(&Target::Minority, &moment).unwrap();
            assert!(few.iter().all(|node| moment.running.contains(node)), "{few:?}");
        }
        assert!(chosen.len() >= 3 + 4 + 10, "all of them come: {chosen:?}");
    }

    #[test]
    fn each_node_is_needed_without_the_first_minority_or_without_the_last() {
        for count in 3..=9 {
            let all = nodes(count);
            let view = moment(&all, None, 1);
            let first = targets(&Target::FirstMinority, &view).unwrap();
            let last = targets(&Target::LastMinority, &view).unwrap();
            assert_eq!([count - first.len(), count - last.len()], [count / 2 + 1; 2]);
            assert!(first.iter().all(|node| !last.contains(node)), "{first:?} {last:?}");
        }
    }

    #[test]
    fn leaders_and_majorities_are_voters_and_a_role_has_its_own_parts() {
        let Layout { nodes, roles, .. } = Layout::behind_proxies();
        for (target, prefix, count) in [
            ("follower", "db", 1),
            ("followers", "db", 2),
            ("minority", "db", 1),
            ("majority", "db", 2),
            ("all", "", 7),
            ("any of proxy", "proxy", 1),
            ("minority of proxy", "proxy", 1),
            ("majority of proxy", "proxy", 3),
            ("all of proxy", "proxy", 4),
        ] {
            for seed in 0..20 {
                let view = ClusterView { roles: &roles, ..moment(&nodes, Some("db-2"), seed) };
                let found = targets(&Target::parse(target).unwrap(), &view).unwrap();
                assert_eq!(found.len(), count, "{target}");
                assert!(found.iter().all(|node| node.starts_with(prefix)), "{target}: {found:?}");
            }
        }
    }

    #[test]
    fn targets_follow_the_members() {
        let all = nodes(6);
        let standings =
            [("n1", Standing::Leaving), ("n5", Standing::Learner), ("n6", Standing::Spare)]
                .map(|(node, standing)| (node.to_string(), standing));
        let view = ClusterView { standings: &standings, ..moment(&all, Some("n2"), 1) };
        for (target, expected) in [
            ("all", "n2 n3 n4 n5"),
            ("followers", "n3 n4"),
            ("first minority", "n2"),
            ("last minority", "n4"),
            ("any spare", "n6"),
        ] {
            assert_eq!(
                targets(&Target::parse(target).unwrap(), &view).unwrap().join(" "),
                expected
            );
        }
    }

    #[test]
    fn links_of_a_role_include_its_nodes_that_are_down() {
        let Layout { nodes, roles, .. } = Layout::behind_proxies();
        let view = ClusterView { roles: &roles, running: &nodes[2..], ..moment(&nodes, None, 1) };
        let links = |from, to| {
            links_between(&Target::parse(from).unwrap(), &Target::parse(to).unwrap(), &view)
        };
        assert_eq!(links("all of proxy", "all of db").unwrap().len(), 4 * 3);
        assert_eq!(
            links("any of proxy", "proxy-3"),
            Ok(vec![("proxy-4".into(), "proxy-3".into())])
        );
        assert_eq!(links("majority of proxy", "db-1"), Err(TargetError::TooFew));
    }

    #[test]
    fn unresolvable_target_reports_the_reason() {
        let all = nodes(3);
        let leaderless = ClusterView { candidates: &[], ..moment(&all, None, 1) };
        assert_eq!(targets(&Target::Candidate, &leaderless), Err(TargetError::NoCandidate));
        assert_eq!(targets(&Target::Leader, &leaderless), Err(TargetError::NoLeader));
        assert_eq!(targets(&Target::Follower, &leaderless), Err(TargetError::NoLeader));
        let dead = ClusterView { running: &[], ..leaderless };
        assert_eq!(targets(&Target::Any, &dead), Err(TargetError::NoNode));
        assert_eq!(targets(&Target::All, &dead), Err(TargetError::NoNode));
    }

    #[test]
    fn packet_fault_affects_the_links_between_its_targets() {
        let all = nodes(3);
        let moment = moment(&all, Some("n2"), 1);
        let packets = |from, to| Packets { from, to, ..Packets::default() };
        assert_eq!(packet_links(&packets(Target::All, Target::All), &moment).unwrap().len(), 6);
        let from_leader = packet_links(&packets(Target::Leader, Target::All), &moment).unwrap();
        assert!(from_leader.len() == 2 && from_leader.iter().all(|(from, _)| from == "n2"));
        for seed in 0..50 {
            let moment = ClusterView { seed, ..moment };
            for (from, to) in [
                (Target::Any, Target::Any),
                (Target::Any, Target::Node("n1".into())),
                (Target::Follower, Target::Follower),
                (Target::Leader, Target::Follower),
            ] {
                assert_eq!(packet_links(&packets(from, to), &moment).unwrap().len(), 1);
            }
        }
        let client = |from: &str, to: &str| vec![(from.to_string(), to.to_string())];
        let asked = packet_links(&packets(Target::Clients, Target::Leader), &moment);
        assert_eq!(asked, Ok(client("clients", "n2")));
        let responses = packet_links(&packets(Target::Node("n3".into()), Target::Clients), &moment);
        assert_eq!(responses, Ok(client("n3", "clients")));
        assert_eq!(packet_links(&packets(Target::All, Target::Clients), &moment).unwrap().len(), 3);
        let all = nodes(5);
        let moment = self::moment(&all, None, 1);
        let apart = packet_links(&packets(Target::Minority, Target::Majority), &moment).unwrap();
        assert_eq!(apart.len(), 2 * 3, "nobody is on both sides");
        let moment = ClusterView { leader: Some("n2"), ..moment };
        let to_itself = packets(Target::Leader, Target::Leader);
        assert_eq!(packet_links(&to_itself, &moment), Err(TargetError::NoNode));
    }
}
