//! Derives the voters from the messages. Not every node is one: Consul's client agents and etcd's
//! gateways take no part in Raft, and learners get the log without a vote.

use std::collections::{BTreeMap, BTreeSet};

use faultline_spec::workload::MessageKind;

use super::{Content, Message, Protocol};
use crate::LinkName;

/// What the messages show of the members.
#[derive(Debug, Default)]
pub(super) struct Voters {
    /// The lowest term in which each node sent or was sent a message.
    first_terms: BTreeMap<String, u64>,
    /// The nodes that asked or were asked for a vote, as only voters are.
    in_elections: BTreeSet<String>,
    /// The nodes that were sent a snapshot.
    restored: BTreeSet<String>,
    changed_in: Option<u64>,
}

impl Voters {
    pub(super) fn take(&mut self, link: &LinkName, message: &Message) {
        let (from, to) = link;
        if message.term > 0 {
            for node in [from, to] {
                let first = self.first_terms.entry(node.clone()).or_insert(message.term);
                *first = message.term.min(*first);
            }
        }
        let is = |kind| message.kind == Some(kind);
        if is(MessageKind::PRE_VOTE) || is(MessageKind::REQUEST_VOTE) {
            self.in_elections.extend([from.clone(), to.clone()]);
        }
        if is(MessageKind::INSTALL_SNAPSHOT) {
            self.restored.insert(to.clone());
        }
        if let Content::Leads { entries, .. } = &message.content {
            let changes = entries.iter().filter(|entry| entry.changes_members);
            self.changed_in = changes.map(|entry| entry.term).chain(self.changed_in).min();
        }
    }

    /// Returns the first term in which the members changed. The voters are unknown in all of that
    /// term, because a leader may use a configuration before it sends it.
    pub(super) fn changed_in(&self) -> Option<u64> {
        self.changed_in
    }

    /// Returns the voters before the first change of members, if they are known.
    ///
    /// A voter that never got a message is missing. That cannot cause a false positive: a majority
    /// of all voters is also one of those that took part.
    pub(super) fn initial(&self, protocol: Protocol) -> Option<Box<[String]>> {
        let is_initial = |first: u64| self.changed_in.is_none_or(|changed| first < changed);
        let members = self.first_terms.iter().filter(|(_, first)| is_initial(**first));
        let members: Box<[String]> = members.map(|(node, _)| node.clone()).collect();
        let are_all_voters = members.iter().all(|node| self.is_voter(node, protocol));
        are_all_voters.then_some(members)
    }

    /// Whether an initial member is certainly a voter. A snapshot may hide that it was added later.
    /// And hashicorp/raft can bootstrap a cluster with non-voters, whom candidates leave out.
    fn is_voter(&self, node: &str, protocol: Protocol) -> bool {
        if self.in_elections.contains(node) {
            return true;
        }
        let is_left_out = protocol == Protocol::HashicorpRaft && !self.in_elections.is_empty();
        !is_left_out && !self.restored.contains(node)
    }
}
