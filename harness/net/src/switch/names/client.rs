//! Resolves the names of a run for the harness itself, which sees the host's `/etc/resolv.conf`.

use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use hickory_proto::op::{Message, MessageType, OpCode, Query};
use hickory_proto::rr::{Name, RecordType};
use tokio::net::{TcpStream, UdpSocket};

use super::NAME_SERVER;
use super::server::MESSAGE_BYTES_MAX;
use crate::switch::cabling::is_private;

/// Connects to `host:port`. The names of the run come before those that the machine knows.
pub async fn connect(address: &str) -> io::Result<TcpStream> {
    match resolve(address).await {
        Some(found) => TcpStream::connect(&found[..]).await,
        None => TcpStream::connect(address).await,
    }
}

async fn resolve(address: &str) -> Option<Vec<SocketAddr>> {
    let (host, port) = address.rsplit_once(':')?;
    // Outside the run's network, the address of the server may belong to another program.
    if address.parse::<SocketAddr>().is_ok() || !is_private().ok()? {
        return None;
    }
    let port = port.parse().ok()?;
    let found = look_up(host).await.ok().filter(|found| !found.is_empty())?;
    Some(found.into_iter().map(|ip| SocketAddr::new(ip, port)).collect())
}

/// Asks once, because the loopback loses nothing. Without a server, the kernel refuses the query.
async fn look_up(host: &str) -> anyhow::Result<Vec<IpAddr>> {
    let socket = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).await?;
    socket.connect(NAME_SERVER).await?;
    socket.send(&query(Name::from_ascii(host)?, RecordType::A).to_vec()?).await?;
    let mut response = [0; MESSAGE_BYTES_MAX];
    let length = socket.recv(&mut response).await?;
    let answers = Message::from_vec(&response[..length])?.answers;
    Ok(answers.iter().filter_map(|record| record.data.ip_addr()).collect())
}

pub(super) fn query(name: Name, kind: RecordType) -> Message {
    let mut message = Message::new(0, MessageType::Query, OpCode::Query);
    message.add_query(Query::query(name, kind));
    message
}
