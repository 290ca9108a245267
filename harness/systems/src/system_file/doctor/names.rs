//! Tries whether the programs of a node can resolve host names.

use std::net::ToSocketAddrs;

use super::{Doctor, Surprise};
use crate::transcript::Transcript;

impl Doctor<'_> {
    /// Looks up the name of a node with the C library, in the namespaces of the run.
    pub(super) fn try_name(&self, node: &str) -> Result<(), Surprise> {
        let name = (node.to_string(), 0);
        let look_up = move || name.to_socket_addrs().map(|mut found| found.next());
        let Some(found) = self.system.nodes.call_at(node, look_up) else { return Ok(()) };
        let Ok(Some(address)) = found.flatten() else {
            return Err(Surprise::new(&["node"], format!("the host name {node} does not resolve"))
                .advise("Programs must be able to read /etc/resolv.conf, and to use 127.0.0.11."));
        };
        self.step(
            format!("names: look up {node}"),
            Transcript::default(),
            address.ip().to_string(),
        );
        Ok(())
    }
}
