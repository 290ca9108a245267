//! Reports the addresses that a fault with `address: new` has given its nodes.

use std::collections::BTreeMap;
use std::net::IpAddr;

use checker::nemesis::FaultLine;
use faultline_net::Links;
use faultline_spec::plan::CLIENTS;

use super::effect::Effect;
use super::injection::Injection;

impl Injection {
    pub(super) fn with_addresses(mut self, links: &dyn Links) -> Self {
        let addresses = addresses(&self.evidence, links);
        self.action +=
            if addresses.len() == 1 { ", with a new address" } else { ", with new addresses" };
        self.evidence = self.evidence.detail("addresses", addresses);
        self
    }
}

impl Effect {
    pub(super) fn with_addresses(mut self, links: &dyn Links) -> Self {
        let addresses = addresses(&self.evidence, links);
        for (node, address) in &addresses {
            self.effect += &format!("; {node} has the new address {address}");
        }
        self.evidence = self.evidence.detail("addresses", addresses);
        self
    }
}

/// Returns the current addresses of the nodes that a line is about.
fn addresses(line: &FaultLine, links: &dyn Links) -> BTreeMap<String, IpAddr> {
    let nodes = line.read().nodes().filter_map(|node| node.node());
    nodes.filter_map(|node| Some((node.into(), links.address_seen_by(CLIENTS, node)?))).collect()
}
