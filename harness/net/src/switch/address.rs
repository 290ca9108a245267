//! The addresses of the run's network.

use std::fmt;
use std::net::Ipv4Addr;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

/// The network of every run. Only the namespaces of the run see it.
const NETWORK: [u8; 3] = [10, 77, 0];
/// The last number of the clients' address. Nodes begin with their positions, from 1.
pub(super) const CLIENTS_NUMBER: u8 = 100;
/// The last numbers of new addresses.
const NEW_NUMBERS: RangeInclusive<u8> = CLIENTS_NUMBER + 1..=254;

/// The address that a node or the clients have now. All clones follow a change.
#[derive(Clone, Debug)]
pub struct Address(Arc<AtomicU32>);

impl Address {
    pub fn get(&self) -> Ipv4Addr {
        self.0.load(Ordering::Relaxed).into()
    }

    pub(super) fn set(&self, address: Ipv4Addr) {
        self.0.store(address.into(), Ordering::Relaxed);
    }
}

impl From<Ipv4Addr> for Address {
    fn from(address: Ipv4Addr) -> Self {
        Self(Arc::new(AtomicU32::new(address.into())))
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.get().fmt(f)
    }
}

/// Returns an address of the network by its last number.
pub(super) fn address(number: u8) -> Ipv4Addr {
    let [first, second, third] = NETWORK;
    Ipv4Addr::new(first, second, third, number)
}

pub(super) fn is_in_network(address: Ipv4Addr) -> bool {
    address.octets().starts_with(&NETWORK)
}

/// Returns the first free address after the latest new one, so that reuse comes as late as it can.
pub(super) fn next_free(latest: Ipv4Addr, used: &[Ipv4Addr]) -> Ipv4Addr {
    let all = NEW_NUMBERS.map(address);
    let mut candidates = all.clone().filter(|it| *it > latest).chain(all);
    candidates.find(|it| !used.contains(it)).expect("there are more addresses than nodes")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn new_addresses_wrap_around_and_skip_those_in_use() {
        assert_eq!(next_free(address(CLIENTS_NUMBER), &[]), address(101));
        assert_eq!(next_free(address(253), &[address(254), address(101)]), address(102));
    }
}
