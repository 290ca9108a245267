//! Sockets that receive and send whole Ethernet frames.

use std::io;
use std::mem::size_of;
use std::os::fd::{AsFd, AsRawFd, BorrowedFd, OwnedFd};

use libc::{c_int, sockaddr, sockaddr_ll, socklen_t};
use rustix::net::netdevice::name_to_index;
use rustix::net::sockopt::{set_socket_recv_buffer_size, set_socket_recv_buffer_size_force};
use rustix::net::{AddressFamily, RecvFlags, SendFlags, SocketFlags, SocketType};

/// Room for bursts, because a frame that finds no room is lost.
const BUFFER_BYTES: usize = 16 * 1024 * 1024;

/// A packet socket on one interface (`man 7 packet`).
///
/// Every frame begins with [`PacketSocket::OFFLOAD_BYTES`] bytes of `struct virtio_net_hdr`. They
/// describe what the kernel left to the network card: checksums, and cutting TCP data into packets.
#[derive(Debug)]
pub struct PacketSocket(OwnedFd);

impl PacketSocket {
    /// The length of the offload header in front of every frame.
    pub const OFFLOAD_BYTES: usize = 10;

    /// Opens a socket on an interface of the calling thread's network namespace. It receives the
    /// frames that arrive there, and not those that leave.
    pub fn open(interface: &str) -> io::Result<Self> {
        // Without a protocol it receives nothing until it is bound to its interface.
        let socket = rustix::net::socket_with(
            AddressFamily::PACKET,
            SocketType::RAW,
            SocketFlags::CLOEXEC,
            None,
        )?;
        set_option(&socket, libc::PACKET_VNET_HDR, 1)?;
        set_option(&socket, libc::PACKET_IGNORE_OUTGOING, 1)?;
        // The kernel needs a moment to give a new interface its queue, and drops what comes before.
        set_option(&socket, libc::PACKET_QDISC_BYPASS, 1)?;
        // The kernel may allow less to an ordinary user. Then bursts may be lost, as in any switch.
        if set_socket_recv_buffer_size_force(&socket, BUFFER_BYTES).is_err() {
            let _ = set_socket_recv_buffer_size(&socket, BUFFER_BYTES);
        }
        bind(&socket, name_to_index(&socket, interface)?)?;
        Ok(Self(socket))
    }

    /// Receives one frame without waiting. Returns its length, offload header included, and
    /// `WouldBlock` if there is none.
    pub fn receive(&self, buffer: &mut [u8]) -> io::Result<usize> {
        Ok(rustix::net::recv(&self.0, buffer, RecvFlags::DONTWAIT)?.0)
    }

    /// Sends one frame, which must begin with an offload header.
    pub fn send(&self, frame: &[u8]) -> io::Result<()> {
        rustix::net::send(&self.0, frame, SendFlags::empty())?;
        Ok(())
    }
}

impl AsFd for PacketSocket {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.0.as_fd()
    }
}

fn set_option(socket: &OwnedFd, option: c_int, value: c_int) -> io::Result<()> {
    crate::socket_option::set(socket.as_fd(), libc::SOL_PACKET, option, &value.to_ne_bytes())
}

/// Makes a packet socket receive the frames of all protocols on one interface.
fn bind(socket: &OwnedFd, interface: u32) -> io::Result<()> {
    let address = sockaddr_ll {
        sll_family: libc::AF_PACKET as u16,
        sll_protocol: (libc::ETH_P_ALL as u16).to_be(),
        sll_ifindex: interface as c_int,
        sll_hatype: 0,
        sll_pkttype: 0,
        sll_halen: 0,
        sll_addr: [0; 8],
    };
    let length = size_of::<sockaddr_ll>() as socklen_t;
    // SAFETY: The descriptor is open for as long as `socket` is borrowed. The kernel only reads
    // `length` bytes, which is the size of `address`, and keeps no pointer.
    let result =
        unsafe { libc::bind(socket.as_raw_fd(), (&raw const address).cast::<sockaddr>(), length) };
    if result == 0 { Ok(()) } else { Err(io::Error::last_os_error()) }
}
