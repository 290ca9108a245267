//! Kills processes and empties their disks.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::FaultKind;
use crate::workload::Target;

/// Kills processes and restarts them with an empty disk.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Wipe {
    /// The nodes to wipe.
    pub node: Target,
}

impl FaultKind for Wipe {
    const EVENTS: (&'static str, &'static str) = ("wipe", "restart");

    fn targets(&self) -> Vec<(&'static str, &Target)> {
        vec![("node", &self.node)]
    }
}
