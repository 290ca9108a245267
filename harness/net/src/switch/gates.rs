//! Extends the cuts of the switch to the sockets of published ports.
//!
//! Otherwise the host's kernel would accept connections, and acknowledge data and keep-alives, for
//! a node that is unreachable. A client that relies on the timeouts of TCP would hang.

use std::io;
use std::net::Ipv4Addr;
use std::os::fd::{AsFd, BorrowedFd};
use std::sync::{Arc, Mutex, MutexGuard, Weak};
use std::time::{Duration, Instant};

use netns::loopback;

use super::fabric::Fabric;

/// A little more than the 40 ms by which Linux delays an acknowledgement.
const ACKNOWLEDGEMENT_LIMIT: Duration = Duration::from_millis(50);
const PAUSE: Duration = Duration::from_millis(2);

/// The sockets on the host that stand for one node.
#[derive(Debug)]
pub(crate) struct Gates {
    fabric: Arc<Fabric>,
    /// The link from the clients to the node.
    inward: (usize, usize),
    all: Mutex<Vec<Gate>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SocketKind {
    Listener,
    Connection,
}

#[derive(Debug)]
struct Gate {
    socket: Weak<dyn AsFd + Send + Sync>,
    kind: SocketKind,
    /// The options that were last set. `None` at first, so that they are always set once: a
    /// connection inherits the options of its listener.
    applied: Option<Drops>,
    /// The socket's count of dropped packets at the last look.
    dropped: u32,
}

/// What a socket drops.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Drops {
    /// The link in whose place it drops incoming packets, if it does.
    incoming: Option<(usize, usize)>,
    outgoing: bool,
}

impl Gates {
    pub(super) fn new(fabric: Arc<Fabric>, inward: (usize, usize)) -> Self {
        Self { fabric, inward, all: Mutex::default() }
    }

    /// Returns the address that the node has now.
    pub(crate) fn address(&self) -> Ipv4Addr {
        let (_, node) = self.inward;
        self.fabric.address(node)
    }

    /// Lets a socket follow the links of the node, for as long as it is open.
    pub(crate) fn add(&self, socket: Weak<dyn AsFd + Send + Sync>, kind: SocketKind) {
        let mut all = self.lock();
        let Some(open) = socket.upgrade() else { return };
        let mut gate = Gate { socket, kind, applied: None, dropped: 0 };
        // If the kernel refuses an option, the switch still stops all data.
        let _ = self.apply(&mut gate, open.as_fd(), self.drops(kind));
        all.push(gate);
    }

    /// Lets a socket go, which is to follow the links of another node.
    pub(crate) fn remove(&self, socket: &Weak<dyn AsFd + Send + Sync>) {
        self.update();
        self.lock().retain(|gate| !gate.socket.ptr_eq(socket));
    }

    /// Whether an attempt to connect to the node gets no response at all.
    pub(crate) fn is_silent(&self) -> bool {
        self.drops(SocketKind::Listener).incoming.is_some()
    }

    /// Counts what the sockets have dropped, and applies the current state of the links.
    pub(crate) fn update(&self) {
        let mut all = self.lock();
        let of_listeners = self.drops(SocketKind::Listener);
        let of_connections = self.drops(SocketKind::Connection);
        all.retain_mut(|gate| {
            let Some(socket) = gate.socket.upgrade() else { return false };
            let drops = match gate.kind {
                SocketKind::Listener => of_listeners,
                SocketKind::Connection => of_connections,
            };
            // If the kernel refuses an option, the switch still stops all data.
            let _ = self.apply(gate, socket.as_fd(), drops);
            true
        });
    }

    /// Waits for the acknowledgements that clients owe. A socket does not report what it has
    /// dropped, so they would count as the effect of a cut during which no client sent anything.
    pub(super) fn await_acknowledgements(&self) {
        let began = Instant::now();
        let waits = |gate: &Gate| {
            gate.socket.upgrade().is_some_and(|it| loopback::awaits_acknowledgement(it.as_fd()))
        };
        while self.lock().iter().any(waits) && began.elapsed() < ACKNOWLEDGEMENT_LIMIT {
            std::thread::sleep(PAUSE);
        }
    }

    /// Counts what a socket has dropped so far, and changes its options if `drops` has changed.
    fn apply(&self, gate: &mut Gate, socket: BorrowedFd<'_>, drops: Drops) -> io::Result<()> {
        if let Some(link) = gate.applied.and_then(|drops| drops.incoming) {
            let dropped = loopback::dropped(socket)?;
            let newly_dropped = dropped.saturating_sub(gate.dropped);
            gate.dropped = dropped;
            self.fabric.count_blocked(link, newly_dropped);
        }
        if gate.applied != Some(drops) {
            gate.applied = Some(drops);
            gate.dropped = loopback::dropped(socket)?;
            loopback::drop_incoming(socket, drops.incoming.is_some())?;
            loopback::drop_outgoing(socket, drops.outgoing)?;
        }
        Ok(())
    }

    /// Returns what a socket has to drop in the current state of the links.
    fn drops(&self, kind: SocketKind) -> Drops {
        let (clients, node) = self.inward;
        let if_blocked = |link| if self.fabric.is_blocked(link) { Some(link) } else { None };
        let inward = if_blocked((clients, node));
        let outward = if_blocked((node, clients));

        // The switch responds with a reset, which has to reach the client.
        if self.fabric.is_refusing(self.inward) {
            return Drops::default();
        }
        match kind {
            // A handshake needs both directions.
            SocketKind::Listener => Drops { incoming: inward.or(outward), outgoing: false },
            SocketKind::Connection => Drops { incoming: inward, outgoing: outward.is_some() },
        }
    }

    fn lock(&self) -> MutexGuard<'_, Vec<Gate>> {
        self.all.lock().expect("no thread panics while it holds the gates")
    }
}
