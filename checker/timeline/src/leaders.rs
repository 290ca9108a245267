//! The leader of a cluster over time.

use std::collections::BTreeSet;

use checker_base::history::History;
use checker_base::nemesis::FaultLine;

/// When which node was first seen to lead.
pub struct Leaders<'a>(Vec<(u64, &'a String)>);

impl<'a> Leaders<'a> {
    pub fn of(history: &'a History) -> Self {
        let mut leaders = Vec::new();
        let mut claims = BTreeSet::new();
        let mut current_term = None;
        let mut has_restart = false;
        for line in history.nemesis() {
            has_restart |= FaultLine::of(line).nodes().any(|node| node.new_pid().is_some());
            if line.f != "leader" {
                continue;
            }
            let term = line.value["term"].as_u64();
            let is_repeated = !claims.insert((&line.node, term));
            // The highest term wins: a deposed leader may be seen late, or claim its term again
            // after a pause. Only nodes that restart can begin to count anew.
            let may_count_anew = has_restart && !is_repeated;
            if term.is_some() && term < current_term && !may_count_anew {
                continue;
            }
            has_restart = false;
            current_term = term;
            if let Some(node) = &line.node {
                leaders.push((line.time, node));
            }
        }
        Self(leaders)
    }

    /// Returns the last node that was seen to lead until a time.
    pub fn at(&self, time: u64) -> Option<&'a String> {
        let (_, node) = self.0[..self.seen_until(time)].last()?;
        Some(node)
    }

    /// Returns the leaders that were first seen after one time and until another.
    pub fn between(&self, from: u64, to: u64) -> &[(u64, &'a String)] {
        &self.0[self.seen_until(from)..self.seen_until(to.max(from))]
    }

    /// Returns when the next leader after a time was seen.
    pub fn next_change(&self, time: u64) -> Option<u64> {
        let (seen, _) = self.0.get(self.seen_until(time))?;
        Some(*seen)
    }

    /// Whether another node than `leader` was seen to lead after a time.
    pub fn was_replaced(&self, leader: &str, time: u64) -> bool {
        self.0.iter().any(|(seen, node)| *seen > time && *node != leader)
    }

    fn seen_until(&self, time: u64) -> usize {
        self.0.partition_point(|(seen, _)| *seen <= time)
    }
}
