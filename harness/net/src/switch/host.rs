//! Opens ports on the loopback of the host, after the harness has left the host's network.
//!
//! An ordinary user cannot return to a network namespace, so one thread stays behind.

use std::io;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::sync::OnceLock;
use std::sync::mpsc::{Sender, channel};

use rustix::net::sockopt::set_socket_reuseaddr;
use rustix::net::{AddressFamily, SocketFlags, SocketType, socket_with};

static REQUESTS: OnceLock<Sender<Sender<io::Result<TcpListener>>>> = OnceLock::new();

/// Returns a socket on a free port, which does not listen yet.
pub(crate) fn bind_on_host() -> io::Result<TcpListener> {
    let Some(requests) = REQUESTS.get() else { return bind() };
    let (reply, listener) = channel();
    requests.send(reply).map_err(io::Error::other)?;
    listener.recv().map_err(io::Error::other)?
}

/// Starts that thread in the network of the caller, unless it is already running.
pub(super) fn leave_thread_behind() -> io::Result<()> {
    let (requests, queue) = channel();
    if REQUESTS.set(requests).is_ok() {
        let serve = move || queue.iter().for_each(|reply| drop(reply.send(bind())));
        std::thread::Builder::new().name("host".into()).spawn(serve)?;
    }
    Ok(())
}

/// A socket that stops listening keeps its port only if it has asked for that number. So another
/// one finds a free port first.
fn bind() -> io::Result<TcpListener> {
    let finder = bind_to((Ipv4Addr::LOCALHOST, 0).into())?;
    bind_to(finder.local_addr()?)
}

fn bind_to(address: SocketAddr) -> io::Result<TcpListener> {
    let socket = socket_with(AddressFamily::INET, SocketType::STREAM, SocketFlags::CLOEXEC, None)?;
    set_socket_reuseaddr(&socket, true)?;
    rustix::net::bind(&socket, &address)?;
    let listener = TcpListener::from(socket);
    listener.set_nonblocking(true)?;
    Ok(listener)
}
