//! The leader of a cluster over time.

use std::collections::BTreeSet;

use checker_base::history::{Event, History};
use checker_base::nemesis::FaultLine;

/// When which node was first seen to lead.
pub struct Leaders<'a>(Vec<(u64, &'a String)>);

/// Follows the lines of a history, and says which of them name a new leader.
#[derive(Debug, Default)]
pub(crate) struct Succession {
    claims: BTreeSet<(Option<String>, Option<u64>)>,
    term: Option<u64>,
    has_restart: bool,
}

impl Succession {
    pub(crate) fn note<'a>(&mut self, line: &'a Event) -> Option<&'a String> {
        self.has_restart |= FaultLine::of(line).nodes().any(|node| node.new_pid().is_some());
        if line.f != "leader" {
            return None;
        }
        let term = line.value["term"].as_u64();
        let is_repeated = !self.claims.insert((line.node.clone(), term));
        // The highest term wins: a deposed leader may be seen late, or claim its term again after
        // a pause. Only nodes that restart can begin to count anew.
        let may_count_anew = self.has_restart && !is_repeated;
        if term.is_some() && term < self.term && !may_count_anew {
            return None;
        }
        self.has_restart = false;
        self.term = term;
        line.node.as_ref()
    }
}

impl<'a> Leaders<'a> {
    pub fn of(history: &'a History) -> Self {
        let mut succession = Succession::default();
        let lines = history.nemesis().iter();
        Self(lines.filter_map(|line| Some((line.time, succession.note(line)?))).collect())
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
