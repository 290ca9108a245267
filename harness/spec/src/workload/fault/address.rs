//! The option `address` of the faults that stop a node and start it again.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The IP address with which a stopped node returns.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum ReturnAddress {
    /// The one that it had.
    #[default]
    Same,
    /// Another one, like a new container. Its names do not resolve while it is down.
    New,
}

impl ReturnAddress {
    pub fn is_same(&self) -> bool {
        *self == Self::Same
    }
}
