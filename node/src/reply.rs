//! The way of a response from the core to the client's connection.

use tokio::sync::oneshot;

use crate::budget::Reservation;
use crate::client::{Request, Response};

/// The channel for the response to one request.
#[derive(Debug)]
pub(crate) struct Reply {
    sender: oneshot::Sender<ReservedResponse>,
    reservation: Reservation,
    is_change: bool,
}

/// A response with the memory that is reserved until it has been sent.
#[derive(Debug)]
pub(crate) struct ReservedResponse {
    pub(crate) response: Response,
    pub(crate) reservation: Reservation,
}

impl Reply {
    /// Creates the channel. The response takes its memory from the budget of `reservation`.
    pub(crate) fn new(
        request: &Request,
        reservation: Reservation,
    ) -> (Self, oneshot::Receiver<ReservedResponse>) {
        let is_change = !matches!(request, Request::Query(_) | Request::QueryHere(_));
        let (sender, receiver) = oneshot::channel();
        (Self { sender, reservation, is_change }, receiver)
    }

    /// Sends the response. If the budget is exhausted, a large response is replaced by a refusal
    /// or, after a change, by [`Response::Unknown`].
    pub(crate) fn send(mut self, response: Response) {
        let bytes = match &response {
            Response::Outcome(Ok(value)) => value.bytes(),
            _ => 0,
        };
        let reason = || "overloaded: too many large responses are pending".to_string();
        let response = match (self.reservation.cover(bytes), self.is_change) {
            (true, _) => response,
            (false, true) => Response::Unknown { reason: reason() },
            (false, false) => Response::Refused { reason: reason() },
        };
        let _ = self.sender.send(ReservedResponse { response, reservation: self.reservation });
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::budget::Budget;
    use crate::kv::{Answer, Command, Object, Proposal, Query};

    #[test]
    fn response_without_memory_for_it_is_refused_and_that_of_a_change_is_unknown() {
        let budget = Budget::new(5_000);
        let send = |request: &Request, elements| {
            let (reply, mut receiver) = Reply::new(request, budget.reservation());
            let object = Some(Object::List(vec![1; elements]));
            reply.send(Response::Outcome(Ok(Answer::Object(object))));
            receiver.try_recv().unwrap()
        };
        let query = Request::Query(Query::Read { key: "k".into() });
        let change = Command::Transaction { steps: vec![] };
        let change = Request::Propose(Proposal::Plain(change));
        let first = send(&query, 1_000);
        assert!(matches!(first.response, Response::Outcome(Ok(_))));
        assert!(matches!(send(&query, 1_000).response, Response::Refused { .. }));
        assert!(matches!(send(&change, 1_000).response, Response::Unknown { .. }));
        assert!(matches!(send(&change, 10).response, Response::Outcome(Ok(_))), "small ones pass");
        drop(first);
        assert!(matches!(send(&change, 1_000).response, Response::Outcome(Ok(_))));
    }
}
