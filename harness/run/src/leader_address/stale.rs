//! Finds the requests that an application still sends to a former leader.
//!
//! For example, a pool keeps its connections after a failover, and each `SET` gets `READONLY`. Such
//! requests are *stale* until the leader accepts one of their kind, or any write of that client. An
//! error that they also got before the first fault does not count, such as that of a probe.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddrV4;
use std::sync::Arc;
use std::time::Duration;

use checker::run_checks::commands::StaleConnections;
use faultline_net::Connection;
use faultline_spec::plan::CLIENTS;

use super::LeaderAddress;
use crate::protocols::Request;

/// The most kinds of request that are remembered. Only paths with random words are that many.
const KINDS_MAX: usize = 1_000;

/// A client, and the names of the kinds in one of its requests.
type Kind = (String, Vec<String>);

/// A request that has got a response.
pub(crate) struct Response<'a> {
    pub(crate) connection: Connection<'a>,
    /// When the connection had its first request.
    pub(crate) opened: Duration,
    pub(crate) request: &'a Request,
    /// The code of the response, if that is an error.
    pub(crate) error: Option<String>,
}

#[derive(Debug)]
pub(crate) struct StaleRequests {
    address: Arc<LeaderAddress>,
    has_commands: bool,
    /// What was sent before the first command. A probe says nothing about the application.
    probes: BTreeSet<Kind>,
    /// The errors from before the first fault.
    usual: BTreeSet<(Kind, String)>,
    stale: BTreeMap<Kind, (Refusal, Attempts)>,
}

/// An error of a former leader.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Refusal {
    node: String,
    /// When the address left the node.
    since: Duration,
    error: String,
}

#[derive(Debug, Default)]
struct Attempts {
    requests: usize,
    /// When each connection was opened, by the addresses of client and server.
    connections: BTreeMap<[SocketAddrV4; 2], Duration>,
}

impl StaleRequests {
    pub(crate) fn new(address: Arc<LeaderAddress>) -> Self {
        Self {
            address,
            has_commands: false,
            probes: BTreeSet::new(),
            usual: BTreeSet::new(),
            stale: BTreeMap::new(),
        }
    }

    pub(crate) fn note_first_command(&mut self) {
        self.has_commands = true;
    }

    pub(crate) fn add(&mut self, response: Response<'_>) {
        let (server, client) = response.connection.link;
        if client != CLIENTS && !self.address.is_application(client) {
            return;
        }
        let names = response.request.kinds.iter().map(|kind| kind.name.clone());
        let kind = (client.clone(), Vec::from_iter(names));
        if !self.has_commands && client == CLIENTS && self.probes.len() < KINDS_MAX {
            self.probes.insert(kind.clone());
        }

        match response.error.clone() {
            Some(error) => self.add_error(kind, error, &response),
            None if self.address.node().as_ref() == Some(server) => {
                self.add_success_of_leader(&kind, response.request);
            }
            None => {}
        }
    }

    /// Sums up the most frequent error of a node other than the one that leads now.
    pub(crate) fn summary(&self, leader: &str) -> Option<StaleConnections> {
        let mut totals = BTreeMap::<&Refusal, Attempts>::new();
        for (refusal, attempts) in self.stale.values().filter(|(it, _)| it.node != leader) {
            let total = totals.entry(refusal).or_default();
            total.requests += attempts.requests;
            total.connections.extend(&attempts.connections);
        }
        let (refusal, total) = totals.into_iter().max_by_key(|(_, total)| total.requests)?;
        let stayed = total.connections.values().filter(|opened| **opened < refusal.since).count();
        Some(StaleConnections {
            node: refusal.node.clone(),
            since: refusal.since.as_nanos() as u64,
            stayed,
            opened: total.connections.len() - stayed,
            requests: total.requests,
            error: refusal.error.clone(),
        })
    }

    fn add_success_of_leader(&mut self, kind: &Kind, request: &Request) {
        self.stale.remove(kind);
        let may_write = !request.kinds.is_empty() && !request.is_read();
        if may_write && !self.probes.contains(kind) {
            self.stale.retain(|(client, _), _| *client != kind.0);
        }
    }

    fn add_error(&mut self, kind: Kind, error: String, response: &Response<'_>) {
        let Response { connection, opened, .. } = *response;
        let (server, _) = connection.link;
        let earlier = self.stale.remove(&kind);
        let Some(refusal) = self.refusal(&kind, server, error) else { return };
        let earlier = earlier.filter(|(same, _)| *same == refusal);
        let mut attempts = earlier.map(|(_, attempts)| attempts).unwrap_or_default();
        attempts.requests += 1;
        attempts.connections.insert(connection.ends, opened);
        if self.stale.len() < KINDS_MAX {
            self.stale.insert(kind, (refusal, attempts));
        }
    }

    /// Returns an error as a refusal, if it is unusual and comes from a former leader.
    fn refusal(&mut self, kind: &Kind, server: &str, error: String) -> Option<Refusal> {
        let seen = (kind.clone(), error.clone());
        if self.address.recorder.first_fault().is_none() && self.usual.len() < KINDS_MAX {
            self.usual.insert(seen);
            return None;
        }
        let since = self.address.left(server)?;
        let is_usual = self.usual.contains(&seen);
        if is_usual { None } else { Some(Refusal { node: server.into(), since, error }) }
    }
}
