//! The simulated network: the engine of the real links, without sockets.
//!
//! It stands for QUIC, as nodes and clients use it. Frames may overtake each other. A lost one is
//! sent again after a while, until the connection would be given up. A duplicated one arrives once.

use std::collections::BTreeMap;
use std::time::Duration;

use faultline_base::random::{Random, stream};
use faultline_net::{Gone, Item, Mesh, PACKET};
use node::client::{Request, Response};
use node::raft::{Body, Message, Payload};

/// The time that a frame travels, and the fraction of frames that take twice as long.
const LATENCY: Duration = Duration::from_millis(1);
const SLOW_PROBABILITY: f64 = 0.1;
/// The pause before a lost frame is sent again. It doubles each time.
const RESEND_PAUSE: Duration = Duration::from_millis(25);
/// How often a lost frame is sent again: for 775 ms, about as long as nodes keep a silent
/// connection.
const RESENDS_MAX: u32 = 5;
/// The size of a frame without its entries.
const FRAME_BYTES: usize = 64;

/// What travels between two ends.
#[derive(Clone, Debug)]
pub(super) enum Frame {
    /// A message between nodes.
    Message(Message),
    /// A client's request, with its number. It is sent over a connection to the process `pid`;
    /// without one, a connection is asked for first.
    Request { call: u64, pid: Option<u32>, request: Box<Request> },
    /// A node's response. None if it knows nothing of the connection.
    Response { call: u64, pid: u32, response: Option<Box<Response>> },
    /// A sign of life.
    Probe,
}

impl Frame {
    /// The size that rates and queues count, roughly.
    fn bytes(&self) -> usize {
        let Self::Message(message) = self else { return FRAME_BYTES };
        let payload_bytes = match &message.body {
            Body::AppendEntries { entries, .. } => {
                let bytes = entries.iter().map(|entry| match &entry.payload {
                    Payload::Command(command) => command.len(),
                    _ => 0,
                });
                bytes.sum()
            }
            Body::InstallSnapshot { chunk, .. } => chunk.len(),
            _ => 0,
        };
        FRAME_BYTES + payload_bytes
    }
}

/// A frame that arrives, with the numbers of both ends.
#[derive(Debug)]
pub(super) struct Arrival {
    pub(super) from: usize,
    pub(super) to: usize,
    pub(super) frame: Frame,
}

/// The numbers of the sender and the receiver.
type Ends = (usize, usize);

/// A scheduled event of a frame.
#[derive(Debug)]
enum Flight {
    Arrives(Frame),
    /// It was lost so many times, and is sent again.
    Resend(Frame, u32),
}

/// The directed links between all ends, and what travels on them.
#[derive(Debug)]
pub(super) struct SimulatedNetwork {
    mesh: Mesh<Frame>,
    /// The scheduled events, by due time and sequence number.
    flights: BTreeMap<(Duration, u64), (Ends, Flight)>,
    /// The last sequence number. It orders events with the same due time.
    sequence: u64,
    random: Random,
}

impl SimulatedNetwork {
    pub(super) fn new(ends: Vec<String>, seed: u64) -> Self {
        let mesh = Mesh::new(ends, seed);
        let random = stream(seed, "latency");
        Self { mesh, flights: BTreeMap::new(), sequence: 0, random }
    }

    pub(super) fn send(&mut self, from: usize, to: usize, frame: Frame, now: Duration) {
        self.transmit((from, to), frame, 0, now);
    }

    /// Returns the frames that have arrived by now, in order.
    pub(super) fn arrivals(&mut self, now: Duration) -> Vec<Arrival> {
        for (ends, how, frame) in self.mesh.release(now) {
            if !how.is_damaged {
                self.schedule(ends, Flight::Arrives(frame), now);
            }
        }
        let mut arrivals = Vec::new();
        while let Some(flight) = self.flights.first_entry()
            && flight.key().0 <= now
        {
            let (ends, flight) = flight.remove();
            let (from, to) = ends;
            match flight {
                Flight::Arrives(frame) => arrivals.push(Arrival { from, to, frame }),
                Flight::Resend(frame, losses) => self.transmit(ends, frame, losses, now),
            }
        }
        arrivals
    }

    /// The links, on which faults are.
    pub(super) fn mesh(&mut self) -> &mut Mesh<Frame> {
        &mut self.mesh
    }

    /// Sends a sign of life over every link.
    pub(super) fn probe(&mut self, now: Duration) {
        for ends in self.mesh.pairs() {
            self.transmit(ends, Frame::Probe, 0, now);
        }
    }

    /// Puts a frame on a link, after it was lost so many times.
    fn transmit(&mut self, ends: Ends, frame: Frame, losses: u32, now: Duration) {
        let bytes = frame.bytes();
        let item = Item { bytes, data: bytes, ecn: 0, class: PACKET, single: false, ports: None };
        match self.mesh.offer(ends, item, now, &frame) {
            // The receiver drops what a checksum shows to be damaged.
            Ok(how) if how.is_damaged => self.send_again(ends, frame, losses, now),
            // The link has counted a duplicate, which the receiver drops too.
            Ok(_) => self.schedule(ends, Flight::Arrives(frame), now),
            Err(Gone::Lost) => self.send_again(ends, frame, losses, now),
            // The mesh keeps these frames, and releases them in `arrivals`.
            Err(Gone::Late | Gone::Held) => {}
        }
    }

    /// Schedules a lost frame for resending with exponential backoff, or gives it up.
    fn send_again(&mut self, ends: Ends, frame: Frame, losses: u32, now: Duration) {
        if losses < RESENDS_MAX {
            let due = now + RESEND_PAUSE * 2_u32.pow(losses);
            self.sequence += 1;
            self.flights.insert((due, self.sequence), (ends, Flight::Resend(frame, losses + 1)));
        }
    }

    /// Schedules an event after the latency of a link, which is random.
    fn schedule(&mut self, ends: Ends, flight: Flight, now: Duration) {
        let slow = self.random.chance(SLOW_PROBABILITY);
        self.sequence += 1;
        let due = now + if slow { 2 * LATENCY } else { LATENCY };
        self.flights.insert((due, self.sequence), (ends, flight));
    }
}
