//! Lists the TCP sockets in the network namespace of the calling thread.

use std::fs::File;
use std::io::{self, BufRead, BufReader};
use std::net::SocketAddrV4;

/// States in the tables of `/proc`.
const ESTABLISHED: &str = "01";
const LISTEN: &str = "0A";

/// Returns the ports that accept connections. For a connection that is open already, only they show
/// which end is the server.
pub(super) fn listening_ports() -> io::Result<Vec<u16>> {
    let port = |line: String| Some(ends(&line, LISTEN)?[0].port());
    // Listeners come first, and the rest of a table is slow to read.
    Ok(tables()?.flat_map(|lines| lines.map_while(port)).collect())
}

/// Returns the local and the remote end of each open connection.
pub(super) fn connections() -> io::Result<Vec<[SocketAddrV4; 2]>> {
    Ok(tables()?.flatten().filter_map(|line| ends(&line, ESTABLISHED)).collect())
}

fn tables() -> io::Result<impl Iterator<Item = impl Iterator<Item = String>>> {
    let table = |name: &str| File::open(format!("/proc/thread-self/net/{name}"));
    // A socket of IPv6 accepts IPv4 too. A kernel without IPv6 has no such table.
    let tables = [table("tcp")?].into_iter().chain(table("tcp6"));
    Ok(tables.map(|file| BufReader::new(file).lines().skip(1).map_while(Result::ok)))
}

fn ends(line: &str, wanted: &str) -> Option<[SocketAddrV4; 2]> {
    match Vec::from_iter(line.split_whitespace())[..] {
        [_, local, remote, state, ..] if state == wanted => Some([end(local)?, end(remote)?]),
        _ => None,
    }
}

/// Parses `0100007F:18EB`. In the table of IPv6, an address of IPv4 is the last word.
fn end(text: &str) -> Option<SocketAddrV4> {
    let (address, port) = text.split_once(':')?;
    let word = u128::from_str_radix(address, 16).ok()? as u32;
    Some(SocketAddrV4::new(word.to_ne_bytes().into(), u16::from_str_radix(port, 16).ok()?))
}
