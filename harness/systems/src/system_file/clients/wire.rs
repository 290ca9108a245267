//! A TCP connection over which a client asks one thing at a time.

use std::net::SocketAddr;

use bytes::BytesMut;
use faultline_base::calls;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio_rustls::client::TlsStream;
use tokio_util::either::Either;

use crate::http::{Connector, RESPONSE_BYTES_MAX, Tls};

/// A connection, and what was received over it and not yet parsed.
#[derive(Debug)]
pub(super) struct Wire {
    stream: Either<TcpStream, Box<TlsStream<TcpStream>>>,
    received: BytesMut,
    local: SocketAddr,
}

impl Wire {
    /// Connects to `host:port`.
    pub(super) async fn connect(address: &str) -> Result<Self, String> {
        let stream = faultline_net::connect(address).await.map_err(|error| error.to_string())?;
        stream.set_nodelay(true).map_err(|error| error.to_string())?;
        let local = stream.local_addr().map_err(|error| error.to_string())?;
        Ok(Self { stream: Either::Left(stream), received: BytesMut::new(), local })
    }

    /// Continues with TLS.
    pub(super) async fn start_tls(self, tls: &Tls) -> Result<Self, String> {
        let (Either::Left(stream), true) = (self.stream, self.received.is_empty()) else {
            return Err("the server sent unexpected data before the TLS handshake".into());
        };
        let stream = Connector::default().handshake(stream, tls).await?;
        Ok(Self {
            stream: Either::Right(Box::new(stream)),
            received: self.received,
            local: self.local,
        })
    }

    /// Whether the next request can use the connection: it is open, and nothing arrived unasked.
    pub(super) fn is_usable(&self) -> bool {
        let is_silent = |error: std::io::Error| error.kind() == std::io::ErrorKind::WouldBlock;
        let socket = match &self.stream {
            Either::Left(socket) => socket,
            Either::Right(tls) => tls.get_ref().0,
        };
        self.received.is_empty() && socket.try_read(&mut [0]).is_err_and(is_silent)
    }

    pub(super) async fn send(&mut self, request: &[u8]) -> Result<(), String> {
        calls::note_socket(self.local);
        self.stream.write_all(request).await.map_err(|error| error.to_string())?;
        self.stream.flush().await.map_err(|error| error.to_string())
    }

    /// Reads until `parse` returns a whole response, which it removes from the buffer.
    pub(super) async fn receive<T>(
        &mut self,
        mut parse: impl FnMut(&mut BytesMut) -> Result<Option<T>, String>,
    ) -> Result<T, String> {
        loop {
            if !self.received.is_empty()
                && let Some(response) = parse(&mut self.received)?
            {
                return Ok(response);
            }
            if self.received.len() > RESPONSE_BYTES_MAX {
                return Err(format!("the response is longer than {RESPONSE_BYTES_MAX} bytes"));
            }
            let read = self.stream.read_buf(&mut self.received).await;
            if read.map_err(|error| error.to_string())? == 0 {
                return Err("the connection was closed".into());
            }
        }
    }
}
