//! Creates the network namespaces of a run, and the virtual cables between them.

use std::io;
use std::net::Ipv4Addr;
use std::os::fd::{AsFd, AsRawFd};
use std::sync::OnceLock;

use netns::{Namespace, PacketSocket};
use rtnetlink::packet_route::link::{InfoData, InfoVeth, LinkMessage};
use rtnetlink::packet_route::route::RouteScope;
use rtnetlink::{
    AddressMessageBuilder, Handle, LinkBridge, LinkMessageBuilder, LinkUnspec, LinkVeth,
    RouteMessageBuilder,
};
use rustix::net::netdevice::name_to_index;

use super::address::is_in_network;

/// The interface of each end.
const INTERFACE: &str = "eth0";
const BRIDGE: &str = "bridge";
const LOOPBACK: &str = "lo";
const PREFIX_BITS: u8 = 24;
/// Multicast and limited broadcast, for senders that name no interface. There is no default route,
/// so that packets to the outside world fail at once.
const ROUTES: [(Ipv4Addr, u8); 2] = [(Ipv4Addr::new(224, 0, 0, 0), 4), (Ipv4Addr::BROADCAST, 32)];
/// The prefix of locally administered link-layer addresses, which no manufacturer assigns.
const LOCALLY_ADMINISTERED: [u8; 2] = [0x02, 0x00];

/// The network namespace in which the harness was started. None of its interfaces are ours.
static MACHINE: OnceLock<u64> = OnceLock::new();

/// Moves this thread into a new network namespace, in which only the loopback interface is up.
/// Threads that it starts later are there, too.
pub fn enter_network_namespace() -> io::Result<()> {
    let before = Namespace::current()?.id()?;
    super::host::leave_thread_behind()?;
    netns::leave_network()?;
    MACHINE.get_or_init(|| before);
    configure(async |netlink| set_up(netlink, LOOPBACK).await)
}

/// Whether this thread is in a network namespace of the harness, and not in that of the machine.
pub(super) fn is_private() -> io::Result<bool> {
    let current = Namespace::current()?.id()?;
    Ok(MACHINE.get().is_some_and(|machine| *machine != current))
}

/// Removes a cable with the interfaces at both ends.
pub(super) fn disconnect(switch: &Namespace, port: &str) -> io::Result<()> {
    switch.within(|| {
        configure(async |netlink| {
            netlink.link().del_ifindex(index(port)?).execute().await.map_err(io::Error::other)
        })
    })
}

/// Lays a cable from the switch's namespace to that of an end, whose interface gets the address.
/// Returns the socket at the switch's end of the cable.
pub(super) fn connect(
    switch: &Namespace,
    end: &Namespace,
    port: &str,
    address: Ipv4Addr,
) -> io::Result<PacketSocket> {
    let socket = switch.within(|| {
        configure(async |netlink| add(netlink, cable(port, end, address)).await)?;
        PacketSocket::open(port)
    })?;
    set_address(end, address)?;
    Ok(socket)
}

/// Gives an end a new namespace, and moves its cable there. Its sockets stay behind in the old one,
/// like whatever else it has configured.
pub(super) fn renew(end: &Namespace, address: Ipv4Addr) -> io::Result<()> {
    let new = Namespace::create()?;
    end.within(|| {
        configure(async |netlink| {
            let link = LinkUnspec::new_with_ifindex(index(INTERFACE)?);
            let link = link.address(link_layer_address(address).into());
            let link = link.setns_by_fd(new.as_fd().as_raw_fd()).build();
            netlink.link().set(link).execute().await.map_err(io::Error::other)
        })
    })?;
    set_address(&new, address)?;
    end.replace(&new)
}

/// Returns the link-layer address of an end. It is derived from the IP address, so that ends with
/// the same IP address can stand in for each other.
pub(super) fn link_layer_address(address: Ipv4Addr) -> [u8; 6] {
    let [first, second] = LOCALLY_ADMINISTERED;
    let [a, b, c, d] = address.octets();
    [first, second, a, b, c, d]
}

/// Whether a link-layer address belongs to an address of the run's network.
pub(super) fn is_derived(link_layer: &[u8]) -> bool {
    let octets = link_layer.strip_prefix(&LOCALLY_ADMINISTERED).and_then(<[u8]>::as_array::<4>);
    octets.is_some_and(|octets| is_in_network((*octets).into()))
}

/// Joins ends by a bridge of the kernel in another namespace.
pub(super) fn bridge(hub: &Namespace, ends: &[(&Namespace, Ipv4Addr)]) -> io::Result<()> {
    hub.within(|| {
        configure(async |netlink| {
            add(netlink, LinkBridge::new(BRIDGE).up().build()).await?;
            let bridge = index(BRIDGE)?;
            for (number, (end, address)) in ends.iter().enumerate() {
                let port = format!("port{number}");
                add(netlink, cable(&port, end, *address)).await?;
                let join = LinkUnspec::new_with_ifindex(index(&port)?).controller(bridge).build();
                netlink.link().set(join).execute().await.map_err(io::Error::other)?;
            }
            Ok(())
        })
    })?;
    ends.iter().try_for_each(|(end, address)| set_address(end, *address))
}

async fn add(netlink: &Handle, link: LinkMessage) -> io::Result<()> {
    netlink.link().add(link).execute().await.map_err(io::Error::other)
}

/// Sets the interfaces of an end up, and gives it an address and routes.
fn set_address(end: &Namespace, address: Ipv4Addr) -> io::Result<()> {
    end.within(|| {
        configure(async |netlink| {
            set_up(netlink, LOOPBACK).await?;
            set_up(netlink, INTERFACE).await?;
            let interface = index(INTERFACE)?;
            let own = AddressMessageBuilder::<Ipv4Addr>::new().ifindex(interface);
            let own = own.address(address, PREFIX_BITS).build();
            netlink.address().add(own).execute().await.map_err(io::Error::other)?;
            for (prefix, bits) in ROUTES {
                let route =
                    RouteMessageBuilder::<Ipv4Addr>::new_static().destination_prefix(prefix, bits);
                let route = route.output_interface(interface).scope(RouteScope::Link).build();
                netlink.route().add(route).execute().await.map_err(io::Error::other)?;
            }
            Ok(())
        })
    })
}

/// Describes a pair of interfaces: one here, the other in another namespace. The kernel refuses to
/// set the other one up before it has a peer.
fn cable(port: &str, end: &Namespace, address: Ipv4Addr) -> LinkMessage {
    let there = LinkMessageBuilder::<LinkUnspec>::new()
        .name(INTERFACE)
        .address(link_layer_address(address).into())
        .setns_by_fd(end.as_fd().as_raw_fd())
        .build();
    let here = LinkMessageBuilder::<LinkVeth>::new(port, INTERFACE).up();
    here.set_info_data(InfoData::Veth(vec![InfoVeth::Peer(there)])).build()
}

async fn set_up(netlink: &Handle, interface: &str) -> io::Result<()> {
    let link = LinkUnspec::new_with_ifindex(index(interface)?).up().build();
    netlink.link().set(link).execute().await.map_err(io::Error::other)
}

/// Returns the index of an interface in this thread's network namespace.
pub(super) fn index(interface: &str) -> io::Result<u32> {
    // The lookup is an ioctl, for which any socket of the namespace will do.
    let socket = std::net::UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0))?;
    Ok(name_to_index(&socket, interface)?)
}

/// Calls a function with a connection to the kernel's configuration of this thread's network
/// namespace.
pub(super) fn configure(call: impl AsyncFnOnce(&Handle) -> io::Result<()>) -> io::Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_io().build()?;
    runtime.block_on(async {
        let (connection, netlink, _) = rtnetlink::new_connection()?;
        let connection = tokio::spawn(connection);
        let result = call(&netlink).await;
        connection.abort();
        result
    })
}
