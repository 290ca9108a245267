//! The veto for load generators that always exit with 0: a kind of request that succeeded before
//! the first fault gets only error codes after the heal.

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;

use faultline_base::sanitize::secrets::masked_bytes;
use faultline_net::{Exchange, Tap};
use faultline_systems::system_file::suite::InstalledSuite;

use super::protocols::{Statements, Status, statuses};

/// The most kinds of request. Only paths with random keys are that many, and those also count
/// under their method.
const KINDS_MAX: usize = 10_000;
/// A kind that succeeded so often is worth waiting for after the heal.
const USUAL: usize = 3;

#[derive(Default)]
pub(super) struct Responses {
    tap: Tap,
    /// Those that succeeded before the first fault.
    kinds: BTreeMap<String, Kind>,
    is_healed: bool,
    /// Whether any response on a connection could be read, by the port of its client.
    connections: BTreeMap<u16, bool>,
    prepared: BTreeMap<u16, Statements>,
}

#[derive(Default)]
struct Kind {
    early_successes: usize,
    has_late_success: bool,
    late_error: Option<String>,
    /// Whether a node that served it before has succeeded since the heal. None without a response.
    nodes: BTreeMap<Ipv4Addr, Option<bool>>,
}

impl Responses {
    /// Starts to listen anew, because a node that lost power has another network namespace.
    /// Traffic that cannot be seen is like traffic that cannot be read.
    pub(super) fn listen(&mut self, suite: &InstalledSuite, is_healed: bool) {
        self.tap.close();
        self.prepared.clear();
        self.is_healed = is_healed;
        let nodes = BTreeSet::from_iter(suite.commands.iter().flat_map(|it| &it.nodes));
        if nodes.is_empty() {
            let _ = self.tap.listen();
        }
        for network in nodes.into_iter().filter_map(|node| suite.network(node)) {
            let _ = network.within(|| self.tap.listen());
        }
    }

    /// Reads the traffic since the last call, unless a fault may have affected it.
    pub(super) fn sample(&mut self, has_fault_begun: impl Fn() -> bool) {
        let exchanges = self.tap.sample();
        if !self.is_healed && has_fault_begun() {
            return self.close();
        }
        exchanges.iter().for_each(|exchange| self.add(exchange));
    }

    pub(super) fn close(&mut self) {
        self.tap.close();
    }

    /// Names a kind of request that has got only errors since the heal.
    pub(super) fn veto(&self) -> Option<String> {
        let mut open = self.kinds.iter().filter(|(_, kind)| !kind.has_late_success);
        let (name, code) = open.find_map(|(name, kind)| Some((name, kind.late_error.as_ref()?)))?;
        Some(format!(
            "`{name}` requests succeeded before the first fault, but got only errors after the \
             heal, the last with the code {code}"
        ))
    }

    /// Names a node that alone rejects a kind of request since the heal. That is no veto, because
    /// the node may have become a replica.
    pub(super) fn rejecting_node(&self) -> Option<String> {
        self.kinds.iter().find_map(|(name, kind)| {
            let (node, _) =
                kind.nodes.iter().find(|(_, has_success)| **has_success == Some(false))?;
            Some(format!("since the heal, `{name}` requests to {node} got only errors"))
        })
    }

    /// Whether further responses may raise or lift the veto.
    pub(super) fn are_incomplete(&self) -> bool {
        let mut open = self.kinds.values().filter(|kind| !kind.has_late_success);
        open.any(|kind| kind.early_successes >= USUAL || kind.late_error.is_some())
    }

    /// Whether the veto covers all connections, and there were some.
    pub(super) fn are_readable(&self) -> bool {
        !self.connections.is_empty() && self.connections.values().all(|is_readable| *is_readable)
    }

    fn add(&mut self, exchange: &Exchange) {
        let prepared = self.prepared.entry(exchange.client).or_default();
        let statuses = statuses(&masked_bytes(&exchange.request), &exchange.response, prepared);
        *self.connections.entry(exchange.client).or_default() |= statuses.is_some();
        for Status { kind, error } in statuses.into_iter().flatten() {
            if !self.is_healed {
                if error.is_none() && self.kinds.len() < KINDS_MAX {
                    let kind = self.kinds.entry(kind).or_default();
                    kind.early_successes += 1;
                    kind.nodes.extend(exchange.server.map(|node| (node, None)));
                }
            } else if let Some(kind) = self.kinds.get_mut(&kind) {
                kind.has_late_success |= error.is_none();
                if let Some(has_success) =
                    exchange.server.and_then(|node| kind.nodes.get_mut(&node))
                {
                    *has_success = (*has_success).max(Some(error.is_none()));
                }
                kind.late_error = error;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each exchange is a path and a status code.
    fn veto(early: &[(&str, u16)], late: &[(&str, u16)]) -> Option<String> {
        let mut responses = Responses::default();
        for (is_healed, exchanges) in [(false, early), (true, late)] {
            responses.is_healed = is_healed;
            for (path, code) in exchanges {
                let request = format!("POST {path} HTTP/1.1\r\n").into();
                let response = format!("HTTP/1.1 {code}").into();
                responses.add(&Exchange { client: 1, server: None, request, response });
            }
        }
        responses.veto()
    }

    #[test]
    fn errors_of_one_node_are_named_but_are_no_veto() {
        let mut responses = Responses::default();
        for (is_healed, node, code) in
            [(false, 1, 200), (false, 2, 200), (true, 1, 200), (true, 2, 503)]
        {
            assert_eq!(responses.rejecting_node(), None);
            responses.is_healed = is_healed;
            let (request, response) = ("GET / HTTP/1.1".into(), format!("HTTP/1.1 {code}").into());
            let server = Some(Ipv4Addr::new(10, 0, 0, node));
            responses.add(&Exchange { client: 1, server, request, response });
        }
        assert!(responses.rejecting_node().unwrap().contains("10.0.0.2"));
        assert_eq!(responses.veto(), None);
    }

    #[test]
    fn veto_needs_an_early_success_and_only_errors_after_the_heal() {
        let hidden = veto(&[("/put", 200), ("/get", 200)], &[("/put", 503), ("/get", 200)]);
        assert!(hidden.unwrap().starts_with("`POST /put` requests"));
        assert!(veto(&[("/anna", 200)], &[("/bert", 502)]).is_some());
        assert_eq!(veto(&[("/a", 200)], &[("/a", 503), ("/a", 200), ("/a", 503)]), None);
        assert_eq!(veto(&[("/missing", 404)], &[("/missing", 404)]), None);
        assert_eq!(veto(&[("/a", 200)], &[]), None);
    }
}
