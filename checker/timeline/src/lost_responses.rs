//! The responses that faults replaced, and the operations of clients that they belonged to.

use std::collections::BTreeMap;

use checker_base::history::{Event, History, NEVER, Outcome, View};
use checker_base::nemesis::{FaultLine, Note};

/// An operation that lost a response.
#[derive(Debug)]
pub struct HitOperation<'a> {
    pub operation: View<'a>,
    /// Its position among the operations.
    pub place: usize,
    /// The line of its first lost response.
    pub loss: &'a Event,
    /// The lines of the requests that it sent afterwards, whose responses may be lost too.
    pub later: Vec<&'a Event>,
}

impl HitOperation<'_> {
    /// Whether the client got an HTTP status that the server never sent, and reported a definite
    /// failure without another request. It is right to do that, if that status is the server's way
    /// to refuse a request.
    pub fn believed_injected_status(&self) -> bool {
        // If the status was for a read, it says nothing about what the client wrote before.
        let loss = FaultLine::of(self.loss);
        let got_status = loss.instead().is_u64() && loss.is_read() != Some(true);
        got_status && self.later.is_empty() && self.operation.outcome() == Outcome::Fail
    }
}

/// Returns the operations that lost a response, in the order of their invocations.
pub fn hit_operations(history: &History) -> Vec<HitOperation<'_>> {
    let mut lines_by_process = BTreeMap::<u64, Vec<&Event>>::new();
    let is_request = |it: &&Event| Note::ResponseLost.is(it) || Note::RequestAfterLoss.is(it);
    for line in history.nemesis().iter().filter(is_request) {
        let processes = FaultLine::of(line).processes().as_array().into_iter().flatten();
        for process in processes.filter_map(|it| it.as_u64()) {
            lines_by_process.entry(process).or_default().push(line);
        }
    }
    if lines_by_process.is_empty() {
        return Vec::new();
    }

    let mut hit = Vec::new();
    for (place, (operation, end)) in history.views().zip(history.ends()).enumerate() {
        let Some(lines) = lines_by_process.get(&operation.process()) else { continue };
        let ended = if end == NEVER { u64::MAX } else { history.time(end as usize) };
        let first = lines.partition_point(|line| line.time < operation.invoked_time());
        let mut own = lines[first..].iter().copied().take_while(|line| line.time <= ended);
        if let Some(loss) = own.find(|line| Note::ResponseLost.is(line)) {
            hit.push(HitOperation { operation, place, loss, later: own.collect() });
        }
    }
    hit
}
