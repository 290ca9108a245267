//! A transfer by the request that a system file has under `transfer`.

use std::time::Duration;

use anyhow::{Context, bail};
use checker::nemesis::FaultLine;
use faultline_spec::plan::ClusterView;
use faultline_spec::workload::{Target, duration_words};
use faultline_systems::HookFailure;
use faultline_systems::system_file::SystemFromFile;
use tokio::time::Instant;

use super::super::hook::{HookError, PossibleFault, failed_hook};
use super::super::injection::Injection;
use super::super::members::voter;
use super::super::operator::OperatorActions;
use super::super::roles::Roles;
use super::LeadershipTransfer;
use crate::observer::Leader;

/// How long a refused request is repeated. A new leader may need seconds to prepare a successor.
const RETRY_LIMIT: Duration = Duration::from_secs(10);
const RETRY_PAUSE: Duration = Duration::from_millis(500);
/// How long the old leader gets to withdraw its claim, after which the address can move.
const WITHDRAWAL_LIMIT: Duration = Duration::from_secs(3);

struct Handover<'a> {
    system: &'a SystemFromFile,
    operator: &'a OperatorActions,
    view: &'a ClusterView<'a>,
    roles: &'a Roles,
    /// The nodes that may lead.
    voters: Vec<String>,
    began: Duration,
}

pub(super) async fn transfer(
    system: &SystemFromFile,
    operator: &OperatorActions,
    target: &Target,
    view: &ClusterView<'_>,
    roles: &Roles,
) -> anyhow::Result<Injection> {
    let mut from = operator.leader().await?;
    let voters = view.nodes.iter().filter(|node| system.file().may_lead(node)).cloned().collect();
    let began = operator.recorder.now();
    let handover = Handover { system, operator, view, roles, voters, began };

    let mut successors = handover.successors(target, &from)?;
    if successors == [from.node.clone()] {
        let others = handover.successors(&Target::Follower, &from)?;
        from = handover.hand_over(&from, &others).await?;
        let to = handover.hand_over(&from, &successors).await;
        let to = to.map_err(|error| handover.possible_fault(&from, format!("{error:#}")))?;
        return Ok(handover.injection(from, to));
    }
    successors.retain(|node| *node != from.node);
    if let Some(node) = successors.iter().find(|node| !view.running.contains(node)) {
        bail!("{node} is not running");
    }
    let to = handover.hand_over(&from, &successors).await?;
    Ok(handover.injection(from, to))
}

impl Handover<'_> {
    /// Lists all nodes that a target may mean, in the order in which the seed chooses them.
    fn successors(&self, target: &Target, leader: &Leader) -> anyhow::Result<Vec<String>> {
        let mut successors = Vec::new();
        let mut running = self.view.running.to_vec();
        loop {
            let view = ClusterView { running: &running, leader: Some(&leader.node), ..*self.view };
            match voter(target, &self.voters, &view) {
                Ok(node) if !successors.contains(&node) => successors.push(node),
                Err(error) if successors.is_empty() => return Err(error),
                _ => return Ok(successors),
            }
            running.retain(|node| !successors.contains(node));
        }
    }

    /// Asks for a transfer to one of these nodes, and returns whichever leads next.
    async fn hand_over(&self, from: &Leader, successors: &[String]) -> anyhow::Result<Leader> {
        let response = self.request(from, successors).await?;
        let limit = self.system.file().transfer_limit().context("the file has no `transfer`")?;
        let observer = &self.operator.observer;
        let Some(to) = observer.find_successor(Some(from), limit).await else {
            let why = format!("no other node led within {}; {response}", duration_words(limit));
            bail!(self.possible_fault(from, why));
        };
        observer.find_sole_leader(Some(&from.node), WITHDRAWAL_LIMIT).await;
        Ok(to)
    }

    /// Offers the nodes in turn, until the leader does not refuse one. Describes its response.
    async fn request(&self, from: &Leader, successors: &[String]) -> anyhow::Result<String> {
        let deadline = Instant::now() + RETRY_LIMIT;
        loop {
            let mut refusals = Vec::new();
            for successor in successors {
                match self.system.transfer(&from.node, successor).await {
                    Ok(response) => return Ok(format!("the response was {response}")),
                    Err(HookFailure::OutcomeUnknown(why)) => return Ok(why),
                    Err(HookFailure::NotApplied(why)) => {
                        refusals.push(format!("to {successor}: {why}"));
                    }
                }
            }
            let why = refusals.join("; ");
            // `when` may be wrong, or another fault may have caused an election.
            if let Some(new) = self.operator.observer.find_successor(Some(from), RETRY_PAUSE).await
            {
                bail!(self.possible_fault(from, format!("{why}; but {} leads now", new.node)));
            }
            if Instant::now() >= deadline {
                bail!(failure(from, &why));
            }
        }
    }

    fn injection(&self, from: Leader, to: Leader) -> Injection {
        let evidence = FaultLine::default().began_ns(self.began);
        let observer = &self.operator.observer;
        let still_claims = observer.leaders().iter().any(|leader| leader.node == from.node);
        let is_disputed = still_claims && observer.sole_leader().is_none();
        let transfer = LeadershipTransfer { from, to: to.node, term: to.term, is_disputed };
        transfer.injection(self.roles, evidence)
    }

    /// The system may have begun the transfer, so the history needs the fault even so.
    fn possible_fault(&self, from: &Leader, why: String) -> HookError {
        let action = format!("{} is asked for a transfer", self.roles.describe(&from.node));
        let possible = Some(PossibleFault { action, began: self.began });
        HookError { possible, ..failure(from, &why) }
    }
}

fn failure(from: &Leader, why: &str) -> HookError {
    HookError {
        message: format!("the transfer from {} failed: {why}", from.node),
        hook: failed_hook("`transfer`", &from.node, why),
        possible: None,
    }
}
