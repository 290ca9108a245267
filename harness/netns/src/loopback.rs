//! Drops the packets of one TCP socket on the IPv4 loopback, without a firewall or any privilege.

use std::ffi::c_int;
use std::io;
use std::os::fd::BorrowedFd;

use crate::socket_option::{memory_counter, set};

/// A Record Route option with room for one address and one more byte. The sender fills in the
/// address. The receiver must discard a packet that has some room left, but not enough for its own
/// (RFC 791, section 3.1).
const UNDELIVERABLE: [u8; 8] = [7, 8, 4, 0, 0, 0, 0, 0];

/// Begins or ends dropping what arrives, by demanding the highest time to live (RFC 5082).
pub fn drop_incoming(socket: BorrowedFd<'_>, drops: bool) -> io::Result<()> {
    let least = c_int::from(if drops { u8::MAX } else { 0 });
    set(socket, libc::IPPROTO_IP, libc::IP_MINTTL, &least.to_ne_bytes())
}

/// Begins or ends dropping what a connection sends, including its acknowledgements.
pub fn drop_outgoing(socket: BorrowedFd<'_>, drops: bool) -> io::Result<()> {
    set(socket, libc::IPPROTO_IP, libc::IP_OPTIONS, if drops { &UNDELIVERABLE } else { &[] })
}

/// Returns how many incoming packets the socket has dropped.
pub fn dropped(socket: BorrowedFd<'_>) -> io::Result<u32> {
    memory_counter(socket, libc::SK_MEMINFO_DROPS)
}

/// Whether the peer has yet to acknowledge some data.
pub fn awaits_acknowledgement(socket: BorrowedFd<'_>) -> bool {
    memory_counter(socket, libc::SK_MEMINFO_WMEM_QUEUED).is_ok_and(|bytes| bytes > 0)
}
