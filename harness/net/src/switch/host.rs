//! Opens ports on the loopback of the host, after the harness has left the host's network.
//!
//! An ordinary user cannot return to a network namespace, so one thread stays behind.

use std::io;
use std::net::{Ipv4Addr, TcpListener};
use std::sync::OnceLock;
use std::sync::mpsc::{Sender, channel};

static REQUESTS: OnceLock<Sender<Sender<io::Result<TcpListener>>>> = OnceLock::new();

/// Listens on a free port.
pub(crate) fn listen_on_host() -> io::Result<TcpListener> {
    let Some(requests) = REQUESTS.get() else { return listen() };
    let (reply, listener) = channel();
    requests.send(reply).map_err(io::Error::other)?;
    listener.recv().map_err(io::Error::other)?
}

/// Starts that thread in the network of the caller, unless it is already running.
pub(super) fn leave_thread_behind() -> io::Result<()> {
    let (requests, queue) = channel();
    if REQUESTS.set(requests).is_ok() {
        let serve = move || queue.iter().for_each(|reply| drop(reply.send(listen())));
        std::thread::Builder::new().name("host".into()).spawn(serve)?;
    }
    Ok(())
}

fn listen() -> io::Result<TcpListener> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    listener.set_nonblocking(true)?;
    Ok(listener)
}
