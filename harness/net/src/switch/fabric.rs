//! Forwards frames between the ports of the switch, and applies the engine's decisions.
//!
//! Each port has a thread that receives, decides and sends. One lock covers the decision about a
//! packet and its sending, so that no packet passes a link after it was cut.

mod responses;

use std::collections::BTreeSet;
use std::io;
use std::net::Ipv4Addr;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};
use std::time::{Duration, Instant};

use checker::nemesis::dropped::{TUNNEL_OFFLOAD, UNKNOWN_OFFLOAD};
use faultline_base::recorder::Recorder;

use super::super::engine::{Concern, Gone, Item, Link, Passage, Rule, Tally};
use super::super::protocols::ProtocolReader;
use super::cabling::is_derived;
use super::connections::{Break, Breaker, Fate};
use super::frame::{self, Fragmented, Packets};
use super::outbox::{Outbox, send_changed};
use super::port::{FRAME_BYTES_MAX, Port};
use super::relayed::RelayedPort;
use super::responses::Interceptor;

const NO_PANIC: &str = "no thread panics while it holds a link";
/// How many frames a port forwards before it looks for delayed ones that are due.
const BURST: usize = 64;

/// Identifies a directed link by the indexes of its sending and its receiving port.
type LinkId = (usize, usize);

/// The ports of the switch and the directed links between them.
#[derive(Debug)]
pub(super) struct Fabric {
    /// One port for each node, then one for the clients, then one for each proxy.
    ports: Vec<Port>,
    /// The names of the nodes, and then that of the clients.
    ends: Vec<String>,
    /// The links from port `i` to port `j`, at `i * ports + j`.
    wires: Vec<Wire>,
    relayed: Option<RelayedPort>,
    epoch: Instant,
    /// Reads what nodes send to each other, if requested.
    reader: OnceLock<ProtocolReader>,
    /// Records frames that the switch cannot forward.
    recorder: OnceLock<Arc<Recorder>>,
    /// A planted bug for the harness's own tests: everything passes, whatever faults are active.
    ignores_faults: AtomicBool,
    is_closing: AtomicBool,
    breakers: Mutex<Vec<BrokenLinks>>,
    /// Whether there are any breakers. Most packets then pass without another lock.
    has_breakers: AtomicBool,
    /// The faults of responses. Its lock is taken before that of any link.
    interceptor: Mutex<Interceptor>,
    /// Whether the interceptor has anything to do.
    intercepts: AtomicBool,
}

/// A fault of TCP connections that is active on some links.
#[derive(Debug)]
struct BrokenLinks {
    fault: String,
    links: BTreeSet<LinkId>,
    breaker: Breaker,
}

/// One directed link. What waits on it are whole frames.
#[derive(Debug)]
struct Wire {
    link: Mutex<Link<Vec<u8>>>,
    /// The number of faults that refuse packets, instead of dropping them in silence.
    refusing: AtomicU32,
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
        let ends = relayed.map_or(names.len(), |relayed| relayed.nodes + 1);
        Self {
            ports,
            ends: names[..ends].to_vec(),
            wires: wires.collect(),
            relayed,
            epoch: Instant::now(),
            reader: OnceLock::new(),
            recorder: OnceLock::new(),
            ignores_faults: AtomicBool::new(false),
            is_closing: AtomicBool::new(false),
            breakers: Mutex::default(),
            has_breakers: AtomicBool::new(false),
            interceptor: Mutex::default(),
            intercepts: AtomicBool::new(false),
        }
    }

    pub(super) fn ignore_faults(&self) {
        self.ignores_faults.store(true, Ordering::Relaxed);
    }

    /// Returns the TCP port of the relay.
    pub(super) fn relayed_port(&self) -> Option<u16> {
        Some(self.relayed?.number)
    }

    /// Sets the reader of the nodes' messages. Only the first call has an effect.
    pub(super) fn read(&self, reader: ProtocolReader) {
        let _ = self.reader.set(reader);
    }

    /// Sets the recorder of unsupported frames. Only the first call has an effect.
    pub(super) fn report_to(&self, recorder: Arc<Recorder>) {
        let _ = self.recorder.set(recorder);
    }

    /// Returns the port of a node, and that of its proxy if it has one.
    pub(super) fn ports_of(&self, node: usize) -> impl Iterator<Item = &Port> {
        let address = self.ports[node].address();
        self.ports.iter().filter(move |port| port.address() == address)
    }

    pub(super) fn address(&self, port: usize) -> Ipv4Addr {
        self.ports[port].address()
    }

    pub(super) fn clients(&self) -> &Port {
        &self.ports[self.ends.len() - 1]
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

    /// Activates a fault. A cut also applies to the relay's onward link, to stop data that the
    /// relay has received but not yet passed on.
    pub(super) fn begin(&self, link: LinkId, fault: &str, rule: Rule) {
        if let (Rule::Cut { .. }, Some(relayed)) = (&rule, self.onward(link)) {
            self.link(relayed).begin(fault, rule.clone(), self.now());
        }
        self.link(link).begin(fault, rule, self.now());
    }

    /// Delays what closes or resets connections.
    pub(super) fn delay_closing(&self, link: LinkId, fault: &str, rule: Rule) {
        let concern = Concern { classes: vec![frame::CLOSING], nth: None };
        self.link(link).begin_for(concern, fault, rule, self.now());
    }

    /// Breaks TCP connections on some links.
    pub(super) fn break_connections(&self, links: BTreeSet<LinkId>, fault: &str, how: Break) {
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
    pub(super) fn end(&self, link: LinkId, fault: &str) -> Option<Tally> {
        let relayed = self.onward(link).and_then(|link| self.end_on(link, fault));
        let mut tally = self.end_on(link, fault)?;
        if let Some(relayed) = &relayed {
            tally.add(relayed);
        }
        Some(tally)
    }

    fn end_on(&self, link: LinkId, fault: &str) -> Option<Tally> {
        let mut guard = self.link(link);
        let tally = guard.end(fault, self.now());
        self.send_due(link, &mut guard);
        self.sender(link).wake();
        tally
    }

    /// Responds to what the link drops with a TCP reset or ICMP port unreachable. Each call needs a
    /// matching [`Fabric::accept`].
    pub(super) fn refuse(&self, link: LinkId) {
        for link in [Some(link), self.onward(link)].into_iter().flatten() {
            self.wire(link).refusing.fetch_add(1, Ordering::Relaxed);
        }
    }

    pub(super) fn accept(&self, link: LinkId) {
        for link in [Some(link), self.onward(link)].into_iter().flatten() {
            self.wire(link).refusing.fetch_sub(1, Ordering::Relaxed);
        }
    }

    /// Whether no packet passes a link now.
    pub(super) fn is_blocked(&self, link: LinkId) -> bool {
        let (from, to) = link;
        let has_power = self.ports[from].has_power() && self.ports[to].has_power();
        !has_power || self.link(link).is_cut(self.now())
    }

    pub(super) fn is_refusing(&self, link: LinkId) -> bool {
        self.wire(link).refusing.load(Ordering::Relaxed) > 0
    }

    /// Counts packets that a published port has dropped in place of this link.
    pub(super) fn count_blocked(&self, link: LinkId, packets: u32) {
        let item =
            Item { bytes: 0, data: 0, ecn: 0, class: frame::DATA, single: false, ports: None };
        (0..packets).for_each(|_| self.link(link).count_blocked(item));
    }

    pub(super) fn passed(&self, link: LinkId) -> u64 {
        self.link(link).passed()
    }

    #[cfg(test)]
    pub(super) fn counters(&self, link: LinkId, fault: &str) -> super::super::engine::Counters {
        self.link(link).counters(fault)
    }

    /// Forwards what arrives at a port until the switch closes.
    pub(super) fn serve(&self, port: usize) {
        let mut buffers = Buffers { frame: vec![0; FRAME_BYTES_MAX], ..Buffers::default() };
        while !self.is_closing.load(Ordering::Relaxed) {
            let is_drained = self.forward_burst(port, &mut buffers);
            let due = self.release(port);
            if is_drained {
                self.ports[port].wait(due.map(|due| due.saturating_sub(self.now())));
            }
        }
    }

    /// Forwards the frames that have arrived at a port. Returns false if there may be more.
    fn forward_burst(&self, port: usize, buffers: &mut Buffers) -> bool {
        for _ in 0..BURST {
            match self.ports[port].receive(&mut buffers.frame) {
                Ok(length) => self.forward(port, length, buffers),
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => return true,
                Err(error) if error.kind() == io::ErrorKind::InvalidInput => {
                    self.record_unsupported(port, UNKNOWN_OFFLOAD);
                }
                // The error concerns a frame that was lost.
                Err(_) => {}
            }
        }
        false
    }

    /// Sends the delayed packets from a port that are due. Returns when the next ones are.
    fn release(&self, port: usize) -> Option<Duration> {
        let mut next = self.release_replacements();
        for to in 0..self.ports.len() {
            let mut link = self.link((port, to));
            if link.next_due().is_some() {
                self.send_due((port, to), &mut link);
            }
            next = next.into_iter().chain(link.next_due()).min();
        }
        next
    }

    /// Forwards a frame to the end with its link-layer address. If that address is unknown or
    /// multicast, floods the frame: every other end gets a copy on its own link.
    fn forward(&self, from: usize, length: usize, buffers: &mut Buffers) {
        let Buffers { frame, cut, passages, fragmented } = buffers;
        let Some(mut packets) = Packets::read(&frame[..length]) else { return };
        if packets.is_chatter() || self.forward_arp(from, &packets) {
            return;
        }
        if packets.is_segmented_in_tunnel() {
            return self.record_unsupported(from, TUNNEL_OFFLOAD);
        }

        packets.inherit_ports(fragmented);
        if let Some(reader) = self.reader.get()
            && let Some(segment) = packets.sent()
        {
            reader.saw(segment);
        }

        let receivers = match self.ports.iter().position(|it| it.has(packets.destination())) {
            Some(to) => to..to + 1,
            // A node has left this address. Its copies would look like traffic to the others.
            None if is_derived(packets.destination()) => return,
            None if from < self.ends.len() => 0..self.ends.len(),
            // Frames from proxies are not flooded.
            None => return,
        };
        for to in receivers.filter(|to| *to != from) {
            if !self.is_intercepted((from, to), &packets) {
                self.decide((from, to), &packets, cut, passages);
            }
        }
    }

    /// Passes ARP between the addresses of the run, whatever faults are active: without it no
    /// packet sets out that they could affect. Returns false for other frames.
    fn forward_arp(&self, from: usize, packets: &Packets<'_>) -> bool {
        let Some((sender, target)) = packets.arp() else { return false };
        if sender != self.ports[from].address() || sender == target {
            return false;
        }
        // A node and its proxy have the same address, and both must learn those of others.
        let mut is_known = false;
        for port in self.ports.iter().filter(|port| port.address() == target) {
            port.send(packets.bytes());
            is_known = true;
        }
        is_known
    }

    fn record_unsupported(&self, port: usize, what: &str) {
        let nodes = &self.ends[..self.ends.len() - 1]; // The last end is the clients'.
        if let Some(node) = nodes.get(port)
            && let Some(recorder) = self.recorder.get()
        {
            recorder.record_unsupported(node, what);
        }
    }

    /// Decides about the connection of the packets first, and then about each of them.
    fn decide(
        &self,
        link: LinkId,
        packets: &Packets<'_>,
        cut: &mut Vec<u8>,
        passages: &mut Vec<Passage>,
    ) {
        let mut guard = self.link(link);
        // Nothing that travels a cut link may reach its destination or get a response.
        let breaks = self.has_breakers.load(Ordering::Relaxed)
            && !self.ignores_faults.load(Ordering::Relaxed);
        let fate = if breaks && !guard.is_cut(self.now()) {
            self.fate_of_connection(link, packets)
        } else {
            Fate::Pass
        };
        if let Fate::ResetSender | Fate::ResetBoth = fate
            && let Some(reset) = packets.refusal()
        {
            self.sender(link).send(&reset);
        }
        match fate {
            Fate::Pass => self.decide_packets(&mut guard, link, packets, cut, passages),
            Fate::Drop | Fate::ResetSender => {}
            Fate::ResetBoth => {
                let reset = packets.onward_reset();
                if let Some(packets) = Packets::read(&reset) {
                    self.decide_packets(&mut guard, link, &packets, cut, passages);
                }
            }
        }
    }

    /// Asks the faults of connections about a segment. The first that objects decides.
    fn fate_of_connection(&self, link: LinkId, packets: &Packets<'_>) -> Fate {
        let Some(link) = self.logical_link(link, packets) else { return Fate::Pass };
        let Some(segment) = packets.segment() else { return Fate::Pass };

        // Every breaker sees the segment, in both directions, because it tracks the connection.
        let mut breakers = self.breakers.lock().expect(NO_PANIC);
        let (from, to) = link;
        let mut fate = Fate::Pass;
        for BrokenLinks { links, breaker, .. } in breakers.iter_mut() {
            let is_affected = links.contains(&link);
            if is_affected || links.contains(&(to, from)) {
                let decided = breaker.decide(segment, is_affected);
                if fate == Fate::Pass {
                    fate = decided;
                }
            }
        }
        fate
    }

    /// Returns the link between the ends of a TCP connection, on which its faults apply.
    fn logical_link(&self, link: LinkId, packets: &Packets<'_>) -> Option<LinkId> {
        let segment = packets.segment()?;
        self.relayed.map_or(Some(link), |relayed| relayed.link_of_dialer(link, segment))
    }

    /// Decides about each packet of a frame, and sends those that pass at once.
    fn decide_packets(
        &self,
        guard: &mut Link<Vec<u8>>,
        link: LinkId,
        packets: &Packets<'_>,
        cut: &mut Vec<u8>,
        passages: &mut Vec<Passage>,
    ) {
        let port = self.exit(link, packets);
        if guard.is_idle() || self.ignores_faults.load(Ordering::Relaxed) {
            if port.send(packets.bytes()) {
                guard.pass_uninspected(packets.count() as u64);
            }
            return;
        }

        // A frame may hold many packets, and faults decide about each. To drop one is not to send
        // it.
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

        // A partition that rejects responds as a host on which nothing listens.
        if is_refused
            && self.is_refusing(link)
            && let Some(response) = packets.refusal()
        {
            self.sender(link).send(&response);
        }
    }

    /// Sends the delayed or held packets of a link that are due.
    fn send_due(&self, name: LinkId, link: &mut Link<Vec<u8>>) {
        let now = self.now();
        while let Some((passage, mut frame)) = link.due(now) {
            let Some(packets) = Packets::read(&frame) else { continue };
            let port = self.exit(name, &packets);
            if send_changed(port, &mut frame, &passage) {
                link.passed_on(&passage, now);
            }
        }
    }

    /// Returns the port at which packets of a link leave.
    fn exit(&self, link: LinkId, packets: &Packets<'_>) -> &Port {
        let (from, to) = link;
        let Some(relayed) = self.relayed else { return &self.ports[to] };
        let Some(segment) = packets.segment() else { return &self.ports[to] };

        // Proxies lack the addresses that nodes have added themselves.
        let has_usual_addresses = *segment.from.ip() == self.ports[from].address()
            && *segment.to.ip() == self.ports[to].address();
        let exit = if has_usual_addresses { relayed.exit(link, segment) } else { to };
        &self.ports[exit]
    }

    /// Returns the port at which a link begins.
    fn sender(&self, link: LinkId) -> &Port {
        let (from, _) = link;
        &self.ports[from]
    }

    /// Returns the link on which the relay passes on what it took from this one, if there is one.
    fn onward(&self, link: LinkId) -> Option<LinkId> {
        self.relayed?.onward(link)
    }

    fn now(&self) -> Duration {
        self.epoch.elapsed()
    }

    fn wire(&self, link: LinkId) -> &Wire {
        let (from, to) = link;
        &self.wires[from * self.ports.len() + to]
    }

    fn link(&self, link: LinkId) -> MutexGuard<'_, Link<Vec<u8>>> {
        self.wire(link).link.lock().expect(NO_PANIC)
    }
}

/// Memory that a port uses again for each frame.
#[derive(Default)]
struct Buffers {
    frame: Vec<u8>,
    /// The frame that is built from some packets of the received one.
    cut: Vec<u8>,
    passages: Vec<Passage>,
    fragmented: Fragmented,
}
