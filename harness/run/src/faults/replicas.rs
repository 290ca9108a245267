//! Asks the replicas what they must agree on: a digest of their state, and who the members are.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use checker::run_checks::members_agree::{List, Lists};
use faultline_spec::workload::Workload;
use faultline_systems::system_file::file::SystemFile;
use faultline_systems::{Membership, StateDigest, System};

use super::members::lists_of;

/// How long a node may take to report its digest.
pub(crate) const DIGEST_LIMIT: Duration = Duration::from_secs(2);

/// By node: its digest, or why it gave none.
pub(crate) type Digests = Vec<(String, Result<StateDigest, String>)>;

#[derive(Debug)]
pub(crate) struct Replicas {
    system: Arc<dyn System>,
    membership: Membership,
    with_digest: Vec<String>,
    can_list_members: bool,
}

impl Replicas {
    pub(crate) fn new(
        workload: &Workload,
        system: Arc<dyn System>,
        membership: Membership,
    ) -> Self {
        let file = SystemFile::of(&workload.system);
        let mut with_digest = workload.system.node_names();
        with_digest.retain(|node| file.is_some_and(|it| it.has_digest(node)));
        let can_list_members = file.and_then(SystemFile::members).is_none_or(|it| it.has_list());
        Self { system, membership, with_digest, can_list_members }
    }

    pub(super) fn can_differ(&self) -> bool {
        self.with_digest.len() > 1 || self.has_lists()
    }

    /// The lists are of interest only if an operator has changed the members.
    fn has_lists(&self) -> bool {
        self.can_list_members && self.membership.has_changed()
    }

    /// Asks those of the nodes that have a digest.
    pub(crate) async fn digests(&self, nodes: &[String]) -> Digests {
        let mut digests = Vec::new();
        for node in nodes.iter().filter(|node| self.with_digest.contains(node)) {
            digests.push((node.clone(), self.system.monitor(node).digest(DIGEST_LIMIT).await));
        }
        digests
    }

    /// Asks those of the nodes that are members.
    pub(crate) async fn lists(&self, nodes: &[String]) -> Lists {
        let expected = BTreeSet::from_iter(self.membership.layout().listed());
        let mut asked = nodes.to_vec();
        asked.retain(|node| self.has_lists() && expected.contains(node));

        let mut lists = Lists { expected, ..Lists::default() };
        for (node, members) in lists_of(&self.system, &asked).await {
            let list = members.ok().map(|members| List {
                voters: members.voters.into_iter().chain(members.outgoing).collect(),
                learners: members.learners.into_iter().collect(),
            });
            lists.nodes.insert(node, list);
        }
        lists
    }
}
