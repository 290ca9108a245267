//! Finds the TCP ports that accept connections. For a connection that is open already, only they
//! show which end is the server.

use std::fs::File;
use std::io::{self, BufRead, BufReader};

/// The state of a listening socket in the tables of `/proc`.
const LISTEN: &str = "0A";

/// Returns the ports in the network namespace of the calling thread.
pub(super) fn ports() -> io::Result<Vec<u16>> {
    let table = |name: &str| File::open(format!("/proc/thread-self/net/{name}"));
    // A socket of IPv6 accepts IPv4 too. A kernel without IPv6 has no such table.
    let tables = [table("tcp")?].into_iter().chain(table("tcp6"));
    // Listeners come first, and the rest of a table is slow to read.
    let listeners = |file| BufReader::new(file).lines().skip(1).map_while(|it| port(&it.ok()?));
    Ok(tables.flat_map(listeners).collect())
}

fn port(line: &str) -> Option<u16> {
    let [_, local, _, LISTEN, ..] = Vec::from_iter(line.split_whitespace())[..] else {
        return None;
    };
    u16::from_str_radix(local.rsplit_once(':')?.1, 16).ok()
}
