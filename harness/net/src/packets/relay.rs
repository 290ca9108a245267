//! The tasks that forward datagrams.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant};

use tokio::sync::Notify;

use super::super::engine::{Item, Link, PACKET, Passage, Rule, Tally};
use super::NO_PANIC;
use super::port::{Batch, Inbox, Port};

/// The direction of a datagram through a pair of sockets.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Way {
    /// From the dialer to the listener.
    There,
    /// From the listener to the dialer.
    Back,
}

/// The two sockets between a dialer and a listener.
#[derive(Debug)]
pub(super) struct Pair {
    /// The socket to which the dialer sends.
    pub(super) entrance: Arc<Port>,
    ends: Mutex<Ends>,
}

#[derive(Debug)]
struct Ends {
    /// The socket that the listener sees as the dialer.
    exit: Arc<Port>,
    dialer: Option<SocketAddr>,
    listener: Option<SocketAddr>,
}

impl Pair {
    pub(super) fn open() -> std::io::Result<Self> {
        let ends = Ends { exit: Arc::new(Port::open()?), dialer: None, listener: None };
        Ok(Self { entrance: Arc::new(Port::open()?), ends: Mutex::new(ends) })
    }

    pub(super) fn set_dialer(&self, address: SocketAddr) {
        self.ends().dialer = Some(address);
    }

    pub(super) fn set_listener(&self, address: SocketAddr) {
        self.ends().listener = Some(address);
    }

    pub(super) fn exit(&self) -> Arc<Port> {
        self.ends().exit.clone()
    }

    /// Replaces the exit socket and returns the address of the old one.
    pub(super) fn replace_exit(&self, port: Port) -> SocketAddr {
        std::mem::replace(&mut self.ends().exit, Arc::new(port)).address()
    }

    fn ends(&self) -> MutexGuard<'_, Ends> {
        self.ends.lock().expect(NO_PANIC)
    }

    /// Returns the socket that receives datagrams in this direction.
    fn receiver(&self, way: Way) -> Arc<Port> {
        match way {
            Way::There => self.entrance.clone(),
            Way::Back => self.exit(),
        }
    }

    /// Returns the only source address that is accepted in this direction.
    fn source(&self, way: Way) -> Option<SocketAddr> {
        match way {
            Way::There => self.ends().dialer,
            Way::Back => self.ends().listener,
        }
    }

    /// Returns the socket from which datagrams in this direction leave, and their destination.
    fn route(&self, way: Way) -> Option<(Arc<Port>, SocketAddr)> {
        let ends = self.ends();
        match way {
            Way::There => Some((ends.exit.clone(), ends.listener?)),
            Way::Back => Some((self.entrance.clone(), ends.dialer?)),
        }
    }
}

/// A waiting datagram and its route.
#[derive(Debug)]
struct Datagram {
    bytes: Vec<u8>,
    pair: Arc<Pair>,
    way: Way,
}

/// One directed link and its clock.
#[derive(Debug)]
pub(super) struct Wire {
    link: Mutex<Link<Datagram>>,
    epoch: Instant,
    /// Signals that a datagram may be due earlier than before.
    changed: Notify,
}

impl Wire {
    pub(super) fn new(seed: u64, from: &str, to: &str, epoch: Instant) -> Self {
        Self { link: Mutex::new(Link::new(seed, from, to)), epoch, changed: Notify::new() }
    }

    pub(super) fn begin(&self, fault: &str, rule: Rule) {
        self.lock().begin(fault, rule, self.now());
    }

    /// Ends a fault and returns its tally. Held datagrams are sent before any later ones.
    pub(super) fn end(&self, fault: &str) -> Option<Tally> {
        let mut link = self.lock();
        let tally = link.end(fault, self.now());
        self.send_due(&mut link);
        self.changed.notify_one();
        tally
    }

    pub(super) fn passed(&self) -> u64 {
        self.lock().passed()
    }

    #[cfg(test)]
    pub(super) fn counters(&self, fault: &str) -> super::super::engine::Counters {
        self.lock().counters(fault)
    }

    /// Sends delayed datagrams when they are due. Never returns.
    pub(super) async fn release(self: Arc<Self>) {
        loop {
            let due = self.lock().next_due();
            tokio::select! {
                () = wait_until(due.map(|due| self.epoch + due)) => {}
                () = self.changed.notified() => {}
            }
            self.send_due(&mut self.lock());
        }
    }

    fn send_due(&self, link: &mut Link<Datagram>) {
        let now = self.now();
        while let Some((passage, datagram)) = link.due(now) {
            let Some((port, to)) = datagram.pair.route(datagram.way) else { continue };
            let mut bytes = Vec::new();
            let mut outbox = Outbox::new(&port, to, now, &mut bytes);
            outbox.push(link, &datagram.bytes, passage);
            outbox.flush(link);
        }
    }

    fn now(&self) -> Duration {
        self.epoch.elapsed()
    }

    fn lock(&self) -> MutexGuard<'_, Link<Datagram>> {
        self.link.lock().expect(NO_PANIC)
    }
}

async fn wait_until(due: Option<Instant>) {
    match due {
        Some(due) => tokio::time::sleep_until(due.into()).await,
        None => std::future::pending().await,
    }
}

/// Forwards datagrams in one direction through a pair of sockets.
pub(super) struct Flow {
    pub(super) pair: Arc<Pair>,
    pub(super) way: Way,
    pub(super) wire: Arc<Wire>,
    /// A planted bug for the harness's own tests.
    pub(super) ignores_faults: bool,
}

impl Flow {
    pub(super) async fn pass_on(self) {
        let port = self.pair.receiver(self.way);
        let mut inbox = Inbox::new();
        let mut buffer = Vec::new();
        loop {
            // An error concerns a datagram that was lost.
            if port.receive(&mut inbox).await.is_ok() {
                self.admit(&inbox, &mut buffer);
            }
        }
    }

    /// Decides about received datagrams and sends those that pass at once. One lock covers the
    /// decision and the sending, so that no datagram passes a link after it was cut. `buffer` is
    /// scratch space for outgoing datagrams.
    fn admit(&self, inbox: &Inbox, buffer: &mut Vec<u8>) {
        let source = self.pair.source(self.way);
        let Some((port, to)) = self.pair.route(self.way) else { return };
        let mut link = self.wire.lock();
        let now = self.wire.now();
        let due_before = link.next_due();

        // Without a fault, whole batches pass, which keeps a healthy link fast.
        let mut outbox = Outbox::new(&port, to, now, buffer);
        for batch in inbox.batches().filter(|batch| Some(batch.source) == source) {
            if link.is_idle() || self.ignores_faults {
                outbox.push_uninspected(&mut link, &batch);
            } else {
                self.decide(&mut link, &batch, &mut outbox, now);
            }
        }
        outbox.flush(&mut link);

        // The task that releases delayed datagrams may have to wake up earlier.
        if link.next_due() != due_before {
            self.wire.changed.notify_one();
        }
    }

    fn decide(
        &self,
        link: &mut Link<Datagram>,
        batch: &Batch<'_>,
        outbox: &mut Outbox<'_>,
        now: Duration,
    ) {
        for bytes in batch.datagrams() {
            let item = Item {
                bytes: bytes.len(),
                data: bytes.len(),
                ecn: batch.ecn,
                class: PACKET,
                single: false,
                ports: None,
            };
            let keep =
                || Datagram { bytes: bytes.to_vec(), pair: self.pair.clone(), way: self.way };

            // A datagram that does not pass now is either dropped, or kept by the link for later.
            if let Ok(passage) = link.offer(item, now, keep) {
                outbox.push(link, bytes, passage);
            }
        }
    }
}

/// Collects datagrams of the same length and ECN mark, to send them with one system call.
struct Outbox<'a> {
    port: &'a Port,
    to: SocketAddr,
    now: Duration,
    bytes: &'a mut Vec<u8>,
    /// The length of each datagram of the batch. The last one may be shorter.
    stride: usize,
    ecn: u8,
    count: usize,
    /// The passages of the datagrams that the faults have decided on.
    passages: Vec<Passage>,
    /// The number of datagrams in the batch that no fault has inspected.
    uninspected: u64,
}

impl<'a> Outbox<'a> {
    fn new(port: &'a Port, to: SocketAddr, now: Duration, bytes: &'a mut Vec<u8>) -> Self {
        let passages = Vec::new();
        Self { port, to, now, bytes, stride: 0, ecn: 0, count: 0, passages, uninspected: 0 }
    }

    /// Queues a datagram as the engine decided: duplicated, marked or corrupted.
    fn push(&mut self, link: &mut Link<Datagram>, datagram: &[u8], passage: Passage) {
        for copy in 0..passage.times {
            self.append(link, datagram, passage.ecn);
            if let Some(bit) = passage.flipped_bit {
                let begin = self.bytes.len() - datagram.len();
                self.bytes[begin + bit / 8] ^= 1 << (bit % 8);
            }
            if copy == 0 {
                self.passages.push(passage.clone());
            }
        }
    }

    /// Forwards a batch uninspected. Datagrams that arrived together leave with one system call.
    fn push_uninspected(&mut self, link: &mut Link<Datagram>, batch: &Batch<'_>) {
        if batch.count() == 1 {
            self.append(link, batch.bytes, batch.ecn);
            self.uninspected += 1;
            return;
        }
        self.flush(link);
        if self.port.send(self.to, batch.bytes, batch.stride, batch.ecn) {
            link.pass_uninspected(batch.count() as u64);
        }
    }

    /// Adds a datagram to the current batch. If it does not fit, the batch is sent first.
    fn append(&mut self, link: &mut Link<Datagram>, datagram: &[u8], ecn: u8) {
        // The kernel splits a batch into equal segments, so only the last one may be shorter.
        let last_is_full = self.bytes.len() == self.count * self.stride;
        let fits = self.ecn == ecn
            && last_is_full
            && (1..=self.stride).contains(&datagram.len())
            && self.count < self.port.send_max(self.stride);
        if self.count > 0 && !fits {
            self.flush(link);
        }
        if self.count == 0 {
            self.stride = datagram.len();
            self.ecn = ecn;
        }
        self.bytes.extend_from_slice(datagram);
        self.count += 1;
    }

    fn flush(&mut self, link: &mut Link<Datagram>) {
        // A full socket buffer or a dead receiver loses datagrams, as on any network.
        if self.count > 0 && self.port.send(self.to, self.bytes, self.stride, self.ecn) {
            for passage in &self.passages {
                link.passed_on(passage, self.now);
            }
            link.pass_uninspected(self.uninspected);
        }
        self.bytes.clear();
        self.passages.clear();
        self.count = 0;
        self.uninspected = 0;
    }
}
