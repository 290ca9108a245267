//! Takes the power away from nodes.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::FaultKind;
use crate::capability::Capability;
use crate::workload::Target;

/// Takes the power away from nodes: kills them, and takes back everything that they had not synced.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PowerLoss {
    /// The nodes that lose their power, all at the same moment.
    pub node: Target,
    /// Whether a part of a write survives that was not synced, one of each file. If left out,
    /// nothing does.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub torn: Option<Torn>,
}

/// A write of which a part survives: some sectors of it, in any order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Torn {
    /// The write: `last` or `random`.
    pub of: TornWrite,
}

/// Which write is torn.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum TornWrite {
    /// The last one of each file that was not synced.
    Last,
    /// Any that was not synced.
    Random,
}

/// When the names of new, renamed and removed files survive a power loss.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum DirectoryEntries {
    /// As on ext4: once the file is synced, or another file with a new name or size.
    #[default]
    Ext4,
    /// As POSIX guarantees: only once their folder is synced.
    Posix,
}

impl FaultKind for PowerLoss {
    const EVENTS: (&'static str, &'static str) = ("power-loss", "restart");
    const NEEDS: &'static [Capability] = &[Capability::LossyDisk, Capability::FileCalls];

    fn targets(&self) -> Vec<(&'static str, &Target)> {
        vec![("node", &self.node)]
    }
}
