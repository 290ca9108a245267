//! Kills processes.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Errors, FaultSpec, ReturnAddress};
use crate::workload::Target;

/// Kills processes (SIGKILL).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Kill {
    /// The nodes to kill.
    pub node: Target,
    /// The one process to kill on each node: a sidecar, or else the oldest process with this name
    /// in `ps -e`. Default: all processes. If no fault finds a process of this name, the run is
    /// unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub process: Option<String>,
    /// The address with which the nodes return: `same` (default) or `new`.
    #[serde(default, skip_serializing_if = "ReturnAddress::is_same")]
    pub address: ReturnAddress,
}

impl FaultSpec for Kill {
    const MAIN_KEYS: &'static [&'static str] = &["node"];

    fn targets(&self) -> Vec<(&'static str, &Target)> {
        vec![("node", &self.node)]
    }

    fn address(&self) -> ReturnAddress {
        self.address
    }

    fn validate(&self, errors: &mut Errors<'_>) {
        let message = "only a whole node can get a new address: remove `process`";
        errors.require(self.address.is_same() || self.process.is_none(), &["address"], message);
    }
}
