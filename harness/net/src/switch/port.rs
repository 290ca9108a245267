//! The switch's end of a cable.

use std::collections::BTreeMap;
use std::io;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use netns::PacketSocket;
use rustix::event::{EventfdFlags, PollFd, PollFlags, Timespec, eventfd, poll};
use rustix::fd::{AsFd, OwnedFd};

use super::Address;
use super::cabling::link_layer_address;
use super::frame::Packets;

/// Room for the largest frame: 64 KiB of IP, and the headers in front.
pub(super) const FRAME_BYTES_MAX: usize = 66 * 1024;

/// A port of the switch.
#[derive(Debug)]
pub(super) struct Port {
    socket: PacketSocket,
    /// The address at the other end of the cable.
    address: Address,
    /// Wakes the thread of the port.
    wake: OwnedFd,
    /// Present while the other end has no power. The lock covers the receiving of a frame, so that
    /// none from an outage is forwarded after it.
    outage: Mutex<Option<Outage>>,
}

/// Discards what the kernel of a node without power sends.
#[derive(Debug)]
struct Outage {
    clients: Ipv4Addr,
    /// A reset for each connection to the clients, by its ends.
    resets: BTreeMap<(SocketAddrV4, SocketAddrV4), Vec<u8>>,
}

impl Port {
    pub(super) fn new(socket: PacketSocket, address: Address) -> io::Result<Self> {
        let wake = eventfd(0, EventfdFlags::CLOEXEC)?;
        Ok(Self { socket, address, wake, outage: Mutex::default() })
    }

    /// Returns the address at the other end of the cable.
    pub(super) fn address(&self) -> Ipv4Addr {
        self.address.get()
    }

    /// Whether the other end has this link-layer address.
    pub(super) fn has(&self, address: &[u8]) -> bool {
        link_layer_address(self.address()) == address
    }

    /// Sends a frame. Returns false if it is lost.
    pub(super) fn send(&self, frame: &[u8]) -> bool {
        self.socket.send(frame).is_ok()
    }

    /// Receives a frame without waiting. Returns its length, or 0 if it was discarded.
    pub(super) fn receive(&self, buffer: &mut [u8]) -> io::Result<usize> {
        let mut outage = self.outage();
        let length = self.socket.receive(buffer)?;
        let is_discarded = outage.as_mut().is_some_and(|it| it.inspect(&buffer[..length]));
        Ok(if is_discarded { 0 } else { length })
    }

    /// Waits until a frame arrives, the time is over or the port is woken.
    pub(super) fn wait(&self, limit: Option<Duration>) {
        let timeout = limit.and_then(|limit| Timespec::try_from(limit).ok());
        let mut sources = [self.socket.as_fd(), self.wake.as_fd()]
            .map(|source| PollFd::from_borrowed_fd(source, PollFlags::IN));
        let _ = poll(&mut sources, timeout.as_ref());
        let was_woken = !sources[1].revents().is_empty();
        if was_woken {
            // Reading resets the counter, so that the next wait blocks again.
            let _ = rustix::io::read(&self.wake, &mut [0_u8; 8]);
        }
    }

    pub(super) fn wake(&self) {
        // This fails only if the counter is full, and then the thread wakes anyway.
        let _ = rustix::io::write(&self.wake, &1_u64.to_ne_bytes());
    }

    pub(super) fn has_power(&self) -> bool {
        self.outage().is_none()
    }

    /// Silences the other end.
    pub(super) fn power_off(&self, clients: &Self) {
        self.outage().get_or_insert(Outage { clients: clients.address(), resets: BTreeMap::new() });
    }

    /// Lets the other end send again, and resets the connections that the clients had to it. The
    /// clients are not under test: an adapter that only listens would wait for ever, and the system
    /// would seem to have lost its messages.
    pub(super) fn power_on(&self, clients: &Self) {
        let mut guard = self.outage();
        let Some(mut outage) = guard.take() else { return };

        // Drain the frames that the node sent during the outage.
        let mut buffer = vec![0; FRAME_BYTES_MAX];
        loop {
            match self.socket.receive(&mut buffer) {
                Ok(length) => _ = outage.inspect(&buffer[..length]),
                Err(error) if error.kind() == io::ErrorKind::InvalidInput => {}
                Err(_) => break,
            }
        }
        outage.resets.values().for_each(|reset| _ = clients.send(reset));
    }

    fn outage(&self) -> MutexGuard<'_, Option<Outage>> {
        self.outage.lock().expect("no thread panics while it receives")
    }
}

impl Outage {
    /// Prepares a reset if a frame belongs to a connection with the clients. Returns whether the
    /// frame is discarded. ARP passes, as in a partition: otherwise the kernels of the peers would
    /// report that the node is unreachable.
    fn inspect(&mut self, frame: &[u8]) -> bool {
        let Some(packets) = Packets::read(frame) else { return true };
        // The kernel closes each connection of a killed process, so each shows up here.
        if let Some(segment) = packets.segment().filter(|it| *it.to.ip() == self.clients) {
            self.resets.entry((segment.from, segment.to)).or_insert_with(|| packets.onward_reset());
        }
        packets.arp().is_none()
    }
}
