//! Executes an action of the system file.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{FaultSpec, Harm};
use crate::workload::Target;

/// Runs a hook defined in the system file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Hook {
    /// The name of the hook, or `*` for each request among the hooks of the file, except those
    /// under `search.skip`. With `*`, each must succeed on one of the nodes.
    pub name: String,
    /// The nodes to run it on; default `any`. If it fails on one after it has succeeded on another,
    /// its outcome is unknown.
    #[serde(default = "any_node")]
    pub node: Target,
}

impl Hook {
    /// Whether it stands for each hook of the system file.
    pub fn is_each(&self) -> bool {
        self.name == "*"
    }
}

fn any_node() -> Target {
    Target::Any
}

impl FaultSpec for Hook {
    const MAIN_KEYS: &'static [&'static str] = &["name"];

    fn targets(&self) -> Vec<(&'static str, &Target)> {
        vec![("node", &self.node)]
    }

    fn harm(&self) -> Harm<'_> {
        Harm::Unknown
    }
}
