//! The leader of a cluster over time.

use std::collections::BTreeSet;

use crate::history::History;

/// When which node was first seen to lead.
pub(crate) struct Leaders<'a>(Vec<(u64, &'a String)>);

impl<'a> Leaders<'a> {
    pub(crate) fn of(history: &'a History) -> Self {
        let mut leaders = Vec::new();
        let (mut claims, mut current_term) = (BTreeSet::new(), None);
        for line in history.nemesis().iter().filter(|line| line.f == "leader") {
            let term = line.value["term"].as_u64();
            let is_repeated = !claims.insert((&line.node, term));
            // A deposed leader may claim its old term again after a pause.
            let is_deposed = is_repeated && term.is_some() && term < current_term;
            if is_deposed {
                continue;
            }
            current_term = term;
            if let Some(node) = &line.node {
                leaders.push((line.time, node));
            }
        }
        Self(leaders)
    }

    /// Returns the last node that was seen to lead until a time.
    pub(crate) fn at(&self, time: u64) -> Option<&'a String> {
        let (_, node) = self.0[..self.seen_until(time)].last()?;
        Some(node)
    }

    /// Returns when the next leader after a time was seen.
    pub(crate) fn next_change(&self, time: u64) -> Option<u64> {
        let (seen, _) = self.0.get(self.seen_until(time))?;
        Some(*seen)
    }

    /// Whether another node than `leader` was seen to lead after a time.
    pub(crate) fn was_replaced(&self, leader: &str, time: u64) -> bool {
        self.0.iter().any(|(seen, node)| *seen > time && *node != leader)
    }

    fn seen_until(&self, time: u64) -> usize {
        self.0.partition_point(|(seen, _)| *seen <= time)
    }
}
