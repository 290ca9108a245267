//! Replaces a broken machine.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{FaultKind, Objections};
use crate::workload::Target;

/// Replaces a broken machine as an operator does: its node is killed and removed from the cluster,
/// and rejoins with an empty disk.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Replace {
    /// The node to replace.
    pub node: Target,
}

impl FaultKind for Replace {
    const EVENTS: (&'static str, &'static str) = ("remove-member", "add-member");

    fn targets(&self) -> Vec<(&'static str, &Target)> {
        vec![("node", &self.node)]
    }

    fn validate(&self, objections: &mut Objections<'_>) {
        objections.one_node("node", &self.node);
        let message = "`replace` needs at least 3 nodes, so that two remain to remove the third";
        objections.require(objections.nodes() >= 3, &[], message);
    }

    fn objection_to_simulation(&self) -> Option<&'static str> {
        Some("this fault needs a system file that defines it")
    }
}
