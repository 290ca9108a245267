//! The nodes of a cluster, the roles into which a system file groups them, and which are members.

/// The most nodes of a cluster with roles.
pub const ROLE_NODES_MAX: u32 = 32;
/// The most voters of a cluster with roles. The checker looks for no majority among more.
pub const VOTERS_MAX: u32 = 12;

/// A group of nodes that run the same program.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Role {
    pub name: String,
    pub nodes: Vec<String>,
    /// Whether its nodes count for majorities.
    pub votes: bool,
    /// Whether clients use its nodes.
    pub serves: bool,
}

/// What a node is to the cluster if its role has a vote, and it has none.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Standing {
    /// A member that gets the data.
    Learner,
    /// No member. It can join.
    Spare,
    /// An operator is adding it.
    Joining,
    /// An operator is removing it, or has just done so. It still has its clients.
    Leaving,
    /// No member, and it cannot join again.
    Removed,
}

/// The nodes of a cluster. Without roles, every member votes and serves.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Layout {
    /// All nodes, in the order of the system file.
    pub nodes: Vec<String>,
    pub roles: Vec<Role>,
    /// The nodes that lack the vote of their role.
    pub standings: Vec<(String, Standing)>,
}

impl Layout {
    /// Returns the role of this name.
    pub fn role(&self, name: &str) -> Option<&Role> {
        self.roles.iter().find(|role| role.name == name)
    }

    /// Whether a node counts for majorities.
    pub fn votes(&self, node: &String) -> bool {
        votes(&self.roles, node) && standing(&self.standings, node).is_none()
    }

    /// Returns why a node lacks the vote of its role, if it does.
    pub fn standing(&self, node: &str) -> Option<Standing> {
        standing(&self.standings, node)
    }

    /// Whether a node is a part of the cluster, in any role.
    pub fn is_member(&self, node: &str) -> bool {
        is_member(&self.standings, node)
    }

    /// Returns the nodes that are a part of the cluster.
    pub fn members(&self) -> Vec<String> {
        self.nodes.iter().filter(|node| self.is_member(node)).cloned().collect()
    }

    /// Returns the voters and learners, which a list of members has.
    pub fn listed(&self) -> Vec<String> {
        self.members().into_iter().filter(|node| votes(&self.roles, node)).collect()
    }

    /// Whether clients use a node.
    pub fn serves(&self, node: &String) -> bool {
        self.roles.iter().all(|role| role.serves || !role.nodes.contains(node))
    }

    /// Returns the nodes that count for majorities. They form one group, whatever their roles.
    pub fn voters(&self) -> Vec<String> {
        self.nodes.iter().filter(|node| self.votes(node)).cloned().collect()
    }

    /// Returns the members that do not count for majorities.
    pub fn non_voters(&self) -> Vec<String> {
        self.members().into_iter().filter(|node| !self.votes(node)).collect()
    }

    /// Returns the members that clients use.
    pub fn serving(&self) -> Vec<String> {
        self.members().into_iter().filter(|node| self.serves(node)).collect()
    }
}

/// Whether a node counts for majorities in a cluster with these roles.
pub(crate) fn votes(roles: &[Role], node: &String) -> bool {
    roles.iter().all(|role| role.votes || !role.nodes.contains(node))
}

pub(crate) fn standing(standings: &[(String, Standing)], node: &str) -> Option<Standing> {
    standings.iter().find(|(name, _)| name == node).map(|(_, standing)| *standing)
}

pub(crate) fn is_member(standings: &[(String, Standing)], node: &str) -> bool {
    matches!(standing(standings, node), None | Some(Standing::Learner))
}

#[cfg(test)]
impl Layout {
    /// Returns the voters `db-1` to `db-3` behind the proxies `proxy-1` to `proxy-4`.
    pub(crate) fn behind_proxies() -> Self {
        let role = |name: &str, count: u32, votes: bool| {
            let nodes = (1..=count).map(|number| format!("{name}-{number}")).collect();
            Role { name: name.into(), nodes, votes, serves: !votes }
        };
        let roles = vec![role("proxy", 4, false), role("db", 3, true)];
        let nodes = roles.iter().flat_map(|role| role.nodes.clone()).collect();
        Self { nodes, roles, standings: Vec::new() }
    }
}
