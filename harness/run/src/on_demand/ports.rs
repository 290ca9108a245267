//! `--publish`: the ports of nodes that programs of the host can reach.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::fmt;
use std::net::SocketAddr;
use std::num::NonZeroU16;
use std::str::FromStr;
use std::sync::{Arc, Mutex, MutexGuard, Once};

use anyhow::{Context, ensure};
use faultline_base::console::err;
use faultline_net::{Destination, Links, PublishedPort};
use faultline_os::connection_owner;
use faultline_spec::workload::{LinkKind, Workload};
use faultline_systems::system_file::file::SystemFile;

use crate::cluster::Hosts;
use crate::leader_address::LeaderAddress;

/// The name of the ports that follow the leader. No node can have it.
pub(super) const LEADER: &str = "leader";

/// The ports to publish.
#[derive(Clone, Debug, Default)]
pub struct PortOptions {
    pub ports: Vec<Publication>,
    /// Whether other users of the machine may connect too.
    pub is_for_all_users: bool,
}

/// A value of `--publish`.
#[derive(Clone, Debug)]
pub struct Publication {
    /// A node, a role or `leader`. Without one, it is the port of every node.
    of: Option<String>,
    port: u16,
}

impl Publication {
    /// Returns the nodes whose port it is, or `leader`. Fails if the system cannot publish it.
    pub fn names(&self, workload: &Workload) -> anyhow::Result<Vec<String>> {
        let system = &workload.system;
        let layout = workload.system.layout();
        let file = SystemFile::of(system).filter(|file| !file.is_existing_cluster());
        let file = file.context("it needs nodes that Faultline starts from a system file")?;
        let is_relayed = system.links != Some(LinkKind::Proxy) || file.ports().contains(&self.port);
        ensure!(is_relayed, "with `links: proxy`, the system file must list it in `ports`");
        let Some(name) = &self.of else { return Ok(layout.nodes) };
        if name == LEADER && layout.role(name).is_none() {
            file.require_one_leader().map_err(anyhow::Error::msg)?;
            return Ok(vec![LEADER.into()]);
        }
        if layout.nodes.contains(name) {
            return Ok(vec![name.clone()]);
        }
        ensure!(
            name.parse::<u16>().is_err(),
            "Faultline chooses the host's port: name only that of the node"
        );
        let unknown = || {
            format!("there is no node or role `{name}`; the nodes are {}", layout.nodes.join(", "))
        };
        Ok(layout.role(name).with_context(unknown)?.nodes.clone())
    }
}

impl FromStr for Publication {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let (of, port) = match text.rsplit_once(':') {
            Some((of, port)) => (Some(of), port),
            None => (None, text),
        };
        let port: NonZeroU16 =
            port.parse().or(Err("expected a TCP port, as in 5432 or db:5432"))?;
        Ok(Self { of: of.map(String::from), port: port.get() })
    }
}

impl fmt::Display for Publication {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(name) = &self.of {
            write!(f, "{name}:")?;
        }
        write!(f, "{}", self.port)
    }
}

/// The published ports of a run.
pub(crate) struct Ports {
    wanted: PortOptions,
    /// The ports that are open, by node and port of the node.
    open: Mutex<BTreeMap<(String, u16), PublishedPort>>,
}

impl Ports {
    pub(crate) fn new(wanted: PortOptions) -> Self {
        Self { wanted, open: Mutex::default() }
    }

    /// Opens the ports that are not open yet, and prints the addresses of all.
    pub(crate) fn open(
        &self,
        workload: &Workload,
        links: &dyn Links,
        hosts: &Hosts,
        leader: Option<&Arc<LeaderAddress>>,
    ) -> anyhow::Result<()> {
        let mut open = self.lock();
        for wanted in &self.wanted.ports {
            let failed = || format!("cannot publish {wanted}");
            for name in wanted.names(workload).with_context(failed)? {
                let Entry::Vacant(entry) = open.entry((name.clone(), wanted.port)) else {
                    continue;
                };
                let leader = leader.filter(|_| name == LEADER).cloned();
                let nodes = if leader.is_some() {
                    workload.system.node_names()
                } else {
                    vec![name.clone()]
                };
                let destination = Box::new(Endpoint {
                    name,
                    leader,
                    hosts: hosts.clone(),
                    is_for_all_users: self.wanted.is_for_all_users,
                    refusal: Once::new(),
                });
                let port = PublishedPort::open(links, &nodes, wanted.port, destination);
                entry.insert(port.with_context(failed)?);
            }
        }
        for ((node, port), published) in open.iter() {
            err!("faultline: {node}:{port} is published at {}", published.address);
        }
        Ok(())
    }

    /// Lets the ports follow the state of their nodes now.
    pub(super) fn update(&self) {
        self.lock().values().for_each(PublishedPort::update);
    }

    /// Names the ports that are probably mistyped. Only the end shows that, because a server may
    /// open a port long after it is ready.
    pub(super) fn report_refused(&self) {
        for ((node, port), published) in self.lock().iter() {
            if published.was_always_refused() {
                err!("faultline: {node} refused every connection to its published port {port}");
            }
        }
    }

    /// Returns the addresses on the host, by the ports of a node or of `leader`.
    pub(super) fn of(&self, node: &str) -> BTreeMap<u16, SocketAddr> {
        let open = self.lock();
        let of_node = open.iter().filter(|((owner, _), _)| owner == node);
        of_node.map(|((_, port), published)| (*port, published.address)).collect()
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<(String, u16), PublishedPort>> {
        self.open.lock().expect("no thread panics while it holds the ports")
    }
}

/// The node of a name, or the leader if it has that address.
struct Endpoint {
    name: String,
    leader: Option<Arc<LeaderAddress>>,
    hosts: Hosts,
    is_for_all_users: bool,
    /// Only the first refusal is reported, so that no other user can fill the log.
    refusal: Once,
}

impl Destination for Endpoint {
    fn node(&self) -> Option<String> {
        match &self.leader {
            Some(address) => address.node(),
            None => Some(self.name.clone()),
        }
    }

    fn is_down(&self, node: &str) -> bool {
        self.hosts.is_down(node)
    }

    fn admits(&self, client: SocketAddr, address: SocketAddr) -> bool {
        if self.is_for_all_users {
            return true;
        }
        let why = match connection_owner::is_own(client, address) {
            Ok(true) => return true,
            Ok(false) => "it is not one of your user".into(),
            Err(error) => format!("the kernel does not name its user ({error})"),
        };
        self.refusal.call_once(|| {
            err!("faultline: refused a connection to {address}, because {why}; --publish-to-all admits any user");
        });
        false
    }
}
