//! Changes the members, as an operator does. To the system that is normal operation.

use schemars::JsonSchema;
use serde::ser::SerializeMap;
use serde::{Deserialize, Serialize, Serializer};

use super::{Errors, FaultSpec, Harm};
use crate::workload::Target;

/// A membership change. All but `add` and `remove` are reverted when the fault ends.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(try_from = "RawMembers")]
pub enum Members {
    /// Makes a non-voter a voter permanently.
    Add(Target),
    /// Demotes a voter to a learner, and promotes it again when the fault ends.
    Demote(Target),
    /// Promotes a non-voter, which first joins as a learner if necessary. It becomes a learner
    /// again when the fault ends.
    Promote(Target),
    /// Replaces a voter by a non-voter, and reverts this when the fault ends.
    Replace {
        /// `replace`: the voter before and after the fault.
        node: Target,
        /// `by`: the voter during the fault.
        by: Target,
    },
    /// Removes a voter permanently; nothing is reverted when the fault ends.
    Remove(Target),
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "Members")]
struct RawMembers {
    /// Makes a spare node or a learner a voter permanently. A spare of a system file starts when it
    /// is added. In every change, `for` counts from its end.
    add: Option<Target>,
    /// Demotes a voter to a learner, and promotes it again when the fault ends. A system that
    /// cannot demote a node removes it instead, and later adds it with an empty disk.
    demote: Option<Target>,
    /// Promotes a non-voter, which becomes a learner again when the fault ends.
    promote: Option<Target>,
    /// Replaces this voter by the node in `by` while the fault lasts. The reference node swaps the
    /// two in one joint change.
    replace: Option<Target>,
    /// The voter in place of the one in `replace`.
    by: Option<Target>,
    /// Removes a member permanently. It keeps running, and keeps its clients while the fault lasts.
    /// The reference node never adds it again.
    remove: Option<Target>,
}

impl TryFrom<RawMembers> for Members {
    type Error = &'static str;

    fn try_from(written: RawMembers) -> Result<Self, Self::Error> {
        let RawMembers { add, demote, promote, replace, by, remove } = written;
        match (add, demote, promote, replace, by, remove) {
            (Some(node), None, None, None, None, None) => Ok(Self::Add(node)),
            (None, Some(node), None, None, None, None) => Ok(Self::Demote(node)),
            (None, None, Some(node), None, None, None) => Ok(Self::Promote(node)),
            (None, None, None, Some(node), Some(by), None) => Ok(Self::Replace { node, by }),
            (None, None, None, None, None, Some(node)) => Ok(Self::Remove(node)),
            _ => {
                Err("expected one of `add`, `remove`, `demote`, `promote`, or `replace` with `by`")
            }
        }
    }
}

impl FaultSpec for Members {
    fn targets(&self) -> Vec<(&'static str, &Target)> {
        match self {
            Self::Add(node) => vec![("add", node)],
            Self::Demote(node) => vec![("demote", node)],
            Self::Promote(node) => vec![("promote", node)],
            Self::Replace { node, by } => vec![("replace", node), ("by", by)],
            Self::Remove(node) => vec![("remove", node)],
        }
    }

    fn harm(&self) -> Harm<'_> {
        Harm::Nothing
    }

    fn validate(&self, errors: &mut Errors<'_>) {
        for (key, target) in self.targets() {
            errors.one_node(key, target);
            errors.only_voters(key, target);
        }
        match self {
            Self::Demote(_) | Self::Remove(_) => {
                let least = errors.nodes() >= 2;
                errors.require(least, &[], "at least one voter must remain");
            }
            Self::Add(new) | Self::Promote(new) | Self::Replace { by: new, .. } => {
                let named = matches!(new, Target::Node(_) | Target::Spare | Target::Variable(_));
                errors.require(named, &[], "name the new voter, such as n4 or `any spare`");
            }
        }
    }
}

// Written by hand, as for a partition, because the workload has a single mapping.
impl Serialize for Members {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let targets = self.targets();
        let mut map = serializer.serialize_map(Some(targets.len()))?;
        for (key, target) in targets {
            map.serialize_entry(key, target)?;
        }
        map.end()
    }
}
