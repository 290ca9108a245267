//! Reads the responses that test commands get, because a load generator may always exit with 0.
//!
//! For example, `POST /orders` succeeded before the first fault, and gets only 503 after the heal.
//! That is a *veto*, which keeps the run from passing. After the heal, each kind of request must
//! succeed, or get the status that it got just before the first fault.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::hash::{BuildHasher, RandomState};
use std::net::Ipv4Addr;

use faultline_base::sanitize::secrets::masked_bytes;
use faultline_net::{Exchange, Tap};
use faultline_systems::system_file::suite::InstalledSuite;

use crate::protocols::{Statements, Status, statuses};

/// The most kinds of request. Only paths with random keys are that many, and those also count
/// under their method.
const KINDS_MAX: usize = 10_000;
/// The most successful requests that are remembered.
const REQUESTS_MAX: usize = 100_000;
/// A kind that was sent so often is worth waiting for after the heal.
const USUAL: usize = 3;
/// "Just before the first fault" means a kind's last responses, and at most so many. The last one
/// alone may be chance, such as a 404 for a missing key.
const RECENT: usize = 10;
/// The most kinds that a message names.
const NAMED_MAX: usize = 2;

/// The status code of a response. None is a success.
type Code = Option<String>;

/// The part of a run in which responses are read.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Phase {
    /// The `first` commands, which only show what can succeed twice.
    First,
    #[default]
    BeforeFaults,
    Healed,
}

/// The responses that the test commands got, sampled from their traffic.
#[derive(Default)]
pub(super) struct Responses {
    tap: Tap,
    /// The kinds of request that got a response before the first fault.
    kinds: BTreeMap<String, Kind>,
    /// The number of those responses.
    early_responses: usize,
    phase: Phase,
    /// The hashes of the requests that have succeeded before the first fault.
    succeeded: BTreeSet<u64>,
    hasher: RandomState,
    /// Whether any response on a connection could be read, by the port of its client.
    connections: BTreeMap<u16, bool>,
    /// The prepared statements of each connection.
    prepared: BTreeMap<u16, Statements>,
}

/// The responses to one kind of request.
#[derive(Default)]
struct Kind {
    /// Its last statuses before the first fault.
    recent: VecDeque<Code>,
    /// How many responses it got before the first fault.
    early_responses: usize,
    /// The position of its last such response among those of all kinds.
    last_seen: usize,
    /// Whether the very same request has succeeded twice before the first fault, as a login does.
    is_repeatable: bool,
    /// Whether it has got its status again since the heal.
    is_back: bool,
    /// The last other status since then.
    other_code: Option<String>,
    /// Whether a node that served it before has succeeded since the heal. None without a response.
    nodes: BTreeMap<Ipv4Addr, Option<bool>>,
}

impl Kind {
    /// Returns its status just before the first fault: a success if it had one then, or else the
    /// last code. The first half of its responses is left out, because a table is new only once.
    fn usual(&self) -> Option<&str> {
        let mut recent = self.recent.iter().rev().take(self.early_responses.div_ceil(2));
        let has_succeeded = recent.any(Option::is_none);
        if has_succeeded {
            return None;
        }
        self.recent.back()?.as_deref()
    }

    /// Whether a correct server may reject it when it is sent again, as it would `CREATE TABLE`. An
    /// HTTP status of 5xx is no rejection: the server says that it has failed itself.
    fn may_succeed_only_once(&self) -> bool {
        let code = self.other_code.as_deref().and_then(|code| code.parse::<u16>().ok());
        !self.is_repeatable && !matches!(code, Some(500..600))
    }

    /// Describes the change of status, if it has got only other statuses since the heal.
    fn change(&self, name: &str) -> Option<String> {
        if self.is_back {
            return None;
        }
        let code = self.other_code.as_ref()?;
        let before =
            self.usual().map_or_else(|| "succeeded".into(), |code| format!("got the code {code}"));
        Some(format!(
            "`{name}` requests {before} before the first fault, but got only other responses \
             after the heal, the last with the code {code}"
        ))
    }

    /// Notes a response before the first fault. `number` counts the responses of all kinds.
    fn add_early(&mut self, code: Code, server: Option<Ipv4Addr>, number: usize) {
        if code.is_none()
            && let Some(node) = server
        {
            self.nodes.insert(node, None);
        }
        if self.recent.len() == RECENT {
            self.recent.pop_front();
        }
        self.recent.push_back(code);
        self.early_responses += 1;
        self.last_seen = number;
    }

    /// Notes a response after the heal.
    fn add_late(&mut self, code: Code, server: Option<Ipv4Addr>) {
        let is_back = code.is_none() || code.as_deref() == self.usual();
        self.is_back |= is_back;
        if let Some(node_is_back) = server.and_then(|node| self.nodes.get_mut(&node)) {
            // None < Some(false) < Some(true), so one good response outweighs any errors.
            *node_is_back = (*node_is_back).max(Some(is_back));
        }
        self.other_code = code;
    }
}

impl Responses {
    /// Starts to listen anew, because a node that lost power has another network namespace.
    /// Traffic that cannot be seen is like traffic that cannot be read.
    pub(super) fn listen(&mut self, suite: &InstalledSuite, phase: Phase) {
        self.tap.close();
        self.prepared.clear();
        self.phase = phase;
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
        if self.phase != Phase::Healed && has_fault_begun() {
            return self.close();
        }
        exchanges.iter().for_each(|exchange| self.add(exchange));
    }

    pub(super) fn close(&mut self) {
        self.tap.close();
    }

    /// Names a kind of request whose status has not recurred since the heal.
    pub(super) fn veto(&self) -> Option<String> {
        changes(self.required_kinds())
    }

    /// Names a kind of request that was sent only at the start, and whose status has changed. That
    /// is no veto, because a request that creates a table rightly succeeds only once.
    pub(super) fn changed_setup(&self) -> Option<String> {
        changes(self.kinds.iter().filter(|(_, kind)| self.may_be_setup(kind)))
    }

    /// Names a node that alone rejects a kind of request since the heal. That is no veto, because
    /// the node may have become a replica.
    pub(super) fn rejecting_node(&self) -> Option<String> {
        self.required_kinds().filter(|(_, kind)| kind.is_back).find_map(|(name, kind)| {
            let (node, _) =
                kind.nodes.iter().find(|(_, has_success)| **has_success == Some(false))?;
            Some(format!("since the heal, `{name}` requests to {node} got only errors"))
        })
    }

    /// Whether further responses may raise or lift the veto.
    pub(super) fn are_incomplete(&self) -> bool {
        let mut open = self.required_kinds().filter(|(_, kind)| !kind.is_back);
        open.any(|(_, kind)| kind.early_responses >= USUAL || kind.other_code.is_some())
    }

    /// Whether the veto covers all connections, and there were some.
    pub(super) fn are_readable(&self) -> bool {
        !self.connections.is_empty() && self.connections.values().all(|is_readable| *is_readable)
    }

    fn add(&mut self, exchange: &Exchange) {
        let prepared = self.prepared.entry(exchange.client).or_default();
        let statuses = statuses(&masked_bytes(&exchange.request), &exchange.response, prepared);
        if self.phase != Phase::First {
            *self.connections.entry(exchange.client).or_default() |= statuses.is_some();
        }
        let statuses = statuses.unwrap_or_default();
        match self.phase {
            Phase::First => _ = self.note_success(exchange, &statuses),
            Phase::BeforeFaults => self.add_early(exchange, statuses),
            Phase::Healed => {
                for Status { kind, code } in statuses {
                    if let Some(kind) = self.kinds.get_mut(&kind) {
                        kind.add_late(code, exchange.server);
                    }
                }
            }
        }
    }

    fn add_early(&mut self, exchange: &Exchange, statuses: Vec<Status>) {
        let has_succeeded_twice = self.note_success(exchange, &statuses);
        self.early_responses += usize::from(!statuses.is_empty());
        for Status { kind, code } in statuses {
            if self.kinds.len() < KINDS_MAX || self.kinds.contains_key(&kind) {
                let kind = self.kinds.entry(kind).or_default();
                kind.is_repeatable |= has_succeeded_twice;
                kind.add_early(code, exchange.server, self.early_responses);
            }
        }
    }

    /// Remembers a request if it has succeeded. Returns whether it had done so on that node before.
    fn note_success(&mut self, exchange: &Exchange, statuses: &[Status]) -> bool {
        if statuses.iter().any(|status| status.code.is_some()) {
            return false;
        }
        let request = self.hasher.hash_one((exchange.server, &exchange.request));
        let is_known = self.succeeded.contains(&request);
        if self.succeeded.len() < REQUESTS_MAX {
            self.succeeded.insert(request);
        }
        is_known
    }

    /// Lists the kinds that must get their status again.
    fn required_kinds(&self) -> impl Iterator<Item = (&String, &Kind)> {
        self.kinds.iter().filter(|(_, kind)| !self.may_be_setup(kind))
    }

    /// Whether a kind may only set up the test. Such requests end in the first half of all
    /// responses before the first fault.
    fn may_be_setup(&self, kind: &Kind) -> bool {
        2 * kind.last_seen < self.early_responses && kind.may_succeed_only_once()
    }
}

/// Describes the first kinds whose status has changed. One may be the cause of another.
fn changes<'a>(kinds: impl Iterator<Item = (&'a String, &'a Kind)>) -> Option<String> {
    let mut changes =
        Vec::from_iter(kinds.filter_map(|(name, kind)| Some((name, kind.change(name)?))));
    // `PUT /orders` says more than `PUT`.
    if changes.iter().any(|(name, _)| name.contains(' ')) {
        changes.retain(|(name, _)| name.contains(' '));
    }
    let named = Vec::from_iter(changes.into_iter().take(NAMED_MAX).map(|(_, change)| change));
    if named.is_empty() { None } else { Some(named.join("; ")) }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each exchange is a path and a status code.
    fn veto(early: &[(&str, u16)], late: &[(&str, u16)]) -> Option<String> {
        responses(early, late).veto()
    }

    fn responses(early: &[(&str, u16)], late: &[(&str, u16)]) -> Responses {
        let mut responses = Responses::default();
        for (phase, exchanges) in [(Phase::BeforeFaults, early), (Phase::Healed, late)] {
            responses.phase = phase;
            for (path, code) in exchanges {
                let request = format!("POST {path} HTTP/1.1\r\n").into();
                let response = format!("HTTP/1.1 {code}").into();
                responses.add(&Exchange { client: 1, server: None, request, response });
            }
        }
        responses
    }

    #[test]
    fn request_must_get_its_usual_status_again_whatever_the_code() {
        for code in [409, 302] {
            assert!(veto(&[("/a", 200)], &[("/a", code)]).is_some());
        }
        assert!(veto(&[("/a", 404)], &[("/a", 500)]).unwrap().contains("got the code 404"));
        assert!(veto(&[("/a", 200), ("/a", 200), ("/a", 404)], &[("/a", 404)]).is_some());
        let primary_and_replicas = [("/a", 200), ("/a", 403), ("/a", 403)].repeat(5);
        assert!(veto(&primary_and_replicas, &[("/a", 403)]).is_some());
        assert_eq!(veto(&[("/table", 201), ("/table", 409)], &[("/table", 409)]), None);
        assert_eq!(veto(&[("/a", 201), ("/b", 404)], &[("/a", 204), ("/b", 200)]), None);
    }

    #[test]
    fn request_that_was_sent_only_at_the_start_is_no_veto() {
        let early = [("/table", 201), ("/row", 201), ("/row", 201)];
        let responses = responses(&early, &[("/table", 409), ("/row", 201)]);
        assert_eq!(responses.veto(), None);
        assert!(responses.changed_setup().unwrap().starts_with("`POST /table` requests"));
    }

    #[test]
    fn errors_of_one_node_are_named_but_are_no_veto() {
        let mut responses = Responses::default();
        for (is_healed, node, code) in
            [(false, 1, 200), (false, 2, 200), (true, 1, 200), (true, 2, 503)]
        {
            assert_eq!(responses.rejecting_node(), None);
            responses.phase = if is_healed { Phase::Healed } else { Phase::BeforeFaults };
            let request = "GET / HTTP/1.1".into();
            let response = format!("HTTP/1.1 {code}").into();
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

    #[test]
    fn request_at_the_start_is_a_veto_if_it_succeeded_twice_or_gets_a_server_error() {
        let has_veto = |paths: &[&str], code| {
            let early = Vec::from_iter(paths.iter().chain(&["/row"; 9]).map(|path| (*path, 200)));
            veto(&early, &[(paths[0], code), ("/row", 200)]).is_some()
        };
        assert!(has_veto(&["/login"], 500));
        assert!(has_veto(&["/login", "/login"], 401));
        assert!(!has_veto(&["/table/1", "/table/2"], 400));
    }
}
