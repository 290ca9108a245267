//! Copies the data of one connection.

use std::io::{self, ErrorKind};
use std::time::Duration;

use rustix::net::sockopt::set_socket_linger;
use rustix::net::{Shutdown, shutdown};
use tokio::net::TcpStream;

const BUFFER_BYTES: usize = 64 * 1024;

/// Copies both directions. If either side fails, both are reset.
pub(super) async fn relay(client: &TcpStream, node: &TcpStream) {
    // The node comes first, because it may have reported why it resets the connection.
    if tokio::try_join!(biased; copy(node, client), copy(client, node)).is_err() {
        reset_on_close(node);
        reset_on_close(client);
    }
}

pub(super) fn reset_on_close(stream: &TcpStream) {
    let _ = set_socket_linger(stream, Some(Duration::ZERO));
}

/// Copies one direction, and passes its end on. `tokio::io::copy` needs the streams to itself,
/// but the gates share them.
async fn copy(from: &TcpStream, to: &TcpStream) -> io::Result<()> {
    to.set_nodelay(true)?;
    loop {
        from.readable().await?;
        // Most connections of a pool are idle, and need no buffer.
        let mut buffer = Vec::with_capacity(BUFFER_BYTES);
        match from.try_read_buf(&mut buffer) {
            Ok(0) => return Ok(shutdown(to, Shutdown::Write)?),
            Ok(_) => write_all(to, &buffer).await?,
            Err(error) if error.kind() == ErrorKind::WouldBlock => {}
            Err(error) => return Err(error),
        }
        tokio::task::coop::consume_budget().await;
    }
}

async fn write_all(to: &TcpStream, mut bytes: &[u8]) -> io::Result<()> {
    while !bytes.is_empty() {
        to.writable().await?;
        match to.try_write(bytes) {
            Ok(count) => bytes = &bytes[count..],
            Err(error) if error.kind() == ErrorKind::WouldBlock => {}
            Err(error) => return Err(error),
        }
    }
    Ok(())
}
