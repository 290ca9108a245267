//! Determines whether a network fault touched the protocol of the system, and not only the
//! keep-alives of its transport.
//!
//! The switch sees which packets carry data. QUIC hides that from the packet relay. Where the
//! message relay observes the run, it has counted the messages. Elsewhere the roles decide: a
//! leader sends heartbeats on all its links, and the links between two followers carry votes only,
//! when there is an election.

use std::collections::BTreeMap;

use faultline_net::LinkName;
use faultline_spec::plan::CLIENTS;
use faultline_spec::workload::MessageKind;
use serde_json::{Value, json};

use super::system::TestedSystem;

/// The message counts and the leader at the start of a fault.
pub(super) struct ProtocolSnapshot {
    /// Messages that had set out on the links, where they are observed.
    messages: Option<BTreeMap<MessageKind, u64>>,
    leader: Option<String>,
    terms_led: u64,
    /// Operations that clients had begun on the nodes whose links to clients are touched.
    requests: u64,
}

/// The protocol traffic that a fault may have affected.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Touched {
    /// So many observed messages of these kinds.
    Messages(BTreeMap<MessageKind, u64>),
    /// The heartbeats and entries of a leader.
    Leader(String),
    /// The votes of an election.
    Election,
    /// So many requests of clients.
    Requests(u64),
    /// So many packets with data of programs.
    Data(u64),
    /// There was nothing to touch: no node ever sends another anything.
    Silence,
    /// Nothing but keep-alives.
    Nothing,
}

impl ProtocolSnapshot {
    pub(super) fn start(system: &TestedSystem, links: &[LinkName]) -> Self {
        Self {
            messages: system.messages().map(|messages| messages.arrived(&between_nodes(links))),
            leader: system.observer.leader().map(|leader| leader.node),
            terms_led: system.observer.terms_led(),
            requests: system.recorder.begun_on(&nodes_of_clients(links)),
        }
    }

    /// Determines the affected traffic by comparing this snapshot with the current state.
    pub(super) fn end(self, system: &TestedSystem, links: &[LinkName]) -> Touched {
        let requests = system.recorder.begun_on(&nodes_of_clients(links)) - self.requests;
        if requests > 0 {
            return Touched::Requests(requests);
        }
        let links = between_nodes(links);
        if let Some((now, before)) = system.messages().zip(self.messages) {
            let mut messages = now.arrived(&links);
            for (kind, count) in &mut messages {
                *count = count.saturating_sub(before.get(kind).copied().unwrap_or_default());
            }
            messages.retain(|_, count| *count > 0);
            return if messages.is_empty() {
                Touched::Nothing
            } else {
                Touched::Messages(messages)
            };
        }

        // The messages were not observed, so infer the traffic from the roles.
        let is_on_links = |node: &String| links.iter().any(|(from, to)| from == node || to == node);
        // An election that the fault prevented has no winner, but its votes were touched.
        let had_election = self.leader.is_none()
            || system.observer.leader().is_none()
            || system.observer.terms_led() > self.terms_led;
        match self.leader.filter(is_on_links) {
            Some(leader) => Touched::Leader(leader),
            None if links.is_empty() => Touched::Nothing,
            None if had_election => Touched::Election,
            None => Touched::Nothing,
        }
    }
}

fn between_nodes(links: &[LinkName]) -> Vec<LinkName> {
    links.iter().filter(|(from, to)| from != CLIENTS && to != CLIENTS).cloned().collect()
}

/// The nodes at the other end of links to and from clients.
fn nodes_of_clients(links: &[LinkName]) -> Vec<String> {
    let mut nodes: Vec<_> = links
        .iter()
        .filter_map(|(from, to)| match (from == CLIENTS, to == CLIENTS) {
            (true, _) => Some(to.clone()),
            (_, true) => Some(from.clone()),
            _ => None,
        })
        .collect();
    nodes.sort();
    nodes.dedup();
    nodes
}

impl Touched {
    /// Whether more than keep-alives was touched.
    pub(super) fn is_effect(&self) -> bool {
        !matches!(self, Self::Nothing | Self::Data(0))
    }

    /// In words: `12 heartbeat messages set out`.
    pub(super) fn describe(&self) -> String {
        match self {
            Self::Messages(messages) => {
                let kinds = messages.iter().map(|(kind, count)| format!("{count} {kind}"));
                format!("messages under way: {}", kinds.collect::<Vec<_>>().join(", "))
            }
            Self::Leader(leader) => format!("{leader} led on these links"),
            Self::Election => "there was an election in that time".into(),
            Self::Requests(count) => format!("clients sent {count} requests in that time"),
            Self::Data(0) => "no data: at most acknowledgements and keep-alives".into(),
            Self::Data(count) => format!("{count} of them with data"),
            Self::Silence => {
                "the nodes never send each other anything: they only talk to clients and services"
                    .into()
            }
            Self::Nothing => "keep-alives only: no leader on these links and no election".into(),
        }
    }

    /// Returns the evidence for the history.
    pub(super) fn evidence(&self) -> Value {
        match self {
            Self::Messages(messages) => json!({ "messages": messages }),
            Self::Leader(leader) => json!({ "leader": leader }),
            Self::Election => json!("election"),
            Self::Requests(count) => json!({ "requests": count }),
            Self::Data(count) => json!({ "data_packets": count }),
            Self::Silence => json!("silence"),
            Self::Nothing => Value::Null,
        }
    }
}
