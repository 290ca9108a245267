//! Transfers leadership, as an operator does. To the system that is normal operation.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Errors, FaultSpec, Harm};
use crate::workload::Target;

/// Transfers leadership. Nothing is reverted when the fault ends.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Transfer {
    /// The new leader. If it already leads, the leadership moves away and back. If the system
    /// refuses a node, the others that the target may mean are offered, for up to 10s. `for` counts
    /// from the end of the transfer.
    pub to: Target,
}

impl FaultSpec for Transfer {
    const MAIN_KEYS: &'static [&'static str] = &["to"];

    fn targets(&self) -> Vec<(&'static str, &Target)> {
        vec![("to", &self.to)]
    }

    fn harm(&self) -> Harm<'_> {
        Harm::Nothing
    }

    fn validate(&self, errors: &mut Errors<'_>) {
        errors.one_node("to", &self.to);
        let message = "a cluster of one node cannot transfer its leadership";
        errors.require(errors.nodes() >= 2, &[], message);
        errors.require(
            self.to != Target::Leader,
            &[],
            "cannot transfer leadership to the current leader",
        );
    }
}
