//! A node without a machine, for simulations.
//!
//! It is the replica that [`server`](crate::server) runs: the same core, state machine, sessions,
//! snapshots and trace. The caller takes the place of the machine. It moves the clock, carries
//! messages and requests, and brings the file system. So a whole cluster runs in one thread, and
//! the same inputs give the same outputs.

use std::collections::BTreeSet;
use std::io::Write;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use tokio::sync::oneshot;
use tokio::sync::oneshot::error::TryRecvError;

use crate::budget::Budget;
use crate::client::{Request, Response};
use crate::error::Error;
use crate::id::NodeId;
use crate::limits::LowerLimits;
use crate::listener::{RESPONSES_MEMORY_MAX, SHUTTING_DOWN};
use crate::options::Options;
use crate::raft::Message;
use crate::replica::{Network, Replica, Ticker, open_storage, start};
use crate::reply::{Reply, ReservedResponse};
use crate::storage::Directory;
pub use crate::trace_file::VirtualClock;
use crate::trace_file::{RunClock, TraceFile};

/// A node that runs in the caller's thread.
pub struct SimulatedNode {
    replica: Replica,
    ticker: Ticker,
    outbox: Outbox,
    /// The requests without a response, by the caller's numbers.
    asked: Vec<(u64, oneshot::Receiver<ReservedResponse>)>,
    responses_memory: Budget,
}

/// What a node sends.
#[derive(Debug, Default)]
pub struct Sent {
    /// Messages to peers, in order.
    pub messages: Vec<(NodeId, Message)>,
    /// Responses to requests, by the caller's numbers.
    pub answers: Vec<(u64, Response)>,
}

impl SimulatedNode {
    /// Starts a node from its data directory. Its trace goes to `trace`. Of the options, those
    /// about sockets and other files have no effect.
    pub fn start_with(
        (options, limits): (&Options, &LowerLimits),
        directory: Directory,
        clock: &VirtualClock,
        trace: Box<dyn Write + Send>,
    ) -> Result<Self, Error> {
        let (storage, recovered) = open_storage(options, limits, directory)?;
        let clock = RunClock::Virtual(clock.clone());
        let ticker = Ticker::new(clock.clone(), options.first_election_at);
        let name = PathBuf::from("of the simulation");
        let trace = TraceFile::new(Some((trace, name)), options.id, options.incarnation, clock);
        let outbox =
            Outbox { peers: options.peers.keys().copied().collect(), messages: Arc::default() };
        let replica =
            start(options, limits, storage, recovered, &ticker, trace, Box::new(outbox.clone()))?;
        Ok(Self {
            replica,
            ticker,
            outbox,
            asked: Vec::new(),
            responses_memory: Budget::new(RESPONSES_MEMORY_MAX),
        })
    }

    /// Delivers a message of a peer.
    pub fn receive(&mut self, from: NodeId, message: Message) {
        self.replica.receive(from, message);
    }

    /// Delivers a request of a client. The response carries the number.
    pub fn request(&mut self, number: u64, request: Request) {
        let (reply, receiver) = Reply::new(&request, self.responses_memory.reservation());
        self.asked.push((number, receiver));
        self.replica.request(request, reply);
    }

    /// The time until the next tick is due. The caller must call [`Self::carry_out`] then.
    pub fn until_tick(&self) -> Duration {
        self.ticker.until_next()
    }

    /// Processes a due tick, executes the effects of all inputs since the last call, and returns
    /// what the node sends.
    pub fn carry_out(&mut self) -> Result<Sent, Error> {
        if self.ticker.is_due() {
            self.replica.tick();
        }
        self.replica.execute(&mut self.ticker)?;
        Ok(self.sent())
    }

    /// Begins to shut down: transfers the leadership if the node has it.
    pub fn begin_shut_down(&mut self) {
        self.replica.transfer_leadership();
    }

    /// Whether the node is transferring its leadership.
    pub fn is_transferring(&self) -> bool {
        self.replica.is_transferring()
    }

    /// Shuts the node down. Waiting clients get an error.
    pub fn shut_down(self) -> Result<Sent, Error> {
        let Self { replica, outbox, mut asked, .. } = self;
        replica.shut_down(SHUTTING_DOWN)?;
        Ok(Sent { messages: outbox.take(), answers: take_responses(&mut asked) })
    }

    fn sent(&mut self) -> Sent {
        Sent { messages: self.outbox.take(), answers: take_responses(&mut self.asked) }
    }
}

/// Takes the requests that have a response. A request whose reply was dropped never gets one.
fn take_responses(
    asked: &mut Vec<(u64, oneshot::Receiver<ReservedResponse>)>,
) -> Vec<(u64, Response)> {
    let mut responses = Vec::new();
    asked.retain_mut(|(number, receiver)| match receiver.try_recv() {
        Ok(ReservedResponse { response, .. }) => {
            responses.push((*number, response));
            false
        }
        Err(TryRecvError::Empty) => true,
        Err(TryRecvError::Closed) => false,
    });
    responses
}

/// The messages that a node has sent and the caller has not taken yet.
#[derive(Clone)]
struct Outbox {
    peers: BTreeSet<NodeId>,
    messages: Arc<Mutex<Vec<(NodeId, Message)>>>,
}

impl Outbox {
    fn take(&self) -> Vec<(NodeId, Message)> {
        std::mem::take(&mut self.messages.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

impl Network for Outbox {
    fn knows(&self, peer: NodeId) -> bool {
        self.peers.contains(&peer)
    }

    fn is_connected(&self, peer: NodeId) -> bool {
        self.knows(peer)
    }

    fn send(&self, to: NodeId, message: Message) {
        self.messages.lock().unwrap_or_else(PoisonError::into_inner).push((to, message));
    }
}
