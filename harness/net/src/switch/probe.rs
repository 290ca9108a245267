//! Tries whether the switch works on this machine.

use std::net::UdpSocket;
use std::time::Duration;

use anyhow::{Context, ensure};

use super::{Switch, enter_network_namespace};

/// How long the datagram of the probe may take.
const ARRIVAL_LIMIT: Duration = Duration::from_secs(2);
const PORT: u16 = 7_000;

/// Joins two network namespaces, and sends a datagram from one to the other. Moves the calling
/// thread into a namespace of its own.
pub fn try_switch() -> anyhow::Result<()> {
    enter_network_namespace().context("cannot create a network namespace")?;
    let switch = Switch::open(&["n1".into(), "n2".into()], 0)?;
    let bind = |node: &str| {
        let address = switch.address(node);
        switch.ends[node].namespace.within(|| UdpSocket::bind((address, PORT)))
    };
    let n1 = bind("n1")?;
    let n2 = bind("n2")?;
    n2.set_read_timeout(Some(ARRIVAL_LIMIT))?;
    n1.send_to(&[1], n2.local_addr()?)?;
    let (length, _) = n2.recv_from(&mut [0; 2]).context("no packet passes the switch")?;
    ensure!(length == 1, "the switch corrupts packets");
    Ok(())
}
