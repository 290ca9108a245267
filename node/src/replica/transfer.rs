//! The response to a client that asked for a leadership transfer. The core gives none: the outcome
//! is derived from which node leads afterwards.

use crate::client::Response;
use crate::id::{NodeId, Term};
use crate::raft::{Raft, TransferState};
use crate::reply::Reply;

/// A client that waits for the end of a leadership transfer.
#[derive(Debug)]
pub(crate) struct TransferWaiter {
    /// The next leader.
    to: NodeId,
    /// The term of the current leader.
    term: Term,
    /// The ticks that the client waits for a new leader after this node has stepped down.
    ticks_left: u32,
    reply: Reply,
}

impl TransferWaiter {
    /// Waits until `to` replaces this node, which leads in `term`. The limit is twice the longest
    /// election timeout: one for the transfer and one for an election.
    pub(crate) fn new(to: NodeId, term: Term, election_timeout_ticks: u32, reply: Reply) -> Self {
        Self { to, term, ticks_left: 2 * election_timeout_ticks, reply }
    }

    pub(crate) fn tick(&mut self) {
        self.ticks_left = self.ticks_left.saturating_sub(1);
    }

    /// Responds to the client if the outcome is known. Otherwise the client keeps waiting.
    pub(crate) fn maybe_respond(self, raft: &Raft) -> Option<Self> {
        let Some(response) = self.response(raft.term(), raft.leader(), raft.transfer_state())
        else {
            return Some(self);
        };
        self.reply.send(response);
        None
    }

    /// The outcome, given this node's term, its leader, and the state of the transfer if it leads.
    fn response(
        &self,
        term: Term,
        leader: Option<NodeId>,
        transfer: Option<TransferState>,
    ) -> Option<Response> {
        let to = self.to;
        match (leader, transfer) {
            (_, Some(TransferState::InProgress)) if term == self.term => None,
            (_, Some(TransferState::None)) if term == self.term => {
                let reason = format!("{to} did not catch up in time");
                Some(Response::Refused { reason })
            }
            (_, Some(_)) if term == self.term => {
                let reason = format!("{to} received TimeoutNow, and has not taken over yet");
                Some(Response::Unknown { reason })
            }
            (Some(leader), _) if leader == to => Some(Response::Transferred { term: term.0 }),
            // TimeoutNow was valid for the old term only.
            (Some(leader), _) => {
                Some(Response::Refused { reason: format!("{leader} was elected instead of {to}") })
            }
            (None, _) if self.ticks_left == 0 => {
                Some(Response::Unknown { reason: "no leader is known".into() })
            }
            (None, _) => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::budget::Budget;
    use crate::client::Request;

    fn check(
        term: u64,
        leader: Option<u32>,
        transfer: Option<TransferState>,
        ticks: u32,
        expected: &str,
    ) {
        let (reply, _response) = Reply::new(&Request::Status, Budget::new(0).reservation());
        let mut waiter = TransferWaiter::new(NodeId(2), Term(5), 1, reply);
        (0..ticks).for_each(|_| waiter.tick());
        let words = match waiter.response(Term(term), leader.map(NodeId), transfer) {
            None => "waits".to_string(),
            Some(Response::Transferred { term }) => format!("done in {term}"),
            Some(Response::Refused { reason }) => format!("refused: {reason}"),
            Some(Response::Unknown { reason }) => format!("unknown: {reason}"),
            Some(other) => panic!("{other:?}"),
        };
        assert_eq!(words, expected);
    }

    #[test]
    fn transfer_is_refused_only_if_it_can_no_longer_succeed() {
        check(5, Some(1), Some(TransferState::InProgress), 0, "waits");
        check(5, Some(1), Some(TransferState::None), 0, "refused: n2 did not catch up in time");
        let description = "unknown: n2 received TimeoutNow, and has not taken over yet";
        check(5, Some(1), Some(TransferState::TimeoutNowSent), 0, description);
        check(6, None, None, 1, "waits");
        check(6, None, None, 2, "unknown: no leader is known");
        check(6, Some(2), None, 0, "done in 6");
        check(6, Some(3), None, 0, "refused: n3 was elected instead of n2");
        check(7, Some(1), Some(TransferState::None), 0, "refused: n1 was elected instead of n2");
    }
}
