//! The last step of a message to a node: it is held while the node starts, gets its `id`, and is
//! written to the standard input.

use std::collections::BTreeMap;

use super::input::NodeInput;
use super::message::{Message, WAITING_BYTES_MAX};

/// The inboxes of all nodes.
#[derive(Debug)]
pub(super) struct Inboxes {
    /// The inputs of the nodes that run.
    inputs: BTreeMap<String, NodeInput>,
    /// What peers have sent to the nodes that have not responded to `init` yet.
    held: BTreeMap<String, Held>,
    next_id: u64,
    /// The receiver of the first message for which there was no room.
    pub(super) overflow: Option<String>,
}

#[derive(Debug, Default)]
struct Held {
    messages: Vec<Message>,
    bytes: usize,
    /// Whether the node has sent a peer a message, so that its `init_ok` may wait for one.
    has_asked_peer: bool,
}

impl Inboxes {
    /// Holds messages from the beginning, because some nodes start before others.
    pub(super) fn new(nodes: &[String]) -> Self {
        let held = nodes.iter().map(|node| (node.clone(), Held::default())).collect();
        Self { inputs: BTreeMap::new(), held, next_id: 0, overflow: None }
    }

    pub(super) fn connect(&mut self, node: &str, input: NodeInput) {
        self.inputs.insert(node.into(), input);
        self.held.entry(node.into()).or_default();
    }

    pub(super) fn disconnect(&mut self, node: &str) {
        self.inputs.remove(node);
        self.held.remove(node);
    }

    pub(super) fn is_connected(&self, node: &str) -> bool {
        self.inputs.contains_key(node)
    }

    /// Writes a message, unless its receiver is down.
    pub(super) fn write(&mut self, message: &Message) {
        let Some(input) = self.inputs.get(&message.to) else { return };
        if !input.write(message.numbered_line(self.next_id)) {
            self.overflow.get_or_insert_with(|| message.to.clone());
        }
        self.next_id += 1;
    }

    /// Writes a message as soon as its receiver has responded to `init`, or at once if it is a
    /// response that the receiver waits for.
    pub(super) fn write_after_init(&mut self, message: &Message) {
        let Some(held) = self.held.get_mut(&message.to) else { return self.write(message) };
        if held.has_asked_peer && message.reply_to().is_some() {
            return self.write(message);
        }
        if held.bytes + message.line().len() > WAITING_BYTES_MAX {
            self.overflow.get_or_insert_with(|| message.to.clone());
            return;
        }
        held.bytes += message.line().len();
        held.messages.push(message.clone());
    }

    /// Writes what was held for a node, and holds nothing further.
    pub(super) fn release(&mut self, node: &str) {
        for message in self.held.remove(node).unwrap_or_default().messages {
            self.write(&message);
        }
    }

    /// Notes that a node has sent a peer a message.
    pub(super) fn note_sent(&mut self, node: &str) {
        if let Some(held) = self.held.get_mut(node) {
            held.has_asked_peer = true;
        }
    }

    /// Releases the nodes that may wait for a peer before they respond to `init`.
    pub(super) fn release_waiting(&mut self) {
        let waiting = self.held.iter().filter(|(_, held)| held.has_asked_peer);
        for node in waiting.map(|(node, _)| node.clone()).collect::<Vec<_>>() {
            self.release(&node);
        }
    }
}
