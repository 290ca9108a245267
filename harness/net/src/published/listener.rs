//! A port of the host that can refuse connections without giving up its number.

use std::io;
use std::net::{SocketAddr, TcpListener};
use std::os::fd::{AsFd, BorrowedFd};

use rustix::net::sockopt::set_socket_reuseaddr;
use rustix::net::{Shutdown, listen, shutdown};
use tokio::sync::watch;

use crate::switch::bind_on_host;

/// A pool connects all at once. The kernel lowers this to `net.core.somaxconn`.
const BACKLOG: i32 = i32::MAX;

pub(super) struct Listener {
    socket: TcpListener,
    is_open: watch::Sender<bool>,
}

impl Listener {
    pub(super) fn open() -> io::Result<Self> {
        let listener = Self { socket: bind_on_host()?, is_open: watch::Sender::new(true) };
        listener.listen()?;
        Ok(listener)
    }

    pub(super) fn address(&self) -> io::Result<SocketAddr> {
        self.socket.local_addr()
    }

    /// Opens or closes the port. It decides under a lock, so that no older decision comes last.
    pub(super) fn set_open(&self, decide: impl FnOnce() -> bool) {
        self.is_open.send_if_modified(|is_open| {
            let wanted = decide();
            if wanted == *is_open {
                return false;
            }
            let changed = if wanted { self.listen() } else { self.refuse() };
            if changed.is_ok() {
                *is_open = wanted;
            }
            changed.is_ok()
        });
    }

    pub(super) fn changes(&self) -> watch::Receiver<bool> {
        self.is_open.subscribe()
    }

    /// Returns a handle that works until the next change: Tokio never forgets a shutdown.
    pub(super) fn register(&self) -> io::Result<tokio::net::TcpListener> {
        tokio::net::TcpListener::from_std(self.socket.try_clone()?)
    }

    fn listen(&self) -> io::Result<()> {
        // Earlier connections may still have the port.
        set_socket_reuseaddr(&self.socket, true)?;
        Ok(listen(&self.socket, BACKLOG)?)
    }

    fn refuse(&self) -> io::Result<()> {
        // Otherwise another server could bind the port meanwhile.
        set_socket_reuseaddr(&self.socket, false)?;
        Ok(shutdown(&self.socket, Shutdown::Read)?)
    }
}

impl AsFd for Listener {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.socket.as_fd()
    }
}
