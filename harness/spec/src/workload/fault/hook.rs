//! Executes an action of the system file.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{FaultSpec, Harm};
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

impl FaultSpec for Hook {
    fn targets(&self) -> Vec<(&'static str, &Target)> {
        vec![("node", &self.node)]
    }

    fn harm(&self) -> Harm<'_> {
        Harm::Unknown
    }
}
