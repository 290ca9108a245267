//! Replaces a broken machine.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Errors, FaultSpec, ReturnAddress};
use crate::workload::Target;

/// Replaces a broken machine as an operator does: its node is killed and removed from the cluster,
/// and rejoins with an empty disk.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Replace {
    /// The node to replace.
    pub node: Target,
    /// The address with which the node returns: `same` (default) or `new`.
    #[serde(default, skip_serializing_if = "ReturnAddress::is_same")]
    pub address: ReturnAddress,
}

impl FaultSpec for Replace {
    const MAIN_KEYS: &'static [&'static str] = &["node"];

    fn targets(&self) -> Vec<(&'static str, &Target)> {
        vec![("node", &self.node)]
    }

    fn address(&self) -> ReturnAddress {
        self.address
    }

    fn validate(&self, errors: &mut Errors<'_>) {
        errors.one_node("node", &self.node);
        errors.only_voters("node", &self.node);
        let (voters, counted) = errors.voters();
        let message =
            format!("`replace` needs at least 3 {counted}, so that two remain to remove the third");
        errors.require(voters >= 3, &[], message);
    }
}
