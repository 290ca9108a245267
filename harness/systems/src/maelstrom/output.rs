//! What nodes write to their standard output: messages, one a line.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use faultline_base::recorder::Recorder;
use tokio::sync::oneshot;

use super::links::{MaelstromLinks, Sent};
use super::message::{Message, quoted};

/// The most bytes of a message.
pub(super) const LINE_BYTES_MAX: u64 = 16 * 1024 * 1024;

/// Reads the outputs of all nodes.
#[derive(Debug)]
pub(super) struct Outputs {
    links: MaelstromLinks,
    recorder: Arc<Recorder>,
    nodes: Mutex<BTreeMap<String, Output>>,
}

/// The output of a node since its last start.
#[derive(Debug, Default)]
struct Output {
    /// How many lines it has written.
    lines: u64,
    /// What [`Outputs::start`] returns.
    start: Option<Start>,
    /// Reports the first line that is not a message. None once it has been used.
    complaint: Option<oneshot::Sender<String>>,
}

/// A node that has started, and is not ready yet.
#[derive(Debug)]
pub(super) struct Start {
    /// The request that it must respond to before it is ready.
    pub(super) init: Sent,
    /// Reports what it wrote that is no message.
    pub(super) nonsense: oneshot::Receiver<String>,
}

impl Outputs {
    pub(super) fn new(links: MaelstromLinks, recorder: Arc<Recorder>) -> Self {
        Self { links, recorder, nodes: Mutex::default() }
    }

    /// Resets the output of a node that is starting. `init` is the request that it was sent.
    pub(super) fn begin(&self, node: &str, init: Sent) {
        let (sender, nonsense) = oneshot::channel();
        let start = Some(Start { init, nonsense });
        let output = Output { lines: 0, start, complaint: Some(sender) };
        let before = self.lock().insert(node.into(), output);
        drop(before);
    }

    /// Takes the channels that tell whether a node becomes ready. Returns them once per start.
    pub(super) fn start(&self, node: &str) -> Option<Start> {
        self.lock().get_mut(node)?.start.take()
    }

    /// Sends a line of a node as a message. Returns false if it is none. A line without an end was
    /// truncated when the node was killed.
    pub(super) fn wrote(&self, node: &str, line: &[u8]) -> bool {
        let text = String::from_utf8_lossy(line);
        let is_whole = line.ends_with(b"\n");
        if !is_whole && (line.len() as u64) < LINE_BYTES_MAX {
            return false;
        }

        let number = self.count_line(node);
        let sent = match text.trim() {
            "" => return true,
            _ if !is_whole => Err("it is longer than 16 MiB".to_string()),
            line => Message::parse(line).and_then(|message| self.links.send(node, message)),
        };
        if let Err(why) = &sent {
            self.complain(
                node,
                format!(
                    "line {number} of its standard output, {}, is no message: {why}; programs \
                     print other things to standard error",
                    quoted(&text)
                ),
            );
        }
        sent.is_ok()
    }

    /// Counts a line of a node, and returns its number, from 1.
    fn count_line(&self, node: &str) -> u64 {
        let mut nodes = self.lock();
        let output = nodes.entry(node.into()).or_default();
        output.lines += 1;
        output.lines
    }

    /// Says what is wrong with the output of a node, once after each start: to whoever waits for
    /// the node, or in the history.
    fn complain(&self, node: &str, why: String) {
        let complaint = self.lock().get_mut(node).and_then(|output| output.complaint.take());
        let Some(complaint) = complaint else { return };
        // Sending fails if nobody waits for the node any more.
        if let Err(why) = complaint.send(why) {
            let what = format!("node {node}: {why}");
            self.recorder.record_problem(&what);
        }
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<String, Output>> {
        self.nodes.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
