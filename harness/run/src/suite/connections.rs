//! Counts the TCP connections of a suite. Its own account cannot show that it never had a cluster.

use std::collections::BTreeSet;

use faultline_systems::system_file::suite::InstalledSuite;

/// The kernel's counters for the network namespaces in which commands run.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) struct Connections {
    pub(super) attempted: u64,
    failed: u64,
}

impl Connections {
    pub(super) fn of(suite: &InstalledSuite) -> Self {
        let all = in_networks(suite, || std::fs::read_to_string("/proc/thread-self/net/snmp"));
        all.into_iter().fold(Self::default(), |sum, text| Self {
            attempted: sum.attempted + counter(&text, "ActiveOpens").unwrap_or(0),
            failed: sum.failed + counter(&text, "AttemptFails").unwrap_or(0),
        })
    }

    /// Whether connections were attempted since an earlier count, and none succeeded.
    pub(super) fn all_failed_since(self, earlier: Self) -> bool {
        let attempted = self.attempted.saturating_sub(earlier.attempted);
        attempted > 0 && self.failed.saturating_sub(earlier.failed) >= attempted
    }
}

/// Calls a function in each network namespace in which commands run, and returns its successes.
pub(super) fn in_networks<T: Send>(
    suite: &InstalledSuite,
    mut call: impl FnMut() -> std::io::Result<T> + Send,
) -> Vec<T> {
    let nodes: BTreeSet<_> = suite.commands.iter().flat_map(|it| &it.nodes).collect();
    if nodes.is_empty() {
        return Vec::from_iter(call());
    }
    nodes.iter().filter_map(|node| suite.network(node)?.within(&mut call).ok()).collect()
}

/// Reads a counter from a line of names and a line of values.
fn counter(text: &str, name: &str) -> Option<u64> {
    let mut lines = text.lines().filter(|line| line.starts_with("Tcp:")).map(str::split_whitespace);
    lines.next()?.zip(lines.next()?).find(|(known, _)| *known == name)?.1.parse().ok()
}
