//! Everything that a simulation consists of: machines, the network and clients that wait.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use checker::nemesis::ProcessEnd;
use faultline_net::{Counters, LinkName, Links, MessageLinks, Rule, Tally};
use faultline_spec::plan::CLIENTS;
use faultline_systems::raft::messages::described;
use lossyfs::DirectoryEntries;
use node::client::{Request, Response};
use node::raft::NodeId;
use node::simulation::Sent;
use node::transport::{decode, encode};
use rustix::process::Signal;
use tokio::sync::{oneshot, watch};

use super::host::{Host, HostInput, HostStart};
use super::network::{Arrival, Frame, SimulatedNetwork};

/// The result of a client's call: the pid of the responding process, and its response. The response
/// is None if the process has opened a connection, or does not know the one that was used.
pub(super) type Heard = (u32, Option<Box<Response>>);

/// A simulation, shared by all that act on it.
#[derive(Debug)]
pub(super) struct SharedWorld(Mutex<World>);

#[derive(Debug)]
pub(super) struct World {
    pub(super) now: Duration,
    /// Nodes by number, and all clients as the last end.
    network: SimulatedNetwork,
    /// By the number of the node, from 0.
    pub(super) hosts: Vec<Host>,
    /// Applies faults to single messages, if the run needs that.
    messages: Option<Arc<MessageLinks>>,
    /// The clients that wait, by the number of their call.
    calls: BTreeMap<u64, oneshot::Sender<Heard>>,
    last_call: u64,
    last_pid: u32,
}

impl SharedWorld {
    pub(super) fn new(
        nodes: &[String],
        seed: u64,
        messages: Option<Arc<MessageLinks>>,
        rule: DirectoryEntries,
    ) -> Self {
        let ends = nodes.iter().cloned().chain([CLIENTS.to_string()]).collect();
        Self(Mutex::new(World {
            now: Duration::ZERO,
            network: SimulatedNetwork::new(ends, seed),
            hosts: nodes.iter().map(|_| Host::new(rule)).collect(),
            messages,
            calls: BTreeMap::new(),
            last_call: 0,
            last_pid: 0,
        }))
    }

    pub(super) fn lock(&self) -> MutexGuard<'_, World> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl World {
    /// Advances the clock. Delivers what arrives by then, and lets every node work.
    pub(super) fn advance(&mut self, now: Duration) {
        self.now = now;
        let due = self.messages.as_ref().map_or_else(Vec::new, |messages| messages.due());
        for (link, frame) in due {
            let (from, to) = self.network.mesh().numbers(&link);
            if let Ok(message) = decode(&frame) {
                self.network.send(from, to, Frame::Message(message), now);
            }
        }
        for arrival in self.network.arrivals(now) {
            self.deliver(arrival);
        }
        for number in 0..self.hosts.len() {
            let sent = self.hosts[number].work(now);
            self.send(number, sent);
        }
    }

    /// Starts a node from its disk. Returns the pid, and what becomes of the process.
    pub(super) fn start(
        &mut self,
        number: usize,
        start: HostStart<'_>,
    ) -> (u32, watch::Receiver<Option<ProcessEnd>>) {
        self.last_pid += 1;
        (self.last_pid, self.hosts[number].start(self.last_pid, start, self.now))
    }

    pub(super) fn signal(&mut self, number: usize, pid: u32, signal: Signal) {
        let host = &mut self.hosts[number];
        if host.process.as_ref().is_some_and(|process| process.pid == pid) {
            host.signal(signal, self.now);
        }
    }

    /// Whether a process is paused. None if it has ended.
    pub(super) fn is_stopped(&self, number: usize, pid: u32) -> Option<bool> {
        let process = self.hosts[number].process.as_ref().filter(|process| process.pid == pid)?;
        Some(process.is_stopped)
    }

    /// Sends a client's request to a node, over a connection to the process `pid`. Without one,
    /// asks for a connection. Returns the number of the call, and what the client will hear.
    pub(super) fn call(
        &mut self,
        number: usize,
        pid: Option<u32>,
        request: &Request,
    ) -> (u64, oneshot::Receiver<Heard>) {
        self.last_call += 1;
        let call = self.last_call;
        let request = Box::new(request.clone());
        let (sender, heard) = oneshot::channel();
        self.calls.insert(call, sender);
        let clients = self.hosts.len();
        self.network.send(clients, number, Frame::Request { call, pid, request }, self.now);
        (call, heard)
    }

    /// Notes that a client has given up on a call.
    pub(super) fn forget(&mut self, call: u64) {
        self.calls.remove(&call);
    }

    fn deliver(&mut self, Arrival { from, to, frame }: Arrival) {
        match frame {
            Frame::Message(message) => {
                self.hosts[to].deliver(HostInput::Message(NodeId(from as u32 + 1), message));
            }
            Frame::Request { call, pid, request } => {
                let Some(process) = &self.hosts[to].process else { return };
                let current = process.pid;
                // A connection belongs to one process. For any other, the node only reports its
                // pid, which opens a new connection.
                if pid == Some(current) {
                    self.hosts[to].deliver(HostInput::Request(call, *request));
                } else if !process.is_stopped {
                    let reply = Frame::Response { call, pid: current, response: None };
                    self.network.send(to, from, reply, self.now);
                }
            }
            Frame::Response { call, pid, response } => {
                if let Some(client) = self.calls.remove(&call) {
                    let _ = client.send((pid, response)); // The client may have given up.
                }
            }
            Frame::Probe => {}
        }
    }

    /// Puts the messages and responses of a node on the network. Node ids begin at 1, and the
    /// numbers of hosts at 0.
    fn send(&mut self, from: usize, sent: Sent) {
        for (to, message) in sent.messages {
            let to = to.0 as usize - 1;
            let link = self.network.mesh().name(from, to);
            let passes = self.messages.as_ref().is_none_or(|messages| {
                messages.offer(&link, &described(&message), &encode(&message))
            });
            if passes {
                self.network.send(from, to, Frame::Message(message), self.now);
            }
        }
        let clients = self.hosts.len();
        let pid = self.hosts[from].process.as_ref().map_or(0, |process| process.pid);
        for (call, response) in sent.answers {
            let response = Some(Box::new(response));
            self.network.send(from, clients, Frame::Response { call, pid, response }, self.now);
        }
    }
}

impl Links for SharedWorld {
    fn begin(&self, fault: &str, rules: &[(LinkName, Rule)]) {
        let mut world = self.lock();
        let now = world.now;
        world.network.mesh().begin(fault, rules, now);
    }

    fn end(&self, fault: &str) -> BTreeMap<LinkName, Tally> {
        let mut world = self.lock();
        let now = world.now;
        world.network.mesh().end(fault, now)
    }

    /// What a cut drops gets no response either: QUIC ignores refusals.
    fn refuse(&self, _links: &[LinkName]) -> anyhow::Result<()> {
        Ok(())
    }

    fn accept(&self, _links: &[LinkName]) -> anyhow::Result<bool> {
        Ok(true)
    }

    fn passed(&self) -> BTreeMap<LinkName, u64> {
        self.lock().network.mesh().passed()
    }

    fn probe(&self) {
        let mut world = self.lock();
        let now = world.now;
        world.network.probe(now);
    }

    /// Counts all affected packets, because the simulation has no keep-alives.
    fn data_packets(&self, tally: &Tally) -> Option<u64> {
        let Counters { dropped, held, delayed, duplicated, corrupted, .. } = tally.counters;
        Some(dropped + held + delayed + duplicated + corrupted)
    }
}
