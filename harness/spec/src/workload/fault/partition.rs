//! Partitions the network: which links are cut, in which direction, and what happens to packets.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use schemars::JsonSchema;
use serde::ser::SerializeMap;
use serde::{Deserialize, Serialize, Serializer};

use super::{Errors, FaultSpec, Harm, Requirement};
use crate::capability::Capability;
use crate::workload::{Target, units};
use crate::yaml::schema_of;

/// A network partition.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "RawPartition")]
pub struct Partition {
    /// `isolate`, `shape` or `grudge`: which nodes are partitioned from which.
    pub cut: Cut,
    /// The direction in which links are cut, if the workload gives one. Default `in` for a grudge,
    /// else `both`.
    direction: Option<Direction>,
    /// What happens to packets on a cut link; default `drop`.
    pub mode: Mode,
    /// Whether to cut the links between the affected nodes and clients too, in the same direction.
    pub clients: bool,
    /// Repeatedly cuts and restores the links while the fault lasts.
    pub flapping: Option<Flapping>,
    /// Whether the partition moves with the leader while the fault lasts.
    pub follow: bool,
}

/// Which nodes are partitioned from which.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Cut {
    /// `isolate`: one node from all others.
    Isolate(Target),
    /// `shape`: all nodes by a pattern.
    Shape(Shape),
    /// `grudge`: each node from the nodes listed for it, as in Jepsen's grudges.
    Grudge(Vec<(Target, Target)>),
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "Partition")]
pub(super) struct RawPartition {
    /// Isolates one node from all others. Set exactly one of `isolate`, `shape` and `grudge`.
    isolate: Option<Target>,
    /// Partitions all nodes by a pattern. With roles, it divides only the voters, and other nodes
    /// reach every group.
    shape: Option<Shape>,
    /// Partitions each node from the nodes listed for it, as in Jepsen's grudges. For example, with
    /// `{ n1: [n2, n3] }`, n1 drops traffic from n2 and n3. Both sides can be targets, such as
    /// `leader` and `followers`.
    grudge: Option<BTreeMap<Target, Target>>,
    /// The direction in which links are cut. Default `in` for a grudge, else `both`. It applies to
    /// packets, whichever end opened the connection. In a ring, `out` blocks those to the half
    /// ahead of each node.
    direction: Option<Direction>,
    /// What happens to packets on a cut link; default `drop`.
    mode: Option<Mode>,
    /// Whether to cut the links between the affected nodes and clients too. Default false. A node
    /// that serves without a vote, such as a proxy, counts as a client, unless the isolated voter
    /// has no other peers.
    clients: Option<bool>,
    /// Repeatedly cuts and restores the links while the fault lasts. They start down. It cannot be
    /// combined with `mode: reject`.
    flapping: Option<Flapping>,
    /// Whether the partition moves with the leader while the fault lasts. It cannot be combined
    /// with `mode: reject`.
    follow: Option<bool>,
}

impl TryFrom<RawPartition> for Partition {
    type Error = &'static str;

    fn try_from(written: RawPartition) -> Result<Self, Self::Error> {
        let RawPartition { isolate, shape, grudge, direction, mode, clients, flapping, follow } =
            written;
        let cut = match (isolate, shape, grudge) {
            (Some(node), None, None) => Cut::Isolate(node),
            (None, Some(shape), None) => Cut::Shape(shape),
            (None, None, Some(grudge)) => Cut::Grudge(grudge.into_iter().collect()),
            _ => return Err("a partition has exactly one of `isolate`, `shape` and `grudge`"),
        };
        let mode = mode.unwrap_or_default();
        let clients = clients.unwrap_or_default();
        let follow = follow.unwrap_or_default();
        Ok(Self { cut, direction, mode, clients, flapping, follow })
    }
}

impl Partition {
    #[cfg(test)]
    pub fn new(cut: Cut, direction: Direction, clients: bool) -> Self {
        let direction = Some(direction);
        Self { cut, direction, mode: Mode::Drop, clients, flapping: None, follow: false }
    }

    /// Returns the direction in which links are cut. By default a grudge cuts incoming links, as in
    /// Jepsen, and any other partition cuts both directions.
    pub fn direction(&self) -> Direction {
        let usual = match self.cut {
            Cut::Grudge(_) => Direction::In,
            Cut::Isolate(_) | Cut::Shape(_) => Direction::Both,
        };
        self.direction.unwrap_or(usual)
    }
}

impl FaultSpec for Partition {
    const MAIN_KEYS: &'static [&'static str] = &["shape", "isolate"];

    const VARIANT: Option<Requirement> =
        Some(Requirement { name: "partition, mode: reject", needs: &[Capability::Refusal] });

    fn is_variant(&self) -> bool {
        self.mode == Mode::Reject
    }

    fn targets(&self) -> Vec<(&'static str, &Target)> {
        match &self.cut {
            Cut::Isolate(node) => vec![("isolate", node)],
            Cut::Grudge(grudge) => {
                let sides = grudge.iter().flat_map(|(affected, others)| [affected, others]);
                sides.map(|target| ("grudge", target)).collect()
            }
            Cut::Shape(_) => Vec::new(),
        }
    }

    fn needs_leader(&self) -> bool {
        self.cut == Cut::Shape(Shape::LeaderWithFollower)
            || self.targets().iter().any(|(_, target)| target.depends_on_leader())
    }

    fn follows_leader(&self) -> bool {
        self.follow
    }

    fn harm(&self) -> Harm<'_> {
        Harm::LinksCut(self)
    }

    fn validate(&self, errors: &mut Errors<'_>) {
        self.validate_cut(errors);

        let can_follow = self.mode != Mode::Reject && self.needs_leader();
        let message = "`follow` needs a target that depends on the leader, and cannot be \
             combined with `reject`";
        errors.require(!self.follow || can_follow, &["follow"], message);

        let Some(flapping) = self.flapping else { return };
        let takes_time = !flapping.up.is_zero() && !flapping.down.is_zero();
        let message = "`flapping` needs both `up` and `down` to be above 0";
        errors.require(takes_time, &["flapping"], message);
        let message = "`flapping` needs the mode `drop` or `hold`";
        errors.require(self.mode != Mode::Reject, &["flapping"], message);
    }
}

impl Partition {
    fn validate_cut(&self, errors: &mut Errors<'_>) {
        let nodes = errors.nodes();
        match &self.cut {
            Cut::Isolate(node) => {
                let message = "`isolate` takes a single node; for several, use `shape` or a \
                               grudge, as in `partition: { grudge: { n1: [n2, n3] } }`";
                errors.require(node.is_one(), &[], message);
                let message = "a partition needs at least 2 nodes, or `clients: true`";
                errors.require(nodes >= 2 || self.clients, &[], message);
            }
            Cut::Shape(shape) => {
                let least = shape.nodes_min();
                let (voters, counted) = errors.voters();
                let message = format!("this shape needs at least {least} {counted}");
                errors.require(voters >= least, &[], message);
            }
            Cut::Grudge(grudge) => {
                let message = "an empty grudge cuts nothing";
                errors.require(!grudge.is_empty(), &["grudge"], message);
                for (affected, others) in grudge {
                    let keys = ["grudge", &affected.to_string()];
                    let is_same_node = affected == others && affected.is_one();
                    let overlaps =
                        affected.named().iter().any(|node| others.named().contains(node));
                    errors.require(
                        !is_same_node && !overlaps,
                        &keys,
                        "a node has no link to itself",
                    );
                    errors.target(&keys, affected);
                    errors.target(&keys, &distinct(others));
                }
            }
        }
    }
}

/// Returns a target without repeated names. A node named twice in a grudge is partitioned once.
fn distinct(target: &Target) -> Target {
    match target {
        Target::Nodes(names) => {
            Target::Nodes(BTreeSet::from_iter(names.clone()).into_iter().collect())
        }
        other => other.clone(),
    }
}

// Written by hand because the three kinds of cut share one mapping. This module avoids serde's
// `untagged` and `flatten`.
impl Serialize for Partition {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let Self { cut, direction, mode, clients, flapping, follow } = self;
        let mut map = serializer.serialize_map(None)?;
        match cut {
            Cut::Isolate(node) => map.serialize_entry("isolate", node)?,
            Cut::Shape(shape) => map.serialize_entry("shape", shape)?,
            Cut::Grudge(grudge) => {
                let grudge: BTreeMap<_, _> = grudge.iter().map(|(a, b)| (a, b)).collect();
                map.serialize_entry("grudge", &grudge)?;
            }
        }
        if let Some(direction) = direction {
            map.serialize_entry("direction", direction)?;
        }
        if *mode != Mode::Drop {
            map.serialize_entry("mode", mode)?;
        }
        if *clients {
            map.serialize_entry("clients", clients)?;
        }
        if let Some(flapping) = flapping {
            map.serialize_entry("flapping", flapping)?;
        }
        if *follow {
            map.serialize_entry("follow", follow)?;
        }
        map.end()
    }
}

/// The direction in which links are cut, as seen from the affected nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Direction {
    /// Both directions.
    Both,
    /// Incoming: from the other nodes to the affected ones.
    In,
    /// Outgoing: from the affected nodes to the others.
    Out,
}

/// What happens to packets on a cut link.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Mode {
    /// Drops the packets.
    #[default]
    Drop,
    /// Drops the packets, and reports a closed port to the sender, by ICMP or a TCP reset.
    Reject,
    /// Holds the packets back, and delivers them in order when the partition ends.
    Hold,
}

/// A pattern that partitions all nodes. The affected nodes are those of the first group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Shape {
    /// A random node | the rest.
    One,
    /// A random minority of any size | the rest.
    Minority,
    /// A random majority of any size | the rest.
    Majority,
    /// A random half of the nodes, rounded down | the rest.
    Halves,
    /// The largest group below a third of the nodes, at random | the rest.
    MinorityThird,
    /// The leader and a random follower | the rest.
    LeaderWithFollower,
    /// A random half | the other half, with one node in between that reaches both.
    Bridge,
    /// Every node reaches a majority, but no two nodes reach the same one.
    MajoritiesRing,
}

impl Shape {
    /// Returns the names of all shapes in workloads.
    pub fn names() -> Vec<String> {
        let schema = schema_of::<Self>();
        let shapes = schema["oneOf"].as_array().into_iter().flatten();
        shapes.filter_map(|shape| shape["const"].as_str()).map(String::from).collect()
    }

    /// Returns the minimum cluster size for which the shape makes sense.
    pub(crate) fn nodes_min(self) -> u32 {
        match self {
            Self::One | Self::Halves => 2,
            Self::Minority | Self::Majority | Self::LeaderWithFollower | Self::Bridge => 3,
            Self::MinorityThird => 4,
            // In a smaller ring, the shape cuts nothing or isolates nodes.
            Self::MajoritiesRing => 5,
        }
    }

    /// Returns the name in words.
    pub fn words(self) -> &'static str {
        match self {
            Self::One => "one",
            Self::Minority => "minority",
            Self::Majority => "majority",
            Self::Halves => "halves",
            Self::MinorityThird => "minority third",
            Self::LeaderWithFollower => "leader with a follower",
            Self::Bridge => "bridge",
            Self::MajoritiesRing => "majorities ring",
        }
    }
}

/// Links that alternate between down and up, starting with down.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Flapping {
    /// How long the links are up in each cycle.
    #[serde(with = "units::DurationText")]
    pub up: Duration,
    /// How long the links are down in each cycle.
    #[serde(with = "units::DurationText")]
    pub down: Duration,
}
