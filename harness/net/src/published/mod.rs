//! Publishes a TCP port of a node on the loopback of the host.
//!
//! A proxy connects to the node as one of the clients, so the faults of their links apply.

mod listener;
mod relay;

use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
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
use crate::switch::{Gates, PUBLISHED_TTL, SocketKind};

/// How often the sockets follow a link that flaps or a node that crashes, and the pause after a
/// failed `accept`.
const PAUSE: Duration = Duration::from_millis(20);

/// Says where a published port leads.
pub trait Destination: Send + Sync {
    /// Returns the node that gets new connections, if any does.
    fn node(&self) -> Option<String>;

    /// Whether the port has to refuse connections to this node.
    fn is_down(&self, node: &str) -> bool;

    /// Whether the program at `client` may use the port at `address`.
    fn admits(&self, client: SocketAddr, address: SocketAddr) -> bool;
}

/// A port on the host. It closes with all its connections when this is dropped.
pub struct PublishedPort {
    pub address: SocketAddr,
    proxy: Arc<Proxy>,
    _tasks: JoinSet<()>,
}

impl PublishedPort {
    /// Opens a free port that leads to this port of one of the nodes. A connection stays with the
    /// node that was the destination when it was opened.
    pub fn open(
        links: &dyn Links,
        nodes: &[String],
        port: u16,
        destination: Box<dyn Destination>,
    ) -> anyhow::Result<Self> {
        let mut routes = Vec::new();
        for node in nodes {
            let host = links.address_seen_by(CLIENTS, node).context("the node has no address")?;
            let gates = links.switch().map(|switch| switch.gates(node));
            routes.push(Arc::new(Route { node: node.clone(), target: (host, port).into(), gates }));
        }
        let listener = Arc::new(Listener::open()?);
        let address = listener.address()?;
        let proxy = Arc::new(Proxy {
            listener,
            routes,
            current: Mutex::default(),
            destination,
            was_accepted: false.into(),
            was_refused: false.into(),
        });
        proxy.update();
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

/// The way to one node.
struct Route {
    node: String,
    target: SocketAddr,
    gates: Option<Arc<Gates>>,
}

impl Route {
    /// On the switch, the node may have got another address meanwhile.
    fn target(&self) -> SocketAddr {
        let Some(gates) = &self.gates else { return self.target };
        (gates.address(), self.target.port()).into()
    }
}

struct Proxy {
    listener: Arc<Listener>,
    routes: Vec<Arc<Route>>,
    /// The route whose links the listener follows.
    current: Mutex<Option<Arc<Route>>>,
    destination: Box<dyn Destination>,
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
        self.routes.iter().flat_map(|route| &route.gates).for_each(|gates| gates.update());
        self.listener.set_open(|| self.route().is_some_and(|route| self.listens_for(&route)));
    }

    fn listens_for(&self, route: &Route) -> bool {
        // A machine that is partitioned or has no power refuses nothing, and only a listener can
        // drop.
        !self.destination.is_down(&route.node)
            || route.gates.as_ref().is_some_and(|gates| gates.is_silent())
    }

    /// Returns the route of new connections, and lets the listener follow its links.
    fn route(&self) -> Option<Arc<Route>> {
        let mut current = self.current.lock().expect("no thread panics while it holds the route");
        let node = self.destination.node()?;
        let route = self.routes.iter().find(|route| route.node == node)?;
        let previous = current.replace(route.clone());
        if previous.as_ref().is_none_or(|previous| previous.node != node) {
            let listener = Arc::downgrade(&self.listener) as _;
            previous.iter().flat_map(|it| &it.gates).for_each(|gates| gates.remove(&listener));
            if let Some(gates) = &route.gates {
                gates.add(listener, SocketKind::Listener);
            }
        }
        Some(route.clone())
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
            rustix::net::sockopt::set_ip_ttl(&socket, PUBLISHED_TTL.into())?;
            let (client, peer) = listener.accept().await?;
            if !self.destination.admits(peer, self.listener.address()?) {
                reset_on_close(&client);
                continue;
            }
            connections.spawn(self.clone().connect(client, socket));
            while connections.try_join_next().is_some() {}
        }
        Ok(())
    }

    async fn connect(self: Arc<Self>, client: TcpStream, socket: TcpSocket) {
        let Some(route) = self.route() else { return reset_on_close(&client) };
        let client = Arc::new(client);
        if let Some(gates) = &route.gates {
            gates.add(Arc::downgrade(&client) as _, SocketKind::Connection);
        }
        match socket.connect(route.target()).await {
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
        route.gates.iter().for_each(|it| it.update());
    }
}
