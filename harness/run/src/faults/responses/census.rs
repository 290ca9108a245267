//! Counts the kinds of request that servers respond to.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use checker::nemesis::{FaultLine, Note};
use checker::sort::SharedSort;
use faultline_base::recorder::{Line, Recorder};
use faultline_base::sanitize::secrets::masked_bytes;
use faultline_net::{LinkName, Replacement, Selector, Switch, Turn};
use faultline_spec::plan::CLIENTS;
use faultline_spec::workload::RequestKind;

use super::NO_PANIC;
use crate::protocols::describe;

/// The most kinds that are counted. Only paths with random words are that many.
const KINDS_MAX: usize = 100;
/// The name under which the switch knows a census that belongs to no fault.
const OBSERVER: &str = "observe_requests";

#[derive(Debug, Default)]
pub(crate) struct Census(Mutex<BTreeMap<RequestKind, u64>>);

impl Census {
    /// Starts one on all links to nodes, for `observe_requests`.
    pub(crate) fn start(switch: &Switch) -> std::io::Result<Arc<Self>> {
        let links = Vec::from_iter(switch.links().filter(|(server, _)| server != CLIENTS));
        let census = Arc::new(Self::default());
        switch.intercept_responses(OBSERVER, &links, census.clone())?;
        Ok(census)
    }

    pub(crate) fn finish(&self, switch: &Switch, recorder: &Recorder) {
        switch.end_intercepting(OBSERVER);
        recorder.record(Line::note(Note::Requests, FaultLine::default().requests(self.kinds())));
    }

    /// Counts a request, and returns its name.
    pub(super) fn count(&self, link: &LinkName, turn: Turn<'_>) -> String {
        let (_, client) = link;
        let request = describe(turn.request);
        let mut kinds = self.0.lock().expect(NO_PANIC);
        for kind in request.kinds {
            // A pattern would store the secret, or never match without it.
            let has_secret = *masked_bytes(kind.name.as_bytes()) != *kind.name.as_bytes();
            let kind = RequestKind { of_clients: client == CLIENTS, ..kind };
            let has_room = kinds.len() < KINDS_MAX || kinds.contains_key(&kind);
            if !has_secret && has_room {
                *kinds.entry(kind).or_default() += 1;
            }
        }
        request.name
    }

    /// Returns each kind with its number of requests: commits first, and then the frequent ones.
    pub(super) fn kinds(&self) -> Vec<(RequestKind, u64)> {
        let mut kinds = Vec::from_iter(self.0.lock().expect(NO_PANIC).clone());
        kinds.shared_sort_by_key(|(kind, count)| (kind.purpose, std::cmp::Reverse(*count)));
        kinds
    }
}

impl Selector for Census {
    fn select(&self, link: &LinkName, turn: Turn<'_>) -> Option<Replacement> {
        self.count(link, turn);
        None
    }
}
