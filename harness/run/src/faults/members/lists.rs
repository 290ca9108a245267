//! Asks nodes who the members are.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use faultline_systems::{Members, Membership, System};
use tokio::task::JoinSet;
use tokio_util::task::AbortOnDropHandle;

use crate::faults::operator::OperatorActions;

/// The pause between two looks at the list.
const PAUSE: Duration = Duration::from_secs(1);

/// By node: its list of members, or why it gave none.
pub(crate) type Lists = BTreeMap<String, Result<Members, String>>;

/// Asks all of these nodes at once.
pub(crate) async fn lists_of(system: &Arc<dyn System>, nodes: &[String]) -> Lists {
    let mut requests = JoinSet::new();
    for node in nodes.iter().cloned() {
        let system = system.clone();
        requests.spawn(async move {
            let list = system.members(&node).await;
            (node, list)
        });
    }
    requests.join_all().await.into_iter().collect()
}

/// Follows the list of a system file until the task is dropped.
pub(in crate::faults) fn follow_list(actions: &OperatorActions) -> Option<AbortOnDropHandle<()>> {
    actions.system_file()?;
    let OperatorActions { system, membership, .. } = actions.clone();
    Some(AbortOnDropHandle::new(tokio::spawn(async move {
        loop {
            tokio::time::sleep(PAUSE).await;
            look_at_list(&system, &membership).await;
        }
    })))
}

/// Notes who votes, once an operator has changed the members. Some systems then give and take votes
/// by themselves.
pub(in crate::faults) async fn look_at_list(system: &Arc<dyn System>, membership: &Membership) {
    let rules = system.system_file().and_then(|system| system.file().members());
    if membership.has_changed() && rules.is_some_and(|rules| rules.has_list()) {
        let _ = refresh(system, membership).await;
    }
}

/// Asks the members for their list, and takes it over.
pub(super) async fn refresh(
    system: &Arc<dyn System>,
    membership: &Membership,
) -> Result<Members, String> {
    let known = membership.members();
    let members =
        list_of_majority(&lists_of(system, &[known.voters, known.learners].concat()).await)?;
    membership.set_members(members.clone());
    Ok(members)
}

/// Returns the list that most of its own voters give. A single node may list a change that will
/// never commit, and the disk of a node that seemed removed would then be emptied.
fn list_of_majority(lists: &Lists) -> Result<Members, String> {
    for list in lists.values().flatten() {
        let agreeing = list.voters.iter().filter(|it| lists.get(*it) == Some(&Ok(list.clone())));
        if agreeing.count() * 2 > list.voters.len() {
            return Ok(list.clone());
        }
    }
    let mut responses = Vec::new();
    for (node, list) in lists {
        responses.push(match list {
            Ok(list) => format!("{node} has {list}"),
            Err(why) => format!("{node}: {why}"),
        });
    }
    Err(format!("no majority gives the same `list` ({})", responses.join("; ")))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each text has the voters that one node lists, from n1 on. An empty one is no response.
    fn agreed(lists: &[&str]) -> Option<String> {
        let mut all = Lists::new();
        for (number, list) in (1..).zip(lists) {
            let voters = list.split(' ').map(String::from).collect();
            let members = Members { voters, ..Members::default() };
            all.insert(
                format!("n{number}"),
                (!list.is_empty()).then_some(members).ok_or_else(String::new),
            );
        }
        list_of_majority(&all).ok().map(|list| list.voters.join(" "))
    }

    #[test]
    fn list_counts_if_most_of_its_own_voters_give_it() {
        let all = "n1 n2 n3";
        assert_eq!(agreed(&["n1 n2", all, all]).as_deref(), Some(all));
        assert_eq!(agreed(&["n1 n2", "n1 n2", all]).as_deref(), Some("n1 n2"));
        assert_eq!(agreed(&["n1 n2", "", "n1 n2"]), None);
        assert_eq!(agreed(&[all, "", ""]), None);
    }
}
