//! TCP sockets and their processes, as `/proc` lists them.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::path::Path;

use super::kernel::{descendants, trees};

/// The state of a listening socket.
const LISTEN: &str = "0A";
/// The most sockets whose addresses are remembered.
const KNOWN_MAX: usize = 100_000;

/// A listener, or one end of a connection. A closed connection usually stays listed for a minute.
#[derive(Clone, Copy, Debug)]
pub struct TcpSocket {
    pub local: SocketAddr,
    pub remote: SocketAddr,
    pub is_listening: bool,
    inode: u64,
}

/// Finds out whether a connection belongs to a program.
#[derive(Debug, Default)]
pub struct SocketOwners {
    /// The local end of each socket, by its inode. The kernel takes milliseconds to list sockets,
    /// so it is asked only for a new one.
    known: BTreeMap<u64, SocketAddr>,
}

impl SocketOwners {
    /// Whether a program, or a process below it, has the socket with this local end.
    pub fn has(&mut self, program: u32, local: SocketAddr) -> bool {
        if self.known.len() > KNOWN_MAX {
            self.known.clear();
        }
        trees(vec![program]).into_iter().any(|pid| self.process_has(pid, local))
    }

    fn process_has(&mut self, pid: u32, local: SocketAddr) -> bool {
        let Ok(descriptors) = std::fs::read_dir(format!("/proc/{pid}/fd")) else { return false };
        for descriptor in descriptors.flatten().map(|it| it.path()) {
            let Some(inode) = socket_inode(&descriptor) else { continue };
            if !self.known.contains_key(&inode)
                && let Some(table) = table_of(&descriptor)
            {
                let sockets = TcpSocket::listed_in(&format!("/proc/{pid}/net/{table}"));
                self.known.extend(sockets.into_iter().map(|it| (it.inode, it.local)));
            }
            if self.known.get(&inode) == Some(&local) {
                return true;
            }
        }
        false
    }
}

/// Reads the link `socket:[INODE]` of a file descriptor.
fn socket_inode(descriptor: &Path) -> Option<u64> {
    let target = descriptor.read_link().ok()?;
    target.to_str()?.strip_prefix("socket:[")?.strip_suffix(']')?.parse().ok()
}

/// Returns the table in which a socket is listed, unless it has another protocol than TCP.
fn table_of(descriptor: &Path) -> Option<&'static str> {
    let mut protocol = [0; 32];
    let length =
        rustix::fs::getxattr(descriptor, "system.sockprotoname", &mut protocol[..]).ok()?;
    match &protocol[..length] {
        b"TCP\0" => Some("tcp"),
        b"TCPv6\0" => Some("tcp6"),
        _ => None,
    }
}

impl TcpSocket {
    /// Lists those of this network namespace.
    pub fn all() -> Vec<Self> {
        ["/proc/net/tcp", "/proc/net/tcp6"].into_iter().flat_map(Self::listed_in).collect()
    }

    fn listed_in(table: &str) -> Vec<Self> {
        std::fs::read_to_string(table).unwrap_or_default().lines().filter_map(Self::parse).collect()
    }

    /// Whether a process below this one has it open. Those of another user may be unreadable.
    pub fn belongs_to_descendant(&self) -> bool {
        let descriptors = |pid| std::fs::read_dir(format!("/proc/{pid}/fd")).ok();
        let all = descendants(std::process::id()).into_iter().filter_map(descriptors).flatten();
        all.flatten().any(|it| socket_inode(&it.path()) == Some(self.inode))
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

#[cfg(test)]
mod tests {
    use std::net::{TcpListener, TcpStream};

    use super::*;

    #[test]
    fn connection_belongs_to_the_program_that_has_its_local_end() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let stream = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        let local = stream.local_addr().unwrap();
        let mut owners = SocketOwners::default();
        assert!(owners.has(std::process::id(), local));
        assert!(!owners.has(std::process::id(), SocketAddr::new(local.ip(), 1)));
    }
}
