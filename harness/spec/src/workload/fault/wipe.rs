//! Kills processes and empties their disks.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{FaultSpec, ReturnAddress};
use crate::workload::Target;

/// Kills processes and restarts them with an empty disk.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Wipe {
    /// The nodes to wipe.
    pub node: Target,
    /// The address with which the nodes return: `same` (default) or `new`.
    #[serde(default, skip_serializing_if = "ReturnAddress::is_same")]
    pub address: ReturnAddress,
}

impl FaultSpec for Wipe {
    const MAIN_KEYS: &'static [&'static str] = &["node"];

    fn targets(&self) -> Vec<(&'static str, &Target)> {
        vec![("node", &self.node)]
    }

    fn address(&self) -> ReturnAddress {
        self.address
    }
}
