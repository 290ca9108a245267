//! Restarts processes with another binary.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{FaultSpec, ReturnAddress};
use crate::workload::Target;

/// Terminates processes and restarts them with another binary.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Upgrade {
    /// The nodes to upgrade. `any` prefers a node that does not run that version yet.
    pub node: Target,
    /// The binary to restart with: `next` or `original`.
    pub to: Version,
    /// The address with which the nodes return: `same` (default) or `new`.
    #[serde(default, skip_serializing_if = "ReturnAddress::is_same")]
    pub address: ReturnAddress,
}

/// A binary that the command line names.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Version {
    /// The version in `system.next`, or for the reference node the binary given by `--next-bin`.
    Next,
    /// The binary that the node ran first, for a downgrade.
    Original,
}

impl FaultSpec for Upgrade {
    fn targets(&self) -> Vec<(&'static str, &Target)> {
        vec![("node", &self.node)]
    }

    fn address(&self) -> ReturnAddress {
        self.address
    }
}
