//! Terminates processes.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::FaultKind;
use crate::workload::Target;

/// Terminates processes (SIGTERM).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Terminate {
    /// The nodes to terminate.
    pub node: Target,
}

impl FaultKind for Terminate {
    const EVENTS: (&'static str, &'static str) = ("terminate", "restart");

    fn targets(&self) -> Vec<(&'static str, &Target)> {
        vec![("node", &self.node)]
    }
}
