//! TCP sockets and their processes, as `/proc` lists them.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use faultline_base::proc;
use procfs::net::{TcpNetEntry, TcpState};
use procfs::process::{FDTarget, Process};
use rustix::process::{Pid, PidfdFlags, PidfdGetfdFlags, pidfd_getfd, pidfd_open};

use super::kernel::descendants;
use super::tree::trees;

/// The most sockets whose addresses are remembered.
const KNOWN_MAX: usize = 100_000;

/// A listener, or one end of a connection. A closed connection usually stays listed for a minute.
#[derive(Clone, Copy, Debug)]
pub struct TcpSocket {
    pub local: SocketAddr,
    pub remote: SocketAddr,
    pub is_listening: bool,
    /// The id of the user who has opened it.
    pub user: u32,
    inode: u64,
}

/// Finds out whether a connection belongs to a program.
#[derive(Debug, Default)]
pub struct SocketOwners {
    /// The local end of each socket, by its inode. The kernel takes milliseconds to list sockets,
    /// so it is asked only for a new one.
    known: BTreeMap<u64, SocketAddr>,
    /// The inodes of the sockets that [`Self::opener`] has found.
    opened: BTreeSet<u64>,
}

impl SocketOwners {
    /// Whether a program, or a process below it, has the socket with this local end.
    pub fn has(&mut self, program: u32, local: SocketAddr) -> bool {
        if self.known.len() > KNOWN_MAX {
            self.known.clear();
        }
        trees(vec![program]).into_iter().any(|pid| self.process_has(pid, local))
    }

    /// Finds the process of a program that is opening a connection from this local end. Each socket
    /// is found only once, because connections to different servers may share a local end.
    pub fn opener(&mut self, program: u32, local: SocketAddr) -> Option<i32> {
        if self.opened.len() > KNOWN_MAX {
            self.opened.clear();
        }
        for process in trees(vec![program]).into_iter().filter_map(proc::process) {
            for (descriptor, inode) in open_sockets(&process) {
                let is_new = !self.opened.contains(&inode);
                if is_new && local_end(&process, descriptor, inode) == Some(local) {
                    self.opened.insert(inode);
                    return Some(process.pid);
                }
            }
        }
        None
    }

    fn process_has(&mut self, pid: u32, local: SocketAddr) -> bool {
        let Some(process) = proc::process(pid) else { return false };
        for (descriptor, inode) in open_sockets(&process) {
            if !self.known.contains_key(&inode) {
                let sockets = table_of(&process, descriptor).into_iter().map(TcpSocket::from);
                self.known.extend(sockets.map(|it| (it.inode, it.local)));
            }
            if self.known.get(&inode) == Some(&local) {
                return true;
            }
        }
        false
    }
}

/// Returns the descriptor and the inode of each socket of a process.
fn open_sockets(process: &Process) -> impl Iterator<Item = (i32, u64)> + use<> {
    process.fd().into_iter().flatten().flatten().filter_map(|file| match file.target {
        FDTarget::Socket(inode) => Some((file.fd, inode)),
        _ => None,
    })
}

/// Asks a copy of a socket for its address, which takes microseconds. Some containers forbid that.
fn local_end(process: &Process, descriptor: i32, inode: u64) -> Option<SocketAddr> {
    let owner = pidfd_open(Pid::from_raw(process.pid)?, PidfdFlags::empty());
    match owner.and_then(|owner| pidfd_getfd(owner, descriptor, PidfdGetfdFlags::empty())) {
        Ok(copy) => rustix::net::getsockname(copy).ok()?.try_into().ok().map(canonical),
        Err(_) => {
            let entry = table_of(process, descriptor).into_iter().find(|it| it.inode == inode)?;
            Some(canonical(entry.local_address))
        }
    }
}

/// Returns the table in which a socket is listed, or nothing if it has another protocol than TCP.
fn table_of(process: &Process, descriptor: i32) -> Vec<TcpNetEntry> {
    let socket = format!("/proc/{}/fd/{descriptor}", process.pid);
    let mut protocol = [0; 32];
    let length = rustix::fs::getxattr(socket, "system.sockprotoname", &mut protocol[..]);
    match &protocol[..length.unwrap_or(0)] {
        b"TCP\0" => process.tcp().unwrap_or_default(),
        b"TCPv6\0" => process.tcp6().unwrap_or_default(),
        _ => Vec::new(),
    }
}

impl TcpSocket {
    /// Lists those of this network namespace.
    pub fn all() -> Vec<Self> {
        let tables = [procfs::net::tcp(), procfs::net::tcp6()];
        tables.into_iter().flatten().flatten().map(Self::from).collect()
    }

    /// Whether a process below this one has it open. Those of another user may be unreadable.
    pub fn belongs_to_descendant(&self) -> bool {
        let processes = descendants(std::process::id()).into_iter().filter_map(proc::process);
        processes.flat_map(|it| open_sockets(&it)).any(|(_, inode)| inode == self.inode)
    }

    pub fn is_still_open(&self) -> bool {
        Self::all().iter().any(|it| it.inode == self.inode)
    }
}

impl From<TcpNetEntry> for TcpSocket {
    fn from(entry: TcpNetEntry) -> Self {
        Self {
            local: canonical(entry.local_address),
            remote: canonical(entry.remote_address),
            is_listening: entry.state == TcpState::Listen,
            user: entry.uid,
            inode: entry.inode,
        }
    }
}

/// A socket of IPv6 accepts IPv4 too, and shows such an address in a form of its own.
fn canonical(address: SocketAddr) -> SocketAddr {
    SocketAddr::new(address.ip().to_canonical(), address.port())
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
