//! Publishes a TCP port of a node on the loopback of the host.
//!
//! A proxy connects to the node as one of the clients, so the faults of their links apply.

mod listener;
mod relay;

use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::Context;
use faultline_spec::plan::CLIENTS;
use netns::open_files;
use tokio::net::{TcpSocket, TcpStream};
use tokio::task::JoinSet;
use tokio::time::sleep;

use self::listener::Listener;
use self::relay::{relay, reset_on_close};
use crate::Links;
use crate::switch::{Gates, SocketKind};

/// How often the sockets follow a link that flaps or a node that crashes, and the pause after a
/// failed `accept`.
const PAUSE: Duration = Duration::from_millis(20);

/// A port on the host. It closes with all its connections when this is dropped.
pub struct PublishedPort {
    pub address: SocketAddr,
    proxy: Arc<Proxy>,
    _tasks: JoinSet<()>,
}

impl PublishedPort {
    /// Opens a free port that leads to this port of a node. It refuses connections while the node
    /// `is_down`.
    pub fn open(
        links: &dyn Links,
        node: &str,
        port: u16,
        is_down: impl Fn() -> bool + Send + Sync + 'static,
    ) -> anyhow::Result<Self> {
        let target = links.address_seen_by(CLIENTS, node).context("the node has no address")?;
        let gates = links.switch().map(|switch| switch.gates(node));
        let listener = Arc::new(Listener::open()?);
        gates.iter().for_each(|it| it.add(Arc::downgrade(&listener) as _, SocketKind::Listener));
        let address = listener.address()?;
        let proxy = Arc::new(Proxy {
            listener,
            target: (target, port).into(),
            gates,
            is_down: Box::new(is_down),
            was_accepted: false.into(),
            was_refused: false.into(),
        });
        let mut tasks = JoinSet::new();
        tasks.spawn(proxy.clone().serve());
        tasks.spawn(proxy.clone().follow());
        Ok(Self { address, proxy, _tasks: tasks })
    }

    /// Applies the current state of the node at once, without waiting for the next poll.
    pub fn update(&self) {
        self.proxy.update();
    }

    /// Whether there were connections, and the node has refused them all.
    pub fn was_always_refused(&self) -> bool {
        self.proxy.was_refused.load(Ordering::Relaxed)
            && !self.proxy.was_accepted.load(Ordering::Relaxed)
    }
}

struct Proxy {
    listener: Arc<Listener>,
    target: SocketAddr,
    gates: Option<Arc<Gates>>,
    is_down: Box<dyn Fn() -> bool + Send + Sync>,
    /// Whether the node has accepted any connection so far.
    was_accepted: AtomicBool,
    /// Whether the node has refused any connection so far.
    was_refused: AtomicBool,
}

impl Proxy {
    /// Keeps the sockets in step with the state of the node and its links.
    async fn follow(self: Arc<Self>) {
        loop {
            self.update();
            sleep(PAUSE).await;
        }
    }

    fn update(&self) {
        self.gates.iter().for_each(|it| it.update());
        // A machine that is partitioned or has no power refuses nothing, and only a listener can
        // drop.
        let is_silent = || self.gates.as_ref().is_some_and(|it| it.is_silent());
        self.listener.set_open(|| !(self.is_down)() || is_silent());
    }

    async fn serve(self: Arc<Self>) {
        let mut connections = JoinSet::new();
        let mut changes = self.listener.changes();
        loop {
            let is_open = *changes.borrow_and_update();
            tokio::select! {
                biased;
                _ = changes.changed() => {}
                _ = self.accept(&mut connections), if is_open => sleep(PAUSE).await,
            }
        }
    }

    /// Accepts connections for as long as it can serve them. The others wait in the backlog,
    /// because a reset would look like the node's.
    async fn accept(self: &Arc<Self>, connections: &mut JoinSet<()>) -> io::Result<()> {
        let listener = self.listener.register()?;
        while !open_files::are_scarce() {
            let socket = TcpSocket::new_v4()?;
            let (client, _) = listener.accept().await?;
            connections.spawn(self.clone().connect(client, socket));
            while connections.try_join_next().is_some() {}
        }
        Ok(())
    }

    async fn connect(self: Arc<Self>, client: TcpStream, socket: TcpSocket) {
        let client = Arc::new(client);
        if let Some(gates) = &self.gates {
            gates.add(Arc::downgrade(&client) as _, SocketKind::Connection);
        }
        match socket.connect(self.target).await {
            Ok(node) => {
                self.was_accepted.store(true, Ordering::Relaxed);
                relay(&client, &node).await;
            }
            Err(error) => {
                let is_refused = error.kind() == ErrorKind::ConnectionRefused;
                self.was_refused.fetch_or(is_refused, Ordering::Relaxed);
                reset_on_close(&client);
            }
        }
        // A reset is sent only once, so a cut that has just healed must not drop it.
        self.gates.iter().for_each(|it| it.update());
    }
}
