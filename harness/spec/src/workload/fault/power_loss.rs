//! Takes the power away from nodes.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{FaultSpec, ReturnAddress};
use crate::capability::Capability;
use crate::workload::Target;

/// Simulates a power loss: kills nodes and discards all of their unsynced writes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PowerLoss {
    /// The nodes that lose power, all at the same moment. The fault has no effect on a node that
    /// never wrote a file.
    pub node: Target,
    /// Torn writes: part of one unsynced write per file survives. By default nothing unsynced
    /// survives. The fault waits briefly for each node to begin a sync. If nothing could be torn, a
    /// pass comes with a note.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub torn: Option<Torn>,
    /// The address with which the nodes return: `same` (default) or `new`.
    #[serde(default, skip_serializing_if = "ReturnAddress::is_same")]
    pub address: ReturnAddress,
}

/// A torn write: only some of its sectors survive, in any order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Torn {
    /// The write: `last`, `random` or `pages`.
    pub of: TornWrite,
}

/// Which write is torn.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum TornWrite {
    /// The last unsynced write of each file. Any subset of its sectors of 512 bytes survives.
    Last,
    /// Any unsynced write. Any subset of its sectors of 512 bytes survives.
    Random,
    /// Any unsynced write, but only between pages of 4096 bytes. Files grow without a gap, so this
    /// is the mildest.
    Pages,
}

/// When the names of new, renamed and removed files survive a power loss.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum DirectoryEntries {
    /// As on ext4: once the file is synced, or another file with a new name or size.
    #[default]
    Ext4,
    /// As POSIX guarantees: only once their directory is synced.
    Posix,
}

impl FaultSpec for PowerLoss {
    const MAIN_KEYS: &'static [&'static str] = &["node"];

    const NEEDS: &'static [Capability] = &[Capability::LossyDisk, Capability::FileCalls];

    fn targets(&self) -> Vec<(&'static str, &Target)> {
        vec![("node", &self.node)]
    }

    fn address(&self) -> ReturnAddress {
        self.address
    }
}
