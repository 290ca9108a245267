//! Membership changes. Evidence: the members before and after.
//!
//! The reference node makes a whole change in one request. For other systems, `by_system_file`
//! changes one node after the other.

mod by_system_file;
mod joining;
mod lists;

use anyhow::{bail, ensure};
use async_trait::async_trait;
use checker::nemesis::FaultLine;
use faultline_spec::plan::{self, ClusterView};
use faultline_spec::workload::{Members, Standing, Target};
use faultline_systems::Members as Known;
use serde_json::{Value, json};

pub(super) use self::by_system_file::FileOperator;
pub(crate) use self::joining::Joins;
pub(super) use self::joining::{JoinRequest, JoinResult, JoinStep};
pub(super) use self::lists::lists_of;
pub(super) use self::lists::{follow_list, look_at_list};
use super::effect::Effect;
use super::injection::{Injected, Injection, Request};
use super::operator::{Edit, OperatorActions};
use super::roles::Roles;
use super::system::TestedSystem;

/// A membership change, and how to undo it.
struct MembershipChange {
    edit: Edit,
    /// The edit that undoes the change. None if it is permanent.
    back: Option<Edit>,
    before: Known,
    after: Known,
    /// The members after `back` was applied. None until that was tried.
    restored: Option<anyhow::Result<Known>>,
}

#[async_trait]
impl Request for Members {
    /// Changes the members, for as long as the fault lasts.
    async fn request(
        &self,
        operator: &OperatorActions,
        view: &ClusterView<'_>,
        _roles: &Roles,
    ) -> anyhow::Result<Injection> {
        let began = operator.recorder.now();
        let before = present_members(operator).await?;
        let standings = &operator.membership.layout().standings;
        let (action, edit, back) = resolve(self, &before, &ClusterView { standings, ..*view })?;
        let after = match FileOperator::new(operator) {
            Some(by_file) => by_file.edit(&edit).await?,
            None => edit_reference(operator, &edit, &before).await?,
        };
        // The change affects the cluster long before it is complete.
        let evidence = change_line(&before, &after).began_ns(began);
        let change = MembershipChange { edit, back, before, after, restored: None };
        Ok(Injection::new(action, evidence, change))
    }
}

#[async_trait]
impl Injected for MembershipChange {
    fn must_ask(&self, run_is_over: bool) -> bool {
        self.back.is_some() && !run_is_over
    }

    async fn ask(&mut self, operator: &OperatorActions) {
        let Some(back) = &self.back else { return };
        self.restored = Some(match FileOperator::new(operator) {
            Some(by_file) => by_file.edit(back).await,
            None => operator.undo(back).await,
        });
    }

    async fn heal(self: Box<Self>, system: &mut TestedSystem) -> Effect {
        self.dismiss_clients(system);
        let Self { before, after, restored, .. } = *self;
        let mut evidence = change_line(&before, &after);
        let mut effect = format!("{before}, then {after}");
        let healed = !matches!(restored, Some(Err(_)));
        match restored {
            None => effect += ", permanently",
            Some(Ok(restored)) => {
                effect += &format!(", then {restored}");
                evidence = evidence.detail("restored", to_json(&restored));
            }
            Some(Err(error)) => effect += &format!(", not changed back: {error:#}"),
        }
        let effective = (before.voters, before.learners) != (after.voters, after.learners);
        Effect { effective, healed, effect, evidence }
    }
}

impl MembershipChange {
    /// Takes the clients away from the nodes that have left.
    fn dismiss_clients(&self, system: &TestedSystem) {
        let edits = self.back.iter().chain([&self.edit]);
        for node in edits.flat_map(|edit| edit.learners.iter().chain(&edit.removed)) {
            if system.membership.has_left(node) {
                system.membership.set_standing(node, Some(Standing::Spare));
            }
        }
    }
}

async fn present_members(operator: &OperatorActions) -> anyhow::Result<Known> {
    if let Some(by_file) = FileOperator::new(operator) {
        return Ok(by_file.members().await);
    }
    let members = operator.session()?.members().await?;
    operator.membership.follow(&members);
    Ok(members)
}

async fn edit_reference(
    operator: &OperatorActions,
    edit: &Edit,
    before: &Known,
) -> anyhow::Result<Known> {
    let mut session = operator.session()?;
    // A new voter must first join as a learner.
    let newcomers = edit.voters.iter().filter(|id| !before.contains(id)).cloned().collect();
    session.edit(&Edit { learners: newcomers, ..Edit::default() }).await?;
    for node in &edit.removed {
        operator.membership.set_standing(node, Some(Standing::Leaving));
    }
    session.edit(edit).await.inspect_err(|_| {
        // Its status will show what has become of the node.
        edit.removed.iter().for_each(|node| operator.membership.set_standing(node, None));
    })
}

/// Resolves a fault against the current members. Returns its description, the edit that injects
/// it, and the edit that undoes it.
fn resolve(
    members: &Members,
    now: &Known,
    view: &ClusterView<'_>,
) -> anyhow::Result<(String, Edit, Option<Edit>)> {
    let votes = |id: String| Edit { voters: vec![id], ..Edit::default() };
    let learns = |id: String| Edit { learners: vec![id], ..Edit::default() };
    let newcomer = |target: &Target| -> anyhow::Result<String> {
        let id = single_node(plan::targets(target, view)?)?;
        ensure!(!now.voters.contains(&id), "{id} votes already");
        Ok(id)
    };
    Ok(match members {
        Members::Add(target) => {
            let id = newcomer(target)?;
            (format!("{id} is added"), votes(id), None)
        }
        Members::Demote(target) => {
            let id = voter(target, &now.voters, view)?;
            (format!("{id} votes no more"), learns(id.clone()), Some(votes(id)))
        }
        Members::Promote(target) => {
            let id = newcomer(target)?;
            (format!("{id} votes"), votes(id.clone()), Some(learns(id)))
        }
        Members::Replace { node, by } => {
            let out = voter(node, &now.voters, view)?;
            let new = newcomer(by)?;
            let swap = |to: &String, from: &String| {
                let voters = vec![to.clone()];
                let learners = vec![from.clone()];
                Edit { voters, learners, ..Edit::default() }
            };
            (format!("{new} votes instead of {out}"), swap(&new, &out), Some(swap(&out, &new)))
        }
        Members::Remove(target) => {
            let id = voter(target, &[&now.voters[..], &now.learners].concat(), view)?;
            ensure!(now.voters != [id.as_str()], "{id} is the last voter");
            (format!("{id} is removed"), Edit { removed: vec![id], ..Edit::default() }, None)
        }
    })
}

/// The voter that a target means.
pub(super) fn voter(
    target: &Target,
    voters: &[String],
    view: &ClusterView<'_>,
) -> anyhow::Result<String> {
    let votes = |name: &&String| voters.contains(name);
    let running: Vec<_> = view.running.iter().filter(votes).cloned().collect();
    let id = single_node(plan::targets(target, &ClusterView { running: &running, ..*view })?)?;
    ensure!(voters.contains(&id), "{id} does not vote");
    Ok(id)
}

fn single_node(names: Vec<String>) -> anyhow::Result<String> {
    let [name] = &names[..] else { bail!("one node is meant, not {}", names.len()) };
    Ok(name.clone())
}

/// The evidence of a change: the members before and after it.
fn change_line(before: &Known, after: &Known) -> FaultLine {
    FaultLine::default().detail("before", to_json(before)).detail("after", to_json(after))
}

fn to_json(members: &Known) -> Value {
    let Known { index, voters, learners, removed, .. } = members;
    json!({ "index": index, "voters": voters, "learners": learners, "removed": removed })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use faultline_systems::Roster;

    use super::*;

    fn moment(nodes: &[String], seed: u64) -> ClusterView<'_> {
        ClusterView { nodes, running: nodes, leader: Some("n2"), seed, ..ClusterView::default() }
    }

    fn ids(ids: &[u32]) -> Vec<String> {
        ids.iter().map(|id| format!("n{id}")).collect()
    }

    fn check(members: &Members, expected: Result<(&[u32], &[u32]), &str>) {
        let nodes: Vec<_> = (1..=5).map(|number| format!("n{number}")).collect();
        let now = Known { voters: ids(&[1, 2, 3]), learners: ids(&[4]), ..Known::default() };
        let view = moment(&nodes, 7);
        let resolved = resolve(members, &now, &view);
        match expected {
            Err(why) => assert_eq!(resolved.unwrap_err().to_string(), why, "{members:?}"),
            Ok((voters, learners)) => {
                let (_, edit, back) = resolved.unwrap();
                let set = |list: &[u32]| ids(list).into_iter().collect();
                let voters = set(voters);
                let learners = set(learners);
                let there = Roster { voters, learners };
                assert_eq!(edit.of(&now), there, "{members:?}");
                // To ask twice is to ask once, and the way back ends with the voters there were.
                let Roster { voters, learners } = there.clone();
                let list = |set: BTreeSet<String>| set.into_iter().collect();
                let after =
                    Known { voters: list(voters), learners: list(learners), ..Known::default() };
                assert_eq!(edit.of(&after), there, "{members:?}");
                let Some(back) = back else { return };
                assert_eq!(back.of(&after).voters, set(&[1, 2, 3]), "{members:?}");
            }
        }
    }

    #[test]
    fn a_change_of_members_is_done_and_undone() {
        let node = |name: &str| Target::Node(name.into());
        let replace = |name: &str, by: &str| Members::Replace { node: node(name), by: node(by) };
        check(&Members::Demote(Target::Leader), Ok((&[1, 3], &[2, 4])));
        check(&Members::Demote(node("n4")), Err("n4 does not vote"));
        check(&Members::Promote(node("n4")), Ok((&[1, 2, 3, 4], &[])));
        check(&Members::Promote(node("n5")), Ok((&[1, 2, 3, 5], &[4])));
        check(&Members::Promote(node("n1")), Err("n1 votes already"));
        check(&replace("n1", "n5"), Ok((&[2, 3, 5], &[1, 4])));
        check(&replace("n1", "n2"), Err("n2 votes already"));
        check(&Members::Add(node("n5")), Ok((&[1, 2, 3, 5], &[4])));
        check(&Members::Remove(node("n3")), Ok((&[1, 2], &[4])));
        check(&Members::Remove(Target::All), Err("one node is meant, not 4"));
    }

    #[test]
    fn a_follower_is_one_that_votes() {
        let nodes: Vec<_> = (1..=5).map(|number| format!("n{number}")).collect();
        for seed in 0..50 {
            let view = moment(&nodes, seed);
            let id = voter(&Target::Follower, &ids(&[1, 2, 3]), &view).unwrap();
            assert!(["n1", "n3"].contains(&id.as_str()), "{id}");
        }
    }
}
