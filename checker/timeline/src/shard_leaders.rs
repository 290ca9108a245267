//! The leaders of a sharded cluster over time.

use std::collections::BTreeSet;

use checker_base::history::History;

/// The nodes that led from each time on. Empty unless the cluster is sharded.
#[derive(Debug)]
pub struct ShardLeaders<'a>(pub Vec<(u64, BTreeSet<&'a str>)>);

impl<'a> ShardLeaders<'a> {
    /// The `f` of the lines.
    pub const F: &'static str = "leaders";

    /// Reads the lines of a history, without those of the shutdown.
    pub fn of(history: &'a History) -> Self {
        let lines =
            history.nemesis().iter().take_while(|line| line.value["phase"] != "final-reads");
        let lines = lines.filter(|line| line.f == Self::F);
        let changes = lines.filter_map(|line| {
            Some((line.time, line.value.as_array()?.iter().filter_map(|it| it.as_str()).collect()))
        });
        Self(changes.collect())
    }

    pub fn at(&self, time: u64) -> BTreeSet<&'a str> {
        let earlier = &self.0[..self.0.partition_point(|(seen, _)| *seen <= time)];
        earlier.last().map(|(_, nodes)| nodes.clone()).unwrap_or_default()
    }

    /// Returns a node that led at one time, and not at another.
    pub fn only_at(&self, time: u64, other: u64) -> Option<String> {
        self.at(time).difference(&self.at(other)).next().map(ToString::to_string)
    }
}
