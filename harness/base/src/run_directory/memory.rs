//! The memory of the nodes over time, in `memory.jsonl`. No check reads it.

use std::collections::BTreeMap;
use std::path::Path;

use serde::{Deserialize, Serialize};

use crate::bounded_file::read_text;

/// The name of the file in a run directory.
pub const FILE: &str = "memory.jsonl";
/// A larger file is not shown. A day of five nodes takes about 10 MiB.
const MIB_MAX: u64 = 128;

/// One line of the file.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct MemorySample {
    /// Nanoseconds since the run began.
    pub time: u64,
    /// The bytes that all processes of each node have in memory. A node that is down has 0.
    pub bytes: BTreeMap<String, u64>,
}

/// The most memory that a node had.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Peak {
    pub bytes: u64,
    /// When it first had that much, in nanoseconds since the run began.
    pub time: u64,
}

/// Reads the samples of a run. There are none if it started no processes, or did not measure them.
pub fn read(run: &Path) -> Vec<MemorySample> {
    let text = read_text(&run.join(FILE), MIB_MAX).unwrap_or_default();
    // The last line of a run that was killed may be truncated.
    text.lines().flat_map(serde_json::from_str).collect()
}

/// Returns the peak of each node.
pub fn peaks(samples: &[MemorySample]) -> BTreeMap<&str, Peak> {
    let mut peaks = BTreeMap::new();
    for sample in samples {
        for (node, &bytes) in &sample.bytes {
            let now = Peak { bytes, time: sample.time };
            let peak = peaks.entry(node.as_str()).or_insert(now);
            if bytes > peak.bytes {
                *peak = now;
            }
        }
    }
    peaks
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn peak_is_the_first_maximum_of_the_complete_lines() {
        let run = tempfile::tempdir().unwrap();
        assert!(read(run.path()).is_empty());
        let lines = r#"{"time":1,"bytes":{"n1":5}}
            {"time":2,"bytes":{"n1":9,"n2":0}}
            {"time":3,"bytes":{"n1":9,"n2":4}}
            {"time":4,"bytes":{"n1":99"#;
        std::fs::write(run.path().join(FILE), lines).unwrap();
        let expected = [("n1", Peak { bytes: 9, time: 2 }), ("n2", Peak { bytes: 4, time: 3 })];
        assert_eq!(peaks(&read(run.path())), expected.into());
    }
}
