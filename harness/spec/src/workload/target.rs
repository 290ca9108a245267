//! The targets of faults. They serialise as written in the workload.

use std::fmt;

use schemars::json_schema;
use serde::de::{self, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::Layout;
use crate::yaml::{schema, suggest};

/// The most nodes of a cluster.
pub const NODES_MAX: u32 = 9;

/// The words for roles. A node cannot have such a name.
const ROLES: [&str; 9] = [
    "leader",
    "follower",
    "followers",
    "candidate",
    "any",
    "minority",
    "majority",
    "all",
    "clients",
];

/// The nodes that a fault affects, resolved when the fault is injected.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Target {
    /// The current leader.
    Leader,
    /// The current leader of a key, such as `leader of k0`.
    LeaderOf(String),
    /// One running voter that is not the leader, chosen at random.
    Follower,
    /// All running voters except the leader.
    Followers,
    /// One of the current candidates, chosen at random.
    Candidate,
    /// One running member, chosen at random.
    Any,
    /// A node that can become a voter: one that is no member, or else a learner.
    Spare,
    /// A random set of running voters, as large as a minority of the voters can be.
    Minority,
    /// The first voters, as many as a minority can be.
    FirstMinority,
    /// The last voters, as many as a minority can be.
    LastMinority,
    /// A random set of running voters, as small as a majority of the voters can be.
    Majority,
    /// All running members; at one end of links, all nodes.
    #[default]
    All,
    /// The node of this name, such as `n1`.
    Node(String),
    /// The nodes in this list.
    Nodes(Vec<String>),
    /// The clients instead of nodes. Only valid as one end of links.
    Clients,
    /// Nodes of a role of the system file, such as `any of proxy`.
    OfRole(Part, String),
    /// The node that a step of the sequence has named, such as `$victim`.
    Variable(String),
}

/// Which nodes of a role a target means.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Part {
    Any,
    Minority,
    Majority,
    All,
}

impl Part {
    const ALL: [Self; 4] = [Self::Any, Self::Minority, Self::Majority, Self::All];

    /// Returns the target that means the same in a cluster of only the nodes of the role.
    pub(crate) fn target(self) -> &'static Target {
        match self {
            Self::Any => &Target::Any,
            Self::Minority => &Target::Minority,
            Self::Majority => &Target::Majority,
            Self::All => &Target::All,
        }
    }
}

schema!(Target, |_| json_schema!({
    "title": "target",
    "anyOf": [
        {
            "enum": [
                "leader", "follower", "followers", "candidate", "any", "minority", "majority",
                "first minority", "last minority", "any spare", "all", "clients"
            ]
        },
        { "type": "string", "pattern": "^[$]?[A-Za-z0-9][A-Za-z0-9._-]*$" },
        { "type": "string", "pattern": "^(leader|any|minority|majority|all) of [A-Za-z0-9._-]+$" },
        {
            "type": "array",
            "items": { "type": "string", "pattern": "^[A-Za-z0-9][A-Za-z0-9._-]*$" }
        }
    ]
}));

impl Target {
    pub(crate) fn is_all(&self) -> bool {
        *self == Self::All
    }

    /// Whether a text means a role, and no node.
    pub fn is_role(text: &str) -> bool {
        ROLES.contains(&text)
    }

    /// Whether a node or a role of a system file can have this name.
    pub fn is_name(text: &str) -> bool {
        text.starts_with(|c: char| c.is_ascii_alphanumeric())
            && text.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c))
    }

    /// Returns the target without its role: `any` for `any of proxy`.
    pub(crate) fn without_role(&self) -> &Self {
        if let Self::OfRole(part, _) = self { part.target() } else { self }
    }

    /// Whether the target always resolves to a single node.
    pub fn is_one(&self) -> bool {
        match self {
            Self::Leader | Self::Follower | Self::Candidate | Self::Any | Self::Spare => true,
            Self::Node(_) | Self::Variable(_) | Self::LeaderOf(_) => true,
            Self::Followers
            | Self::Minority
            | Self::FirstMinority
            | Self::LastMinority
            | Self::Majority
            | Self::All
            | Self::Nodes(_)
            | Self::Clients => false,
            Self::OfRole(part, _) => *part == Part::Any,
        }
    }

    /// Whether the target changes when the leader changes.
    pub fn depends_on_leader(&self) -> bool {
        matches!(self, Self::Leader | Self::Follower | Self::Followers)
    }

    /// Returns the nodes that the target lists by name.
    pub fn named(&self) -> &[String] {
        match self {
            Self::Node(name) => std::slice::from_ref(name),
            Self::Nodes(names) => names,
            _ => &[],
        }
    }

    /// Returns why a fault cannot affect the target in a cluster of these nodes.
    pub fn problems(&self, layout: &Layout) -> Vec<String> {
        if let Self::OfRole(part, role) = self {
            return problem_with_part(*part, role, layout).into_iter().collect();
        }
        let nodes = &layout.nodes;
        let voters = layout.voters().len();
        let mut found = Vec::new();
        let counted = if voters < nodes.len() { "voters" } else { "nodes" };
        let mut require = |holds: bool, message: &str| {
            if !holds {
                found.push(message.to_string());
            }
        };

        let lacks_follower = *self == Self::Follower && voters < 2;
        require(!lacks_follower, "a cluster of one has no follower");
        let is_minority = matches!(self, Self::Minority | Self::FirstMinority | Self::LastMinority);
        let lacks_minority = is_minority && voters < 3;
        require(!lacks_minority, &format!("a cluster of fewer than 3 {counted} has no minority"));

        let lacks_spare = *self == Self::Spare && layout.standings.is_empty();
        require(!lacks_spare, "there is no spare: set `system.members` to fewer than `nodes`");

        let named = self.named();
        for (place, name) in named.iter().enumerate() {
            require(nodes.contains(name), &unknown_node(name, layout));
            require(!named[..place].contains(name), &format!("{name} is named twice"));
        }
        let message = "`clients` is not a node: use it only in `from` or `to` of `packets`, \
                       `connections` or `responses`";
        require(*self != Self::Clients, message);
        require(*self != Self::Nodes(Vec::new()), "the list of nodes is empty");
        found
    }

    /// Parses a target as workloads write it, such as `leader` or `any of proxy`.
    pub fn parse(text: &str) -> Result<Self, String> {
        if let Some(key) = text.strip_prefix("leader of ").filter(|key| Self::is_name(key)) {
            return Ok(Self::LeaderOf(key.into()));
        }
        if let Some((part, role)) = text.split_once(" of ") {
            let part = Part::ALL.into_iter().find(|known| known.target().to_string() == part);
            if let Some(part) = part
                && Self::is_name(role)
            {
                return Ok(Self::OfRole(part, role.into()));
            }
            return Err(format!(
                "invalid target `{text}`: write `any of ROLE`, `minority of ROLE`, `majority \
                 of ROLE`, `all of ROLE` or `leader of KEY`"
            ));
        }
        if let Some(name) = text.strip_prefix('$').filter(|name| Self::is_name(name)) {
            return Ok(Self::Variable(name.into()));
        }
        match text {
            "leader" => Ok(Self::Leader),
            "follower" => Ok(Self::Follower),
            "followers" => Ok(Self::Followers),
            "candidate" => Ok(Self::Candidate),
            "any" => Ok(Self::Any),
            "any spare" => Ok(Self::Spare),
            "minority" => Ok(Self::Minority),
            "first minority" => Ok(Self::FirstMinority),
            "last minority" => Ok(Self::LastMinority),
            "majority" => Ok(Self::Majority),
            "all" => Ok(Self::All),
            "clients" => Ok(Self::Clients),
            // Validation checks later whether the cluster has this node.
            _ if Self::is_name(text) => Ok(Self::Node(text.to_string())),
            _ => Err(format!("`{text}` is neither a role nor the name of a node")),
        }
    }
}

/// Returns why a cluster does not have this part of a role.
fn problem_with_part(part: Part, name: &str, layout: &Layout) -> Option<String> {
    let known: Vec<_> = layout.roles.iter().map(|role| role.name.as_str()).collect();
    match layout.role(name) {
        None if known.is_empty() => Some(format!("unknown role `{name}`: the system has no roles")),
        None => Some(format!("unknown role `{name}`{}", suggest(name, &known))),
        Some(role) if part == Part::Minority && role.nodes.len() < 3 => {
            Some("a role of fewer than 3 nodes has no minority".into())
        }
        Some(_) => None,
    }
}

/// Says that there is no such node. It may be a misspelt role.
fn unknown_node(name: &str, layout: &Layout) -> String {
    let nodes = &layout.nodes;
    if layout.role(name).is_some() {
        return format!("`{name}` is a role: write `all of {name}` or `any of {name}`");
    }
    let are_numbered = layout.roles.is_empty() && nodes.iter().all(|node| is_node_name(node));
    if are_numbered && is_node_name(name) {
        let first = nodes.first().map_or("", String::as_str);
        let last = nodes.last().map_or("", String::as_str);
        return format!("there is no node {name}: the nodes are {first} to {last}");
    }
    let known: Vec<_> = ROLES.into_iter().chain(nodes.iter().map(String::as_str)).collect();
    format!("unknown target `{name}`{}", suggest(name, &known))
}

/// Whether a text is the name of a node that the harness starts: n1, n2, …
pub fn is_node_name(text: &str) -> bool {
    let number = text.strip_prefix('n').unwrap_or_default();
    !number.is_empty() && number.bytes().all(|byte| byte.is_ascii_digit())
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Leader => "leader",
            Self::Follower => "follower",
            Self::Followers => "followers",
            Self::Candidate => "candidate",
            Self::Any => "any",
            Self::Spare => "any spare",
            Self::Minority => "minority",
            Self::FirstMinority => "first minority",
            Self::LastMinority => "last minority",
            Self::Majority => "majority",
            Self::All => "all",
            Self::Clients => "clients",
            Self::Node(name) => name,
            Self::Nodes(names) => return f.write_str(&names.join(", ")),
            Self::LeaderOf(key) => return write!(f, "leader of {key}"),
            Self::Variable(name) => return write!(f, "${name}"),
            Self::OfRole(part, role) => return write!(f, "{} of {role}", part.target()),
        })
    }
}

impl Serialize for Target {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Nodes(names) => names.serialize(serializer),
            one => serializer.collect_str(one),
        }
    }
}

impl<'de> Deserialize<'de> for Target {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct RawTarget;
        impl<'de> Visitor<'de> for RawTarget {
            type Value = Target;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a target or a list of nodes")
            }

            fn visit_str<E: de::Error>(self, text: &str) -> Result<Target, E> {
                Target::parse(text).map_err(E::custom)
            }

            fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<Target, A::Error> {
                let mut names = Vec::new();
                while let Some(name) = list.next_element::<String>()? {
                    if !Target::is_name(&name) || Target::is_role(&name) {
                        let why =
                            format!("a list may contain only node names, and `{name}` is not one");
                        return Err(de::Error::custom(why));
                    }
                    names.push(name);
                }
                Ok(Target::Nodes(names))
            }
        }
        deserializer.deserialize_any(RawTarget)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_name_may_be_a_misspelt_role() {
        let problem = |name: &str, nodes: &[&str]| {
            let nodes: Vec<_> = nodes.iter().map(ToString::to_string).collect();
            Target::Node(name.into()).problems(&Layout { nodes, ..Layout::default() }).concat()
        };
        assert_eq!(problem("n4", &["n1", "n2"]), "there is no node n4: the nodes are n1 to n2");
        assert!(problem("laeder", &["n1"]).contains("did you mean `leader`?"));
        assert!(problem("db-9", &["db-1", "db-2"]).starts_with("unknown target `db-9`; did you"));
        assert_eq!(problem("db-1", &["db-1"]), "");
    }

    #[test]
    fn part_of_a_role_needs_the_role_and_serialises_as_written() {
        let mut layout = Layout::behind_proxies();
        layout.roles[0].nodes.truncate(2);
        for (written, wanted) in [
            ("all of proxy", ""),
            ("leader of k0", ""),
            ("minority of db", ""),
            ("minority of proxy", "a role of fewer than 3 nodes has no minority"),
            ("any of prxy", "unknown role `prxy`; did you mean `proxy`? Expected one of proxy, db"),
            ("db", "`db` is a role: write `all of db` or `any of db`"),
        ] {
            let target = Target::parse(written).unwrap();
            assert_eq!(target.problems(&layout).concat(), wanted);
            assert_eq!(serde_json::to_value(target).unwrap(), written);
        }
        for wrong in ["follower of db", "leader of ", "all of ", "all of a b"] {
            assert!(Target::parse(wrong).unwrap_err().starts_with("invalid target"), "{wrong}");
        }
    }

    #[test]
    fn target_serialises_as_written() {
        for written in
            ["leader", "follower", "candidate", "any", "minority", "majority", "all", "n3", "$a"]
        {
            let json = format!("\"{written}\"");
            let target: Target = serde_json::from_str(&json).unwrap();
            assert_eq!(serde_json::to_string(&target).unwrap(), json);
        }
        let list: Target = serde_json::from_str(r#"["n1","n2"]"#).unwrap();
        assert_eq!(serde_json::to_string(&list).unwrap(), r#"["n1","n2"]"#);
        assert_eq!(list.to_string(), "n1, n2");
        for wrong in [r#""-n1""#, r#""""#, r#"["leader"]"#, "3"] {
            assert!(serde_json::from_str::<Target>(wrong).is_err(), "{wrong}");
        }
    }
}
