//! Counts of operations over a time.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::iter::Sum;
use std::ops::AddAssign;
use std::sync::Arc;

use super::{MEMORY, SECOND};

/// Operations that are compared together.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Group {
    All,
    Kind(Arc<str>),
    Key {
        kind: Arc<str>,
        key: Arc<str>,
    },
    /// Without a kind, all operations at that node.
    Node {
        kind: Option<Arc<str>>,
        node: Arc<str>,
    },
}

/// What became of some operations.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Tally {
    /// The time over which they were counted.
    pub(super) length: u64,
    /// The successes, and the refusals that depend on the data, such as a `cas` mismatch.
    pub(super) served: u64,
    /// The transactions that the system aborted, for a conflict or for any other reason.
    pub(super) aborted: u64,
    /// All others, including timeouts.
    pub(super) errors: u64,
    pub(super) timeouts: u64,
    /// The sum of the logarithms of the latencies of the served operations.
    pub(super) log_latencies: f64,
    /// The longest of these latencies.
    pub(super) slowest: u64,
    /// The time that clients spent waiting for responses, summed over the clients.
    pub(super) waited: u64,
}

/// The operations of a short time.
#[derive(Debug)]
pub(super) struct Window {
    pub(super) from: u64,
    pub(super) to: u64,
    pub(super) tallies: BTreeMap<Group, Tally>,
    /// At its end, the age of the oldest request of this calm time that a node should serve.
    pub(super) longest_open: u64,
}

/// The latest windows of some kind, as many as fit into [`MEMORY`]. There may be gaps between them.
#[derive(Clone, Debug, Default)]
pub(super) struct Windows(VecDeque<Arc<Window>>);

impl Tally {
    pub(super) fn ended(&self) -> u64 {
        self.served + self.aborted + self.errors
    }

    /// Returns the successes per second.
    pub(super) fn rate(&self) -> f64 {
        self.served as f64 * SECOND as f64 / self.length.max(1) as f64
    }

    /// Returns the typical latency: the geometric mean, which a few slow responses hardly move.
    pub(super) fn latency(&self) -> u64 {
        if self.served == 0 {
            return 0;
        }
        (self.log_latencies / self.served as f64).exp().round() as u64
    }
}

impl AddAssign for Tally {
    fn add_assign(&mut self, other: Self) {
        self.length = self.length.saturating_add(other.length);
        self.served += other.served;
        self.aborted += other.aborted;
        self.errors += other.errors;
        self.timeouts += other.timeouts;
        self.log_latencies += other.log_latencies;
        self.slowest = self.slowest.max(other.slowest);
        self.waited = self.waited.saturating_add(other.waited);
    }
}

impl Sum for Tally {
    fn sum<I: Iterator<Item = Self>>(tallies: I) -> Self {
        let mut sum = Self::default();
        tallies.for_each(|tally| sum += tally);
        sum
    }
}

impl Window {
    pub(super) fn length(&self) -> u64 {
        self.to - self.from
    }

    pub(super) fn tally(&self, group: &Group) -> Tally {
        Tally { length: self.length(), ..self.tallies.get(group).copied().unwrap_or_default() }
    }

    /// Lists its groups with their tallies.
    pub(super) fn groups(&self) -> impl Iterator<Item = (&Group, Tally)> {
        self.tallies.iter().map(|(group, tally)| (group, Tally { length: self.length(), ..*tally }))
    }
}

impl Windows {
    /// Adds a window, unless the clients were idle in it.
    pub(super) fn push(&mut self, window: Arc<Window>) {
        if window.tallies.is_empty() {
            return;
        }
        self.0.push_back(window);
        let mut length: u64 = self.0.iter().map(|window| window.length()).sum();
        while self.0.len() > 1 && length > MEMORY {
            length -= self.0.pop_front().map_or(0, |oldest| oldest.length());
        }
    }

    pub(super) fn append(&mut self, later: &Self) {
        later.0.iter().for_each(|window| self.push(window.clone()));
    }

    /// Returns as many of the latest windows as cover a time.
    pub(super) fn last(&self, time: u64) -> Self {
        let mut last = VecDeque::new();
        let mut covered = 0;
        for window in self.0.iter().rev() {
            if covered >= time {
                break;
            }
            covered += window.length();
            last.push_front(window.clone());
        }
        Self(last)
    }

    pub(super) fn tally(&self, group: &Group) -> Tally {
        self.0.iter().map(|window| window.tally(group)).sum()
    }

    /// Returns the operations of a kind at each node.
    pub(super) fn by_node(&self, kind: &Option<Arc<str>>) -> impl Iterator<Item = Tally> {
        let is_of_kind =
            |group: &&Group| matches!(group, Group::Node { kind: it, .. } if it == kind);
        let groups = self.0.iter().flat_map(|window| window.tallies.keys()).filter(is_of_kind);
        BTreeSet::from_iter(groups).into_iter().map(|group| self.tally(group))
    }

    /// Lists the kinds of operations in them.
    pub(super) fn kinds(&self) -> Vec<&Arc<str>> {
        let mut kinds = Vec::new();
        for window in &self.0 {
            // The kinds sort after `All`, and before the keys.
            for group in window.tallies.keys() {
                match group {
                    Group::All => {}
                    Group::Kind(kind) if kinds.contains(&kind) => {}
                    Group::Kind(kind) => kinds.push(kind),
                    Group::Key { .. } | Group::Node { .. } => break,
                }
            }
        }
        kinds
    }
}
