//! Internal limits of the reference node.

use std::ops::RangeInclusive;

use schemars::JsonSchema;
use serde::Deserialize;

use super::units;

/// Internal limits of the reference node, which a workload may lower. Small limits make rare code
/// paths run often.
#[derive(Clone, Copy, Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NodeLimits {
    /// The size at which a node starts a new segment of its log; default 64MiB. The minimum is 1kB.
    #[serde(default, with = "units::SomeBytesText")]
    pub segment: Option<u64>,
    /// The size of the chunks in which a leader sends a snapshot; default 256KiB. The minimum is
    /// 100B.
    #[serde(default, with = "units::SomeBytesText")]
    pub snapshot_chunk: Option<u64>,
    /// The size of the entries in one `append_entries`; default 256KiB. A single entry may be
    /// larger. The minimum is 100B.
    #[serde(default, with = "units::SomeBytesText")]
    pub append_entries: Option<u64>,
    /// The maximum number of non-empty `append_entries` that a leader has in flight to one node;
    /// default 64.
    #[serde(default)]
    pub in_flight: Option<u64>,
}

impl NodeLimits {
    /// Returns the keys of the limits that are out of range, and what the range is. It ends at what
    /// the node uses by default.
    pub fn problems(&self) -> impl Iterator<Item = (&'static str, &'static str)> {
        let chunk = (100..=256 << 10, "from 100B to 256KiB");
        let all: [(_, _, (RangeInclusive<u64>, _)); 4] = [
            ("segment", self.segment, (1_000..=64 << 20, "from 1kB to 64MiB")),
            ("snapshot_chunk", self.snapshot_chunk, chunk.clone()),
            ("append_entries", self.append_entries, chunk),
            ("in_flight", self.in_flight, (1..=64, "from 1 to 64 messages")),
        ];
        all.into_iter().filter_map(|(key, value, (range, description))| {
            value.is_some_and(|value| !range.contains(&value)).then_some((key, description))
        })
    }
}
