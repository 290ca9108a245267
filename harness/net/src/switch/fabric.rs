//! Forwards frames between the ports of the switch, and applies the engine's decisions.
//!
//! Each port has a thread that receives, judges and sends. One lock covers the decision about a
//! packet and its sending, so that no packet passes a link after it was cut.

use std::collections::BTreeSet;
use std::io;
use std::net::Ipv4Addr;
use std::ops::Range;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::sync::{Mutex, MutexGuard, OnceLock};
use std::time::{Duration, Instant};

use netns::PacketSocket;
use rustix::event::{EventfdFlags, PollFd, PollFlags, Timespec, eventfd, poll};
use rustix::fd::{AsFd, OwnedFd};

use super::super::engine::{Concern, Gone, Link, Passage, Rule, Tally};
use super::super::protocols::ProtocolReader;
use super::connections::{Break, Breaker, Fate};
use super::frame::{self, Frame, Packets};
use super::relayed::RelayedPort;

const NO_PANIC: &str = "no thread panics while it holds a link";
/// Room for the largest frame: 64 KiB of IP, and the headers in front.
const FRAME_BYTES_MAX: usize = 66 * 1024;
/// How many frames a port forwards before it looks for delayed ones that are due.
const BURST: usize = 64;

/// The ports of the switch and the directed links between them.
#[derive(Debug)]
pub(super) struct Fabric {
    ports: Vec<Port>,
    /// The links from port `i` to port `j`, at `i * ports + j`.
    wires: Vec<Wire>,
    relayed: Option<RelayedPort>,
    epoch: Instant,
    /// Reads what nodes send to each other, if somebody wants to know.
    reader: OnceLock<ProtocolReader>,
    /// A planted bug for the harness's own tests: everything passes, whatever faults are in force.
    ignores_faults: AtomicBool,
    is_closing: AtomicBool,
    breakers: Mutex<Vec<BrokenLinks>>,
    /// Whether there are any breakers. Most packets then pass without another lock.
    has_breakers: AtomicBool,
}

/// A fault of TCP connections in force on some links.
#[derive(Debug)]
struct BrokenLinks {
    fault: String,
    links: BTreeSet<(usize, usize)>,
    breaker: Breaker,
}

/// One end of a cable.
#[derive(Debug)]
pub(super) struct Port {
    socket: PacketSocket,
    /// The address at the other end of the cable.
    address: Ipv4Addr,
    /// Wakes the thread of the port.
    wake: OwnedFd,
}

/// One directed link. What waits on it are whole frames.
#[derive(Debug)]
struct Wire {
    link: Mutex<Link<Vec<u8>>>,
    /// The number of faults that refuse packets, instead of dropping them in silence.
    refusing: AtomicU32,
}

impl Port {
    pub(super) fn new(socket: PacketSocket, address: Ipv4Addr) -> io::Result<Self> {
        Ok(Self { socket, address, wake: eventfd(0, EventfdFlags::CLOEXEC)? })
    }

    fn wake(&self) {
        // This fails only if the counter is full, and then the thread wakes anyway.
        let _ = rustix::io::write(&self.wake, &1_u64.to_ne_bytes());
    }

    /// Sends a frame. Returns false if it is lost.
    fn send(&self, frame: &[u8]) -> bool {
        self.socket.send(frame).is_ok()
    }
}

impl Fabric {
    pub(super) fn new(
        names: &[String],
        ports: Vec<Port>,
        relayed: Option<RelayedPort>,
        seed: u64,
    ) -> Self {
        let wire = |from: &String, to: &String| Wire {
            link: Mutex::new(Link::new(seed, from, to)),
            refusing: AtomicU32::new(0),
        };
        let wires = names.iter().flat_map(|from| names.iter().map(move |to| wire(from, to)));
        Self {
            ports,
            wires: wires.collect(),
            relayed,
            epoch: Instant::now(),
            reader: OnceLock::new(),
            ignores_faults: AtomicBool::new(false),
            is_closing: AtomicBool::new(false),
            breakers: Mutex::default(),
            has_breakers: AtomicBool::new(false),
        }
    }

    pub(super) fn ignore_faults(&self) {
        self.ignores_faults.store(true, Ordering::Relaxed);
    }

    /// Returns the TCP port of the relay.
    pub(super) fn relayed_port(&self) -> Option<u16> {
        Some(self.relayed?.number)
    }

    pub(super) fn read(&self, reader: ProtocolReader) {
        let _ = self.reader.set(reader);
    }

    /// Ends the reading of messages.
    pub(super) fn finish(&self) {
        if let Some(reader) = self.reader.get() {
            reader.finish();
        }
    }

    /// Ends the threads of all ports.
    pub(super) fn close(&self) {
        self.is_closing.store(true, Ordering::Relaxed);
        self.ports.iter().for_each(Port::wake);
    }

    /// Puts a fault in force. A cut also stops what the relay has taken over, and does not pass on.
    pub(super) fn begin(&self, link: (usize, usize), fault: &str, rule: Rule) {
        if let (Rule::Cut { .. }, Some(relayed)) = (&rule, self.onward(link)) {
            self.link(relayed).begin(fault, rule.clone(), self.now());
        }
        self.link(link).begin(fault, rule, self.now());
    }

    /// Delays what closes or resets connections.
    pub(super) fn delay_closing(&self, link: (usize, usize), fault: &str, rule: Rule) {
        let concern = Concern { classes: vec![frame::CLOSING], nth: None };
        self.link(link).begin_for(concern, fault, rule, self.now());
    }

    /// Breaks TCP connections on some links.
    pub(super) fn break_connections(
        &self,
        links: BTreeSet<(usize, usize)>,
        fault: &str,
        how: Break,
    ) {
        let mut breakers = self.breakers.lock().expect(NO_PANIC);
        breakers.push(BrokenLinks { fault: fault.into(), links, breaker: Breaker::new(how) });
        self.has_breakers.store(true, Ordering::Relaxed);
    }

    /// Ends a fault of connections and returns how many it broke.
    pub(super) fn end_breaking(&self, fault: &str) -> Option<u64> {
        let mut breakers = self.breakers.lock().expect(NO_PANIC);
        let place = breakers.iter().position(|broken| broken.fault == fault)?;
        let ended = breakers.remove(place);
        self.has_breakers.store(!breakers.is_empty(), Ordering::Relaxed);
        Some(ended.breaker.broken)
    }

    /// Ends a fault and returns its tally. Held packets are sent before any later ones.
    pub(super) fn end(&self, link: (usize, usize), fault: &str) -> Option<Tally> {
        let relayed = self.onward(link).and_then(|link| self.end_on(link, fault));
        let mut tally = self.end_on(link, fault)?;
        relayed.iter().for_each(|relayed| tally.add(relayed));
        Some(tally)
    }

    fn end_on(&self, link: (usize, usize), fault: &str) -> Option<Tally> {
        let mut guard = self.link(link);
        let tally = guard.end(fault, self.now());
        self.send_due(link, &mut guard);
        self.ports[link.0].wake();
        tally
    }

    /// Answers what the link drops with a TCP reset or ICMP port unreachable. Each call needs a
    /// matching [`Fabric::accept`].
    pub(super) fn refuse(&self, link: (usize, usize)) {
        for link in [Some(link), self.onward(link)].into_iter().flatten() {
            self.wire(link).refusing.fetch_add(1, Ordering::Relaxed);
        }
    }

    pub(super) fn accept(&self, link: (usize, usize)) {
        for link in [Some(link), self.onward(link)].into_iter().flatten() {
            self.wire(link).refusing.fetch_sub(1, Ordering::Relaxed);
        }
    }

    pub(super) fn passed(&self, link: (usize, usize)) -> u64 {
        self.link(link).passed()
    }

    #[cfg(test)]
    pub(super) fn counters(
        &self,
        link: (usize, usize),
        fault: &str,
    ) -> super::super::engine::Counters {
        self.link(link).counters(fault)
    }

    /// Forwards what arrives at a port until the switch closes.
    pub(super) fn serve(&self, port: usize) {
        let mut buffers = Buffers { frame: vec![0; FRAME_BYTES_MAX], ..Buffers::default() };
        while !self.is_closing.load(Ordering::Relaxed) {
            let is_drained = self.forward_burst(port, &mut buffers);
            let due = self.release(port);
            if is_drained {
                self.wait(&self.ports[port], due);
            }
        }
    }

    /// Forwards the frames that have arrived at a port. Returns false if there may be more.
    fn forward_burst(&self, port: usize, buffers: &mut Buffers) -> bool {
        for _ in 0..BURST {
            match self.ports[port].socket.receive(&mut buffers.frame) {
                Ok(length) => self.forward(port, length, buffers),
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => return true,
                // The error concerns a frame that was lost.
                Err(_) => {}
            }
        }
        false
    }

    /// Sends the delayed packets from a port that are due. Returns when the next ones are.
    fn release(&self, port: usize) -> Option<Duration> {
        let mut next = None::<Duration>;
        for to in 0..self.ports.len() {
            let mut link = self.link((port, to));
            if link.next_due().is_some() {
                self.send_due((port, to), &mut link);
            }
            next = next.into_iter().chain(link.next_due()).min();
        }
        next
    }

    /// Waits until a frame arrives, a delayed packet is due or somebody wakes the port.
    fn wait(&self, port: &Port, due: Option<Duration>) {
        let timeout = due.map(|due| {
            let left = due.saturating_sub(self.now());
            Timespec { tv_sec: left.as_secs() as i64, tv_nsec: left.subsec_nanos().into() }
        });
        let mut sources = [port.socket.as_fd(), port.wake.as_fd()]
            .map(|source| PollFd::from_borrowed_fd(source, PollFlags::IN));
        let _ = poll(&mut sources, timeout.as_ref());
        if !sources[1].revents().is_empty() {
            let _ = rustix::io::read(&port.wake, &mut [0_u8; 8]);
        }
    }

    fn forward(&self, from: usize, length: usize, buffers: &mut Buffers) {
        let Buffers { frame: bytes, cut, passages } = buffers;
        let bytes = &bytes[..length];
        match frame::read(bytes) {
            Some(Frame::Ipv4(packets)) => {
                if let Some(to) = self.port_at(packets.destination(), from) {
                    if let Some(reader) = self.reader.get()
                        && let Some(segment) = packets.sent()
                    {
                        reader.saw(segment);
                    }
                    self.judge((from, to), bytes, &packets, cut, passages);
                }
            }
            // Without the link-layer address no packet sets out that could be judged.
            // A node and its stand-in have the same address, and both must learn those of others.
            Some(Frame::Arp(target)) if target != self.ports[from].address => {
                for port in self.ports.iter().filter(|port| port.address == target) {
                    port.send(bytes);
                }
            }
            Some(Frame::Arp(_)) => {}
            None => {}
        }
    }

    fn port_at(&self, address: Ipv4Addr, from: usize) -> Option<usize> {
        let port = self.ports.iter().position(|port| port.address == address);
        port.filter(|port| *port != from)
    }

    /// Judges the connection of the packets first, and then each of them.
    fn judge(
        &self,
        link: (usize, usize),
        bytes: &[u8],
        packets: &Packets<'_>,
        cut: &mut Vec<u8>,
        passages: &mut Vec<Passage>,
    ) {
        let mut guard = self.link(link);
        // Nothing that travels a cut link may reach anybody, nor be answered.
        let breaks = self.has_breakers.load(Ordering::Relaxed)
            && !self.ignores_faults.load(Ordering::Relaxed);
        let fate = match breaks && !guard.is_cut(self.now()) {
            true => self.fate_of_connection(link, packets),
            false => Fate::Pass,
        };
        if let Fate::ResetSender | Fate::ResetBoth = fate
            && let Some(reset) = packets.refusal()
        {
            self.ports[link.0].send(&reset);
        }
        match fate {
            Fate::Pass => self.judge_packets(&mut guard, link, bytes, packets, cut, passages),
            Fate::Drop | Fate::ResetSender => {}
            Fate::ResetBoth => {
                let reset = packets.onward_reset();
                if let Some(Frame::Ipv4(packets)) = frame::read(&reset) {
                    self.judge_packets(&mut guard, link, &reset, &packets, cut, passages);
                }
            }
        }
    }

    /// Asks the faults of connections about a segment. The first that objects decides.
    fn fate_of_connection(&self, link: (usize, usize), packets: &Packets<'_>) -> Fate {
        let Some(segment) = packets.segment() else { return Fate::Pass };
        let relayed = self.relayed.map(|relayed| relayed.link_of_dialer(link, segment));
        let Some(link) = relayed.unwrap_or(Some(link)) else { return Fate::Pass };
        let mut breakers = self.breakers.lock().expect(NO_PANIC);
        let fates = breakers.iter_mut().filter_map(|BrokenLinks { links, breaker, .. }| {
            let is_struck = links.contains(&link);
            let concerns = is_struck || links.contains(&(link.1, link.0));
            concerns.then(|| breaker.judge(segment, is_struck))
        });
        fates.fold(Fate::Pass, |fate, next| if fate == Fate::Pass { next } else { fate })
    }

    /// Judges each packet of a frame, and sends those that pass at once.
    fn judge_packets(
        &self,
        guard: &mut Link<Vec<u8>>,
        link: (usize, usize),
        bytes: &[u8],
        packets: &Packets<'_>,
        cut: &mut Vec<u8>,
        passages: &mut Vec<Passage>,
    ) {
        let (wire, port) = (self.wire(link), self.exit(link, packets));
        if guard.is_idle() || self.ignores_faults.load(Ordering::Relaxed) {
            if port.send(bytes) {
                guard.pass_unjudged(packets.count() as u64);
            }
            return;
        }
        let mut outbox = Outbox { packets, port, now: self.now(), run: 0..0, cut, passages };
        let mut is_refused = false;
        for packet in 0..packets.count() {
            let keep = || {
                let mut frame = Vec::new();
                packets.cut_out(packet..packet + 1, &mut frame);
                frame
            };
            match guard.offer(packets.item(packet), outbox.now, keep) {
                Ok(passage) => outbox.push(guard, packet, passage),
                Err(gone) => is_refused |= gone == Gone::Lost,
            }
        }
        outbox.flush(guard);
        if is_refused
            && wire.refusing.load(Ordering::Relaxed) > 0
            && let Some(answer) = packets.refusal()
        {
            self.ports[link.0].send(&answer);
        }
    }

    fn send_due(&self, name: (usize, usize), link: &mut Link<Vec<u8>>) {
        let now = self.now();
        while let Some((passage, mut frame)) = link.due(now) {
            let Some(Frame::Ipv4(packets)) = frame::read(&frame) else { continue };
            let port = self.exit(name, &packets);
            if send_changed(port, &mut frame, &passage) {
                link.passed_on(&passage, now);
            }
        }
    }

    /// Returns the port at which packets of a link leave.
    fn exit(&self, link: (usize, usize), packets: &Packets<'_>) -> &Port {
        &self.ports[self.relayed.map_or(link.1, |relayed| relayed.exit(link, packets))]
    }

    /// Returns the link on which the relay passes on what it took from this one, if there is one.
    fn onward(&self, link: (usize, usize)) -> Option<(usize, usize)> {
        self.relayed?.onward(link)
    }

    fn now(&self) -> Duration {
        self.epoch.elapsed()
    }

    fn wire(&self, (from, to): (usize, usize)) -> &Wire {
        &self.wires[from * self.ports.len() + to]
    }

    fn link(&self, link: (usize, usize)) -> MutexGuard<'_, Link<Vec<u8>>> {
        self.wire(link).link.lock().expect(NO_PANIC)
    }
}

/// Memory that a port uses again for each frame.
#[derive(Default)]
struct Buffers {
    frame: Vec<u8>,
    cut: Vec<u8>,
    passages: Vec<Passage>,
}

/// Collects neighbouring packets of a frame that pass unchanged, to send them as one frame.
struct Outbox<'a> {
    packets: &'a Packets<'a>,
    port: &'a Port,
    now: Duration,
    run: Range<usize>,
    cut: &'a mut Vec<u8>,
    /// The passages of the packets in `run`.
    passages: &'a mut Vec<Passage>,
}

impl Outbox<'_> {
    fn push(&mut self, link: &mut Link<Vec<u8>>, packet: usize, passage: Passage) {
        let is_changed = passage.times != 1
            || passage.flipped_bit.is_some()
            || passage.ecn != self.packets.item(packet).ecn;
        if is_changed || self.run.end != packet {
            self.flush(link);
            self.run = packet..packet;
        }
        self.run.end = packet + 1;
        self.passages.push(passage);
        if is_changed {
            self.flush(link);
        }
    }

    fn flush(&mut self, link: &mut Link<Vec<u8>>) {
        let run = std::mem::replace(&mut self.run, 0..0);
        if let Some(first) = self.passages.first() {
            self.packets.cut_out(run, self.cut);
            if send_changed(self.port, self.cut, first) {
                self.passages.iter().for_each(|passage| link.passed_on(passage, self.now));
            }
        }
        self.passages.clear();
    }
}

/// Sends a frame as the engine decided: marked, corrupted, or several times.
fn send_changed(port: &Port, bytes: &mut [u8], passage: &Passage) -> bool {
    frame::mark(bytes, passage.ecn);
    match passage.flipped_bit {
        Some(bit) if passage.undetected => frame::corrupt_unnoticed(bytes, bit),
        Some(bit) => frame::corrupt(bytes, bit),
        None => {}
    }
    (0..passage.times).fold(false, |sent, _| port.send(bytes) || sent)
}
