//! Carries out an action of the system file.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{FaultKind, Harm};
use crate::workload::Target;

/// Runs a hook defined in the system file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Hook {
    /// The name of the hook.
    pub name: String,
    /// The nodes to run it on.
    pub node: Target,
}

impl FaultKind for Hook {
    const EVENTS: (&'static str, &'static str) = ("hook", "end-hook");

    fn targets(&self) -> Vec<(&'static str, &Target)> {
        vec![("node", &self.node)]
    }

    /// Only its system file knows what a hook does to a node.
    fn harm(&self) -> Harm<'_> {
        Harm::Nothing
    }

    fn objection_to_simulation(&self) -> Option<&'static str> {
        Some("this fault needs a system file that defines it")
    }
}
