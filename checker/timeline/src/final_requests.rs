//! The `final-requests` line. After the final reads, the harness asks the system for all that has
//! worked before. Those requests change data that no read follows, so they are no operations of the
//! history.

use checker_base::history::History;
use serde::{Deserialize, Serialize};

use crate::suite::read;

/// The value of the line.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FinalRequests {
    /// How many were served.
    pub served: u64,
    /// Those that were repeated in vain until the limit.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unserved: Vec<Unserved>,
}

/// A request that was never served.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Unserved {
    pub kind: String,
    #[serde(flatten)]
    pub place: Place,
    /// When its first attempt began and its last one ended, in nanoseconds since the run began.
    pub from: u64,
    pub to: u64,
    pub attempts: u64,
    /// The commonest error.
    pub error: String,
}

/// Where a request has to be served.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "place", rename_all = "kebab-case")]
pub enum Place {
    Anywhere,
    /// On this key, by any node.
    Key {
        key: String,
    },
    /// By this process of a node, on any key.
    Node {
        node: String,
        incarnation: u64,
    },
}

impl FinalRequests {
    /// The name of its line.
    pub const F: &str = "final-requests";

    /// Reads that of a run. One whose system did not serve after the heal has none.
    pub fn of(history: &History) -> Option<Self> {
        read(history, Self::F).ok()?.pop().map(|(_, requests)| requests)
    }
}
