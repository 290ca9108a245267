//! Client requests and their responses.

use std::collections::BTreeSet;

use super::disk::DISK_FULL;
use super::state::{DiskSpace, Replica, Waiting};
use super::transfer::TransferWaiter;
use crate::client::{Members, Request, Response, Status};
use crate::id::{LogIndex, NodeId, RequestId};
use crate::kv::{self, Proposal};
use crate::raft::{Answer, Configuration, Input, MemberChange, Refusal, Role};
use crate::reply::Reply;

/// The bytes by which an object can grow for each byte of a command. An appended element takes at
/// least three bytes in a transaction, and eight in the object.
const GROWTH_PER_BYTE: usize = 3;

impl Replica {
    /// Handles a client's request. A lost client is noticed only when its response is sent.
    pub(crate) fn request(&mut self, request: Request, reply: Reply) {
        if self.disk_space != DiskSpace::Available && request != Request::Status {
            reply.send(Response::Refused { reason: DISK_FULL.into() });
            return;
        }

        let id = RequestId(self.next_request);
        self.next_request += 1;
        let input = match &request {
            Request::Status => {
                reply.send(Response::Status(Box::new(self.status())));
                return;
            }
            Request::Query(_) => Ok(Input::Read { id, forward: false }),
            Request::QueryHere(_) => Ok(Input::Read { id, forward: true }),
            Request::Propose(proposal) => {
                if let Err(response) = self.check_limits(proposal) {
                    reply.send(response);
                    return;
                }
                Ok(Input::Propose { id, command: proposal.to_entry() })
            }
            Request::ChangeMembers(change) => self.validate_change(id, change),
            Request::TransferLeadership { to } => return self.begin_transfer(*to, reply),
        };
        match input {
            Ok(input) => {
                self.waiting.insert(id, Waiting { request, reply });
                self.step(input);
            }
            Err(answer) => reply.send(self.response(answer)),
        }
    }

    /// Refuses a command that would exceed a limit before it enters the log.
    fn check_limits(&self, proposal: &Proposal) -> Result<(), Response> {
        if !self.leads() {
            return Ok(()); // The core names the leader.
        }

        // Assume the worst: that every entry that is not applied yet adds to the same object.
        let check = |growth| self.store.check_limits(proposal, self.applied.0, growth);
        let unapplied = self.raft.bytes_after(self.applied, kv::OBJECT_BYTES_MAX as u64);
        let Err(refusal) = check(GROWTH_PER_BYTE * unapplied as usize) else { return Ok(()) };

        // Checking again without that growth shows whether the refusal is only a precaution.
        Err(match (check(0), proposal) {
            (Ok(()), _) => {
                let reason = format!("{refusal} if all commands under way add to it");
                Response::Refused { reason }
            }
            // An earlier attempt may have taken effect, or may yet. This is about the last one.
            (Err(refusal), Proposal::Once { .. }) if !refusal.is_of_session() => {
                Response::Declined { reason: refusal.to_string() }
            }
            (Err(refusal), _) => Response::Outcome(Err(refusal)),
        })
    }

    /// Validates a membership change against the current members.
    fn validate_change(&self, id: RequestId, change: &MemberChange) -> Result<Input, Answer> {
        if !self.leads() {
            return Err(Answer::NotLeader { leader: self.raft.leader() });
        }
        let (voters, learners) =
            self.raft.configuration().changed(change).map_err(Answer::Refused)?;
        let is_known = |node: NodeId| node == self.raft.id() || self.peers.knows(node);
        match voters.union(&learners).find(|node| !is_known(**node)) {
            Some(unknown) => Err(Answer::Refused(Refusal::NoAddress(*unknown))),
            None => Ok(Input::ChangeMembers { id, voters, learners }),
        }
    }

    /// Begins a leadership transfer for a client that waits for its end.
    fn begin_transfer(&mut self, to: NodeId, reply: Reply) {
        let term = self.raft.term();
        let allowed = if self.transfer.is_some() {
            Err(Answer::Refused(Refusal::TransferInProgress))
        } else {
            self.raft.check_transfer(to)
        };
        match allowed {
            Err(answer) => reply.send(self.response(answer)),
            Ok(()) if to == self.raft.id() => {
                reply.send(Response::Transferred { term: term.0 });
            }
            Ok(()) => {
                self.transfer =
                    Some(TransferWaiter::new(to, term, self.election_timeout_ticks, reply));
                self.step(Input::TransferLeadership { to: Some(to) });
            }
        }
    }

    /// Sends a response to the client that waits for a request, if one does.
    pub(super) fn respond(&mut self, id: RequestId, response: impl FnOnce(&Self) -> Response) {
        if let Some(waiting) = self.waiting.remove(&id) {
            waiting.reply.send(response(self)); // The client may have given up.
        }
    }

    /// Converts a failure that the core reports to a response of the client protocol.
    pub(super) fn response(&self, answer: Answer) -> Response {
        match answer {
            Answer::NotLeader { leader } => {
                let address = |id| self.advertise.get(&id).map(|address| (id, *address));
                Response::NotLeader { leader: leader.and_then(address) }
            }
            Answer::OutcomeUnknown => Response::Unknown { reason: "leadership lost".into() },
            Answer::ReadAbandoned => {
                let reason = "the leadership was lost, or the leader did not respond".into();
                Response::Refused { reason }
            }
            Answer::Refused(refusal) if refusal.passes() => {
                Response::Refused { reason: refusal.to_string() }
            }
            Answer::Refused(refusal) => Response::Declined { reason: refusal.to_string() },
        }
    }

    /// Responds to all waiting clients with an error. Pending changes may still take effect.
    pub(super) fn fail_waiting_clients(&mut self, reason: &str) {
        for (_, Waiting { request, reply }) in std::mem::take(&mut self.waiting) {
            let reason = reason.into();
            reply.send(match request {
                Request::Query(_) | Request::QueryHere(_) => Response::Refused { reason },
                _ => Response::Unknown { reason },
            });
        }
    }

    fn status(&self) -> Status {
        let raft = &self.raft;
        let committed = raft.change_is_committed();
        Status {
            id: self.raft.id(),
            term: self.raft.term().0,
            leads: self.leads(),
            campaigns: matches!(raft.role(), Role::PreCandidate { .. } | Role::Candidate { .. }),
            leader: self.raft.leader(),
            commit: self.raft.commit().0,
            applied: self.applied.0,
            last_index: self.raft.last_index().0,
            snapshot_index: self.snapshot_index.0,
            members: members(raft.configuration(), raft.configured_at(), committed),
            matched: self.raft.matched().map(|(peer, index)| (peer, index.0)).collect(),
            reads: self.reads,
            syncs: self.storage.sync_times().figures(),
            repairing: self.storage.repairing().map(|up_to| up_to.0),
            disk_full: self.disk_space != DiskSpace::Available,
        }
    }
}

/// Converts the members for the client protocol.
pub(super) fn members(configuration: &Configuration, index: LogIndex, committed: bool) -> Members {
    let Configuration { voters, outgoing, learners, removed } = configuration;
    let list = |ids: &BTreeSet<NodeId>| ids.iter().copied().collect();
    Members {
        index: index.0,
        committed,
        voters: list(voters),
        outgoing: list(outgoing),
        learners: list(learners),
        removed: list(removed),
    }
}
