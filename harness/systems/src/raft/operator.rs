//! Membership changes and leadership transfers of the reference node.

use std::collections::BTreeSet;
use std::time::Duration;

use async_trait::async_trait;
use node::client::{Request, Response};
use node::raft::{MemberChange, NodeId};

use super::connections::Connections;
use super::members;
use crate::{Members, Operator, Refusal, Roster};

/// The operator of a cluster of reference nodes.
pub struct RaftOperator {
    connections: Connections,
}

impl RaftOperator {
    pub fn new(connections: Connections) -> Self {
        Self { connections }
    }

    /// Sends a request to the leader. Only a declined request is final: after any other failure,
    /// the caller may retry.
    async fn ask(
        &mut self,
        leader: &str,
        request: &Request,
        limit: Duration,
    ) -> Result<Response, Refusal> {
        match self.connections.call(leader, request, limit).await {
            Ok(Response::Declined { reason }) => Err(Refusal::Declined(reason)),
            Ok(Response::Refused { reason } | Response::Unknown { reason }) => {
                Err(Refusal::NotNow(reason))
            }
            Ok(response) => Ok(response),
            Err((_, why)) => Err(Refusal::NotNow(why)),
        }
    }
}

#[async_trait]
impl Operator for RaftOperator {
    async fn members(&mut self, node: &str, limit: Duration) -> Option<Members> {
        self.connections.status(node, limit).await.map(|status| members(status.members))
    }

    async fn change_members(
        &mut self,
        leader: &str,
        roster: &Roster,
        limit: Duration,
    ) -> Result<Members, Refusal> {
        let voters = ids(&roster.voters)?;
        let learners = ids(&roster.learners)?;
        let request = Request::ChangeMembers(MemberChange::Replace { voters, learners });
        match self.ask(leader, &request, limit).await? {
            Response::Changed(changed) => Ok(members(changed)),
            other => Err(unexpected(&other)),
        }
    }

    async fn transfer(&mut self, leader: &str, to: &str, limit: Duration) -> Result<u64, Refusal> {
        let request = Request::TransferLeadership { to: id(to)? };
        match self.ask(leader, &request, limit).await? {
            Response::Transferred { term } => Ok(term),
            other => Err(unexpected(&other)),
        }
    }
}

fn ids(names: &BTreeSet<String>) -> Result<BTreeSet<NodeId>, Refusal> {
    names.iter().map(|name| id(name)).collect()
}

fn id(name: &str) -> Result<NodeId, Refusal> {
    name.parse().map_err(Refusal::Declined)
}

fn unexpected(response: &Response) -> Refusal {
    Refusal::NotNow(format!("the response is {response:?}"))
}
