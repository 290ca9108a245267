//! The TCP sockets of this network namespace, as `/proc` lists them.

use std::net::{IpAddr, SocketAddr};
use std::path::Path;

use super::kernel::descendants;

/// The state of a listening socket.
const LISTEN: &str = "0A";

/// A listener, or one end of a connection. A closed connection usually stays listed for a minute.
#[derive(Clone, Copy, Debug)]
pub struct TcpSocket {
    pub local: SocketAddr,
    pub remote: SocketAddr,
    pub is_listening: bool,
    inode: u64,
}

impl TcpSocket {
    pub fn all() -> Vec<Self> {
        let tables = ["tcp", "tcp6"].map(|it| std::fs::read_to_string(format!("/proc/net/{it}")));
        tables.iter().flatten().flat_map(|table| table.lines()).filter_map(Self::parse).collect()
    }

    /// Whether a process below this one has it open. Those of another user may be unreadable.
    pub fn belongs_to_descendant(&self) -> bool {
        let name = format!("socket:[{}]", self.inode);
        let descriptors = |pid| std::fs::read_dir(format!("/proc/{pid}/fd")).ok();
        let all = descendants(std::process::id()).into_iter().filter_map(descriptors).flatten();
        all.flatten().any(|it| it.path().read_link().is_ok_and(|file| file == Path::new(&name)))
    }

    pub fn is_still_open(&self) -> bool {
        Self::all().iter().any(|it| it.inode == self.inode)
    }

    fn parse(line: &str) -> Option<Self> {
        let fields = Vec::from_iter(line.split_ascii_whitespace());
        let [_, local, remote, state, _, _, _, _, _, inode, ..] = fields[..] else { return None };
        Some(Self {
            local: parse_address(local)?,
            remote: parse_address(remote)?,
            is_listening: state == LISTEN,
            inode: inode.parse().ok()?,
        })
    }
}

/// Parses `0100007F:18EB`, whose 32-bit words are in host order.
fn parse_address(text: &str) -> Option<SocketAddr> {
    let (address, port) = text.split_once(':')?;
    let words = (0..address.len())
        .step_by(8)
        .map(|at| u32::from_str_radix(address.get(at..at + 8)?, 16).ok());
    let bytes = Vec::from_iter(words.flatten().flat_map(u32::to_ne_bytes));
    let ip = match bytes.first_chunk::<16>() {
        Some(bytes) => IpAddr::from(*bytes).to_canonical(),
        None => IpAddr::from(*bytes.first_chunk::<4>()?),
    };
    Some((ip, u16::from_str_radix(port, 16).ok()?).into())
}
