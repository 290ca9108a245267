//! Finds the execution that opens a connection. A probe belongs to none.

use std::collections::BTreeMap;
use std::net::{SocketAddr, SocketAddrV4};

use faultline_os::processes::SocketOwners;

/// The most connections that wait for the tap. Only one that has missed them leaves that many.
const FOUND_MAX: usize = 100_000;

#[derive(Debug, Default)]
pub(super) struct Owners {
    /// The place and the topmost process of each execution, by its number.
    programs: BTreeMap<u64, (String, u32)>,
    sockets: SocketOwners,
    /// The owners of new connections, by the addresses of client and server.
    pub(super) found: BTreeMap<[SocketAddr; 2], Owner>,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Owner {
    pub(super) execution: u64,
    pub(super) process: i32,
}

impl Owners {
    pub(super) fn add(&mut self, execution: u64, place: &str, pid: u32) {
        self.programs.insert(execution, (place.into(), pid));
    }

    pub(super) fn remove(&mut self, execution: u64) {
        self.programs.remove(&execution);
    }

    pub(super) fn find(&mut self, place: &str, ends: [SocketAddrV4; 2]) {
        if self.found.len() == FOUND_MAX {
            self.found.clear();
        }
        let ends = ends.map(SocketAddr::V4);
        for (execution, (own_place, pid)) in &self.programs {
            if own_place == place
                && let Some(process) = self.sockets.opener(*pid, ends[0])
            {
                self.found.insert(ends, Owner { execution: *execution, process });
                return;
            }
        }
    }
}
