//! What nodes print: lines that say who leads, or that a node is ready.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use faultline_base::recorder::Recorder;
use tokio::sync::mpsc::{self, UnboundedReceiver, UnboundedSender};
use tokio::sync::watch;

use crate::LeaderClaim;
use crate::system_file::file::request::Request;
use crate::system_file::file::{Leadership, SystemFile};

/// Reads the output of all nodes.
#[derive(Clone, Debug)]
pub(crate) struct Output {
    file: Arc<SystemFile>,
    recorder: Arc<Recorder>,
    nodes: watch::Sender<BTreeMap<String, NodeOutput>>,
    /// The leadership that was reported last, by term. It outlives its node.
    newest: Arc<Mutex<Option<Led>>>,
    /// The node that reported a leadership last, whatever its term.
    last_leader: watch::Sender<Option<String>>,
    claims: UnboundedSender<LeaderClaim>,
    unread_claims: Arc<Mutex<Option<UnboundedReceiver<LeaderClaim>>>>,
}

/// What a node has printed since its last start.
#[derive(Clone, Debug, Default)]
struct NodeOutput {
    incarnation: u64,
    /// A time before the process started. None after its end.
    started: Option<Duration>,
    is_ready: bool,
    /// The latest line that says that it leads.
    led: Option<Led>,
}

/// A line by which a node reported that it leads.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Led {
    pub(crate) term: Option<u64>,
    pub(crate) at: Duration,
}

impl Output {
    pub(crate) fn new(file: &Arc<SystemFile>, recorder: Arc<Recorder>) -> Self {
        let (nodes, newest, last_leader) = Default::default();
        let (claims, receiver) = mpsc::unbounded_channel();
        let unread_claims = Arc::new(Mutex::new(Some(receiver)));
        Self { file: file.clone(), recorder, nodes, newest, last_leader, claims, unread_claims }
    }

    /// Returns the lines about leadership, to the first caller.
    pub(crate) fn take_claims(&self) -> Option<UnboundedReceiver<LeaderClaim>> {
        self.unread_claims.lock().expect("no thread panics while it holds the claims").take()
    }

    /// Takes note of a line.
    pub(crate) fn printed(&self, node: &str, incarnation: u64, line: &[u8]) {
        let line = String::from_utf8_lossy(line);
        let line = line.trim_end();
        if let Request::Log(pattern) = &self.file.ready_of(node).request
            && pattern.matches(line)
        {
            self.set_ready(node, incarnation);
        }

        let Leadership::Sources(sources) = &self.file.leader else { return };
        if !self.file.may_lead(node) {
            return;
        }
        for source in sources {
            if let Request::Log(pattern) = &source.request
                && pattern.matches(line)
            {
                let led = Led { term: pattern.number(line), at: self.recorder.now() };
                self.handle_leader_line(node, incarnation, led);
            }
        }
    }

    /// Notes that a node says that it leads.
    fn handle_leader_line(&self, node: &str, incarnation: u64, led: Led) {
        // The lock keeps the claims of two nodes in the same order for all who read them.
        let mut newest = self.newest();
        *newest = newest.max(Some(led));
        self.last_leader.send_replace(Some(node.into()));
        let mut started = None;
        self.update(node, incarnation, |output| {
            output.led = Some(led);
            started = output.started;
        });
        let claim = LeaderClaim { node: node.into(), term: led.term, source: Some("log"), started };
        // Nobody listens once the run has ended.
        let _ = self.claims.send(claim);
    }

    /// Notes that a process is about to start. All earlier ones of its node have ended.
    pub(crate) fn starts(&self, node: &str, incarnation: u64) {
        let started = Some(self.recorder.now());
        self.update(node, incarnation, |output| {
            *output = NodeOutput { incarnation, started, ..NodeOutput::default() };
        });
    }

    pub(crate) fn set_ready(&self, node: &str, incarnation: u64) {
        self.update(node, incarnation, |output| output.is_ready = true);
    }

    /// Returns the incarnation of a node that runs, and has been ready since its start.
    pub(crate) fn ready_incarnation(&self, node: &str) -> Option<u64> {
        let is_up = |output: &&NodeOutput| output.is_ready && output.started.is_some();
        self.nodes.borrow().get(node).filter(is_up).map(|output| output.incarnation)
    }

    /// Waits until a node has printed the line that says that it is ready.
    pub(crate) async fn ready(&self, node: &str, incarnation: u64) {
        let is_ready = |nodes: &BTreeMap<String, NodeOutput>| {
            nodes
                .get(node)
                .is_some_and(|output| output.incarnation == incarnation && output.is_ready)
        };
        let _ = self.nodes.subscribe().wait_for(is_ready).await;
    }

    /// Returns when a node last reported that it leads, unless it has ended since, or another node
    /// has reported that for a later time. Logs seldom report that a leader was deposed.
    pub(crate) fn led(&self, node: &str) -> Option<Led> {
        let newest = *self.newest();
        self.nodes.borrow().get(node)?.led.filter(|led| Some(*led) >= newest)
    }

    /// Lists the running nodes that have reported that they lead the newest term.
    pub(crate) fn claimants(&self) -> Vec<String> {
        let Some(term) = self.newest().and_then(|led| led.term) else { return Vec::new() };
        let nodes = self.nodes.borrow();
        let claims = nodes.iter().filter(|(_, it)| it.led.is_some_and(|it| it.term == Some(term)));
        claims.map(|(node, _)| node.clone()).collect()
    }

    pub(crate) fn last_leader(&self) -> Option<String> {
        self.last_leader.borrow().clone()
    }

    /// Returns a time before the running process of a node started.
    pub(crate) fn started(&self, node: &str) -> Option<Duration> {
        self.nodes.borrow().get(node)?.started
    }

    fn newest(&self) -> MutexGuard<'_, Option<Led>> {
        self.newest.lock().expect("no thread panics while it holds the leadership")
    }

    /// Takes note that a node has ended.
    pub(crate) fn stopped(&self, node: &str) {
        self.nodes.send_modify(|nodes| {
            nodes.remove(node);
        });
    }

    /// Changes what is known of an incarnation. A newer incarnation replaces the state of an older
    /// one.
    fn update(&self, node: &str, incarnation: u64, change: impl FnOnce(&mut NodeOutput)) {
        self.nodes.send_modify(|nodes| {
            let output = nodes.entry(node.to_string()).or_default();
            if incarnation < output.incarnation {
                // A late line of an earlier process says nothing of the current one.
                return change(&mut NodeOutput::default());
            }
            if output.incarnation != incarnation {
                *output = NodeOutput { incarnation, ..NodeOutput::default() };
            }
            change(output);
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn deposed_leader_leads_no_more_even_when_its_successor_is_down() {
        let yaml = r"{ node: { program: x }, ready: { tcp: { port: 1 } }, clients: {},
                       leader: { log: 'leader of term (\d+)' } }";
        let file: Arc<SystemFile> = Arc::new(serde_yaml::from_str(yaml).unwrap());
        let directory = tempfile::tempdir().unwrap();
        let recorder = Recorder::create(&directory.path().join("history.jsonl")).unwrap();
        let output = Output::new(&file, Arc::new(recorder));
        let leaders = || ["n1", "n2"].map(|node| output.led(node).and_then(|led| led.term));
        output.printed("n1", 1, b"leader of term 2");
        assert_eq!(leaders(), [Some(2), None]);
        output.printed("n2", 1, b"leader of term 3");
        assert_eq!(leaders(), [None, Some(3)]);
        output.stopped("n2");
        assert_eq!(leaders(), [None, None], "n1 was deposed, and says nothing of it");
        output.printed("n1", 1, b"leader of term 4");
        assert_eq!(leaders(), [Some(4), None]);
    }
}
