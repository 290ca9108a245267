//! Carries messages between the processes of nodes, the clients and the services of a run.

use std::collections::{BTreeMap, BTreeSet};
use std::os::fd::OwnedFd;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use anyhow::bail;
use serde_json::{Map, Value, json};
use tokio::sync::{Notify, oneshot};

use super::description::MessageKinds;
use super::input::NodeInput;
use super::message::{Message, WAITING_BYTES_MAX};
use super::network::{self, Latency, MessageCounts, Network};
use super::services::{self, Services};
use crate::links::{Journal, LinkName, Links, MessageLinks, Rule, Tally};
use crate::recorder::{Line, Recorder};
use crate::run_directory::RunDirectory;
use crate::workload::MaelstromProgram;

/// Who tells nodes what they must know before they serve.
const STARTER: &str = "c0";

/// The links of a run of programs for Maelstrom. Clones share them.
#[derive(Clone, Debug)]
pub(crate) struct MaelstromLinks(Arc<Shared>);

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
    /// The inputs of the nodes that run.
    inputs: BTreeMap<String, NodeInput>,
    /// Those that clients may use. The others still learn who they are.
    ready: BTreeSet<String>,
    /// Those that take no requests of other nodes yet.
    secluded: BTreeSet<String>,
    /// The clients that have sent something. Nobody else can get an answer.
    clients: BTreeSet<String>,
    /// The requests that wait for an answer, by number.
    calls: BTreeMap<u64, Call>,
    last_call: u64,
    /// The receiver of the first message for which there was no room.
    overflow: Option<String>,
}

/// A request of a client.
#[derive(Debug)]
struct Call {
    client: String,
    node: String,
    answer: oneshot::Sender<Map<String, Value>>,
}

/// A request that was sent. It is given up when this is dropped.
#[derive(Debug)]
pub(super) struct Sent {
    links: MaelstromLinks,
    number: u64,
    answer: oneshot::Receiver<Map<String, Value>>,
}

impl MaelstromLinks {
    /// Creates the links, and the record of the messages.
    pub(crate) fn open(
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
            inputs: BTreeMap::new(),
            ready: BTreeSet::new(),
            secluded: BTreeSet::new(),
            clients: BTreeSet::new(),
            calls: BTreeMap::new(),
            last_call: 0,
            overflow: None,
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
        let init = self.instruct_by(&mut state, &input, node, init);
        state.inputs.insert(node.into(), input);
        Ok((theirs, init))
    }

    /// Sends a node a request that belongs to its start, past all faults. None if it does not run.
    pub(super) fn instruct(&self, node: &str, body: Value) -> Option<Sent> {
        let mut state = self.lock();
        let input = state.inputs.remove(node)?;
        let sent = self.instruct_by(&mut state, &input, node, body);
        state.inputs.insert(node.into(), input);
        Some(sent)
    }

    fn instruct_by(&self, state: &mut State, input: &NodeInput, node: &str, body: Value) -> Sent {
        let (sent, message) = self.request(state, STARTER, node, body);
        state.record(&self.0.messages, &message);
        input.write(&message);
        sent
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

    /// Disconnects a node that has ended. Nobody waits for its answers any longer.
    pub(super) fn disconnect(&self, node: &str) {
        let mut state = self.lock();
        state.inputs.remove(node);
        state.ready.remove(node);
        state.calls.retain(|_, call| call.node != node);
    }

    /// Sends a message of a node, or says why it cannot.
    pub(super) fn send(&self, node: &str, message: Message) -> Result<(), String> {
        let mut state = self.lock();
        // A node may pass on what a client has sent it.
        if message.from != node && !state.clients.contains(&message.from) {
            return Err(format!("its `src` is {}, and the node is {node}", message.from));
        }
        if network::is_client(&message.to) && message.reply_to().is_none() {
            let why = "it goes to a client, and has no number `in_reply_to`: that is the `msg_id` \
                       of the request";
            return Err(why.into());
        }
        if message.to == STARTER {
            state.record(&self.0.messages, &message);
            state.receive(&message, self.0.recorder.now());
            return Ok(());
        }
        let is_known = match network::is_client(&message.to) {
            true => state.clients.contains(&message.to),
            false => state.network.knows(&message.to),
        };
        if !is_known {
            return Err(format!("nobody has the name {}, its `dest`", message.to));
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
        state.clients.insert(client.into());
        let (sent, message) = self.request(&mut state, client, node, body);
        self.post(&mut state, message);
        Some(sent)
    }

    /// Numbers a request, and waits for its answer.
    fn request(
        &self,
        state: &mut State,
        client: &str,
        node: &str,
        mut body: Value,
    ) -> (Sent, Message) {
        state.last_call += 1;
        let number = state.last_call;
        body["msg_id"] = number.into();
        let (sender, answer) = oneshot::channel();
        let call = Call { client: client.into(), node: node.into(), answer: sender };
        state.calls.insert(number, call);
        (Sent { links: self.clone(), number, answer }, Message::new(client, node, body))
    }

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
    fn send(&mut self, message: Message, now: Duration) {
        let to = message.to.clone();
        if !self.network.send(message, now) {
            self.overflow.get_or_insert(to);
        }
    }

    /// Delivers what has arrived by now, and what services answer at once.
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
            return messages.judge_sent(sent, &link, &described, line).is_ok();
        }
        messages.note(sent, &link, &described, None);
        true
    }

    /// Records a message that no fault can strike.
    fn record(&mut self, messages: &MessageLinks, message: &Message) {
        let link = (message.from.clone(), message.to.clone());
        messages.note(None, &link, &self.kinds.describe(message), None);
    }

    fn receive(&mut self, message: &Message, now: Duration) {
        let Message { from, to, body, .. } = message;
        if services::NAMES.contains(&to.as_str()) {
            let answer = self.services.answer(to, from, body);
            return self.send(Message::new(to, from, answer), now);
        }
        if self.secluded.contains(to) && from != to && message.reply_to().is_none() {
            return;
        }
        if let Some(input) = self.inputs.get(to) {
            if !input.write(message) {
                self.overflow.get_or_insert_with(|| to.clone());
            }
            return;
        }
        // A late answer meets nobody.
        let is_awaited =
            |number: &u64| self.calls.get(number).is_some_and(|call| call.client == *to);
        if let Some(number) = message.reply_to().filter(is_awaited)
            && let Some(call) = self.calls.remove(&number)
        {
            let _ = call.answer.send(body.clone());
        }
    }
}

impl Sent {
    /// Waits for the answer. None if the node has ended.
    pub(super) async fn answer(&mut self) -> Option<Value> {
        (&mut self.answer).await.ok().map(Value::Object)
    }
}

impl Drop for Sent {
    fn drop(&mut self) {
        self.links.lock().calls.remove(&self.number);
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
        bail!("nobody refuses messages between programs for Maelstrom")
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
        if let Some(receiver) = self.lock().overflow.take() {
            let what = format!(
                "messages to {receiver} were lost without a fault, because {} MiB were waiting: \
                 the nodes send more than they read",
                WAITING_BYTES_MAX >> 20
            );
            self.0.recorder.record(Line::nemesis("problem", json!({ "what": what })));
        }
    }
}
