//! The names, addresses and ports of a service.

use anyhow::{Context, Result, ensure};
use serde_yaml::Value;

use super::{Condition, Dependency, Service};
use crate::section::Section;

/// The most aliases of a service, and the most names that it gives others.
const NAMES_MAX: usize = 100;

#[derive(Clone, Debug, Default)]
pub(crate) struct Network {
    /// The host name, unless it is the service's name.
    pub(crate) hostname: Option<String>,
    /// Other names that must resolve.
    pub(crate) aliases: Vec<String>,
    /// Its fixed IPv4 addresses.
    pub(crate) addresses: Vec<String>,
    /// Its names for other services, as (name, service).
    pub(crate) links: Vec<(String, String)>,
    /// Its `extra_hosts`, as (name, address).
    pub(crate) hosts: Vec<(String, String)>,
    /// The TCP ports that it declares, within the container.
    pub(crate) ports: Vec<u16>,
}

impl Service {
    /// Adds a name under which the service must resolve.
    pub(crate) fn add_alias(&mut self, alias: String) {
        if !alias.is_empty() && self.names().all(|name| *name != alias) {
            self.network.aliases.push(alias);
        }
    }

    /// Returns all names under which the service resolves.
    pub(crate) fn names(&self) -> impl Iterator<Item = &String> {
        [&self.name].into_iter().chain(&self.network.hostname).chain(&self.network.aliases)
    }

    pub(super) fn read_network(&mut self, keys: &mut Section) -> Result<()> {
        let hostname = keys.text("hostname")?;
        self.network.hostname = hostname.filter(|name| *name != self.name && !name.is_empty());
        self.add_alias(keys.text("container_name")?.unwrap_or_default());
        for (name, network) in keys.section("networks")?.entries() {
            self.read_attachment(&name, network)?;
        }
        for link in keys.texts("links")? {
            let (service, alias) = link.split_once(':').unwrap_or((&link, &link));
            self.network.links.push((alias.into(), service.into()));
            let dependency = Dependency { condition: Condition::Started, required: true };
            self.dependencies.entry(service.into()).or_insert(dependency);
        }
        self.network.hosts = extra_hosts(keys)?;
        let names = self.network.links.len() + self.network.hosts.len();
        ensure!(names <= NAMES_MAX, "more than {NAMES_MAX} `links` and `extra_hosts`");
        self.read_mode(keys)?;
        self.read_ports(keys)
    }

    /// Reads the aliases and the address that the service has in one network.
    fn read_attachment(&mut self, name: &str, network: Value) -> Result<()> {
        let mut keys = Section::new(&format!("networks.{name}"), network)?;
        for alias in keys.texts("aliases")? {
            self.add_alias(alias);
            ensure!(self.network.aliases.len() <= NAMES_MAX, "more than {NAMES_MAX} aliases");
        }
        self.network.addresses.extend(keys.text("ipv4_address")?);
        self.ignored.extend(keys.rest());
        Ok(())
    }

    fn read_mode(&mut self, keys: &mut Section) -> Result<()> {
        if let Some(mode) = keys.text("network_mode")?.filter(|mode| mode != "bridge") {
            self.todos.push(format!(
                "`network_mode: {mode}` cannot be kept: each node has its own address. Replace \
                 `localhost` by the peer's name, and listen on 0.0.0.0"
            ));
        }
        Ok(())
    }

    /// Ports only help to guess the readiness probe, so their keys count as ignored.
    fn read_ports(&mut self, keys: &mut Section) -> Result<()> {
        for key in ["ports", "expose"] {
            for port in keys.list(key) {
                self.network.ports.extend(tcp_port(Section::or_short(key, port, "target")?)?);
                self.ignored.push(key.into());
            }
        }
        Ok(())
    }
}

/// Reads `[[ADDRESS:]PUBLISHED:]PORT[-LAST][/PROTOCOL]`, or the long form.
fn tcp_port(mut keys: Section) -> Result<Option<u16>> {
    let target = keys.required("target")?;
    let protocol = keys.text("protocol")?;
    let default = protocol.as_deref().unwrap_or("tcp");
    let (ports, protocol) = target.split_once('/').unwrap_or((&target, default));
    let first = ports.rsplit(':').next().and_then(|range| range.split('-').next());
    let port = first.and_then(|port| port.parse().ok()).filter(|port| *port > 0);
    let port = port.with_context(|| format!("`{target}` is not a port"))?;
    Ok(protocol.eq_ignore_ascii_case("tcp").then_some(port))
}

/// Reads `extra_hosts`, which is a mapping or a list of `NAME=ADDRESS`.
fn extra_hosts(keys: &mut Section) -> Result<Vec<(String, String)>> {
    const KEY: &str = "extra_hosts";
    if keys.get(KEY).is_some_and(Value::is_mapping) {
        let pair = |(name, address): (_, Value)| (name, address.as_str().unwrap_or("").into());
        return Ok(keys.section(KEY)?.entries().map(pair).collect());
    }
    let pair = |entry: &String| {
        let (name, address) = entry.split_once(['=', ':']).context("expected NAME=ADDRESS")?;
        Ok((name.into(), address.into()))
    };
    keys.texts(KEY)?.iter().map(pair).collect::<Result<_>>().context("`extra_hosts`")
}
