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
}

impl FaultSpec for Pause {
    const MAIN_KEYS: &'static [&'static str] = &["node"];

    const NEEDS: &'static [Capability] = &[Capability::Stop];

    fn targets(&self) -> Vec<(&'static str, &Target)> {
        vec![("node", &self.node)]
    }
}
