//! Kills processes.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::FaultSpec;
use crate::workload::Target;

/// Kills processes (SIGKILL).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Kill {
    /// The nodes to kill.
    pub node: Target,
    /// The one process to kill on each node: a sidecar, or else the oldest process with this name
    /// in `ps -e`. Default: all processes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub process: Option<String>,
}

impl FaultSpec for Kill {
    const MAIN_KEYS: &'static [&'static str] = &["node"];

    fn targets(&self) -> Vec<(&'static str, &Target)> {
        vec![("node", &self.node)]
    }
}
