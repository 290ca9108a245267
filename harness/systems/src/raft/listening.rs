//! Where nodes listen. A node chooses its port at its first start, reports it in its ready line,
//! and keeps it from then on.

use std::collections::BTreeMap;
use std::net::{SocketAddr, UdpSocket};
use std::sync::{Mutex, MutexGuard};

use tokio::sync::watch;

const NO_PANIC: &str = "no thread panics while it holds the addresses";

/// The latest ready line of each node, with the incarnation that printed it.
type ReadyLines = BTreeMap<String, (u64, Ready)>;

/// The addresses of all nodes.
#[derive(Debug, Default)]
pub(super) struct Listening {
    nodes: Mutex<BTreeMap<String, Port>>,
    ready: watch::Sender<ReadyLines>,
}

#[derive(Debug)]
struct Port {
    address: SocketAddr,
    /// Reserves the port while the node is down.
    held: Option<UdpSocket>,
}

/// The content of a ready line.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Ready {
    /// The name of the node, if given.
    id: Option<String>,
    address: SocketAddr,
}

impl Listening {
    /// Returns the address of a node that has served before, and frees its port for the next start.
    pub(super) fn address(&self, node: &str) -> Option<SocketAddr> {
        let mut nodes = self.nodes();
        let port = nodes.get_mut(node)?;
        port.held = None;
        Some(port.address)
    }

    /// Reserves the port of a node until its next start.
    pub(super) fn hold(&self, node: &str) {
        if let Some(port) = self.nodes().get_mut(node) {
            port.held = hold_port(port.address).ok();
        }
    }

    /// Records the first ready line of an incarnation. Returns whether `line` is that line.
    pub(super) fn printed(&self, node: &str, incarnation: u64, line: &[u8]) -> bool {
        let Some(ready) = ready_line(line) else { return false };
        self.ready.send_if_modified(|all| {
            let is_first = !has_ready_line(all, node, incarnation);
            if is_first {
                all.insert(node.to_string(), (incarnation, ready));
            }
            is_first
        })
    }

    /// Waits for the ready line of a node, then records and returns its address. Fails if the line
    /// names another node.
    pub(super) async fn ready(&self, node: &str, incarnation: u64) -> Result<SocketAddr, String> {
        let mut all = self.ready.subscribe();
        let is_ready = |all: &ReadyLines| has_ready_line(all, node, incarnation);
        let all = all.wait_for(is_ready).await.map_err(|error| error.to_string())?;
        let Ready { id, address } = all[node].1.clone();
        if let Some(id) = id.filter(|id| id != node) {
            return Err(format!("said that it was {id} when it was ready"));
        }
        self.nodes().insert(node.to_string(), Port { address, held: None });
        Ok(address)
    }

    fn nodes(&self) -> MutexGuard<'_, BTreeMap<String, Port>> {
        self.nodes.lock().expect(NO_PANIC)
    }
}

fn has_ready_line(lines: &ReadyLines, node: &str, incarnation: u64) -> bool {
    lines.get(node).is_some_and(|(printed_by, _)| *printed_by == incarnation)
}

/// Reserves a UDP port. The socket is connected to itself, so the kernel refuses datagrams from
/// others as if the port were unbound.
fn hold_port(address: SocketAddr) -> std::io::Result<UdpSocket> {
    let socket = UdpSocket::bind(address)?;
    socket.connect(address)?;
    Ok(socket)
}

/// Parses `{"ready":{"id":"n2","addr":"127.0.0.1:41234"}}`.
fn ready_line(line: &[u8]) -> Option<Ready> {
    let line: serde_json::Value = serde_json::from_slice(line).ok()?;
    let ready = line.get("ready")?;
    let address = ready.get("addr")?.as_str()?.parse().ok()?;
    Some(Ready { id: ready["id"].as_str().map(str::to_string), address })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_held_port_is_refused_to_others_and_so_is_what_they_send() {
        let free = UdpSocket::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
        let held = hold_port(free).unwrap();
        let taken = UdpSocket::bind(free).unwrap_err();
        assert_eq!(taken.kind(), std::io::ErrorKind::AddrInUse);
        let stranger = UdpSocket::bind("127.0.0.1:0").unwrap();
        stranger.connect(free).unwrap();
        stranger.send(&[1]).unwrap();
        let refused = stranger.recv(&mut [0]).unwrap_err();
        assert_eq!(refused.kind(), std::io::ErrorKind::ConnectionRefused);
        drop(held);
        UdpSocket::bind(free).unwrap();
    }

    #[test]
    fn other_output_is_not_taken_for_a_ready_line() {
        let ready = ready_line(br#"{"ready":{"id":"n2","addr":"127.0.0.1:41234"}}"#);
        let address = SocketAddr::from(([127, 0, 0, 1], 41_234));
        assert_eq!(ready, Some(Ready { id: Some("n2".into()), address }));
        for line in ["", "ready", r#"{"ready":true}"#, r#"{"ready":{"addr":"somewhere"}}"#] {
            assert_eq!(ready_line(line.as_bytes()), None, "{line}");
        }
    }

    #[tokio::test]
    async fn ready_line_counts_for_its_own_start_and_its_own_node() {
        let listening = Listening::default();
        let line = br#"{"ready":{"id":"n2","addr":"127.0.0.1:4000"}}"#;
        assert!(listening.printed("n2", 1, line));
        assert!(!listening.printed("n2", 1, line), "the second one is ordinary output");
        assert!(listening.printed("n3", 1, line));
        assert_eq!(listening.ready("n2", 1).await.unwrap().port(), 4000);
        let wrong = listening.ready("n3", 1).await.unwrap_err();
        assert_eq!(wrong, "said that it was n2 when it was ready");
        assert_eq!(listening.address("n2").unwrap().port(), 4000);
        assert_eq!(listening.address("n3"), None);
    }
}
