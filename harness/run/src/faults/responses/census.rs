//! Counts the kinds of request that servers respond to.

use std::collections::BTreeMap;

use faultline_base::sanitize::secrets::masked_bytes;
use faultline_net::LinkName;
use faultline_spec::plan::CLIENTS;
use faultline_spec::workload::RequestKind;

use crate::protocols::Request;

/// The most kinds that are counted. Only paths with random words are that many.
const KINDS_MAX: usize = 100;

#[derive(Debug, Default)]
pub(super) struct Census(BTreeMap<RequestKind, u64>);

impl Census {
    pub(super) fn count(&mut self, link: &LinkName, request: &Request) {
        let (_, client) = link;
        for kind in &request.kinds {
            // Its name would store the secret, or never match without it.
            let has_secret = *masked_bytes(kind.name.as_bytes()) != *kind.name.as_bytes();
            let kind = RequestKind { of_clients: client == CLIENTS, ..kind.clone() };
            let has_room = self.0.len() < KINDS_MAX || self.0.contains_key(&kind);
            if !has_secret && has_room {
                *self.0.entry(kind).or_default() += 1;
            }
        }
    }

    /// Returns each kind with its number of requests: commits first, and then the frequent ones.
    pub(super) fn kinds(&self) -> Vec<(RequestKind, u64)> {
        let mut kinds = Vec::from_iter(self.0.clone());
        kinds.sort_by_key(|(kind, count)| (kind.purpose, std::cmp::Reverse(*count)));
        kinds
    }
}
