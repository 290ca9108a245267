//! Lists the TCP sockets in the network namespace of the calling thread.

use std::io;
use std::net::{IpAddr, SocketAddr, SocketAddrV4};

use procfs::net::{TcpNetEntries, TcpNetEntry, TcpState};
use procfs::{FromReadSI, ProcResult};

/// Returns the ports that accept connections. For a connection that is open already, only they show
/// which end is the server.
pub(super) fn listening_ports() -> io::Result<Vec<u16>> {
    Ok(sockets(TcpState::Listen)?.map(|socket| socket.local_address.port()).collect())
}

/// Returns the local and the remote end of each open connection of IPv4.
pub(super) fn connections() -> io::Result<Vec<[SocketAddrV4; 2]>> {
    let open = sockets(TcpState::Established)?;
    Ok(open.filter_map(|it| Some([ipv4(it.local_address)?, ipv4(it.remote_address)?])).collect())
}

fn sockets(state: TcpState) -> io::Result<impl Iterator<Item = TcpNetEntry>> {
    let mut sockets = table("tcp").map_err(io::Error::other)?;
    // A socket of IPv6 accepts IPv4 too. A kernel without IPv6 has no such table.
    sockets.extend(table("tcp6").unwrap_or_default());
    Ok(sockets.into_iter().filter(move |socket| socket.state == state))
}

fn table(name: &str) -> ProcResult<Vec<TcpNetEntry>> {
    let path = format!("/proc/thread-self/net/{name}");
    Ok(TcpNetEntries::from_file(path, procfs::current_system_info())?.0)
}

fn ipv4(address: SocketAddr) -> Option<SocketAddrV4> {
    match address.ip().to_canonical() {
        IpAddr::V4(ip) => Some(SocketAddrV4::new(ip, address.port())),
        IpAddr::V6(_) => None,
    }
}
