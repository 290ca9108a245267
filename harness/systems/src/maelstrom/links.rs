//! Carries messages between the processes of nodes, the clients and the services of a run.

use std::collections::{BTreeMap, BTreeSet};
use std::os::fd::OwnedFd;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use anyhow::bail;
use faultline_base::recorder::{Line, Recorder};
use faultline_base::run_directory::RunDirectory;
use faultline_net::{Journal, LinkName, Links, MessageLinks, Rule, Tally};
use faultline_spec::workload::MaelstromProgram;
use serde_json::{Map, Value, json};
use tokio::sync::{Notify, oneshot};

use super::calls::{CallId, Calls};
use super::description::MessageKinds;
use super::inboxes::Inboxes;
use super::input::NodeInput;
use super::message::{Message, WAITING_BYTES_MAX, quoted};
use super::names::{STARTER, is_client, is_service};
use super::network::{self, Latency, MessageCounts, Network};
use super::services::Services;

/// The links of a run of programs for Maelstrom. Clones share them.
#[derive(Clone, Debug)]
pub struct MaelstromLinks(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    recorder: Arc<Recorder>,
    /// Faults on single messages between nodes, and the record of all.
    messages: Arc<MessageLinks>,
    state: Mutex<State>,
    /// Signals that a message may arrive earlier than was known.
    changed: Notify,
}

#[derive(Debug)]
struct State {
    network: Network,
    kinds: MessageKinds,
    services: Services,
    inboxes: Inboxes,
    /// The nodes that have finished their start, so that clients may use them.
    ready: BTreeSet<String>,
    /// The nodes that take no requests from other nodes yet.
    secluded: BTreeSet<String>,
    calls: Calls,
}

/// A request that was sent. It is given up when this is dropped.
#[derive(Debug)]
pub(super) struct Sent {
    links: MaelstromLinks,
    id: CallId,
    response: oneshot::Receiver<Map<String, Value>>,
}

impl MaelstromLinks {
    /// Creates the links, and the record of the messages.
    pub fn open(
        nodes: &[String],
        program: &MaelstromProgram,
        seed: u64,
        directory: &RunDirectory,
        recorder: &Arc<Recorder>,
    ) -> anyhow::Result<Self> {
        let journal = Journal::create(&directory.file("messages.jsonl"), recorder.clone())?;
        let latency = Latency { mean: program.latency, distribution: program.latency_distribution };
        let state = State {
            network: Network::new(nodes, latency, seed),
            kinds: MessageKinds::default(),
            services: Services::new(seed),
            inboxes: Inboxes::new(nodes),
            ready: BTreeSet::new(),
            secluded: BTreeSet::new(),
            calls: Calls::default(),
        };
        Ok(Self(Arc::new(Shared {
            recorder: recorder.clone(),
            messages: Arc::new(MessageLinks::new(nodes, seed, journal)),
            state: Mutex::new(state),
            changed: Notify::new(),
        })))
    }

    /// Returns the single messages between nodes.
    pub(super) fn messages(&self) -> &Arc<MessageLinks> {
        &self.0.messages
    }

    /// Connects a node that is about to start. Returns what must be its standard input, and `init`,
    /// which is the first line that it reads.
    pub(super) fn connect(&self, node: &str, init: Value) -> std::io::Result<(OwnedFd, Sent)> {
        let (input, theirs) = NodeInput::open()?;
        let mut state = self.lock();
        state.inboxes.connect(node, input);
        Ok((theirs, self.instruct_by(&mut state, node, init)))
    }

    /// Sends a node a request that belongs to its start, past all faults. None if it does not run.
    pub(super) fn instruct(&self, node: &str, body: Value) -> Option<Sent> {
        let mut state = self.lock();
        if !state.inboxes.is_connected(node) {
            return None;
        }
        Some(self.instruct_by(&mut state, node, body))
    }

    fn instruct_by(&self, state: &mut State, node: &str, body: Value) -> Sent {
        let (sent, message) = self.request(state, STARTER, node, body);
        state.record(&self.0.messages, &message);
        state.inboxes.write(&message);
        sent
    }

    /// Stops holding messages for nodes that have sent a peer something before their `init_ok`.
    pub(super) fn release_waiting(&self) {
        self.lock().inboxes.release_waiting();
    }

    /// Keeps the requests of other nodes from a node until it is ready, as if it were still down.
    pub(super) fn seclude(&self, node: &str) {
        self.lock().secluded.insert(node.into());
    }

    /// Lets clients and other nodes use a node.
    pub(super) fn is_ready(&self, node: &str) {
        let mut state = self.lock();
        state.secluded.remove(node);
        state.ready.insert(node.into());
    }

    /// Disconnects a node that has ended. Its responses are no longer awaited.
    pub(super) fn disconnect(&self, node: &str) {
        let mut state = self.lock();
        state.inboxes.disconnect(node);
        state.ready.remove(node);
        state.calls.disconnect(node);
    }

    /// Sends a message of a node, or says why it cannot.
    pub(super) fn send(&self, node: &str, message: Message) -> Result<(), String> {
        let mut state = self.lock();
        // A node may relay a message of anybody, and leave its `src`.
        for (key, name) in [("src", &message.from), ("dest", &message.to)] {
            if !state.knows(name) {
                return Err(format!("no node or client is named {}, its `{key}`", quoted(name)));
            }
        }
        if message.to == STARTER {
            state.record(&self.0.messages, &message);
            return state.complete_start(node, &message);
        }
        if state.network.is_between_nodes(&message) {
            state.inboxes.note_sent(node);
        }
        self.post(&mut state, message);
        Ok(())
    }

    /// Sends a request of a client. None if the node does not run.
    pub(super) fn call(&self, client: &str, node: &str, body: Value) -> Option<Sent> {
        let mut state = self.lock();
        if !state.ready.contains(node) {
            return None;
        }
        let (sent, message) = self.request(&mut state, client, node, body);
        self.post(&mut state, message);
        Some(sent)
    }

    /// Numbers a request and registers it for its response. The caller sends the returned message.
    fn request(
        &self,
        state: &mut State,
        client: &str,
        node: &str,
        mut body: Value,
    ) -> (Sent, Message) {
        let (id, response) = state.calls.open(client, node);
        body["msg_id"] = id.msg_id.into();
        (Sent { links: self.clone(), id, response }, Message::new(client, node, body))
    }

    /// Puts a message on the network, delivers what is due, and wakes the task that delivers later.
    fn post(&self, state: &mut State, message: Message) {
        let now = self.0.recorder.now();
        state.send(message, now);
        state.deliver(&self.0.messages, now);
        self.0.changed.notify_one();
    }

    /// Delivers messages when they are due.
    pub(super) async fn deliver(self) {
        loop {
            let wait = {
                let mut state = self.lock();
                let now = self.0.recorder.now();
                state.deliver(&self.0.messages, now);
                state.network.next_due().map(|due| due.saturating_sub(now))
            };
            let changed = self.0.changed.notified();
            match wait {
                None => changed.await,
                Some(wait) => drop(tokio::time::timeout(wait, changed).await),
            }
        }
    }

    /// Delivers the messages that faults on single ones have delayed.
    pub(super) async fn deliver_late(self) {
        let pass_on = |_, line: Vec<u8>| {
            let message = Message::parse(&String::from_utf8_lossy(&line));
            let message = message.expect("it was parsed before");
            self.lock().receive(&message, self.0.recorder.now());
        };
        self.0.messages.deliver(pass_on).await;
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    /// Whether a node, a service or a client has this name.
    fn knows(&self, name: &str) -> bool {
        if is_client(name) { self.calls.knows(name) } else { self.network.knows(name) }
    }

    /// Takes the response of a node to `init` or `topology`.
    fn complete_start(&mut self, node: &str, message: &Message) -> Result<(), String> {
        let kind = message.body.get("type").and_then(Value::as_str);
        match message.reply_to() {
            Some(msg_id) => {
                self.calls.complete(&CallId::new(STARTER, node, msg_id), &message.body);
                self.inboxes.release(node);
                Ok(())
            }
            None if matches!(kind, Some("init_ok" | "topology_ok")) => {
                Err("it has no number `in_reply_to`: that is the `msg_id` of the request".into())
            }
            None => Ok(()),
        }
    }

    fn send(&mut self, message: Message, now: Duration) {
        let to = message.to.clone();
        if !self.network.send(message, now) {
            self.inboxes.overflow.get_or_insert(to);
        }
    }

    /// Delivers what has arrived by now, and the immediate responses of services.
    fn deliver(&mut self, messages: &MessageLinks, now: Duration) {
        loop {
            let arrived = self.network.arrivals(now);
            for lost in self.network.take_lost() {
                let link = (lost.from.clone(), lost.to.clone());
                messages.note(None, &link, &self.kinds.describe(&lost), Some("dropped"));
            }
            if arrived.is_empty() {
                return;
            }
            for message in arrived {
                if self.passes(messages, &message, now) {
                    self.receive(&message, now);
                }
            }
        }
    }

    /// Records a message that has arrived, and decides whether its receiver gets it now.
    fn passes(&mut self, messages: &MessageLinks, message: &Message, now: Duration) -> bool {
        let described = self.kinds.describe(message);
        let sent = Some(message.sent).filter(|sent| *sent < now);
        let link = (message.from.clone(), message.to.clone());
        if self.network.is_between_nodes(message) {
            let line = message.line().as_bytes();
            return messages.decide_sent(sent, &link, &described, line).is_ok();
        }
        messages.note(sent, &link, &described, None);
        true
    }

    /// Records a message that no fault can affect.
    fn record(&mut self, messages: &MessageLinks, message: &Message) {
        let link = (message.from.clone(), message.to.clone());
        messages.note(None, &link, &self.kinds.describe(message), None);
    }

    /// Hands a message to its receiver: a service, a client or a node.
    fn receive(&mut self, message: &Message, now: Duration) {
        let Message { from, to, body, .. } = message;
        if is_service(to) {
            // Two services would respond to each other for ever.
            if !is_service(from) {
                let response = self.services.response(to, from, body);
                self.send(Message::new(to, from, response), now);
            }
        } else if is_client(to) {
            match message.reply_to() {
                Some(msg_id) => self.calls.complete(&CallId::new(to, from, msg_id), body),
                None => self.calls.note_stray(to),
            }
        } else if from == to || is_service(from) {
            self.inboxes.write(message);
        } else if !self.secluded.contains(to) || message.reply_to().is_some() {
            self.inboxes.write_after_init(message);
        }
    }
}

impl Sent {
    /// Waits for the response. None if the node has ended.
    pub(super) async fn response(&mut self) -> Option<Value> {
        (&mut self.response).await.ok().map(Value::Object)
    }

    /// Whether the client has received a message without `in_reply_to` while it waited.
    pub(super) fn saw_stray(&self) -> bool {
        self.links.lock().calls.saw_stray(&self.id)
    }
}

impl Drop for Sent {
    fn drop(&mut self) {
        self.response.close();
        self.links.lock().calls.abandon(&self.id);
    }
}

impl Links for MaelstromLinks {
    fn begin(&self, fault: &str, rules: &[(LinkName, Rule)]) {
        let now = self.0.recorder.now();
        self.lock().network.mesh().begin(fault, rules, now);
    }

    fn end(&self, fault: &str) -> BTreeMap<LinkName, Tally> {
        let tallies = self.lock().network.mesh().end(fault, self.0.recorder.now());
        // What the fault has held is due now.
        self.0.changed.notify_one();
        tallies
    }

    fn refuse(&self, _links: &[LinkName]) -> anyhow::Result<()> {
        bail!("messages between Maelstrom programs cannot be rejected")
    }

    fn accept(&self, _links: &[LinkName]) -> anyhow::Result<bool> {
        Ok(true)
    }

    fn passed(&self) -> BTreeMap<LinkName, u64> {
        self.lock().network.mesh().passed()
    }

    fn probe(&self) {
        self.lock().network.probe(self.0.recorder.now());
    }

    fn data_packets(&self, tally: &Tally) -> Option<u64> {
        Some(network::messages(&tally.by_class))
    }

    fn nodes_are_silent(&self) -> bool {
        self.lock().network.counts().nodes == 0
    }

    /// Records how many messages the run took, and whether there was room for all.
    fn finish(&self) {
        let MessageCounts { clients, nodes, services } = self.lock().network.counts();
        let value = json!({ "clients": clients, "nodes": nodes, "services": services });
        self.0.recorder.record(Line::nemesis("messages", value));
        if let Some(receiver) = self.lock().inboxes.overflow.take() {
            let what = format!(
                "messages to {receiver} were lost without a fault, because {} MiB were waiting: \
                 the nodes send more than they read",
                WAITING_BYTES_MAX >> 20
            );
            self.0.recorder.record_problem(&what);
        }
    }
}
