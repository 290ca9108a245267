//! The faults and the leaders, as far as they decide what a request shows.

use std::collections::BTreeMap;
use std::time::Duration;

use faultline_base::recorder::Recorder;

use super::operation::HANG;
use crate::observer::Observer;

/// What the harness knows at one moment.
#[derive(Clone, Debug, Default)]
pub(super) struct Situation {
    pub(super) now: Duration,
    /// When a fault last began or ended.
    pub(super) last_fault: Option<u64>,
    pub(super) has_active_fault: bool,
    /// The nodes that claim to lead, the newest last, each with the time of its latest claim.
    pub(super) leaders: Vec<(String, Duration)>,
    /// The node to which the address `leader` points, unless that is left from an earlier time.
    pub(super) sole_leader: Option<String>,
}

/// What follows from the situations so far.
#[derive(Debug, Default)]
pub(super) struct Course {
    latest: Situation,
    /// Since when the application should be served: since another node took over, or else since
    /// the heal. None before the first fault, and from the next one on.
    pub(super) due: Option<Duration>,
    leader: Option<String>,
    /// Since when the address `leader` has pointed to that node.
    addressed: Option<Duration>,
    /// When each of the other nodes that have led was replaced.
    replaced: BTreeMap<String, Duration>,
}

impl Situation {
    pub(super) fn of(recorder: &Recorder, observer: Option<&Observer>) -> Self {
        Self {
            leaders: observer.map(claims).unwrap_or_default(),
            sole_leader: observer.and_then(Observer::sole_leader).map(|leader| leader.node),
            // In this order, a fault that begins between the two calls does not look like a heal.
            last_fault: recorder.last_fault(),
            has_active_fault: recorder.has_active_fault(),
            now: recorder.now(),
        }
    }
}

impl Course {
    /// Returns whether a fault has begun or ended since the last call.
    pub(super) fn advance(&mut self, situation: &Situation) -> bool {
        let has_changed = situation.last_fault != self.latest.last_fault;
        if has_changed && !situation.has_active_fault {
            self.due.get_or_insert(situation.now);
        }
        self.latest.clone_from(situation);
        if let Some((leader, _)) = situation.leaders.last()
            && self.leader.as_ref() != Some(leader)
        {
            self.replaced.remove(leader);
            self.addressed = None;
            if let Some(former) = self.leader.replace(leader.clone()) {
                self.replaced.insert(former, situation.now);
                self.due = self.has_had_fault().then_some(situation.now);
            }
        }
        if situation.sole_leader.is_some() && situation.sole_leader == self.leader {
            self.addressed.get_or_insert(situation.now);
        }
        has_changed
    }

    pub(super) fn has_had_fault(&self) -> bool {
        self.latest.last_fault.is_some()
    }

    pub(super) fn is_due_at(&self, time: Duration) -> bool {
        self.due.is_some_and(|due| due <= time)
    }

    /// Returns since when a node has not led, if another one leads now.
    pub(super) fn replaced(&self, node: &str) -> Option<Duration> {
        self.replaced.get(node).copied().filter(|_| !self.latest.leaders.is_empty())
    }

    /// Whether a node has been replaced, and is not known to have stepped down. One that has may
    /// pass writes on.
    pub(super) fn is_deposed(&self, node: &str) -> bool {
        self.replaced.contains_key(node) && self.latest_claim(node).is_some()
    }

    /// Whether a client has stayed with a node, which a poll has found to claim the lead since it
    /// was replaced. A new connection is no mistake until the client can have learnt of the new
    /// leader: while two nodes claim to lead, the address `leader` may not move.
    pub(super) fn has_stayed(&self, node: &str, opened: Duration) -> bool {
        let Some(&replaced) = self.replaced.get(node) else { return false };
        let has_old_address = self.addressed.is_some_and(|moved| moved + HANG <= opened);
        (opened < replaced || has_old_address) && self.latest_claim(node) >= Some(replaced)
    }

    fn latest_claim(&self, node: &str) -> Option<Duration> {
        self.latest.leaders.iter().find(|(leader, _)| leader == node).map(|(_, claimed)| *claimed)
    }
}

fn claims(observer: &Observer) -> Vec<(String, Duration)> {
    let nodes = observer.leaders().into_iter().map(|leader| leader.node);
    nodes.filter_map(|node| observer.claimed(&node).map(|claimed| (node, claimed))).collect()
}
