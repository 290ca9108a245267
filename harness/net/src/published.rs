//! Publishes a TCP port of a node on the loopback of the host.
//!
//! A proxy connects to the node as one of the clients, so the faults of their links apply.

use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use faultline_spec::plan::CLIENTS;
use rustix::net::sockopt::set_socket_linger;
use rustix::net::{Shutdown, shutdown};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tokio_util::task::AbortOnDropHandle;

use crate::Links;
use crate::switch::{Gates, SocketKind, listen_on_host};

/// How often the sockets follow a link that flaps, and the pause after a failed `accept`.
const PAUSE: Duration = Duration::from_millis(20);
const BUFFER_BYTES: usize = 64 * 1024;

/// A port on the host. It closes with all its connections when this is dropped.
#[derive(Debug)]
pub struct PublishedPort {
    pub address: SocketAddr,
    _task: AbortOnDropHandle<()>,
}

impl PublishedPort {
    /// Opens a free port that leads to this port of a node.
    pub fn open(links: &dyn Links, node: &str, port: u16) -> anyhow::Result<Self> {
        let target = links.address_seen_by(CLIENTS, node).context("the node has no address")?;
        let gates = links.switch().map(|switch| switch.gates(node));
        let listener = Arc::new(TcpListener::from_std(listen_on_host()?)?);
        gates.iter().for_each(|it| it.add(Arc::downgrade(&listener) as _, SocketKind::Listener));
        let address = listener.local_addr()?;
        let task = tokio::spawn(serve(listener, (target, port).into(), gates));
        Ok(Self { address, _task: AbortOnDropHandle::new(task) })
    }
}

async fn serve(listener: Arc<TcpListener>, target: SocketAddr, gates: Option<Arc<Gates>>) {
    let mut connections = JoinSet::new();
    loop {
        tokio::select! {
            accepted = listener.accept() => match accepted {
                Ok((client, _)) => _ = connections.spawn(relay(client, target, gates.clone())),
                Err(_) => tokio::time::sleep(PAUSE).await,
            },
            Some(_) = connections.join_next() => {}
            () = tokio::time::sleep(PAUSE) => gates.iter().for_each(|it| it.update()),
        }
    }
}

/// Relays one connection. If either side fails, both are reset.
async fn relay(client: TcpStream, target: SocketAddr, gates: Option<Arc<Gates>>) {
    let client = Arc::new(client);
    gates.iter().for_each(|it| it.add(Arc::downgrade(&client) as _, SocketKind::Connection));
    let reset_on_close = |stream: &TcpStream| _ = set_socket_linger(stream, Some(Duration::ZERO));
    match TcpStream::connect(target).await {
        Ok(node) => {
            // The node comes first, because it may have said why it resets the connection.
            if tokio::try_join!(biased; copy(&node, &client), copy(&client, &node)).is_err() {
                reset_on_close(&node);
                reset_on_close(&client);
            }
        }
        Err(_) => reset_on_close(&client),
    }
    // A reset is sent only once, so a cut that has just healed must not drop it.
    gates.iter().for_each(|it| it.update());
}

/// Copies one direction, and passes its end on. `tokio::io::copy` needs the streams to itself,
/// but the gates share them.
async fn copy(from: &TcpStream, to: &TcpStream) -> io::Result<()> {
    to.set_nodelay(true)?;
    let mut buffer = vec![0; BUFFER_BYTES];
    loop {
        from.readable().await?;
        match from.try_read(&mut buffer) {
            Ok(0) => return Ok(shutdown(to, Shutdown::Write)?),
            Ok(count) => write_all(to, &buffer[..count]).await?,
            Err(error) if error.kind() == ErrorKind::WouldBlock => {}
            Err(error) => return Err(error),
        }
        tokio::task::coop::consume_budget().await;
    }
}

async fn write_all(to: &TcpStream, mut bytes: &[u8]) -> io::Result<()> {
    while !bytes.is_empty() {
        to.writable().await?;
        match to.try_write(bytes) {
            Ok(count) => bytes = &bytes[count..],
            Err(error) if error.kind() == ErrorKind::WouldBlock => {}
            Err(error) => return Err(error),
        }
    }
    Ok(())
}
