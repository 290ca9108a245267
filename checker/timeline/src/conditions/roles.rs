//! The conditions of a system with roles, in which a healthy majority is not enough: clients need
//! a way to it.

use std::collections::BTreeSet;

use checker_base::history::History;
use serde::Deserialize;

use super::Conditions;

/// What the nodes of a system with roles do.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
pub(super) struct Roles {
    /// The nodes that do not count for majorities.
    non_voters: BTreeSet<String>,
    /// The nodes that clients use.
    serving: BTreeSet<String>,
}

/// Returns the nodes whose role has no vote. Roles never change during a run.
pub fn non_voters(history: &History) -> BTreeSet<String> {
    let line = history.nemesis().iter().find(|event| event.f == "conditions");
    let roles = line.and_then(|line| Roles::deserialize(&line.value["roles"]).ok());
    roles.unwrap_or_default().non_voters
}

impl Conditions {
    /// The nodes through which clients can reach whichever node leads.
    pub fn entry_points(&self) -> Vec<&String> {
        self.entry_points_to(self.possible_leaders().collect())
    }

    /// Whether a node without a vote runs, and no fault touches its links to these voters.
    pub fn is_untouched_non_voter(&self, node: &str, voters: &[String]) -> bool {
        let known = self.roles.as_ref().and_then(|roles| roles.non_voters.get(node));
        known.is_some_and(|node| self.is_linked(node, &Vec::from_iter(voters)))
    }

    /// Whether a fault touches a node that neither votes nor serves, or its links to these voters.
    pub fn touches_auxiliary(&self, voters: &[String]) -> bool {
        let Some(Roles { non_voters, serving }) = &self.roles else { return false };
        let voters = Vec::from_iter(voters);
        non_voters.difference(serving).any(|node| !self.is_linked(node, &voters))
    }

    /// Whether clients can be served by these voters.
    pub(super) fn serves_clients<'a>(&'a self, voters: Vec<&'a String>) -> bool {
        self.roles.is_none() || !self.entry_points_to(voters).is_empty()
    }

    /// Returns the nodes that can serve clients with the help of these voters.
    ///
    /// A node that neither votes nor serves, such as a coordinator, may be needed for every
    /// request. So there are none while a fault touches one.
    fn entry_points_to<'a>(&'a self, voters: Vec<&'a String>) -> Vec<&'a String> {
        let Some(Roles { non_voters, serving }) = &self.roles else { return voters };
        let auxiliary: Vec<_> = non_voters.difference(serving).collect();
        let needed = [&voters[..], &auxiliary[..]].concat();
        if !auxiliary.iter().all(|node| self.is_linked(node, &needed)) {
            return Vec::new();
        }
        let reaches_all =
            |node: &String| non_voters.contains(node) && self.is_linked(node, &needed);
        let reached = serving.difference(&self.clients_impaired);
        reached.filter(|node| voters.contains(node) || reaches_all(node)).collect()
    }

    /// Whether no fault touches a node, the others, or its links to them.
    fn is_linked(&self, node: &String, others: &[&String]) -> bool {
        !self.down.contains(node) && others.iter().all(|other| self.is_healthy(node, other))
    }
}
