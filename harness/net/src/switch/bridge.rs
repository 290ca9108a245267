//! The kernel's own bridge between network namespaces: a measure for the switch.

use std::net::Ipv4Addr;
use std::sync::Arc;

use anyhow::Context;
use netns::Namespace;

use super::{address, cabling};

/// Network namespaces that are joined by the kernel's bridge. They close when this is dropped.
#[derive(Debug)]
pub struct Bridge {
    /// The ends with their addresses.
    pub ends: Vec<(Arc<Namespace>, Ipv4Addr)>,
    /// The namespace of the bridge.
    _hub: Namespace,
}

impl Bridge {
    /// Creates and joins some namespaces.
    pub fn open(count: u8) -> anyhow::Result<Self> {
        let create = || Namespace::create().context("cannot create a network namespace");
        let hub = create()?;
        let ends = (1..=count).map(|number| anyhow::Ok((Arc::new(create()?), address(number))));
        let ends = ends.collect::<Result<Vec<_>, _>>()?;
        let joined: Vec<_> = ends.iter().map(|(end, address)| (&**end, *address)).collect();
        cabling::bridge(&hub, &joined).context("cannot join network namespaces by a bridge")?;
        Ok(Self { ends, _hub: hub })
    }
}
