//! Finds a node in the network of the host that listens where other machines can reach it. Test
//! servers seldom have a password.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use faultline_os::processes::{TcpSocket, User};

#[derive(Debug)]
pub(crate) struct Exposure {
    /// The users of nodes. Root in a container cannot list the sockets of their processes.
    users: Vec<User>,
    /// Where programs listened before the nodes started.
    earlier: BTreeSet<SocketAddr>,
}

impl Exposure {
    pub(crate) fn new(users: Vec<User>) -> Self {
        Self { users, earlier: exposed().map(|socket| socket.local).collect() }
    }

    pub(crate) fn check(&self) -> Result<(), String> {
        let mut new = exposed().filter(|socket| !self.earlier.contains(&socket.local));
        let Some(socket) = new.find(|socket| self.is_of_node(socket)) else { return Ok(()) };
        Err(format!(
            "a node listens on {}, where other machines can reach it, because it has no network \
             of its own. Bind it to `node.address`, with an argument such as \
             --bind '{{{{ node.address }}}}'",
            socket.local
        ))
    }

    fn is_of_node(&self, socket: &TcpSocket) -> bool {
        self.users.iter().any(|user| user.id == socket.user) || socket.belongs_to_descendant()
    }
}

fn exposed() -> impl Iterator<Item = TcpSocket> {
    TcpSocket::all().into_iter().filter(|it| it.is_listening && !it.local.ip().is_loopback())
}
