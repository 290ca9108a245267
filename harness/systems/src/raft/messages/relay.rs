//! The sockets and tasks of the message relay.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;

use anyhow::Context;
use faultline_net::{LinkName, MessageLinks};
use node::raft::NodeId;
use node::transport::{Identity, PEER_ALPN, client_config, dialing, listening};
use quinn::Endpoint;
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;

use super::pump::Pump;

/// The relays of all directed links between the nodes of a run. They stop when this is dropped.
#[derive(Debug)]
pub struct MessageRelay {
    messages: Arc<MessageLinks>,
    /// The address that the sender of each link dials.
    entrances: BTreeMap<LinkName, SocketAddr>,
    /// The endpoints from which the relay dials on behalf of each node.
    dialers: BTreeMap<String, Endpoint>,
    _tasks: JoinSet<()>,
}

impl MessageRelay {
    /// Opens the relays between all pairs of `nodes`. `onward(from, to)` returns the address at
    /// which the relay reaches `to` on behalf of `from`.
    pub fn open(
        nodes: &[String],
        certificates: &Path,
        messages: Arc<MessageLinks>,
        onward: impl Fn(&str, &str) -> SocketAddr,
    ) -> anyhow::Result<Self> {
        let mut entrances = BTreeMap::new();
        let mut dialers = BTreeMap::new();
        let mut late_queues = BTreeMap::new();
        let mut tasks = JoinSet::new();

        for from in nodes {
            // Towards receivers, the relay poses as `from`.
            let identity = load(certificates, from, None)?;
            let dialer = dialing()?;
            let config = client_config(&identity, PEER_ALPN)?;
            dialers.insert(from.clone(), dialer.clone());
            for to in nodes.iter().filter(|to| *to != from) {
                // Towards the sender, it poses as `to`.
                let name = (from.clone(), to.clone());
                let identity = load(certificates, to, Some(from))?;
                let endpoint = listening(SocketAddr::from(([127, 0, 0, 1], 0)), &identity)?;
                entrances.insert(name.clone(), endpoint.local_addr()?);

                let (sender, due) = mpsc::unbounded_channel();
                late_queues.insert(name.clone(), sender);
                let pump = Pump {
                    name,
                    messages: messages.clone(),
                    connection: watch::Sender::new(None),
                    endpoint,
                    dialer: dialer.clone(),
                    config: config.clone(),
                    onward: onward(from, to),
                };
                tasks.spawn(pump.clone().send_late(due));
                tasks.spawn(pump.accept());
            }
        }

        // When a delayed message is due, pass it to the pump of its link.
        let links = messages.clone();
        tasks.spawn(async move {
            links.deliver(|link, frame| drop(late_queues[&link].send(frame))).await;
        });
        Ok(Self { messages, entrances, dialers, _tasks: tasks })
    }

    /// Returns the links between the nodes, as faults and events see them.
    pub fn messages(&self) -> &Arc<MessageLinks> {
        &self.messages
    }

    /// Returns the address that `from` must dial to reach `to`.
    pub fn entrance(&self, from: &str, to: &str) -> SocketAddr {
        self.entrances[&(from.to_string(), to.to_string())]
    }

    /// Returns the address from which the relay dials others on behalf of a node.
    pub fn dialer(&self, node: &str) -> anyhow::Result<SocketAddr> {
        Ok(self.dialers[node].local_addr()?)
    }
}

/// Loads the identity of the node `name`, with `peer` as its only peer.
fn load(certificates: &Path, name: &str, peer: Option<&str>) -> anyhow::Result<Identity> {
    let peers: Vec<NodeId> = peer.and_then(|peer| peer.parse().ok()).into_iter().collect();
    Identity::load(certificates, name, peers)
        .with_context(|| format!("the message relay cannot act as a proxy for {name}"))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use faultline_base::recorder::Recorder;
    use faultline_net::{Journal, Occurrence};
    use faultline_spec::workload::{MessageKind, Messages};
    use node::raft::{Body, Entry, LogIndex, Message, Payload, Term};
    use node::transport::{Authority, Peers, decode};
    use quinn::Connection;

    use super::super::pump::read;
    use super::*;

    /// Two nodes connected by a relay: n1 sends, n2 receives.
    struct Ends {
        relay: MessageRelay,
        sender: Arc<Peers>,
        receiver: Endpoint,
        connection: Option<Connection>,
        /// How long the receiver takes to respond to a handshake.
        handshake: Duration,
        directory: tempfile::TempDir,
        _dialer: Endpoint,
    }

    async fn ends() -> Ends {
        let directory = tempfile::tempdir().unwrap();
        let names = ["n1".to_string(), "n2".to_string()];
        Authority::new().unwrap().write(directory.path(), &names).unwrap();
        let identity = |name: &str, peer: &str| load(directory.path(), name, Some(peer)).unwrap();
        let receiver =
            listening(SocketAddr::from(([127, 0, 0, 1], 0)), &identity("n2", "n1")).unwrap();
        let address = receiver.local_addr().unwrap();
        let recorder = Recorder::create(&directory.path().join("history.jsonl")).unwrap();
        let journal =
            Journal::create(&directory.path().join("messages.jsonl"), Arc::new(recorder)).unwrap();
        let messages = Arc::new(MessageLinks::new(&names, 1, journal));
        let relay = MessageRelay::open(&names, directory.path(), messages, |_, _| address).unwrap();
        let dialer = dialing().unwrap();
        let addresses = BTreeMap::from([("n2".parse().unwrap(), relay.entrance("n1", "n2"))]);
        let sender = Peers::dial(&dialer, &identity("n1", "n2"), &addresses, |_| {}).unwrap();
        let sender = Arc::new(sender);
        let connection = None;
        let handshake = Duration::ZERO;
        Ends { relay, sender, receiver, connection, handshake, directory, _dialer: dialer }
    }

    fn append(term: u64, index: u64) -> Message {
        let entry = Entry { index: LogIndex(index), term: Term(term), payload: Payload::Noop };
        let prev_index = LogIndex(index - 1);
        let prev_term = Term(term);
        let entries = vec![entry];
        let commit = LogIndex(0);
        Message {
            term: Term(term),
            body: Body::AppendEntries { prev_index, prev_term, entries, commit, round: index },
        }
    }

    fn vote(term: u64) -> Message {
        Message { term: Term(term), body: Body::RequestVoteReply { granted: true } }
    }

    impl Ends {
        fn send(&self, message: &Message) {
            self.sender.send("n2".parse().unwrap(), message.clone());
        }

        /// Returns the next message that n2 receives from the relay, which poses as n1.
        async fn receive(&mut self) -> Message {
            loop {
                let connection = match &self.connection {
                    Some(connection) => connection.clone(),
                    None => {
                        let incoming = self.receiver.accept().await.unwrap();
                        tokio::time::sleep(self.handshake).await;
                        let Ok(connection) = incoming.await else { continue };
                        self.connection.insert(connection).clone()
                    }
                };
                match connection.accept_uni().await {
                    Ok(stream) => return decode(&read(stream).await.unwrap()).unwrap(),
                    Err(_) => self.connection = None,
                }
            }
        }

        /// Waits until the connection is open. Messages sent earlier are lost, as between real
        /// nodes.
        async fn connect(&mut self) {
            let probe = vote(1);
            loop {
                self.send(&probe);
                let received =
                    tokio::time::timeout(Duration::from_millis(100), self.receive()).await;
                if received.is_ok() {
                    break;
                }
            }
            while let Ok(message) =
                tokio::time::timeout(Duration::from_millis(200), self.receive()).await
            {
                assert_eq!(message, probe);
            }
        }
    }

    fn link() -> Vec<LinkName> {
        vec![("n1".into(), "n2".into())]
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn idle_relay_neither_loses_nor_reorders_messages() {
        let mut ends = ends().await;
        ends.connect().await;
        for index in 1..=500 {
            ends.send(&append(2, index));
        }
        for index in 1..=500 {
            assert_eq!(ends.receive().await, append(2, index));
        }
        ends.relay.messages().finish();
        let history = std::fs::read_to_string(ends.directory.path().join("history.jsonl")).unwrap();
        assert_eq!(history.lines().count(), 1, "{history}");
        assert!(history.contains(r#""f":"wire-leader""#) && history.contains(r#""node":"n1""#));
        let messages =
            std::fs::read_to_string(ends.directory.path().join("messages.jsonl")).unwrap();
        let appends = messages.lines().filter(|line| line.contains("append_entries")).count();
        assert_eq!(appends, 500);
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn faults_drop_duplicate_and_hold_messages_by_kind() {
        let mut ends = ends().await;
        ends.connect().await;
        let appends =
            || Messages { kinds: vec![MessageKind::APPEND_ENTRIES], ..Default::default() };
        let rule = Messages { drop: 1.0, ..appends() };
        ends.relay.messages().begin("lost", &link(), &rule);
        ends.send(&append(2, 1));
        ends.send(&vote(2));
        assert_eq!(ends.receive().await, vote(2));
        assert_eq!(ends.relay.messages().end("lost")[&link()[0]].counters.dropped, 1);

        let behind = Some(Duration::from_millis(5));
        let rule = Messages { duplicate: 1.0, behind, ..appends() };
        ends.relay.messages().begin("doubled", &link(), &rule);
        ends.send(&append(2, 2));
        assert_eq!([ends.receive().await, ends.receive().await], [append(2, 2), append(2, 2)]);
        assert_eq!(ends.relay.messages().end("doubled")[&link()[0]].counters.duplicated, 1);

        let rule = Messages { hold: true, ..appends() };
        ends.relay.messages().begin("held", &link(), &rule);
        let mut watch = ends.relay.messages().watch(&link(), &Occurrence { kinds: vec![], nth: 2 });
        ends.send(&append(2, 3));
        ends.send(&vote(2));
        assert_eq!(watch.seen().await, Some(link()[0].clone()));
        assert_eq!(ends.receive().await, vote(2));
        assert_eq!(ends.relay.messages().end("held")[&link()[0]].counters.held, 1);
        assert_eq!(ends.receive().await, append(2, 3));

        ends.relay.messages().finish();
        let journal = ends.directory.path().join("messages.jsonl");
        let lines = std::fs::read_to_string(journal).unwrap();
        let late = lines.lines().filter(|line| line.contains(r#""sent":"#)).count();
        assert_eq!(late, 2, "the copy and the held one: {lines}");
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn sender_reconnects_after_the_receiver_closed_its_connection() {
        let mut ends = ends().await;
        ends.connect().await;
        let connection = ends.connection.take().unwrap();
        connection.close(0u32.into(), b"restart");
        // The sender dials again and reaches the receiver.
        ends.connect().await;
        ends.send(&append(3, 1));
        assert_eq!(ends.receive().await, append(3, 1));
    }

    /// A node dials again long before that. On an overloaded host, its attempts must not end each
    /// other.
    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn slow_handshakes_succeed() {
        let mut ends = ends().await;
        ends.handshake = Duration::from_millis(400);
        let sender = ends.sender.clone();
        let sending = tokio::spawn(async move {
            loop {
                sender.send("n2".parse().unwrap(), vote(2));
                tokio::time::sleep(Duration::from_millis(50)).await;
            }
        });
        let received = tokio::time::timeout(Duration::from_secs(30), ends.receive()).await;
        assert_eq!(received.expect("the ends were never connected"), vote(2));
        sending.abort();
    }
}
