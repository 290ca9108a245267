//! Leadership transfers. Evidence: who led before and after, and in which terms.

mod by_system_file;

use async_trait::async_trait;
use checker::nemesis::FaultLine;
use faultline_spec::plan::ClusterView;
use faultline_spec::workload::{Target, Transfer};
use serde_json::json;

use super::effect::Effect;
use super::injection::{Injected, Injection, Request};
use super::members::voter;
use super::operator::OperatorActions;
use super::roles::Roles;
use super::system::TestedSystem;
use crate::observer::Leader;

/// A leadership transfer.
struct LeadershipTransfer {
    from: Leader,
    to: String,
    /// The term of the new leader, if the system has terms.
    term: Option<u64>,
    /// Whether the old leader went on claiming to lead.
    is_disputed: bool,
}

#[async_trait]
impl Request for Transfer {
    /// Transfers the leadership. A node that leads already hands it to another first, and gets
    /// it back.
    async fn request(
        &self,
        operator: &OperatorActions,
        view: &ClusterView<'_>,
        roles: &Roles,
    ) -> anyhow::Result<Injection> {
        if let Some(system) = operator.system_file() {
            return by_system_file::transfer(system, operator, &self.to, view, roles).await;
        }
        let mut session = operator.session()?;
        let mut from = session.leader().await?;
        let voters = session.members().await?.voters;
        let to = voter(&self.to, &voters, view)?;
        if to == from.node {
            let leader = Some(from.node.as_str());
            let other = voter(&Target::Follower, &voters, &ClusterView { leader, ..*view })?;
            let term = Some(session.hand_over(&other).await?);
            from.node = other;
            from.term = term;
        }
        let term = Some(session.hand_over(&to).await?);
        let transfer = LeadershipTransfer { from, to, term, is_disputed: false };
        Ok(transfer.injection(roles, FaultLine::default()))
    }
}

impl LeadershipTransfer {
    fn injection(self, roles: &Roles, evidence: FaultLine) -> Injection {
        let Self { from, to, term, is_disputed } = &self;
        let dispute = if *is_disputed { ", but still claims to lead" } else { "" };
        let old = roles.describe(&from.node);
        let action = format!("{old} transfers its leadership to {to}{dispute}");
        let evidence = evidence
            .detail("from", json!({ "node": from.node, "term": from.term }))
            .detail("to", json!({ "node": to, "term": term }));
        Injection::new(action, evidence, self)
    }
}

#[async_trait]
impl Injected for LeadershipTransfer {
    /// Says what was done. There is nothing to undo.
    async fn heal(self: Box<Self>, _system: &mut TestedSystem) -> Effect {
        let Self { from: Leader { node: from, term: old, .. }, to, term, .. } = *self;
        let (effective, effect) = match old.zip(term) {
            Some((old, new)) => {
                (new > old, format!("{from} led in term {old}, {to} in term {new}"))
            }
            None => (from != to, format!("{from} led before, and {to} afterwards")),
        };
        Effect {
            effective,
            healed: true,
            effect,
            evidence: FaultLine::default().detail("term", term),
        }
    }
}
