//! Pauses processes.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::FaultSpec;
use crate::capability::Capability;
use crate::workload::Target;

/// Pauses processes (SIGSTOP).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Pause {
    /// The nodes to pause.
    pub node: Target,
    /// The one process to pause on each node: a sidecar, or else the oldest process with this name
    /// in `ps -e`. Default: all processes. If no fault finds a process of this name, the run is
    /// unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub process: Option<String>,
}

impl FaultSpec for Pause {
    const MAIN_KEYS: &'static [&'static str] = &["node"];

    const NEEDS: &'static [Capability] = &[Capability::Stop];

    fn targets(&self) -> Vec<(&'static str, &Target)> {
        vec![("node", &self.node)]
    }
}
